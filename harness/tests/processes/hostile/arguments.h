/* Generators for the arguments of system calls. Most values are plausible, and some are hostile. */

#define LENGTH(array) (sizeof(array) / sizeof(array)[0])
#define PICK(...) ({ long choices[] = {__VA_ARGS__}; choices[below(LENGTH(choices))]; })
/* Like PICK, but sometimes returns an extreme value. */
#define USUALLY(...) (one_in(25) ? extreme() : PICK(__VA_ARGS__))
/* Returns a pointer to a structure of 64-bit words, or sometimes a bad pointer. */
#define WORDS(...) ({ long words[] = {__VA_ARGS__}; store(words, sizeof words); })

enum { MAX_FD = 24, SLOT_BYTES = 512, ARENA_BYTES = 1 << 17, GUARD_BYTES = 1 << 16 };

static __thread unsigned long random_state;
/* The only memory that calls write to. An inaccessible and a write-only region follow it. */
static char *arena;

/* SplitMix64. */
static unsigned long next_random(void) {
    unsigned long value = random_state += 0x9e3779b97f4a7c15;
    value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9;
    value = (value ^ value >> 27) * 0x94d049bb133111eb;
    return value ^ value >> 31;
}

static long below(long limit) { return next_random() % limit; }
static int one_in(long count) { return below(count) == 0; }
static long pair(long low, long high) { return (unsigned)low | (unsigned long)high << 32; }
static long extreme(void) {
    return PICK(-1, -8, -100, INT_MAX, INT_MIN, UINT_MAX, 1L << 32, LONG_MAX, LONG_MIN, next_random());
}

static long bad_pointer(void) {
    long end = (long)arena + ARENA_BYTES;
    return PICK(0, 1, -1, -8, LONG_MAX, end - below(16), end + GUARD_BYTES);
}

static long store(const void *bytes, size_t count) {
    char *slot = arena + SLOT_BYTES * below(ARENA_BYTES / SLOT_BYTES);
    memcpy(slot, bytes, count);
    return one_in(25) ? bad_pointer() : (long)slot;
}

static long zero(void) { return 0; }
static long tiny(void) { return USUALLY(0, 0, 1, 1, 2, 3); }
static long small(void) { return USUALLY(below(20)); }
static long bits(void) { return USUALLY(0, 0, 1L << below(12), below(16)); }
/* A size that is safe to allocate. */
static long size(void) { return PICK(0, 1, 8, 16, 128, 4096, 5000, 65536); }
static long length(void) { return USUALLY(size()); }
static long buffer(void) { return store("", 0); }
static long optional(void) { return PICK(0, buffer()); }
static long integer(void) { return WORDS(length(), tiny()); }
static long vectors(void) { return WORDS(buffer(), length(), buffer(), length(), buffer(), length()); }

static long fd(void) { return USUALLY(below(MAX_FD)); }
static long directory(void) { return one_in(8) ? fd() : AT_FDCWD; }
static long fd_flags(void) { return USUALLY(0, O_NONBLOCK, O_CLOEXEC); }
static long fd_bits(void) { return PICK(0, WORDS(1L << below(MAX_FD) | 1L << below(MAX_FD))); }
static long poll_fds(void) { return WORDS(pair(fd(), bits()), pair(fd(), bits()), pair(fd(), bits())); }
static long mode(void) { return PICK(0700, 0755); }
static long node_mode(void) { return mode() | PICK(S_IFIFO, S_IFREG, S_IFSOCK, S_IFCHR); }
static long at_flags(void) { return USUALLY(0, 0, AT_SYMLINK_NOFOLLOW, AT_EMPTY_PATH, AT_REMOVEDIR); }
static long file_lock(void) { return WORDS(tiny(), length(), length(), 0); }
static long lock_command(void) { return PICK(F_SETLK, F_SETLKW, F_OFD_SETLKW); }
static long fd_command(void) { return PICK(F_DUPFD, F_SETFD, F_SETFL, F_SETSIG, F_SETLEASE, F_SETPIPE_SZ); }
static long request(void) { return PICK(FIONREAD, FIONBIO, SIOCGIFCONF, SIOCGIFNAME + below(50)); }
static long open_flags(void) {
    return below(3) | USUALLY(0, O_CREAT, O_CREAT | O_TRUNC, O_CREAT | O_APPEND, O_CREAT | O_SYNC,
                              O_DIRECTORY, O_PATH, O_TMPFILE, O_NONBLOCK);
}

