//! System calls that send signals, wait for signals and set signal dispositions.

use super::{Syscall, SyscallAction, blocked, fail_with, process_groups, procfs, wait};
use crate::model::signals::SignalAction;
use crate::sys::trace::{pending_signals, signal_mask};
use crate::tracer::World;
use crate::tracer::signals::routing;
use crate::tracer::state::{Fixups, ProcessId, SiginfoLocation, WaitReason};

const DEFAULT: u64 = libc::SIG_DFL as u64;
const IGNORE: u64 = libc::SIG_IGN as u64;

/// Handles `tkill`.
pub(super) fn tkill(world: &mut World, call: &Syscall) -> SyscallAction {
    signal_thread(world, call, 0)
}

/// Handles `tgkill` and `rt_tgsigqueueinfo`.
pub(super) fn tgkill(world: &mut World, call: &Syscall) -> SyscallAction {
    signal_thread(world, call, 1)
}

/// Handles `rt_sigqueueinfo`.
pub(super) fn sigqueueinfo(world: &mut World, call: &Syscall) -> SyscallAction {
    match find_live_process(world, call, call.int_arg(0)) {
        Some(to) => signal_process(world, call, to),
        None => fail_with(libc::ESRCH),
    }
}

/// Handles an `rt_sigaction` call that sets an action.
pub(super) fn sigaction(world: &mut World, call: &Syscall) -> SyscallAction {
    record_sigaction(world, call);
    SyscallAction::PassThrough
}

/// Handles `signalfd` and `signalfd4`.
pub(super) fn signalfd(world: &mut World, call: &Syscall) -> SyscallAction {
    // Polling a signalfd reports the signals of the polling process, so a duplicate in the tracer
    // would never be ready. Probe through injected calls instead.
    world.thread_process_mut(call.thread).needs_injected_polls = true;
    SyscallAction::PassThrough
}

/// Handles `kill`.
pub(super) fn kill(world: &mut World, call: &Syscall) -> SyscallAction {
    let (pid, caller_id) = (call.int_arg(0), world.thread(call.thread).process);
    let caller = world.tasks.process(caller_id);
    let is_target = |id: &ProcessId| {
        let process = world.tasks.process(*id);
        process.node == caller.node
            && match pid {
                1.. => world.tasks.virtual_pid(*id) == pid,
                0 => process.group == caller.group,
                -1 => *id != caller_id,
                _ => process.group == pid.wrapping_neg(),
            }
    };
    let mut targets: Vec<ProcessId> = world
        .tasks
        .processes()
        .keys()
        .copied()
        .filter(is_target)
        .collect();
    // Signal the sender last, because it may kill itself.
    targets.sort_by_key(|id| *id == caller_id);
    let mut action = fail_with(libc::ESRCH);
    for to in targets {
        // Signalling a zombie succeeds without effect. The sender can also be dead by now, because
        // killing the node's first process kills all of its processes.
        action = match world.tasks.is_alive(to) && world.tasks.is_alive(caller_id) {
            true => signal_process(world, call, to),
            false => SyscallAction::Return(0),
        };
    }
    action
}

/// Returns the live process with the virtual PID `pid`.
fn find_live_process(world: &World, call: &Syscall, pid: i32) -> Option<ProcessId> {
    process_groups::find_process(world, call, pid).filter(|id| world.tasks.is_alive(*id))
}

/// Signals a process by injecting the call into the calling thread, so that the receiver sees the
/// correct sender.
fn signal_process(world: &mut World, call: &Syscall, to: ProcessId) -> SyscallAction {
    let caller = world.thread(call.thread).process;
    let signal = call.int_arg(1);
    if signal == libc::SIGKILL && to == caller {
        world.signal_process(to, signal);
        return SyscallAction::Return(0);
    }
    let receiver = routing::choose_signal_receiver(&world.tasks, to, signal);
    let pid = world
        .tasks
        .ids()
        .to_namespace_id(world.tasks.process(to).tid) as u64;
    let [_, number, info, ..] = call.args;
    let (tid, is_queued) = (
        receiver.map(|id| world.tasks.ids().to_namespace_id(world.thread(id).tid) as u64),
        call.number == libc::SYS_rt_sigqueueinfo,
    );
    let (syscall, args) = match tid {
        Some(tid) if is_queued => (libc::SYS_rt_tgsigqueueinfo, [pid, tid, number, info, 0, 0]),
        Some(tid) => (libc::SYS_tgkill, [pid, tid, number, 0, 0, 0]),
        None => (call.number, [pid, number, info, 0, 0, 0]),
    };
    let result = world.inject(call.thread, syscall, args);
    if result == Some(0) && signal != 0 {
        world.on_signal_sent(to, receiver, signal);
    }
    SyscallAction::Return(result.unwrap_or(0))
}

