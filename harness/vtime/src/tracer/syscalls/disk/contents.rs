//! System calls that change the contents of a file through a descriptor.

use std::fmt;
use std::fs::File;
use std::ops::Range;

use hardware::DiskMode;
use nix::errno::Errno;

use super::sync::{SyncRequest, sync};
use super::write_calls::{FdInfo, WriteCall, file_range};
use super::{Outcome, find_file};
use crate::model::disk::{Change, Inode, MAX_FILE_BYTES, SyncScope};
use crate::tracer::World;
use crate::tracer::disk::OpenFile;
use crate::tracer::disk::text_logs::SAMPLE_BYTES;
use crate::tracer::syscalls::Syscall;

/// A regular file on a node's disk that is open for writing.
struct Target {
    node: usize,
    file: OpenFile,
    info: FdInfo,
}

/// The effect of a fault on a change.
struct Obstacle {
    fault: usize,
    errno: Errno,
    /// The offset up to which a write succeeds.
    limit: u64,
}

impl Target {
    fn find(world: &World, call: &Syscall, fd: i32) -> Option<Self> {
        let file = find_file(world, call, fd).filter(|file| file.metadata.is_file())?;
        let info = FdInfo::read(world, call, fd)?;
        let is_writable = info.flags & libc::O_ACCMODE != libc::O_RDONLY;
        is_writable.then(|| Self {
            node: world.node_index(call.thread),
            file,
            info,
        })
    }

    /// Returns the fault that affects a change which needs space for `range`, if any.
    fn find_obstacle(&self, world: &mut World, range: Option<&Range<u64>>) -> Option<Obstacle> {
        let find = |wanted| {
            world
                .disks
                .find_fault(self.node, &self.file.path, |mode| mode == wanted)
        };
        // A direct write reaches the failing device at once, and leaves nothing in the page cache.
        let is_direct = self.info.flags & libc::O_DIRECT != 0 && range.is_some();
        let device_fault = find(DiskMode::Sync).filter(|_| is_direct);
        if let Some((fault, _)) = find(DiskMode::Write).or(device_fault) {
            return Some(Obstacle {
                fault,
                errno: Errno::EIO,
                limit: 0,
            });
        }

        let (fault, _) = find(DiskMode::Full)?;
        let disk = world.disk(self.node);
        let limit = disk
            .model
            .claim_space(self.file.inode(), range?, &mut disk.random)?;
        Some(Obstacle {
            fault,
            errno: Errno::ENOSPC,
            limit,
        })
    }

    fn is_text_log(&self, world: &mut World, call: &Syscall, write: WriteCall) -> bool {
        let mut sample = Vec::new();
        for part in write.buffers(call) {
            let length = (SAMPLE_BYTES - sample.len()).min(part.length as usize);
            sample.extend(
                call.memory
                    .read_vec(part.address, length)
                    .unwrap_or_default(),
            );
        }
        let disk = world.disks.get(&world.nodes, self.node, world.now_ns);
        disk.is_text_log(
            &self.file.path,
            self.file.inode(),
            &sample,
            world.files.opened_files(),
        )
    }

    /// Reduces `range` to the part that succeeds, records it, and returns the arguments for it.
    fn write(
        &self,
        world: &mut World,
        call: &Syscall,
        write: WriteCall,
        range: &mut Range<u64>,
    ) -> Result<[u64; 6], Errno> {
        let node = self.node;
        let path = &self.file.path;
        let mut line = format!(
            "write {path:?}, {} bytes at {}",
            range.end - range.start,
            range.start
        );
        let mut args = call.args;

        if let Some(Obstacle {
            fault,
            errno,
            limit,
        }) = self.find_obstacle(world, Some(range))
        {
            let is_append = range.start == self.file.metadata.len();
            let is_text_log = is_append && self.is_text_log(world, call, write);
            world.disks.hit(node, fault, path, is_text_log);

            let count = limit.saturating_sub(range.start);
            let Some(shortened) = write.shorten(call, count).filter(|_| count > 0) else {
                world
                    .disk(node)
                    .log(node, format_args!("{line}: {errno:?}"));
                return Err(errno);
            };
            args = shortened;
            range.end = limit;
            line += &format!(": only {count} written");
        }

        let disk = world.disk(node);
        disk.before_change(node, &self.file, &Change::Write(range.clone()));
        disk.log(node, format_args!("{line}"));
        Ok(args)
    }

    /// Records changes that succeed or fail together. `space` is the range that they allocate.
    fn change_layout(
        &self,
        world: &mut World,
        changes: &[Change],
        space: Option<&Range<u64>>,
        line: fmt::Arguments<'_>,
    ) -> Option<Outcome> {
        if let Some(obstacle) = self.find_obstacle(world, space) {
            return Some(self.fail(world, &obstacle, line));
        }

        let disk = world.disk(self.node);
        for change in changes {
            disk.before_change(self.node, &self.file, change);
        }
        disk.log(self.node, line);
        None
    }

