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
    if call.int_arg(2) & libc::MS_SYNC == 0 {
        return None;
    }
    let maps = world
        .failures
        .check_resources(procfs::read_text(call.memory.0, "maps"))?;
    let (from, to) = (call.args[0], call.args[0].saturating_add(call.args[1]));
    let to_target = |line: &str| {
        let fields = Vec::from_iter(line.splitn(4, ' '));
        let (start, end) = fields[0]
            .split_once('-')
            .filter(|_| fields[1].ends_with('s'))?;
        let [start, end, offset] =
            [start, end, fields[2]].map(|it| u64::from_str_radix(it, 16).unwrap_or(0));
        let part = Some(from.max(start)..to.min(end)).filter(|it| !it.is_empty())?;
        let path = Path::new(&line[line.find('/')?..]);
        Some(SyncTarget {
            path: path_on_disk(world, call, path)?,
            // The mapping may have been made through a link that has since been removed.
            scope: path
                .metadata()
                .map_or(SyncScope::AllFiles, |it| SyncScope::File(it.ino())),
            range: part.start - start + offset..part.end - start + offset,
        })
    };
    let targets = Vec::from_iter(maps.lines().filter_map(to_target));
    if targets.len() > MAX_MSYNC_TARGETS {
        return Some(vec![SyncTarget::whole_disk()]);
    }
    Some(targets)
}

/// Starts a sync, and blocks the thread until it completes. Signals do not interrupt the wait.
fn sync(world: &mut World, call: &Syscall, targets: Vec<SyncTarget>) -> SyscallAction {
    let (node, now_ns) = (
        world.node_index(call.thread),
        world.thread_process(call.thread).event_time_ns(),
    );
    let mut end_ns = None;
    for SyncTarget { scope, range, path } in targets {
        // `sync` has no way to report an error.
        let errno =
            |mode| (mode == DiskMode::Sync && call.number != libc::SYS_sync).then_some(libc::EIO);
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
        end_ns = end_ns.max(Some(disk.begin_sync(scope, now_ns + delay_ns.unwrap_or(0))));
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
        let path = path_on_disk(world, call, &fs::read_link(&link).ok()?)?;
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
    (!relative.starts_with(NODE_SHM_DIR) && !is_hidden).then(|| relative.to_owned())
}
