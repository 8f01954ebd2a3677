//! Observes the system calls that change files or make them durable, if disks are simulated.
//!
//! Syncs are emulated. All other calls are recorded on entry, and the kernel executes them unless a
//! fault makes them fail.

mod contents;
mod names;
mod sync;
mod write_calls;

use std::fs;
use std::path::{Path, PathBuf};

use super::{Syscall, SyscallAction};
use crate::aliases::HIDDEN_PREFIX;
use crate::command::TimeNs;
use crate::model::files::NODE_SHM_DIR;
use crate::tracer::World;
use crate::tracer::disk::OpenFile;
use crate::tracer::state::{Fixups, WaitReason};
pub(super) use names::NameChange;
pub(super) use sync::{SyncCall, msync};
pub(super) use write_calls::WriteCall;

/// The effect of a system call on a simulated disk.
#[derive(Clone, Copy)]
pub(super) enum DiskEffect {
    /// Changes a file or directory by its path.
    Name(NameChange),
    Write(WriteCall),
    Truncate,
    Allocate,
    Map,
    Advise,
    Sync(SyncCall),
}

/// The decision of a disk about a call.
#[derive(Clone, Copy, Default)]
pub(super) struct Outcome {
    /// The arguments with which the kernel executes the call. Without any, the call returns 0.
    pub(super) args: Option<[u64; 6]>,
    /// The error that replaces the result.
    pub(super) errno: Option<i32>,
    /// The time until which the caller waits for the disk. Signals do not interrupt that.
    pub(super) end_ns: Option<TimeNs>,
}

impl Outcome {
    fn failure(errno: i32) -> Self {
        Self {
            errno: Some(errno),
            ..Self::default()
        }
    }

    pub(super) fn into_action(self, world: &mut World, call: &Syscall) -> SyscallAction {
        let result = self.errno.map(|errno| -i64::from(errno));
        if let Some(args) = self.args {
            let fixups = Fixups {
                result,
                disk_wait_ns: self.end_ns,
                ..Fixups::default()
            };
            return call.pass_with_args(world, args, fixups);
        }
        if self.end_ns.is_none() {
            return SyscallAction::Return(result.unwrap_or(0));
        }
        world.set_result(call.thread, result.unwrap_or(0));
        SyscallAction::Block(WaitReason::Disk, self.end_ns)
    }
}

/// Records the call's effect on the node's disk. Returns `None` if the call is handled as usual.
pub(super) fn observe(world: &mut World, call: &Syscall, effect: DiskEffect) -> Option<Outcome> {
    if world.settings.disks.is_none() || call.is_retry {
        return None;
    }
    match effect {
        DiskEffect::Name(change) => {
            notice_closed_files(world, call);
            names::observe(world, call, change)
        }
        DiskEffect::Write(write) => contents::write(world, call, write),
        DiskEffect::Truncate => contents::truncate(world, call),
        DiskEffect::Allocate => contents::allocate(world, call),
        DiskEffect::Map => contents::map(world, call),
        DiskEffect::Advise => contents::advise(world, call),
        DiskEffect::Sync(sync) => sync::observe(world, call, sync),
    }
}

/// Forgets the descriptors that have been closed, before `open` can reuse their numbers.
fn notice_closed_files(world: &mut World, call: &Syscall) {
    let node = world.node_index(call.thread);
    let process = world.thread(call.thread).process;
    world.disk(node).notice_closed_files();
    world.disks.retain_deferred_errors(node, |descriptor| {
        descriptor.process != process || call.fd_link(descriptor.fd).is_symlink()
    });
}

/// Records that a program has asked whether a file exists.
pub(super) fn record_lookup(world: &mut World, call: &Syscall) {
    if world.settings.disks.is_some()
        && let Some(absolute) = call.absolute_path()
        && let Some(path) = path_on_disk(world, call, &absolute)
    {
        world
            .disk(world.node_index(call.thread))
            .record_lookup(path);
    }
}

/// Returns the file or directory of a descriptor, if it is on the node's disk.
fn find_file(world: &World, call: &Syscall, fd: i32) -> Option<OpenFile> {
    let link = call.fd_link(fd);
    let mut path = path_on_disk(world, call, &fs::read_link(&link).ok()?)?;
    let metadata = fs::metadata(&link).ok()?;
    // The name of an `O_TMPFILE` is its inode number, which varies between runs.
    if path.as_os_str().as_encoded_bytes().ends_with(b" (deleted)") {
        path.set_file_name("(deleted)");
    }
    Some(OpenFile {
        link,
        path,
        metadata,
    })
}

/// Converts a canonical path to a path relative to the node's disk.
pub(super) fn path_on_disk(world: &World, call: &Syscall, path: &Path) -> Option<PathBuf> {
    let node = &world.nodes[world.node_index(call.thread)];
    let relative = path.strip_prefix(&node.directory).ok()?;
    let is_hidden = relative
        .as_os_str()
        .as_encoded_bytes()
        .starts_with(HIDDEN_PREFIX.as_bytes());
    if is_hidden || relative.starts_with(NODE_SHM_DIR) {
        return None;
    }
    Some(relative.to_owned())
}
