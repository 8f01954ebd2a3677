//! Observes the calls by which a program asks the kernel to kill it or to refuse its forks later.

use std::mem::offset_of;

use super::{Syscall, SyscallAction, pids, quotas};
use crate::tracer::World;

/// Handles `clone`, which chooses the signal for the child's exit.
pub(super) fn clone(world: &mut World, call: &Syscall) -> SyscallAction {
    let flags = call.int_arg(0);
    world.failures.on_signal_requested(flags & libc::CSIGNAL);
    SyscallAction::Fork
}

/// Handles `mq_notify`, which chooses the signal for the next message.
pub(super) fn mq_notify(world: &mut World, call: &Syscall) -> SyscallAction {
    let event = call.args[1];
    if event != 0 {
        let offset = offset_of!(libc::sigevent, sigev_signo) as u64;
        let signal = match call.memory.read_u32(event.wrapping_add(offset)) {
            Some(signal) => signal.cast_signed(),
            // The kernel can read write-only memory, but the tracer cannot.
            None => libc::SIGKILL,
        };
        world.failures.on_signal_requested(signal);
    }
    SyscallAction::PassThrough
}

/// Handles `setrlimit`.
pub(super) fn setrlimit(world: &mut World, call: &Syscall) -> SyscallAction {
    let resource = call.args[0] as u32;
    world.failures.on_limit_set(resource);
    SyscallAction::PassThrough
}

/// Handles `prlimit64`.
pub(super) fn prlimit(world: &mut World, call: &Syscall) -> SyscallAction {
    let [_, resource, new_limit, ..] = call.args;
    if new_limit != 0 {
        world.failures.on_limit_set(resource as u32);
    }
    pids::translate_first_arg(world, call)
}

/// Handles `epoll_ctl`, which is also a switch point.
pub(super) fn epoll_ctl(world: &mut World, call: &Syscall) -> SyscallAction {
    world.on_event_loop(call.thread);
    if call.int_arg(1) != libc::EPOLL_CTL_ADD {
        return SyscallAction::PassThrough;
    }
    let quota = "the sysctl fs.epoll.max_user_watches";
    quotas::execute(world, call, libc::ENOSPC, quota)
}
