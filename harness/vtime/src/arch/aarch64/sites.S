// What a system call's site branches to: see sites.rs. It is copied for each site, and the words
// that are 0 here are filled in. A call changes no register but x0, and no flag; nor does this.

.set PAGE_HIGH, 0x30
.set ANSWER, 0x3e0                      // in the clock page: see page.S
.set FRAME, 256

.macro leave
    ldp x16, x30, [sp]
    add sp, sp, #FRAME
.endm

    .inst 0                             // what stood before `svc`                  at 0x00
    sub sp, sp, #FRAME
    stp x16, x30, [sp]
    movz x16, #PAGE_HIGH, lsl #32
    movk x16, #ANSWER
    blr x16
    cbnz x16, made
    leave
    .inst 0                             // b to the `svc`                           at 0x24
made:
    leave
    .inst 0                             // b behind it                              at 0x30
.balign 8
