//! The system calls that need a handler. `classes` has all others.

use syscalls::Sysno;

use super::commands::*;
use super::conditions::*;
use super::row::{Row, Wait};
use crate::arch::legacy;
use crate::tracer::syscalls::PathArg::{At, Cwd, Target};
use crate::tracer::syscalls::condition::Condition::{Not, OnNetwork};
use crate::tracer::syscalls::disk::DiskEffect::{self, Name, Sync, Write};
use crate::tracer::syscalls::disk::{self, NameChange, SyncCall, WriteCall};
use crate::tracer::syscalls::metadata::StatCall;
use crate::tracer::syscalls::net::SocketCall;
use crate::tracer::syscalls::nonblocking::RetriedCall;
use crate::tracer::syscalls::{
    MaskArg, SyscallAction, Transfer, aio, changes, clocks, commands, directories, fail_with,
    files, futexes, host, ipc, metadata, net, paths, pids, pipes, poll_calls, process_groups,
    quotas, reads, requests, signals, sleeps, timers, users, wait,
};

/// The `libc` crate lacks this number on AArch64.
const SYS_SETRLIMIT: i64 = Sysno::setrlimit as i64;
const SYS_IO_PGETEVENTS: i64 = Sysno::io_pgetevents as i64;
pub(in crate::tracer::syscalls) const SYS_FCHMODAT2: i64 = 452;

