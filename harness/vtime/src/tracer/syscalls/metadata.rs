//! Virtualizes file metadata: inode numbers, timestamps and free disk space.

use std::ffi::OsStr;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::{Syscall, SyscallAction};
use crate::arch::legacy;
use crate::host_time::to_unix_ns;
use crate::model::files::HostMetadata;
use crate::sys::fd;
use crate::tracer::World;
use crate::tracer::state::{Fixups, ThreadId};

const SECOND_NS: i128 = 1_000_000_000;
const BLOCK_BYTES: u64 = 512;

/// The `st_blksize` that files in `/proc` report.
const PROCFS_BLOCK_BYTES: u64 = 1024;

/// Files changed up to this long before the run started also get virtual metadata. This covers the
/// node directories, which are created just before the run.
const START_MARGIN_NS: i128 = SECOND_NS;

/// Field offsets in `struct stat` or `struct statx`.
struct StatLayout {
    /// The size of the whole structure.
    bytes: usize,
    device: usize,
    inode: usize,
    size: usize,
    blocks: usize,
    atime: usize,
    mtime: usize,
    ctime: usize,
    btime: Option<usize>,
}

const STAT: StatLayout = StatLayout {
    bytes: size_of::<libc::stat>(),
    device: offset_of!(libc::stat, st_dev),
    inode: offset_of!(libc::stat, st_ino),
    size: offset_of!(libc::stat, st_size),
    blocks: offset_of!(libc::stat, st_blocks),
    atime: offset_of!(libc::stat, st_atime),
    mtime: offset_of!(libc::stat, st_mtime),
    ctime: offset_of!(libc::stat, st_ctime),
    btime: None,
};

const STATX: StatLayout = StatLayout {
    bytes: 256,
    device: 136,
    inode: 32,
    size: 40,
    blocks: 48,
    atime: 64,
    mtime: 112,
    ctime: 96,
    btime: Some(80),
};

/// Handles a `stat` or `statfs` call in the tracer if possible. Otherwise, the kernel executes the
/// call and the result is rewritten on system call exit.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    if let Some(action) = emulate_stat(world, call) {
        return action;
    }
    SyscallAction::PassWithFixups(Fixups {
        metadata: true,
        ..Fixups::default()
    })
}

/// Passes a call with rewritten arguments to the kernel. Extends `fixups` to virtualize any file
/// metadata that the call returns.
pub(super) fn pass_with_fixups(call: &Syscall, fixups: Fixups) -> SyscallAction {
    let metadata = matches!(
        call.number,
        legacy::SYS_stat | legacy::SYS_lstat | libc::SYS_newfstatat | libc::SYS_statx
    );
    SyscallAction::PassWithFixups(Fixups { metadata, ..fixups })
}

/// Rewrites the output of a completed `stat` or `statfs` call with virtual values.
pub(crate) fn rewrite_result(world: &mut World, id: ThreadId) {
    let call = Syscall::from_thread(world, id, true);
    match call.number {
        libc::SYS_statfs | libc::SYS_fstatfs => rewrite_statfs(&call),
        libc::SYS_statx => rewrite_stat(world, &call, call.args[4], &STATX),
        libc::SYS_newfstatat => rewrite_stat(world, &call, call.args[2], &STAT),
        _ => rewrite_stat(world, &call, call.args[1], &STAT),
    }
}

/// Rewrites a `struct statfs` to report half of the blocks and inodes as free.
fn rewrite_statfs(call: &Syscall) {
    // Field offsets in `struct statfs`.
    const F_BLOCKS: u64 = 16;
    const F_BFREE_AND_BAVAIL: [u64; 2] = [24, 32];
    const F_FILES: u64 = 40;
    const F_FFREE: u64 = 48;
    let address = call.args[1];
    let half = |offset| call.memory.read_u64(address + offset).unwrap_or(0) / 2;
    let (blocks, inodes) = (half(F_BLOCKS), half(F_FILES));
    for offset in F_BFREE_AND_BAVAIL {
        call.memory.write(address + offset, &blocks.to_le_bytes());
    }
    call.memory.write(address + F_FFREE, &inodes.to_le_bytes());
}

