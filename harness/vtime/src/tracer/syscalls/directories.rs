//! Lists directories in alphabetical order, which is the same on every file system.
//!
//! The tracer reads a directory when its listing starts. The offset of the descriptor is then an
//! index into that snapshot, so that `rewinddir` and `seekdir` work.

use std::fs::{self, FileType};
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use nix::unistd::Whence;

use super::fd_probe::{FdProbe, fd_target};
use super::{Syscall, SyscallAction, fail_with, procfs};
use crate::aliases::HIDDEN_PREFIX;
use crate::model::files::{NODE_SHM_DIR, Volume, inode_number};
use crate::tracer::World;

/// The entries that differ between checkouts of a program, and are left out of its listings.
/// Below the top, `runs` may be a module.
const UNLISTED: [&str; 3] = [".git", "__pycache__", "runs"];
/// The offset of the name in a `struct linux_dirent64`.
const NAME_OFFSET: usize = 19;

/// Emulates `getdents64`.
pub(super) fn getdents(world: &mut World, call: &Syscall) -> SyscallAction {
    let fd = call.int_arg(0);
    let target = fd_target(call, fd);
    let (path, ids) = (
        world.files.visible_name(&target),
        procfs::list_ids(world, call, &target),
    );
    if ids.is_none() && Volume::of_path(&path) == Volume::Kernel {
        return SyscallAction::PassThrough;
    }
    let probe = FdProbe::new(world, call, fd);
    let Some(start) = probe.seek(world, call, 0, Whence::SeekCur) else {
        return fail_with(libc::EBADF);
    };
    let started = world
        .thread_process_mut(call.thread)
        .listings
        .remove(&fd)
        .filter(|_| start > 0);
    let records = match started.map_or_else(|| read_records(&call.fd_link(fd), &path, ids), Ok) {
        Ok(records) => records,
        Err(error) => return fail_with(error.raw_os_error().unwrap_or(libc::EIO)),
    };
    let Some(rest @ [_, ..]) = records.get(start..) else {
        return SyscallAction::Return(0);
    };
    let sizes = rest.iter().scan(0, |sum, it| {
        *sum += it.len();
        Some(*sum)
    });
    let count = sizes
        .take_while(|sum| *sum <= call.args[2] as u32 as usize)
        .count();
    let bytes = rest[..count].concat();
    if count == 0 || !call.memory.write(call.args[1], &bytes) {
        return fail_with(libc::EINVAL);
    }
    world
        .thread_process_mut(call.thread)
        .listings
        .insert(fd, records);
    match probe.seek(world, call, start + count, Whence::SeekSet) {
        Some(_) => SyscallAction::Return(bytes.len() as i64),
        None => fail_with(libc::EIO),
    }
}

/// Returns a `struct linux_dirent64` for each entry of `dir`, which programs see at `path`.
/// In `/proc`, `ids` replaces the entries.
fn read_records(dir: &Path, path: &str, ids: Option<Vec<i32>>) -> io::Result<Vec<Vec<u8>>> {
    let unlisted: &[&str] = match Volume::of_path(path) {
        Volume::Program if path.ends_with("/_") => &UNLISTED,
        Volume::Program => &UNLISTED[..2],
        _ => &[NODE_SHM_DIR],
    };
    let mut entries = vec![
        (b".".to_vec(), libc::DT_DIR),
        (b"..".to_vec(), libc::DT_DIR),
    ];
    let lists_files = ids.is_none();
    entries.extend(
        ids.into_iter()
            .flatten()
            .map(|it| (it.to_string().into(), libc::DT_DIR)),
    );
    for entry in fs::read_dir(dir)?.take_while(|_| lists_files) {
        let (name, kind) = entry.map(|it| (it.file_name(), it.file_type()))?;
        if unlisted.iter().all(|it| name != *it)
            && !name
                .as_encoded_bytes()
                .starts_with(HIDDEN_PREFIX.as_bytes())
        {
            entries.push((name.into_vec(), kind.map_or(libc::DT_UNKNOWN, entry_type)));
        }
    }
    entries[2..].sort_unstable();
    let encode = |(next, (name, kind)): (u64, (Vec<u8>, u8))| {
        let inode = inode_number(&[path, "/", &String::from_utf8_lossy(&name)].concat(), 0);
        let length = (NAME_OFFSET + name.len() + 1).next_multiple_of(8);
        let padding = &[0; 8][..length - NAME_OFFSET - name.len()];
        [
            &inode.to_le_bytes()[..],
            &next.to_le_bytes(),
            &(length as u16).to_le_bytes(),
            &[kind],
            &name,
            padding,
        ]
        .concat()
    };
    Ok((1..).zip(entries).map(encode).collect())
}

fn entry_type(kind: FileType) -> u8 {
    match kind {
        _ if kind.is_file() => libc::DT_REG,
        _ if kind.is_dir() => libc::DT_DIR,
        _ if kind.is_symlink() => libc::DT_LNK,
        _ if kind.is_fifo() => libc::DT_FIFO,
        _ if kind.is_socket() => libc::DT_SOCK,
        _ => libc::DT_UNKNOWN,
    }
}
