//! Large writes to pipes and sockets.
//!
//! Such a write blocks in the kernel if only part of the data fits. The tracer writes the part that
//! fits, and suspends the thread until the descriptor is writable again.

use std::mem::offset_of;

use libc::{POLLOUT, SOCK_STREAM};

use super::fd_probe::FdProbe;

use super::{Buffer, Syscall, SyscallAction, Transfer, fail_with, fd_probe, injected_io, net};
use crate::image::page;
use crate::sys::fd::PIPE_BYTES;
use crate::tracer::World;
use crate::tracer::nodes::MAX_BUFFERED_OUTPUT_BYTES;
use crate::tracer::state::Fixups;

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
    if world
        .nodes
        .is_output_pipe(world.node_index(call.thread), &target)
    {
        return write_output(world, call, transfer);
    }
    // Files never block for long.
    if !is_pipe && !target.starts_with(b"socket:") {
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
        return pass_to_kernel(call, transfer);
    }
    if transfer == Transfer::File {
        return send_file(world, call, probe);
    }

    let is_stream = is_pipe || probe.socket_type(world, call) == SOCK_STREAM;
    if let Some(parts) = buffers(call, transfer)
        && is_stream
    {
        write_in_chunks(world, call, transfer, probe, &parts, is_pipe)
    } else if probe.poll(world, call, POLLOUT) == 0 {
        probe.block(world, call, POLLOUT)
    } else {
        pass_to_kernel(call, transfer)
    }
}

fn pass_to_kernel(call: &Syscall, transfer: Transfer) -> SyscallAction {
    let has_header = matches!(transfer, Transfer::Message | Transfer::Batch);
    SyscallAction::PassWithFixups(Fixups {
        sends_descriptors: has_header && buffers(call, transfer).is_none(),
        ..Fixups::default()
    })
}

/// Handles a write to a node's stdout or stderr, as if their reader always kept up.
fn write_output(world: &mut World, call: &Syscall, transfer: Transfer) -> SyscallAction {
    let node = world.node_index(call.thread);
    if world.nodes[node].has_excess_output() {
        return SyscallAction::PassThrough;
    }

    world.nodes.drain_output(node);
    let Buffer { address, length } = call.buffer_arg(1);
    // Any other write that fills the pipe is left to `World::on_tick`.
    let needs_chunks = transfer == Transfer::Buffer
        && length > PIPE_BYTES
        && length <= MAX_BUFFERED_OUTPUT_BYTES as u64
        && world.failures.resized_pipes.is_empty();
    if !needs_chunks {
        return SyscallAction::PassThrough;
    }

    let mut written = 0;
    while written < length {
        let chunk_bytes = PIPE_BYTES.min(length - written);
        let args = [
            call.args[0],
            address.wrapping_add(written),
            chunk_bytes,
            0,
            0,
            0,
        ];
        match world.inject(call.thread, libc::SYS_write, args) {
            Some(count @ 1..) => written += count.cast_unsigned(),
            Some(error) if written == 0 => return SyscallAction::Return(error),
            _ => break,
        }
        world.nodes.drain_output(node);
    }
    SyscallAction::Return(written.cast_signed())
}

fn write_in_chunks(
    world: &mut World,
    call: &Syscall,
    transfer: Transfer,
    probe: FdProbe,
    parts: &[Buffer],
    is_pipe: bool,
) -> SyscallAction {
    loop {
        let written = world.thread(call.thread).bytes_written;
        let rest = skip_bytes(parts, written);
        let Some(next) = rest.first() else {
            return SyscallAction::Return(written.cast_signed());
        };

        let result = if is_pipe {
            if probe.poll(world, call, POLLOUT) == 0 {
                return probe.block(world, call, POLLOUT);
            }
            let iovec = [next.address, next.length.min(PIPE_CHUNK_BYTES)].map(u64::to_le_bytes);
            if !call.memory.write(IOVEC_ADDRESS, iovec.as_flattened()) {
                return SyscallAction::PassThrough;
            }

            // The filter traps `write` depending on its size, which would cost another stop.
            let args = [call.args[0], IOVEC_ADDRESS, 1, 0, 0, 0];
            match world.inject(call.thread, libc::SYS_writev, args) {
                Some(result) => result,
                None => return fail_with(libc::EIO),
            }
        } else {
            injected_io::send_parts(world, call, call.int_arg(0), &rest, transfer.flags(call))
        };

        if result > 0 {
            world.thread_mut(call.thread).bytes_written += result.cast_unsigned();
        } else if result == -i64::from(libc::EAGAIN) {
            return probe.block(world, call, POLLOUT);
        } else if written == 0 {
            return SyscallAction::Return(result);
        } else {
            return SyscallAction::Return(written.cast_signed());
        }
    }
}

/// Sends one chunk of a file. Callers of `sendfile` must handle a short count.
fn send_file(world: &mut World, call: &Syscall, probe: FdProbe) -> SyscallAction {
    if probe.poll(world, call, POLLOUT) == 0 {
        return probe.block(world, call, POLLOUT);
    }

    let mut args = call.args;
    let [_, _, _, count, ..] = &mut args;
    *count = SENDFILE_CHUNK_BYTES.min(*count);
    match world.inject(call.thread, call.number, args) {
        Some(result) => SyscallAction::Return(result),
        None => fail_with(libc::EIO),
    }
}

/// Returns the call's buffers. Returns `None` if they are invalid or come with control messages, in
/// which case the kernel must handle the call.
pub(super) fn buffers(call: &Syscall, transfer: Transfer) -> Option<Vec<Buffer>> {
    let [_, address, length, ..] = call.args;
    match transfer {
        Transfer::Buffer | Transfer::Addressed => Some(vec![Buffer { address, length }]),
        Transfer::Vector => call.read_iovecs(address, length).ok(),
        Transfer::Message => message_buffers(call, address),
        Transfer::Batch | Transfer::File => None,
    }
}

/// Returns the buffers of the `struct msghdr` at `header`, unless it has control messages.
fn message_buffers(call: &Syscall, header: u64) -> Option<Vec<Buffer>> {
    let read_field = |offset: usize| call.memory.read_u64(header.checked_add(offset as u64)?);
    let control_bytes = read_field(offset_of!(libc::msghdr, msg_controllen))?;
    if control_bytes != 0 {
        return None;
    }

    let iov = read_field(offset_of!(libc::msghdr, msg_iov))?;
    let iov_count = read_field(offset_of!(libc::msghdr, msg_iovlen))?;
    call.read_iovecs(iov, iov_count).ok()
}

/// Returns the non-empty buffers that remain after the first `count` bytes.
fn skip_bytes(parts: &[Buffer], mut count: u64) -> Vec<Buffer> {
    let mut rest = Vec::new();
    for part in parts {
        let skipped = count.min(part.length);
        count -= skipped;
        if skipped < part.length {
            rest.push(Buffer {
                address: part.address.wrapping_add(skipped),
                length: part.length - skipped,
            });
        }
    }
    rest
}
