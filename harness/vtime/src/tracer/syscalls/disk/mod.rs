//! Observes the system calls that change files or make them durable, if disks are simulated.
//!
//! Syncs are emulated. All other calls are recorded on entry and then handled as usual.

mod contents;
mod names;

use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::{Syscall, SyscallAction, filter};
use crate::model::disk::SyncScope;
use crate::model::files::NODE_SHM_DIR;
use crate::tracer::World;
use crate::tracer::disk::BlindSpot;
use crate::tracer::state::WaitReason;

/// The unit to which `msync` rounds up its length, on any architecture.
const MIN_PAGE_BYTES: u64 = 4096;

/// Records the call's effect on the node's disk. Returns `None` if another handler must decide on
/// the action.
pub(super) fn observe(world: &mut World, call: &Syscall) -> Option<SyscallAction> {
    if !world.settings.simulates_disks || call.is_retry {
        return None;
    }
    let scope = match call.number {
        libc::SYS_fsync | libc::SYS_fdatasync => OpenFile::find(world, call, call.int_arg(0))
            .map(|file| SyncScope::File(file.metadata.ino())),
        libc::SYS_msync => msync_scope(world, call),
        libc::SYS_io_submit => {
            let node = world.node_index(call.thread);
            world.disk(node).blind_spots.insert(BlindSpot::AsyncIo);
            return Some(SyscallAction::PassThrough);
        }
        libc::SYS_sync | libc::SYS_syncfs => Some(SyncScope::AllFiles),
        _ => {
            names::observe(world, call);
            return contents::observe(world, call)
                .or_else(|| (!has_handler(world, call)).then_some(SyscallAction::PassThrough));
        }
    };
    Some(scope.map_or(SyscallAction::Return(0), |scope| {
        world.set_result(call.thread, 0);
        wait_for_sync(world, call, scope)
    }))
}

/// Returns the file that an `msync` makes durable, if it waits and the file is on the node's disk.
fn msync_scope(world: &mut World, call: &Syscall) -> Option<SyncScope> {
    if call.int_arg(2) & libc::MS_SYNC == 0 {
        return None;
    }
    let maps = fs::read_to_string(format!("/proc/{}/maps", call.memory.0));
    let maps = world.check_resources(maps)?;
    let path = path_on_disk(world, call, find_mapped_file(&maps, call.args[0])?)?;
    let node = world.node_index(call.thread);
    // The mapping may have been made through a link that has since been removed.
    let Ok(metadata) = fs::metadata(world.nodes[node].directory.join(&path)) else {
        return Some(SyncScope::AllFiles);
    };
    if call.args[1].div_ceil(MIN_PAGE_BYTES) < metadata.len().div_ceil(MIN_PAGE_BYTES) {
        world
            .disk(node)
            .blind_spots
            .insert(BlindSpot::PartialMsync(path));
    }
    Some(SyncScope::File(metadata.ino()))
}

/// Returns the file that is mapped at `address`, given the contents of `/proc/PID/maps`.
fn find_mapped_file(maps: &str, address: u64) -> Option<&Path> {
    maps.lines().find_map(|line| {
        let (start, end) = line.split_once(' ')?.0.split_once('-')?;
        let [start, end] = [start, end].map(|it| u64::from_str_radix(it, 16).ok());
        let path = Path::new(&line[line.find('/')?..]);
        (start?..end?).contains(&address).then_some(path)
    })
}

/// Returns whether the filter would trap the call even if disks were not simulated.
fn has_handler(world: &World, call: &Syscall) -> bool {
    match call.number {
        libc::SYS_write => call.args[2] as u32 >= filter::LARGE_WRITE_BYTES,
        libc::SYS_mmap => false,
        number => {
            !filter::TRAPPED_ON_DISKS.contains(&number)
                || filter::is_trapped(number, !world.network.hosts.is_empty(), false)
        }
    }
}

/// Starts a sync, and blocks the thread until it completes. Signals do not interrupt the wait.
fn wait_for_sync(world: &mut World, call: &Syscall, scope: SyncScope) -> SyscallAction {
    let (node, now_ns) = (
        world.node_index(call.thread),
        world.thread_process(call.thread).event_time_ns(),
    );
    let end_ns = world.disk(node).begin_sync(scope, now_ns);
    world.nodes[node].started_syncs.push(end_ns);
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
    (!relative.starts_with(NODE_SHM_DIR)).then(|| relative.to_owned())
}
