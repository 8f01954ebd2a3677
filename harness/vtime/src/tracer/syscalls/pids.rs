//! Virtual process and thread IDs. Tracees see small, deterministic numbers.

use super::{Syscall, SyscallAction, fail_with};
use crate::tracer::World;
use crate::tracer::state::{Fixups, Process};

/// The parent PID reported for a process that has no traced parent.
const INIT_PID: i32 = 1;

/// Emulates `getpid`.
pub(super) fn getpid(world: &mut World, call: &Syscall) -> SyscallAction {
    let process = world.thread(call.thread).process;
    SyscallAction::Return(world.tasks.virtual_pid(process).into())
}

/// Emulates `getppid`.
pub(super) fn getppid(world: &mut World, call: &Syscall) -> SyscallAction {
    let process = world.thread_process(call.thread);
    SyscallAction::Return(parent_pid(world, process).into())
}

/// Emulates `gettid`.
pub(super) fn gettid(world: &mut World, call: &Syscall) -> SyscallAction {
    SyscallAction::Return(virtual_tid(world, call))
}

/// Handles `set_tid_address`, which returns the thread's ID.
pub(super) fn set_tid_address(world: &mut World, call: &Syscall) -> SyscallAction {
    world.thread_mut(call.thread).clear_child_tid = call.args[0];
    SyscallAction::PassWithFixups(Fixups {
        result: Some(virtual_tid(world, call)),
        ..Fixups::default()
    })
}

/// Handles a call whose first argument is a process or thread ID.
pub(super) fn translate_first_arg(world: &mut World, call: &Syscall) -> SyscallAction {
    translate_pid_arg(world, call, 0)
}

/// Handles a call whose second argument is a process or thread ID.
pub(super) fn translate_second_arg(world: &mut World, call: &Syscall) -> SyscallAction {
    translate_pid_arg(world, call, 1)
}

fn virtual_tid(world: &World, call: &Syscall) -> i64 {
    let real = call.tid();
    world.tasks.ids().to_virtual(real).unwrap_or(real).into()
}

/// Returns the virtual PID of the process's parent.
pub(super) fn parent_pid(world: &World, process: &Process) -> i32 {
    match process.parent {
        Some(parent) if world.tasks.processes().contains_key(&parent) => {
            world.tasks.virtual_pid(parent)
        }
        _ => INIT_PID,
    }
}

/// Translates the virtual ID in argument `index` to the kernel's ID in the tracee's PID namespace,
/// and passes the call to the kernel.
fn translate_pid_arg(world: &World, call: &Syscall, index: usize) -> SyscallAction {
    let virtual_id = call.int_arg(index);
    if virtual_id <= 0 {
        return SyscallAction::PassThrough;
    }

    let node = world.node_index(call.thread);
    let Some(real) = world.tasks.ids().resolve_in_node(node, virtual_id) else {
        return fail_with(libc::ESRCH);
    };
    let mut args = call.args;
    args[index] = world.tasks.ids().to_namespace_id(real) as u64;
    call.pass_with_args(world, args, Fixups::default())
}
