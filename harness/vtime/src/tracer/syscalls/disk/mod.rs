//! Observes the system calls that change files or make them durable, if disks are simulated.
//!
//! Syncs are emulated. All other calls are recorded on entry and then handled as usual.

mod contents;
mod names;

use std::fs::{self, Metadata};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use hardware::DiskMode;

use super::{Syscall, SyscallAction, fail_with};
use crate::aliases::HIDDEN_PREFIX;
use crate::model::disk::SyncScope;
use crate::model::files::NODE_SHM_DIR;
use crate::sys::procfs;
use crate::tracer::World;
use crate::tracer::disk::{BlindSpot, WHOLE_FILE};
use crate::tracer::mappings::Mapping;
use crate::tracer::state::WaitReason;
pub(super) use contents::ContentChange;
pub(super) use names::NameChange;

/// An `msync` of more mappings than this syncs the whole disk, which reads each file only once.
const MAX_MSYNC_TARGETS: usize = 16;

/// The effect of a system call on a simulated disk.
#[derive(Clone, Copy)]
pub(super) enum DiskEffect {
    /// Changes a file or directory by its path.
    Name(NameChange),
    /// Changes a file through a descriptor.
    Contents(ContentChange),
    /// Syncs the descriptor in the first argument.
    SyncFile,
    /// Syncs the files that are mapped in a range of memory.
    SyncMappings,
    /// Syncs the whole disk.
    SyncAll,
    /// Starts writes that the tracer cannot see.
    AsyncIo,
}

/// Records the call's effect on the node's disk. Returns `None` if the call's handler must decide
/// on the action.
pub(super) fn observe(
    world: &mut World,
    call: &Syscall,
    effect: DiskEffect,
) -> Option<SyscallAction> {
    if !world.settings.simulates_disks || call.is_retry {
        return None;
    }

    let targets = match effect {
        DiskEffect::Name(change) => {
            names::observe(world, call, change);
            return None;
        }
        DiskEffect::Contents(change) => return contents::observe(world, call, change),
        DiskEffect::AsyncIo => {
            let node = world.node_index(call.thread);
            world.disk(node).record_blind_spot(BlindSpot::AsyncIo);
            return Some(SyscallAction::PassThrough);
        }
        DiskEffect::SyncFile => match OpenFile::find(world, call, call.int_arg(0)) {
            Some(file) => vec![file.into_sync_target()],
            None => Vec::new(),
        },
        DiskEffect::SyncMappings => msync_targets(world, call).unwrap_or_default(),
        DiskEffect::SyncAll => vec![SyncTarget::whole_disk()],
    };

    let action = sync(world, call, targets);
    if let SyscallAction::Block(..) = action {
        world.set_result(call.thread, 0);
    }
    Some(action)
}

/// The data that a call makes durable.
struct SyncTarget {
    scope: SyncScope,
    /// The bytes of a mapped file.
    range: Range<u64>,
    /// The path relative to the disk.
    path: PathBuf,
}

impl SyncTarget {
    fn whole_disk() -> Self {
        Self {
            scope: SyncScope::AllFiles,
            range: WHOLE_FILE,
            path: ".".into(),
        }
    }
}

/// Returns the parts of files on the node's disk that an `msync` makes durable, if it waits.
fn msync_targets(world: &World, call: &Syscall) -> Option<Vec<SyncTarget>> {
    let [address, length, flags, ..] = call.args;
    if flags as i32 & libc::MS_SYNC == 0 {
        return None;
    }

    let maps = world
        .failures
        .check_resources(procfs::read_text(call.tid(), "maps"))?;
    let addresses = address..address.saturating_add(length);
    let targets: Vec<_> = maps
        .lines()
        .filter_map(Mapping::parse)
        .filter_map(|mapping| mapped_target(world, call, &mapping, &addresses))
        .collect();

    if targets.len() > MAX_MSYNC_TARGETS {
        return Some(vec![SyncTarget::whole_disk()]);
    }
    Some(targets)
}

/// Returns the part of a file on the node's disk that a shared mapping has at `addresses`.
fn mapped_target(
    world: &World,
    call: &Syscall,
    mapping: &Mapping<'_>,
    addresses: &Range<u64>,
) -> Option<SyncTarget> {
    let start = addresses.start.max(mapping.start);
    let end = addresses.end.min(mapping.end);
    if !mapping.is_shared() || start >= end {
        return None;
    }

    let absolute = mapping.path()?;
    let path = path_on_disk(world, call, absolute)?;
    let scope = match absolute.metadata() {
        Ok(metadata) => SyncScope::File(metadata.ino()),
        // The mapping may have been made through a link that has since been removed.
        Err(_) => SyncScope::AllFiles,
    };

    let to_file_offset = |address| address - mapping.start + mapping.offset;
    let range = to_file_offset(start)..to_file_offset(end);
    Some(SyncTarget { scope, range, path })
}

/// Starts a sync, and blocks the thread until it completes. Signals do not interrupt the wait.
fn sync(world: &mut World, call: &Syscall, targets: Vec<SyncTarget>) -> SyscallAction {
    let node = world.node_index(call.thread);
    let now_ns = world.thread_process(call.thread).event_time_ns();
    // `sync` has no way to report an error.
    let can_fail = call.number != libc::SYS_sync;

    let mut end_ns = None;
    for SyncTarget { scope, range, path } in targets {
        let errno = |mode| (can_fail && mode == DiskMode::Sync).then_some(libc::EIO);
        if let Some(errno) = world.disks.hit_fault(node, &path, errno) {
            return fail_with(errno);
        }
        let delay_ns = world.disks.hit_fault(node, &path, |mode| match mode {
            DiskMode::Slow(ms) => Some(ms * 1_000_000),
            DiskMode::Flip
            | DiskMode::Truncate
            | DiskMode::Write
            | DiskMode::Sync
            | DiskMode::Full => None,
        });
        let disk = world.disk(node);
        disk.record_stores(scope, range);
        let synced_ns = disk.begin_sync(scope, now_ns + delay_ns.unwrap_or(0));
        end_ns = end_ns.max(Some(synced_ns));
    }

    let Some(end_ns) = end_ns else {
        return SyscallAction::Return(0);
    };
    world.disks.record_sync(node, end_ns);
    SyscallAction::Block(WaitReason::Disk, Some(end_ns))
}

/// A file or directory on the node's disk that a tracee has open.
struct OpenFile {
    /// The descriptor's link in `/proc`.
    link: PathBuf,
    /// The path relative to the disk.
    path: PathBuf,
    metadata: Metadata,
}

impl OpenFile {
    fn into_sync_target(self) -> SyncTarget {
        SyncTarget {
            scope: SyncScope::File(self.metadata.ino()),
            range: WHOLE_FILE,
            path: self.path,
        }
    }

    fn find(world: &World, call: &Syscall, fd: i32) -> Option<Self> {
        let link = call.fd_link(fd);
        let absolute = fs::read_link(&link).ok()?;
        let path = path_on_disk(world, call, &absolute)?;
        let metadata = fs::metadata(&link).ok()?;
        Some(Self {
            link,
            path,
            metadata,
        })
    }
}

/// Converts a canonical path to a path relative to the node's disk.
fn path_on_disk(world: &World, call: &Syscall, path: &Path) -> Option<PathBuf> {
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