    /// Records the allocation of `range`. As on ext4, a call that runs out of space keeps the
    /// blocks and the length that it has reached.
    fn allocate(
        &self,
        world: &mut World,
        call: &Syscall,
        change: fn(Range<u64>) -> Change,
        mut range: Range<u64>,
    ) -> Option<Outcome> {
        let count = range.end - range.start;
        let line = format!(
            "allocate {:?}, {count} bytes at {}",
            self.file.path, range.start
        );

        let Some(obstacle) = self.find_obstacle(world, Some(&range)) else {
            let disk = world.disk(self.node);
            disk.before_change(self.node, &self.file, &change(range));
            disk.log(self.node, format_args!("{line}"));
            return None;
        };

        let mut outcome = self.fail(world, &obstacle, format_args!("{line}"));
        if obstacle.limit > range.start {
            range.end = obstacle.limit;
            let mut args = call.args;
            args[3] = range.end - range.start;
            outcome.args = Some(args);
            world
                .disk(self.node)
                .before_change(self.node, &self.file, &change(range));
        }
        Some(outcome)
    }

    /// Records that `obstacle` has stopped a change of the layout, and returns its error.
    fn fail(&self, world: &mut World, obstacle: &Obstacle, line: fmt::Arguments<'_>) -> Outcome {
        let Obstacle { fault, errno, .. } = *obstacle;
        world.disks.hit(self.node, fault, &self.file.path, false);
        world
            .disk(self.node)
            .log(self.node, format_args!("{line}: {errno:?}"));
        Outcome::failure(errno as i32)
    }
}

/// Handles a write. A fault shortens it or makes it fail, and `O_DSYNC` adds a sync of its range.
pub(super) fn write(world: &mut World, call: &Syscall, write: WriteCall) -> Option<Outcome> {
    let fd = write.descriptor(call);
    let mut target = Target::find(world, call, fd)?;
    target.info.flags |= write.status_flags(call);
    let Inode { id, len } = target.file.inode();
    let mut range = write.range(world, call, &target.info, len)?;

    let requested = range.clone();
    let result = target.write(world, call, write, &mut range);
    if world.disks.is_full(target.node) {
        let disk = world.disk(target.node);
        disk.model
            .on_write_while_full(id, &requested, &mut disk.random);
    }
    let args = match result {
        Ok(args) => Some(args),
        Err(errno) => return Some(Outcome::failure(errno as i32)),
    };

    let mut outcome = Outcome::default();
    // `O_SYNC` includes this bit.
    if target.info.flags & libc::O_DSYNC != 0 {
        let is_data_only = target.info.flags & libc::O_SYNC != libc::O_SYNC;
        let request = SyncRequest {
            name: if is_data_only { "O_DSYNC" } else { "O_SYNC" },
            scope: SyncScope::File {
                id,
                range,
                is_data_only,
            },
            path: target.file.path,
            fd: Some(fd),
        };
        outcome = sync(world, call, [request]);
    }
    Some(Outcome { args, ..outcome })
}

/// Handles `ftruncate`, which needs no space.
pub(super) fn truncate(world: &mut World, call: &Syscall) -> Option<Outcome> {
    let target = Target::find(world, call, call.int_arg(0))?;
    let len = call.args[1];
    if len > MAX_FILE_BYTES {
        return None;
    }
    world.record_file_change(call.thread, "truncate", &target.file.path);
    let line = format_args!("truncate {:?} to {len} bytes", target.file.path);
    target.change_layout(world, &[Change::SetLen(len)], None, line)
}

/// Handles `fallocate`.
pub(super) fn allocate(world: &mut World, call: &Syscall) -> Option<Outcome> {
    let target = Target::find(world, call, call.int_arg(0))?;
    let mode = call.int_arg(1);
    let [_, _, offset, count, ..] = call.args;
    let range = file_range(offset, count)?;

    let hole = Change::PunchHole(range.clone());
    let keeps_size = mode & libc::FALLOC_FL_KEEP_SIZE != 0;
    let allocation = if keeps_size {
        Change::Reserve
    } else {
        Change::Allocate
    };
    let (verb, changes, space) = match mode & !libc::FALLOC_FL_KEEP_SIZE {
        0 => return target.allocate(world, call, allocation, range),
        libc::FALLOC_FL_PUNCH_HOLE if keeps_size => ("punch", vec![hole], None),
        libc::FALLOC_FL_ZERO_RANGE => ("zero", vec![hole, allocation(range.clone())], Some(&range)),
        // All later blocks move at once. The model learns the new length afterwards.
        libc::FALLOC_FL_COLLAPSE_RANGE | libc::FALLOC_FL_INSERT_RANGE => {
            ("shift", vec![Change::SetLen(offset)], None)
        }
        _ => return Some(Outcome::failure(libc::EOPNOTSUPP)),
    };
    let line = format_args!("{verb} {:?}, {count} bytes at {offset}", target.file.path);
    target.change_layout(world, &changes, space, line)
}

/// Handles an `mmap` call that can change its file.
pub(super) fn map(world: &mut World, call: &Syscall) -> Option<Outcome> {
    let Target { node, file, .. } = Target::find(world, call, call.int_arg(4))?;
    let reader = world.failures.check_resources(File::open(&file.link))?;
    let disk = world.disk(node);
    disk.before_mmap(node, &file, reader);
    disk.log(node, format_args!("mmap {:?} for writing", file.path));
    None
}

/// Handles `fadvise64`, which can evict the pages of a failed sync.
pub(super) fn advise(world: &mut World, call: &Syscall) -> Option<Outcome> {
    if call.int_arg(3) != libc::POSIX_FADV_DONTNEED {
        return None;
    }
    let file = find_file(world, call, call.int_arg(0))?;
    let range = file_range(call.args[1], call.args[2]).unwrap_or(call.args[1]..u64::MAX);
    let result = world
        .disk(world.node_index(call.thread))
        .evict(&file, &range);
    world.failures.check_resources(result);
    None
}
