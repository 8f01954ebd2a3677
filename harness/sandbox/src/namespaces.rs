//! User, mount, PID, IPC and network namespaces.
//!
//! After `unshare`, only the caller's children enter the new PID namespace, and the first child is
//! its init, which ignores most signals. A helper therefore creates the namespaces and forks both
//! an idle init and the program. When init exits, the kernel kills every process in the namespace.

use std::io::{self, Read};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};

use libc::{
    CLONE_NEWIPC, CLONE_NEWNET, CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWUSER, CLONE_PARENT, SIGCHLD,
    SIGKILL, c_int, pid_t,
};

use crate::{sys, write_kernel_file};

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
        let is_killed = sys::kill(self.0, SIGKILL).is_ok();
        if is_killed && let Ok(process) = sys::pidfd_open(self.0) {
            sys::wait_for_exit(process.as_fd(), INIT_EXIT_TIMEOUT_S);
        }
        sys::wait(self.0, libc::WNOHANG);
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
    pub(crate) fn new(has_network: bool) -> Self {
        let (uid, gid) = sys::effective_ids();
        let network = if has_network { 0 } else { CLONE_NEWNET };
        Self {
            flags: CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC | network,
            uid_map: format!("{uid} {uid} 1"),
            gid_map: format!("{gid} {gid} 1"),
        }
    }

    fn unshare(&self) -> io::Result<()> {
        // Try without a user namespace first: in one, root cannot read other users' programs.
        if sys::unshare(self.flags).is_ok() {
            return Ok(());
        }
        sys::unshare(self.flags | CLONE_NEWUSER)?;
        with_dumpable(|| {
            write_kernel_file(c"/proc/self/setgroups", b"deny")?;
            write_kernel_file(c"/proc/self/uid_map", self.uid_map.as_bytes())?;
            write_kernel_file(c"/proc/self/gid_map", self.gid_map.as_bytes())
        })
    }

    /// Forks into the namespaces and returns in the child. The parent waits for the child and
    /// mirrors its exit status.
    ///
    /// # Safety
    /// The caller must be a forked child that has not called exec yet, and may make only
    /// async-signal-safe calls until it execs or exits.
    pub(crate) unsafe fn enter_as_child(&self) -> io::Result<()> {
        let own_pid = sys::getpid();
        self.unshare()?;
        // SAFETY: `fork_init` permits 0 as `flags`.
        let init = unsafe { fork_init(0, &sys::pidfd_open(own_pid)?) }?;

        // Give the child the PID that this process has outside the namespace, because programs use
        // PIDs to distinguish themselves from other nodes.
        //
        // SAFETY: `flags` is 0, and our caller guarantees that the child makes only
        // async-signal-safe calls until it execs or exits.
        let child = unsafe { sys::fork_with_pid(own_pid).or_else(|_| sys::fork(0)) }?;
        if child == 0 {
            return Ok(());
        }

        let init = InitProcess(init);
        sys::set_signal_mask(u64::MAX);
        // SAFETY: this process has one thread and exits at the end of this function, so no code
        // uses or drops the closed descriptors.
        unsafe { sys::close_all_except(&[]) };
        let status = sys::wait(child, 0);
        drop(init);
        if libc::WIFSIGNALED(status) {
            let signal = libc::WTERMSIG(status);
            sys::reset_signal(signal);
            sys::set_signal_mask(!(1 << (signal - 1)));
            // Suppress the core dump, which would contain the harness's memory.
            let _ = sys::set_dumpable(false);
            let _ = sys::kill(own_pid, signal);
        }
        sys::exit(libc::WEXITSTATUS(status))
    }

    /// Forks through a helper process. `CLONE_PARENT` makes the program and init children of the
    /// caller.
    ///
    /// # Safety
    /// The child may make only async-signal-safe calls until it execs or exits. It must not use or
    /// drop any descriptors but `kept_fds` and the standard streams.
    pub(crate) unsafe fn fork(&self, mut kept_fds: Vec<RawFd>) -> io::Result<ForkResult> {
        let (mut reader, writer) = io::pipe()?;
        let owner = sys::pidfd_open(sys::getpid())?;
        kept_fds.extend([
            0,
            1,
            2,
            reader.as_raw_fd(),
            writer.as_raw_fd(),
            owner.as_raw_fd(),
        ]);
        kept_fds.sort_unstable();
        // SAFETY: `flags` is 0. The helper makes only raw system calls, and then exits.
        let helper = unsafe { sys::fork(0) }?;
        if helper == 0 {
            // Both further forks would copy the descriptors of all other nodes.
            //
            // SAFETY: the helper's own descriptors are kept, and our caller's guarantee covers the
            // program.
            unsafe { sys::close_all_except(&kept_fds) };

            // SAFETY: this is the helper, and our caller's guarantee covers the program.
            match unsafe { self.fork_from_helper(&owner, writer.as_fd()) } {
                Ok(0) => return Ok(ForkResult::Child),
                Ok(_) => sys::exit(0),
                Err(error) => sys::exit(error.raw_os_error().unwrap_or(0)),
            }
        }

        drop(writer);
        let status = sys::wait(helper, 0);
        // EOF on the pipe also proves that init has closed the descriptors that it inherited from
        // this process.
        let mut pid_bytes = Vec::new();
        reader.read_to_end(&mut pid_bytes)?;

        let (chunks, _) = pid_bytes.as_chunks();
        let mut pids = chunks.iter().copied().map(pid_t::from_ne_bytes);
        let init = pids.next().map(InitProcess);
        match pids.next() {
            Some(child) => Ok(ForkResult::Parent { child, init }),
            None => Err(io::Error::from_raw_os_error(libc::WEXITSTATUS(status))),
        }
    }

    /// Creates the namespaces, forks init and the program, and writes their PIDs to `pipe`. Returns
    /// 0 in the program's process.
    ///
    /// # Safety
    /// That process may make only async-signal-safe calls until it execs or exits.
    unsafe fn fork_from_helper(&self, owner: &OwnedFd, pipe: BorrowedFd<'_>) -> io::Result<pid_t> {
        self.unshare()?;

        // SAFETY: `fork_init` permits `CLONE_PARENT` as `flags`.
        let init = unsafe { fork_init(CLONE_PARENT, owner) }?;
        sys::write(pipe, &init.to_ne_bytes())?;

        // SAFETY: `sys::fork` permits `CLONE_PARENT`, and our caller guarantees that the child
        // makes only async-signal-safe calls until it execs or exits.
        let child = unsafe { sys::fork(CLONE_PARENT) }?;
        if child != 0 {
            sys::write(pipe, &child.to_ne_bytes())?;
        }
        Ok(child)
    }
}

/// Runs `f` with the dumpable flag set, then clears the flag. A non-dumpable process does not own
/// its files in `/proc`.
pub(crate) fn with_dumpable(f: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    sys::set_dumpable(true)?;
    let result = f();
    sys::set_dumpable(false).and(result)
}

/// Forks an init process that reaps orphans until the process behind the pidfd `owner` exits.
///
/// # Safety
/// `flags` must be 0 or `CLONE_PARENT`.
unsafe fn fork_init(flags: c_int, owner: &OwnedFd) -> io::Result<pid_t> {
    // SAFETY: our caller guarantees that `flags` is 0 or `CLONE_PARENT`. The child makes only raw
    // system calls, and then exits.
    let init = unsafe { sys::fork(flags) }?;
    if init == 0 {
        sys::ignore_signal(SIGCHLD);
        sys::set_signal_mask(u64::MAX);
        // SAFETY: this process has one thread and exits below, so no code uses or drops the closed
        // descriptors.
        unsafe { sys::close_all_except(&[owner.as_raw_fd()]) };
        sys::wait_for_exit(owner.as_fd(), i64::MAX);
        sys::exit(0);
    }
    Ok(init)
}
