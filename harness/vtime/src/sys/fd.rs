//! File descriptor wrappers: pipes to nodes, and access to the descriptors of other processes.
#![expect(
    unsafe_code,
    reason = "pidfd_getfd and F_SETPIPE_SZ have no safe wrapper"
)]

use std::ffi::CString;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::path::Path;

use libc::{c_int, c_short};

/// The requested pipe capacity, which is the default maximum for an unprivileged user.
const PIPE_BYTES: c_int = 1 << 20;

/// Creates a close-on-exec pipe and returns its read end and write end, in that order.
pub(crate) fn pipe() -> io::Result<(OwnedFd, OwnedFd)> {
    let mut ends = [0; 2];
    // SAFETY: the array has room for two descriptors.
    check_errno(unsafe { libc::pipe2(ends.as_mut_ptr(), libc::O_CLOEXEC) })?;
    // SAFETY: both descriptors are new and have no other owner. A failed resize is harmless.
    unsafe {
        libc::fcntl(ends[1], libc::F_SETPIPE_SZ, PIPE_BYTES);
        Ok((OwnedFd::from_raw_fd(ends[0]), OwnedFd::from_raw_fd(ends[1])))
    }
}

/// Sets `O_NONBLOCK` on a pipe end and converts it to a `File`.
pub(crate) fn set_nonblocking(end: OwnedFd) -> io::Result<File> {
    let fd = end.as_raw_fd();
    // SAFETY: we own the descriptor, and these `fcntl` commands take no pointers.
    unsafe {
        let flags = check_errno(libc::fcntl(fd, libc::F_GETFL))?;
        check_errno(libc::fcntl(fd, libc::F_SETFL, flags | libc::O_NONBLOCK))?;
    }
    Ok(File::from(end))
}

/// Resolves `path` as a process with this root directory would, and returns an `O_PATH` handle.
pub(crate) fn open_in_root(root: &Path, path: &Path, follow_symlinks: bool) -> io::Result<File> {
    let root = File::open(root)?;
    let path = CString::new(path.as_os_str().as_encoded_bytes())?;
    let flags = libc::O_PATH | libc::O_CLOEXEC | if follow_symlinks { 0 } else { libc::O_NOFOLLOW };
    let how = [flags as u64, 0, libc::RESOLVE_IN_ROOT];
    // SAFETY: `how` is a `struct open_how`, and the descriptor is new.
    unsafe {
        match libc::syscall(
            libc::SYS_openat2,
            root.as_raw_fd(),
            path.as_ptr(),
            &raw const how,
            size_of_val(&how),
        ) {
            -1 => Err(io::Error::last_os_error()),
            fd => Ok(File::from_raw_fd(fd as RawFd)),
        }
    }
}

/// Opens a pidfd for a process, for use with [`pidfd_getfd`].
pub(crate) fn pidfd_open(pid: libc::pid_t) -> io::Result<OwnedFd> {
    // SAFETY: the call takes no pointers, and the returned descriptor has no other owner.
    unsafe {
        let fd = check_errno(libc::syscall(libc::SYS_pidfd_open, pid, 0) as c_int)?;
        Ok(OwnedFd::from_raw_fd(fd))
    }
}

/// Duplicates a file descriptor of the process that `pidfd` refers to.
pub(crate) fn pidfd_getfd(pidfd: &OwnedFd, fd: i32) -> io::Result<OwnedFd> {
    // SAFETY: the call takes no pointers, and the returned descriptor has no other owner.
    unsafe {
        let result = libc::syscall(libc::SYS_pidfd_getfd, pidfd.as_raw_fd(), fd, 0) as c_int;
        Ok(OwnedFd::from_raw_fd(check_errno(result)?))
    }
}

/// Returns whether each descriptor has any events, using a single non-blocking `poll`.
pub(crate) fn poll_all(fds: &[(RawFd, c_short)]) -> Vec<bool> {
    let entry = |&(fd, events)| libc::pollfd {
        fd,
        events,
        revents: 0,
    };
    let mut entries: Vec<libc::pollfd> = fds.iter().map(entry).collect();
    if !entries.is_empty() {
        // SAFETY: the pointer and length describe `entries`. The zero timeout prevents blocking.
        unsafe { libc::poll(entries.as_mut_ptr(), entries.len() as libc::nfds_t, 0) };
    }
    entries.iter().map(|entry| entry.revents != 0).collect()
}

