//! Handles `nanosleep`, `clock_nanosleep` and `sched_yield`.

use super::{Answer, Call, error};
use crate::command::TimeNs;
use crate::world::World;
use crate::world::table::{ThreadId, Wait};

pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    let id = call.thread;
    match call.number {
        libc::SYS_nanosleep => match call.memory.timespec_ns(call.args[0]) {
            Some(ns) => {
                let until_ns = world.after_ns(id, ns);
                until(world, id, until_ns)
            }
            None => error(libc::EINVAL),
        },
        libc::SYS_clock_nanosleep => {
            let Some(ns) = call.memory.timespec_ns(call.args[2]) else {
                return error(libc::EINVAL);
            };
            let is_moment = call.int(1) & libc::TIMER_ABSTIME != 0;
            let until_ns = if is_moment {
                world.when_shown_ns(id, call.int(0), ns)
            } else {
                world.after_ns(id, ns)
            };
            until(world, id, until_ns)
        }
        _ => give_way(world, id),
    }
}

/// Sleeps until `until_ns`, or just yields if that deadline has already been reached.
fn until(world: &mut World, id: ThreadId, until_ns: TimeNs) -> Answer {
    if until_ns <= world.process_of(id).local_ns {
        give_way(world, id)
    } else {
        Answer::Wait(Wait::Sleep, Some(until_ns))
    }
}

/// Yields and charges virtual time, so that threads that only yield still advance the clock.
fn give_way(world: &mut World, id: ThreadId) -> Answer {
    world.spend_on_idle_look(id);
    world.process_of_mut(id).gives_way = true;
    if world.has_ready_sibling(id) {
        Answer::GiveWay
    } else {
        Answer::Return(0)
    }
}
