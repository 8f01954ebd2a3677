// Code of the clock page. It replaces the vDSO functions, and handles system calls from patched call
// sites without a ptrace stop. See image/page.rs for the page's layout.
//
// Only one thread of a world runs at a time, and threads switch only at system calls, so no locks or
// barriers are needed. The time costs and trap conditions match ../x86_64/page.S, which explains them.

.set PAGE_HIGH, 0x30
.set LOCAL, 0x00                        // local time, followed by the time limit
.set IDLE, 0x10
.set PROCESS_ID, 0x14
.set THREAD_ID, 0x18
.set TRAPS_READS, 0x1c
.set OTHERS, 0x1d
.set CALLS, 0x1e
.set TRAPS_CALLS, 0x29
.set IS_SPINNING, 0x2a
.set IN_CLOCK_LOOP, 0x2b
.set LEAST_STEP, 0x2c
.set BASES, 0x40
.set STEP_NS, 1000
.set LOOP_STEP_NS, 256
.set LOOP_MONOTONIC_NS, 128
.set TIMER_SLACK_NS, 50000
.set FREE_READS, 900
.set MONOTONIC, 1
.set SECOND_NS, 1000000000

.macro page_to_x16
    movz x16, #PAGE_HIGH, lsl #32
.endm

.macro second_to register
    movz \register, #SECOND_NS & 0xffff
    movk \register, #SECOND_NS >> 16, lsl #16
.endm

