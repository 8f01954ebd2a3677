//! Handlers for trapped system calls, with one module per family.
//!
//! `filter` selects the calls to trap. Each is handled on entry, while the tracee is stopped. The
//! handler emulates the call, passes it to the kernel, or blocks the thread. The kernel never
//! decides which thread wakes.

mod clocks;
mod directories;
mod disk;
pub(crate) mod fd_probe;
mod fifos;
mod files;
pub(crate) mod filter;
mod fsync;
mod futexes;
mod host;
pub(crate) mod injected_io;
mod ipc;
pub(crate) mod metadata;
pub(crate) mod multiplex;
mod net;
pub(crate) mod nonblocking;
mod paths;
mod pids;
mod process_groups;
mod procfs;
mod reads;
mod requests;
mod signals;
mod sleeps;
mod timers;
mod users;
pub(crate) mod wait;
mod writes;

use std::path::PathBuf;

use syscalls::Sysno;

use crate::arch::{self, legacy};
use crate::command::TimeNs;
use crate::memory::TraceeMemory;
use crate::tracer::World;
use crate::tracer::state::{Fixups, ThreadId, WaitReason};
use paths::PathArg;

/// The action to take for a trapped system call.
#[derive(Debug)]
pub(crate) enum SyscallAction {
    /// Skip the call and return this value. A negative value is a negated errno.
    Return(i64),
    /// Let the kernel execute the call.
    PassThrough,
    /// Let the kernel execute the call, then fix up its arguments or results on exit.
    PassWithFixups(Fixups),
    /// Let the kernel create a thread or process, and check the result if that fails.
    Fork,
    /// Block the thread, with an optional deadline.
    Block(WaitReason, Option<TimeNs>),
    /// Return 0 and yield to other threads.
    Yield,
    /// The thread exits.
    ExitThread,
    /// The whole process exits.
    ExitProcess,
}

/// Returns an action that fails the call with `errno`.
pub(crate) fn fail_with(errno: i32) -> SyscallAction {
    SyscallAction::Return(-i64::from(errno))
}

/// A system call that a tracee is entering.
#[derive(Debug, Clone)]
pub(crate) struct Syscall {
    pub(crate) thread: ThreadId,
    pub(crate) number: i64,
    /// The arguments, with the real paths and IDs of IPC objects.
    pub(crate) args: [u64; 6],
    pub(crate) memory: TraceeMemory,
    /// Whether the thread has already blocked in this call.
    pub(crate) is_retry: bool,
    /// The real form of the call's first path argument, if any.
    pub(crate) path: Option<Vec<u8>>,
    /// That argument as the program gave it.
    given_path: Vec<u8>,
    /// The errno for a path argument that the tracer could not read.
    path_errno: Option<i32>,
}

impl Syscall {
    fn from_thread(world: &World, id: ThreadId, is_retry: bool) -> Self {
        let thread = world.thread(id);
        let (number, memory) = (thread.registers.syscall_number(), TraceeMemory(thread.tid));
        let args = std::array::from_fn(|index| thread.registers.arg(index));
        let mut call = Self {
            thread: id,
            number,
            args,
            memory,
            is_retry,
            path: None,
            given_path: Vec::new(),
            path_errno: None,
        };
        paths::translate(world, &mut call);
        ipc::translate_id(world, &mut call);
        call
    }

    /// Returns the link in `/proc` to one of the caller's descriptors, or to `AT_FDCWD`.
    fn fd_link(&self, fd: i32) -> PathBuf {
        match fd {
            libc::AT_FDCWD => format!("/proc/{}/cwd", self.memory.0).into(),
            _ => format!("/proc/{}/fd/{fd}", self.memory.0).into(),
        }
    }

    /// Returns the real, absolute form of the first path argument.
    fn absolute_path(&self) -> Option<PathBuf> {
        PathArg::of_syscall(self.number)
            .first()?
            .resolve(self, self.path.as_ref()?)
    }

    /// Copies `bytes` to the buffer in argument `index`, up to the capacity in the next argument,
    /// and returns their number.
    fn return_bytes(&self, index: usize, bytes: &[u8]) -> SyscallAction {
        let count = bytes.len().min(self.args[index + 1] as u32 as usize);
        match self.memory.write(self.args[index], &bytes[..count]) {
            true => SyscallAction::Return(count as i64),
            false => fail_with(libc::EFAULT),
        }
    }

