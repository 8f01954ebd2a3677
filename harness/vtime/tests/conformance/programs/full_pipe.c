/* Fills a pipe with small writes, while its reader is asleep. */
#include "observe.h"

int main(void) {
    int ends[2];
    char block[1024] = {0};
    MUST(pipe(ends) == 0);
    long long start = moment();

    if (fork() == 0) {
        for (int index = 0; index < 80; index++) MUST(write(ends[1], block, sizeof block) > 0);
        return 0;
    }

    close(ends[1]);
    sleep_ms(100);
    long total = 0;
    for (long count; (count = read(ends[0], block, sizeof block)) > 0;) total += count;
    printf("%ld bytes, %lld ms\n", total, (moment() - start) / MS);
}
