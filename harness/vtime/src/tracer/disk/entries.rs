//! Changes to directory entries, and their reversal.
//!
//! All paths are relative to the disk's root, and are opened beneath a handle for it. The tracer
//! has more rights than a node, so a symlink must never lead it out of the disk.

use std::fmt;
use std::fs::{File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use cap_std::fs::{Dir, MetadataExt as _, OpenOptions, OpenOptionsExt};
use hardware::LostChange;
use nix::fcntl::{AT_FDCWD, AtFlags, RenameFlags, renameat2};
use nix::unistd::linkat;

use super::blocks::for_each_block;
use crate::model::disk::{FileId, WHOLE_FILE};

/// Limit on the depth of a tree that is removed or copied.
/// Each level takes stack space and descriptors.
pub(crate) const MAX_DEPTH: usize = 128;

/// A change to the entries of a directory.
#[derive(Debug)]
pub(crate) enum EntryChange {
    Create(PathBuf),
    /// A new name for an existing file.
    Link(PathBuf),
    /// A swap of two entries, with the inode that was at the first.
    Exchange([PathBuf; 2], FileId),
    Remove(PathBuf, RemovedEntry),
    Rename {
        from: PathBuf,
        to: PathBuf,
        replaced: Option<RemovedEntry>,
    },
}

/// The contents of a directory entry that was removed or replaced.
#[derive(Debug)]
pub(crate) enum RemovedEntry {
    /// The descriptor keeps the data alive, and prevents the reuse of the inode number.
    File(FileId, File),
    Directory(cap_std::fs::Permissions),
    Symlink(PathBuf),
}

impl RemovedEntry {
    /// Captures the entry at `path`. Returns `None` if there is none, or if it is a socket or FIFO.
    pub(crate) fn capture(root: &Dir, path: &Path) -> io::Result<Option<Self>> {
        let Ok(metadata) = root.symlink_metadata(path) else {
            return Ok(None);
        };

        let entry = if metadata.is_file() {
            let file = open_file(root, path, false)?;
            Self::File(file.metadata()?.ino(), file)
        } else if metadata.is_dir() {
            Self::Directory(metadata.permissions())
        } else if metadata.is_symlink() {
            Self::Symlink(root.read_link_contents(path)?)
        } else {
            return Ok(None);
        };
        Ok(Some(entry))
    }

    /// Recreates the entry. If that copies a file, returns the identities of the copy and of the
    /// original.
    fn restore(&self, root: &Dir, path: &Path) -> io::Result<Option<(FileId, FileId)>> {
        if let Self::File(_, original) = self
            && original.metadata()?.nlink() > 0
        {
            let link = format!("/proc/self/fd/{}", original.as_raw_fd());
            let (parent, name) = open_parent(root, path)?;
            linkat(
                AT_FDCWD,
                link.as_str(),
                parent,
                name,
                AtFlags::AT_SYMLINK_FOLLOW,
            )?;
            return Ok(None);
        }

        match self {
            Self::File(id, original) => {
                let copy = root
                    .open_with(path, OpenOptions::new().write(true).create_new(true))?
                    .into_std();
                copy_sparse(original, &copy)?;
                copy.set_permissions(original.metadata()?.permissions())?;
                return Ok(Some((copy.metadata()?.ino(), *id)));
            }
            Self::Directory(permissions) => {
                root.create_dir(path)?;
                root.set_permissions(path, permissions.clone())?;
            }
            Self::Symlink(target) => root.symlink_contents(target, path)?,
        }
        Ok(None)
    }
}

impl EntryChange {
    /// Returns whether the system call that requested this change has succeeded.
    pub(super) fn has_happened(&self, root: &Dir) -> bool {
        match self {
            Self::Create(path) | Self::Link(path) => exists(root, path),
            Self::Exchange([first, _], id) => root
                .symlink_metadata(first)
                .is_ok_and(|entry| entry.ino() != *id),
            Self::Remove(path, _) | Self::Rename { from: path, .. } => !exists(root, path),
        }
    }

    /// Iterates over the entries that are changed.
    pub(super) fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        let (first, second) = match self {
            Self::Create(path) | Self::Link(path) | Self::Remove(path, _) => (path, None),
            Self::Rename { from, to, .. } | Self::Exchange([from, to], _) => (from, Some(to)),
        };
        std::iter::once(first).chain(second)
    }

    /// Returns whether the change is in `directory`, or has moved it.
    pub(super) fn affects(&self, directory: &Path) -> bool {
        let is_move = matches!(self, Self::Rename { .. } | Self::Exchange(..));
        self.paths()
            .any(|path| path.parent() == Some(directory) || is_move && directory.starts_with(path))
    }

    /// Returns the file whose name this change removed, if any.
    pub(super) fn removed_file(&self) -> Option<(FileId, &File)> {
        match self {
            Self::Remove(_, RemovedEntry::File(id, file))
            | Self::Rename {
                replaced: Some(RemovedEntry::File(id, file)),
                ..
            } => Some((*id, file)),
            _ => None,
        }
    }

    /// Reverses the change, which must be the newest one. If that restores a file, returns the
    /// identities of the copy and of the original.
    pub(super) fn undo(&self, root: &Dir) -> io::Result<Option<(FileId, FileId)>> {
        match self {
            Self::Create(path) | Self::Link(path) => remove(root, path).map(|()| None),
            Self::Exchange([first, second], _) => {
                let (first_dir, first) = open_parent(root, first)?;
                let (second_dir, second) = open_parent(root, second)?;
                renameat2(
                    first_dir,
                    first,
                    second_dir,
                    second,
                    RenameFlags::RENAME_EXCHANGE,
                )?;
                Ok(None)
            }
            Self::Remove(path, entry) => entry.restore(root, path),
            Self::Rename { from, to, replaced } => {
                root.rename(to, root, from)?;
                match replaced {
                    Some(entry) => entry.restore(root, to),
                    None => Ok(None),
                }
            }
        }
    }

    pub(super) fn to_lost_change(&self) -> LostChange {
        let to_string = |path: &Path| path.to_string_lossy().into_owned();
        match self {
            Self::Create(path) | Self::Link(path) => LostChange::Creation(to_string(path)),
            Self::Remove(path, _) => LostChange::Removal(to_string(path)),
            Self::Rename { from, to, .. } | Self::Exchange([from, to], _) => LostChange::Rename {
                from: to_string(from),
                to: to_string(to),
            },
        }
    }
}

