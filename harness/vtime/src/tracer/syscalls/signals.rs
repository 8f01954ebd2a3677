//! System calls that send signals, wait for signals and set signal dispositions.

use super::{Syscall, SyscallAction, blocked, fail_with, process_groups, procfs, wait};
use crate::model::signals::{RawHandler, SignalAction};
use crate::sys::trace::{Tid, pending_signals, signal_mask};
use crate::tracer::World;
use crate::tracer::fields::read_u64;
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
        Some(target) => signal_process(world, call, target),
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
    let pid = call.int_arg(0);
    let caller = world.thread(call.thread).process;
    let targets = kill_targets(world, caller, pid);

    let mut action = fail_with(libc::ESRCH);
    for target in targets {
        // Signalling a zombie succeeds without effect. The sender can also be dead by now, because
        // killing the node's first process kills all of its processes.
        action = if world.tasks.is_alive(target) && world.tasks.is_alive(caller) {
            signal_process(world, call, target)
        } else {
            SyscallAction::Return(0)
        };
    }
    action
}

/// Returns the processes that the `pid` argument of `kill` selects, including zombies.
fn kill_targets(world: &World, caller_id: ProcessId, pid: i32) -> Vec<ProcessId> {
    let caller = world.tasks.process(caller_id);
    let mut targets = Vec::new();
    for (&id, process) in world.tasks.processes() {
        if process.node != caller.node {
            continue;
        }
        let is_target = match pid {
            1.. => world.tasks.virtual_pid(id) == pid,
            0 => process.group == caller.group,
            -1 => id != caller_id,
            _ => process.group == pid.wrapping_neg(),
        };
        if is_target {
            targets.push(id);
        }
    }

    // Signal the sender last, because it may kill itself.
    if let Some(index) = targets.iter().position(|&id| id == caller_id) {
        targets.remove(index);
        targets.push(caller_id);
    }
    targets
}

/// Converts a real ID to the argument that names it in its PID namespace.
fn id_argument(world: &World, tid: Tid) -> u64 {
    world.tasks.ids().to_namespace_id(tid) as u64
}

/// Returns the live process with the virtual PID `pid`.
fn find_live_process(world: &World, call: &Syscall, pid: i32) -> Option<ProcessId> {
    process_groups::find_process(world, call, pid).filter(|id| world.tasks.is_alive(*id))
}

/// Signals a process by injecting the call into the calling thread, so that the receiver sees the
/// correct sender.
fn signal_process(world: &mut World, call: &Syscall, target: ProcessId) -> SyscallAction {
    let caller = world.thread(call.thread).process;
    let signal = call.int_arg(1);
    if signal == libc::SIGKILL && target == caller {
        world.signal_process(target, signal);
        return SyscallAction::Return(0);
    }

    let receiver = routing::choose_signal_receiver(&world.tasks, target, signal);
    let pid = id_argument(world, world.tasks.process(target).tid);
    let tid = receiver.map(|id| id_argument(world, world.thread(id).tid));
    let [_, number, info, ..] = call.args;
    let is_queued = call.number == libc::SYS_rt_sigqueueinfo;
    let (syscall, args) = match tid {
        Some(tid) if is_queued => (libc::SYS_rt_tgsigqueueinfo, [pid, tid, number, info, 0, 0]),
        Some(tid) => (libc::SYS_tgkill, [pid, tid, number, 0, 0, 0]),
        None => (call.number, [pid, number, info, 0, 0, 0]),
    };

    world.expect_signal(target, signal);
    let result = send(world, call, syscall, args);
    if result == Some(0) && signal != 0 {
        world.on_signal_sent(target, receiver, signal);
    }
    SyscallAction::Return(result.unwrap_or(0))
}

/// Handles a call that signals one thread. Argument `index` holds the virtual thread ID.
fn signal_thread(world: &mut World, call: &Syscall, index: usize) -> SyscallAction {
    let node = world.node_index(call.thread);
    let Some(tid) = world.tasks.ids().resolve_in_node(node, call.int_arg(index)) else {
        return fail_with(libc::ESRCH);
    };
    let Some(target) = world.tasks.find_thread_by_tid(tid) else {
        return fail_with(libc::ESRCH);
    };

    let mut args = call.args;
    args[index] = id_argument(world, tid);
    let has_tgid = index == 1;
    if has_tgid {
        args[0] = id_argument(world, world.thread_process(target).tid);
    }

    let signal = call.int_arg(index + 1);
    if signal == libc::SIGKILL {
        world.signal_process(world.thread(target).process, signal);
        return SyscallAction::Return(0);
    }

    world.expect_signal(world.thread(target).process, signal);
    let result = send(world, call, call.number, args);
    if result == Some(0) && signal != 0 {
        world.on_thread_signaled(target, signal);
    }
    SyscallAction::Return(result.unwrap_or(0))
}

