//! Private keys and IDs for System V shared memory, semaphores and message queues.
//!
//! Every object is created without a key, and a node can name only its own. This isolates the nodes
//! even where the sandbox cannot create an IPC namespace.

use std::io;

use libc::{IPC_CREAT, IPC_EXCL, IPC_PRIVATE, SYS_msgctl, SYS_semctl, SYS_shmctl};

use super::{Syscall, SyscallAction, fail_with};
use crate::tracer::World;
use crate::tracer::state::IpcObject;

/// The maximum number of objects of one node. The host allows 4,096 segments by default.
const MAX_OBJECTS: usize = 512;

/// Handles `shmget`.
pub(super) fn shmget(world: &mut World, call: &Syscall) -> SyscallAction {
    get(world, call, SYS_shmctl, call.int_arg(2))
}

/// Handles `semget`.
pub(super) fn semget(world: &mut World, call: &Syscall) -> SyscallAction {
    get(world, call, SYS_semctl, call.int_arg(2))
}

/// Handles `msgget`.
pub(super) fn msgget(world: &mut World, call: &Syscall) -> SyscallAction {
    get(world, call, SYS_msgctl, call.int_arg(1))
}

/// Finds or creates an object of the kind that `control_call` controls.
fn get(world: &mut World, call: &Syscall, control_call: i64, flags: i32) -> SyscallAction {
    let node = world.node_index(call.thread);
    let key = call.int_arg(0);
    let objects = &world.nodes[node].ipc_objects;
    if key != IPC_PRIVATE {
        let may_create = flags & IPC_CREAT != 0;
        let must_create = may_create && flags & IPC_EXCL != 0;
        let existing = objects
            .iter()
            .position(|object| object.control_call == control_call && object.key == Some(key));
        match existing {
            Some(_) if must_create => return fail_with(libc::EEXIST),
            Some(index) => return SyscallAction::Return(index as i64),
            None if !may_create => return fail_with(libc::ENOENT),
            None => {}
        }
    }

    let live_count = objects.iter().filter(|object| object.key.is_some()).count();
    if live_count >= MAX_OBJECTS {
        return fail_with(libc::ENOSPC);
    }

    let index = objects.len();
    let mut args = call.args;
    args[0] = IPC_PRIVATE as u64;
    match world.inject(call.thread, call.number, args) {
        Some(id @ 0..) => {
            world.nodes[node].ipc_objects.push(IpcObject {
                control_call,
                key: Some(key),
                id,
            });
            SyscallAction::Return(index as i64)
        }
        Some(error) => {
            // Without a namespace, any program on the host may have used up the kernel's objects.
            if error == -i64::from(libc::ENOSPC) && world.nodes[node].init.is_none() {
                let error = io::Error::from_raw_os_error(libc::ENOSPC);
                world.failures.check_resources::<()>(Err(error));
            }
            SyscallAction::Return(error)
        }
        None => fail_with(libc::EIO),
    }
}

/// Translates the ID of a shared memory segment.
pub(super) fn translate_segment(world: &World, call: &mut Syscall) {
    translate_id(world, call, SYS_shmctl);
}

/// Translates the ID of a semaphore set.
pub(super) fn translate_semaphores(world: &World, call: &mut Syscall) {
    translate_id(world, call, SYS_semctl);
}

/// Translates the ID of a message queue.
pub(super) fn translate_queue(world: &World, call: &mut Syscall) {
    translate_id(world, call, SYS_msgctl);
}

/// Replaces the ID of an object with the kernel's, or with an invalid one.
fn translate_id(world: &World, call: &mut Syscall, control_call: i64) {
    let objects = &world.nodes[world.node_index(call.thread)].ipc_objects;
    let real_id = match objects.get(call.int_arg(0) as usize) {
        Some(object) if object.control_call == control_call => object.id,
        _ => -1,
    };
    call.args[0] = real_id.cast_unsigned();
}

/// Handles `shmctl`, `semctl` and `msgctl`. Refuses the commands that list the host's objects.
pub(super) fn control(world: &mut World, call: &Syscall) -> SyscallAction {
    let node = world.node_index(call.thread);
    let id = i64::from(call.int_arg(0));
    let is_semaphore = call.number == SYS_semctl;
    let command = if is_semaphore {
        call.int_arg(2)
    } else {
        call.int_arg(1)
    };

    match command {
        libc::IPC_RMID => {
            for object in &mut world.nodes[node].ipc_objects {
                if object.control_call == call.number && object.id == id {
                    object.key = None;
                }
            }
        }
        libc::IPC_STAT => {}
        libc::GETPID..=libc::SETALL if is_semaphore => {}
        // Permissions have no effect, because there is only one user.
        libc::IPC_SET => return SyscallAction::Return(0),
        _ => return fail_with(libc::EINVAL),
    }
    SyscallAction::PassThrough
}
