//! User and group IDs. Every program sees itself as `nobody`, whoever runs it.

use super::{Syscall, SyscallAction, fail_with};
use crate::model::paths::contents::USER_ID;
use crate::tracer::World;
use crate::tracer::state::Fixups;

/// Emulates `getuid` and the other calls that return one ID.
pub(super) fn getuid(_world: &mut World, _call: &Syscall) -> SyscallAction {
    SyscallAction::Return(USER_ID.into())
}

/// Emulates `getresuid` and `getresgid`.
pub(super) fn getresuid(_world: &mut World, call: &Syscall) -> SyscallAction {
    for &address in &call.args[..3] {
        if !call.memory.write(address, &USER_ID.to_le_bytes()) {
            return fail_with(libc::EFAULT);
        }
    }
    SyscallAction::Return(0)
}

/// Emulates `setuid` and `setgid`.
pub(super) fn setuid(_world: &mut World, call: &Syscall) -> SyscallAction {
    set_ids(&call.args[..1])
}

/// Emulates `setreuid` and `setregid`.
pub(super) fn setreuid(_world: &mut World, call: &Syscall) -> SyscallAction {
    set_ids(&call.args[..2])
}

/// Emulates `setresuid` and `setresgid`.
pub(super) fn setresuid(_world: &mut World, call: &Syscall) -> SyscallAction {
    set_ids(&call.args[..3])
}

/// Handles `chown`, `lchown` and `fchown`.
pub(super) fn chown(world: &mut World, call: &Syscall) -> SyscallAction {
    set_owner(world, call, 1)
}

/// Handles `fchownat`.
pub(super) fn fchownat(world: &mut World, call: &Syscall) -> SyscallAction {
    set_owner(world, call, 2)
}

fn set_ids(ids: &[u64]) -> SyscallAction {
    if are_unchanged(ids) {
        SyscallAction::Return(0)
    } else {
        fail_with(libc::EPERM)
    }
}

/// Handles a call that has a user ID in argument `index`, followed by a group ID.
fn set_owner(world: &World, call: &Syscall, index: usize) -> SyscallAction {
    let mut args = call.args;
    let ids = &mut args[index..index + 2];
    if !are_unchanged(ids) {
        return fail_with(libc::EPERM);
    }

    // The kernel checks that the file exists, and keeps its owner.
    ids.fill(u64::MAX);
    call.pass_with_args(world, args, Fixups::default())
}

/// Returns whether each ID is the fixed one, or -1 for no change.
fn are_unchanged(ids: &[u64]) -> bool {
    ids.iter()
        .all(|&id| matches!(id as u32, USER_ID | u32::MAX))
}
