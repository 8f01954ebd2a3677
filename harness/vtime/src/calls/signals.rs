//! System calls that send signals, wait for signals and set signal dispositions.

use super::{Answer, Call, children, error, groups};
use crate::arch::legacy;
use crate::model::signals::Action;
use crate::raw::trace::{pending, signal_mask};
use crate::world::World;
use crate::world::table::{Amend, ProcessId, Sender, Wait};

const DEFAULT: u64 = libc::SIG_DFL as u64;
const IGNORE: u64 = libc::SIG_IGN as u64;

pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    match call.number {
        libc::SYS_kill => kill(world, call),
        libc::SYS_tkill => one_thread(world, call, 0),
        libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo => one_thread(world, call, 1),
        libc::SYS_rt_sigqueueinfo => match process(world, call, call.int(0)) {
            Some(to) => send(world, call, to),
            None => error(libc::ESRCH),
        },
        libc::SYS_pidfd_send_signal => by_descriptor(world, call),
        libc::SYS_rt_sigaction => {
            note_action(world, call);
            Answer::Pass
        }
        libc::SYS_rt_sigtimedwait => timed_wait(world, call),
        legacy::SYS_signalfd | libc::SYS_signalfd4 => {
            // A signalfd reports the poller's own signals, so it appears empty to the tracer.
            world.process_of_mut(call.thread).looks_from_inside = true;
            Answer::Pass
        }
        // `pause` and `rt_sigsuspend`. The kernel returns at once if a signal is deliverable.
        _ => suspend(world, call),
    }
}

fn kill(world: &mut World, call: &Call) -> Answer {
    let (pid, own) = (call.int(0), world.thread(call.thread).process);
    let caller = &world.processes[&own];
    let is_target = |id: &ProcessId| {
        let process = &world.processes[id];
        process.node == caller.node
            && match pid {
                1.. => world.virtual_pid(*id) == pid,
                0 => process.group == caller.group,
                -1 => *id != own,
                _ => process.group == pid.wrapping_neg(),
            }
    };
    let mut targets: Vec<ProcessId> = world.processes.keys().copied().filter(is_target).collect();
    // Signal the sender last, because it may kill itself.
    targets.sort_by_key(|id| *id == own);
    let mut answer = error(libc::ESRCH);
    for to in targets {
        // Signalling a zombie succeeds. Killing the node's first process also kills the sender.
        answer = match world.is_alive(to) && world.is_alive(own) {
            true => send(world, call, to),
            false => Answer::Return(0),
        };
    }
    answer
}

/// Returns the live process with the virtual PID `shown`.
fn process(world: &World, call: &Call, shown: i32) -> Option<ProcessId> {
    groups::find(world, call, shown).filter(|id| world.is_alive(*id))
}

/// Signals a process by injecting the call into the calling thread, so that the receiver sees the
/// correct sender.
fn send(world: &mut World, call: &Call, to: ProcessId) -> Answer {
    let own = world.thread(call.thread).process;
    let signal = call.int(1);
    if signal == libc::SIGKILL && to == own {
        world.send_to_process(to, signal);
        return Answer::Return(0);
    }
    let receiver = world.receiver_of(to, signal);
    let real = world.ids.inner(world.processes[&to].tid) as u64;
    let [_, number, info, ..] = call.args;
    let (tid, is_queued) = (
        receiver.map(|id| world.ids.inner(world.thread(id).tid) as u64),
        call.number == libc::SYS_rt_sigqueueinfo,
    );
    let (sending, args) = match tid {
        Some(tid) if is_queued => (libc::SYS_rt_tgsigqueueinfo, [real, tid, number, info, 0, 0]),
        Some(tid) => (libc::SYS_tgkill, [real, tid, number, 0, 0, 0]),
        None => (call.number, [real, number, info, 0, 0, 0]),
    };
    let result = world.inject(call.thread, sending, args);
    if result == Some(0) && signal != 0 {
        world.signal_sent(to, receiver, signal);
    }
    Answer::Return(result.unwrap_or(0))
}

fn one_thread(world: &mut World, call: &Call, index: usize) -> Answer {
    let Some(to) = world
        .ids
        .meant_by(world.node_of(call.thread), call.int(index))
        .and_then(|real| world.thread_with(real))
    else {
        return error(libc::ESRCH);
    };
    let mut args = call.args;
    args[index] = world.ids.inner(world.thread(to).tid) as u64;
    if index == 1 {
        args[0] = world.ids.inner(world.process_of(to).tid) as u64;
    }
    let signal = call.int(index + 1);
    if signal == libc::SIGKILL {
        world.send_to_process(world.thread(to).process, signal);
        return Answer::Return(0);
    }
    let result = world.inject(call.thread, call.number, args);
    if result == Some(0) && signal != 0 {
        world.signal_disturbs(to, signal);
    }
    Answer::Return(result.unwrap_or(0))
}

/// Handles `pidfd_send_signal`, resolving the pidfd so that the tracer can track the signal.
fn by_descriptor(world: &mut World, call: &Call) -> Answer {
    let real = children::process_of_descriptor(call, call.int(0));
    let shown = real.and_then(|real| world.ids.to_virtual(real));
    let Some(to) = shown.and_then(|shown| process(world, call, shown)) else {
        return Answer::Pass;
    };
    let signal = call.int(1);
    if signal == libc::SIGKILL {
        world.send_to_process(to, signal);
        return Answer::Return(0);
    }
    let result = world.inject(call.thread, call.number, call.args);
    if result == Some(0) && signal != 0 {
        world.signal_arrived(to, signal);
    }
    Answer::Return(result.unwrap_or(0))
}

fn note_action(world: &mut World, call: &Call) {
    let [_, new, ..] = call.args;
    if new == 0 {
        return;
    }
    let (Some(handler), Some(flags)) = (call.memory.u64(new), call.memory.u64(new + 8)) else {
        return;
    };
    let action = match handler {
        DEFAULT => Action::Default,
        IGNORE => Action::Ignore,
        _ => Action::Handler {
            restart: flags & libc::SA_RESTART as u64 != 0,
        },
    };
    let signal = call.int(0);
    if (1..=64).contains(&signal) {
        world
            .process_of_mut(call.thread)
            .actions
            .set(signal, action);
    }
}

fn timed_wait(world: &World, call: &Call) -> Answer {
    let wanted = call.memory.u64(call.args[0]).unwrap_or(0);
    let blocked = signal_mask(call.memory.0);
    if pending(call.memory.0) & (wanted | !blocked) != 0 {
        let info = call.args[1];
        return Answer::PassAndAmend(Amend {
            sender: (info != 0).then_some(Sender::Info(info)),
            ..Amend::default()
        });
    }
    if call.again {
        return Answer::Wait(Wait::Signal, world.thread(call.thread).until_ns);
    }
    if call.args[2] == 0 {
        return Answer::Wait(Wait::Signal, None);
    }
    match call.memory.timespec_ns(call.args[2]) {
        Some(0) => error(libc::EAGAIN),
        Some(ns) => Answer::Wait(Wait::Signal, Some(world.after_ns(call.thread, ns))),
        None => error(libc::EINVAL),
    }
}

fn suspend(world: &World, call: &Call) -> Answer {
    let mask = world
        .own_mask(call.thread)
        .unwrap_or_else(|| signal_mask(call.memory.0));
    if pending(call.memory.0) & !mask != 0 {
        Answer::Pass
    } else {
        Answer::Wait(Wait::Signal, None)
    }
}
