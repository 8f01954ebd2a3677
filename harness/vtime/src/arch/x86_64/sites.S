# Trampoline template. Each patched system call site jumps to its own copy. See sites.rs.

.intel_syntax noprefix
.set ANSWER, 0x203e0                    # system call handler in the clock page (page.S)

.globl _start
_start:
make:   .quad 0                         # address of the `syscall`                  at 0x00
made:   .quad 0                         # address of the next instruction           at 0x08
        .skip 24, 0x90                  # displaced instructions                    at 0x10
    lea r11, [rip + make]
    mov ecx, ANSWER
    jmp rcx
