/* Linux AIO, signal-driven I/O, and the owner of a lock. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static aio_context_t context;

static void show(const char *name, long result) {
    printf("%s: %ld%s%s\n", name, result, result < 0 ? " " : "", result < 0 ? strerror(errno) : "");
}

static void run(const char *name, struct iocb request) {
    struct iocb *list = &request;
    struct io_event event;
    request.aio_data = 42;
    long result = syscall(SYS_io_submit, context, 1, &list);
    if (result == 1 && syscall(SYS_io_getevents, context, 1, 1, &event, NULL) == 1)
        result = event.data == 42 && event.obj == (long)list ? event.res : 999;
    show(name, result);
}

static void test_aio(int file) {
    char text[16] = "";
    struct iovec parts[] = {{"ab", 2}, {"cde", 3}};
    struct io_event events[2];
    int done = eventfd(0, 0);
    eventfd_t count;

    show("setup", syscall(SYS_io_setup, 4, &context));
    show("setup again", syscall(SYS_io_setup, 4, &context));
    run("writev", (struct iocb){.aio_lio_opcode = IOCB_CMD_PWRITEV, .aio_fildes = file,
                                .aio_buf = (long)parts, .aio_nbytes = 2});
    run("read", (struct iocb){.aio_lio_opcode = IOCB_CMD_PREAD, .aio_fildes = file,
                              .aio_buf = (long)text, .aio_nbytes = 15, .aio_offset = 1});
    puts(text);
    run("closed file", (struct iocb){.aio_lio_opcode = IOCB_CMD_FSYNC, .aio_fildes = 99});
    run("unknown command", (struct iocb){.aio_lio_opcode = 99, .aio_fildes = file});

    struct iocb sync = {.aio_lio_opcode = IOCB_CMD_FDSYNC, .aio_fildes = file,
                        .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = done};
    struct iocb *list[] = {&sync, NULL};
    show("partial submit", syscall(SYS_io_submit, context, 2, list));
    eventfd_read(done, &count);
    show("eventfd", count);
    show("timeout", syscall(SYS_io_getevents, context, 2, 2, events, &(struct timespec){0, 1e7}));
    show("empty", syscall(SYS_io_getevents, context, 0, 2, events, NULL));
    show("destroy", syscall(SYS_io_destroy, context));
    show("destroyed", syscall(SYS_io_getevents, context, 0, 2, events, NULL));
}

static void ignore(int signal) {}

static void test_owners(int file) {
    int pair[2];
    struct flock lock = {.l_type = F_WRLCK};
    socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    signal(SIGIO, ignore);
    show("F_SETOWN", fcntl(pair[0], F_SETOWN, getpid()));
    show("F_GETOWN", fcntl(pair[0], F_GETOWN) == getpid());
    fcntl(pair[0], F_SETFL, O_ASYNC);

    pid_t child = fork();
    if (child == 0) {
        fcntl(file, F_SETLK, &lock);
        usleep(500000);
        write(pair[1], "x", 1);
        pause();
    }
    show("sleep", usleep(9000000));
    fcntl(file, F_GETLK, &lock);
    show("F_GETLK", lock.l_pid == child);
    kill(child, SIGKILL);
    wait(NULL);
}

int main(void) {
    int file = open("file", O_RDWR | O_CREAT | O_TRUNC, 0600);
    test_aio(file);
    test_owners(file);
}
