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
        let start = self.write_offset(call, position)?;
        let count = match self {
            Self::Write | Self::Pwrite => call.args[2],
            Self::Writev | Self::Pwritev | Self::Pwritev2 => vector_bytes(call)?,
            Self::Sendfile => call.args[3],
            Self::Splice => call.args[4],
            Self::Truncate | Self::Allocate | Self::Map => return None,
        };
        Some(start..start.saturating_add(count))
    }

    /// Returns the offset at which a write starts, given the file position.
    fn write_offset(self, call: &Syscall, position: u64) -> Option<u64> {
        let offset = call.args[3];
        match self {
            Self::Write | Self::Writev | Self::Sendfile => Some(position),
            Self::Pwritev2 if offset == u64::MAX => Some(position),
            Self::Pwrite | Self::Pwritev | Self::Pwritev2 => Some(offset),
            // `splice` and `copy_file_range` take an optional pointer to the offset.
            Self::Splice if offset == 0 => Some(position),
            Self::Splice => call.memory.read_u64(offset),
            Self::Truncate | Self::Allocate | Self::Map => None,
        }
    }

    /// Returns whether the call needs more space for a file of `size` bytes.
    fn is_growing(self, call: &Syscall, info: &FdInfo, size: u64) -> bool {
        match self {
            Self::Truncate | Self::Map => false,
            Self::Allocate => {
                let [_, _, offset, length, ..] = call.args;
                offset.saturating_add(length) > size
            }
            _ if info.flags & libc::O_APPEND != 0 => true,
            _ => self
                .write_range(call, info.position)
                .is_some_and(|range| range.end > size),
        }
    }
}

/// Returns the total length of the buffers of `writev` or one of its variants.
fn vector_bytes(call: &Syscall) -> Option<u64> {
    let [_, iov, iov_count, ..] = call.args;
    let parts = call.read_iovecs(iov, iov_count).ok()?;
    let lengths = parts.iter().map(|part| part.length);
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
    let fdinfo = fs::read_to_string(format!("/proc/{}/fdinfo/{fd}", call.tid()));
    let mut info = FdInfo::parse(&world.failures.check_resources(fdinfo)?)?;
    if info.flags & libc::O_ACCMODE == libc::O_RDONLY {
        return None;
    }

    if change == ContentChange::Pwritev2 {
        info.add_pwritev2_flags(call.int_arg(5));
    }

    let node = world.node_index(call.thread);
    let id = file.metadata.ino();
    let errno = |mode| match mode {
        DiskMode::Write => (change != ContentChange::Map).then_some(libc::EIO),
        DiskMode::Full => {
            let is_growing = change.is_growing(call, &info, file.metadata.len());
            is_growing.then_some(libc::ENOSPC)
        }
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
        _ if info.flags & libc::O_DSYNC != 0 => {
            world.disk(node).set_write_through(id);
            return Some(sync(world, call, vec![file.into_sync_target()]));
        }
        _ => {
            world.disk(node).before_buffered_write(id, &file.path);
            let is_append = info.flags & libc::O_APPEND != 0;
            if is_append {
                0..0
            } else {
                change.write_range(call, info.position)?
            }
        }
    };

    world
        .disk(node)
        .before_write(node, &file.link, &file.metadata, range);
    None
}

/// The file position and the status flags of a descriptor.
struct FdInfo {
    position: u64,
    flags: i32,
}

impl FdInfo {
    /// Parses the contents of `/proc/PID/fdinfo/FD`.
    fn parse(text: &str) -> Option<Self> {
        let field = |name| text.lines().find_map(|line| line.strip_prefix(name));
        let flags = i32::from_str_radix(field("flags:")?.trim(), 8).ok()?;
        let position = field("pos:")?.trim().parse().ok()?;
        Some(Self { position, flags })
    }

    /// Adds the status flags that have the effect of these `RWF_*` flags.
    fn add_pwritev2_flags(&mut self, flags: i32) {
        if flags & (libc::RWF_SYNC | libc::RWF_DSYNC) != 0 {
            self.flags |= libc::O_DSYNC;
        }
        if flags & libc::RWF_APPEND != 0 {
            self.flags |= libc::O_APPEND;
        }
    }
}

/// Returns the existing bytes that `fallocate` may change.
fn fallocate_range(call: &Syscall) -> Range<u64> {
    let [_, mode, offset, count, ..] = call.args;
    match mode as i32 & !libc::FALLOC_FL_KEEP_SIZE {
        0 => 0..0,
        libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE => {
            offset..offset.saturating_add(count)
        }
        _ => offset..u64::MAX,
    }
}
