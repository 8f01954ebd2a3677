# What a system call's site jumps to: see sites.rs. It is copied for each site.

.intel_syntax noprefix
.set ANSWER, 0x203e0                    # in the clock page: see page.S

.globl _start
_start:
make:   .quad 0                         # the instruction `syscall`                 at 0x00
made:   .quad 0                         # the instruction behind it                 at 0x08
        .skip 9, 0x90                   # what stood before `syscall`               at 0x10
    lea r11, [rip + make]
    mov ecx, ANSWER
    jmp rcx
