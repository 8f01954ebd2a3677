//! Measures the disk space of directory trees. Symbolic links are not followed.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use walkdir::os::unix::MetadataExt;

use super::walk_tree;

/// The minimum size that an entry counts as, so that a size limit also limits the number of files.
pub(super) const MIN_ENTRY_BYTES: u64 = 4096;

/// The unit of `st_blocks` in stat(2).
pub(super) const BLOCK_BYTES: u64 = 512;

/// Returns the path and the size in bytes of each entry in the tree.
pub fn tree_entries(dir: &Path) -> impl Iterator<Item = Result<(PathBuf, u64), walkdir::Error>> {
    walk_tree(dir)
        .follow_root_links(false)
        .into_iter()
        .map(|entry| {
            let entry = entry?;
            let bytes = (entry.metadata()?.blocks() * BLOCK_BYTES).max(MIN_ENTRY_BYTES);
            Ok((entry.into_path(), bytes))
        })
}

/// Returns the disk usage of the tree, in bytes. Unreadable entries are skipped.
#[must_use]
pub fn disk_usage(dir: &Path) -> u64 {
    tree_entries(dir).flatten().map(|(_, bytes)| bytes).sum()
}

/// The reason why a tree is not known to fit into a size limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SizeError {
    /// The files take more space.
    TooLarge,
    /// A directory cannot be listed, so a program could hide files in it.
    UnreadableDirectory,
}

/// Checks that the tree takes at most `max_bytes`. Visits at most `max_bytes / 4096` entries.
///
/// # Errors
///
/// Returns the first reason why it may take more.
pub fn check_size(dir: &Path, max_bytes: u64) -> Result<(), SizeError> {
    let mut total = 0;
    for entry in tree_entries(dir) {
        match entry.map_err(|error| io::Error::from(error).kind()) {
            Ok((_, bytes)) => total += bytes,
            // The program may be changing the tree during the walk.
            Err(ErrorKind::NotFound | ErrorKind::NotADirectory) => {}
            Err(_) => return Err(SizeError::UnreadableDirectory),
        }
        if total > max_bytes {
            return Err(SizeError::TooLarge);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_files_count() {
        let dir = tempfile::tempdir().expect("a directory");
        for name in 0..30 {
            std::fs::write(dir.path().join(name.to_string()), "").expect("written");
        }
        assert_eq!(check_size(dir.path(), 100 << 10), Err(SizeError::TooLarge));
        assert_eq!(check_size(dir.path(), 200 << 10), Ok(()));
    }
}
