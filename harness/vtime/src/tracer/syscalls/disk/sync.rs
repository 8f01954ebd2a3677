//! System calls that make changes durable.

use std::fs;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use hardware::{DiskHit, DiskMode};

use super::{Outcome, find_file, path_on_disk};
use crate::memory::PAGE_BYTES;
use crate::model::disk::{FileId, MIN_SYNC_NS, SyncScope, WHOLE_FILE};
use crate::sys::procfs;
use crate::tracer::World;
use crate::tracer::disk::Descriptor;
use crate::tracer::mappings::Mapping;
use crate::tracer::syscalls::{Syscall, SyscallAction};

/// An `msync` of more mappings than this syncs the whole disk, which reads each file only once.
const MAX_MSYNC_REQUESTS: usize = 16;

/// A relative of `fsync`.
#[derive(Clone, Copy)]
pub(crate) enum SyncCall {
    Fsync,
    Fdatasync,
    Msync,
    /// `sync` or `syncfs`.
    All,
    /// `sync_file_range`.
    Range,
}

/// The changes that a call makes durable.
pub(super) struct SyncRequest {
    /// The name of the call or the flag.
    pub(super) name: &'static str,
    pub(super) scope: SyncScope,
    /// The path relative to the disk.
    pub(super) path: PathBuf,
    pub(super) fd: Option<i32>,
}

impl SyncRequest {
    fn whole_disk() -> Self {
        Self {
            name: "sync",
            scope: SyncScope::Everything,
            path: PathBuf::new(),
            fd: None,
        }
    }
}

pub(super) fn observe(world: &mut World, call: &Syscall, sync_call: SyncCall) -> Option<Outcome> {
    let requests = match sync_call {
        SyncCall::Fsync => vec![descriptor_request(world, call, false)?],
        SyncCall::Fdatasync => vec![descriptor_request(world, call, true)?],
        SyncCall::Msync => msync_requests(world, call)?,
        SyncCall::All => vec![SyncRequest::whole_disk()],
        SyncCall::Range => return sync_file_range(world, call),
    };

    let disk = world.disk(world.node_index(call.thread));
    for request in &requests {
        disk.record_stores(&request.scope);
    }
    Some(sync(world, call, requests))
}

fn descriptor_request(
    world: &mut World,
    call: &Syscall,
    is_data_only: bool,
) -> Option<SyncRequest> {
    let fd = call.int_arg(0);
    let file = find_file(world, call, fd)?;
    let scope = if file.metadata.is_dir() {
        world
            .disk(world.node_index(call.thread))
            .directory_scope(&file.path)
    } else {
        SyncScope::File {
            id: file.inode().id,
            range: WHOLE_FILE,
            is_data_only,
        }
    };
    let name = if is_data_only { "fdatasync" } else { "fsync" };
    Some(SyncRequest {
        name,
        scope,
        path: file.path,
        fd: Some(fd),
    })
}

fn sync_file_range(world: &mut World, call: &Syscall) -> Option<Outcome> {
    let file = find_file(world, call, call.int_arg(0))?;
    let [_, offset, count, flags, ..] = call.args;
    if flags as u32 & libc::SYNC_FILE_RANGE_WRITE != 0 {
        let end = if count == 0 {
            u64::MAX
        } else {
            offset.saturating_add(count)
        };
        let node = world.node_index(call.thread);
        let disk = world.disk(node);
        disk.model
            .request_writeback(file.inode().id, &(offset..end));
        disk.log(node, format_args!("sync_file_range {:?}", file.path));
    }
    Some(Outcome::default())
}

/// Checks the arguments of an `msync`, which flushes nothing.
pub(in crate::tracer::syscalls) fn msync(_: &mut World, call: &Syscall) -> SyscallAction {
    SyscallAction::Return(if is_valid_msync(call) {
        0
    } else {
        -i64::from(libc::EINVAL)
    })
}

/// Returns whether an `msync` starts at a page, and has flags that go together.
fn is_valid_msync(call: &Syscall) -> bool {
    let mode = call.int_arg(2) & !libc::MS_INVALIDATE;
    call.args[0].is_multiple_of(PAGE_BYTES) && matches!(mode, 0 | libc::MS_ASYNC | libc::MS_SYNC)
}

/// Returns the parts of files on the node's disk that an `msync` makes durable, if it waits.
fn msync_requests(world: &World, call: &Syscall) -> Option<Vec<SyncRequest>> {
    let [address, length, flags, ..] = call.args;
    if flags as i32 & libc::MS_SYNC == 0 || !is_valid_msync(call) {
        return None;
    }

    let maps = world
        .failures
        .check_resources(procfs::read_text(call.tid(), "maps"))?;
    let addresses = address..address.saturating_add(length);
    let requests: Vec<_> = maps
        .lines()
        .filter_map(Mapping::parse)
        .filter_map(|mapping| mapping_request(world, call, &mapping, &addresses))
        .collect();
    if requests.len() > MAX_MSYNC_REQUESTS {
        return Some(vec![SyncRequest::whole_disk()]);
    }
    Some(requests)
}

