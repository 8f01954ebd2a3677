//! Selects the system calls to trap. All other calls run at full speed.

mod bpf;

pub(crate) use bpf::build_program;

use super::{PathArg, fsync, requests, users};
use crate::arch::legacy;

/// Writes of at least this many bytes are trapped, because they may block on a pipe. Smaller writes
/// rarely fill a pipe, and buffered I/O libraries flush at this size.
const LARGE_WRITE_BYTES: u32 = 4096;

/// System calls that fail with `ENOSYS`. Programs have a fallback for each of them.
const UNSUPPORTED: &[i64] = &[
    // Takes its arguments in memory, where they can change. Programs fall back to `clone`, which
    // takes them in registers.
    libc::SYS_clone3,
    // io_uring runs work on kernel threads that the tracer cannot schedule.
    libc::SYS_io_uring_setup,
    libc::SYS_io_uring_enter,
    libc::SYS_io_uring_register,
    // Exposes the real CPU number in user memory.
    libc::SYS_rseq,
    libc::SYS_futex_waitv,
    libc::SYS_perf_event_open,
    libc::SYS_userfaultfd,
    // A program's own filter would outrank the tracer's, and could forge the results of injected
    // calls.
    libc::SYS_seccomp,
];

/// System calls that stop the tracee on entry, most frequent first. So do those with a path or a
/// user ID. `bpf` adds the calls that are trapped only with certain arguments.
const TRAPPED: &[i64] = &[
    libc::SYS_futex,
    libc::SYS_read,
    legacy::SYS_epoll_wait,
    libc::SYS_epoll_pwait,
    legacy::SYS_poll,
    libc::SYS_clock_gettime,
    libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep,
    libc::SYS_sched_yield,
    libc::SYS_ppoll,
    legacy::SYS_select,
    libc::SYS_pselect6,
    libc::SYS_epoll_pwait2,
    libc::SYS_readv,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_accept,
    libc::SYS_accept4,
    libc::SYS_gettimeofday,
    legacy::SYS_time,
    libc::SYS_clock_getres,
    libc::SYS_getrandom,
    libc::SYS_getpid,
    libc::SYS_getppid,
    libc::SYS_gettid,
    libc::SYS_set_tid_address,
    libc::SYS_kill,
    libc::SYS_tkill,
    libc::SYS_tgkill,
    libc::SYS_rt_sigqueueinfo,
    libc::SYS_rt_tgsigqueueinfo,
    libc::SYS_pidfd_send_signal,
    legacy::SYS_signalfd,
    libc::SYS_signalfd4,
    libc::SYS_rt_sigsuspend,
    libc::SYS_rt_sigtimedwait,
    legacy::SYS_pause,
    libc::SYS_exit,
    libc::SYS_exit_group,
    libc::SYS_wait4,
    libc::SYS_waitid,
    libc::SYS_timerfd_create,
    libc::SYS_timerfd_settime,
    libc::SYS_timerfd_gettime,
    libc::SYS_timer_create,
    libc::SYS_timer_settime,
    libc::SYS_timer_gettime,
    libc::SYS_timer_getoverrun,
    libc::SYS_timer_delete,
    libc::SYS_setitimer,
    libc::SYS_getitimer,
    legacy::SYS_alarm,
    libc::SYS_getrusage,
    libc::SYS_times,
    libc::SYS_sysinfo,
    libc::SYS_getcpu,
    libc::SYS_sched_getaffinity,
    libc::SYS_sched_setaffinity,
    libc::SYS_sched_getscheduler,
    libc::SYS_sched_setscheduler,
    libc::SYS_sched_getparam,
    libc::SYS_sched_setparam,
    libc::SYS_sched_getattr,
    libc::SYS_sched_setattr,
    libc::SYS_sched_rr_get_interval,
    libc::SYS_prlimit64,
    libc::SYS_getpriority,
    libc::SYS_setpriority,
    libc::SYS_getpgid,
    legacy::SYS_getpgrp,
    libc::SYS_getsid,
    libc::SYS_setpgid,
    libc::SYS_setsid,
    libc::SYS_pidfd_open,
    libc::SYS_socket,
    libc::SYS_bind,
    libc::SYS_listen,
    libc::SYS_connect,
    libc::SYS_getsockname,
    libc::SYS_getpeername,
    libc::SYS_getsockopt,
    libc::SYS_fstat,
    libc::SYS_fstatfs,
    libc::SYS_flock,
    libc::SYS_msgrcv,
    libc::SYS_msgsnd,
    libc::SYS_mq_timedsend,
    libc::SYS_mq_timedreceive,
    libc::SYS_semop,
    libc::SYS_semtimedop,
    libc::SYS_msgget,
    libc::SYS_msgctl,
    libc::SYS_semget,
    libc::SYS_semctl,
    libc::SYS_shmget,
    libc::SYS_shmctl,
    libc::SYS_shmat,
    libc::SYS_pread64,
    libc::SYS_preadv,
    libc::SYS_preadv2,
    libc::SYS_getdents64,
    libc::SYS_getcwd,
    libc::SYS_uname,
    requests::SYS_SETRLIMIT,
    libc::SYS_mq_notify,
];

