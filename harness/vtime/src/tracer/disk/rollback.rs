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
        originals.extend(change.undo(&handle)?);
        lost.insert(0, change.to_lost_change());
    }
    if loss.files.is_empty() {
        return Ok(());
    }
    // A file with several hard links is rolled back once.
    let mut visited = BTreeSet::new();
    for (path, metadata) in list_files(root) {
        let id = originals.get(&metadata.ino()).copied();
        if visited.insert(metadata.ino())
            && let Some(rollback) =
                loss.roll_back(id.unwrap_or(metadata.ino()), metadata.len(), random)
        {
            let count = rewrite(&open_for_edit(&handle, &path)?, &metadata, &rollback)?;
            let path = path.to_string_lossy().into_owned();
            if rollback.undoes_truncation {
                lost.push(LostChange::Truncation(path));
            } else if count > 0 {
                lost.push(LostChange::Bytes { path, count });
            }
        }
    }
    Ok(())
}

/// Returns the regular files under `root`, ordered by relative path. Does not follow symlinks, and
/// skips unreadable directories.
fn list_files(root: &Path) -> BTreeMap<PathBuf, Metadata> {
    let entries = WalkDir::new(root).into_iter().flatten();
    let files = entries.filter_map(|entry| {
        let metadata = entry.metadata().ok().filter(Metadata::is_file)?;
        Some((entry.path().strip_prefix(root).ok()?.to_owned(), metadata))
    });
    files.collect()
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
