//! Virtualizes file metadata: owners, devices, inode numbers, timestamps and disk space.

mod known_files;
mod location;

use std::fs;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use super::disk::path_on_disk;
use super::{Syscall, SyscallAction, changes, fd_probe};
use crate::aliases::PROGRAM_ROOT;
use crate::host_time::to_unix_ns;
use crate::model::files::{FileKey, HostMetadata, VirtualMetadata, Volume, inode_number};
use crate::model::paths::contents::USER_ID;
use crate::tracer::World;
use crate::tracer::fields::{read_u32, read_u64, write_u32, write_u64};
use crate::tracer::state::Fixups;
use location::FileLocation;

const SECOND_NS: i128 = 1_000_000_000;
const BLOCK_BYTES: u64 = 4096;
/// The unit of `st_blocks`.
const SECTOR_BYTES: u64 = 512;

/// The `st_blksize` that files in `/proc` report.
const PROCFS_BLOCK_BYTES: u64 = 1024;

/// The offset of the nanoseconds within a timestamp.
const NANOS_OFFSET: usize = 8;

/// The offset of `stx_mask` in `struct statx`.
const STATX_MASK_OFFSET: usize = 0;

/// Field offsets in `struct stat` or `struct statx`.
struct StatLayout {
    /// The size of the whole structure.
    bytes: usize,
    device: usize,
    mode: usize,
    links: usize,
    /// The user ID, which is followed by the group ID.
    owner: usize,
    block_size: usize,
    inode: usize,
    size: usize,
    blocks: usize,
    atime: usize,
    mtime: usize,
    ctime: usize,
    btime: Option<usize>,
}

impl StatLayout {
    /// Returns whether the device is a 32-bit major number followed by a minor one, as in `statx`.
    fn has_split_device(&self) -> bool {
        self.btime.is_some()
    }

    fn read_device(&self, buffer: &[u8]) -> u64 {
        if self.has_split_device() {
            let major = read_u32(buffer, self.device);
            let minor = read_u32(buffer, self.device + 4);
            libc::makedev(major, minor)
        } else {
            read_u64(buffer, self.device)
        }
    }

    /// Writes the device of a volume, whose major number is 0.
    fn write_device(&self, buffer: &mut [u8], volume: Volume) {
        if self.has_split_device() {
            write_u32(buffer, self.device, 0);
            write_u32(buffer, self.device + 4, volume as u32);
        } else {
            write_u64(buffer, self.device, volume as u64);
        }
    }
}

const STAT: StatLayout = StatLayout {
    bytes: size_of::<libc::stat>(),
    device: offset_of!(libc::stat, st_dev),
    mode: offset_of!(libc::stat, st_mode),
    links: offset_of!(libc::stat, st_nlink),
    owner: offset_of!(libc::stat, st_uid),
    block_size: offset_of!(libc::stat, st_blksize),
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
    mode: 28,
    links: 16,
    owner: 20,
    block_size: 4,
    inode: 32,
    size: 40,
    blocks: 48,
    atime: 64,
    mtime: 112,
    ctime: 96,
    btime: Some(80),
};

/// A relative of `stat`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StatCall {
    Stat,
    Lstat,
    Fstat,
    Fstatat,
    Statx,
    Statfs,
}

impl StatCall {
    /// Returns the `AT_*` flags that the call has or implies.
    fn flags(self, call: &Syscall) -> i32 {
        match self {
            Self::Stat | Self::Statfs => 0,
            Self::Lstat => libc::AT_SYMLINK_NOFOLLOW,
            Self::Fstat => libc::AT_EMPTY_PATH,
            Self::Fstatat => call.int_arg(3),
            Self::Statx => call.int_arg(2),
        }
    }

    /// Returns the address of the call's output.
    fn output(self, call: &Syscall) -> u64 {
        match self {
            Self::Stat | Self::Lstat | Self::Fstat | Self::Statfs => call.args[1],
            Self::Fstatat => call.args[2],
            Self::Statx => call.args[4],
        }
    }
}

/// Handles a `stat` or `statfs` call in the tracer if possible. Otherwise, the kernel executes the
/// call and the result is rewritten on system call exit.
pub(super) fn handle(world: &mut World, call: &Syscall, stat: StatCall) -> SyscallAction {
    if stat != StatCall::Statfs {
        fd_probe::on_lookup(world, call);
    }
    changes::correct_times(world);
    if let Some(action) = emulate_stat(world, call, stat) {
        return action;
    }

    SyscallAction::PassWithFixups(Fixups {
        metadata: true,
        ..Fixups::default()
    })
}