    /// Passes the call to the kernel with `args`. The tracee's own are restored afterwards.
    fn pass_with_args(&self, world: &World, args: [u64; 6], mut fixups: Fixups) -> SyscallAction {
        let given = world.thread(self.thread).registers;
        let mut changed = (0..args.len())
            .filter(|it| args[*it] != given.arg(*it))
            .peekable();
        // An injected call may have rewound the thread, so the saved registers are not current.
        if let Some(mut registers) = changed
            .peek()
            .and_then(|_| arch::get_registers(self.memory.0))
        {
            for index in changed {
                registers.set_arg(index, args[index]);
                fixups.args[index] = Some(given.arg(index));
            }
            arch::set_registers(self.memory.0, &registers);
        }
        SyscallAction::PassWithFixups(fixups)
    }

    /// Reads an `iovec` array as pairs of an address and a length. Fails with an errno.
    fn read_iovecs(&self, array: u64, count: u64) -> Result<Vec<(u64, u64)>, i32> {
        if count > libc::UIO_MAXIOV as u64 {
            return Err(libc::EINVAL);
        }
        let bytes = self
            .memory
            .read_vec(array, count as usize * size_of::<libc::iovec>())
            .ok_or(libc::EFAULT)?;
        let pairs = bytes
            .as_chunks()
            .0
            .iter()
            .map(|it| u128::from_le_bytes(*it));
        Ok(pairs.map(|it| (it as u64, (it >> 64) as u64)).collect())
    }

    /// Returns the `MSG_*` flags of a call that sends or receives, and 0 for any other call.
    fn message_flags(&self) -> i32 {
        match self.number {
            libc::SYS_sendto | libc::SYS_recvfrom | libc::SYS_sendmmsg | libc::SYS_recvmmsg => {
                self.int_arg(3)
            }
            libc::SYS_sendmsg | libc::SYS_recvmsg => self.int_arg(2),
            _ => 0,
        }
    }

    /// Returns argument `index` as a C `int`.
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the kernel uses only the low 32 bits"
    )]
    pub(crate) fn int_arg(&self, index: usize) -> i32 {
        self.args[index] as i32
    }
}

/// Dispatches the system call that a thread is entering to its handler.
pub(crate) fn dispatch(world: &mut World, id: ThreadId, is_retry: bool) -> SyscallAction {
    let call = Syscall::from_thread(world, id, is_retry);
    let (node, time_ns) = (world.node_index(id), world.now_ns);
    if let Some(count) = super::debug::pdb::handle(world, &call) {
        return SyscallAction::Return(count);
    }
    requests::observe(world, &call);
    if filter::FORKS.contains(&call.number) {
        // `World::on_clone` counts the call.
        return SyscallAction::Fork;
    }
    let action = dispatch_call(world, &call);
    tracing::trace!(
        node,
        tid = call.memory.0,
        time_ns,
        name = Sysno::new(call.number as usize).map(|number| number.name()),
        args = ?call.args,
        is_retry,
        ?action,
        "system call"
    );
    // The call may have killed the thread.
    if !world.is_running(id) {
        return action;
    }
    world.count_syscall(id, &call.given_path);
    match action {
        SyscallAction::PassThrough => call.pass_with_args(world, call.args, Fixups::default()),
        SyscallAction::PassWithFixups(fixups) => call.pass_with_args(world, call.args, fixups),
        _ => action,
    }
}

fn dispatch_call(world: &mut World, call: &Syscall) -> SyscallAction {
    // The kernel can read write-only memory, so it might accept a path that was not checked.
    if let Some(errno) = call.path_errno {
        return fail_with(errno);
    }
    fd_probe::charge_repeated_lookup(world, call);
    if call.number == libc::SYS_mmap {
        metadata::record_mapping(world, call);
    }
    if let Some(action) = disk::observe(world, call) {
        return action;
    }
    if fsync::SYSCALLS.contains(&call.number) {
        return SyscallAction::Return(0);
    }
    if filter::is_only_observed(call.number, &call.args, !world.network.hosts.is_empty()) {
        return SyscallAction::PassThrough;
    }
    dispatch_waits(world, call)
}

