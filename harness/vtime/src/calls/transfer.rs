//! Read, receive and accept calls, which are passed to the kernel once they would not block.

use libc::{POLLIN, POLLOUT};

use super::look::{self, Look};
use super::{Answer, Call, error};
use crate::world::World;
use crate::world::table::{Amend, Sender, Wait};

/// A node's stdin is known to be a pipe, so its file type needs no lookup.
const STDIN: i32 = 0;

/// Maximum number of random bytes returned by one read.
const MOST_RANDOM: usize = 1 << 16;

pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    let fd = call.int(0);
    if fd != STDIN {
        let name = look::name(call, fd);
        if matches!(&name[..], b"/dev/urandom" | b"/dev/random") && call.number == libc::SYS_read {
            return random(world, call);
        }
        // Regular files never block for long, but FIFOs do.
        if name.first() == Some(&b'/') && !look::is_named_pipe(call, fd) {
            return Answer::Pass;
        }
    }
    let look = Look::at(world, call, fd);
    if look.events(world, call, POLLIN) != 0 {
        world.process_of_mut(call.thread).looks.found();
        return taken(world, call);
    }
    if asks_not_to_wait(call) || look.never_waits(world, call) {
        world.spend_on_idle_look(call.thread);
        return Answer::Pass;
    }
    world.thread_mut(call.thread).watched = look.watch(POLLIN).into_iter().collect();
    Answer::Wait(Wait::Io, None)
}

/// Passes a call on a ready descriptor to the kernel. A signalfd read has its sender fixed up.
fn taken(world: &World, call: &Call) -> Answer {
    let process = world.process_of(call.thread);
    if call.number == libc::SYS_read
        && process.looks_from_inside
        && look::name(call, call.int(0)) == b"anon_inode:[signalfd]"
    {
        return Answer::PassAndAmend(Amend {
            sender: Some(Sender::Descriptor(call.args[1])),
            ..Amend::default()
        });
    }
    Answer::Pass
}

/// Returns whether the descriptor is writable (for `write`) or readable (for other calls).
pub(super) fn is_ready(world: &mut World, call: &Call) -> bool {
    let wanted = if call.number == libc::SYS_write {
        POLLOUT
    } else {
        POLLIN
    };
    Look::at(world, call, call.int(0)).events(world, call, wanted) != 0
}

fn asks_not_to_wait(call: &Call) -> bool {
    let flags = match call.number {
        libc::SYS_recvfrom => call.int(3),
        libc::SYS_recvmsg => call.int(2),
        _ => 0,
    };
    flags & libc::MSG_DONTWAIT != 0
}

fn random(world: &mut World, call: &Call) -> Answer {
    let length = (call.args[2] as usize).min(MOST_RANDOM);
    let mut bytes = vec![0; length];
    world.process_of_mut(call.thread).entropy.fill(&mut bytes);
    if call.memory.write(call.args[1], &bytes) {
        Answer::Return(length as i64)
    } else {
        error(libc::EFAULT)
    }
}