/// Polls a descriptor for the `wanted` events without blocking, and returns `revents`.
pub(crate) fn poll(fd: &OwnedFd, wanted: c_short) -> c_short {
    let mut entry = libc::pollfd {
        fd: fd.as_raw_fd(),
        events: wanted,
        revents: 0,
    };
    // SAFETY: the pointer refers to one valid `pollfd`. The zero timeout prevents blocking.
    unsafe { libc::poll(&raw mut entry, 1, 0) };
    entry.revents
}

/// Returns whether `O_NONBLOCK` is set. The flag belongs to the open file description, so all
/// duplicates of the descriptor share it.
pub(crate) fn is_nonblocking(fd: &OwnedFd) -> bool {
    // SAFETY: `F_GETFL` takes no pointers.
    let flags = unsafe { libc::fcntl(fd.as_raw_fd(), libc::F_GETFL) };
    flags >= 0 && flags & libc::O_NONBLOCK != 0
}

/// Returns the socket type, such as `SOCK_STREAM`, or 0 if `fd` is not a socket.
pub(crate) fn socket_type(fd: &OwnedFd) -> c_int {
    let (mut kind, mut length) = (0, size_of::<c_int>() as libc::socklen_t);
    let at = (&raw mut kind).cast();
    // SAFETY: `at` points to a `c_int`, and `length` holds its size.
    unsafe {
        let (level, option) = (libc::SOL_SOCKET, libc::SO_TYPE);
        libc::getsockopt(fd.as_raw_fd(), level, option, at, &raw mut length);
    }
    kind
}

/// Calls `epoll_wait` without blocking. Returns up to `max_events` events as raw `epoll_event`
/// bytes, along with their count.
pub(crate) fn epoll_wait(epoll: &OwnedFd, max_events: usize) -> io::Result<(Vec<u8>, usize)> {
    const SIZE: usize = size_of::<libc::epoll_event>();
    let mut buffer = vec![0u8; max_events * SIZE];
    // SAFETY: the buffer is large enough for `max_events` events.
    let count = check_errno(unsafe {
        libc::epoll_wait(
            epoll.as_raw_fd(),
            buffer.as_mut_ptr().cast(),
            max_events as c_int,
            0,
        )
    })?;
    buffer.truncate(count as usize * SIZE);
    Ok((buffer, count as usize))
}

/// Adds `count` to the counter of an eventfd. If `reset` is set, drains the counter first.
pub(crate) fn eventfd_add(eventfd: &OwnedFd, count: u64, reset: bool) {
    let fd = eventfd.as_raw_fd();
    if reset && poll(eventfd, libc::POLLIN) != 0 {
        let mut old = 0u64;
        // SAFETY: `old` is 8 bytes long. The eventfd is readable, so the call does not block.
        unsafe { libc::read(fd, (&raw mut old).cast(), 8) };
    }
    if count > 0 {
        // SAFETY: `count` is 8 bytes long, as an eventfd requires.
        unsafe { libc::write(fd, (&raw const count).cast(), 8) };
    }
}

/// Pins the calling thread to one CPU. Returns a guard that restores the previous affinity.
pub(crate) fn pin_to_one_cpu() -> io::Result<AffinityGuard> {
    // SAFETY: a zeroed set is valid and the kernel fills it.
    unsafe {
        let mut previous: libc::cpu_set_t = std::mem::zeroed();
        let size = size_of_val(&previous);
        check_errno(libc::sched_getaffinity(0, size, &raw mut previous))?;
        let allowed =
            (0..libc::CPU_SETSIZE as usize).filter(|&cpu| libc::CPU_ISSET(cpu, &previous));
        // Prefer the current CPU if it is allowed, so that concurrent worlds stay spread out.
        let current_cpu = usize::try_from(libc::sched_getcpu()).ok();
        let cpu = current_cpu
            .filter(|&cpu| libc::CPU_ISSET(cpu, &previous))
            .or(allowed.into_iter().next())
            .unwrap_or(0);
        let mut pinned: libc::cpu_set_t = std::mem::zeroed();
        libc::CPU_SET(cpu, &mut pinned);
        check_errno(libc::sched_setaffinity(0, size, &raw const pinned))?;
        Ok(AffinityGuard(previous))
    }
}

/// A thread's previous CPU affinity, which is restored on drop.
pub(crate) struct AffinityGuard(libc::cpu_set_t);

impl Drop for AffinityGuard {
    fn drop(&mut self) {
        // SAFETY: the set was filled in by `sched_getaffinity`.
        unsafe { libc::sched_setaffinity(0, size_of_val(&self.0), &raw const self.0) };
    }
}

fn check_errno(result: c_int) -> io::Result<RawFd> {
    if result < 0 {
        Err(io::Error::last_os_error())
    } else {
        Ok(result)
    }
}