/// Returns the part of a file on the node's disk that a shared mapping has at `addresses`.
fn mapping_request(
    world: &World,
    call: &Syscall,
    mapping: &Mapping<'_>,
    addresses: &Range<u64>,
) -> Option<SyncRequest> {
    let start = addresses.start.max(mapping.start);
    let end = addresses.end.min(mapping.end);
    if !mapping.is_shared() || start >= end {
        return None;
    }

    let absolute = mapping.path()?;
    let path = path_on_disk(world, call, absolute)?;
    // The mapping may have been made through a link that has since been removed.
    let Ok(metadata) = absolute.metadata() else {
        return Some(SyncRequest::whole_disk());
    };
    let to_file_offset = |address| address - mapping.start + mapping.offset;
    let scope = SyncScope::File {
        id: metadata.ino(),
        range: to_file_offset(start)..to_file_offset(end),
        is_data_only: true,
    };
    Some(SyncRequest {
        name: "msync",
        scope,
        path,
        fd: None,
    })
}

/// Starts syncs, for which the caller then waits.
pub(super) fn sync(
    world: &mut World,
    call: &Syscall,
    requests: impl IntoIterator<Item = SyncRequest>,
) -> Outcome {
    let node = world.node_index(call.thread);
    let now_ns = world.thread_process(call.thread).event_time_ns();
    let mut end_ns = None;
    for request in requests {
        let has_failed = inject_failure(world, call, &request);
        let SyncRequest {
            name, scope, path, ..
        } = request;
        let shown_path = if path.as_os_str().is_empty() {
            Path::new(".")
        } else {
            &path
        };
        if has_failed {
            world
                .disk(node)
                .log(node, format_args!("{name} {shown_path:?}: EIO"));
            return Outcome {
                end_ns: Some(now_ns + MIN_SYNC_NS),
                ..Outcome::failure(libc::EIO)
            };
        }

        let mut start_ns = now_ns;
        let is_slow = |mode| matches!(mode, DiskMode::Slow(_));
        if let Some((fault, DiskMode::Slow(delay_ms))) =
            world.disks.find_fault(node, &path, is_slow)
        {
            world.disks.hit(node, fault, &path, false);
            start_ns += delay_ms * 1_000_000;
        }

        let disk = world.disk(node);
        let synced_ns = disk.begin_sync(scope, start_ns);
        let duration_us = (synced_ns - now_ns) / 1000;
        disk.log(
            node,
            format_args!("{name} {shown_path:?} (takes {duration_us} µs)"),
        );
        world.record_file_event(call.thread, "sync", shown_path, synced_ns);
        end_ns = end_ns.max(Some(synced_ns));
    }

    if let Some(end_ns) = end_ns {
        world.disks.record_sync(node, end_ns);
    }
    Outcome {
        end_ns,
        ..Outcome::default()
    }
}

/// Applies any fault to a sync, and returns whether the sync fails.
fn inject_failure(world: &mut World, call: &Syscall, request: &SyncRequest) -> bool {
    // `sync` has no way to report an error.
    if call.number == libc::SYS_sync {
        return false;
    }
    let node = world.node_index(call.thread);
    let failure = sample_failure(world, node, request);
    let SyncScope::File { id: file, .. } = request.scope else {
        return failure.is_some();
    };

    if let Some(hit) = &failure {
        defer_errors(world, node, file, hit);
        // The tracer would not notice if the program stored the same bytes again.
        if world.disk(node).is_mapped(file) {
            let reason = "a failed sync does not lose the data of a mapped file";
            world.diagnostics.record_blind_spot(node, reason);
        } else {
            world.disk(node).model.fail_sync(&request.scope);
        }
    }

    let process = world.thread(call.thread).process;
    let deferred = request.fd.and_then(|fd| {
        world
            .disks
            .take_deferred_error(node, Descriptor { process, fd, file })
    });
    if let Some(hit) = deferred
        && failure.is_none()
    {
        world.disks.report(node, hit);
        return true;
    }
    failure.is_some()
}

/// Decides whether the device fails the data of a sync, and reports that.
fn sample_failure(world: &mut World, node: usize, request: &SyncRequest) -> Option<DiskHit> {
    let SyncRequest { scope, path, .. } = request;
    if let Some((fault, _)) = world
        .disks
        .find_fault(node, path, |mode| mode == DiskMode::Sync)
    {
        let disk = world.disk(node);
        let has_failed = disk.model.sample_failure(scope, &mut disk.random);
        return has_failed.then(|| world.disks.hit(node, fault, path, false));
    }

    let hit = world.disks.late_hit(node, path)?;
    let disk = world.disk(node);
    let has_failed = disk.model.sample_late_failure(scope, &mut disk.random);
    if !has_failed {
        return None;
    }
    world.disks.report(node, hit.clone());
    Some(hit)
}

/// Makes each descriptor that a node has for a file report one error, as Linux does since 4.13.
fn defer_errors(world: &mut World, node: usize, file: FileId, hit: &DiskHit) {
    for &process in world.tasks.node_process_ids(node) {
        let directory = format!("/proc/{}/fd", world.tasks.process(process).tid);
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            if entry
                .path()
                .metadata()
                .is_ok_and(|metadata| metadata.ino() == file)
                && let Ok(fd) = entry.file_name().to_string_lossy().parse()
            {
                world
                    .disks
                    .defer_error(node, Descriptor { process, fd, file }, hit.clone());
            }
        }
    }
}
