/* Tests calls that are blocked while another thread closes their descriptor and reuses its number. */
#include "observe.h"

static void *reads(void *fd) {
    char text[8] = {0};
    long count = read((long)fd, text, sizeof text - 1);
    printf("blocked read: %ld '%s'\n", count, text);
    return NULL;
}

static void *receives(void *fd) {
    char text[8] = {0};
    long count = recv((long)fd, text, sizeof text - 1, 0);
    printf("blocked recv: %ld '%s'\n", count, text);
    return NULL;
}

static int make_sockets(int ends[2]) { return socketpair(AF_UNIX, SOCK_STREAM, 0, ends); }

static void reuse(int (*make)(int[2]), void *(*waits)(void *)) {
    int old[2], new[2];
    pthread_t thread;
    MUST(make(old) == 0);
    pthread_create(&thread, NULL, waits, (void *)(long)old[0]);
    sleep_ms(20);

    close(old[0]);
    MUST(make(new) == 0 && new[0] == old[0]);
    MUST(write(new[1], "new", 3) == 3 && write(old[1], "old", 3) == 3);
    pthread_join(thread, NULL);

    close(new[1]);
    char text[8] = {0};
    long count = read(new[0], text, sizeof text - 1);
    printf("new file: %ld '%s'\n", count, text);
}

/* The usual way to stop a thread that reads. */
static void shut_down(void) {
    int ends[2];
    pthread_t thread;
    MUST(make_sockets(ends) == 0);
    pthread_create(&thread, NULL, receives, (void *)(long)ends[0]);
    sleep_ms(20);

    shutdown(ends[0], SHUT_RDWR);
    close(ends[0]);
    pthread_join(thread, NULL);
}

int main(void) {
    reuse(pipe, reads);
    reuse(make_sockets, receives);
    shut_down();
    return 0;
}
