//! Probes file descriptors by injecting system calls into the tracee. See `tracer/inject.rs`.

use libc::{POLLIN, c_short};

use super::poll_calls::{Interface, PollCall, TimeoutArg};
use super::{MaskArg, Syscall};
use crate::image::page;
use crate::memory::TraceeMemory;
use crate::sys::launch::OPEN_FILES;
use crate::tracer::World;
use crate::tracer::state::ThreadId;

// Addresses of argument buffers in the scratch area of the tracee's clock page.
const POLLFD: u64 = page::SCRATCH;
const ZERO_TIMEOUT: u64 = page::SCRATCH + 64;

/// The maximum number of descriptors that one call polls, which is `RLIMIT_NOFILE`.
pub(super) const MAX_POLL_FDS: usize = OPEN_FILES as usize;

/// Injects the tracee's `poll`, `select` or `epoll_wait` call with a zero timeout. Returns the
/// number of ready descriptors, or an errno.
pub(super) fn poll_nonblocking(
    world: &mut World,
    call: &Syscall,
    poll: PollCall,
) -> Result<i64, i32> {
    let mut args = call.args;
    call.memory.write(ZERO_TIMEOUT, &[0; 16]);
    match poll.timeout {
        TimeoutArg::Milliseconds(index) => args[index] = 0,
        TimeoutArg::Timeval(index) | TimeoutArg::Timespec(index) => args[index] = ZERO_TIMEOUT,
    }
    // Drop the signal mask argument. Signals are handled separately.
    if let Some(MaskArg::Direct(index) | MaskArg::Indirect(index)) = poll.signal_mask {
        args[index] = 0;
    }

    let sets = match poll.interface {
        Interface::Select => read_fd_sets(call),
        Interface::Poll | Interface::Epoll => Vec::new(),
    };
    let result = world.inject(call.thread, call.number, args).unwrap_or(0);
    if result == 0 {
        // The kernel has cleared the `select` sets. Restore them for the next attempt.
        for (address, bytes) in sets {
            call.memory.write(address, &bytes);
        }
    }
    match i32::try_from(result) {
        Ok(error) if error < 0 => Err(-error),
        _ => Ok(result),
    }
}

/// Returns the address and contents of each descriptor set passed to `select` or `pselect6`.
fn read_fd_sets(call: &Syscall) -> Vec<(u64, Vec<u8>)> {
    let bytes = fd_set_size(call);
    let sets = call.args[1..4].iter().filter(|at| **at != 0);
    sets.filter_map(|at| Some((*at, call.memory.read_vec(*at, bytes)?)))
        .collect()
}

/// Returns the size in bytes of each descriptor set passed to `select`.
pub(super) fn fd_set_size(call: &Syscall) -> usize {
    (call.args[0] as usize).min(MAX_POLL_FDS).div_ceil(64) * 8
}

/// Polls a descriptor for the `wanted` events and returns `revents`.
pub(super) fn poll_fd(world: &mut World, call: &Syscall, fd: i32, wanted: c_short) -> c_short {
    // A `struct pollfd`, followed by a zero timeout.
    let mut entry = [0; 8 + 16];
    entry[..4].copy_from_slice(&fd.to_le_bytes());
    entry[4..6].copy_from_slice(&wanted.to_le_bytes());
    call.memory.write(POLLFD, &entry);
    match world.inject(
        call.thread,
        libc::SYS_ppoll,
        [POLLFD, 1, POLLFD + 8, 0, 0, 0],
    ) {
        Some(0) => 0,
        Some(_) => {
            let pollfd = call.memory.read_array::<8>(POLLFD).unwrap_or_default();
            c_short::from_le_bytes([pollfd[6], pollfd[7]])
        }
        None => POLLIN,
    }
}

/// Returns whether I/O on a descriptor returns immediately, because it is non-blocking or invalid.
pub(super) fn is_nonblocking(world: &mut World, call: &Syscall, fd: i32) -> bool {
    let args = [
        u64::from(fd.cast_unsigned()),
        libc::F_GETFL as u64,
        0,
        0,
        0,
        0,
    ];
    let flags = world
        .inject(call.thread, libc::SYS_fcntl, args)
        .unwrap_or(-1);
    flags < 0 || flags & i64::from(libc::O_NONBLOCK) != 0
}

