//! Finishes a blocked call whose descriptor another thread has closed.
//!
//! Linux keeps the open file for as long as the call waits. The tracer repeats the call, and the
//! number may belong to another file by then. It therefore reads from its own duplicate instead.

use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, recv};
use nix::sys::stat::{fstat, stat};

use super::fd_probe::FdProbe;
use super::table::{Handler, Row, Wait};
use super::{Syscall, SyscallAction, Transfer, fail_with, reads, writes};
use crate::sys::fd::{self, MAX_PIPE_BYTES};
use crate::tracer::World;

/// Returns the outcome of a repeated call, or `None` if its descriptor still has the same file.
pub(super) fn finish(world: &mut World, call: &Syscall, row: &Row) -> Option<SyscallAction> {
    let waits_for_one = matches!(
        row.wait,
        Some(Wait::Readable | Wait::Writable | Wait::Connected)
    );
    let fd = call.int_arg(0);
    // Nodes wait for stdin all the time, so the lookup would slow every message down.
    if !call.is_retry || !waits_for_one || fd == libc::STDIN_FILENO {
        return None;
    }

    let thread = world.thread(call.thread);
    let [watched] = &thread.watched_fds[..] else {
        return None;
    };
    if is_same_file(&watched.descriptor, call, fd) {
        return None;
    }
    if thread.bytes_written > 0 {
        return Some(SyscallAction::Return(thread.bytes_written.cast_signed()));
    }

    let file = &watched.descriptor;
    // The data of a datagram socket is not in its file.
    let is_stream = matches!(fd::socket_type(file), 0 | libc::SOCK_STREAM);
    let transfer = match row.handler {
        Handler::Receive(transfer) if is_stream => transfer,
        _ => return Some(fail_with(libc::EBADF)),
    };
    if fd::poll(file, libc::POLLIN) == 0 {
        return Some(FdProbe::new(world, call, fd).block(world, call, libc::POLLIN));
    }
    Some(receive(file, call, transfer).unwrap_or_else(|errno| fail_with(errno as i32)))
}

fn is_same_file(file: &OwnedFd, call: &Syscall, fd: i32) -> bool {
    match (fstat(file), stat(&call.fd_link(fd))) {
        (Ok(old), Ok(new)) => (old.st_dev, old.st_ino) == (new.st_dev, new.st_ino),
        (_, Err(Errno::ENOENT)) => false,
        // Without an answer, assume the usual case.
        _ => true,
    }
}

/// Copies data from the readable `file` to the buffers of the call.
fn receive(file: &OwnedFd, call: &Syscall, transfer: Transfer) -> nix::Result<SyscallAction> {
    let buffers = writes::buffers(call, transfer).ok_or(Errno::EBADF)?;
    let lengths = buffers.iter().map(|buffer| buffer.length);
    let capacity = lengths.fold(0, u64::saturating_add).min(MAX_PIPE_BYTES);

    let mut bytes = vec![0; capacity as usize];
    let count = if fd::socket_type(file) == 0 {
        nix::unistd::read(file, &mut bytes)?
    } else {
        let flags = transfer.flags(call) & libc::MSG_PEEK | libc::MSG_DONTWAIT;
        recv(
            file.as_raw_fd(),
            &mut bytes,
            MsgFlags::from_bits_retain(flags),
        )?
    };

    let mut rest = &bytes[..count];
    for buffer in buffers {
        let (part, later) = rest.split_at(rest.len().min(buffer.length as usize));
        if !part.is_empty() && !call.memory.write(buffer.address, part) {
            return Err(Errno::EFAULT);
        }
        rest = later;
    }
    if let Some(pointer) = reads::source_length_pointer(call, transfer) {
        call.memory.write(pointer, &0u32.to_le_bytes());
    }
    Ok(SyscallAction::Return(count as i64))
}
