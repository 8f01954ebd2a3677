/* Does the kind of work that the argument names, and prints how long it took. */
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

static sem_t request, response;
static void *volatile sink;

static double seconds(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec + now.tv_nsec / 1e9;
}

static void *respond(void *unused) {
    while (sem_wait(&request) == 0) sem_post(&response);
    return unused;
}

static void handovers(void) {
    pthread_t worker;
    sem_init(&request, 0, 0);
    sem_init(&response, 0, 0);
    pthread_create(&worker, NULL, respond, NULL);
    for (int i = 0; i < 25000; i++) {
        sem_post(&request);
        sem_wait(&response);
    }
}

static void read_clocks(void) {
    for (int i = 0; i < 2000000; i++) {
        seconds(CLOCK_REALTIME);
        seconds(CLOCK_MONOTONIC);
    }
}

static void loop(void) {
    struct epoll_event event;
    int epoll = epoll_create1(0);
    for (int i = 0; i < 500000; i++) epoll_wait(epoll, &event, 1, 0);
}

static void allocate(int count, size_t size) {
    for (int i = 0; i < count; i++) {
        sink = calloc(1, size);
        free(sink);
    }
}

int main(int argc, char **argv) {
    if (argc != 2) return 2;
    double start = seconds(CLOCK_MONOTONIC);
    if (!strcmp(argv[1], "handovers")) handovers();
    else if (!strcmp(argv[1], "clock")) read_clocks();
    else if (!strcmp(argv[1], "loop")) loop();
    else if (!strcmp(argv[1], "small")) allocate(10000000, 64);
    else if (!strcmp(argv[1], "large")) allocate(100, 16 << 20);
    else return 2;
    printf("%f\n", seconds(CLOCK_MONOTONIC) - start);
}
