//! Virtualizes file metadata: owners, devices, inode numbers, timestamps and disk space.

mod location;

use std::fs;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;

use super::{Syscall, SyscallAction, fd_probe};
use crate::aliases::PROGRAM_ROOT;
use crate::host_time::to_unix_ns;
use crate::model::files::{HostMetadata, VirtualMetadata, Volume, inode_number};
use crate::model::paths::contents::USER_ID;
use crate::tracer::World;
use crate::tracer::state::Fixups;
use location::FileLocation;

const SECOND_NS: i128 = 1_000_000_000;
const BLOCK_BYTES: u64 = 4096;
/// The unit of `st_blocks`.
const SECTOR_BYTES: u64 = 512;

/// The `st_blksize` that files in `/proc` report.
const PROCFS_BLOCK_BYTES: u64 = 1024;

/// The time by which the timestamp of a file may lag behind the host's clock.
const START_MARGIN_NS: i128 = SECOND_NS;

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
        fd_probe::charge_repeated_lookup(world, call);
    }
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
    if let Ok(file) = call.fd_link(call.int_arg(4)).metadata() {
        world
            .files
            .table
            .mapped
            .insert((file.dev(), file.ino(), creation_time_ns(&file)));
    }
}

/// Handles `utimensat`.
pub(super) fn set_times(world: &mut World, call: &Syscall) -> SyscallAction {
    record_access_time(world, call);
    SyscallAction::PassThrough
}

/// Records the access time that a `utimensat` call sets.
fn record_access_time(world: &mut World, call: &Syscall) -> Option<()> {
    let flags = call.int_arg(3) | libc::AT_EMPTY_PATH;
    let file = FileLocation::from_call(world, call, flags)?
        .metadata()
        .ok()?;
    let node = world.node_index(call.thread);
    if file.is_dir()
        && call
            .absolute_path()
            .is_some_and(|it| !it.starts_with(&world.nodes[node].directory))
    {
        let note = "set the times of a directory outside its own, which always look the same";
        world.diagnostics.record_note(Some(node), note);
    }
    let key = (file.dev(), file.ino(), creation_time_ns(&file));
    match call.memory.read_timespec_ns(call.args[2]) {
        Some(ns) => world.files.table.accessed_ns.insert(key, ns.into()),
        None => world.files.table.accessed_ns.remove(&key),
    }
    .map(drop)
}

/// Rewrites the output of a completed `stat` or `statfs` call with virtual values.
pub(super) fn rewrite_result(world: &mut World, call: &Syscall, stat: StatCall) {
    let layout = match stat {
        StatCall::Stat | StatCall::Lstat | StatCall::Fstat | StatCall::Fstatat => &STAT,
        StatCall::Statx => &STATX,
        StatCall::Statfs => {
            rewrite_statfs(call);
            return;
        }
    };

    let address = stat.output(call);
    if let Some(mut buffer) = call.memory.read_vec(address, layout.bytes) {
        virtualize(world, call, stat.flags(call), &mut buffer, layout, None);
        call.memory.write(address, &buffer);
    }
}

