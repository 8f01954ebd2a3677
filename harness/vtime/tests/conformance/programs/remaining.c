/* Prints the remaining times that timers and unfinished waits report. */
#include "observe.h"

static pthread_t sleeper;
static int ends[2];

static long long to_ms(long long ns) { return (ns + MS / 2) / MS; }

static void on_signal(int signal) {}

static void *interrupt(void *unused) {
    pthread_kill(sleeper, SIGUSR1);
    sleep_ms(30);
    MUST(write(ends[1], "x", 1) == 1);
    return NULL;
}

int main(void) {
    int fd = timerfd_create(CLOCK_MONOTONIC, 0);
    struct itimerspec timer = {{2, 0}, {1, 0}};
    MUST(timerfd_settime(fd, 0, &timer, NULL) == 0);
    alarm(100);
    sleep_ms(100);
    MUST(timerfd_gettime(fd, &timer) == 0);
    printf("timer: %lld of %lld ms\n", to_ms(ns_of(timer.it_value)),
           to_ms(ns_of(timer.it_interval)));
    printf("alarm: %u s\n", alarm(0));

    MUST(pipe(ends) == 0);
    signal(SIGUSR1, on_signal);
    sleeper = pthread_self();
    pthread_t thread;
    pthread_create(&thread, NULL, interrupt, NULL);
    /* Run ahead of the global clock, by less than the lookahead. */
    for (int i = 0; i < 800; i++) moment();
    struct timespec left = {1, 0};
    MUST(nanosleep(&left, &left) == -1);
    printf("sleep: %lld ms\n", to_ms(ns_of(left)));

    fd_set set;
    FD_ZERO(&set);
    FD_SET(ends[0], &set);
    struct timeval timeout = {0, 100000};
    MUST(select(ends[0] + 1, &set, NULL, NULL, &timeout) == 1);
    printf("select: %lld ms\n", to_ms(timeout.tv_usec * 1000LL));
    return 0;
}