/// System calls that create a thread or process. They are trapped so that a failure is noticed.
pub(crate) const FORKS: &[i64] = &[libc::SYS_clone, legacy::SYS_fork, legacy::SYS_vfork];

/// System calls that are trapped only on a network of hosts, to spare other runs their cost.
const TRAPPED_ON_NETWORK: &[i64] = &[
    libc::SYS_writev,
    libc::SYS_sendmsg,
    libc::SYS_sendfile,
    libc::SYS_sendmmsg,
    libc::SYS_recvmmsg,
];

/// System calls that are trapped only if disks are simulated. `sync_file_range` is absent, because
/// it guarantees nothing.
const TRAPPED_ON_DISKS: &[i64] = &[
    libc::SYS_write,
    libc::SYS_pwrite64,
    libc::SYS_writev,
    libc::SYS_pwritev,
    libc::SYS_pwritev2,
    libc::SYS_fsync,
    libc::SYS_fdatasync,
    libc::SYS_msync,
    libc::SYS_io_submit,
    libc::SYS_sync,
    libc::SYS_syncfs,
    libc::SYS_ftruncate,
    libc::SYS_fallocate,
    libc::SYS_sendfile,
    libc::SYS_splice,
    libc::SYS_copy_file_range,
];

/// The calls with an effect outside the process that need no handler. Exploration traps them in
/// order to switch threads. It leaves out the calls for memory and signal masks, which a log
/// statement may also make.
const SWITCH_POINTS: &[i64] = &[
    libc::SYS_writev,
    libc::SYS_pwrite64,
    libc::SYS_pwritev,
    libc::SYS_pwritev2,
    libc::SYS_sendto,
    libc::SYS_sendmsg,
    libc::SYS_sendmmsg,
    libc::SYS_sendfile,
    libc::SYS_splice,
    libc::SYS_copy_file_range,
    libc::SYS_ftruncate,
    libc::SYS_fallocate,
    libc::SYS_lseek,
    libc::SYS_close,
    libc::SYS_shutdown,
    libc::SYS_epoll_ctl,
    libc::SYS_pipe2,
    libc::SYS_socketpair,
    libc::SYS_dup,
    libc::SYS_dup3,
];

/// The features of a run for which further calls are trapped.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Features {
    pub(crate) has_hosts: bool,
    pub(crate) has_disks: bool,
    pub(crate) explores: bool,
}

/// Returns whether a system call is trapped regardless of its arguments.
pub(crate) fn is_trapped(call: i64, features: Features) -> bool {
    TRAPPED.contains(&call)
        || !PathArg::of_syscall(call).is_empty()
        || users::SYSCALLS.contains(&call)
        || FORKS.contains(&call)
        || features.has_hosts && TRAPPED_ON_NETWORK.contains(&call)
        || features.has_disks && TRAPPED_ON_DISKS.contains(&call)
        || features.explores && (SWITCH_POINTS.contains(&call) || fsync::SYSCALLS.contains(&call))
}

/// Returns whether a call is trapped only for the sake of simulated disks or of exploration.
pub(super) fn is_only_observed(call: i64, args: &[u64; 6], has_hosts: bool) -> bool {
    let is_small = (args[2] as u32) < LARGE_WRITE_BYTES;
    match call {
        libc::SYS_write => is_small,
        libc::SYS_sendto => is_small && args[5] as u32 == 0,
        _ if has_hosts && TRAPPED_ON_NETWORK.contains(&call) => false,
        _ => TRAPPED_ON_DISKS.contains(&call) || SWITCH_POINTS.contains(&call),
    }
}