/// Rewrites a `struct statfs` to describe a half-empty ext4 file system of 256 GiB. A file system
/// without blocks, such as `/proc`, is left as it is.
fn rewrite_statfs(call: &Syscall) {
    const ALL: u64 = 1 << 26;
    let at = call.args[1];
    if call
        .memory
        .read_u64(at + offset_of!(libc::statfs, f_blocks) as u64)
        != Some(0)
    {
        // These are the fields from `f_type` to `f_flags`, which has only `ST_VALID`.
        let fields = [
            libc::EXT4_SUPER_MAGIC as u64,
            BLOCK_BYTES,
            ALL,
            ALL / 2,
            ALL / 2,
            ALL,
            ALL / 2,
            0,
            255,
            BLOCK_BYTES,
            0x20,
        ];
        call.memory
            .write(at, fields.map(u64::to_le_bytes).as_flattened());
    }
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
        (STAT.mtime + 8, metadata.mtime_nsec().cast_unsigned()),
        (STAT.ctime, metadata.ctime().cast_unsigned()),
        (STAT.ctime + 8, metadata.ctime_nsec().cast_unsigned()),
    ];
    for (at, word) in u64_fields {
        write_u64(&mut buffer, at, word);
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
    let (start_ns, is_statx) = (
        world.files.created_at_ns() - START_MARGIN_NS,
        layout.btime.is_some(),
    );
    let (mode, device) = (
        read_u64(buffer, layout.mode) as u32,
        read_u64(buffer, layout.device),
    );
    if mode & libc::S_IFMT == libc::S_IFDIR {
        // One link means that the file system does not count subdirectories.
        write_u32(buffer, layout.links, 1);
        write_u64(buffer, layout.size, BLOCK_BYTES);
    }
    let read_metadata =
        || metadata.or_else(|| FileLocation::from_call(world, call, flags)?.metadata().ok());
    let new_file = (read_time_ns(buffer, layout.ctime) >= start_ns)
        .then(read_metadata)
        .flatten();
    let modified_ns = read_time_ns(buffer, layout.mtime);
    let real = HostMetadata {
        key: (
            if is_statx {
                libc::makedev(device as u32, (device >> 32) as u32)
            } else {
                device
            },
            read_u64(buffer, layout.inode),
            new_file
                .as_ref()
                .map(creation_time_ns)
                .filter(|it| *it >= start_ns)
                .unwrap_or(0),
        ),
        kind: mode & libc::S_IFMT,
        size: read_u64(buffer, layout.size),
        modified_ns,
        is_recent: modified_ns >= start_ns,
    };
    let seen = observe(world, call, flags, real);
    write_u64(
        buffer,
        layout.device,
        (seen.volume as u64) << if is_statx { 32 } else { 0 },
    );
    write_u64(buffer, layout.inode, seen.inode);
    write_u64(
        buffer,
        layout.blocks,
        real.size.next_multiple_of(BLOCK_BYTES) / SECTOR_BYTES,
    );
    write_u32(buffer, layout.block_size, BLOCK_BYTES as u32);
    write_u32(buffer, layout.owner, USER_ID);
    write_u32(buffer, layout.owner + 4, USER_ID);
    if seen.volume == Volume::Program {
        // These bits depend on the umask of the checkout.
        write_u32(buffer, layout.mode, mode & !0o022);
    }
    let accessed_ns = world.files.table.accessed_ns.get(&real.key).copied();
    write_time_ns(
        buffer,
        layout.atime,
        accessed_ns.unwrap_or(seen.modified_ns),
    );
    write_time_ns(buffer, layout.mtime, seen.modified_ns);
    write_time_ns(buffer, layout.ctime, seen.modified_ns);
    if let Some(btime) = layout.btime {
        write_time_ns(buffer, btime, seen.created_ns);
        // The fields after the device, such as the mount ID, are reported as absent.
        write_u32(buffer, 0, libc::STATX_BASIC_STATS | libc::STATX_BTIME);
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
    let real_path = || match has_path(call) {
        true => call.absolute_path().map(|it| it.components().collect()),
        false => fs::read_link(call.fd_link(call.int_arg(0))).ok(),
    };
    // An ancestor of a program's directory can be any directory, including `/` and `/tmp`.
    let is_ancestor = real.kind == libc::S_IFDIR
        && given.starts_with(PROGRAM_ROOT)
        && call
            .path
            .as_ref()
            .is_some_and(|it| world.aliases().visible_path(it).is_none());
    if is_ancestor {
        real.key = (u64::MAX, inode_number(&given, 0), 0);
    }
    if !world.files.table.contains(real.key) {
        let name = match given.starts_with(PROGRAM_ROOT) {
            true => given.into_owned(),
            false => world
                .files
                .visible_name(real_path().unwrap_or_default().as_os_str().as_bytes()),
        };
        world.files.table.insert(real, &name, now_ns);
    }
    let seen = world.files.table.observe(real, now_ns);
    // Before Linux 6.13, two writes within a few milliseconds can get the same timestamp. The
    // virtual time is years ago, so the next write is certain to change it.
    if real.is_recent && seen.volume == Volume::Nodes && real.kind != libc::S_IFLNK {
        let dir = &world.nodes[world.node_index(call.thread)].directory;
        FileLocation::from_call(world, call, flags)
            .and_then(|it| it.set_modified(dir, seen.modified_ns));
    }
    seen
}

fn write_u32(bytes: &mut [u8], at: usize, value: u32) {
    bytes[at..at + 4].copy_from_slice(&value.to_le_bytes());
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