/// Records the file of an `mmap` call, which the filter traps only if it can change the file.
pub(super) fn record_mapping(world: &mut World, call: &Syscall) {
    let fd = call.int_arg(4);
    if let Ok(metadata) = call.fd_link(fd).metadata() {
        world.files.table.mapped.insert(file_key(&metadata));
    }
}

fn file_key(metadata: &fs::Metadata) -> FileKey {
    FileKey {
        device: metadata.dev(),
        inode: metadata.ino(),
        created_ns: creation_time_ns(metadata),
    }
}

/// Replaces the host's time of a file that `node` has changed.
pub(super) fn correct_time(world: &mut World, node: usize, path: PathBuf, time_ns: i128) {
    let location = FileLocation::on_node(world, node, path);
    if let Ok(metadata) = location.metadata()
        && (metadata.is_file() || metadata.is_dir())
        && world
            .files
            .is_recent(metadata.modified().map_or(0, to_unix_ns))
        && !world.files.table.mapped.contains(&file_key(&metadata))
    {
        location.set_modified(&world.nodes[node].directory, time_ns);
        world.files.record_explicit_time(time_ns);
    }
}

/// Handles `utimensat`.
pub(super) fn set_times(world: &mut World, call: &Syscall) -> SyscallAction {
    record_access_time(world, call);
    let modified_address = call.args[2].wrapping_add(size_of::<libc::timespec>() as u64);
    if let Some(time_ns) = call.memory.read_timespec_ns(modified_address) {
        world.files.record_explicit_time(time_ns.into());
    }
    SyscallAction::PassThrough
}

/// Records the access time that a `utimensat` call sets.
fn record_access_time(world: &mut World, call: &Syscall) {
    let times = call.args[2];
    let flags = call.int_arg(3) | libc::AT_EMPTY_PATH;
    let Some(metadata) = read_metadata(world, call, flags) else {
        return;
    };

    let key = file_key(&metadata);
    if let Some(time_ns) = call.memory.read_timespec_ns(times) {
        world.files.table.accessed_ns.insert(key, time_ns.into());
    } else {
        world.files.table.accessed_ns.remove(&key);
    }
}

/// Returns the real metadata of the file that a call with these `AT_*` flags refers to.
fn read_metadata(world: &World, call: &Syscall, flags: i32) -> Option<fs::Metadata> {
    FileLocation::from_call(world, call, flags)?.metadata().ok()
}

/// Rewrites the output of a completed `stat` or `statfs` call with virtual values.
pub(super) fn rewrite_result(world: &mut World, call: &Syscall, stat: StatCall) {
    let layout = match stat {
        StatCall::Stat | StatCall::Lstat | StatCall::Fstat | StatCall::Fstatat => &STAT,
        StatCall::Statx => &STATX,
        StatCall::Statfs => {
            rewrite_statfs(world, call);
            return;
        }
    };

    let address = stat.output(call);
    if let Some(mut buffer) = call.memory.read_vec(address, layout.bytes) {
        virtualize(world, call, stat.flags(call), &mut buffer, layout, None);
        call.memory.write(address, &buffer);
    }
}

/// Rewrites a `struct statfs` to describe an ext4 file system of 256 GiB, which is half empty
/// unless a fault fills it. A file system without blocks, such as `/proc`, is left as it is.
fn rewrite_statfs(world: &World, call: &Syscall) {
    const TOTAL: u64 = 1 << 26;
    const FREE: u64 = TOTAL / 2;
    const ST_VALID: u64 = 0x20;

    let address = call.args[1];
    let blocks_address = address + offset_of!(libc::statfs, f_blocks) as u64;
    if call.memory.read_u64(blocks_address) == Some(0) {
        return;
    }

    let is_full = world.disks.is_full(world.node_index(call.thread))
        && real_path(call).is_some_and(|path| path_on_disk(world, call, &path).is_some());
    let free_blocks = if is_full { 0 } else { FREE };
    let fields = [
        libc::EXT4_SUPER_MAGIC as u64, // f_type
        BLOCK_BYTES,                   // f_bsize
        TOTAL,                         // f_blocks
        free_blocks,                   // f_bfree
        free_blocks,                   // f_bavail
        TOTAL,                         // f_files
        FREE,                          // f_ffree
        0,                             // f_fsid
        255,                           // f_namelen
        BLOCK_BYTES,                   // f_frsize
        ST_VALID,                      // f_flags
    ];
    let words = fields.map(u64::to_le_bytes);
    call.memory.write(address, words.as_flattened());
}

