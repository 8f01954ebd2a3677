/* An echo node that makes random system calls. Never run it outside a full sandbox.
 *
 * For each request, the supervisor forks a worker, waits briefly, and kills all other processes.
 * It then logs the number of random calls. The seed of the run determines them. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/ipc.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "arguments.h"
#include "calls.h"

enum { CALLS_PER_ROUND = 1000, ROUND_US = 50000, MAX_FILE_BYTES = 1 << 20, STACK_BYTES = 1 << 18 };

/* The number of random calls in this round, which all processes share. */
static _Atomic long *call_count;

static void make_random_call(void) {
    const struct call *call = &CALLS[below(LENGTH(CALLS))];
    long values[6] = {0};
    for (int index = 0; index < 6 && call->arguments[index]; index++) {
        values[index] = call->arguments[index]();
    }

    /* The kernel ignores the upper half of the number. */
    long number = pair(call->number, one_in(50));
    ++*call_count;
    syscall(number, values[0], values[1], values[2], values[3], values[4], values[5]);
}

static void on_signal(int number) {
    /* A real fault would repeat forever. */
    if (number == SIGSEGV || number == SIGBUS || number == SIGILL) signal(number, SIG_DFL);
    if (one_in(20)) make_random_call();
}

static void store_to_mapping(void) {
    char *bytes = mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, fd(), 0);
    if (bytes == MAP_FAILED) return;

    /* Unlike a plain store, this cannot raise SIGBUS. */
    getrandom(bytes, 64, 0);
    if (one_in(2)) msync(bytes, 8192, MS_SYNC);
}

static int fuzz(void *seed);
static void *run_thread(void *seed) { return (void *)(long)fuzz(seed); }

static void start_task(void) {
    void *seed = (void *)next_random();
    pthread_t thread;
    if (one_in(2)) {
        pthread_create(&thread, 0, run_thread, seed);
        return;
    }

    int shared = PICK(0, 0, CLONE_VM, CLONE_VM | CLONE_SIGHAND, CLONE_VM | CLONE_SIGHAND | CLONE_THREAD);
    int flags = shared | PICK(0, CLONE_FILES, CLONE_FS, CLONE_VFORK) | PICK(SIGCHLD, SIGCHLD, below(32));
    char *stack = mmap(0, STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (stack != MAP_FAILED) clone(fuzz, stack + STACK_BYTES, flags, seed);
}

static int fuzz(void *seed) {
    random_state = (unsigned long)seed;
    while (*call_count < CALLS_PER_ROUND) {
        make_random_call();

        /* The alarm ends blocking calls. A random call may have changed it. */
        if (one_in(20)) ualarm(500, 500);
        if (one_in(50)) store_to_mapping();
        if (one_in(200)) start_task();
        if (one_in(500)) prctl(PR_SET_NAME, path_text());
        if (one_in(2000)) syscall(SYS_exit, 0);
        if (one_in(2000)) execl("/proc/self/exe", "fuzzer", "exit", NULL);
    }
    return 0;
}

/* Replaces the standard streams with descriptors of every kind. */
static void open_descriptors(void) {
    int ends[2];
    for (int number = 0; number < 3; number++) close(number);
    for (int count = 0; count < 4; count++) open(path_text(), O_RDWR | O_CREAT, 0700);
    open(".", O_RDONLY);
    pipe(ends);
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    eventfd(0, EFD_NONBLOCK);
    timerfd_create(CLOCK_MONOTONIC, 0);
    epoll_create1(0);

    struct sockaddr_in server = {AF_INET, htons(7000), {htonl(INADDR_LOOPBACK)}};
    for (int type = SOCK_STREAM; type <= SOCK_DGRAM; type++) {
        int listener = socket(AF_INET, type, 0);
        bind(listener, (void *)&server, sizeof server);
        listen(listener, 8);
        connect(socket(AF_INET, type, 0), (void *)&server, sizeof server);
        accept(listener, 0, 0);
    }
}

static void run_worker(void) {
    setsid();
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){MAX_FILE_BYTES, MAX_FILE_BYTES});
    getrandom(&random_state, sizeof random_state, 0);

    arena = mmap(0, ARENA_BYTES + 3 * GUARD_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    mprotect(arena, ARENA_BYTES, PROT_READ | PROT_WRITE);
    mprotect(arena + ARENA_BYTES + GUARD_BYTES, GUARD_BYTES, PROT_WRITE);
    open_descriptors();

    for (int number = 1; number < NSIG; number++) {
        int flags = number == SIGALRM ? 0 : PICK(0, 0, SA_RESTART, SA_NOCLDWAIT);
        sigaction(number, &(struct sigaction){.sa_handler = on_signal, .sa_flags = flags}, 0);
    }
    ualarm(500, 500);
    _exit(fuzz((void *)next_random()));
}

static void run_round(void) {
    *call_count = 0;
    if (fork() == 0) run_worker();

    usleep(ROUND_US);
    kill(-1, SIGKILL);
    while (wait(0) > 0) {}
    fprintf(stderr, "calls %ld\n", *call_count);
}

/* Prints the string or number that follows `key` in a message. */
static void print_field(const char *prefix, const char *line, const char *key) {
    const char *value = strstr(line, key) + strlen(key);
    const char *end = value;
    for (int is_quoted = 0; is_quoted || !strchr(",}", *end); end++) {
        if (*end == '"') is_quoted = !is_quoted;
        if (*end == '\\') end++;
    }
    printf("%s%.*s", prefix, (int)(end - value), value);
}

int main(int argc, char **argv) {
    if (argc != 2 || strcmp(argv[1], "in-sandbox")) return 2;
    call_count = mmap(0, sizeof *call_count, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, stdin) > 0) {
        int is_echo = strstr(line, "\"echo\":") != NULL;
        if (is_echo) run_round();

        print_field("{\"src\":", line, "\"dest\":");
        print_field(",\"dest\":", line, "\"src\":");
        print_field(",\"body\":{\"in_reply_to\":", line, "\"msg_id\":");
        if (is_echo) print_field(",\"echo\":", line, "\"echo\":");
        printf(",\"type\":\"%s_ok\"}}\n", is_echo ? "echo" : "init");
        fflush(stdout);
    }
}