static const char *path_text(void) {
    static const char *own[] = {"a", "b", "c", "d", "a/b", "a/c", "b/a", "a/b/c", "a/../d", "\xff\n"};
    static const char *special[] = {
        "", ".", "..", "/", ".shm", "/tmp/a", "/dev/shm/a", "/dev/null", "/dev/zero", "/dev/urandom",
        "/dev/full", "/etc/hosts", "/proc", "/proc/1/stat", "/proc/net/tcp", "/proc/self",
        "/proc/self/cwd/a", "/proc/self/environ", "/proc/self/fd/5", "/proc/self/maps",
        "/proc/self/task", "/proc/thread-self/status", "/proc/sys/kernel/random/uuid",
    };
    return one_in(4) ? special[below(LENGTH(special))] : own[below(LENGTH(own))];
}

static long path(void) { return one_in(25) ? bad_pointer() : (long)path_text(); }

static long seconds(void) { return USUALLY(0); }
static long fraction(void) { return USUALLY(0, 1, 100, 1000, 300000); }
static long duration(void) { return WORDS(seconds(), fraction()); }
static long timer_setting(void) { return WORDS(seconds(), fraction(), seconds(), fraction()); }
static long futex_word(void) { return one_in(25) ? bad_pointer() : (long)arena + 4 * below(3); }
static long futex_command(void) { return USUALLY(below(14) | PICK(0, 128, 256)); }

/* Never names the supervisor, whose ID is lower than that of any worker. */
static long task(void) { return PICK(0, getpid(), getpid() + below(4), INT_MAX, INT_MIN); }
static long child(void) { return PICK(-1, task()); }
static long signal_number(void) { return USUALLY(below(66)); }
static long signal_set(void) { return WORDS(next_random() & ~(1L << (SIGALRM - 1))); }
static long set_size(void) { return USUALLY(8); }
static long signal_info(void) { return WORDS(signal_number(), -tiny(), small()); }
static long signal_event(void) { return WORDS(small(), pair(signal_number(), below(5)), task()); }
static long signal_action(void) { return WORDS(PICK((long)SIG_DFL, (long)SIG_IGN), bits(), 0, 0); }
static long resource(void) { return PICK(RLIMIT_CPU, RLIMIT_NPROC, RLIMIT_SIGPENDING, RLIMIT_NOFILE); }
static long process_option(void) {
    return PICK(PR_SET_PDEATHSIG, PR_SET_DUMPABLE, PR_SET_SECCOMP, PR_SET_CHILD_SUBREAPER);
}

static long ipc_flags(void) { return PICK(0, IPC_NOWAIT, IPC_CREAT | 0600); }
static long semaphore_operation(void) { return WORDS(PICK(0, 1, 0xffff) << 16, 0, 0); }

static long family(void) { return USUALLY(AF_INET, AF_INET, AF_INET6, AF_UNIX, AF_NETLINK); }
static long socket_type(void) { return PICK(SOCK_STREAM, SOCK_DGRAM, below(6)) | fd_flags(); }
static long level(void) { return USUALLY(SOL_SOCKET, SOL_SOCKET, IPPROTO_TCP, IPPROTO_IP, IPPROTO_IPV6); }
static long option(void) { return USUALLY(below(22), below(80)); }
static long message_flags(void) { return USUALLY(0, 0, MSG_DONTWAIT, MSG_PEEK, MSG_WAITALL, MSG_OOB); }
static long address_length(void) { return USUALLY(0, 2, 16, 28, 28, 110); }

static long address(void) {
    int port = htons(PICK(0, 7000, 7001));
    struct sockaddr_in ipv4 = {AF_INET, port, {htonl(PICK(INADDR_LOOPBACK, INADDR_ANY))}};
    struct sockaddr_in6 ipv6 = {AF_INET6, port, 0, IN6ADDR_LOOPBACK_INIT};
    struct sockaddr_un local = {AF_UNIX};
    strcpy(local.sun_path, path_text());

    if (one_in(2)) return store(&ipv4, sizeof ipv4);
    return PICK(0, store(&ipv6, sizeof ipv6), store(&local, sizeof local));
}

static long message(void) {
    long rights = WORDS(20, pair(SOL_SOCKET, SCM_RIGHTS), fd());
    return WORDS(address(), address_length(), vectors(), tiny(), rights, USUALLY(0, 0, 24), 0);
}
