//! The system calls that need no handler, because they always get the same treatment.

use super::row::Shortcut;
use crate::tracer::syscalls::condition::Condition::Always;

/// System calls with a common result.
pub(super) struct Class {
    /// Empty if the kernel executes them.
    pub(super) shortcuts: &'static [Shortcut],
    /// The names, separated by spaces. Not every architecture has all of them.
    pub(super) names: &'static str,
}

pub(super) static CLASSES: &[Class] = &[
    // Deterministic as they are. The tracer reports one that blocks.
    Class {
        shortcuts: &[],
        names: "arch_prctl brk dup2 epoll_create epoll_create1 eventfd eventfd2 \
            fchdir fchmod fgetxattr flistxattr fremovexattr fsetxattr get_thread_area \
            getrlimit inotify_rm_watch landlock_add_rule \
            landlock_create_ruleset landlock_restrict_self madvise memfd_create \
            modify_ldt mprotect mq_getsetattr mq_unlink mremap munmap personality \
            readahead remap_file_pages restart_syscall rt_sigpending rt_sigprocmask \
            rt_sigreturn sched_get_priority_max sched_get_priority_min set_robust_list \
            set_thread_area shmdt sigaltstack tee umask uprobe uretprobe vmsplice",
    },
    // Simulated: no effect is visible, and the real result depends on the host.
    Class {
        shortcuts: &[Shortcut::succeed(Always)],
        names: "capset mlock mlock2 mlockall munlock munlockall",
    },
    // Simulated: the user has no privileges.
    Class {
        shortcuts: &[Shortcut::fail(Always, libc::EPERM)],
        names: "acct bpf chroot clock_settime delete_module fanotify_init fanotify_mark \
            finit_module fsconfig fsmount fsopen fspick init_module ioperm iopl \
            kexec_file_load kexec_load lookup_dcookie mount mount_setattr move_mount \
            open_by_handle_at open_tree perf_event_open pivot_root quotactl quotactl_fd \
            reboot setdomainname setgroups sethostname setns settimeofday swapoff swapon \
            syslog umount2 userfaultfd vhangup",
    },
    // Simulated: these are obsolete, optional, or newer than the simulated kernel.
    Class {
        shortcuts: &[Shortcut::fail(Always, libc::ENOSYS)],
        names: "_sysctl afs_syscall cachestat create_module epoll_ctl_old epoll_wait_old \
            file_getattr file_setattr futex_requeue futex_wait futex_waitv futex_wake \
            get_kernel_syms get_mempolicy getpmsg getxattrat listmount listxattrat \
            lsm_get_self_attr lsm_list_modules lsm_set_self_attr map_shadow_stack mbind \
            memfd_secret migrate_pages move_pages mseal name_to_handle_at nfsservctl \
            open_tree_attr pkey_alloc pkey_free pkey_mprotect putpmsg query_module \
            removexattrat security set_mempolicy set_mempolicy_home_node setxattrat \
            statmount sysfs tuxcall uselib ustat vserver",
    },
    // Unsupported, but C libraries try them in every process and do without. `clone3` takes its
    // arguments in memory, where they can change. `rseq` exposes the real CPU.
    Class {
        shortcuts: &[Shortcut::fail(Always, libc::ENOSYS)],
        names: "clone3 rseq",
    },
    // Unsupported. io_uring runs work on kernel threads that the tracer cannot schedule. A
    // program's own seccomp filter would outrank the tracer's. Most others reach beyond the
    // process.
    Class {
        shortcuts: &[Shortcut::refuse(Always, libc::ENOSYS)],
        names: "add_key futimesat getdents io_uring_enter io_uring_register io_uring_setup \
            kcmp keyctl pidfd_getfd process_madvise process_mrelease process_vm_readv \
            process_vm_writev ptrace request_key seccomp setfsgid setfsuid unshare",
    },
];
