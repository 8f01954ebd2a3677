//! Virtualizes file metadata: inode numbers, timestamps and free disk space.

use std::ffi::OsStr;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::{Answer, Call};
use crate::arch::legacy;
use crate::machine_time::since_1970_ns;
use crate::model::files::Real;
use crate::raw::descriptors;
use crate::world::World;
use crate::world::table::{Amend, ThreadId};

const SECOND_NS: i128 = 1_000_000_000;
const BLOCK_BYTES: u64 = 512;

/// The `st_blksize` that files in `/proc` report.
const KERNEL_BLOCK_BYTES: u64 = 1024;

/// Files changed this shortly before the run count as part of it, as the node directories do.
const BEFORE_NS: i128 = SECOND_NS;

/// Field offsets in `struct stat` or `struct statx`.
struct Layout {
    bytes: usize,
    device: usize,
    number: usize,
    size: usize,
    blocks: usize,
    read: usize,
    written: usize,
    changed: usize,
    born: Option<usize>,
}

const STAT: Layout = Layout {
    bytes: size_of::<libc::stat>(),
    device: offset_of!(libc::stat, st_dev),
    number: offset_of!(libc::stat, st_ino),
    size: offset_of!(libc::stat, st_size),
    blocks: offset_of!(libc::stat, st_blocks),
    read: offset_of!(libc::stat, st_atime),
    written: offset_of!(libc::stat, st_mtime),
    changed: offset_of!(libc::stat, st_ctime),
    born: None,
};

const STATX: Layout = Layout {
    bytes: 256,
    device: 136,
    number: 32,
    size: 40,
    blocks: 48,
    read: 64,
    written: 112,
    changed: 96,
    born: Some(80),
};

/// Handles a `stat` or `statfs` call in the tracer if possible. Otherwise, the kernel executes the
/// call and the result is rewritten on system call exit.
pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    if let Some(answer) = from_here(world, call) {
        return answer;
    }
    Answer::PassAndAmend(Amend {
        metadata: true,
        ..Amend::default()
    })
}

/// Passes a call with rewritten arguments to the kernel, and amends any file metadata it returns.
pub(super) fn after(call: &Call, amend: Amend) -> Answer {
    let metadata = matches!(
        call.number,
        legacy::SYS_stat | legacy::SYS_lstat | libc::SYS_newfstatat | libc::SYS_statx
    );
    Answer::PassAndAmend(Amend { metadata, ..amend })
}

/// Rewrites the output of a completed `stat` or `statfs` call with virtual values.
pub(crate) fn put_right(world: &mut World, id: ThreadId) {
    let call = Call::of(world, id, true);
    match call.number {
        libc::SYS_statfs | libc::SYS_fstatfs => room(&call),
        libc::SYS_statx => file(world, &call, call.args[4], &STATX),
        libc::SYS_newfstatat => file(world, &call, call.args[2], &STAT),
        _ => file(world, &call, call.args[1], &STAT),
    }
}

/// Rewrites a `struct statfs` to report half of the blocks and inodes as free.
fn room(call: &Call) {
    const TOTAL: u64 = 16;
    const FREE: [u64; 2] = [24, 32];
    const NUMBERS: u64 = 40;
    const FREE_NUMBERS: u64 = 48;
    let at = call.args[1];
    let half = |offset| call.memory.u64(at + offset).unwrap_or(0) / 2;
    let (blocks, numbers) = (half(TOTAL), half(NUMBERS));
    for offset in FREE {
        call.memory.write(at + offset, &blocks.to_le_bytes());
    }
    call.memory.write(at + FREE_NUMBERS, &numbers.to_le_bytes());
}

