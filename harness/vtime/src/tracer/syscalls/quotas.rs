//! Notices a call that fails because its user has used up a quota, or has locked a shared file.
//!
//! Other programs of that user count too, also in other namespaces. Such a failure therefore says
//! nothing about the caller.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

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

/// Records a failure of the machine if `flock` has found a file locked although no node has
/// locked it. Runs can share only the files that they cannot write to.
pub(super) fn on_busy_lock(world: &mut World, call: &Syscall) {
    let get_flags = [call.args[0], libc::F_GETFL as u64, 0, 0, 0, 0];
    let flags = world.inject(call.thread, libc::SYS_fcntl, get_flags);
    let is_read_only = flags.is_some_and(|flags| flags as i32 & libc::O_ACCMODE == libc::O_RDONLY);
    if !is_read_only {
        return;
    }

    let identify = |path: PathBuf| path.metadata().ok().map(|file| (file.dev(), file.ino()));
    let tid = world.thread(call.thread).tid;
    let Some(wanted) = identify(format!("/proc/{tid}/fd/{}", call.int_arg(0)).into()) else {
        return;
    };
    let mut locked = (0..world.nodes.len()).flat_map(|node| world.locked_files(node));
    if !locked.any(|path| identify(path) == Some(wanted)) {
        world.failures.record(HostFault::ForeignLock);
    }
}

fn has_free_descriptor(world: &mut World, call: &Syscall) -> bool {
    let Some(fd @ 0..) = world.inject(call.thread, libc::SYS_eventfd2, [0; 6]) else {
        return false;
    };
    world.inject(call.thread, libc::SYS_close, [fd as u64, 0, 0, 0, 0, 0]);
    true
}