// Advances the local time and returns it in x9. Branches to `else` instead if it would exceed the limit.
// `clock` is the register with the clock's ID.
.macro now_to_x9 else, clock=wzr
    page_to_x16
    ldp x9, x10, [x16, #LOCAL]
    mov x11, #STEP_NS
    udiv x8, x9, x11
    msub x8, x8, x11, x9
    sub x12, x11, x8
    cmp x8, #FREE_READS
    csinc x11, x11, xzr, hs
    mov w8, #MONOTONIC
    cmp w8, \clock
    csel x11, x11, x12, eq
    mov x8, #LOOP_MONOTONIC_NS
    mov x12, #LOOP_STEP_NS
    csel x12, x8, x12, eq
    ldrb w8, [x16, #IN_CLOCK_LOOP]
    cmp w8, #0
    csel x11, x11, x12, eq
    ldrh w8, [x16, #LEAST_STEP]
    cmp x11, x8
    csel x11, x11, x8, hs
    add x9, x9, x11
    cmp x9, x10
    b.hi \else
    str x9, [x16, #LOCAL]
.endm

// Loads the offset of the clock in w0 into x10.
.macro base_to_x10
    add x10, x16, #BASES
    ldr x10, [x10, w0, uxtw #3]
.endm

// Splits the nanoseconds in x9 into seconds (x10) and remaining nanoseconds (x9).
.macro split
    second_to x11
    udiv x10, x9, x11
    msub x9, x10, x11, x9
.endm

// Branches to `else` unless the page handles the clock in w0. CPU-time clocks need the system call.
.macro known_clock else
    cmp w0, #11
    b.hi \else
    cmp w0, #2
    b.eq \else
    cmp w0, #3
    b.eq \else
.endm

// The vDSO replacements use only caller-saved scratch registers (x8 to x12, x16).

// clock_gettime(w0: clock, x1: timespec)                                   at 0x00
    known_clock 1f
    cbz x1, 1f
    now_to_x9 1f, w0
    base_to_x10
    add x9, x9, x10
    split
    stp x10, x9, [x1]
    mov x0, #0
    ret
1:  mov x8, #113
    svc #0
    ret

// gettimeofday(x0: timeval or 0, x1: timezone or 0)                        at 0xb0
.org 0xb0
    cbz x1, 2f
    str xzr, [x1]
2:  cbz x0, 3f
    now_to_x9 4f
    ldr x10, [x16, #BASES]
    add x9, x9, x10
    split
    mov x11, #1000
    udiv x9, x9, x11
    stp x10, x9, [x0]
3:  mov x0, #0
    ret
4:  mov x8, #169
    svc #0
    ret

// clock_getres(w0: clock, x1: timespec or 0)                               at 0x1a0
.org 0x1a0
    mov x8, #114
    svc #0
    ret

// getrandom: returns -ENOSYS, so that libc makes the system call           at 0x1c0
.org 0x1c0
    mov x0, #-38
    ret

// Makes the system call in x8. The seccomp filter does not trap it here.   at 0x1d0
.org 0x1d0
free_call:
    svc #0
    ret

// Handles the system call in w8 for a patched site (see image/sites.rs).   at 0x1e0
//
// Returns x16 = 1 with the result in x0, or x16 = 0 if the caller must make the real system call.
// All other registers and the flags are preserved. The trampoline has allocated a 256-byte frame and
// saved x16 and x30 at its bottom. The top 16 bytes are never written, because Go keeps a frame
// pointer there.

.set X0_X1, 16
.set X2_X3, 32
.set X4_X8, 48
.set X9_X10, 64
.set X11_X30, 80
.set FLAGS, 96
.set POLLFD, 104
.set NO_TIME, 112                       // a zero timespec
.set STAT, 112                          // 128 bytes, reuses the space of NO_TIME

.set LOOK_NS, 1000
.set LOOKS_A_DOUBLING, 3                // log2 of the empty polls per cost doubling
.set MOST_DOUBLINGS, 7

.set EPOLL_PWAIT, 22
.set FCNTL, 25
.set READ, 63
.set PSELECT6, 72
.set PPOLL, 73
.set FSTAT, 80
.set NANOSLEEP, 101
.set CLOCK_NANOSLEEP, 115
.set SCHED_YIELD, 124
.set GETPID, 172
.set GETTID, 178

.set POLLIN, 1
.set F_GETFL, 3
.set O_NONBLOCK_BIT, 11
.set EAGAIN, 11
.set TIMER_ABSTIME, 1

// struct stat: the offset of st_mode, and the file types in its bits 12 to 15
.set MODE, 16
.set CHARACTERS, 2
.set DIRECTORY, 4
.set BLOCKS, 6
.set FILE, 8

.macro when register, number, there
    cmp \register, #\number
    b.eq \there
.endm

// Counts the call. Traps past the time limit, and at every 256th call, so that others can run.
.macro count_call
    ldrb w9, [x16, #TRAPS_CALLS]
    cbnz w9, trap
    ldp x9, x10, [x16, #LOCAL]
    cmp x9, x10
    b.hi trap
    ldrh w9, [x16, #CALLS]
    add w9, w9, #1
    strh w9, [x16, #CALLS]
    tst w9, #0xff
    b.eq trap
.endm

.macro trap_unless_no_time timespec
    ldp x9, x10, [\timespec]
    orr x9, x9, x10
    cbnz x9, trap
.endm

.org 0x1e0
    stp x0, x1, [sp, #X0_X1]
    stp x2, x3, [sp, #X2_X3]
    stp x4, x8, [sp, #X4_X8]
    stp x9, x10, [sp, #X9_X10]
    stp x11, x30, [sp, #X11_X30]
    mrs x9, nzcv
    str x9, [sp, #FLAGS]
    stp xzr, xzr, [sp, #NO_TIME]
    page_to_x16
    when w8, READ, read
    when w8, PPOLL, poll
    when w8, EPOLL_PWAIT, epoll
    when w8, GETPID, process_id
    when w8, GETTID, thread_id
    when w8, PSELECT6, select
    when w8, CLOCK_NANOSLEEP, sleep_until
    when w8, SCHED_YIELD, give_way
    when w8, NANOSLEEP, sleep
trap:
    ldr x0, [sp, #X0_X1]
    mov x16, #0
    b leave

process_id:
    ldr w0, [x16, #PROCESS_ID]
    b done
thread_id:
    ldr w0, [x16, #THREAD_ID]
    b done

// A yield or an empty `poll` has a fixed cost, unless the process is busy-waiting.
loop_turn:
    mov w10, #LOOK_NS
    ldrb w9, [x16, #IS_SPINNING]
    cbz w9, charge
// Charges virtual time for an empty poll (see model/poll_backoff.rs). x0 holds the call's result.
in_vain:
    ldr w9, [x16, #IDLE]
    add w10, w9, #1
    str w10, [x16, #IDLE]
    lsr w9, w9, #LOOKS_A_DOUBLING
    mov w10, #MOST_DOUBLINGS
    cmp w9, w10
    csel w9, w10, w9, hi
    mov w10, #LOOK_NS
    lsl w10, w10, w9
charge:
    ldr x9, [x16, #LOCAL]
    add x9, x9, x10
    str x9, [x16, #LOCAL]
    b done
found:
    str wzr, [x16, #IDLE]
done:
    mov x16, #1
leave:
    ldr x9, [sp, #FLAGS]
    msr nzcv, x9
    ldr x1, [sp, #X0_X1 + 8]
    ldp x2, x3, [sp, #X2_X3]
    ldp x4, x8, [sp, #X4_X8]
    ldp x9, x10, [sp, #X9_X10]
    ldp x11, x30, [sp, #X11_X30]
    ret

// ppoll(.., x2: timeout or 0, x3: signal mask or 0): polls without blocking. Traps if there is a
// mask, or if nothing is ready and the timeout is absent or nonzero.
poll:
    cbnz x3, trap
    count_call
    mov x11, x2
    add x2, sp, #NO_TIME
    bl free_call
    cbnz x0, found
    cbz x11, trap
    trap_unless_no_time x11
    b loop_turn

// epoll_pwait(.., w3: timeout, x4: signal mask or 0)
epoll:
    cbnz x4, trap
    count_call
    mov w11, w3
    mov w3, #0
    bl free_call
    cbnz x0, found
    cbnz w11, trap
    b loop_turn

// pselect6(.., x4: timeout or 0, x5: signal mask or 0): handled only with a zero timeout and no mask
select:
    cbnz x5, trap
    cbz x4, trap
    trap_unless_no_time x4
    count_call
    bl free_call
    cbnz x0, found
    b loop_turn

// sched_yield and zero-length sleeps. Traps if another thread of the process is runnable.
sleep:
    trap_unless_no_time x0
nap:
    ldrb w9, [x16, #OTHERS]
    cbnz w9, trap
    count_call
    mov x0, #0
    mov x10, #TIMER_SLACK_NS
    b charge
give_way:
    ldrb w9, [x16, #OTHERS]
    cbnz w9, trap
    count_call
    mov x0, #0
    b loop_turn

// clock_nanosleep(w0: clock, w1: flags, x2: duration or deadline, ..)
sleep_until:
    when w1, TIMER_ABSTIME, 1f
    cbnz w1, trap
    mov x0, x2
    b sleep
1:  known_clock trap
    ldp x9, x10, [x2]
    second_to x11
    cmp x10, x11
    b.hs trap
    tst x9, #-(1 << 33)
    b.ne trap
    madd x9, x9, x11, x10
    base_to_x10
    sub x9, x9, x10
    ldr x10, [x16, #LOCAL]
    cmp x9, x10
    b.gt trap
    mov x11, #TIMER_SLACK_NS
    add x9, x9, x11
    cmp x9, x10
    b.gt nap
    b give_way

// read(w0: descriptor, ..): handles regular files, and pipes, sockets and eventfds that are readable
// or non-blocking. Reading a regular file is not a new event, so it does not reset the empty poll count.
read:
    ldrb w9, [x16, #TRAPS_READS]
    cbnz w9, trap
    count_call
    mov w11, w0
    mov w9, #POLLIN
    stp w11, w9, [sp, #POLLFD]
    add x0, sp, #POLLFD
    mov x1, #1
    add x2, sp, #NO_TIME
    mov x3, #0
    mov x8, #PPOLL
    bl free_call
    cbz x0, 3f
    mov w0, w11
    add x1, sp, #STAT
    mov x8, #FSTAT
    bl free_call
    cbnz x0, trap
    ldr w11, [sp, #STAT + MODE]
    ubfx w11, w11, #12, #4
    when w11, CHARACTERS, trap
    when w11, BLOCKS, trap
    when w11, DIRECTORY, trap
    ldp x0, x1, [sp, #X0_X1]
    ldr x2, [sp, #X2_X3]
    mov x8, #READ
    bl free_call
    when w11, FILE, done
    cbz x0, in_vain
    b found
3:  mov w0, w11
    mov x1, #F_GETFL
    mov x8, #FCNTL
    bl free_call
    tbnz x0, #63, trap
    tbz x0, #O_NONBLOCK_BIT, trap
    mov x0, #-EAGAIN
    b in_vain
