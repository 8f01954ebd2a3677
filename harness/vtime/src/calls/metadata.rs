//! What is told of files: their numbers and times, and how much room is left for them.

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

/// What files of `/proc` say about themselves.
const KERNEL_BLOCK_BYTES: u64 = 1024;

/// Files are as old as the run if they changed so shortly before it: their directories did.
const BEFORE_NS: i128 = SECOND_NS;

/// Where things stand in `struct stat` and in `struct statx`.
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

/// What is told of files that can be found from here, at once; else the kernel tells, and it is put
/// right afterwards.
pub(super) fn answer(world: &mut World, call: &Call) -> Answer {
    if let Some(answer) = from_here(world, call) {
        return answer;
    }
    Answer::PassAndAmend(Amend {
        metadata: true,
        ..Amend::default()
    })
}

/// Lets the kernel make a call whose arguments have been changed, which may tell of a file.
pub(super) fn after(call: &Call, amend: Amend) -> Answer {
    let metadata = matches!(
        call.number,
        legacy::SYS_stat | legacy::SYS_lstat | libc::SYS_newfstatat | libc::SYS_statx
    );
    Answer::PassAndAmend(Amend { metadata, ..amend })
}

/// The call has been made: what it wrote becomes what programs see.
pub(crate) fn put_right(world: &mut World, id: ThreadId) {
    let call = Call::of(world, id, true);
    match call.number {
        libc::SYS_statfs | libc::SYS_fstatfs => room(&call),
        libc::SYS_statx => file(world, &call, call.args[4], &STATX),
        libc::SYS_newfstatat => file(world, &call, call.args[2], &STAT),
        _ => file(world, &call, call.args[1], &STAT),
    }
}

/// Half of the file system is free.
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

/// Answers a `stat` call with metadata that the harness reads itself; `None` where the harness
/// might see another file than the node does, as in `/proc`.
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
    // A link may lead to the kernel's files, which are others for everybody.
    if found.blksize() == KERNEL_BLOCK_BYTES {
        return None;
    }
    let mut told = stat(&found);
    show(world, call, &mut told, &STAT, || born_ns(&found));
    let written = call.memory.write(at, &told);
    written.then_some(Answer::Return(0))
}

/// Whether the call is about a file by its name, not by its descriptor.
fn has_name(call: &Call) -> bool {
    call.path.as_ref().is_some_and(|name| !name.is_empty())
}

/// Where a file is found from here.
struct Place {
    path: PathBuf,
    follows: bool,
    /// The program's root, if it has its own: paths and links must not lead out of it.
    root: Option<PathBuf>,
}

impl Place {
    /// The file that a call asks for; nothing for those that are others for everybody.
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

/// Files that are not the same for a program and for us.
const ELSEWHERE: [&str; 3] = ["/proc", "/dev", "/sys"];

/// When a file came into being, by the machine's clock.
fn born_ns(found: &std::fs::Metadata) -> i128 {
    found.created().map_or(0, since_1970_ns)
}

/// A `struct stat`.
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
    // These have four bytes in the kernel, even where their fields have eight.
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
        // Not all calls tell when it came into being.
        let place = Place::of(world, call);
        let born = || place.and_then(|place| place.look().ok());
        show(world, call, &mut told, layout, || {
            born().as_ref().map_or(0, born_ns)
        });
        call.memory.write(at, &told);
    }
}

/// What the machine tells of a file becomes what programs see.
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
