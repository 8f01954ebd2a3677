/* Tests that busy-waiting advances virtual time and lets other threads and processes run. */
#include "observe.h"

/* Like TOOK, but allows for a busy-waiting thread seeing an event up to 2 ms late. */
#define TOOK_ABOUT(what, ms, does)                                                            \
    do {                                                                                      \
        long long begun_ = moment();                                                          \
        long result_ = (long)(does);                                                          \
        long long late_ = moment() - begun_ - ms * MS;                                        \
        const char *how_ = late_ >= 0 && late_ < 2 * MS ? "about" : "not";                    \
        printf("%s: %ld, %s %d ms\n", what, result_, how_, ms);                               \
    } while (0)

static volatile int done;
static void *finishes(void *_) {
    sleep_ms(10);
    done = 1;
    return NULL;
}

static void *finishes_at_once(void *_) {
    done = 1;
    return NULL;
}

static long yields(void) {
    while (!done) sched_yield();
    return 0;
}

static long looks_at_clocks(long ms) {
    long long until = moment() + ms * MS;
    while (moment() < until) {
    }
    return 0;
}

static long looks_at_input(long ms) {
    struct pollfd in = {0, POLLIN, 0};
    long long until = moment() + ms * MS;
    long looks = 0;
    while (moment() < until) {
        MUST(poll(&in, 1, 0) == 0);
        looks++;
    }
    return looks < 8 * ms + 100;
}

static long naps(void) {
    struct timespec none = {0, 0};
    long count = 0;
    for (; !done; count++) MUST(nanosleep(&none, NULL) == 0);
    return count < 250;
}

static void *yields_too(void *_) { return (void *)yields(); }

static long looks_at_a_file(long ms) {
    long long until = moment() + ms * MS;
    long looks = 0;
    for (; moment() < until; looks++) MUST(access("/none", F_OK) == -1);
    return looks < 8 * ms + 100;
}

static long tries(int fd) {
    char byte;
    while (read(fd, &byte, 1) == -1 && errno == EAGAIN) {
    }
    return byte;
}

static long waits_without_hanging(int child) {
    while (waitpid(child, NULL, WNOHANG) == 0) {
    }
    return 0;
}

static long calls(void) {
    long long begun = moment();
    while (!done) getppid();
    long long took = moment() - begun;
    return took < 6 * MS;
}

int main(void) {
    pthread_t thread;
    TOOK("clocks", looks_at_clocks(1000));
    TOOK("few looks", looks_at_input(100));
    pthread_create(&thread, NULL, finishes, NULL);
    TOOK_ABOUT("yields", 10, yields());
    pthread_join(thread, NULL);
    done = 0;
    pthread_create(&thread, NULL, finishes, NULL);
    TOOK_ABOUT("naps", 10, naps());
    pthread_join(thread, NULL);
    done = 0;
    pthread_t other;
    pthread_create(&other, NULL, yields_too, NULL);
    pthread_create(&thread, NULL, finishes, NULL);
    TOOK_ABOUT("two that yield", 10, yields());
    pthread_join(other, NULL);
    pthread_join(thread, NULL);
    TOOK("few looks at a file", looks_at_a_file(100));
    done = 0;
    pthread_create(&thread, NULL, finishes_at_once, NULL);
    yields();
    pthread_join(thread, NULL);
    done = 0;
    pthread_create(&thread, NULL, finishes_at_once, NULL);
    printf("calls %ld\n", calls());
    pthread_join(thread, NULL);
    int both[2];
    MUST(pipe2(both, O_NONBLOCK) == 0);
    int child = fork();
    if (child == 0) {
        sleep_ms(30);
        _exit(write(both[1], "7", 1) != 1);
    }
    TOOK_ABOUT("tries", 30, tries(both[0]) == '7');
    MUST(waitpid(child, NULL, 0) == child);
    child = fork();
    if (child == 0) {
        sleep_ms(60);
        _exit(0);
    }
    TOOK_ABOUT("waits without hanging", 60, waits_without_hanging(child));
    return 0;
}
