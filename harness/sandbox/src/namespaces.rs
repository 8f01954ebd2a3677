//! User, mount, PID, IPC and network namespaces.
//!
//! After `unshare`, only the caller's children enter the new PID namespace, and the first child is
//! its init, which ignores most signals. A helper therefore creates the namespaces and forks both
//! an idle init and the program. When init exits, the kernel kills every process in the namespace.

use std::io::{self, Read};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

use libc::{
    CLONE_NEWIPC, CLONE_NEWNET, CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWUSER, CLONE_PARENT, SIGCHLD,
    SIGKILL, c_int, pid_t,
};

use crate::{Policy, write_kernel_file};

/// Maximum time to wait for a killed init process to exit, in seconds.
const INIT_EXIT_TIMEOUT_S: i64 = 2;

/// The result of a fork.
#[derive(Debug)]
pub enum ForkResult {
    /// Returned in the child.
    Child,
    /// Returned in the parent.
    Parent {
        /// The child's process ID.
        child: pid_t,
        /// Keeps the child's PID namespace alive, if it has one.
        init: Option<InitProcess>,
    },
}

/// The init process of a PID namespace, killed on drop. Reap the other processes first.
#[derive(Debug)]
pub struct InitProcess(pid_t);

impl Drop for InitProcess {
    fn drop(&mut self) {
        if let Ok(process) = call!(SYS_kill, self.0, SIGKILL).and_then(|_| pidfd_open(self.0)) {
            wait_for_exit(process.as_raw_fd(), INIT_EXIT_TIMEOUT_S);
        }
        let _ = call!(SYS_wait4, self.0, 0, libc::WNOHANG, 0);
    }
}

/// The precomputed `unshare` flags and ID mappings for a sandbox's namespaces.
#[derive(Debug)]
pub(crate) struct Namespaces {
    flags: c_int,
    /// Identity mappings, so that the user and group IDs are unchanged in the namespace.
    uid_map: String,
    gid_map: String,
}

impl Namespaces {
    pub(crate) fn new(policy: &Policy) -> Self {
        let identity_map =
            |id: io::Result<c_int>| format!("{0} {0} 1", id.unwrap_or(0).cast_unsigned());
        let network = if policy.has_network { 0 } else { CLONE_NEWNET };
        Self {
            flags: CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC | network,
            uid_map: identity_map(call!(SYS_geteuid)),
            gid_map: identity_map(call!(SYS_getegid)),
        }
    }

    fn unshare(&self) -> io::Result<()> {
        // Try without a user namespace first: in one, root cannot read other users' programs.
        if call!(SYS_unshare, self.flags).is_ok() {
            return Ok(());
        }
        call!(SYS_unshare, self.flags | CLONE_NEWUSER)?;
        with_dumpable(|| {
            write_kernel_file(c"/proc/self/setgroups", b"deny")?;
            write_kernel_file(c"/proc/self/uid_map", self.uid_map.as_bytes())?;
            write_kernel_file(c"/proc/self/gid_map", self.gid_map.as_bytes())
        })
    }

    /// Forks into the namespaces and returns in the child. The parent waits for the child and
    /// mirrors its exit status.
    pub(crate) fn enter_as_child(&self) -> io::Result<()> {
        let own_pid = call!(SYS_getpid)?;
        self.unshare()?;
        let init = fork_init(0, &pidfd_open(own_pid)?)?;
        // Reuse the outer PID, because programs use PIDs to distinguish themselves from other
        // nodes.
        let child = fork_with_pid(own_pid).or_else(|_| fork(0))?;
        if child == 0 {
            return Ok(());
        }
        let init = InitProcess(init);
        block_signals_and_close_fds(0);
        let status = wait(child);
        drop(init);
        if libc::WIFSIGNALED(status) {
            let signal = libc::WTERMSIG(status);
            // SAFETY: `SIG_DFL` restores the default action and installs no handler.
            unsafe { libc::signal(signal, libc::SIG_DFL) };
            block_signals(!(1 << (signal - 1)));
            // Suppress the core dump, which would contain the harness's memory.
            let _ = call!(SYS_prctl, libc::PR_SET_DUMPABLE, 0);
            let _ = call!(SYS_kill, own_pid, signal);
        }
        exit(libc::WEXITSTATUS(status))
    }