/// Emulates a `stat` call with metadata that the tracer reads itself. Returns `None` if the kernel
/// must handle it, as in `/proc`, where the tracer might see a different file than the tracee.
fn emulate_stat(world: &mut World, call: &Syscall, stat: StatCall) -> Option<SyscallAction> {
    if matches!(stat, StatCall::Statx | StatCall::Statfs) {
        return None;
    }

    let flags = stat.flags(call);
    let metadata = match FileLocation::from_call(world, call, flags)?.metadata() {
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
    let mut buffer = encode_stat(&metadata);
    virtualize(world, call, flags, &mut buffer, &STAT, Some(metadata));
    let written = call.memory.write(stat.output(call), &buffer);
    written.then_some(SyscallAction::Return(0))
}

/// Returns whether the call identifies the file by path rather than by descriptor.
fn has_path(call: &Syscall) -> bool {
    call.path.as_ref().is_some_and(|name| !name.is_empty())
}

/// Returns a file's real creation time in nanoseconds since the Unix epoch, or 0 if unavailable.
fn creation_time_ns(metadata: &fs::Metadata) -> i128 {
    metadata.created().map_or(0, to_unix_ns)
}

/// Encodes the fields of a `struct stat` that [`virtualize`] reads or keeps.
fn encode_stat(metadata: &fs::Metadata) -> [u8; STAT.bytes] {
    let mut buffer = [0; STAT.bytes];
    let u64_fields = [
        (STAT.device, metadata.dev()),
        (STAT.inode, metadata.ino()),
        (offset_of!(libc::stat, st_rdev), metadata.rdev()),
        (STAT.size, metadata.size()),
        (STAT.mtime, metadata.mtime().cast_unsigned()),
        (STAT.mtime + NANOS_OFFSET, metadata.mtime_nsec() as u64),
        (STAT.ctime, metadata.ctime().cast_unsigned()),
        (STAT.ctime + NANOS_OFFSET, metadata.ctime_nsec() as u64),
    ];
    for (offset, value) in u64_fields {
        write_u64(&mut buffer, offset, value);
    }

    // These values are 32 bits wide in the kernel, even where the field has 64 bits.
    write_u32(&mut buffer, STAT.links, metadata.nlink() as u32);
    write_u32(&mut buffer, STAT.mode, metadata.mode());
    buffer
}

/// Replaces the real metadata in `buffer` with the virtual values that the tracee sees. `metadata`
/// is that of the same file, if the tracer has already read it.
fn virtualize(
    world: &mut World,
    call: &Syscall,
    flags: i32,
    buffer: &mut [u8],
    layout: &StatLayout,
    metadata: Option<fs::Metadata>,
) {
    let kind = read_u32(buffer, layout.mode) & libc::S_IFMT;
    if kind == libc::S_IFDIR {
        // One link means that the file system does not count subdirectories.
        write_u32(buffer, layout.links, 1);
        write_u64(buffer, layout.size, BLOCK_BYTES);
    }

    // Only a file that was created during the run has its creation time in its key.
    let start_ns = world.files.earliest_timestamp_ns();
    let mut created_ns = 0;
    if read_time_ns(buffer, layout.ctime) >= start_ns
        && let Some(metadata) = metadata.or_else(|| read_metadata(world, call, flags))
        && creation_time_ns(&metadata) >= start_ns
    {
        created_ns = creation_time_ns(&metadata);
    }

    let inode = read_u64(buffer, layout.inode);
    let modified_ns = read_time_ns(buffer, layout.mtime);
    let real = HostMetadata {
        key: FileKey {
            device: layout.read_device(buffer),
            inode,
            created_ns,
        },
        kind,
        size: read_u64(buffer, layout.size),
        modified_ns,
        is_recent: world.files.is_recent(modified_ns),
    };

    let seen = observe(world, call, flags, real);
    let accessed_ns = world.files.table.accessed_ns.get(&real.key).copied();
    write_virtual_fields(buffer, layout, &seen, accessed_ns);
}

/// Overwrites the fields that depend on the host. `accessed_ns` is a time that a program has set.
fn write_virtual_fields(
    buffer: &mut [u8],
    layout: &StatLayout,
    seen: &VirtualMetadata,
    accessed_ns: Option<i128>,
) {
    let mode = read_u32(buffer, layout.mode);
    let sectors = read_u64(buffer, layout.size).next_multiple_of(BLOCK_BYTES) / SECTOR_BYTES;

    layout.write_device(buffer, seen.volume);
    write_u64(buffer, layout.inode, seen.inode);
    write_u64(buffer, layout.blocks, sectors);
    write_u32(buffer, layout.block_size, BLOCK_BYTES as u32);
    write_u32(buffer, layout.owner, USER_ID);
    write_u32(buffer, layout.owner + 4, USER_ID);
    if seen.volume == Volume::Program {
        // These bits depend on the umask of the checkout.
        write_u32(buffer, layout.mode, mode & !(libc::S_IWGRP | libc::S_IWOTH));
    }

    let accessed_ns = accessed_ns.unwrap_or(seen.modified_ns);
    write_time_ns(buffer, layout.atime, accessed_ns);
    write_time_ns(buffer, layout.mtime, seen.modified_ns);
    write_time_ns(buffer, layout.ctime, seen.changed_ns);
    if let Some(btime) = layout.btime {
        write_time_ns(buffer, btime, seen.created_ns);
        // The fields after the device, such as the mount ID, are reported as absent.
        let mask = libc::STATX_BASIC_STATS | libc::STATX_BTIME;
        write_u32(buffer, STATX_MASK_OFFSET, mask);
        buffer[layout.device + 8..].fill(0);
    }
}

/// Looks up the file of a call in the table of observed files.
fn observe(
    world: &mut World,
    call: &Syscall,
    flags: i32,
    mut real: HostMetadata,
) -> VirtualMetadata {
    let now_ns = world.clock_reading_ns(call.thread, libc::CLOCK_REALTIME);
    let given = String::from_utf8_lossy(&call.given_path);
    let is_program_path = given.starts_with(PROGRAM_ROOT);

    // An ancestor of a program's directory can be any directory, including `/` and `/tmp`.
    if real.kind == libc::S_IFDIR
        && is_program_path
        && let Some(path) = &call.path
        && world.aliases().visible_path(path).is_none()
    {
        real.key = FileKey {
            device: u64::MAX,
            inode: inode_number(&given, 0),
            created_ns: 0,
        };
    }

    known_files::register(&mut world.files);
    if !world.files.table.contains(real.key) {
        let name = if is_program_path {
            given.into_owned()
        } else {
            let path = real_path(call).unwrap_or_default();
            world.files.visible_name(path.as_os_str().as_bytes())
        };
        match known_files::installed_metadata(&world.files, real, &name) {
            Some(seen) => world.files.table.insert_known(real, &name, seen),
            None => world.files.table.insert(real, &name, now_ns),
        }
    }

    let seen = world.files.table.observe(real, now_ns);
    // Before Linux 6.13, two writes within a few milliseconds can get the same timestamp. The
    // virtual time is not the real one, so the next write is certain to change it. But inotify
    // would report the correction as a write.
    let is_own = seen.volume == Volume::Nodes && real.kind != libc::S_IFLNK;
    if real.is_recent && is_own && !world.files.has_watcher {
        let dir = &world.nodes[world.node_index(call.thread)].directory;
        if let Some(location) = FileLocation::from_call(world, call, flags) {
            location.set_modified(dir, seen.modified_ns);
            world.files.record_explicit_time(seen.modified_ns);
        }
    }
    seen
}

/// Returns the real path of the call's file, without redundant slashes and `.` components.
fn real_path(call: &Syscall) -> Option<PathBuf> {
    if has_path(call) {
        Some(call.absolute_path()?.components().collect())
    } else {
        let fd = call.int_arg(0);
        fs::read_link(call.fd_link(fd)).ok()
    }
}

fn read_time_ns(bytes: &[u8], offset: usize) -> i128 {
    let seconds = read_u64(bytes, offset).cast_signed();
    let nanos = read_u32(bytes, offset + NANOS_OFFSET);
    i128::from(seconds) * SECOND_NS + i128::from(nanos)
}

fn write_time_ns(bytes: &mut [u8], offset: usize, ns: i128) {
    let seconds = i64::try_from(ns.div_euclid(SECOND_NS)).unwrap_or(0);
    let nanos = u32::try_from(ns.rem_euclid(SECOND_NS)).unwrap_or(0);
    write_u64(bytes, offset, seconds.cast_unsigned());
    write_u32(bytes, offset + NANOS_OFFSET, nanos);
}
