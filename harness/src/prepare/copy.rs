//! Copies a directory exactly, with its permissions and symbolic links.

use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

use results::run_dir::open_regular_file;

use crate::program::files::classify;

/// Maximum total size of the files that `copy_tree` copies.
const MAX_COPY_BYTES: u64 = 2 << 30;

/// Copies a regular file of at most `max_bytes`, and returns the number of bytes copied. The
/// setuid, setgid and sticky bits are cleared. Fails if `to` exists.
fn copy_file(from: &Path, to: &Path, max_bytes: u64) -> io::Result<u64> {
    let mut file = open_regular_file(from, max_bytes)?;
    let mode = file.metadata()?.mode() & 0o777;
    let mut copy = fs::File::options()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(to)?;
    io::copy(&mut file, &mut copy)
}

/// Recursively copies a directory, up to `MAX_COPY_BYTES` in total.
/// Symbolic links are copied, not followed. New directories keep their permissions, which servers
/// such as PostgreSQL check, but their owner always has full access.
pub(crate) fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    TreeCopier::new(|_, _| true, |_| false).copy_dir(from, to)
}

/// Like [`copy_tree`], but omits the repository and the results of a project. Creates a symbolic
/// link to each directory for which `is_linked` is true, and returns those directories.
pub(crate) fn copy_project(
    from: &Path,
    to: &Path,
    is_linked: fn(&Path) -> bool,
) -> io::Result<Vec<PathBuf>> {
    let mut copier = TreeCopier::new(|path, is_dir| classify(path, is_dir).is_copied(), is_linked);
    copier.copy_dir(from, to)?;
    Ok(copier.linked_dirs)
}

/// The state of a copy in progress.
struct TreeCopier {
    /// Returns whether to copy an entry, given whether it is a directory.
    is_copied: fn(&Path, bool) -> bool,
    is_linked: fn(&Path) -> bool,
    linked_dirs: Vec<PathBuf>,
    remaining_bytes: u64,
}

impl TreeCopier {
    fn new(is_copied: fn(&Path, bool) -> bool, is_linked: fn(&Path) -> bool) -> Self {
        Self {
            is_copied,
            is_linked,
            linked_dirs: Vec::new(),
            remaining_bytes: MAX_COPY_BYTES,
        }
    }

    fn copy_dir(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        if let Some(parent) = to.parent() {
            fs::create_dir_all(parent)?;
        }
        let mode = (from.metadata()?.mode() & 0o777) | 0o700;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(mode)
            .create(to)?;

        for entry in fs::read_dir(from)? {
            let entry = entry?;
            let source = entry.path();
            let kind = entry.file_type()?;
            if !(self.is_copied)(&source, kind.is_dir()) {
                continue;
            }

            let target = to.join(entry.file_name());
            if kind.is_dir() && (self.is_linked)(&source) {
                symlink(&source, &target)?;
                self.linked_dirs.push(source);
            } else if kind.is_dir() {
                self.copy_dir(&source, &target)?;
            } else if kind.is_symlink() {
                symlink(fs::read_link(&source)?, &target)?;
            } else if kind.is_file() {
                if entry.metadata()?.len() > self.remaining_bytes {
                    let message =
                        format!("the directory is larger than {} GiB", MAX_COPY_BYTES >> 30);
                    return Err(io::Error::new(io::ErrorKind::InvalidData, message));
                }
                let copied_bytes = copy_file(&source, &target, self.remaining_bytes)?;
                self.remaining_bytes = self.remaining_bytes.saturating_sub(copied_bytes);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_tree_keeps_empty_directories_and_their_modes() {
        let dir = tempfile::tempdir().unwrap();
        let from = dir.path().join("from");
        let to = dir.path().join("to/copy");
        for (name, mode) in [("", 0o700), ("private", 0o700), ("read-only", 0o500)] {
            fs::DirBuilder::new()
                .mode(mode)
                .create(from.join(name))
                .unwrap();
        }

        copy_tree(&from, &to).unwrap();

        for name in ["", "private", "read-only"] {
            let mode = to.join(name).metadata().unwrap().mode();
            assert_eq!(mode & 0o777, 0o700, "{name}");
        }
    }
}
