//! Large writes to pipes and sockets.
//!
//! Such a write blocks in the kernel if only part of the data fits. The tracer writes the part that
//! fits, and suspends the thread until the descriptor is writable again.

use libc::{POLLOUT, SOCK_STREAM};

use super::fd_probe::FdProbe;

use super::{Syscall, SyscallAction, Transfer, fail_with, fd_probe, injected_io, net};
use crate::image::page;
use crate::tracer::World;

/// A writable pipe accepts this many bytes without blocking.
const PIPE_CHUNK_BYTES: u64 = 4096;

/// A writable socket accepts this many bytes from `sendfile` without blocking.
const SENDFILE_CHUNK_BYTES: u64 = 32 << 10;

/// Address of the `iovec` that describes the current chunk for a pipe.
const IOVEC_ADDRESS: u64 = page::SCRATCH + 128;

/// Handles a write or send call. Blocks the thread whenever the pipe or socket is full.
pub(super) fn handle(world: &mut World, call: &Syscall, transfer: Transfer) -> SyscallAction {
    let fd = call.int_arg(0);
    let target = fd_probe::fd_target(call, fd);
    if let Some(action) = net::send(world, call, transfer, &target) {
        return action;
    }
    let is_pipe = target.starts_with(b"pipe:") && transfer == Transfer::Buffer;
    // Files never block for long, and the tracer drains a node's stdout during the write.
    if !is_pipe && !target.starts_with(b"socket:")
        || world
            .nodes
            .is_output_pipe(world.node_index(call.thread), &target)
    {
        return SyscallAction::PassThrough;
    }
    let probe = FdProbe::new(world, call, fd);
    if let Some(refusal) = net::check_destination(world, call, transfer, &probe) {
        return refusal;
    }
    if transfer.flags(call) & libc::MSG_DONTWAIT != 0 || probe.is_nonblocking(world, call) {
        if probe.poll(world, call, POLLOUT) == 0 {
            world.charge_empty_poll(call.thread);
        }
        return SyscallAction::PassThrough;
    }
    if transfer == Transfer::File {
        return send_file(world, call, probe);
    }
    let is_stream = is_pipe || probe.socket_type(world, call) == SOCK_STREAM;
    match buffers(call, transfer).filter(|_| is_stream) {
        Some(parts) => write_in_chunks(world, call, transfer, probe, &parts, is_pipe),
        None if probe.poll(world, call, POLLOUT) == 0 => probe.block(world, call, POLLOUT),
        None => SyscallAction::PassThrough,
    }
}

fn write_in_chunks(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    probe: FdProbe,
    parts: &[(u64, u64)],
    is_pipe: bool,
) -> SyscallAction {
    loop {
        let written = world.thread(call.thread).bytes_written;
        let rest = skip_bytes(parts, written);
        let result = match rest.first() {
            None => return SyscallAction::Return(written.cast_signed()),
            Some(_) if !is_pipe => {
                injected_io::send_parts(world, call, call.int_arg(0), &rest, transfer.flags(call))
            }
            Some(_) if probe.poll(world, call, POLLOUT) == 0 => -i64::from(libc::EAGAIN),
            Some((address, length)) => {
                let iovec = [*address, PIPE_CHUNK_BYTES.min(*length)].map(u64::to_le_bytes);
                if !call.memory.write(IOVEC_ADDRESS, &iovec.concat()) {
                    return SyscallAction::PassThrough;
                }
                // The filter traps `write` depending on its size, which would cost another stop.
                let args = [call.args[0], IOVEC_ADDRESS, 1, 0, 0, 0];
                match world.inject(call.thread, libc::SYS_writev, args) {
                    Some(result) => result,
                    None => return fail_with(libc::EIO),
                }
            }
        };
        match result {
            1.. => world.thread_mut(call.thread).bytes_written += result.cast_unsigned(),
            _ if result == -i64::from(libc::EAGAIN) => return probe.block(world, call, POLLOUT),
            _ if written == 0 => return SyscallAction::Return(result),
            _ => return SyscallAction::Return(written.cast_signed()),
        }
    }
}

/// Sends one chunk of a file. Callers of `sendfile` must handle a short count.
fn send_file(world: &mut World, call: &Syscall, probe: FdProbe) -> SyscallAction {
    if probe.poll(world, call, POLLOUT) == 0 {
        return probe.block(world, call, POLLOUT);
    }
    let mut args = call.args;
    args[3] = args[3].min(SENDFILE_CHUNK_BYTES);
    let result = world.inject(call.thread, call.number, args);
    result.map_or(fail_with(libc::EIO), SyscallAction::Return)
}

/// Returns the call's buffers as (address, length). Returns `None` if they are invalid or come with
/// control messages, in which case the kernel must handle the call.
fn buffers(call: &Syscall, transfer: Transfer) -> Option<Vec<(u64, u64)>> {
    let field = |offset| call.memory.read_u64(call.args[1].checked_add(offset)?);
    let (array, count) = match transfer {
        Transfer::Buffer | Transfer::Addressed => return Some(vec![(call.args[1], call.args[2])]),
        Transfer::Vector => (call.args[1], call.args[2]),
        Transfer::Message if field(40)? == 0 => (field(16)?, field(24)?),
        Transfer::Message | Transfer::Batch | Transfer::File => return None,
    };
    call.read_iovecs(array, count).ok()
}

/// Returns the non-empty buffers that remain after the first `count` bytes.
fn skip_bytes(parts: &[(u64, u64)], mut count: u64) -> Vec<(u64, u64)> {
    let rest = parts.iter().filter_map(|(address, length)| {
        let skipped = count.min(*length);
        count -= skipped;
        (skipped < *length).then(|| (address.wrapping_add(skipped), length - skipped))
    });
    rest.collect()
}
