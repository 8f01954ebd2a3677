//! Emulates process groups and sessions (setpgid(2), setsid(2)). The kernel never sees these calls.

use super::{Answer, Call, error};
use crate::arch::legacy;
use crate::world::World;
use crate::world::table::ProcessId;

pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    let own = world.thread(call.thread).process;
    let pid = match call.number {
        legacy::SYS_getpgrp | libc::SYS_setsid => 0,
        _ => call.int(0),
    };
    let Some(target) = (pid == 0).then_some(own).or_else(|| find(world, call, pid)) else {
        return error(libc::ESRCH);
    };
    let (process, pid) = (&world.processes[&target], world.virtual_pid(target));
    match call.number {
        libc::SYS_getsid => Answer::Return(process.session.into()),
        libc::SYS_setpgid => setpgid(world, own, target, call.int(1)),
        libc::SYS_setsid if process.group == pid => error(libc::EPERM),
        libc::SYS_setsid => {
            world.start_session(own);
            Answer::Return(pid.into())
        }
        _ => Answer::Return(process.group.into()),
    }
}

/// Finds a process of the caller's node by virtual id. Zombies are included.
pub(super) fn find(world: &World, call: &Call, pid: i32) -> Option<ProcessId> {
    let real = world.ids.meant_by(world.node_of(call.thread), pid)?;
    let found = world.processes.iter().find(|(_, p)| p.tid == real);
    found.map(|(id, _)| *id)
}

fn setpgid(world: &mut World, own: ProcessId, target: ProcessId, group: i32) -> Answer {
    let (process, pid) = (&world.processes[&target], world.virtual_pid(target));
    let group = if group == 0 { pid } else { group };
    let session = world.processes[&own].session;
    let mut all = world.processes.values();
    let is_joinable = group == pid || all.any(|p| (p.group, p.session) == (group, session));
    if group < 0 {
        error(libc::EINVAL)
    } else if target != own && process.parent != Some(own) {
        error(libc::ESRCH)
    } else if process.session == pid || process.session != session || !is_joinable {
        error(libc::EPERM)
    } else {
        world.process_mut(target).group = group;
        Answer::Return(0)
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
