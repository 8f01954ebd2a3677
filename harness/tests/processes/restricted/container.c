/* Runs a command under a seccomp filter that hides optional features of the host.
 *
 * Usage: container [--without FEATURE[,FEATURE...]] COMMAND ARGS...
 * By default, it hides the same features as a container's default profile. */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef SYS_arch_prctl
#define SYS_arch_prctl -1
#endif
#define SYS_LANDLOCK_CREATE_RULESET 444
#define ARCH_SET_CPUID 0x1012
#define ADDR_NO_RANDOMIZE 0x40000

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define IF(value, yes, no) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (value), (yes), (no))
#define RETURN(value) BPF_STMT(BPF_RET | BPF_K, (value))
#define LENGTH(array) (sizeof(array) / sizeof(array)[0])

/* Without `feature`, `call` fails with `error`. A nonzero `argument` must equal its first argument. */
static const struct rule {
    const char *feature;
    int call, argument, error;
} RULES[] = {
    {"aslr-control", SYS_personality, ADDR_NO_RANDOMIZE, EPERM},
    {"cpuid-faulting", SYS_arch_prctl, ARCH_SET_CPUID, ENODEV},
    {"landlock", SYS_LANDLOCK_CREATE_RULESET, 0, ENOSYS},
    {"mount", SYS_mount, 0, EACCES},
    {"namespaces", SYS_clone3, 0, ENOSYS},
    {"namespaces", SYS_setns, 0, EPERM},
    {"namespaces", SYS_unshare, 0, EPERM},
    {"pidfd-getfd", SYS_pidfd_getfd, 0, EPERM},
    {"ptrace", SYS_ptrace, 0, EPERM},
    {"tsc-faulting", SYS_prctl, PR_SET_TSC, EINVAL},
};

/* Installs a filter for one rule. The kernel applies all installed filters. */
static int install(const struct rule *rule) {
    struct sock_filter code[] = {
        LOAD(nr),
        IF(rule->call, 0, 3),
        LOAD(args[0]),
        IF(rule->argument, 0, rule->argument != 0),
        RETURN(SECCOMP_RET_ERRNO | rule->error),
        RETURN(SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {LENGTH(code), code};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
}

int main(int argc, char **argv) {
    char defaults[] = "aslr-control,namespaces,pidfd-getfd", *features = defaults;
    if (argc > 2 && !strcmp(argv[1], "--without")) features = argv[2], argc -= 2, argv += 2;
    if (argc < 2) return 2;
    for (char *feature; (feature = strsep(&features, ","));) {
        int is_known = 0;
        for (const struct rule *rule = RULES; rule < RULES + LENGTH(RULES); rule++) {
            if (strcmp(rule->feature, feature)) continue;
            is_known = 1;
            if (install(rule)) return perror("container"), 3;
        }
        if (!is_known) return fprintf(stderr, "container: unknown feature %s\n", feature), 2;
    }
    execvp(argv[1], argv + 1);
    perror(argv[1]);
    return 127;
}