    /// Forks through a helper process. `CLONE_PARENT` makes the program and init children of the
    /// caller.
    pub(crate) fn fork(&self) -> io::Result<ForkResult> {
        let (mut reader, writer) = io::pipe()?;
        let owner = pidfd_open(call!(SYS_getpid)?)?;
        let helper = fork(0)?;
        if helper == 0 {
            let send_pid = |id: pid_t| {
                call!(
                    SYS_write,
                    writer.as_raw_fd(),
                    &raw const id,
                    size_of_val(&id)
                )
            };
            let init = self
                .unshare()
                .and_then(|()| fork_init(CLONE_PARENT, &owner));
            match init.and_then(send_pid).and_then(|_| fork(CLONE_PARENT)) {
                Ok(0) => return Ok(ForkResult::Child),
                child => exit(
                    child
                        .and_then(send_pid)
                        .err()
                        .and_then(|error| error.raw_os_error())
                        .unwrap_or(0),
                ),
            }
        }
        drop(writer);
        let status = wait(helper);
        // EOF also guarantees that init has closed its copies of our descriptors.
        let mut pid_bytes = Vec::new();
        reader.read_to_end(&mut pid_bytes)?;
        let mut ids = pid_bytes
            .as_chunks()
            .0
            .iter()
            .copied()
            .map(pid_t::from_ne_bytes);
        let init = ids.next().map(InitProcess);
        let child = ids
            .next()
            .ok_or(io::Error::from_raw_os_error(libc::WEXITSTATUS(status)))?;
        Ok(ForkResult::Parent { child, init })
    }
}

/// Runs `f` with the dumpable flag set, then clears the flag. A non-dumpable process does not own
/// its files in `/proc`.
pub(crate) fn with_dumpable(f: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    call!(SYS_prctl, libc::PR_SET_DUMPABLE, 1)?;
    let result = f();
    call!(SYS_prctl, libc::PR_SET_DUMPABLE, 0).and(result)
}

/// Forks an init process that reaps orphans until the process behind the pidfd `owner` exits.
fn fork_init(flags: c_int, owner: &OwnedFd) -> io::Result<pid_t> {
    let init = fork(flags)?;
    if init == 0 {
        // SAFETY: `SIG_IGN` ignores the signal and installs no handler.
        unsafe { libc::signal(SIGCHLD, libc::SIG_IGN) };
        let _ = call!(SYS_dup3, owner.as_raw_fd(), 0, 0);
        block_signals_and_close_fds(1);
        wait_for_exit(0, i64::MAX);
        exit(0);
    }
    Ok(init)
}

/// Blocks all signals and closes all descriptors from `first` upward.
fn block_signals_and_close_fds(first: c_int) {
    block_signals(u64::MAX);
    let _ = call!(SYS_close_range, first, c_int::MAX, 0);
}

fn block_signals(mask: u64) {
    let _ = call!(
        SYS_rt_sigprocmask,
        libc::SIG_SETMASK,
        &raw const mask,
        0,
        size_of_val(&mask)
    );
}

/// Forks with a raw `clone` system call and extra `flags`. Returns 0 in the child.
pub(crate) fn fork(flags: c_int) -> io::Result<pid_t> {
    call!(SYS_clone, flags | SIGCHLD, 0, 0, 0, 0)
}

/// Forks a child whose PID in its namespace is `id`.
fn fork_with_pid(id: pid_t) -> io::Result<pid_t> {
    // SAFETY: all fields of `clone_args` are integers, so zero is valid.
    let mut args: libc::clone_args = unsafe { std::mem::zeroed() };
    (args.exit_signal, args.set_tid, args.set_tid_size) = (SIGCHLD as u64, &raw const id as u64, 1);
    call!(SYS_clone3, &raw const args, size_of_val(&args))
}

fn pidfd_open(pid: pid_t) -> io::Result<OwnedFd> {
    // SAFETY: the descriptor was just created and has no other owner.
    call!(SYS_pidfd_open, pid, 0).map(|fd| unsafe { OwnedFd::from_raw_fd(fd) })
}

/// Waits until the process behind `pidfd` exits or the timeout expires.
fn wait_for_exit(pidfd: c_int, timeout_s: i64) {
    let mut entry = libc::pollfd {
        fd: pidfd,
        events: libc::POLLIN,
        revents: 0,
    };
    // The kernel updates the remaining time, so retrying after `EINTR` does not extend the wait.
    let mut remaining = libc::timespec {
        tv_sec: timeout_s,
        tv_nsec: 0,
    };
    retry_on_eintr(|| call!(SYS_ppoll, &raw mut entry, 1, &raw mut remaining, 0, 0));
}

/// Waits for `child` to exit and returns its wait status, or -1 on error.
pub(crate) fn wait(child: pid_t) -> c_int {
    let mut status = -1;
    retry_on_eintr(|| call!(SYS_wait4, child, &raw mut status, 0, 0));
    status
}

fn retry_on_eintr(mut call: impl FnMut() -> io::Result<c_int>) {
    while call().is_err_and(|error| error.kind() == io::ErrorKind::Interrupted) {}
}

pub(crate) fn exit(code: c_int) -> ! {
    // SAFETY: `_exit` only terminates the process.
    unsafe { libc::_exit(code) }
}
