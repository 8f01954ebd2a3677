//! Probes file descriptors by injecting system calls into the tracee. See `tracer/inject.rs`.

use std::mem::offset_of;

use libc::{POLLIN, c_short};

use super::poll_calls::{Interface, PollCall, TimeoutArg, pollfd};
use super::{Buffer, MaskArg, Syscall};
use crate::image::page;
use crate::memory::TraceeMemory;
use crate::sys::launch::OPEN_FILES;
use crate::tracer::World;
use crate::tracer::fields::{read_i16, write_i16, write_i32, write_u32, write_u64};
use crate::tracer::state::ThreadId;

// Addresses of argument buffers in the scratch area of the tracee's clock page.
const ARGUMENT: u64 = page::SCRATCH;
const ZERO_TIMEOUT: u64 = page::SCRATCH + 64;

/// The size of both `struct timespec` and `struct timeval`.
const TIME_BYTES: usize = 16;
/// The size of an eventfd's counter.
const COUNTER_BYTES: u64 = 8;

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
    call.memory.write(ZERO_TIMEOUT, &[0; TIME_BYTES]);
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
    let [_, readfds, writefds, exceptfds, ..] = call.args;
    let mut sets = Vec::new();
    for address in [readfds, writefds, exceptfds] {
        if address != 0
            && let Some(bytes) = call.memory.read_vec(address, fd_set_size(call))
        {
            sets.push((address, bytes));
        }
    }
    sets
}

/// Returns the size in bytes of each descriptor set passed to `select`.
pub(super) fn fd_set_size(call: &Syscall) -> usize {
    let nfds = (call.args[0] as usize).min(MAX_POLL_FDS);
    nfds.div_ceil(u64::BITS as usize) * size_of::<u64>()
}

/// Polls a descriptor for the `wanted` events and returns `revents`.
pub(super) fn poll_fd(world: &mut World, call: &Syscall, fd: i32, wanted: c_short) -> c_short {
    // A `struct pollfd`, followed by a zero timeout.
    let mut entry = [0; pollfd::BYTES + TIME_BYTES];
    write_i32(&mut entry, pollfd::FD, fd);
    write_i16(&mut entry, pollfd::EVENTS, wanted);
    call.memory.write(ARGUMENT, &entry);

    let timeout = ARGUMENT + pollfd::BYTES as u64;
    let args = [ARGUMENT, 1, timeout, 0, 0, 0];
    match world.inject(call.thread, libc::SYS_ppoll, args) {
        Some(0) => 0,
        Some(_) => {
            let result: [u8; pollfd::BYTES] = call.memory.read_array(ARGUMENT).unwrap_or_default();
            read_i16(&result, pollfd::REVENTS)
        }
        None => POLLIN,
    }
}

/// Returns whether I/O on a descriptor returns immediately, because it is non-blocking or invalid.
pub(super) fn is_nonblocking(world: &mut World, call: &Syscall, fd: i32) -> bool {
    let fd = u64::from(fd.cast_unsigned());
    let args = [fd, libc::F_GETFL as u64, 0, 0, 0, 0];
    let flags = world
        .inject(call.thread, libc::SYS_fcntl, args)
        .unwrap_or(-1);
    flags < 0 || flags & i64::from(libc::O_NONBLOCK) != 0
}

/// Returns the socket type, such as `SOCK_STREAM`, or 0 if the descriptor is not a socket.
pub(super) fn socket_type(world: &mut World, call: &Syscall, fd: i32) -> i32 {
    // The option's value, followed by its length.
    const LENGTH_OFFSET: usize = 8;
    let mut buffer = [0; LENGTH_OFFSET + size_of::<u32>()];
    write_u32(&mut buffer, LENGTH_OFFSET, size_of::<i32>() as u32);
    if !call.memory.write(ARGUMENT, &buffer) {
        return 0;
    }

    let fd = u64::from(fd.cast_unsigned());
    let level = libc::SOL_SOCKET as u64;
    let length_pointer = ARGUMENT + LENGTH_OFFSET as u64;
    let args = [fd, level, libc::SO_TYPE as u64, ARGUMENT, length_pointer, 0];
    // On failure, the buffer still contains 0.
    let _error = world.inject(call.thread, libc::SYS_getsockopt, args);
    call.memory.read_u32(ARGUMENT).map_or(0, u32::cast_signed)
}