/// Emulates a `stat` call with metadata that the tracer reads itself. Returns `None` if the kernel
/// must handle it, as in `/proc`, where the tracer might see a different file than the tracee.
fn from_here(world: &mut World, call: &Call) -> Option<Answer> {
    let at = match call.number {
        libc::SYS_fstat | legacy::SYS_stat | legacy::SYS_lstat => call.args[1],
        libc::SYS_newfstatat => call.args[2],
        _ => return None,
    };
    let found = match Place::of(world, call)?.look() {
        Ok(found) => found,
        Err(error) => {
            let is_missing = error.raw_os_error() == Some(libc::ENOENT) && has_name(call);
            return is_missing.then(|| super::error(libc::ENOENT));
        }
    };
    // A symlink may lead into `/proc`, whose files depend on the calling process.
    if found.blksize() == KERNEL_BLOCK_BYTES {
        return None;
    }
    let mut told = stat(&found);
    show(world, call, &mut told, &STAT, || born_ns(&found));
    let written = call.memory.write(at, &told);
    written.then_some(Answer::Return(0))
}

/// Returns whether the call identifies the file by path rather than by descriptor.
fn has_name(call: &Call) -> bool {
    call.path.as_ref().is_some_and(|name| !name.is_empty())
}

/// The location of a tracee's file, as seen from the tracer.
struct Place {
    path: PathBuf,
    follows: bool,
    /// The tracee's root directory, if it has its own. Paths and symlinks must not escape it.
    root: Option<PathBuf>,
}

impl Place {
    /// Locates the file that a call refers to. Returns `None` for paths that may resolve
    /// differently in the tracer.
    fn of(world: &World, call: &Call) -> Option<Self> {
        let (directory, flags) = match call.number {
            legacy::SYS_stat => (libc::AT_FDCWD, 0),
            legacy::SYS_lstat => (libc::AT_FDCWD, libc::AT_SYMLINK_NOFOLLOW),
            libc::SYS_fstat => (call.int(0), libc::AT_EMPTY_PATH),
            libc::SYS_newfstatat => (call.int(0), call.int(3)),
            _ => (call.int(0), call.int(2)),
        };
        let tid = call.memory.0;
        let base = match directory {
            libc::AT_FDCWD => format!("/proc/{tid}/cwd"),
            fd => format!("/proc/{tid}/fd/{fd}"),
        };
        if !has_name(call) {
            let is_descriptor = flags & libc::AT_EMPTY_PATH != 0;
            return is_descriptor.then(|| Self {
                path: base.into(),
                follows: true,
                root: None,
            });
        }
        let name = Path::new(OsStr::from_bytes(call.path.as_ref()?));
        let is_elsewhere = ELSEWHERE
            .iter()
            .any(|directory| name.starts_with(directory));
        let has_root = world.nodes[world.node_of(call.thread)].init.is_some();
        let base = match has_root && name.is_relative() {
            true => std::fs::read_link(base).ok()?,
            false => base.into(),
        };
        (!is_elsewhere).then(|| Self {
            path: base.join(name),
            root: has_root.then(|| format!("/proc/{tid}/root").into()),
            follows: flags & libc::AT_SYMLINK_NOFOLLOW == 0,
        })
    }

    fn look(&self) -> std::io::Result<std::fs::Metadata> {
        if let Some(root) = &self.root {
            descriptors::find_in_root(root, &self.path, self.follows)?.metadata()
        } else if self.follows {
            std::fs::metadata(&self.path)
        } else {
            std::fs::symlink_metadata(&self.path)
        }
    }
}

/// Directories whose contents may differ between the tracee and the tracer.
const ELSEWHERE: [&str; 3] = ["/proc", "/dev", "/sys"];

/// Returns a file's real creation time in nanoseconds since the Unix epoch, or 0 if unavailable.
fn born_ns(found: &std::fs::Metadata) -> i128 {
    found.created().map_or(0, since_1970_ns)
}