/// Emulates a `stat` call with metadata that the tracer reads itself. Returns `None` if the kernel
/// must handle it, as in `/proc`, where the tracer might see a different file than the tracee.
fn emulate_stat(world: &mut World, call: &Syscall) -> Option<SyscallAction> {
    let address = match call.number {
        libc::SYS_fstat | legacy::SYS_stat | legacy::SYS_lstat => call.args[1],
        libc::SYS_newfstatat => call.args[2],
        _ => return None,
    };
    let metadata = match FileLocation::from_call(world, call)?.metadata() {
        Ok(metadata) => metadata,
        Err(error) => {
            let is_missing = error.raw_os_error() == Some(libc::ENOENT) && has_path(call);
            return is_missing.then(|| super::fail_with(libc::ENOENT));
        }
    };
    // A symlink may lead into `/proc`, whose files depend on the calling process.
    if metadata.blksize() == PROCFS_BLOCK_BYTES {
        return None;
    }
    let owner = world.nodes[world.node_index(call.thread)].file_owner;
    let mut buffer = encode_stat(&metadata, owner);
    virtualize(world, call, &mut buffer, &STAT, || {
        creation_time_ns(&metadata)
    });
    let written = call.memory.write(address, &buffer);
    written.then_some(SyscallAction::Return(0))
}

/// Returns whether the call identifies the file by path rather than by descriptor.
fn has_path(call: &Syscall) -> bool {
    call.path.as_ref().is_some_and(|name| !name.is_empty())
}

/// The location of a tracee's file, as seen from the tracer.
struct FileLocation {
    path: PathBuf,
    follow_symlinks: bool,
    /// The tracee's root directory, if it has its own. Paths and symlinks must not escape it.
    root: Option<PathBuf>,
}

impl FileLocation {
    /// Locates the file that a call refers to. Returns `None` for paths that may resolve
    /// differently in the tracer.
    fn from_call(world: &World, call: &Syscall) -> Option<Self> {
        let (directory, flags) = match call.number {
            legacy::SYS_stat => (libc::AT_FDCWD, 0),
            legacy::SYS_lstat => (libc::AT_FDCWD, libc::AT_SYMLINK_NOFOLLOW),
            libc::SYS_fstat => (call.int_arg(0), libc::AT_EMPTY_PATH),
            libc::SYS_newfstatat => (call.int_arg(0), call.int_arg(3)),
            _ => (call.int_arg(0), call.int_arg(2)),
        };
        let tid = call.memory.0;
        let base = match directory {
            libc::AT_FDCWD => format!("/proc/{tid}/cwd"),
            fd => format!("/proc/{tid}/fd/{fd}"),
        };
        if !has_path(call) {
            let is_descriptor = flags & libc::AT_EMPTY_PATH != 0;
            return is_descriptor.then(|| Self {
                path: base.into(),
                follow_symlinks: true,
                root: None,
            });
        }
        let name = Path::new(OsStr::from_bytes(call.path.as_ref()?));
        let is_pseudo_fs = PSEUDO_FS_DIRS
            .iter()
            .any(|directory| name.starts_with(directory));
        let has_root = world.nodes[world.node_index(call.thread)].init.is_some();
        let base = match has_root && name.is_relative() {
            true => std::fs::read_link(base).ok()?,
            false => base.into(),
        };
        (!is_pseudo_fs).then(|| Self {
            path: base.join(name),
            root: has_root.then(|| format!("/proc/{tid}/root").into()),
            follow_symlinks: flags & libc::AT_SYMLINK_NOFOLLOW == 0,
        })
    }

    fn metadata(&self) -> std::io::Result<std::fs::Metadata> {
        if let Some(root) = &self.root {
            fd::open_in_root(root, &self.path, self.follow_symlinks)?.metadata()
        } else if self.follow_symlinks {
            std::fs::metadata(&self.path)
        } else {
            std::fs::symlink_metadata(&self.path)
        }
    }
}

/// Directories whose contents may differ between the tracee and the tracer.
const PSEUDO_FS_DIRS: [&str; 3] = ["/proc", "/dev", "/sys"];

/// Returns a file's real creation time in nanoseconds since the Unix epoch, or 0 if unavailable.
fn creation_time_ns(metadata: &std::fs::Metadata) -> i128 {
    metadata.created().map_or(0, to_unix_ns)
}