/// Dispatches the system calls for clocks, waits, reads, writes, signals and timers.
fn dispatch_waits(world: &mut World, call: &Syscall) -> SyscallAction {
    match call.number {
        libc::SYS_clock_gettime
        | libc::SYS_gettimeofday
        | legacy::SYS_time
        | libc::SYS_clock_getres
        | libc::SYS_times
        | libc::SYS_getrusage => clocks::handle(world, call),
        libc::SYS_nanosleep | libc::SYS_clock_nanosleep | libc::SYS_sched_yield => {
            sleeps::handle(world, call)
        }
        libc::SYS_futex => futexes::handle(world, call),
        legacy::SYS_poll
        | libc::SYS_ppoll
        | legacy::SYS_select
        | libc::SYS_pselect6
        | legacy::SYS_epoll_wait
        | libc::SYS_epoll_pwait
        | libc::SYS_epoll_pwait2 => multiplex::handle(world, call),
        libc::SYS_read
        | libc::SYS_readv
        | libc::SYS_recvfrom
        | libc::SYS_recvmsg
        | libc::SYS_recvmmsg => reads::handle(world, call),
        libc::SYS_write
        | libc::SYS_writev
        | libc::SYS_sendto
        | libc::SYS_sendmsg
        | libc::SYS_sendmmsg
        | libc::SYS_sendfile => writes::handle(world, call),
        libc::SYS_openat | legacy::SYS_open | legacy::SYS_readlink | libc::SYS_readlinkat => {
            files::handle(world, call)
        }
        libc::SYS_exit => SyscallAction::ExitThread,
        libc::SYS_exit_group => SyscallAction::ExitProcess,
        libc::SYS_wait4 | libc::SYS_waitid => wait::handle(world, call),
        libc::SYS_kill
        | libc::SYS_tkill
        | libc::SYS_tgkill
        | libc::SYS_rt_sigqueueinfo
        | libc::SYS_rt_tgsigqueueinfo
        | libc::SYS_pidfd_send_signal
        | legacy::SYS_signalfd
        | libc::SYS_signalfd4
        | libc::SYS_rt_sigaction
        | libc::SYS_rt_sigsuspend
        | libc::SYS_rt_sigtimedwait
        | legacy::SYS_pause => signals::handle(world, call),
        libc::SYS_timerfd_create
        | libc::SYS_timerfd_settime
        | libc::SYS_timerfd_gettime
        | libc::SYS_timer_create
        | libc::SYS_timer_settime
        | libc::SYS_timer_gettime
        | libc::SYS_timer_getoverrun
        | libc::SYS_timer_delete
        | libc::SYS_setitimer
        | libc::SYS_getitimer
        | legacy::SYS_alarm => timers::handle(world, call),

        _ => dispatch_misc(world, call),
    }
}

/// Dispatches system calls for sockets, files, locks, IPC, the host and process IDs.
fn dispatch_misc(world: &mut World, call: &Syscall) -> SyscallAction {
    match call.number {
        libc::SYS_socket
        | libc::SYS_bind
        | libc::SYS_listen
        | libc::SYS_accept
        | libc::SYS_accept4
        | libc::SYS_connect
        | libc::SYS_getsockname
        | libc::SYS_getpeername
        | libc::SYS_getsockopt
        | libc::SYS_setsockopt
        | libc::SYS_ioctl => net::handle(world, call),
        legacy::SYS_stat
        | libc::SYS_fstat
        | legacy::SYS_lstat
        | libc::SYS_newfstatat
        | libc::SYS_statx
        | libc::SYS_statfs
        | libc::SYS_fstatfs => metadata::handle(world, call),
        libc::SYS_flock
        | libc::SYS_fcntl
        | libc::SYS_msgrcv
        | libc::SYS_msgsnd
        | libc::SYS_mq_timedsend
        | libc::SYS_mq_timedreceive
        | libc::SYS_semop
        | libc::SYS_semtimedop => nonblocking::handle(world, call),
        libc::SYS_pread64 | libc::SYS_preadv | libc::SYS_preadv2 => reads::pread(world, call),
        libc::SYS_getrandom
        | libc::SYS_sysinfo
        | libc::SYS_getcpu
        | libc::SYS_sched_getaffinity
        | libc::SYS_sched_setaffinity
        | libc::SYS_uname => host::handle(world, call),
        libc::SYS_getdents64 => directories::handle(world, call),
        libc::SYS_getcwd => paths::getcwd(world, call),
        libc::SYS_shmget | libc::SYS_semget | libc::SYS_msgget => ipc::get(world, call),
        libc::SYS_shmctl | libc::SYS_semctl | libc::SYS_msgctl => ipc::control(world, call),
        libc::SYS_shmat
        | libc::SYS_mmap
        | libc::SYS_prctl
        | requests::SYS_SETRLIMIT
        | libc::SYS_mq_notify => SyscallAction::PassThrough,
        libc::SYS_close_range => {
            // The filter traps the call only if it gives the thread its own descriptor table.
            world.thread_process_mut(call.thread).needs_injected_polls = true;
            SyscallAction::PassThrough
        }
        libc::SYS_utimensat => {
            metadata::record_access_time(world, call);
            SyscallAction::PassThrough
        }
        number if users::SYSCALLS.contains(&number) => users::handle(world, call),
        number if !PathArg::of_syscall(number).is_empty() => SyscallAction::PassThrough,

        legacy::SYS_getpgrp
        | libc::SYS_getpgid
        | libc::SYS_setpgid
        | libc::SYS_getsid
        | libc::SYS_setsid => process_groups::handle(world, call),
        _ => pids::handle(world, call),
    }
}
