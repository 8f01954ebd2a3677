/* What the programs of the conformance tests need of x86-64. */
#include <x86intrin.h>

/* The processor's own clock. */
static unsigned long long time_stamp_ns(void) { return __rdtsc(); }

/* Seconds since 1970, by the call that is for them. */
static long time_by_call(void) { return syscall(SYS_time, NULL); }

/* A call without arguments, at a site that is never answered in place. */
static long call_past_libc(volatile long number) {
    long result = number;
    __asm__ volatile("syscall" : "+a"(result) : : "rcx", "r11", "memory");
    return result;
}

/* How many registers getpid changes that it must keep, at a site that is answered in place. */
static long changed_by_getpid(void) {
    register long r8 __asm__("r8") = 8, r9 __asm__("r9") = 9, r10 __asm__("r10") = 10;
    long rdx = 1, rsi = 2, rdi = 3;
    __asm__ volatile("mov $39, %%eax; syscall"
                     : "+r"(r8), "+r"(r9), "+r"(r10), "+d"(rdx), "+S"(rsi), "+D"(rdi)
                     :
                     : "rax", "rcx", "r11", "memory");
    return (r8 != 8) + (r9 != 9) + (r10 != 10) + (rdx != 1) + (rsi != 2) + (rdi != 3);
}

/* What a program that asks before it uses them can take from the processor as chance. Not all
   machines can hide RDRAND, so that is left to the tests of cpuid.rs. */
static unsigned long chance_of_processor(void) { return 0; }
