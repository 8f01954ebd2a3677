/* Executes one file operation per line of stdin, and prints its result or its negated errno. The
 * same program runs on a real ext4 and in virtual time. See `../kernel/mod.rs`.
 *
 * A line is `VERB PATH [NUMBER [NUMBER]]` or `VERB PATH PATH`. The first line writes the letter A,
 * the second B, and so on. Descriptors stay open, because closing one can start a writeback. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

static char verb[32], path[32], other[32], data[1 << 16];

static int is(const char *name) { return strcmp(verb, name) == 0; }

static int open_file(int flags) { return open(path, O_RDWR | O_CREAT | flags, 0644); }

static long rewrite(long count) {
    int fd = open_file(O_TRUNC);
    long result = write(fd, data, count);
    close(fd);
    return result;
}

static long execute(long first, long second) {
    struct iovec halves[] = {{data, first / 2}, {data, first - first / 2}};
    int wait_for_writes = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    int punch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;

    if (is("write")) return pwrite(open_file(0), data, second, first);
    if (is("dsync")) return pwrite(open_file(O_DSYNC), data, second, first);
    if (is("append")) return writev(open_file(O_APPEND), halves, 2);
    if (is("rewrite")) return rewrite(first);
    if (is("truncate")) return ftruncate(open_file(0), first);
    if (is("allocate")) return fallocate(open_file(0), 0, first, second);
    if (is("reserve")) return fallocate(open_file(0), FALLOC_FL_KEEP_SIZE, first, second);
    if (is("punch")) return fallocate(open_file(0), punch, first, second);
    if (is("fsync")) return fsync(open(path, O_RDONLY));
    if (is("fdatasync")) return fdatasync(open(path, O_RDONLY));
    if (is("writeback")) return sync_file_range(open(path, O_RDONLY), 0, 0, wait_for_writes);
    if (is("rename")) return rename(path, other);
    if (is("exchange")) return renameat2(AT_FDCWD, path, AT_FDCWD, other, RENAME_EXCHANGE);
    if (is("link")) return link(path, other);
    if (is("unlink")) return unlink(path);
    if (is("mkdir")) return mkdir(path, 0755);
    abort();
}

int main(void) {
    char line[128];
    for (char letter = 'A'; fgets(line, sizeof line, stdin); letter++) {
        long second = 0;
        sscanf(line, "%31s %31s %31s %ld", verb, path, other, &second);
        memset(data, letter, sizeof data);
        long result = execute(atol(other), second);
        printf("%ld\n", result < 0 ? -errno : result);
        fflush(stdout);
    }
}
