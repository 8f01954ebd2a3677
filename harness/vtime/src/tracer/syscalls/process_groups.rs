//! Emulates process groups and sessions (setpgid(2), setsid(2)). The kernel never sees these calls.

use super::{Syscall, SyscallAction, fail_with};
use crate::tracer::World;
use crate::tracer::state::{Process, ProcessId};

/// Emulates `getpgrp`.
pub(super) fn getpgrp(world: &mut World, call: &Syscall) -> SyscallAction {
    SyscallAction::Return(world.thread_process(call.thread).group.into())
}

/// Emulates `getpgid`.
pub(super) fn getpgid(world: &mut World, call: &Syscall) -> SyscallAction {
    match find_target(world, call) {
        Some(target) => SyscallAction::Return(world.tasks.process(target).group.into()),
        None => fail_with(libc::ESRCH),
    }
}

/// Emulates `getsid`.
pub(super) fn getsid(world: &mut World, call: &Syscall) -> SyscallAction {
    match find_target(world, call) {
        Some(target) => SyscallAction::Return(world.tasks.process(target).session.into()),
        None => fail_with(libc::ESRCH),
    }
}

/// Emulates `setsid`.
pub(super) fn setsid(world: &mut World, call: &Syscall) -> SyscallAction {
    let caller = world.thread(call.thread).process;
    let pid = world.tasks.virtual_pid(caller);
    if world.tasks.process(caller).group == pid {
        return fail_with(libc::EPERM);
    }

    world.tasks.start_session(caller);
    SyscallAction::Return(pid.into())
}

/// Finds the process in the first argument, where 0 stands for the caller.
fn find_target(world: &World, call: &Syscall) -> Option<ProcessId> {
    match call.int_arg(0) {
        0 => Some(world.thread(call.thread).process),
        pid => find_process(world, call, pid),
    }
}

/// Finds a process of the caller's node by virtual id. Zombies are included.
pub(super) fn find_process(world: &World, call: &Syscall, pid: i32) -> Option<ProcessId> {
    let node = world.node_index(call.thread);
    let real = world.tasks.ids().resolve_in_node(node, pid)?;
    world.tasks.find_process_by_tid(real)
}

/// Emulates `setpgid`.
pub(super) fn setpgid(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(target) = find_target(world, call) else {
        return fail_with(libc::ESRCH);
    };

    let caller = world.thread(call.thread).process;
    let process = world.tasks.process(target);
    let pid = world.tasks.virtual_pid(target);
    let group = match call.int_arg(1) {
        0 => pid,
        group => group,
    };

    let session = world.tasks.process(caller).session;
    let is_member = |other: &Process| other.group == group && other.session == session;
    let is_joinable = group == pid || world.tasks.processes().values().any(is_member);
    if group < 0 {
        fail_with(libc::EINVAL)
    } else if target != caller && process.parent != Some(caller) {
        fail_with(libc::ESRCH)
    } else if process.session == pid || process.session != session || !is_joinable {
        fail_with(libc::EPERM)
    } else {
        world.tasks.process_mut(target).group = group;
        SyscallAction::Return(0)
    }
}
