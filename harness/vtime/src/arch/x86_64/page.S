# Code of the clock page. It replaces the vDSO functions, and handles system calls from patched call
# sites without a ptrace stop.
#
# The page is mapped at 0x20000 in every tracee. See image/page.rs for its layout. Only one thread of
# a world runs at a time, and threads switch only at system calls, so no locks are needed.
#
# Each clock read advances the process's local time (see model/clock.rs). Cases that the page does
# not handle fall back to the real system call, which traps to the tracer. Clock reads also trap once the
# local time passes LIMIT. Otherwise, a program that only computes and reads clocks could run for
# seconds while other processes wait.
#
# The vDSO replacements clobber only caller-saved registers (rax, rcx, rdx, rsi, rdi, r8 to r11).

.intel_syntax noprefix
.set LOCAL, 0x20000
.set LIMIT, 0x20008
.set IDLE, 0x20010
.set PROCESS_ID, 0x20014
.set THREAD_ID, 0x20018
.set TRAPS_READS, 0x2001c
.set OTHERS, 0x2001d
.set CALLS, 0x2001e
.set WAKE_SLOT, 0x20020
.set READ_BLOCKS, 0x20028
.set TRAPS_CALLS, 0x20029
.set IS_SPINNING, 0x2002a
.set IN_CLOCK_LOOP, 0x2002b
.set LEAST_STEP, 0x2002c
.set COUNTER, 0x20030
.set COUNTER_LIMIT, 0x20038
.set BASES, 0x20040
.set STEP_NS, 1000
.set LOOP_STEP_NS, 256
.set LOOP_MONOTONIC_NS, 128
.set FREE_READS, 900
.set MONOTONIC, 1
.set SECOND_NS, 1000000000

# Advances the local time and returns it in rax. Jumps to `else` instead if the read must trap.
# `clock` is the clock's ID.
.macro now_to_rax else, clock=0
    mov r9d, \clock
    call time_after_read
    ja \else
    mov [LOCAL], rax
.endm

# Splits the nanoseconds in rax into seconds (rax) and remaining nanoseconds (rdx).
.macro split
    xor edx, edx
    mov ecx, SECOND_NS
    div rcx
.endm

.globl _start
_start:

# clock_gettime(edi: clock, rsi: timespec)                                  at 0x00
clock_gettime:
    cmp edi, 11
    ja 1f
    cmp edi, 2
    je 1f
    cmp edi, 3
    je 1f
    test rsi, rsi
    jz 1f
    now_to_rax 1f, edi
    mov edi, edi
    add rax, [rdi * 8 + BASES]
    split
    mov [rsi], rax
    mov [rsi + 8], rdx
    xor eax, eax
    ret
1:  mov eax, 228
    syscall
    ret

# gettimeofday(rdi: timeval or 0, rsi: timezone or 0)                       at 0xb0
.org 0xb0
    test rsi, rsi
    jz 2f
    mov qword ptr [rsi], 0
2:  test rdi, rdi
    jz 3f
    now_to_rax 4f
    add rax, [BASES]
    split
    mov [rdi], rax
    mov rax, rdx
    xor edx, edx
    mov ecx, 1000
    div rcx
    mov [rdi + 8], rax
3:  xor eax, eax
    ret
4:  mov eax, 96
    syscall
    ret

# time(rdi: pointer that also receives the result, or 0)                    at 0x128
.org 0x128
    now_to_rax 6f
    add rax, [BASES]
    split
    test rdi, rdi
    jz 5f
    mov [rdi], rax
5:  ret
6:  mov eax, 201
    syscall
    ret

# getcpu(rdi: CPU pointer or 0, rsi: NUMA node pointer or 0)                at 0x180
.org 0x180
    test rdi, rdi
    jz 7f
    mov dword ptr [rdi], 0
7:  test rsi, rsi
    jz 8f
    mov dword ptr [rsi], 0
8:  xor eax, eax
    ret

# clock_getres(edi: clock, rsi: timespec or 0)                              at 0x1a0
.org 0x1a0
    mov eax, 229
    syscall
    ret

# getrandom: returns -ENOSYS, so that libc makes the system call            at 0x1c0
.org 0x1c0
    mov rax, -38
    ret

# Makes the system call in rax. The seccomp filter does not trap it here.    at 0x1d0
.org 0x1d0
free_call:
    syscall
    ret

# Handles the system call in eax for a patched site (see image/sites.rs).   at 0x1e0
#
# [r11] holds the address of the original `syscall` instruction, which traps. [r11 + 8] holds the
# address of the next instruction. Of the general-purpose registers, only those that `syscall`
# clobbers (rax, rcx, r11) change. The caller's 128-byte red zone below rsp is never written.

.set LOOK_NS, 1000
.set TIMER_SLACK_NS, 50000
.set LOOKS_A_DOUBLING, 3                # log2 of the empty polls per cost doubling
.set MOST_DOUBLINGS, 7