/// Returns the socket type, such as `SOCK_STREAM`, or 0 if the descriptor is not a socket.
pub(super) fn socket_type(world: &mut World, call: &Syscall, fd: i32) -> i32 {
    const LENGTH: u64 = POLLFD + 8;
    if !call
        .memory
        .write(POLLFD, &[0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0])
    {
        return 0;
    }
    let (level, option) = (libc::SOL_SOCKET as u64, libc::SO_TYPE as u64);
    let args = [
        u64::from(fd.cast_unsigned()),
        level,
        option,
        POLLFD,
        LENGTH,
        0,
    ];
    // On failure, the buffer still contains 0.
    let _error = world.inject(call.thread, libc::SYS_getsockopt, args);
    call.memory.read_u32(POLLFD).map_or(0, u32::cast_signed)
}

/// Returns `SO_SNDTIMEO` or `SO_RCVTIMEO` in nanoseconds, or 0 if there is no timeout or the
/// descriptor is not a socket.
pub(super) fn socket_timeout_ns(world: &mut World, call: &Syscall, fd: i32, option: i32) -> u64 {
    const LENGTH: u64 = POLLFD + 16;
    call.memory
        .write(POLLFD, &[0, 0, 16].map(u64::to_le_bytes).concat());
    let args = [
        fd as u64,
        libc::SOL_SOCKET as u64,
        option as u64,
        POLLFD,
        LENGTH,
        0,
    ];
    // On failure, the buffer still contains 0.
    let _error = world.inject(call.thread, libc::SYS_getsockopt, args);
    call.memory.read_timeval_ns(POLLFD).unwrap_or(0)
}

/// Sends `parts`, given as (address, length), on a stream socket without blocking. Returns the
/// result of `sendmsg`.
pub(super) fn send_parts(
    world: &mut World,
    call: &Syscall,
    fd: i32,
    parts: &[(u64, u64)],
    flags: i32,
) -> i64 {
    const MESSAGE: u64 = page::SCRATCH + 128;
    const MAX_PARTS: usize = 64;
    let parts = &parts[..parts.len().min(MAX_PARTS)];
    // A `struct msghdr`, followed by its `iovec` array.
    let header = [0, 0, MESSAGE + 64, parts.len() as u64, 0, 0, 0, 0];
    let words = header
        .into_iter()
        .chain(parts.iter().flat_map(|(at, length)| [*at, *length]));
    let message: Vec<u8> = words.flat_map(u64::to_le_bytes).collect();
    if !call.memory.write(MESSAGE, &message) {
        return -i64::from(libc::EFAULT);
    }
    let args = [
        fd as u64,
        MESSAGE,
        (flags | libc::MSG_DONTWAIT) as u64,
        0,
        0,
        0,
    ];
    let result = world.inject(call.thread, libc::SYS_sendmsg, args);
    result.unwrap_or(-i64::from(libc::EIO))
}

/// Resets an eventfd counter to 0.
pub(super) fn drain_eventfd(world: &mut World, call: &Syscall, fd: i32) {
    if poll_fd(world, call, fd, POLLIN) & POLLIN != 0 {
        let args = [u64::from(fd.cast_unsigned()), POLLFD, 8, 0, 0, 0];
        // The previous value is not needed.
        let _count = world.inject(call.thread, libc::SYS_read, args);
    }
}

/// Adds `count` to an eventfd counter by injecting a `write` into a blocked thread.
pub(crate) fn add_to_eventfd(world: &mut World, thread: ThreadId, fd: i32, count: u64) {
    let tid = world.thread(thread).tid;
    TraceeMemory(tid).write(POLLFD, &count.to_le_bytes());
    let args = [u64::from(fd.cast_unsigned()), POLLFD, 8, 0, 0, 0];
    // Ignore failure: a full counter stays full.
    let _written = world.inject(thread, libc::SYS_write, args);
}
