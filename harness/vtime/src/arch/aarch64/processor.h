/* AArch64-specific helpers for the conformance test programs. */
#include <sys/auxv.h>

/* Reads the CPU's virtual counter and converts it to nanoseconds. */
static unsigned long long time_stamp_ns(void) {
    unsigned long long count, hz;
    __asm__ volatile("isb; mrs %0, cntvct_el0; mrs %1, cntfrq_el0" : "=r"(count), "=r"(hz));
    return count * (1000000000 / hz);
}

/* Returns the Unix time in seconds. Uses gettimeofday, because AArch64 has no time system call. */
static long time_by_call(void) {
    struct timeval now;
    syscall(SYS_gettimeofday, &now, NULL);
    return now.tv_sec;
}

/* Makes a system call without arguments from a site that is never patched. */
static long call_past_libc(long number) {
    register long x8 __asm__("x8") = number, x0 __asm__("x0");
    __asm__ volatile("nop; svc #0" : "=r"(x0) : "r"(x8) : "memory");
    return x0;
}

/* Calls getpid from a patchable site and counts the registers that it wrongly clobbers. The count
   includes the flags and the word below the stack pointer. */
static long changed_by_getpid(void) {
    register long changed __asm__("x19");
    __asm__ volatile(".irp n, 1, 2, 3, 4, 5, 9, 10, 11, 16, 17, 30; mov x\\n, #\\n; .endr\n"
                     "str x1, [sp, #-8]; cmp x1, x2; mov x8, #172; svc #0; cset %0, pl\n"
                     "ldr x0, [sp, #-8]; cmp x0, #1; cinc %0, %0, ne\n"
                     "cmp x8, #172; cinc %0, %0, ne\n"
                     ".irp n, 1, 2, 3, 4, 5, 9, 10, 11, 16, 17, 30\n"
                     "cmp x\\n, #\\n; cinc %0, %0, ne; .endr"
                     : "=r"(changed)
                     :
                     : "x0", "x1", "x2", "x3", "x4", "x5", "x8", "x9", "x10", "x11", "x16", "x17",
                       "x30", "cc", "memory");
    return changed;
}

/* Returns the CPU randomness available to a program that checks for features first: RNDR and pointer
   authentication codes (`hint #8` signs x17 if the CPU supports it). */
static unsigned long chance_of_processor(void) {
    unsigned long random = 0;
    if (getauxval(AT_HWCAP2) & 1 << 16) __asm__ volatile("mrs %0, s3_3_c2_c4_0" : "=r"(random)::"cc");
    register unsigned long x17 __asm__("x17") = 0, x16 __asm__("x16") = 0;
    __asm__ volatile("hint #8" : "+r"(x17) : "r"(x16));
    return random | x17;
}
