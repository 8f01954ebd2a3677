//! System calls that change the contents of a file through a descriptor.

use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;

use hardware::DiskMode;

use super::{OpenFile, sync};
use crate::tracer::World;

use crate::tracer::syscalls::{Syscall, SyscallAction, fail_with};

/// A way to change a file through a descriptor. Writes are named after their system calls.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ContentChange {
    Write,
    Pwrite,
    Writev,
    Pwritev,
    Pwritev2,
    Sendfile,
    Splice,
    Truncate,
    Allocate,
    Map,
}

impl ContentChange {
    /// Returns the descriptor that the call writes to.
    fn descriptor(self, call: &Syscall) -> i32 {
        match self {
            Self::Write
            | Self::Pwrite
            | Self::Writev
            | Self::Pwritev
            | Self::Pwritev2
            | Self::Sendfile
            | Self::Truncate
            | Self::Allocate => call.int_arg(0),
            Self::Splice => call.int_arg(2),
            Self::Map => call.int_arg(4),
        }
    }

    /// Returns the bytes that a write may change, or `None` if its arguments are unreadable or the
    /// call is not a write.
    fn write_range(self, call: &Syscall, position: u64) -> Option<Range<u64>> {
        let args = call.args;
        let (start, count) = match self {
            Self::Write => (position, args[2]),
            Self::Pwrite => (args[3], args[2]),
            Self::Writev => (position, vector_bytes(call)?),
            Self::Pwritev2 if args[3] == u64::MAX => (position, vector_bytes(call)?),
            Self::Pwritev | Self::Pwritev2 => (args[3], vector_bytes(call)?),
            Self::Sendfile => (position, args[3]),
            // `splice` and `copy_file_range` take an optional pointer to the offset.
            Self::Splice if args[3] == 0 => (position, args[4]),
            Self::Splice => (call.memory.read_u64(args[3])?, args[4]),
            Self::Truncate | Self::Allocate | Self::Map => return None,
        };
        Some(start..start.saturating_add(count))
    }
}

/// Returns the total length of the buffers of `writev` or one of its variants.
fn vector_bytes(call: &Syscall) -> Option<u64> {
    let parts = call.read_iovecs(call.args[1], call.args[2]).ok()?;
    let lengths = parts.iter().map(|&(_, length)| length);
    Some(lengths.fold(0, u64::saturating_add))
}

/// Saves the bytes that the call is about to change. Returns an action only for a disk error, or
/// for a synchronous write, which waits like a sync before the kernel executes it.
pub(super) fn observe(
    world: &mut World,
    call: &Syscall,
    change: ContentChange,
) -> Option<SyscallAction> {
    let fd = change.descriptor(call);
    let file = OpenFile::find(world, call, fd).filter(|file| file.metadata.is_file())?;
    let fdinfo = fs::read_to_string(format!("/proc/{}/fdinfo/{fd}", call.memory.0));
    let (position, mut flags) = parse_fdinfo(&world.failures.check_resources(fdinfo)?)?;
    if flags & libc::O_ACCMODE == libc::O_RDONLY {
        return None;
    }
    let (node, id) = (world.node_index(call.thread), file.metadata.ino());
    if change == ContentChange::Pwritev2 {
        let has = |bits: i32| i32::from(call.int_arg(5) & bits != 0);
        flags |= has(libc::RWF_SYNC | libc::RWF_DSYNC) * libc::O_DSYNC;
        flags |= has(libc::RWF_APPEND) * libc::O_APPEND;
    }
    let is_growing = || match change {
        ContentChange::Truncate => false,
        ContentChange::Allocate => call.args[2].saturating_add(call.args[3]) > file.metadata.len(),
        _ => {
            flags & libc::O_APPEND != 0
                || change
                    .write_range(call, position)
                    .is_some_and(|it| it.end > file.metadata.len())
        }
    };
    let errno = |mode| match mode {
        _ if change == ContentChange::Map => None,
        DiskMode::Write => Some(libc::EIO),
        DiskMode::Full => is_growing().then_some(libc::ENOSPC),
        DiskMode::Flip | DiskMode::Truncate | DiskMode::Sync | DiskMode::Slow(_) => None,
    };
    if let Some(errno) = world.disks.hit_fault(node, &file.path, errno) {
        return Some(fail_with(errno));
    }
    world.disk(node).record_writer(&file.path, node);
    let range = match change {
        ContentChange::Map => {
            let mapped = world.failures.check_resources(File::open(&file.link))?;
            world.disk(node).before_mmap(node, id, mapped, &file.path);
            return None;
        }
        ContentChange::Truncate => call.args[1]..u64::MAX,
        ContentChange::Allocate => fallocate_range(call),
        // `O_SYNC` includes this bit.
        _ if flags & libc::O_DSYNC != 0 => {
            world.disk(node).set_write_through(id);
            return Some(sync(world, call, vec![file.into_sync_target()]));
        }
        _ => {
            world.disk(node).before_buffered_write(id, &file.path);
            match flags & libc::O_APPEND {
                0 => change.write_range(call, position)?,
                _ => 0..0,
            }
        }
    };
    let file = (file.link.as_path(), &file.metadata);
    world.disk(node).before_write(node, file, range);
    None
}

/// Returns the file position and the status flags in the contents of `/proc/PID/fdinfo/FD`.
fn parse_fdinfo(text: &str) -> Option<(u64, i32)> {
    let field = |name| text.lines().find_map(|line| line.strip_prefix(name));
    let flags = i32::from_str_radix(field("flags:")?.trim(), 8).ok()?;
    Some((field("pos:")?.trim().parse().ok()?, flags))
}

/// Returns the existing bytes that `fallocate` may change.
fn fallocate_range(call: &Syscall) -> Range<u64> {
    let (offset, count) = (call.args[2], call.args[3]);
    match call.int_arg(1) & !libc::FALLOC_FL_KEEP_SIZE {
        0 => 0..0,
        libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE => {
            offset..offset.saturating_add(count)
        }
        _ => offset..u64::MAX,
    }
}
