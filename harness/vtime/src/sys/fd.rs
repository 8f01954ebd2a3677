//! File descriptor wrappers: pipes to nodes, and access to the descriptors of other processes.
#![expect(
    unsafe_code,
    reason = "nix does not wrap pidfds, and its `poll` and `epoll` types lose raw event data"
)]

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::path::Path;

use libc::{c_int, c_short};
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, OpenHow, ResolveFlag, fcntl, openat2};
use nix::sys::socket::{MsgFlags, getsockopt, sockopt};
use nix::unistd;

/// The usual capacity of a pipe. Linux gives less to a user who exceeds `fs.pipe-user-pages-soft`.
pub(crate) const PIPE_BYTES: u64 = 64 << 10;

/// The most bytes that a pipe can hold, which is the default of `fs.pipe-max-size`.
pub(crate) const MAX_PIPE_BYTES: u64 = 1 << 20;

/// The number of descriptors in one call of `poll`.
const MAX_POLL_ENTRIES: usize = 64;

/// Creates a close-on-exec pipe and returns its read end and write end, in that order.
pub(crate) fn pipe() -> io::Result<(OwnedFd, OwnedFd)> {
    Ok(unistd::pipe2(OFlag::O_CLOEXEC)?)
}

/// Returns the capacity of a pipe in bytes, or `None` if `fd` is not a pipe.
pub(crate) fn pipe_capacity(fd: &OwnedFd) -> Option<u64> {
    let bytes = fcntl(fd, FcntlArg::F_GETPIPE_SZ).ok()?;
    u64::try_from(bytes).ok()
}

/// Sets `O_NONBLOCK` on a pipe end and converts it to a `File`.
pub(crate) fn into_nonblocking_file(end: OwnedFd) -> io::Result<File> {
    let flags = status_flags(&end)? | OFlag::O_NONBLOCK;
    fcntl(&end, FcntlArg::F_SETFL(flags))?;
    Ok(File::from(end))
}

fn status_flags(fd: &OwnedFd) -> nix::Result<OFlag> {
    fcntl(fd, FcntlArg::F_GETFL).map(OFlag::from_bits_retain)
}

/// Resolves `path` as a process with this root directory would, and returns an `O_PATH` handle.
pub(crate) fn open_in_root(root: &Path, path: &Path, follow_symlinks: bool) -> io::Result<File> {
    let mut flags = OFlag::O_PATH | OFlag::O_CLOEXEC;
    flags.set(OFlag::O_NOFOLLOW, !follow_symlinks);
    let how = OpenHow::new()
        .flags(flags)
        .resolve(ResolveFlag::RESOLVE_IN_ROOT);
    Ok(openat2(File::open(root)?, path, how)?.into())
}

/// Opens a pidfd for a process, for use with [`pidfd_getfd`].
pub(crate) fn pidfd_open(pid: libc::pid_t) -> io::Result<OwnedFd> {
    // SAFETY: the call takes no pointers, and the returned descriptor has no other owner.
    unsafe {
        let fd = Errno::result(libc::syscall(libc::SYS_pidfd_open, pid, 0) as c_int)?;
        Ok(OwnedFd::from_raw_fd(fd))
    }
}

/// Duplicates a file descriptor of the process that `pidfd` refers to.
pub(crate) fn pidfd_getfd(pidfd: &OwnedFd, fd: i32) -> io::Result<OwnedFd> {
    // SAFETY: the call takes no pointers, and the returned descriptor has no other owner.
    unsafe {
        let result = libc::syscall(libc::SYS_pidfd_getfd, pidfd.as_raw_fd(), fd, 0) as c_int;
        Ok(OwnedFd::from_raw_fd(Errno::result(result)?))
    }
}