.set READ, 0
.set FSTAT, 5
.set POLL, 7
.set SCHED_YIELD, 24
.set NANOSLEEP, 35
.set GETPID, 39
.set FCNTL, 72
.set GETTID, 186
.set FUTEX, 202
.set CLOCK_GETTIME, 228
.set CLOCK_NANOSLEEP, 230
.set EPOLL_WAIT, 232
.set PSELECT6, 270
.set EPOLL_PWAIT, 281

.set POLLIN, 1
.set F_GETFL, 3
.set O_NONBLOCK, 0x800
.set EAGAIN, 11
.set TIMER_ABSTIME, 1
.set FUTEX_WAKE_PRIVATE, 129
.set WAKE_SLOT_OPEN, 1

# struct stat
.set STAT_BYTES, 144
.set MODE, 24
.set KIND, 0xf000
.set CHARACTERS, 0x2000
.set DIRECTORY, 0x4000
.set BLOCKS, 0x6000
.set FILE, 0x8000

.macro when number, there
    cmp eax, \number
    je \there
.endm

# Counts the call. Traps if the time is past LIMIT, and at every 256th call, so that others can run.
.macro count_call
    cmp byte ptr [TRAPS_CALLS], 0
    jne trap
    mov rcx, [LOCAL]
    cmp rcx, [LIMIT]
    ja trap
    inc word ptr [CALLS]
    cmp byte ptr [CALLS], 0
    je trap
.endm

# Charges virtual time for an empty poll (see model/poll_backoff.rs). Clobbers rax and rcx.
.macro look_in_vain
    mov ecx, [IDLE]
    inc dword ptr [IDLE]
    shr ecx, LOOKS_A_DOUBLING
    mov eax, MOST_DOUBLINGS
    cmp ecx, eax
    cmova ecx, eax
    mov eax, LOOK_NS
    shl eax, cl
    add [LOCAL], rax
.endm

.macro enter
    lea rsp, [rsp - 128]
    push r11
.endm
.macro leave_it
    pop r11
    lea rsp, [rsp + 128]
.endm

.org 0x1e0
    when READ, read
    when POLL, poll
    when EPOLL_WAIT, epoll
    when EPOLL_PWAIT, epoll_masked
    when GETPID, process_id
    when GETTID, thread_id
    when PSELECT6, select
    when CLOCK_NANOSLEEP, sleep_until
    when SCHED_YIELD, yield
    when NANOSLEEP, sleep
    when FUTEX, futex
    when CLOCK_GETTIME, clock
trap:
    jmp [r11]

# clock_gettime, by a program that does not use the vDSO
clock:
    enter
    push rdi
    push rdx
    push r8
    push r9
    call clock_gettime
    pop r9
    pop r8
    pop rdx
    pop rdi
    leave_it
    jmp [r11 + 8]

# futex(rdi: address, esi: operation, edx: count): if the slot is open, records a wake-up of one
# waiter, which the tracer performs at the next stop.
futex:
    cmp esi, FUTEX_WAKE_PRIVATE
    jne trap
    cmp edx, 1
    jne trap
    cmp qword ptr [WAKE_SLOT], WAKE_SLOT_OPEN
    jne trap
    mov [WAKE_SLOT], rdi
    mov eax, edx
    jmp [r11 + 8]

process_id:
    mov eax, [PROCESS_ID]
    jmp [r11 + 8]
thread_id:
    mov eax, [THREAD_ID]
    jmp [r11 + 8]

found:
    mov dword ptr [IDLE], 0
    jmp [r11 + 8]
# A yield or an empty `poll` has a fixed cost, unless the process is busy-waiting.
loop_turn:
    cmp byte ptr [IS_SPINNING], 0
    jne in_vain
    add qword ptr [LOCAL], LOOK_NS
    xor eax, eax
    jmp [r11 + 8]
in_vain:
    look_in_vain
    xor eax, eax
    jmp [r11 + 8]

# poll(.., edx: timeout): polls without blocking. If nothing is ready, a call with a zero timeout is
# charged as an empty poll, and any other call traps.
poll:
    count_call
    enter
    push rdx
    xor edx, edx
    call free_call
    pop rdx
    leave_it
    test eax, eax
    jnz found
    test edx, edx
    jz loop_turn
    mov eax, POLL
    jmp trap

# epoll_pwait(.., r10d: timeout, r8: signal mask or 0), epoll_wait
epoll_masked:
    test r8, r8
    jnz trap
epoll:
    count_call
    enter
    push r10
    push rax
    xor r10d, r10d
    call free_call
    pop rcx
    pop r10
    leave_it
    test eax, eax
    jnz found
    test r10d, r10d
    jz loop_turn
    mov eax, ecx
    jmp trap

