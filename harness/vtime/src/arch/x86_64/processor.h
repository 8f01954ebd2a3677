/* x86-64-specific helpers for the conformance test programs. */
#include <x86intrin.h>

/* Reads the time stamp counter, which counts nanoseconds in virtual time. */
static unsigned long long time_stamp_ns(void) { return __rdtsc(); }

/* Returns the Unix time in seconds, using the time system call. */
static long time_by_call(void) { return syscall(SYS_time, NULL); }

/* Makes a system call without arguments from a site that is never patched. */
static long call_past_libc(volatile long number) {
    long result = number;
    __asm__ volatile("syscall" : "+a"(result) : : "rcx", "r11", "memory");
    return result;
}

/* Calls getpid from a patchable site and counts the registers that it wrongly clobbers. */
static long changed_by_getpid(void) {
    register long r8 __asm__("r8") = 8, r9 __asm__("r9") = 9, r10 __asm__("r10") = 10;
    long rdx = 1, rsi = 2, rdi = 3;
    __asm__ volatile("mov $39, %%eax; syscall"
                     : "+r"(r8), "+r"(r9), "+r"(r10), "+d"(rdx), "+S"(rsi), "+D"(rdi)
                     :
                     : "rax", "rcx", "r11", "memory");
    return (r8 != 8) + (r9 != 9) + (r10 != 10) + (rdx != 1) + (rsi != 2) + (rdi != 3);
}

/* Returns the CPU randomness available to a program that checks for features first. Always 0 here,
   because not every machine can hide RDRAND. The tests in cpuid.rs cover that instead. */
static unsigned long chance_of_processor(void) { return 0; }
