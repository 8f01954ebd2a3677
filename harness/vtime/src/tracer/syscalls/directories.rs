//! Lists directories in alphabetical order, which is the same on every file system.
//!
//! The tracer reads a directory when its listing starts. The offset of the descriptor is then an
//! index into that snapshot, so that `rewinddir` and `seekdir` work.

use std::ffi::OsStr;
use std::fs::{self, FileType};
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use nix::unistd::Whence;

use super::fd_probe::{FdProbe, fd_target};
use super::{Syscall, SyscallAction, fail_with, procfs};
use crate::aliases::HIDDEN_PREFIX;
use crate::model::files::{NODE_SHM_DIR, Volume, inode_number};
use crate::tracer::World;

/// The offset of the name in a `struct linux_dirent64`.
const NAME_OFFSET: usize = 19;

/// An entry of a directory. Entries are ordered by name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    name: Vec<u8>,
    /// A `DT_*` constant.
    kind: u8,
}

impl Entry {
    fn directory(name: &str) -> Self {
        Self {
            name: name.into(),
            kind: libc::DT_DIR,
        }
    }

    /// Encodes a `struct linux_dirent64` for the directory that programs see at `parent`.
    fn encode(&self, parent: &str, next_offset: u64) -> Vec<u8> {
        let path = [parent, "/", &String::from_utf8_lossy(&self.name)].concat();
        let length = (NAME_OFFSET + self.name.len() + 1).next_multiple_of(8);

        let mut record = Vec::with_capacity(length);
        record.extend(inode_number(&path, 0).to_le_bytes());
        record.extend(next_offset.to_le_bytes());
        record.extend((length as u16).to_le_bytes());
        record.push(self.kind);
        record.extend(&self.name);
        record.resize(length, 0);
        record
    }
}

/// Emulates `getdents64`.
pub(super) fn getdents(world: &mut World, call: &Syscall) -> SyscallAction {
    let fd = call.int_arg(0);
    let [_, buffer, capacity, ..] = call.args;
    let target = fd_target(call, fd);
    let path = world.files.visible_name(&target);
    let ids = procfs::list_ids(world, call, &target);
    if ids.is_none() && Volume::of_path(&path) == Volume::Kernel {
        return SyscallAction::PassThrough;
    }

    let probe = FdProbe::new(world, call, fd);
    let Some(start) = probe.seek(world, call, 0, Whence::SeekCur) else {
        return fail_with(libc::EBADF);
    };

    let real_dir = Path::new(OsStr::from_bytes(&target));
    let omits = world.aliases().is_unlisted;
    let is_program = Volume::of_path(&path) == Volume::Program;
    let is_unlisted = |entry: &Entry| {
        if !is_program {
            return entry.name == NODE_SHM_DIR.as_bytes();
        }
        let real_path = real_dir.join(OsStr::from_bytes(&entry.name));
        omits.is_some_and(|omits| omits(&real_path, entry.kind == libc::DT_DIR))
    };

    let snapshot = world.thread_process_mut(call.thread).listings.remove(&fd);
    let records = match snapshot {
        Some(records) if start > 0 => records,
        _ => match read_entries(world, &call.fd_link(fd), real_dir, ids) {
            Ok(mut entries) => {
                entries.retain(|entry| !is_unlisted(entry));
                encode_entries(&entries, &path)
            }
            Err(error) => return fail_with(error.raw_os_error().unwrap_or(libc::EIO)),
        },
    };

    if start >= records.len() {
        return SyscallAction::Return(0);
    }

    let count = count_fitting(&records[start..], capacity as u32 as usize);
    let bytes = records[start..start + count].concat();
    if count == 0 || !call.memory.write(buffer, &bytes) {
        return fail_with(libc::EINVAL);
    }

    let process = world.thread_process_mut(call.thread);
    process.listings.insert(fd, records);
    match probe.seek(world, call, start + count, Whence::SeekSet) {
        Some(_) => SyscallAction::Return(bytes.len() as i64),
        None => fail_with(libc::EIO),
    }
}

/// Returns the sorted entries of `real_dir`, which the tracer reaches through `link`. In `/proc`,
/// `ids` replaces them.
fn read_entries(
    world: &World,
    link: &Path,
    real_dir: &Path,
    ids: Option<Vec<i32>>,
) -> io::Result<Vec<Entry>> {
    let listing = fs::read_dir(link)?;
    let mut entries = Vec::new();
    if let Some(ids) = ids {
        for id in ids {
            entries.push(Entry::directory(&id.to_string()));
        }
    } else {
        for entry in listing {
            let entry = entry?;
            let name = entry.file_name().into_vec();
            let kind = entry.file_type().map_or(libc::DT_UNKNOWN, entry_type);
            entries.push(Entry { name, kind });
        }
    }
    for (name, kind) in world.files.overlay.borrow().missing_entries(real_dir)? {
        let name = name.into_vec();
        let kind = entry_type(kind);
        entries.push(Entry { name, kind });
    }

    entries.retain(|entry| !entry.name.starts_with(HIDDEN_PREFIX.as_bytes()));
    entries.sort_unstable();
    entries.dedup();
    Ok(entries)
}

/// Returns a `struct linux_dirent64` for each entry of the directory that programs see at `path`.
fn encode_entries(entries: &[Entry], path: &str) -> Vec<Vec<u8>> {
    let dots = [Entry::directory("."), Entry::directory("..")];
    dots.iter()
        .chain(entries)
        .enumerate()
        .map(|(index, entry)| entry.encode(path, index as u64 + 1))
        .collect()
}

/// Returns the number of leading records that fit in `capacity` bytes.
fn count_fitting(records: &[Vec<u8>], capacity: usize) -> usize {
    let mut total = 0;
    for (index, record) in records.iter().enumerate() {
        total += record.len();
        if total > capacity {
            return index;
        }
    }
    records.len()
}

fn entry_type(kind: FileType) -> u8 {
    if kind.is_file() {
        libc::DT_REG
    } else if kind.is_dir() {
        libc::DT_DIR
    } else if kind.is_symlink() {
        libc::DT_LNK
    } else if kind.is_fifo() {
        libc::DT_FIFO
    } else if kind.is_socket() {
        libc::DT_SOCK
    } else {
        libc::DT_UNKNOWN
    }
}
