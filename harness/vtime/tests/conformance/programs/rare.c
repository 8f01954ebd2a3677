/* Calls that few runtimes make. The output is the same on Linux. */
#include "observe.h"

#include <linux/futex.h>
#include <mqueue.h>
#include <sys/timex.h>

static uint32_t first, second;

static long futex(uint32_t *word, int op, long value, long value2, uint32_t *word2, long value3) {
    return syscall(SYS_futex, word, op | FUTEX_PRIVATE_FLAG, value, value2, word2, value3);
}

static void *wait_on_first(void *unused) {
    MUST(futex(&first, FUTEX_WAIT, 0, 0, NULL, 0) == 0);
    return unused;
}

static void futexes(void) {
    pthread_t threads[3];
    for (int i = 0; i < 3; i++) pthread_create(&threads[i], NULL, wait_on_first, NULL);
    sleep_ms(100);

    MUST(futex(&first, FUTEX_CMP_REQUEUE, 1, 1, &second, 7) == -1 && errno == EAGAIN);
    printf("woken and moved: %ld\n", futex(&first, FUTEX_CMP_REQUEUE, 1, 1, &second, 0));
    int add_if_nine = FUTEX_OP(FUTEX_OP_ADD, 5, FUTEX_OP_CMP_EQ, 9);
    printf("woken on the first: %ld\n", futex(&first, FUTEX_WAKE_OP, 9, 9, &second, add_if_nine));
    int add_if_five = FUTEX_OP(FUTEX_OP_ADD, 1, FUTEX_OP_CMP_EQ, 5);
    printf("woken on the second: %ld\n", futex(&first, FUTEX_WAKE_OP, 9, 9, &second, add_if_five));
    printf("second word: %u\n", second);
    for (int i = 0; i < 3; i++) pthread_join(threads[i], NULL);
}

static void cpu_timer(void) {
    struct itimerval set = {.it_interval = {7, 0}, .it_value = {100, 0}}, off = {0}, got;
    MUST(setitimer(ITIMER_PROF, &set, NULL) == 0 && getitimer(ITIMER_PROF, &got) == 0);
    printf("interval: %ld s, armed: %d\n", (long)got.it_interval.tv_sec, got.it_value.tv_sec >= 90);
    MUST(setitimer(ITIMER_PROF, &off, &got) == 0 && got.it_interval.tv_sec == 7);
    MUST(getitimer(ITIMER_PROF, &got) == 0);
    printf("armed: %d\n", timerisset(&got.it_value));
}

static void queries(void) {
    struct timex clock = {0};
    MUST(adjtimex(&clock) >= 0);
    printf("adjtimex agrees with time: %d\n", labs(clock.time.tv_sec - time(NULL)) <= 1);

    long page = sysconf(_SC_PAGESIZE);
    char *memory = mmap(NULL, page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    unsigned char resident = 0;
    memory[0] = 1;
    MUST(mincore(memory, page, &resident) == 0);
    printf("resident: %d\n", resident & 1);
    MUST(munmap(memory, page) == 0 && mincore(memory, page, &resident) == -1 && errno == ENOMEM);

    int ends[2];
    MUST(pipe(ends) == 0 && fcntl(ends[1], F_SETPIPE_SZ, 1 << 17) > 0);
    printf("pipe: %d bytes\n", fcntl(ends[1], F_GETPIPE_SZ));

    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1};
    MUST(syscall(SYS_mq_notify, ends[0], &event) == -1 && errno == EBADF);
}

int main(void) {
    futexes();
    cpu_timer();
    queries();
}
