//! Copies a directory exactly, with its permissions and symbolic links.

use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::{fs, io};

use results::run_dir::open_regular_file;

/// Names of directories that are not copied.
const EXCLUDED_DIRS: &[&str] = &[".git", "runs"];

/// Maximum total size of the files that `copy_tree` copies.
const MAX_COPY_BYTES: u64 = 2 << 30;

/// Copies a regular file of at most `max_bytes`, and returns the number of bytes copied. The
/// setuid, setgid and sticky bits are cleared. Fails if `to` exists.
fn copy_file(from: &Path, to: &Path, max_bytes: u64) -> io::Result<u64> {
    let mut file = open_regular_file(from, max_bytes)?;
    let mode = file.metadata()?.mode() & 0o777;
    io::copy(
        &mut file,
        &mut fs::File::options()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(to)?,
    )
}

/// Recursively copies a directory, except for `.git` and `runs`, up to `MAX_COPY_BYTES` in total.
/// Symbolic links are copied, not followed. New directories keep their permissions, which servers
/// such as PostgreSQL check, but their owner always has full access.
pub(crate) fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    copy_tree_with_links(from, to, &mut |_| false)
}

/// Like [`copy_tree`], but creates a symbolic link to each directory for which `is_linked` is true.
pub(crate) fn copy_tree_with_links(
    from: &Path,
    to: &Path,
    is_linked: &mut dyn FnMut(&Path) -> bool,
) -> io::Result<()> {
    copy_tree_with_quota(from, to, is_linked, MAX_COPY_BYTES).map(drop)
}

/// Copies a directory within a byte quota, and returns the remaining quota.
fn copy_tree_with_quota(
    from: &Path,
    to: &Path,
    is_linked: &mut dyn FnMut(&Path) -> bool,
    mut remaining_bytes: u64,
) -> io::Result<u64> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    let mode = from.metadata()?.mode() & 0o777 | 0o700;
    fs::DirBuilder::new()
        .recursive(true)
        .mode(mode)
        .create(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        if EXCLUDED_DIRS.iter().any(|excluded| name == *excluded) {
            continue;
        }
        let (source, target) = (entry.path(), to.join(&name));
        let kind = entry.file_type()?;
        if kind.is_dir() && is_linked(&source) {
            std::os::unix::fs::symlink(&source, &target)?;
        } else if kind.is_dir() {
            remaining_bytes = copy_tree_with_quota(&source, &target, is_linked, remaining_bytes)?;
        } else if kind.is_symlink() {
            std::os::unix::fs::symlink(fs::read_link(&source)?, &target)?;
        } else if kind.is_file() {
            remaining_bytes =
                remaining_bytes.saturating_sub(copy_file(&source, &target, remaining_bytes)?);
        }
    }
    Ok(remaining_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_tree_keeps_empty_directories_and_their_modes() {
        let dir = tempfile::tempdir().unwrap();
        let [from, to] = ["from", "to/copy"].map(|name| dir.path().join(name));
        for (name, mode) in [("", 0o700), ("private", 0o700), ("read-only", 0o500)] {
            let created = fs::DirBuilder::new().mode(mode).create(from.join(name));
            created.unwrap();
        }
        copy_tree(&from, &to).unwrap();
        for name in ["", "private", "read-only"] {
            let mode = to.join(name).metadata().unwrap().mode();
            assert_eq!(mode & 0o777, 0o700, "{name}");
        }
    }
}
