/* What the programs of the conformance tests need of 64-bit ARM. */
#include <sys/auxv.h>

/* The processor's own clock. */
static unsigned long long time_stamp_ns(void) {
    unsigned long long count, hz;
    __asm__ volatile("isb; mrs %0, cntvct_el0; mrs %1, cntfrq_el0" : "=r"(count), "=r"(hz));
    return count * (1000000000 / hz);
}

/* Seconds since 1970; there is no call for them alone. */
static long time_by_call(void) {
    struct timeval now;
    syscall(SYS_gettimeofday, &now, NULL);
    return now.tv_sec;
}

/* A call without arguments, at a site that is never answered in place. */
static long call_past_libc(long number) {
    register long x8 __asm__("x8") = number, x0 __asm__("x0");
    __asm__ volatile("nop; svc #0" : "=r"(x0) : "r"(x8) : "memory");
    return x0;
}

/* How many registers getpid changes that it must keep, at a site that is answered in place. The
   flags and the word below the stack count as registers. */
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

/* What a program that asks before it uses them can take from the processor as chance: RNDR, and
   the signatures of addresses (`hint #8` signs x17, if the processor can). */
static unsigned long chance_of_processor(void) {
    unsigned long random = 0;
    if (getauxval(AT_HWCAP2) & 1 << 16) __asm__ volatile("mrs %0, s3_3_c2_c4_0" : "=r"(random)::"cc");
    register unsigned long x17 __asm__("x17") = 0, x16 __asm__("x16") = 0;
    __asm__ volatile("hint #8" : "+r"(x17) : "r"(x16));
    return random | x17;
}
