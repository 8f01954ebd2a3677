//! Keeps a node's temporary files across restarts, although the sandbox of each start has none.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use cap_std::fs::{Dir, MetadataExt, OpenOptions};
use nix::sys::stat::{Mode, SFlag, mknodat};

use super::disk::entries::{MAX_DEPTH, copy_sparse, exists, open_file, open_root};
use super::state::Node;
use crate::sys::trace::Tid;

/// Copies the temporary files of the previous start for a node's new process, which has not run
/// yet. The size of their file systems limits the work.
pub(super) fn carry_over(node: &mut Node, tid: Tid) -> io::Result<()> {
    if node.init.is_none() {
        return Ok(());
    }

    let mut first_error = Ok(());
    for dir in sandbox::TMP_DIRS {
        let Ok(new) = open_root(format!("/proc/{tid}/root{dir}").as_ref()) else {
            continue;
        };
        if let Some(old) = node.tmp_dirs.get(dir) {
            let mut copier = Copier {
                from: old,
                to: &new,
                first_names: BTreeMap::new(),
            };
            first_error = first_error.and(copier.copy_directory(Path::new(".")));
        }
        node.tmp_dirs.insert(dir, new);
    }
    first_error
}

/// A copy of one tree into another.
struct Copier<'a> {
    from: &'a Dir,
    to: &'a Dir,
    /// The name under which each inode has been copied. Further names become links.
    first_names: BTreeMap<u64, PathBuf>,
}

impl Copier<'_> {
    /// Copies the entries that `to` lacks. The others lead to the sandbox's mounts.
    fn copy_directory(&mut self, directory: &Path) -> io::Result<()> {
        if directory.iter().count() > MAX_DEPTH {
            return Err(io::Error::other("directories are nested too deeply"));
        }
        for entry in self.from.read_dir(directory)? {
            let name = entry?.file_name();
            let path = directory.join(&name);
            if exists(self.to, &path) {
                continue;
            }

            let metadata = self.from.symlink_metadata(&path)?;
            if metadata.is_dir() {
                self.to.create_dir(&path)?;
                self.copy_directory(&path)?;
                self.to.set_permissions(&path, metadata.permissions())?;
            } else if metadata.is_file() {
                self.copy_file(path, metadata.ino())?;
            } else if metadata.is_symlink() {
                self.to
                    .symlink_contents(self.from.read_link_contents(&path)?, &path)?;
            } else {
                // A socket or a FIFO.
                let kind = SFlag::from_bits_truncate(metadata.mode());
                let mode = Mode::from_bits_truncate(metadata.mode());
                mknodat(
                    self.to.open_dir(directory)?,
                    name.as_os_str(),
                    kind,
                    mode,
                    0,
                )?;
            }
        }
        Ok(())
    }

    fn copy_file(&mut self, path: PathBuf, inode: u64) -> io::Result<()> {
        if let Some(first_name) = self.first_names.get(&inode) {
            return self.to.hard_link(first_name, self.to, path);
        }

        let original = open_file(self.from, &path, false)?;
        let metadata = original.metadata()?;
        let copy = self
            .to
            .open_with(&path, OpenOptions::new().write(true).create_new(true))?
            .into_std();
        copy_sparse(&original, &copy)?;
        copy.set_permissions(metadata.permissions())?;
        self.first_names.insert(inode, path);
        copy.set_modified(metadata.modified()?)
    }
}
