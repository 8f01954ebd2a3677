/* Changes the files that `disks.rs` has prepared in every way that a power loss can undo. With the
 * argument "sync", then makes the changes durable. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define CHECK(call) if ((long)(call) < 0) { perror(#call); exit(1); }

static int writable(const char *path, int flags) {
    int fd = open(path, O_RDWR | flags, 0644);
    CHECK(fd);
    return fd;
}

int main(int argc, char **argv) {
    struct iovec parts[] = {{"ab", 2}, {"cd", 2}};
    CHECK(chdir("data"));
    CHECK(write(writable("synchronous", O_DSYNC), "kept", 4));

    int fd = writable("write", 0);
    CHECK(lseek(fd, 4090, SEEK_SET));
    CHECK(write(fd, "across two blocks", 17));
    CHECK(sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER));
    CHECK(pwrite(writable("pwrite", 0), "new", 3, 5000));
    CHECK(pwritev(writable("pwritev", 0), parts, 2, 4094));
    CHECK(writev(writable("append", O_APPEND), parts, 2));
    CHECK(write(writable("link/../replace", O_TRUNC), "short", 5));
    CHECK(ftruncate(writable("ftruncate", 0), 100));
    CHECK(truncate("truncate", 4200));
    CHECK(sendfile(writable("sendfile", 0), writable("synchronous", 0), NULL, 4));
    /* Not every file system can punch holes. */
    fallocate(writable("punch", 0), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 10, 5000);
    char *mapped = mmap(NULL, 6000, PROT_WRITE, MAP_SHARED, writable("mmap", 0), 0);
    CHECK(mapped);
    memcpy(mapped + 5000, "new", 3);

    CHECK(pwrite(writable("unlink", 0), "new", 3, 0));
    CHECK(unlink("unlink"));
    CHECK(mkdir("new", 0755));
    CHECK(write(open("new/read-only", O_WRONLY | O_CREAT, 0444), "new", 3));
    CHECK(link("new/read-only", "hard"));
    CHECK(rename("new/read-only", "link/inner"));
    CHECK(unlink("link"));
    CHECK(rename("dir", "new/moved"));
    CHECK(symlink("/", "dir"));
    CHECK(rmdir("empty"));
    /* Failed calls must not be undone. */
    if (rmdir("new") == 0 || mkdir("write", 0755) == 0 || rename("write", "new") == 0) return 1;

    if (strcmp(argv[1], "sync") == 0) sync();
    return 0;
}
