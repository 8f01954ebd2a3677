//! Emulates process groups and sessions (setpgid(2), setsid(2)). The kernel never sees these calls.

use super::{Syscall, SyscallAction, fail_with};
use crate::arch::legacy;
use crate::tracer::World;
use crate::tracer::state::ProcessId;

/// Emulates `getpgrp`, `getpgid`, `setpgid`, `getsid` and `setsid`.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let caller = world.thread(call.thread).process;
    let pid = match call.number {
        legacy::SYS_getpgrp | libc::SYS_setsid => 0,
        _ => call.int_arg(0),
    };
    let Some(target) = (pid == 0)
        .then_some(caller)
        .or_else(|| find_process(world, call, pid))
    else {
        return fail_with(libc::ESRCH);
    };
    let (process, pid) = (&world.processes[&target], world.virtual_pid(target));
    match call.number {
        libc::SYS_getsid => SyscallAction::Return(process.session.into()),
        libc::SYS_setpgid => setpgid(world, caller, target, call.int_arg(1)),
        libc::SYS_setsid if process.group == pid => fail_with(libc::EPERM),
        libc::SYS_setsid => {
            world.start_session(caller);
            SyscallAction::Return(pid.into())
        }
        _ => SyscallAction::Return(process.group.into()),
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

fn setpgid(world: &mut World, caller: ProcessId, target: ProcessId, group: i32) -> SyscallAction {
    let (process, pid) = (&world.processes[&target], world.virtual_pid(target));
    let group = if group == 0 { pid } else { group };
    let session = world.processes[&caller].session;
    let mut all = world.processes.values();
    let is_joinable = group == pid || all.any(|p| (p.group, p.session) == (group, session));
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
