// Trampoline template. Each patched system call site branches to its own copy, in which sites.rs
// fills in the zero words. Like `svc`, it preserves the flags and every register except x0.

.set PAGE_HIGH, 0x30
.set ANSWER, 0x3e0                      // system call handler in the clock page (page.S)
.set FRAME, 256

.macro leave
    ldp x16, x30, [sp]
    add sp, sp, #FRAME
.endm

    .inst 0                             // displaced instruction                    at 0x00
    sub sp, sp, #FRAME
    stp x16, x30, [sp]
    movz x16, #PAGE_HIGH, lsl #32
    movk x16, #ANSWER
    blr x16
    cbnz x16, made
    leave
    .inst 0                             // branch to the `svc`                      at 0x24
made:
    leave
    .inst 0                             // branch past the `svc`                    at 0x30
.balign 8
