//! Applies a sampled power loss to the files of a disk.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use hardware::LostChange;
use walkdir::WalkDir;

use super::entries::{EntryChange, open_for_edit, open_root};
use crate::model::disk::{PowerLoss, Rollback};
use crate::model::entropy::Entropy;

/// Undoes directory changes and then file contents under `root`, and appends them to `lost`.
///
/// # Errors
/// Stops at the first file operation that fails.
pub(super) fn apply(
    root: &Path,
    loss: &PowerLoss<EntryChange>,
    random: &mut Entropy,
    lost: &mut Vec<LostChange>,
) -> io::Result<()> {
    let handle = open_root(root)?;

    // Maps the copy of a restored file to the original, whose undo log applies to it.
    let mut originals = BTreeMap::new();
    for change in &loss.undone {
        if let Some((copy, original)) = change.undo(&handle)? {
            originals.insert(copy, original);
        }
        lost.insert(0, change.to_lost_change());
    }

    if loss.files.is_empty() {
        return Ok(());
    }

    // A file with several hard links is rolled back once.
    let mut visited = BTreeSet::new();
    for (path, metadata) in list_files(root) {
        let inode = metadata.ino();
        let is_first_link = visited.insert(inode);
        if !is_first_link {
            continue;
        }
        let id = originals.get(&inode).copied().unwrap_or(inode);
        let Some(rollback) = loss.roll_back(id, metadata.len(), random) else {
            continue;
        };

        let file = open_for_edit(&handle, &path)?;
        let count = rewrite(&file, &metadata, &rollback)?;
        let path = path.to_string_lossy().into_owned();
        if rollback.undoes_truncation {
            lost.push(LostChange::Truncation(path));
        } else if count > 0 {
            lost.push(LostChange::Bytes { path, count });
        }
    }
    Ok(())
}

/// Returns the regular files under `root`, ordered by relative path. Does not follow symlinks, and
/// skips unreadable directories.
fn list_files(root: &Path) -> BTreeMap<PathBuf, Metadata> {
    let mut files = BTreeMap::new();
    for entry in WalkDir::new(root) {
        if let Ok(entry) = entry
            && let Ok(metadata) = entry.metadata()
            && metadata.is_file()
            && let Ok(path) = entry.path().strip_prefix(root)
        {
            files.insert(path.to_owned(), metadata);
        }
    }
    files
}

/// Edits a file, and returns the number of bytes that were changed or cut off.
fn rewrite(file: &File, metadata: &Metadata, rollback: &Rollback<'_>) -> io::Result<u64> {
    if rollback.len != metadata.len() {
        file.set_len(rollback.len)?;
    }

    let mut count = metadata.len().saturating_sub(rollback.len);
    for &(offset, old) in &rollback.writes {
        let mut new = vec![0; old.len()];
        file.read_exact_at(&mut new, offset)?;
        if new != old {
            count += new.iter().zip(old).filter(|(new, old)| new != old).count() as u64;
            file.write_all_at(old, offset)?;
        }
    }
    Ok(count)
}
