/* Writes to stderr one byte at a time and polls before each write, as some runtimes do. */
#include "observe.h"

int main(void) {
    struct pollfd room = {STDERR_FILENO, POLLOUT, 0};
    for (int i = 0; i < 10000; i++) {
        MUST(poll(&room, 1, 0) == 1);
        MUST(write(STDERR_FILENO, "x", 1) == 1);
    }
    return 0;
}