/// Returns `SO_SNDTIMEO` or `SO_RCVTIMEO` in nanoseconds, or 0 if there is no timeout or the
/// descriptor is not a socket.
pub(super) fn socket_timeout_ns(world: &mut World, call: &Syscall, fd: i32, option: i32) -> u64 {
    // A `struct timeval`, followed by its length.
    const LENGTH_OFFSET: usize = TIME_BYTES;
    let mut buffer = [0; LENGTH_OFFSET + size_of::<u64>()];
    write_u64(&mut buffer, LENGTH_OFFSET, TIME_BYTES as u64);
    call.memory.write(ARGUMENT, &buffer);

    let level = libc::SOL_SOCKET as u64;
    let length_pointer = ARGUMENT + LENGTH_OFFSET as u64;
    let args = [fd as u64, level, option as u64, ARGUMENT, length_pointer, 0];
    // On failure, the buffer still contains 0.
    let _error = world.inject(call.thread, libc::SYS_getsockopt, args);
    call.memory.read_timeval_ns(ARGUMENT).unwrap_or(0)
}

/// Sends `parts` on a stream socket without blocking. Returns the result of `sendmsg`.
pub(super) fn send_parts(
    world: &mut World,
    call: &Syscall,
    fd: i32,
    parts: &[Buffer],
    flags: i32,
) -> i64 {
    const MESSAGE: u64 = page::SCRATCH + 128;
    const MAX_PARTS: usize = 64;
    const HEADER_BYTES: usize = 64;
    const MSG_IOV: usize = offset_of!(libc::msghdr, msg_iov);
    const MSG_IOVLEN: usize = offset_of!(libc::msghdr, msg_iovlen);

    // A padded `struct msghdr`, followed by its `iovec` array.
    let parts = &parts[..parts.len().min(MAX_PARTS)];
    let mut message = Vec::with_capacity(HEADER_BYTES + parts.len() * size_of::<libc::iovec>());
    message.extend([0; HEADER_BYTES]);
    write_u64(&mut message, MSG_IOV, MESSAGE + HEADER_BYTES as u64);
    write_u64(&mut message, MSG_IOVLEN, parts.len() as u64);
    for part in parts {
        message.extend(part.address.to_le_bytes());
        message.extend(part.length.to_le_bytes());
    }

    if !call.memory.write(MESSAGE, &message) {
        return -i64::from(libc::EFAULT);
    }
    let flags = flags | libc::MSG_DONTWAIT;
    let args = [fd as u64, MESSAGE, flags as u64, 0, 0, 0];
    let result = world.inject(call.thread, libc::SYS_sendmsg, args);
    result.unwrap_or(-i64::from(libc::EIO))
}

/// Resets an eventfd counter to 0.
pub(super) fn drain_eventfd(world: &mut World, call: &Syscall, fd: i32) {
    if poll_fd(world, call, fd, POLLIN) & POLLIN != 0 {
        let fd = u64::from(fd.cast_unsigned());
        let args = [fd, ARGUMENT, COUNTER_BYTES, 0, 0, 0];
        // The previous value is not needed.
        let _count = world.inject(call.thread, libc::SYS_read, args);
    }
}

/// Adds `count` to an eventfd counter by injecting a `write` into a blocked thread.
pub(crate) fn add_to_eventfd(world: &mut World, thread: ThreadId, fd: i32, count: u64) {
    let tid = world.thread(thread).tid;
    TraceeMemory(tid).write(ARGUMENT, &count.to_le_bytes());
    let fd = u64::from(fd.cast_unsigned());
    let args = [fd, ARGUMENT, COUNTER_BYTES, 0, 0, 0];
    // Ignore failure: a full counter stays full.
    let _written = world.inject(thread, libc::SYS_write, args);
}
