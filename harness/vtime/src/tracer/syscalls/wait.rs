//! Handles `wait4` and `waitid`, which wait for child processes to exit.

use super::{Syscall, SyscallAction, clocks, fail_with};
use crate::tracer::World;
use crate::tracer::state::{Fixups, ProcessId, WaitReason};

/// The offset of `si_pid` in `siginfo_t`.
const SI_PID_OFFSET: u64 = 16;

/// The size of the fields of `siginfo_t` that are cleared if no child has exited, up to `si_uid`.
const CLEARED_INFO_BYTES: usize = 24;

/// Reaps a matching child that has exited. Otherwise blocks the thread, unless `WNOHANG` is set or
/// no child matches.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(selector) = ChildSelector::from_syscall(world, call) else {
        return SyscallAction::PassThrough;
    };

    let parent = world.thread(call.thread).process;
    if let Some(child) = find_exited_child(world, parent, selector) {
        return reap(world, call, child);
    }

    let has_no_children = matching_children(world, parent, selector).next().is_none();
    let options = if call.number == libc::SYS_wait4 {
        call.int_arg(2)
    } else {
        call.int_arg(3)
    };
    if has_no_children {
        fail_with(libc::ECHILD)
    } else if options & libc::WNOHANG != 0 {
        world.charge_empty_poll(call.thread);
        let info = call.args[2];
        if call.number == libc::SYS_waitid && info != 0 {
            call.memory.write(info, &[0; CLEARED_INFO_BYTES]);
        }
        SyscallAction::Return(0)
    } else {
        SyscallAction::Block(WaitReason::Child, None)
    }
}

/// The children that a wait call selects.
#[derive(Debug, Clone, Copy)]
enum ChildSelector {
    Any,
    /// The child with this virtual PID.
    Pid(i32),
    /// Any child in this process group.
    Group(i32),
}

impl ChildSelector {
    fn from_syscall(world: &World, call: &Syscall) -> Option<Self> {
        let group = |id| match id {
            0 => Self::Group(world.thread_process(call.thread).group),
            id => Self::Group(id),
        };
        if call.number == libc::SYS_wait4 {
            return Some(match call.int_arg(0) {
                id if id > 0 => Self::Pid(id),
                -1 => Self::Any,
                id => group(id.wrapping_neg()),
            });
        }

        let [id_type, id, ..] = call.int_args();
        match id_type.cast_unsigned() {
            libc::P_ALL => Some(Self::Any),
            libc::P_PGID => Some(group(id)),
            libc::P_PID => Some(Self::Pid(id)),
            libc::P_PIDFD => {
                let real = pidfd_to_pid(call, id)?;
                Some(Self::Pid(world.tasks.ids().to_virtual(real)?))
            }
            _ => None,
        }
    }
}

/// Returns the real PID of the process that a pidfd refers to.
pub(super) fn pidfd_to_pid(call: &Syscall, fd: i32) -> Option<i32> {
    let info = std::fs::read_to_string(format!("/proc/{}/fdinfo/{fd}", call.tid())).ok()?;
    let id = info.lines().find_map(|line| line.strip_prefix("Pid:"))?;
    id.trim().parse().ok().filter(|id| *id > 0)
}

/// Returns whether the thread's wait for a child can complete.
pub(super) fn is_ready(world: &World, call: &Syscall) -> bool {
    let parent = world.thread(call.thread).process;
    let Some(selector) = ChildSelector::from_syscall(world, call) else {
        return true;
    };

    let has_no_children = matching_children(world, parent, selector).next().is_none();
    has_no_children || find_exited_child(world, parent, selector).is_some()
}

fn find_exited_child(
    world: &World,
    parent: ProcessId,
    selector: ChildSelector,
) -> Option<ProcessId> {
    matching_children(world, parent, selector).find(|id| !world.tasks.is_alive(*id))
}

/// Returns the children that a wait applies to, zombies included.
fn matching_children(
    world: &World,
    parent: ProcessId,
    selector: ChildSelector,
) -> impl Iterator<Item = ProcessId> {
    world
        .tasks
        .processes()
        .iter()
        .filter(move |(_, process)| process.parent == Some(parent))
        .filter(move |(id, process)| match selector {
            ChildSelector::Any => true,
            ChildSelector::Pid(pid) => world.tasks.virtual_pid(**id) == pid,
            ChildSelector::Group(group) => process.group == group,
        })
        .map(|(id, _)| *id)
}

/// Passes the call to the kernel, with the child's virtual PID replaced by the kernel's, to collect
/// its exit status.
fn reap(world: &mut World, call: &Syscall, child: ProcessId) -> SyscallAction {
    let real_pid = world.tasks.process(child).tid;
    let virtual_pid = world.tasks.ids().to_virtual(real_pid).unwrap_or(real_pid);
    let namespace_pid = world.tasks.ids().to_namespace_id(real_pid) as u64;
    let is_waitid = call.number == libc::SYS_waitid;

    let mut args = call.args;
    let mut fixups = Fixups::default();
    if is_waitid {
        args[0] = u64::from(libc::P_PID);
        args[1] = namespace_pid;
        let info = call.args[2];
        if info != 0 {
            fixups.memory = Some((info.wrapping_add(SI_PID_OFFSET), virtual_pid));
        }
    } else {
        args[0] = namespace_pid;
        fixups.result = Some(i64::from(virtual_pid));
    }

    // Real resource usage is nondeterministic, so report virtual CPU time instead.
    let rusage_index = if is_waitid { 4 } else { 3 };
    args[rusage_index] = 0;
    let cpu_ns = world.tasks.process(child).cpu_ns;
    if call.args[rusage_index] != 0 {
        clocks::write_rusage(call, call.args[rusage_index], cpu_ns);
    }

    let is_nowait = is_waitid && call.int_arg(3) & libc::WNOWAIT != 0;
    if !is_nowait {
        world.tasks.remove_process(child);
    }
    call.pass_with_args(world, args, fixups)
}
