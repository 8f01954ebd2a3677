/* Reads the clock without the vDSO, and prints the number of readings that did not advance. */
#include "observe.h"

static long long raw_moment(void) {
    struct timespec now;
    MUST(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now) == 0);
    return now.tv_sec * 1000 * MS + now.tv_nsec;
}

int main(void) {
    int wrong = 0;
    for (int i = 0; i < 2000; i++) {
        long long before = moment(), raw = raw_moment();
        wrong += raw <= before || moment() <= raw;
    }
    printf("%d\n", wrong);
}
