//! Gives files the virtual time at which they were changed.
//!
//! The kernel sets the host's time. The tracer collects the paths that calls may have changed, and
//! corrects their times before the clock moves on. A change that it misses gets the time at which a
//! program first observes it.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use super::disk::{DiskEffect, NameChange};
use super::fd_probe::{fd_target, socket_inode};
use super::table::Row;
use super::{PathArg, Syscall, SyscallAction, metadata, quotas};
use crate::command::TimeNs;
use crate::tracer::World;

/// The time for which corrections are collected, so that frequent changes stay cheap.
const BATCH_NS: TimeNs = 100_000_000;
const MAX_CHANGED_PATHS: usize = 1024;

/// Records the files and sockets that a call is about to use or change.
pub(super) fn observe(world: &mut World, call: &Syscall, row: &Row) {
    if call.is_retry {
        return;
    }
    if row.writes_to_fd() && world.settings.is_precise {
        let target = fd_target(call, call.int_arg(0));
        if let Some(inode) = socket_inode(&target) {
            world.network.on_write(inode);
        } else if target.starts_with(b"/") {
            record(world, call, OsStr::from_bytes(&target).into());
        }
        return;
    }

    let is_change = changes_paths(call, row);
    if !is_change && !world.settings.is_precise {
        return;
    }
    for path in real_paths(call, row) {
        if world.settings.is_precise {
            world.files.record_used_path(&path, is_change);
        }
        if is_change && let Some(parent) = path.parent() {
            record(world, call, parent.to_owned());
            record(world, call, path);
        }
    }
}

fn changes_paths(call: &Syscall, row: &Row) -> bool {
    match row.disk_effect {
        Some(DiskEffect::Name(NameChange::Open)) => {
            call.open_flags() & (libc::O_ACCMODE | libc::O_CREAT) != libc::O_RDONLY
        }
        Some(DiskEffect::Name(change)) => !matches!(change, NameChange::OpenHow),
        _ => call.number == libc::SYS_utimensat,
    }
}

/// Returns the absolute paths that a call names.
fn real_paths(call: &Syscall, row: &Row) -> Vec<PathBuf> {
    if call.given_path.is_empty() {
        // `futimens` has only a descriptor.
        let is_futimens = call.number == libc::SYS_utimensat;
        let link = is_futimens.then(|| call.fd_link(call.int_arg(0)));
        return Vec::from_iter(link.and_then(|link| link.read_link().ok()));
    }

    let mut paths = Vec::from_iter(call.absolute_path());
    if let [_, second @ (PathArg::Cwd(_) | PathArg::At(_))] = row.paths
        && let Some(path) = call.memory.read_c_string(call.args[second.index()])
    {
        paths.extend(second.resolve(call, &path));
    }
    paths
}

fn record(world: &mut World, call: &Syscall, path: PathBuf) {
    let node = world.node_index(call.thread);
    if world.files.has_watcher || path.starts_with("/dev") || path.starts_with("/proc") {
        return;
    }
    if world.files.changed_paths.len() >= MAX_CHANGED_PATHS {
        correct_times(world);
    }
    if world.files.changed_paths.is_empty() {
        world.files.first_change_ns = world.now_ns;
    }
    let time_ns = world.clock_reading_ns(call.thread, libc::CLOCK_REALTIME);
    world.files.changed_paths.insert((node, path), time_ns);
}

/// Corrects the times of the changed files if they are due when the clock advances to `time_ns`.
pub(crate) fn on_advance(world: &mut World, time_ns: TimeNs) {
    if time_ns >= world.files.first_change_ns + BATCH_NS {
        correct_times(world);
    }
}

/// Corrects the times of all files that were changed since the last call.
pub(super) fn correct_times(world: &mut World) {
    for ((node, path), time_ns) in std::mem::take(&mut world.files.changed_paths) {
        metadata::correct_time(world, node, path, time_ns.into());
    }
}

/// Handles `inotify_add_watch`. A watcher would take each correction for a change.
pub(super) fn add_watch(world: &mut World, call: &Syscall) -> SyscallAction {
    correct_times(world);
    world.files.has_watcher = true;
    let quota = "the sysctl fs.inotify.max_user_watches";
    quotas::execute(world, call, libc::ENOSPC, quota)
}
