//! Measures and limits the disk space of directory trees. Symbolic links are not followed.

use std::fs;
use std::io::ErrorKind;
use std::io::Write as _;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use walkdir::WalkDir;

/// The minimum size that an entry counts as, so that a size limit also limits the number of files.
const MIN_ENTRY_BYTES: u64 = 4096;

/// Returns the path and the size in bytes of each entry in the tree.
pub fn tree_entries(dir: &Path) -> impl Iterator<Item = walkdir::Result<(PathBuf, u64)>> {
    let all = WalkDir::new(dir).follow_root_links(false).into_iter();
    all.map(|entry| {
        let entry = entry?;
        let bytes = (entry.metadata()?.blocks() * 512).max(MIN_ENTRY_BYTES);
        Ok((entry.into_path(), bytes))
    })
}

/// Returns the disk usage of the tree, in bytes. Unreadable entries are skipped.
#[must_use]
pub fn disk_usage(dir: &Path) -> u64 {
    tree_entries(dir).flatten().map(|(_, bytes)| bytes).sum()
}

/// Returns whether the tree takes more than `max_bytes`. Visits at most `max_bytes / 4096` entries.
///
/// A tree with an unreadable or extremely deep directory counts as too large, because a program
/// could hide files there.
#[must_use]
pub fn exceeds_size(dir: &Path, max_bytes: u64) -> bool {
    let mut total = 0;
    tree_entries(dir).any(|entry| match entry {
        Ok((_, bytes)) => {
            total += bytes;
            total > max_bytes
        }
        // The program may be changing the tree during the walk.
        Err(error) => !error
            .io_error()
            .is_some_and(|it| matches!(it.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)),
    })
}

/// Deletes the largest files in the tree until it takes at most `max_bytes`. Files below `keep` are
/// neither counted nor deleted. The deleted files are listed in `dir/removed.txt`.
pub fn trim_to_size(dir: &Path, keep: Option<&Path>, max_bytes: u64) {
    let is_kept = |path: &Path| keep.is_some_and(|keep| path.starts_with(keep));
    let mut all: Vec<_> = tree_entries(dir)
        .flatten()
        .filter(|(path, _)| !is_kept(path))
        .collect();
    let mut total: u64 = all.iter().map(|(_, bytes)| bytes).sum();
    all.sort_by_key(|(_, bytes)| *bytes);
    while total > max_bytes
        && let Some((path, bytes)) = all.pop()
    {
        if fs::remove_file(&path).is_ok() {
            total -= bytes;
            let list = fs::File::options()
                .create(true)
                .append(true)
                .open(dir.join(super::REMOVED_FILE));
            let path = path.strip_prefix(dir).unwrap_or(&path);
            // Best effort, because the disk may be full.
            let _ = list.and_then(|mut it| writeln!(it, "{} ({bytes} bytes)", path.display()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trimming_deletes_the_largest_files_first() {
        let dir = tempfile::tempdir().expect("a directory");
        for (name, kib) in [("small", 10), ("large", 500), ("kept", 900)] {
            fs::write(dir.path().join(name), vec![1; kib << 10]).expect("written");
        }
        assert!(exceeds_size(dir.path(), 1000 << 10));
        trim_to_size(dir.path(), Some(&dir.path().join("kept")), 100 << 10);
        let exists = ["small", "large", "kept"].map(|name| dir.path().join(name).exists());
        assert_eq!(exists, [true, false, true]);
        assert!(!exceeds_size(dir.path(), 1000 << 10));
    }

    #[test]
    fn empty_files_count() {
        let dir = tempfile::tempdir().expect("a directory");
        for name in 0..30 {
            fs::write(dir.path().join(name.to_string()), "").expect("written");
        }
        assert!(exceeds_size(dir.path(), 100 << 10));
    }
}