/// Encodes metadata as a `struct stat`. `owner` replaces the user and group IDs.
fn encode_stat(metadata: &std::fs::Metadata, owner: Option<u32>) -> [u8; STAT.bytes] {
    let mut buffer = [0; STAT.bytes];
    let u64_fields = [
        (STAT.device, metadata.dev()),
        (STAT.inode, metadata.ino()),
        (offset_of!(libc::stat, st_rdev), metadata.rdev()),
        (STAT.size, metadata.size()),
        (STAT.blocks, metadata.blocks()),
        (STAT.atime, metadata.atime().cast_unsigned()),
        (STAT.atime + 8, metadata.atime_nsec().cast_unsigned()),
        (STAT.mtime, metadata.mtime().cast_unsigned()),
        (STAT.mtime + 8, metadata.mtime_nsec().cast_unsigned()),
        (STAT.ctime, metadata.ctime().cast_unsigned()),
        (STAT.ctime + 8, metadata.ctime_nsec().cast_unsigned()),
    ];
    for (at, word) in u64_fields {
        write_u64(&mut buffer, at, word);
    }
    // These values are 32 bits wide in the kernel, even where the field has 64 bits.
    let u32_fields = [
        (offset_of!(libc::stat, st_nlink), metadata.nlink() as u32),
        (offset_of!(libc::stat, st_mode), metadata.mode()),
        (
            offset_of!(libc::stat, st_uid),
            owner.unwrap_or(metadata.uid()),
        ),
        (
            offset_of!(libc::stat, st_gid),
            owner.unwrap_or(metadata.gid()),
        ),
        (
            offset_of!(libc::stat, st_blksize),
            metadata.blksize() as u32,
        ),
    ];
    for (at, value) in u32_fields {
        buffer[at..at + 4].copy_from_slice(&value.to_le_bytes());
    }
    buffer
}

fn rewrite_stat(world: &mut World, call: &Syscall, address: u64, layout: &StatLayout) {
    if let Some(mut buffer) = call.memory.read_vec(address, layout.bytes) {
        // Only `statx` reports the creation time, so look it up separately.
        let location = FileLocation::from_call(world, call);
        let read_metadata = || location.and_then(|location| location.metadata().ok());
        virtualize(world, call, &mut buffer, layout, || {
            read_metadata().as_ref().map_or(0, creation_time_ns)
        });
        call.memory.write(address, &buffer);
    }
}

/// Replaces the real metadata in `buffer` with the virtual values that the tracee sees.
fn virtualize(
    world: &mut World,
    call: &Syscall,
    buffer: &mut [u8],
    layout: &StatLayout,
    get_creation_time_ns: impl FnOnce() -> i128,
) {
    let start_ns = world.created_at_ns - START_MARGIN_NS;
    let modified_ns = read_time_ns(buffer, layout.mtime);
    write_time_ns(buffer, layout.atime, modified_ns);
    if read_time_ns(buffer, layout.ctime) >= start_ns {
        let real = HostMetadata {
            device: read_u64(buffer, layout.device),
            inode: read_u64(buffer, layout.inode),
            created_ns: get_creation_time_ns(),
            size: read_u64(buffer, layout.size),
            modified_ns,
        };
        let now_ns = world.clock_reading_ns(call.thread, libc::CLOCK_REALTIME);
        let node = world.node_index(call.thread);
        let virtualized = world.nodes[node].files.virtualize(real, start_ns, now_ns);
        write_u64(buffer, layout.inode, virtualized.inode);
        let blocks = real.size.div_ceil(4096) * 4096 / BLOCK_BYTES;
        write_u64(buffer, layout.blocks, blocks);
        for time in [layout.atime, layout.mtime, layout.ctime] {
            write_time_ns(buffer, time, virtualized.modified_ns);
        }
        if let Some(btime) = layout.btime {
            write_time_ns(buffer, btime, virtualized.created_ns);
        }
    }
}

fn read_u64(bytes: &[u8], at: usize) -> u64 {
    let word = std::array::from_fn(|index| bytes[at + index]);
    u64::from_le_bytes(word)
}

fn write_u64(bytes: &mut [u8], at: usize, value: u64) {
    bytes[at..at + 8].copy_from_slice(&value.to_le_bytes());
}

fn read_time_ns(bytes: &[u8], at: usize) -> i128 {
    let seconds = i128::from(read_u64(bytes, at).cast_signed());
    let nanos = [8, 9, 10, 11].map(|index| bytes[at + index]);
    seconds * SECOND_NS + i128::from(u32::from_le_bytes(nanos))
}

fn write_time_ns(bytes: &mut [u8], at: usize, ns: i128) {
    let seconds = i64::try_from(ns.div_euclid(SECOND_NS)).unwrap_or(0);
    let nanos = u32::try_from(ns.rem_euclid(SECOND_NS)).unwrap_or(0);
    bytes[at..at + 8].copy_from_slice(&seconds.to_le_bytes());
    bytes[at + 8..at + 12].copy_from_slice(&nanos.to_le_bytes());
}
