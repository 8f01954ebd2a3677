//! Shrinks a directory tree to a size limit. Symbolic links are not followed.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::usage::{BLOCK_BYTES, MIN_ENTRY_BYTES};
use super::{REMOVED_FILE, remove_tree};

/// The depth below which nothing is kept.
pub(super) const MAX_DEPTH: usize = 64;
/// Maximum number of deleted paths that one call lists.
const MAX_LISTED: usize = 200;

/// A file or a directory, with the size of everything in it.
struct Entry {
    path: PathBuf,
    /// `u64::MAX` if a part of it cannot be measured.
    bytes: u64,
    children: Vec<Self>,
    /// Whether it is a directory with an entry that must be kept.
    must_stay: bool,
}

/// Deletes files until the tree takes at most `max_bytes`, and lists them in `dir/removed.txt`. The
/// paths in `keep` are neither counted nor deleted.
///
/// The entries of each directory share its space by max-min fairness. The largest files therefore
/// go first, and a folder of many small files cannot displace its neighbors.
pub fn trim_to_size(dir: &Path, keep: &[PathBuf], max_bytes: u64) {
    remove_entries(dir, find_excess(dir, keep, max_bytes));
}

/// Returns the paths that [`trim_to_size`] would delete, for a copy that omits them. Lists them in
/// `list_dir/removed.txt`.
///
/// # Errors
///
/// Fails if the list cannot be written.
pub fn omit_to_size(
    dir: &Path,
    keep: &[PathBuf],
    max_bytes: u64,
    list_dir: &Path,
) -> io::Result<Vec<PathBuf>> {
    let mut excess = find_excess(dir, keep, max_bytes);
    append_to_list(list_dir, dir, &mut excess)?;
    Ok(excess.into_iter().map(|entry| entry.path).collect())
}

fn find_excess(dir: &Path, keep: &[PathBuf], max_bytes: u64) -> Vec<Entry> {
    let mut entries = Vec::new();
    for path in list(dir).unwrap_or_default() {
        if !path.ends_with(REMOVED_FILE) && !keep.contains(&path) {
            entries.push(measure(path, keep, 0));
        }
    }

    let mut excess = Vec::new();
    share_space(entries, max_bytes, &mut excess);
    excess
}

/// Deletes those of `paths` that exist, and lists them in `dir/removed.txt`.
pub fn remove_and_list(dir: &Path, mut paths: Vec<PathBuf>) {
    paths.retain(|path| super::is_present(path));
    remove_entries(
        dir,
        paths
            .into_iter()
            .map(|path| measure(path, &[], 0))
            .collect(),
    );
}

fn remove_entries(dir: &Path, excess: Vec<Entry>) {
    let mut removed = Vec::new();
    for entry in excess {
        let result = remove_tree(&entry.path);
        if result.is_ok() {
            removed.push(entry);
        }
    }

    // Best effort, because the disk may be full.
    let _ = append_to_list(dir, dir, &mut removed);
}

fn list(dir: &Path) -> Option<Vec<PathBuf>> {
    let entries = dir.read_dir().ok()?;
    Some(entries.flatten().map(|entry| entry.path()).collect())
}

fn measure(path: PathBuf, keep: &[PathBuf], depth: usize) -> Entry {
    let mut entry = Entry {
        must_stay: keep.iter().any(|kept| kept.starts_with(&path)),
        path,
        bytes: u64::MAX,
        children: Vec::new(),
    };
    let Ok(metadata) = entry.path.symlink_metadata() else {
        return entry;
    };
    if !metadata.is_dir() {
        // A sparse file takes its full length once it is copied.
        entry.bytes = metadata
            .len()
            .max(metadata.blocks() * BLOCK_BYTES)
            .max(MIN_ENTRY_BYTES);
    } else if depth < MAX_DEPTH
        && let Some(paths) = list(&entry.path)
    {
        entry.children = paths
            .into_iter()
            .filter(|path| !keep.contains(path))
            .map(|path| measure(path, keep, depth + 1))
            .collect();
        let sizes = entry.children.iter().map(|child| child.bytes);
        entry.bytes = sizes.fold(MIN_ENTRY_BYTES, u64::saturating_add);
    }
    entry
}

/// Divides `max_bytes` among `entries`, and moves what does not fit to `excess`. Returns the size
/// of the rest.
fn share_space(mut entries: Vec<Entry>, max_bytes: u64, excess: &mut Vec<Entry>) -> u64 {
    // Small entries come first, and leave the unused part of their share to the others.
    entries.sort_by_key(|entry| entry.bytes);

    let count = entries.len();
    let mut used = 0;
    for (index, entry) in entries.into_iter().enumerate() {
        let share = (max_bytes - used) / (count - index) as u64;
        if entry.bytes <= share {
            used += entry.bytes;
        } else if entry.must_stay {
            used += share_space(entry.children, share, excess);
        } else if entry.children.is_empty() || share < MIN_ENTRY_BYTES {
            excess.push(entry);
        } else {
            used += MIN_ENTRY_BYTES + share_space(entry.children, share - MIN_ENTRY_BYTES, excess);
        }
    }
    debug_assert!(used <= max_bytes);
    used
}

/// Lists the largest of the entries that were `removed` from `dir`.
fn append_to_list(list_dir: &Path, dir: &Path, removed: &mut [Entry]) -> io::Result<()> {
    if removed.is_empty() {
        return Ok(());
    }

    removed.sort_by_key(|entry| std::cmp::Reverse(entry.bytes));
    let mut list = fs::File::options()
        .create(true)
        .append(true)
        .open(list_dir.join(REMOVED_FILE))?;
    for entry in removed.iter().take(MAX_LISTED) {
        let name = entry
            .path
            .strip_prefix(dir)
            .unwrap_or(&entry.path)
            .display();
        match entry.bytes {
            u64::MAX => writeln!(list, "{name} (unreadable)")?,
            bytes => writeln!(list, "{name} ({bytes} bytes)")?,
        }
    }
    if removed.len() > MAX_LISTED {
        writeln!(list, "and {} more", removed.len() - MAX_LISTED)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run_dir::disk_usage;

    #[test]
    fn largest_files_go_first() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("a")).unwrap();
        for (name, kib) in [("small", 10), ("a/large", 500), ("a/kept", 900)] {
            fs::write(dir.path().join(name), vec![1; kib << 10]).unwrap();
        }
        let sparse = fs::File::create(dir.path().join("sparse")).unwrap();
        sparse.set_len(1 << 30).unwrap();

        trim_to_size(dir.path(), &[dir.path().join("a/kept")], 100 << 10);

        assert!(dir.path().join("small").exists());
        assert!(dir.path().join("a/kept").exists());
        assert!(!dir.path().join("a/large").exists());
        assert!(!dir.path().join("sparse").exists());
    }

    #[test]
    fn many_folders_do_not_displace_their_neighbors() {
        let dir = tempfile::tempdir().unwrap();
        for number in 0..200 {
            fs::create_dir_all(dir.path().join(format!("programs/modules/{number}"))).unwrap();
        }
        fs::write(dir.path().join("programs/source"), [1; 20 << 10]).unwrap();
        fs::write(dir.path().join("journal"), [1; 50 << 10]).unwrap();

        trim_to_size(dir.path(), &[], 200 << 10);

        assert!(dir.path().join("programs/source").exists());
        assert!(dir.path().join("journal").exists());
        assert!(disk_usage(&dir.path().join("programs")) <= 150 << 10);
    }
}
