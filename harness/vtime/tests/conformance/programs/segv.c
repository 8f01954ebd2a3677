/* Reads the time stamp counter, which the tracer emulates, while SIGSEGV is blocked. */
#include "observe.h"
#include "processor.h"

#include <setjmp.h>

static sigjmp_buf recovery;
static volatile unsigned long long stamp;

static void on_segv(int number) {
    stamp = time_stamp_ns();
    siglongjmp(recovery, number);
}

static void fault(const char *name) {
    int *volatile nowhere = NULL;
    if (!sigsetjmp(recovery, 1)) *nowhere = 1;

    struct sigaction action;
    sigaction(SIGSEGV, NULL, &action);
    printf("%s: recovered, handler %d\n", name, action.sa_handler == on_segv);
}

static void *read_while_blocked(void *unused) {
    sigset_t mask;
    sigfillset(&mask);
    pthread_sigmask(SIG_BLOCK, &mask, NULL);
    stamp = time_stamp_ns();

    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    printf("still blocked %d\n", sigismember(&mask, SIGSEGV));
    return unused;
}

int main(void) {
    struct sigaction action = {.sa_handler = on_segv};
    sigaction(SIGSEGV, &action, NULL);

    pthread_t thread;
    pthread_create(&thread, NULL, read_while_blocked, NULL);
    pthread_join(thread, NULL);
    fault("after a thread");
    fault("after the handler");

    action.sa_flags = SA_RESETHAND;
    sigaction(SIGSEGV, &action, NULL);
    fault("once");
}