/// The filter tests conditions in this order, so the most frequent families come first.
pub(in crate::tracer::syscalls) static ROWS: &[Row] = &[
    // Futexes and sleeps.
    Row::trap(libc::SYS_futex, futexes::futex),
    Row::trap(libc::SYS_nanosleep, sleeps::nanosleep),
    Row::trap(libc::SYS_clock_nanosleep, sleeps::clock_nanosleep),
    Row::trap(libc::SYS_sched_yield, sleeps::sched_yield),
    // Memory.
    Row::trap(libc::SYS_mmap, files::mmap).only_if(CAN_CHANGE_FILE),
    // Polls.
    Row::poll(legacy::SYS_epoll_wait, poll_calls::EPOLL_WAIT),
    Row::poll(libc::SYS_epoll_pwait, poll_calls::EPOLL_PWAIT),
    Row::poll(libc::SYS_epoll_pwait2, poll_calls::EPOLL_PWAIT2),
    Row::poll(legacy::SYS_poll, poll_calls::POLL),
    Row::poll(libc::SYS_ppoll, poll_calls::PPOLL),
    Row::poll(legacy::SYS_select, poll_calls::SELECT),
    Row::poll(libc::SYS_pselect6, poll_calls::PSELECT6),
    // Reads and writes. Some are trapped only on a network, to spare other runs their cost.
    Row::receive(libc::SYS_read, Transfer::Buffer).restartable(),
    Row::receive(libc::SYS_readv, Transfer::Vector).restartable(),
    Row::receive(libc::SYS_recvfrom, Transfer::Addressed).restartable(),
    Row::receive(libc::SYS_recvmsg, Transfer::Message).restartable(),
    Row::receive(libc::SYS_recvmmsg, Transfer::Batch).only_if(OnNetwork),
    Row::trap(libc::SYS_pread64, reads::pread),
    Row::trap(libc::SYS_preadv, reads::preadv),
    Row::trap(libc::SYS_preadv2, reads::preadv),
    Row::send(libc::SYS_write, Transfer::Buffer)
        .only_if(IS_LARGE)
        .on_disk(Write(WriteCall::Write))
        .switch_point_if(Not(&IS_LOG))
        .restartable(),
    Row::send(libc::SYS_writev, Transfer::Vector)
        .only_if(OnNetwork)
        .on_disk(Write(WriteCall::Writev))
        .switch_point(),
    Row::send(libc::SYS_sendto, Transfer::Addressed)
        .only_if(IS_UNUSUAL_SEND)
        .translate(paths::translate_destination)
        .switch_point(),
    // These can pass descriptors, which count against a quota of the user.
    Row::send(libc::SYS_sendmsg, Transfer::Message)
        .translate(paths::translate_message)
        .switch_point(),
    Row::send(libc::SYS_sendmmsg, Transfer::Batch).switch_point(),
    Row::send(libc::SYS_sendfile, Transfer::File)
        .only_if(OnNetwork)
        .on_disk(Write(WriteCall::Sendfile))
        .switch_point(),
    // Clocks.
    Row::trap(libc::SYS_clock_gettime, clocks::clock_gettime),
    Row::trap(libc::SYS_clock_getres, clocks::clock_getres),
    Row::trap(libc::SYS_gettimeofday, clocks::gettimeofday),
    Row::trap(legacy::SYS_time, clocks::time),
    Row::trap(libc::SYS_times, clocks::times),
    Row::trap(libc::SYS_getrusage, clocks::getrusage),
    Row::trap(libc::SYS_membarrier, clocks::membarrier).only_if(REGISTERS_FOR_BARRIERS),
    // Signals.
    Row::trap(libc::SYS_rt_sigaction, signals::sigaction).only_if(SETS_ACTION),
    Row::trap(libc::SYS_kill, signals::kill),
    Row::trap(libc::SYS_tkill, signals::tkill),
    Row::trap(libc::SYS_tgkill, signals::tgkill),
    Row::trap(libc::SYS_rt_sigqueueinfo, signals::sigqueueinfo),
    Row::trap(libc::SYS_rt_tgsigqueueinfo, signals::tgkill),
    Row::trap(libc::SYS_pidfd_send_signal, signals::pidfd_send_signal),
    Row::trap(legacy::SYS_signalfd, signals::signalfd),
    Row::trap(libc::SYS_signalfd4, signals::signalfd),
    Row::trap(libc::SYS_rt_sigtimedwait, signals::sigtimedwait),
    Row::trap(libc::SYS_rt_sigsuspend, signals::suspend).signal_mask(MaskArg::Direct(0)),
    Row::trap(legacy::SYS_pause, signals::suspend),
    // Timers.
    Row::trap(libc::SYS_timerfd_create, timers::timerfd_create),
    Row::trap(libc::SYS_timerfd_settime, timers::timerfd_settime),
    Row::trap(libc::SYS_timerfd_gettime, timers::timerfd_gettime),
    Row::trap(libc::SYS_timer_create, timers::timer_create),
    Row::trap(libc::SYS_timer_settime, timers::timer_settime),
    Row::trap(libc::SYS_timer_gettime, timers::timer_gettime),
    Row::trap(libc::SYS_timer_getoverrun, timers::timer_getoverrun),
    Row::trap(libc::SYS_timer_delete, timers::timer_delete),
    Row::trap(libc::SYS_setitimer, timers::itimer),
    Row::trap(libc::SYS_getitimer, timers::itimer),
    Row::trap(legacy::SYS_alarm, timers::alarm),
    // Processes. Forks are trapped so that a failure is noticed.
    Row::trap(libc::SYS_clone, requests::clone),
    Row::trap(legacy::SYS_fork, |_, _| SyscallAction::Fork),
    Row::trap(legacy::SYS_vfork, |_, _| SyscallAction::Fork),
    Row::pass(libc::SYS_execve).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_execveat).paths(&[At(0)]),
    Row::trap(libc::SYS_exit, |_, _| SyscallAction::ExitThread),
    Row::trap(libc::SYS_exit_group, |_, _| SyscallAction::ExitProcess),
    Row::trap(libc::SYS_wait4, wait::handle),
    Row::trap(libc::SYS_waitid, wait::handle),
    Row::trap(libc::SYS_prctl, commands::prctl)
        .only_if(PRCTL_NEEDS_HANDLER)
        .otherwise(PRCTL_SHORTCUTS),
    Row::trap(SYS_SETRLIMIT, requests::setrlimit),
    Row::trap(libc::SYS_prlimit64, requests::prlimit),
    // Process IDs, groups and sessions.
    Row::trap(libc::SYS_getpid, pids::getpid),
    Row::trap(libc::SYS_getppid, pids::getppid),
    Row::trap(libc::SYS_gettid, pids::gettid),
    Row::trap(libc::SYS_set_tid_address, pids::set_tid_address),
    Row::trap(libc::SYS_pidfd_open, pids::translate_first_arg),
    Row::trap(libc::SYS_sched_getscheduler, pids::translate_first_arg),
    Row::trap(libc::SYS_sched_setscheduler, pids::translate_first_arg),
    Row::trap(libc::SYS_sched_getparam, pids::translate_first_arg),
    Row::trap(libc::SYS_sched_setparam, pids::translate_first_arg),
    Row::trap(libc::SYS_sched_getattr, pids::translate_first_arg),
    Row::trap(libc::SYS_sched_setattr, pids::translate_first_arg),
    Row::trap(libc::SYS_sched_rr_get_interval, pids::translate_first_arg),
    Row::trap(libc::SYS_get_robust_list, pids::translate_first_arg),
    Row::trap(libc::SYS_ioprio_get, pids::translate_second_arg),
    Row::trap(libc::SYS_ioprio_set, pids::translate_second_arg),
    Row::trap(libc::SYS_getpriority, pids::translate_second_arg),
    Row::trap(libc::SYS_setpriority, pids::translate_second_arg),
    Row::trap(legacy::SYS_getpgrp, process_groups::getpgrp),
    Row::trap(libc::SYS_getpgid, process_groups::getpgid),
    Row::trap(libc::SYS_setpgid, process_groups::setpgid),
    Row::trap(libc::SYS_getsid, process_groups::getsid),
    Row::trap(libc::SYS_setsid, process_groups::setsid),
    // User and group IDs.
    Row::trap(libc::SYS_getuid, users::getuid),
    Row::trap(libc::SYS_geteuid, users::getuid),
    Row::trap(libc::SYS_getgid, users::getuid),
    Row::trap(libc::SYS_getegid, users::getuid),
    Row::trap(libc::SYS_getresuid, users::getresuid),
    Row::trap(libc::SYS_getresgid, users::getresuid),
    Row::trap(libc::SYS_getgroups, |_, _| SyscallAction::Return(0)),
    Row::trap(libc::SYS_setuid, users::setuid),
    Row::trap(libc::SYS_setgid, users::setuid),
    Row::trap(libc::SYS_setreuid, users::setreuid),
    Row::trap(libc::SYS_setregid, users::setreuid),
    Row::trap(libc::SYS_setresuid, users::setresuid),
    Row::trap(libc::SYS_setresgid, users::setresuid),
    Row::trap(legacy::SYS_chown, users::chown).paths(&[Cwd(0)]),
    Row::trap(legacy::SYS_lchown, users::chown).paths(&[Cwd(0)]),
    Row::trap(libc::SYS_fchown, users::chown),
    Row::trap(libc::SYS_fchownat, users::fchownat).paths(&[At(0)]),
    // The host.
    Row::trap(libc::SYS_getrandom, host::getrandom),
    Row::trap(libc::SYS_sysinfo, host::sysinfo),
    Row::trap(libc::SYS_getcpu, host::getcpu),
    Row::trap(libc::SYS_sched_getaffinity, host::sched_getaffinity),
    Row::trap(libc::SYS_sched_setaffinity, host::sched_setaffinity),
    Row::trap(libc::SYS_uname, host::uname),
    Row::trap(libc::SYS_mincore, host::mincore),
    Row::trap(libc::SYS_capget, host::capget),
    Row::trap(libc::SYS_adjtimex, host::adjtimex),
    Row::trap(libc::SYS_clock_adjtime, host::adjtimex),
    // Pipes.
    Row::trap(legacy::SYS_pipe, pipes::create),
    Row::trap(libc::SYS_pipe2, pipes::create),
    // Sockets.
    Row::trap(libc::SYS_socket, net::socket),
    Row::socket(libc::SYS_bind, SocketCall::Bind).translate(paths::translate_address),
    Row::socket(libc::SYS_listen, SocketCall::Listen),
    Row::socket(libc::SYS_accept, SocketCall::Accept)
        .waits(Wait::Readable)
        .restartable(),
    Row::socket(libc::SYS_accept4, SocketCall::Accept)
        .waits(Wait::Readable)
        .restartable(),
    Row::socket(libc::SYS_connect, SocketCall::Connect)
        .translate(paths::translate_address)
        .waits(Wait::Connected),
    Row::socket(libc::SYS_shutdown, SocketCall::Shutdown),
    Row::socket(libc::SYS_getsockname, SocketCall::GetName),
    Row::socket(libc::SYS_getpeername, SocketCall::GetPeerName),
    Row::socket(libc::SYS_getsockopt, SocketCall::GetOption),
    Row::socket(libc::SYS_setsockopt, SocketCall::SetOption)
        .only_if(Not(&IS_NODELAY))
        .otherwise(SETSOCKOPT_SHORTCUTS),
    Row::trap(libc::SYS_ioctl, commands::ioctl)
        .only_if(IOCTL_NEEDS_HANDLER)
        .otherwise(IOCTL_SHORTCUTS),
    // Opening and finding files.
    Row::trap(legacy::SYS_open, files::open)
        .paths(&[Cwd(0)])
        .on_disk(Name(NameChange::Open))
        .waits(Wait::Fifo)
        .restartable(),
    Row::trap(libc::SYS_openat, files::open)
        .paths(&[At(0)])
        .on_disk(Name(NameChange::Open))
        .waits(Wait::Fifo)
        .restartable(),
    Row::pass(libc::SYS_openat2)
        .paths(&[At(0)])
        .on_disk(Name(NameChange::OpenHow)),
    Row::pass(legacy::SYS_creat)
        .paths(&[Cwd(0)])
        .on_disk(Name(NameChange::CreateOrEmpty)),
    Row::trap(legacy::SYS_readlink, files::readlink).paths(&[Cwd(0)]),
    Row::trap(libc::SYS_readlinkat, files::readlink).paths(&[At(0)]),
    Row::trap(legacy::SYS_access, files::access).paths(&[Cwd(0)]),
    Row::trap(libc::SYS_faccessat, files::access).paths(&[At(0)]),
    Row::trap(libc::SYS_faccessat2, files::access).paths(&[At(0)]),
    Row::trap(libc::SYS_getdents64, directories::getdents),
    Row::trap(libc::SYS_getcwd, paths::getcwd),
    Row::pass(libc::SYS_chdir).paths(&[Cwd(0)]),
    Row::trap(legacy::SYS_inotify_init, quotas::inotify_init),
    Row::trap(libc::SYS_inotify_init1, quotas::inotify_init),
    Row::trap(libc::SYS_inotify_add_watch, changes::add_watch).paths(&[Cwd(1)]),
    Row::trap(libc::SYS_close_range, files::unshare_descriptors).only_if(UNSHARES),
    // File metadata.
    Row::stat(legacy::SYS_stat, StatCall::Stat).paths(&[Cwd(0)]),
    Row::stat(legacy::SYS_lstat, StatCall::Lstat).paths(&[Cwd(0)]),
    Row::stat(libc::SYS_fstat, StatCall::Fstat),
    Row::stat(libc::SYS_newfstatat, StatCall::Fstatat).paths(&[At(0)]),
    Row::stat(libc::SYS_statx, StatCall::Statx).paths(&[At(0)]),
    Row::stat(libc::SYS_statfs, StatCall::Statfs).paths(&[Cwd(0)]),
    Row::stat(libc::SYS_fstatfs, StatCall::Statfs),
    Row::trap(libc::SYS_utimensat, metadata::set_times).paths(&[At(0)]),
    Row::pass(legacy::SYS_utime).paths(&[Cwd(0)]),
    Row::pass(legacy::SYS_utimes).paths(&[Cwd(0)]),
    Row::pass(legacy::SYS_chmod).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_fchmodat).paths(&[At(0)]),
    Row::pass(SYS_FCHMODAT2).paths(&[At(0)]),
    Row::pass(libc::SYS_getxattr).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_lgetxattr).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_setxattr).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_lsetxattr).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_listxattr).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_llistxattr).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_removexattr).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_lremovexattr).paths(&[Cwd(0)]),
    // Directory entries.
    Row::pass(legacy::SYS_mkdir)
        .paths(&[Cwd(0)])
        .on_disk(Name(NameChange::CreateDirectory)),
    Row::pass(libc::SYS_mkdirat)
        .paths(&[At(0)])
        .on_disk(Name(NameChange::CreateDirectory)),
    Row::pass(legacy::SYS_mknod).paths(&[Cwd(0)]),
    Row::pass(libc::SYS_mknodat).paths(&[At(0)]),
    Row::pass(legacy::SYS_link)
        .paths(&[Cwd(0), Cwd(1)])
        .on_disk(Name(NameChange::Link)),
    Row::pass(libc::SYS_linkat)
        .paths(&[At(0), At(2)])
        .on_disk(Name(NameChange::Link)),
    Row::pass(legacy::SYS_symlink)
        .paths(&[Cwd(1), Target])
        .on_disk(Name(NameChange::Create)),
    Row::pass(libc::SYS_symlinkat)
        .paths(&[At(1), Target])
        .on_disk(Name(NameChange::Create)),
    Row::pass(legacy::SYS_unlink)
        .paths(&[Cwd(0)])
        .on_disk(Name(NameChange::Remove)),
    Row::pass(legacy::SYS_rmdir)
        .paths(&[Cwd(0)])
        .on_disk(Name(NameChange::Remove)),
    Row::pass(libc::SYS_unlinkat)
        .paths(&[At(0)])
        .on_disk(Name(NameChange::Remove)),
    Row::pass(legacy::SYS_rename)
        .paths(&[Cwd(0), Cwd(1)])
        .on_disk(Name(NameChange::Rename)),
    Row::pass(libc::SYS_renameat)
        .paths(&[At(0), At(2)])
        .on_disk(Name(NameChange::Rename)),
    Row::pass(libc::SYS_renameat2)
        .paths(&[At(0), At(2)])
        .on_disk(Name(NameChange::RenameWithFlags)),
    // File contents.
    Row::pass(libc::SYS_truncate)
        .paths(&[Cwd(0)])
        .on_disk(Name(NameChange::Truncate)),
    Row::allow(libc::SYS_ftruncate)
        .on_disk(DiskEffect::Truncate)
        .switch_point(),
    Row::allow(libc::SYS_fallocate)
        .on_disk(DiskEffect::Allocate)
        .switch_point(),
    Row::allow(libc::SYS_pwrite64)
        .on_disk(Write(WriteCall::Pwrite))
        .switch_point(),
    Row::allow(libc::SYS_pwritev)
        .on_disk(Write(WriteCall::Pwritev))
        .switch_point(),
    Row::allow(libc::SYS_pwritev2)
        .on_disk(Write(WriteCall::Pwritev2))
        .switch_point(),
    Row::trap(libc::SYS_splice, pipes::splice)
        .only_if(IS_BLOCKING_SPLICE)
        .waits(Wait::Readable)
        .restartable()
        .on_disk(Write(WriteCall::Splice))
        .switch_point(),
    Row::allow(libc::SYS_copy_file_range)
        .on_disk(Write(WriteCall::Splice))
        .switch_point(),
    Row::allow(Sysno::fadvise64 as i64).on_disk(DiskEffect::Advise),
    // Syncs flush nothing. The page cache survives a killed process, so programs cannot see the
    // difference, and disk latency is nondeterministic.
    Row::skip(libc::SYS_fsync)
        .only_if(SYNCS_MATTER)
        .on_disk(Sync(SyncCall::Fsync)),
    Row::skip(libc::SYS_fdatasync)
        .only_if(SYNCS_MATTER)
        .on_disk(Sync(SyncCall::Fdatasync)),
    Row::trap(libc::SYS_msync, disk::msync).on_disk(Sync(SyncCall::Msync)),
    Row::skip(libc::SYS_sync)
        .only_if(SYNCS_MATTER)
        .on_disk(Sync(SyncCall::All)),
    Row::skip(libc::SYS_syncfs)
        .only_if(SYNCS_MATTER)
        .on_disk(Sync(SyncCall::All)),
    Row::skip(libc::SYS_sync_file_range)
        .only_if(SYNCS_MATTER)
        .on_disk(Sync(SyncCall::Range)),
    // File locks and POSIX message queues.
    Row::retry(libc::SYS_flock, RetriedCall::Flock).restartable(),
    Row::trap(libc::SYS_fcntl, commands::fcntl)
        .only_if(FCNTL_NEEDS_HANDLER)
        .otherwise(FCNTL_SHORTCUTS)
        .waits(Wait::Retry(RetriedCall::Fcntl))
        .restartable(),
    Row::trap(libc::SYS_mq_open, quotas::mq_open),
    Row::retry(libc::SYS_mq_timedsend, RetriedCall::PosixQueue).restartable(),
    Row::retry(libc::SYS_mq_timedreceive, RetriedCall::PosixQueue).restartable(),
    Row::trap(libc::SYS_mq_notify, requests::mq_notify),
    // System V IPC.
    Row::trap(libc::SYS_shmget, ipc::shmget),
    Row::trap(libc::SYS_shmctl, ipc::control).translate(ipc::translate_segment),
    Row::pass(libc::SYS_shmat).translate(ipc::translate_segment),
    Row::trap(libc::SYS_semget, ipc::semget),
    Row::trap(libc::SYS_semctl, ipc::control).translate(ipc::translate_semaphores),
    Row::retry(libc::SYS_semop, RetriedCall::Semop).translate(ipc::translate_semaphores),
    Row::retry(libc::SYS_semtimedop, RetriedCall::Semtimedop).translate(ipc::translate_semaphores),
    Row::trap(libc::SYS_msgget, ipc::msgget),
    Row::trap(libc::SYS_msgctl, ipc::control).translate(ipc::translate_queue),
    Row::retry(libc::SYS_msgsnd, RetriedCall::Msgsnd).translate(ipc::translate_queue),
    Row::retry(libc::SYS_msgrcv, RetriedCall::Msgrcv).translate(ipc::translate_queue),
    // Other calls with an effect outside the process. Those for memory and signal masks are not
    // switch points, because a log statement may also make them.
    Row::allow(libc::SYS_lseek).switch_point(),
    Row::allow(libc::SYS_close).switch_point(),
    Row::trap(libc::SYS_epoll_ctl, requests::epoll_ctl).only_if(EPOLL_CTL_MATTERS),
    Row::allow(libc::SYS_socketpair).switch_point(),
    Row::allow(libc::SYS_dup).switch_point(),
    Row::allow(libc::SYS_dup3).switch_point(),
    // Linux AIO.
    Row::trap(libc::SYS_io_setup, aio::io_setup),
    Row::trap(libc::SYS_io_destroy, aio::io_destroy),
    Row::trap(libc::SYS_io_submit, aio::io_submit),
    Row::trap(libc::SYS_io_getevents, aio::io_getevents).waits(Wait::Completions),
    Row::trap(SYS_IO_PGETEVENTS, aio::io_getevents).waits(Wait::Completions),
    // Linux cannot cancel a request for a regular file.
    Row::trap(libc::SYS_io_cancel, |_, _| fail_with(libc::EINVAL)),
];
