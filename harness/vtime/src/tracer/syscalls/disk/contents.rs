//! System calls that change the contents of a file through a descriptor.

use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;

use hardware::DiskMode;

use super::{OpenFile, sync};
use crate::tracer::World;

use crate::tracer::syscalls::{Syscall, SyscallAction, fail_with};

/// Saves the bytes that the call is about to change. Returns an action only for a disk error, or
/// for a synchronous write, which waits like a sync before the kernel executes it.
pub(super) fn observe(world: &mut World, call: &Syscall) -> Option<SyscallAction> {
    let fd = call.int_arg(descriptor_index(call.number)?);
    let file = OpenFile::find(world, call, fd).filter(|file| file.metadata.is_file())?;
    let fdinfo = fs::read_to_string(format!("/proc/{}/fdinfo/{fd}", call.memory.0));
    let (position, mut flags) = parse_fdinfo(&world.check_resources(fdinfo)?)?;
    if flags & libc::O_ACCMODE == libc::O_RDONLY {
        return None;
    }
    let (node, id) = (world.node_index(call.thread), file.metadata.ino());
    if call.number == libc::SYS_pwritev2 {
        let has = |bits: i32| i32::from(call.int_arg(5) & bits != 0);
        flags |= has(libc::RWF_SYNC | libc::RWF_DSYNC) * libc::O_DSYNC;
        flags |= has(libc::RWF_APPEND) * libc::O_APPEND;
    }
    let is_growing = || match call.number {
        libc::SYS_ftruncate => false,
        libc::SYS_fallocate => call.args[2].saturating_add(call.args[3]) > file.metadata.len(),
        _ => {
            flags & libc::O_APPEND != 0
                || write_range(call, position).is_some_and(|it| it.end > file.metadata.len())
        }
    };
    let errno = |mode| match mode {
        _ if call.number == libc::SYS_mmap => None,
        DiskMode::Write => Some(libc::EIO),
        DiskMode::Full => is_growing().then_some(libc::ENOSPC),
        DiskMode::Flip | DiskMode::Truncate | DiskMode::Sync | DiskMode::Slow(_) => None,
    };
    if let Some(errno) = world.hit_disk_fault(node, &file.path, errno) {
        return Some(fail_with(errno));
    }
    world.disk(node).written.insert((file.path.clone(), node));
    let range = match call.number {
        libc::SYS_mmap => {
            let mapped = world.check_resources(File::open(&file.link))?;
            world.disk(node).before_mmap(node, id, mapped, &file.path);
            return None;
        }
        libc::SYS_ftruncate => call.args[1]..u64::MAX,
        libc::SYS_fallocate => fallocate_range(call),
        // `O_SYNC` includes this bit.
        _ if flags & libc::O_DSYNC != 0 => {
            world.disk(node).set_write_through(id);
            return Some(sync(world, call, vec![file.into_sync_target()]));
        }
        _ => {
            world.disk(node).before_buffered_write(id, &file.path);
            match flags & libc::O_APPEND {
                0 => write_range(call, position)?,
                _ => 0..0,
            }
        }
    };
    let file = (file.link.as_path(), &file.metadata);
    world.disk(node).before_write(node, file, range);
    None
}

/// Returns the index of the argument that holds the descriptor which a call writes to.
fn descriptor_index(number: i64) -> Option<usize> {
    match number {
        libc::SYS_write
        | libc::SYS_pwrite64
        | libc::SYS_writev
        | libc::SYS_pwritev
        | libc::SYS_pwritev2
        | libc::SYS_sendfile
        | libc::SYS_ftruncate
        | libc::SYS_fallocate => Some(0),
        libc::SYS_splice | libc::SYS_copy_file_range => Some(2),
        libc::SYS_mmap => Some(4),
        _ => None,
    }
}

/// Returns the file position and the status flags in the contents of `/proc/PID/fdinfo/FD`.
fn parse_fdinfo(text: &str) -> Option<(u64, i32)> {
    let field = |name| text.lines().find_map(|line| line.strip_prefix(name));
    let flags = i32::from_str_radix(field("flags:")?.trim(), 8).ok()?;
    Some((field("pos:")?.trim().parse().ok()?, flags))
}

/// Returns the bytes that a write may change, or `None` if its arguments are unreadable.
fn write_range(call: &Syscall, position: u64) -> Option<Range<u64>> {
    let vector_bytes = || {
        let parts = call.read_iovecs(call.args[1], call.args[2]).ok()?;
        Some(parts.iter().map(|it| it.1).fold(0, u64::saturating_add))
    };
    let (start, count) = match (call.number, call.args[3]) {
        (libc::SYS_write, _) => (position, call.args[2]),
        (libc::SYS_pwrite64, offset) => (offset, call.args[2]),
        (libc::SYS_writev, _) | (libc::SYS_pwritev2, u64::MAX) => (position, vector_bytes()?),
        (libc::SYS_pwritev | libc::SYS_pwritev2, offset) => (offset, vector_bytes()?),
        (libc::SYS_sendfile, count) => (position, count),
        // `splice` and `copy_file_range` take an optional pointer to the offset.
        (_, 0) => (position, call.args[4]),
        (_, pointer) => (call.memory.read_u64(pointer)?, call.args[4]),
    };
    Some(start..start.saturating_add(count))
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