/// Handles `pidfd_send_signal`, resolving the pidfd so that the tracer can track the signal.
pub(super) fn pidfd_send_signal(world: &mut World, call: &Syscall) -> SyscallAction {
    let fd = call.int_arg(0);
    let real = wait::pidfd_to_pid(call, fd).or_else(|| procfs::directory_to_pid(world, call, fd));
    let virtual_pid = real.and_then(|real| world.tasks.ids().to_virtual(real));
    let signal = call.int_arg(1);
    let target = match virtual_pid.and_then(|pid| process_groups::find_process(world, call, pid)) {
        Some(target) if world.tasks.is_alive(target) => target,
        Some(_zombie) => return SyscallAction::Return(0),
        // The descriptor may refer to a process of the host, so the kernel only validates it.
        None => {
            let args_without_signal = [call.args[0], 0, 0, 0, 0, 0];
            return match world.inject(call.thread, call.number, args_without_signal) {
                Some(error @ ..0) => SyscallAction::Return(error),
                _ => fail_with(libc::ESRCH),
            };
        }
    };

    if signal == libc::SIGKILL {
        world.signal_process(target, signal);
        return SyscallAction::Return(0);
    }
    world.expect_signal(target, signal);
    let result = send(world, call, call.number, call.args);
    if result == Some(0) && signal != 0 {
        world.on_process_signaled(target, signal);
    }
    SyscallAction::Return(result.unwrap_or(0))
}

/// Lets the calling thread make the call `number`, which sends a signal.
fn send(world: &mut World, call: &Syscall, number: libc::c_long, args: [u64; 6]) -> Option<i64> {
    let result = world.inject(call.thread, number, args);
    if result == Some(-i64::from(libc::EAGAIN)) {
        world.failures.on_signal_refused();
    }
    result
}

fn record_sigaction(world: &mut World, call: &Syscall) {
    // The first two fields of the kernel's `struct sigaction`, which differs from libc's.
    const HANDLER_OFFSET: usize = 0;
    const FLAGS_OFFSET: usize = 8;

    let address = call.args[1];
    let Some(bytes) = call.memory.read_array::<32>(address) else {
        return;
    };

    let handler = read_u64(&bytes, HANDLER_OFFSET);
    let flags = read_u64(&bytes, FLAGS_OFFSET);
    let action = match handler {
        DEFAULT => SignalAction::Default,
        IGNORE => SignalAction::Ignore,
        _ => SignalAction::Handler {
            restart: flags & libc::SA_RESTART as u64 != 0,
        },
    };

    let signal = call.int_arg(0);
    let actions = &mut world.thread_process_mut(call.thread).signal_actions;
    actions.set(signal, action);

    if signal == libc::SIGSEGV {
        let is_handler = matches!(action, SignalAction::Handler { .. });
        let is_one_shot = flags & u64::from(libc::SA_RESETHAND.cast_unsigned()) != 0;
        actions.set_segv_handler(is_handler.then_some(RawHandler { bytes, is_one_shot }));
    }
}

/// Handles `sigtimedwait`.
pub(super) fn sigtimedwait(world: &mut World, call: &Syscall) -> SyscallAction {
    let [set, info, timeout, ..] = call.args;
    let wanted = call.memory.read_u64(set).unwrap_or(0);
    let blocked = signal_mask(call.tid());
    if pending_signals(call.tid()) & (wanted | !blocked) != 0 {
        return SyscallAction::PassWithFixups(Fixups {
            sender: (info != 0).then_some(SiginfoLocation::Siginfo(info)),
            ..Fixups::default()
        });
    }

    if call.is_retry {
        return SyscallAction::Block(WaitReason::Signal, world.thread(call.thread).deadline_ns);
    }
    if timeout == 0 {
        return SyscallAction::Block(WaitReason::Signal, None);
    }

    match call.memory.read_timespec_ns(timeout) {
        Some(0) => fail_with(libc::EAGAIN),
        Some(timeout_ns) => {
            let deadline_ns = world.relative_deadline_ns(call.thread, timeout_ns);
            SyscallAction::Block(WaitReason::Signal, Some(deadline_ns))
        }
        None => fail_with(libc::EINVAL),
    }
}

/// Handles `pause` and `rt_sigsuspend`. The kernel returns at once if a signal is deliverable.
pub(super) fn suspend(world: &mut World, call: &Syscall) -> SyscallAction {
    let mask = blocked::temporary_signal_mask(world.thread(call.thread))
        .unwrap_or_else(|| signal_mask(call.tid()));
    if pending_signals(call.tid()) & !mask != 0 {
        SyscallAction::PassThrough
    } else {
        SyscallAction::Block(WaitReason::Signal, None)
    }
}
