# A 32-bit program that exits with code 0. Only the tests assemble it.

.globl _start
_start:
    mov $1, %eax
    mov $0, %ebx
    int $0x80
