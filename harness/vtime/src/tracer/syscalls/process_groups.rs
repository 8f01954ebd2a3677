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
        Some(target) => SyscallAction::Return(world.processes[&target].group.into()),
        None => fail_with(libc::ESRCH),
    }
}

/// Emulates `getsid`.
pub(super) fn getsid(world: &mut World, call: &Syscall) -> SyscallAction {
    match find_target(world, call) {
        Some(target) => SyscallAction::Return(world.processes[&target].session.into()),
        None => fail_with(libc::ESRCH),
    }
}

/// Emulates `setsid`.
pub(super) fn setsid(world: &mut World, call: &Syscall) -> SyscallAction {
    let caller = world.thread(call.thread).process;
    let pid = world.virtual_pid(caller);
    if world.processes[&caller].group == pid {
        return fail_with(libc::EPERM);
    }

    world.start_session(caller);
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
    let real = world
        .ids
        .resolve_in_node(world.node_index(call.thread), pid)?;
    let found = world.processes.iter().find(|(_, p)| p.tid == real);
    found.map(|(id, _)| *id)
}

/// Emulates `setpgid`.
pub(super) fn setpgid(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(target) = find_target(world, call) else {
        return fail_with(libc::ESRCH);
    };
    let caller = world.thread(call.thread).process;
    let process = &world.processes[&target];
    let pid = world.virtual_pid(target);
    let group = match call.int_arg(1) {
        0 => pid,
        group => group,
    };

    let session = world.processes[&caller].session;
    let is_member = |other: &Process| other.group == group && other.session == session;
    let is_joinable = group == pid || world.processes.values().any(is_member);
    if group < 0 {
        fail_with(libc::EINVAL)
    } else if target != caller && process.parent != Some(caller) {
        fail_with(libc::ESRCH)
    } else if process.session == pid || process.session != session || !is_joinable {
        fail_with(libc::EPERM)
    } else {
        world.process_mut(target).group = group;
        SyscallAction::Return(0)
    }
}

impl World {
    /// Returns the PID of a process as tracees see it.
    pub(crate) fn virtual_pid(&self, id: ProcessId) -> i32 {
        let real = self.processes[&id].tid;
        self.ids.to_virtual(real).unwrap_or(real)
    }

    /// Makes a process the leader of a new session and a new process group.
    pub(crate) fn start_session(&mut self, id: ProcessId) {
        let pid = self.virtual_pid(id);
        let process = self.process_mut(id);
        (process.group, process.session) = (pid, pid);
    }
}