/// Encodes metadata as a `struct stat`.
fn stat(found: &std::fs::Metadata) -> [u8; STAT.bytes] {
    let mut told = [0; STAT.bytes];
    let words = [
        (STAT.device, found.dev()),
        (STAT.number, found.ino()),
        (offset_of!(libc::stat, st_rdev), found.rdev()),
        (STAT.size, found.size()),
        (STAT.blocks, found.blocks()),
        (STAT.read, found.atime().cast_unsigned()),
        (STAT.read + 8, found.atime_nsec().cast_unsigned()),
        (STAT.written, found.mtime().cast_unsigned()),
        (STAT.written + 8, found.mtime_nsec().cast_unsigned()),
        (STAT.changed, found.ctime().cast_unsigned()),
        (STAT.changed + 8, found.ctime_nsec().cast_unsigned()),
    ];
    for (at, word) in words {
        put_word(&mut told, at, word);
    }
    // These values are 32 bits wide in the kernel, even where the field has 64 bits.
    let halves = [
        (offset_of!(libc::stat, st_nlink), found.nlink() as u32),
        (offset_of!(libc::stat, st_mode), found.mode()),
        (offset_of!(libc::stat, st_uid), found.uid()),
        (offset_of!(libc::stat, st_gid), found.gid()),
        (offset_of!(libc::stat, st_blksize), found.blksize() as u32),
    ];
    for (at, half) in halves {
        told[at..at + 4].copy_from_slice(&half.to_le_bytes());
    }
    told
}

fn file(world: &mut World, call: &Call, at: u64, layout: &Layout) {
    if let Some(mut told) = call.memory.block(at, layout.bytes) {
        // Only `statx` reports the creation time, so look it up separately.
        let place = Place::of(world, call);
        let born = || place.and_then(|place| place.look().ok());
        show(world, call, &mut told, layout, || {
            born().as_ref().map_or(0, born_ns)
        });
        call.memory.write(at, &told);
    }
}

/// Replaces the real metadata in `told` with the virtual values that the tracee sees.
fn show(
    world: &mut World,
    call: &Call,
    told: &mut [u8],
    layout: &Layout,
    born_ns: impl FnOnce() -> i128,
) {
    let begun_ns = world.begun_ns - BEFORE_NS;
    let written_ns = time_ns(told, layout.written);
    put_time(told, layout.read, written_ns);
    if time_ns(told, layout.changed) >= begun_ns {
        let real = Real {
            device: word(told, layout.device),
            number: word(told, layout.number),
            born_ns: born_ns(),
            size: word(told, layout.size),
            written_ns,
        };
        let now_ns = world.shown_ns(call.thread, libc::CLOCK_REALTIME);
        let node = world.node_of(call.thread);
        let shown = world.nodes[node].files.show(real, begun_ns, now_ns);
        put_word(told, layout.number, shown.number);
        let blocks = real.size.div_ceil(4096) * 4096 / BLOCK_BYTES;
        put_word(told, layout.blocks, blocks);
        for time in [layout.read, layout.written, layout.changed] {
            put_time(told, time, shown.written_ns);
        }
        if let Some(born) = layout.born {
            put_time(told, born, shown.born_ns);
        }
    }
}

fn word(bytes: &[u8], at: usize) -> u64 {
    let word = std::array::from_fn(|index| bytes[at + index]);
    u64::from_le_bytes(word)
}

fn put_word(bytes: &mut [u8], at: usize, value: u64) {
    bytes[at..at + 8].copy_from_slice(&value.to_le_bytes());
}

fn time_ns(bytes: &[u8], at: usize) -> i128 {
    let seconds = i128::from(word(bytes, at).cast_signed());
    let parts = [8, 9, 10, 11].map(|index| bytes[at + index]);
    seconds * SECOND_NS + i128::from(u32::from_le_bytes(parts))
}

fn put_time(bytes: &mut [u8], at: usize, ns: i128) {
    let seconds = i64::try_from(ns.div_euclid(SECOND_NS)).unwrap_or(0);
    let parts = u32::try_from(ns.rem_euclid(SECOND_NS)).unwrap_or(0);
    bytes[at..at + 8].copy_from_slice(&seconds.to_le_bytes());
    bytes[at + 8..at + 12].copy_from_slice(&parts.to_le_bytes());
}