/// Handles a call that signals one thread. Argument `index` holds the virtual thread ID.
fn signal_thread(world: &mut World, call: &Syscall, index: usize) -> SyscallAction {
    let Some(to) = world
        .tasks
        .ids()
        .resolve_in_node(world.node_index(call.thread), call.int_arg(index))
        .and_then(|real| world.tasks.find_thread_by_tid(real))
    else {
        return fail_with(libc::ESRCH);
    };
    let mut args = call.args;
    args[index] = world.tasks.ids().to_namespace_id(world.thread(to).tid) as u64;
    if index == 1 {
        args[0] = world
            .tasks
            .ids()
            .to_namespace_id(world.thread_process(to).tid) as u64;
    }
    let signal = call.int_arg(index + 1);
    if signal == libc::SIGKILL {
        world.signal_process(world.thread(to).process, signal);
        return SyscallAction::Return(0);
    }
    let result = world.inject(call.thread, call.number, args);
    if result == Some(0) && signal != 0 {
        world.on_thread_signaled(to, signal);
    }
    SyscallAction::Return(result.unwrap_or(0))
}

/// Handles `pidfd_send_signal`, resolving the pidfd so that the tracer can track the signal.
pub(super) fn pidfd_send_signal(world: &mut World, call: &Syscall) -> SyscallAction {
    let fd = call.int_arg(0);
    let real = wait::pidfd_to_pid(call, fd).or_else(|| procfs::directory_to_pid(world, call, fd));
    let virtual_pid = real.and_then(|real| world.tasks.ids().to_virtual(real));
    let signal = call.int_arg(1);
    let to = match virtual_pid.and_then(|pid| process_groups::find_process(world, call, pid)) {
        Some(to) if world.tasks.is_alive(to) => to,
        Some(_zombie) => return SyscallAction::Return(0),
        // The descriptor may refer to a process of the host, so the kernel only validates it.
        None => {
            return match world.inject(call.thread, call.number, [call.args[0], 0, 0, 0, 0, 0]) {
                Some(error @ ..0) => SyscallAction::Return(error),
                _ => fail_with(libc::ESRCH),
            };
        }
    };
    if signal == libc::SIGKILL {
        world.signal_process(to, signal);
        return SyscallAction::Return(0);
    }
    let result = world.inject(call.thread, call.number, call.args);
    if result == Some(0) && signal != 0 {
        world.on_process_signaled(to, signal);
    }
    SyscallAction::Return(result.unwrap_or(0))
}

fn record_sigaction(world: &mut World, call: &Syscall) {
    let Some(words) = call
        .memory
        .read_array(call.args[1])
        .map(u128::from_le_bytes)
    else {
        return;
    };
    let (handler, flags) = (words as u64, (words >> 64) as u64);
    let action = match handler {
        DEFAULT => SignalAction::Default,
        IGNORE => SignalAction::Ignore,
        _ => SignalAction::Handler {
            restart: flags & libc::SA_RESTART as u64 != 0,
        },
    };
    let signal = call.int_arg(0);
    if (1..=64).contains(&signal) {
        world
            .thread_process_mut(call.thread)
            .signal_actions
            .set(signal, action);
    }
}

/// Handles `sigtimedwait`.
pub(super) fn sigtimedwait(world: &mut World, call: &Syscall) -> SyscallAction {
    let wanted = call.memory.read_u64(call.args[0]).unwrap_or(0);
    let blocked = signal_mask(call.memory.0);
    if pending_signals(call.memory.0) & (wanted | !blocked) != 0 {
        let info = call.args[1];
        return SyscallAction::PassWithFixups(Fixups {
            sender: (info != 0).then_some(SiginfoLocation::Siginfo(info)),
            ..Fixups::default()
        });
    }
    if call.is_retry {
        return SyscallAction::Block(WaitReason::Signal, world.thread(call.thread).deadline_ns);
    }
    if call.args[2] == 0 {
        return SyscallAction::Block(WaitReason::Signal, None);
    }
    match call.memory.read_timespec_ns(call.args[2]) {
        Some(0) => fail_with(libc::EAGAIN),
        Some(ns) => SyscallAction::Block(
            WaitReason::Signal,
            Some(world.relative_deadline_ns(call.thread, ns)),
        ),
        None => fail_with(libc::EINVAL),
    }
}

/// Handles `pause` and `rt_sigsuspend`. The kernel returns at once if a signal is deliverable.
pub(super) fn suspend(world: &mut World, call: &Syscall) -> SyscallAction {
    let mask = blocked::temporary_signal_mask(world.thread(call.thread))
        .unwrap_or_else(|| signal_mask(call.memory.0));
    if pending_signals(call.memory.0) & !mask != 0 {
        SyscallAction::PassThrough
    } else {
        SyscallAction::Block(WaitReason::Signal, None)
    }
}