# pselect6(.., r8: timeout or 0, r9: signal mask or 0): handled only with a zero timeout and no mask
select:
    test r9, r9
    jnz trap
    test r8, r8
    jz trap
    mov rcx, [r8]
    or rcx, [r8 + 8]
    jnz trap
    count_call
    enter
    call free_call
    leave_it
    test eax, eax
    jnz found
    jmp loop_turn

# sched_yield and zero-length sleeps. Traps if another thread of the process is runnable.
sleep:
    mov rcx, [rdi]
    or rcx, [rdi + 8]
    jnz trap
nap:
    cmp byte ptr [OTHERS], 0
    jne trap
    count_call
    add qword ptr [LOCAL], TIMER_SLACK_NS
    xor eax, eax
    jmp [r11 + 8]
yield:
    cmp byte ptr [OTHERS], 0
    jne trap
    count_call
    jmp loop_turn

# clock_nanosleep(edi: clock, esi: flags, rdx: duration or deadline, ..)
sleep_until:
    cmp esi, TIMER_ABSTIME
    je 1f
    test esi, esi
    jnz trap
    mov rcx, [rdx]
    or rcx, [rdx + 8]
    jnz trap
    jmp nap
1:  cmp edi, 11
    ja trap
    cmp edi, 2
    je trap
    cmp edi, 3
    je trap
    cmp qword ptr [rdx + 8], SECOND_NS
    jae trap
    mov rcx, [rdx]
    shr rcx, 33
    jnz trap
    imul rcx, [rdx], SECOND_NS
    add rcx, [rdx + 8]
    mov eax, edi
    sub rcx, [rax * 8 + BASES]
    mov eax, CLOCK_NANOSLEEP
    cmp rcx, [LOCAL]
    jg trap
    add rcx, TIMER_SLACK_NS
    cmp rcx, [LOCAL]
    jg nap
    jmp yield

# read(edi: descriptor, ..): handles regular files, and pipes, sockets and eventfds that are readable
# or non-blocking. Reading a regular file is neither an empty poll nor a successful one.
read:
    cmp byte ptr [TRAPS_READS], 0
    jne trap
    count_call
    enter
    push rdi
    push rsi
    push rdx
    sub rsp, STAT_BYTES
    mov [rsp], edi
    mov dword ptr [rsp + 4], POLLIN
    mov rdi, rsp
    mov esi, 1
    xor edx, edx
    mov eax, POLL
    call free_call
    mov edi, [rsp + STAT_BYTES + 16]
    test eax, eax
    jz 3f
    mov rsi, rsp
    mov eax, FSTAT
    call free_call
    test eax, eax
    jnz 4f
    mov eax, [rsp + MODE]
    and eax, KIND
    when FILE, 2f
    when CHARACTERS, 4f
    when BLOCKS, 4f
    when DIRECTORY, 4f
2:  add rsp, STAT_BYTES
    pop rdx
    pop rsi
    pop rdi
    push rax
    xor eax, eax
    call free_call
    pop rcx
    leave_it
    cmp ecx, FILE
    je 5f
    test eax, eax
    jz in_vain
    jmp found
5:  jmp [r11 + 8]
3:  mov esi, F_GETFL
    mov eax, FCNTL
    call free_call
    test eax, eax
    js 4f
    test eax, O_NONBLOCK
    setz byte ptr [READ_BLOCKS]
    jz 4f
    look_in_vain
    add rsp, STAT_BYTES
    pop rdx
    pop rsi
    pop rdi
    leave_it
    mov rax, -EAGAIN
    jmp [r11 + 8]
4:  add rsp, STAT_BYTES
    pop rdx
    pop rsi
    pop rdi
    leave_it
    xor eax, eax
    jmp trap

# Returns the local time after a read of the clock r9d in rax. The flags say "above" if it exceeds
# LIMIT, or if a sample of Go's heap counter is due (see model/go_heap.rs).
time_after_read:
    mov rax, [COUNTER]
    test rax, rax
    jz 1f
    mov rax, [rax]
    cmp rax, [COUNTER_LIMIT]
    ja 4f
1:  mov r8, [LOCAL]
    lea rax, [r8 + LOOP_STEP_NS]
    lea rcx, [r8 + LOOP_MONOTONIC_NS]
    cmp r9d, MONOTONIC
    cmove rax, rcx
    cmp byte ptr [IN_CLOCK_LOOP], 0
    jne 3f
    mov rax, r8
    xor edx, edx
    mov ecx, STEP_NS
    div rcx
    lea rax, [r8 + rcx]
    cmp r9d, MONOTONIC
    jne 2f
    inc r8
    cmp edx, FREE_READS
    cmovb rax, r8
    jmp 3f
2:  sub rax, rdx
3:  movzx ecx, word ptr [LEAST_STEP]
    add rcx, [LOCAL]
    cmp rax, rcx
    cmovb rax, rcx
    cmp rax, [LIMIT]
4:  ret
