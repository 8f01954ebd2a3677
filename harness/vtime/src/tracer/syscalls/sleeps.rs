//! Handles `nanosleep`, `clock_nanosleep` and `sched_yield`.

use super::{Syscall, SyscallAction, fail_with};
use crate::command::TimeNs;
use crate::model::clock::TIMER_SLACK_NS;
use crate::tracer::state::{ThreadId, WaitReason};
use crate::tracer::{World, go_runtime};

/// Emulates `nanosleep`.
pub(super) fn nanosleep(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(duration_ns) = call.memory.read_timespec_ns(call.args[0]) else {
        return fail_with(libc::EINVAL);
    };

    let deadline_ns = go_runtime::nanosleep_deadline_ns(world, call.thread, duration_ns);
    sleep_until(world, call.thread, deadline_ns)
}

/// Emulates `clock_nanosleep`.
pub(super) fn clock_nanosleep(world: &mut World, call: &Syscall) -> SyscallAction {
    let [clock, flags, ..] = call.int_args();
    let request = call.args[2];
    let Some(request_ns) = call.memory.read_timespec_ns(request) else {
        return fail_with(libc::EINVAL);
    };

    let deadline_ns = if flags & libc::TIMER_ABSTIME != 0 {
        world.absolute_deadline_ns(call.thread, clock, request_ns)
    } else {
        world.relative_deadline_ns(call.thread, request_ns)
    };
    sleep_until(world, call.thread, deadline_ns)
}

/// Emulates `sched_yield`.
pub(super) fn sched_yield(world: &mut World, call: &Syscall) -> SyscallAction {
    yield_now(world, call.thread)
}

/// Sleeps until `deadline_ns`. With its timer slack, Linux also sleeps if that has just passed.
fn sleep_until(world: &mut World, id: ThreadId, deadline_ns: TimeNs) -> SyscallAction {
    let now_ns = world.thread_process(id).local_ns;
    if deadline_ns > now_ns {
        return SyscallAction::Block(WaitReason::Sleep, Some(deadline_ns));
    }
    if deadline_ns + TIMER_SLACK_NS <= now_ns {
        return yield_now(world, id);
    }

    world.thread_process_mut(id).has_yielded = true;
    if world.has_ready_sibling(id) {
        return SyscallAction::Block(WaitReason::Sleep, Some(now_ns + 1));
    }
    // The clock page does the same.
    world.charge_time(id, TIMER_SLACK_NS);
    SyscallAction::Return(0)
}

/// Yields and charges virtual time, so that threads that only yield still advance the clock.
fn yield_now(world: &mut World, id: ThreadId) -> SyscallAction {
    world.charge_loop_turn(id);
    world.thread_process_mut(id).has_yielded = true;
    if world.has_ready_sibling(id) {
        SyscallAction::Yield
    } else {
        SyscallAction::Return(0)
    }
}
