//! Notices a call that fails because its user has used up a quota.
//!
//! Other programs of that user count too, also in other namespaces. Such a failure therefore says
//! nothing about the caller.

use super::{Syscall, SyscallAction, fail_with};
use crate::failure::HostFault;
use crate::tracer::World;

/// Handles `inotify_init` and `inotify_init1`.
pub(super) fn inotify_init(world: &mut World, call: &Syscall) -> SyscallAction {
    let quota = "the sysctl fs.inotify.max_user_instances";
    execute(world, call, libc::EMFILE, quota)
}

/// Handles `mq_open`.
pub(super) fn mq_open(world: &mut World, call: &Syscall) -> SyscallAction {
    execute(world, call, libc::EMFILE, "`ulimit -q`")
}

/// Executes `call`, and records a failure of the machine if it fails with the `errno` that stands
/// for `quota`.
pub(super) fn execute(
    world: &mut World,
    call: &Syscall,
    errno: i32,
    quota: &'static str,
) -> SyscallAction {
    let Some(result) = world.inject(call.thread, call.number, call.args) else {
        return fail_with(libc::EIO);
    };

    // `EMFILE` can also stand for the limit of the process, which is its own business.
    if result == -i64::from(errno) && (errno != libc::EMFILE || has_free_descriptor(world, call)) {
        world.failures.record(HostFault::UserQuota(quota));
    }
    SyscallAction::Return(result)
}

fn has_free_descriptor(world: &mut World, call: &Syscall) -> bool {
    let Some(fd @ 0..) = world.inject(call.thread, libc::SYS_eventfd2, [0; 6]) else {
        return false;
    };
    world.inject(call.thread, libc::SYS_close, [fd as u64, 0, 0, 0, 0, 0]);
    true
}