impl fmt::Display for EntryChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Create(path) => write!(f, "create {path:?}"),
            Self::Link(path) => write!(f, "link {path:?}"),
            Self::Exchange([first, second], _) => write!(f, "exchange {first:?} and {second:?}"),
            Self::Remove(path, _) => write!(f, "remove {path:?}"),
            Self::Rename { from, to, .. } => write!(f, "rename {from:?} to {to:?}"),
        }
    }
}

/// Opens the directory that contains `path`, and returns it with the name in it.
fn open_parent<'a>(root: &Dir, path: &'a Path) -> io::Result<(Dir, &'a Path)> {
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
    Ok((root.open_dir(path.with_file_name("."))?, name.as_ref()))
}

/// Opens the root of a disk. A sandboxed node cannot replace it or its ancestors.
pub(crate) fn open_root(path: &Path) -> io::Result<Dir> {
    Dir::open_ambient_dir(path, cap_std::ambient_authority())
}

/// Returns whether there is an entry at `path`, which may be a dangling symlink.
pub(crate) fn exists(root: &Dir, path: &Path) -> bool {
    root.symlink_metadata(path).is_ok()
}

/// Opens a regular file. Neither follows a symlink at `path` nor waits for a FIFO.
pub(crate) fn open_file(root: &Dir, path: &Path, is_writable: bool) -> io::Result<File> {
    if !root.symlink_metadata(path)?.is_file() {
        return Err(io::Error::other("not a regular file"));
    }

    let mut options = OpenOptions::new();
    options.custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK);
    options.read(true).write(is_writable);
    Ok(root.open_with(path, &options)?.into_std())
}

/// Opens a file for writing even if it is read-only. A program can write to such a file through the
/// descriptor that created it.
pub(super) fn open_for_edit(root: &Dir, path: &Path) -> io::Result<File> {
    if let Ok(file) = open_file(root, path, true) {
        return Ok(file);
    }
    let read_only = open_file(root, path, false)?;
    let permissions = read_only.metadata()?.permissions();
    read_only.set_permissions(Permissions::from_mode(0o600))?;
    let file = open_file(root, path, true);
    read_only.set_permissions(permissions)?;
    file
}

/// Removes an entry and everything below it, without following symlinks.
pub(crate) fn remove(root: &Dir, path: &Path) -> io::Result<()> {
    remove_tree(root, path, 0)
}

fn remove_tree(parent: &Dir, path: &Path, depth: usize) -> io::Result<()> {
    if !parent.symlink_metadata(path)?.is_dir() {
        return parent.remove_file(path);
    }
    if depth == MAX_DEPTH {
        return Err(io::Error::other("directories are nested too deeply"));
    }

    let dir = parent.open_dir(path)?;
    for entry in dir.entries()? {
        remove_tree(&dir, entry?.file_name().as_ref(), depth + 1)?;
    }
    parent.remove_dir(path)
}

/// Copies the contents of a file without filling its holes.
pub(crate) fn copy_sparse(from: &File, to: &File) -> io::Result<()> {
    let mut result = Ok(());
    for_each_block(from, WHOLE_FILE, |offset, block| {
        if result.is_ok() {
            result = to.write_all_at(block, offset);
        }
    });
    result?;
    to.set_len(from.metadata()?.len())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn undo_does_not_follow_symlinks() {
        let temp = tempfile::tempdir().unwrap();
        let base = temp.path().canonicalize().unwrap();
        let root = base.join("root");
        let outside = base.join("outside");
        fs::create_dir(&root).unwrap();
        fs::create_dir(&outside).unwrap();
        fs::write(outside.join("file"), "text").unwrap();
        symlink(&outside, root.join("dir")).unwrap();
        symlink(outside.join("new"), root.join("dangling")).unwrap();
        let root = open_root(&root).unwrap();
        let through_link = RemovedEntry::capture(&root, "dir/file".as_ref());
        assert!(through_link.unwrap().is_none());

        let removed =
            RemovedEntry::capture(&open_root(&outside).unwrap(), "file".as_ref()).unwrap();
        let removal = EntryChange::Remove("dangling".into(), removed.unwrap());
        assert!(removal.undo(&root).is_err());
        assert!(EntryChange::Create("dir/file".into()).undo(&root).is_err());
        assert!(EntryChange::Create("dir".into()).undo(&root).is_ok());
        assert!(outside.join("file").exists());
        assert!(!outside.join("new").exists());
    }
}
