//! Large writes to pipes and sockets.
//!
//! Such a write blocks in the kernel if only part of the data fits. The tracer splits it into
//! chunks that fit whenever the descriptor is writable, and suspends the thread between chunks.

use libc::{POLLOUT, SOCK_STREAM};

use super::look::{self, Look};
use super::{Answer, Call, error};
use crate::image::page;
use crate::world::World;
use crate::world::table::Wait;

/// Chunk size. A writable pipe or stream socket accepts this many bytes without blocking.
const PART_BYTES: u64 = 4096;

/// Address of the `iovec` that describes the current chunk.
const VECTOR: u64 = page::SCRATCH + 128;

pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    let fd = call.int(0);
    let name = look::name(call, fd);
    let is_pipe = name.starts_with(b"pipe:");
    // Files never block for long, and the tracer drains a node's stdout during the write.
    if !is_pipe && !name.starts_with(b"socket:") || world.is_output(call.thread, &name) {
        return Answer::Pass;
    }
    let look = Look::at(world, call, fd);
    if look.never_waits(world, call) {
        if look.events(world, call, POLLOUT) == 0 {
            world.spend_on_idle_look(call.thread);
        }
        return Answer::Pass;
    }
    let in_parts = is_pipe || look.kind_of_socket(world, call) == SOCK_STREAM;
    loop {
        if look.events(world, call, POLLOUT) == 0 {
            world.thread_mut(call.thread).watched = look.watch(POLLOUT).into_iter().collect();
            return Answer::Wait(Wait::Io, None);
        }
        if !in_parts {
            return Answer::Pass;
        }
        let written = world.thread(call.thread).written;
        let part = PART_BYTES.min(call.args[2] - written);
        let place = [call.args[1] + written, part]
            .map(u64::to_le_bytes)
            .concat();
        if !call.memory.write(VECTOR, &place) {
            return Answer::Pass;
        }
        // Use `writev`, which the seccomp filter does not trap.
        let args = [call.args[0], VECTOR, 1, 0, 0, 0];
        let Some(result) = world.inject(call.thread, libc::SYS_writev, args) else {
            return error(libc::EIO);
        };
        let now = written + u64::try_from(result).unwrap_or(0);
        world.thread_mut(call.thread).written = now;
        if result <= 0 && written == 0 {
            return Answer::Return(result);
        }
        if result <= 0 || now == call.args[2] {
            return Answer::Return(now.cast_signed());
        }
    }
}
