//! Large writes to pipes and sockets.
//!
//! Such a write blocks in the kernel if only part of the data fits. The tracer splits it into
//! chunks that fit whenever the descriptor is writable, and suspends the thread between chunks.

use libc::{POLLOUT, SOCK_STREAM};

use super::fd_probe::FdProbe;
use super::{Syscall, SyscallAction, fail_with, fd_probe};
use crate::image::page;
use crate::tracer::World;
use crate::tracer::state::WaitReason;

/// Chunk size. A writable pipe or stream socket accepts this many bytes without blocking.
const CHUNK_BYTES: u64 = 4096;

/// Address of the `iovec` that describes the current chunk.
const IOVEC_ADDRESS: u64 = page::SCRATCH + 128;

/// Handles a large `write`. Blocks the thread whenever the pipe or socket is full.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let fd = call.int_arg(0);
    let target = fd_probe::fd_target(call, fd);
    let is_pipe = target.starts_with(b"pipe:");
    // Files never block for long, and the tracer drains a node's stdout during the write.
    if !is_pipe && !target.starts_with(b"socket:") || world.is_output_pipe(call.thread, &target) {
        return SyscallAction::PassThrough;
    }
    let probe = FdProbe::new(world, call, fd);
    if probe.is_nonblocking(world, call) {
        if probe.poll(world, call, POLLOUT) == 0 {
            world.charge_empty_poll(call.thread);
        }
        return SyscallAction::PassThrough;
    }
    let is_chunked = is_pipe || probe.socket_type(world, call) == SOCK_STREAM;
    loop {
        if probe.poll(world, call, POLLOUT) == 0 {
            world.thread_mut(call.thread).watched_fds =
                probe.into_watch(POLLOUT).into_iter().collect();
            return SyscallAction::Block(WaitReason::Io, None);
        }
        if !is_chunked {
            return SyscallAction::PassThrough;
        }
        let written = world.thread(call.thread).bytes_written;
        let chunk_len = CHUNK_BYTES.min(call.args[2] - written);
        let iovec = [call.args[1] + written, chunk_len]
            .map(u64::to_le_bytes)
            .concat();
        if !call.memory.write(IOVEC_ADDRESS, &iovec) {
            return SyscallAction::PassThrough;
        }
        // Use `writev`, which the seccomp filter does not trap.
        let args = [call.args[0], IOVEC_ADDRESS, 1, 0, 0, 0];
        let Some(result) = world.inject(call.thread, libc::SYS_writev, args) else {
            return fail_with(libc::EIO);
        };
        let total_written = written + u64::try_from(result).unwrap_or(0);
        world.thread_mut(call.thread).bytes_written = total_written;
        if result <= 0 && written == 0 {
            return SyscallAction::Return(result);
        }
        if result <= 0 || total_written == call.args[2] {
            return SyscallAction::Return(total_written.cast_signed());
        }
    }
}
