//! Virtual process and thread IDs. Tracees see small, deterministic numbers.

use super::{Syscall, SyscallAction, fail_with};
use crate::tracer::World;
use crate::tracer::state::{Fixups, Process};

/// The parent PID reported for a process that has no traced parent.
const INIT_PID: i32 = 1;

/// Handles system calls that return or take a process or thread ID.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let to_virtual = |real| i64::from(world.ids.to_virtual(real).unwrap_or(real));
    let process = world.thread_process(call.thread);
    match call.number {
        libc::SYS_getpid => SyscallAction::Return(to_virtual(process.tid)),
        libc::SYS_gettid => SyscallAction::Return(to_virtual(call.memory.0)),
        libc::SYS_getppid => SyscallAction::Return(i64::from(parent_pid(world, process))),
        libc::SYS_set_tid_address => {
            let result = Some(to_virtual(call.memory.0));
            world.thread_mut(call.thread).clear_child_tid = call.args[0];
            SyscallAction::PassWithFixups(Fixups {
                result,
                ..Fixups::default()
            })
        }
        libc::SYS_getpriority | libc::SYS_setpriority => translate_pid_arg(world, call, 1),
        _ => translate_pid_arg(world, call, 0),
    }
}

/// Returns the virtual PID of the process's parent.
pub(super) fn parent_pid(world: &World, process: &Process) -> i32 {
    let parent = process.parent.and_then(|id| world.processes.get(&id));
    parent.map_or(INIT_PID, |p| world.ids.to_virtual(p.tid).unwrap_or(p.tid))
}

/// Translates the virtual ID in argument `index` to the kernel's ID in the tracee's PID namespace,
/// and passes the call to the kernel.
fn translate_pid_arg(world: &World, call: &Syscall, index: usize) -> SyscallAction {
    let virtual_id = call.int_arg(index);
    if virtual_id <= 0 {
        return SyscallAction::PassThrough;
    }
    let Some(real) = world
        .ids
        .resolve_in_node(world.node_index(call.thread), virtual_id)
    else {
        return fail_with(libc::ESRCH);
    };
    let mut args = call.args;
    args[index] = world.ids.to_namespace_id(real) as u64;
    call.pass_with_args(world, args, Fixups::default())
}
