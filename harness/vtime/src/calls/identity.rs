//! Virtual process and thread IDs. Tracees see small, deterministic numbers.

use super::{Answer, Call, error};
use crate::raw::trace::set_registers;
use crate::world::World;
use crate::world::table::{Amend, Process};

/// The parent PID reported for a process that has no traced parent.
const NOBODY: i32 = 1;

pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    let shown = |real| i64::from(world.ids.to_virtual(real).unwrap_or(real));
    let process = world.process_of(call.thread);
    match call.number {
        libc::SYS_getpid => Answer::Return(shown(process.tid)),
        libc::SYS_gettid => Answer::Return(shown(call.memory.0)),
        libc::SYS_getppid => Answer::Return(i64::from(parent(world, process))),
        libc::SYS_set_tid_address => {
            let result = Some(shown(call.memory.0));
            world.thread_mut(call.thread).clear_tid_at = call.args[0];
            Answer::PassAndAmend(Amend {
                result,
                ..Amend::default()
            })
        }
        libc::SYS_getpriority | libc::SYS_setpriority => translate(world, call, 1),
        _ => translate(world, call, 0),
    }
}

/// Returns the virtual PID of the process's parent.
pub(super) fn parent(world: &World, process: &Process) -> i32 {
    let parent = process.parent.and_then(|id| world.processes.get(&id));
    parent.map_or(NOBODY, |p| world.ids.to_virtual(p.tid).unwrap_or(p.tid))
}

/// Translates the virtual ID in argument `index` to the real ID and passes the call to the kernel.
fn translate(world: &World, call: &Call, index: usize) -> Answer {
    let given = call.int(index);
    if given <= 0 {
        return Answer::Pass;
    }
    let Some(real) = world.ids.meant_by(world.node_of(call.thread), given) else {
        return error(libc::ESRCH);
    };
    let mut registers = world.thread(call.thread).registers;
    registers.set_arg(index, world.ids.inner(real) as u64);
    set_registers(call.memory.0, &registers);
    let mut amend = Amend::default();
    amend.args[index] = Some(call.args[index]);
    Answer::PassAndAmend(amend)
}
