//! Copies a directory exactly, with its permissions and symbolic links.

use std::collections::BTreeMap;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use results::run_dir::open_regular_file;

use crate::program::files::classify;

/// Maximum total size of the files that `copy_tree` copies.
const MAX_COPY_BYTES: u64 = 2 << 30;
const OLDEST_FILE_AGE: Duration = Duration::from_secs(30 * 24 * 3600);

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
    TreeCopier::new(&|_, _| Placement::Copy).copy_dir(from, to)
}

/// Like [`copy_tree`], but omits the repository and the results of a project. Creates a symbolic
/// link to each directory for which `is_linked` is true, and returns those directories.
pub(crate) fn copy_project(
    from: &Path,
    to: &Path,
    is_linked: fn(&Path) -> bool,
) -> io::Result<Vec<PathBuf>> {
    let place = |path: &Path, is_dir| {
        if !classify(path, is_dir).is_copied() {
            Placement::Omit
        } else if is_dir && is_linked(path) {
            Placement::Link
        } else {
            Placement::Copy
        }
    };
    let mut copier = TreeCopier::new(&place);
    copier.copy_dir(from, to)?;
    Ok(copier.linked_dirs)
}

/// Like [`copy_tree`], but `place` decides about each entry. The files get times before the
/// start of virtual time, in the order of their real ones, on which tools such as Make rely.
pub(crate) fn copy_with_times(from: &Path, to: &Path, place: Placer<'_>) -> io::Result<()> {
    let mut copier = TreeCopier::new(place);
    copier.copy_dir(from, to)?;

    let mut time =
        SystemTime::UNIX_EPOCH + Duration::from_nanos(vtime::DEFAULT_DATE_NS) - OLDEST_FILE_AGE;
    for files in copier.files_by_time.values() {
        time += Duration::from_secs(1);
        for file in files {
            fs::File::open(file)?.set_modified(time)?;
        }
    }
    Ok(())
}

/// The form in which a copy has an entry.
#[derive(Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum Placement {
    Copy,
    /// A symbolic link to the original.
    Link,
    Omit,
}

/// A function that decides about an entry, given whether it is a directory.
type Placer<'a> = &'a dyn Fn(&Path, bool) -> Placement;

/// The state of a copy in progress.
struct TreeCopier<'a> {
    place: Placer<'a>,
    linked_dirs: Vec<PathBuf>,
    /// The new files, by the modification times of their originals.
    files_by_time: BTreeMap<SystemTime, Vec<PathBuf>>,
    remaining_bytes: u64,
}

impl<'a> TreeCopier<'a> {
    fn new(place: Placer<'a>) -> Self {
        Self {
            place,
            files_by_time: BTreeMap::new(),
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
            let placement = (self.place)(&source, kind.is_dir());
            if placement == Placement::Omit {
                continue;
            }

            let target = to.join(entry.file_name());
            if placement == Placement::Link {
                symlink(&source, &target)?;
                self.linked_dirs.push(source);
            } else if kind.is_dir() {
                // A program may have left a link there, through which the copy would escape.
                if target.is_symlink() {
                    return Err(io::ErrorKind::AlreadyExists.into());
                }
                self.copy_dir(&source, &target)?;
            } else if kind.is_symlink() {
                symlink(fs::read_link(&source)?, &target)?;
            } else if kind.is_file() {
                let metadata = entry.metadata()?;
                if metadata.len() > self.remaining_bytes {
                    let message =
                        format!("the directory is larger than {} GiB", MAX_COPY_BYTES >> 30);
                    return Err(io::Error::new(io::ErrorKind::InvalidData, message));
                }
                let copied_bytes = copy_file(&source, &target, self.remaining_bytes)?;
                self.remaining_bytes = self.remaining_bytes.saturating_sub(copied_bytes);
                self.files_by_time
                    .entry(metadata.modified()?)
                    .or_default()
                    .push(target);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_tree_writes_through_no_link() {
        let dir = tempfile::tempdir().unwrap();
        let [from, to, outside] = ["from", "to", "outside"].map(|name| dir.path().join(name));
        for path in [&from.join("data/planted"), &to, &outside] {
            fs::create_dir_all(path).unwrap();
        }
        symlink(&outside, to.join("data")).unwrap();

        assert!(copy_tree(&from, &to).is_err());
        assert!(!outside.join("planted").exists());
    }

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