/// Polls `(descriptor, requested events)` pairs with a single non-blocking `poll`, and returns the
/// `revents` of each. A `None` descriptor has none.
pub(crate) fn poll_events(fds: &[(Option<BorrowedFd<'_>>, c_short)]) -> Vec<c_short> {
    let mut entries: Vec<_> = fds
        .iter()
        .map(|&(fd, events)| libc::pollfd {
            // The kernel skips negative descriptors.
            fd: fd.map_or(-1, |fd| fd.as_raw_fd()),
            events,
            revents: 0,
        })
        .collect();

    // The kernel refuses more entries than the process may have descriptors.
    for chunk in entries.chunks_mut(MAX_POLL_ENTRIES) {
        // SAFETY: the pointer refers to this many valid entries. The zero timeout prevents
        // blocking.
        unsafe { libc::poll(chunk.as_mut_ptr(), chunk.len() as libc::nfds_t, 0) };
    }
    entries.iter().map(|entry| entry.revents).collect()
}

/// Like [`poll_events`], but returns whether each descriptor has any events.
pub(crate) fn poll_all(fds: &[(Option<BorrowedFd<'_>>, c_short)]) -> Vec<bool> {
    poll_events(fds)
        .into_iter()
        .map(|events| events != 0)
        .collect()
}

/// Polls a descriptor for the `wanted` events without blocking, and returns `revents`. Does not use
/// nix, which cannot report `POLLRDHUP`.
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
    status_flags(fd).is_ok_and(|flags| flags.contains(OFlag::O_NONBLOCK))
}

/// Returns the socket type, such as `SOCK_STREAM`, or 0 if `fd` is not a socket.
pub(crate) fn socket_type(fd: &OwnedFd) -> c_int {
    getsockopt(fd, sockopt::SockType).map_or(0, |kind| kind as c_int)
}

/// Sends on a socket without blocking and without raising `SIGPIPE`.
pub(crate) fn send_nonblocking(socket: BorrowedFd<'_>, bytes: &[u8]) -> nix::Result<usize> {
    let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL;
    nix::sys::socket::send(socket.as_raw_fd(), bytes, flags)
}

/// Returns `SO_SNDTIMEO` or `SO_RCVTIMEO` in nanoseconds, or 0 if there is no timeout or `fd` is
/// not a socket.
pub(crate) fn socket_timeout_ns(fd: &OwnedFd, option: c_int) -> u64 {
    let timeout = match option {
        libc::SO_SNDTIMEO => getsockopt(fd, sockopt::SendTimeout),
        _ => getsockopt(fd, sockopt::ReceiveTimeout),
    };
    let Ok(timeout) = timeout else {
        return 0;
    };

    let whole_ns = (timeout.tv_sec() as u64).saturating_mul(1_000_000_000);
    whole_ns.saturating_add(timeout.tv_usec() as u64 * 1_000)
}

/// Calls `epoll_wait` without blocking. Returns up to `max_events` events as raw `epoll_event`
/// bytes, along with their count.
pub(crate) fn epoll_wait(epoll: &OwnedFd, max_events: usize) -> io::Result<(Vec<u8>, usize)> {
    const SIZE: usize = size_of::<libc::epoll_event>();
    let mut buffer = Vec::<u8>::with_capacity(max_events * SIZE);
    // SAFETY: the buffer is large enough for `max_events` events.
    let count = Errno::result(unsafe {
        libc::epoll_wait(
            epoll.as_raw_fd(),
            buffer.as_mut_ptr().cast(),
            max_events as c_int,
            0,
        )
    })?;
    // SAFETY: the kernel has written this many events.
    unsafe { buffer.set_len(count as usize * SIZE) };
    Ok((buffer, count as usize))
}

/// Adds `count` to the counter of an eventfd. If `reset` is set, drains the counter first.
pub(crate) fn eventfd_add(eventfd: &OwnedFd, count: u64, reset: bool) {
    if reset && poll(eventfd, libc::POLLIN) != 0 {
        // The eventfd is readable, so the call does not block.
        let _result = unistd::read(eventfd, &mut [0; 8]);
    }
    if count > 0 {
        let _result = unistd::write(eventfd, &count.to_ne_bytes());
    }
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn polls_report_rdhup_and_skip_missing_descriptors() {
        let (stream, peer) = UnixStream::pair().unwrap();
        drop(peer);
        let socket = OwnedFd::from(stream);
        let (empty, _writer) = pipe().unwrap();
        assert_ne!(poll(&socket, libc::POLLRDHUP) & libc::POLLRDHUP, 0);
        let fds = [
            (None, libc::POLLIN),
            (Some(socket.as_fd()), libc::POLLRDHUP),
            (Some(empty.as_fd()), libc::POLLIN),
        ];
        assert_eq!(poll_all(&fds), [false, true, false]);
    }
}
