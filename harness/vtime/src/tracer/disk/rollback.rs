//! Applies a sampled power loss to the files of a disk.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use hardware::LostChange;
use walkdir::WalkDir;

use super::entries::{EntryChange, open_for_edit, open_root};
use super::{BlindSpot, OpenFile, TrackedDisk};
use crate::model::disk::{Inode, PowerLoss, Rollback, SyncScope};

/// The result of a power loss.
pub(crate) struct Recovery {
    pub(crate) lost: Vec<LostChange>,
    /// The changes that were kept, although a real power loss could lose them.
    pub(crate) blind_spots: BTreeSet<BlindSpot>,
    /// The failed file operation that stopped the rollback, if any.
    pub(crate) error: Option<io::Error>,
}

impl TrackedDisk {
    /// Undoes a seeded part of the unsynced changes, except for those of the `running` nodes.
    pub(crate) fn lose_power(&mut self, running: &BTreeSet<usize>) -> Recovery {
        self.record_stores(&SyncScope::Everything);
        self.mapped.retain(|file| running.contains(&file.node));
        self.emptied.clear();
        if std::mem::take(&mut self.model.has_overflowed) {
            self.blind_spots.insert(BlindSpot::UndoLogFull);
        }

        let mut lost = Vec::new();
        let mut loss = self
            .model
            .lose_power(|node| running.contains(&node), &mut self.random);
        let error = self.apply(&mut loss, &mut lost).err();
        self.model.recover(&loss);
        Recovery {
            lost,
            blind_spots: std::mem::take(&mut self.blind_spots),
            error,
        }
    }

    /// Makes `range` of a file show what is on the disk, where a sync has failed.
    pub(crate) fn evict(&mut self, file: &OpenFile, range: &Range<u64>) -> io::Result<()> {
        let Inode { id, len } = file.inode();
        let writes = self.model.evict_failed(id, len, range);
        if !writes.is_empty() {
            let editable = open_for_edit(&open_root(&self.root)?, &file.path)?;
            rewrite(
                &editable,
                &file.metadata,
                &Rollback {
                    len,
                    writes,
                    undoes_truncation: false,
                },
            )?;
        }
        Ok(())
    }

    /// Undoes directory changes and then file contents, and appends them to `lost`.
    fn apply(
        &mut self,
        loss: &mut PowerLoss<EntryChange>,
        lost: &mut Vec<LostChange>,
    ) -> io::Result<()> {
        let root = open_root(&self.root)?;

        // Maps the copy of a restored file to the original, whose earlier states apply to it.
        let mut originals = BTreeMap::new();
        for change in &loss.undone {
            if let Some((copy, original)) = change.undo(&root)? {
                self.forget_file(copy);
                originals.insert(copy, original);
            }
            if let EntryChange::Rename { from, to, .. } = change {
                self.rename_written(to, from);
            }
            lost.insert(0, change.to_lost_change());
        }
        if loss.files.is_empty() {
            return Ok(());
        }

        // The names of a file share one state.
        let mut rollbacks = BTreeMap::new();
        for (path, metadata) in list_files(&self.root) {
            let id = originals
                .get(&metadata.ino())
                .copied()
                .unwrap_or(metadata.ino());
            let sample = || {
                self.model
                    .roll_back(loss, id, metadata.len(), &mut self.random)
            };
            let Some(rollback) = rollbacks.entry(id).or_insert_with(sample) else {
                continue;
            };

            let file = open_for_edit(&root, &path)?;
            let count = rewrite(&file, &file.metadata()?, rollback)?;
            let path = path.to_string_lossy().into_owned();
            if rollback.undoes_truncation {
                lost.push(LostChange::Truncation(path));
            } else if count > 0 {
                lost.push(LostChange::Bytes { path, count });
            }
        }
        Ok(())
    }
}

/// Returns the regular files under `root`, ordered by relative path. Does not follow symlinks, and
/// skips unreadable directories.
#[expect(clippy::disallowed_methods, reason = "this walk has a limit")]
fn list_files(root: &Path) -> BTreeMap<PathBuf, Metadata> {
    let mut files = BTreeMap::new();
    // Without a limit, a deep tree would use up the descriptors of the tracer.
    for entry in WalkDir::new(root).max_open(16) {
        if let Ok(entry) = entry
            && let Ok(metadata) = entry.path().symlink_metadata()
            && metadata.is_file()
            && let Ok(path) = entry.path().strip_prefix(root)
        {
            files.insert(path.to_owned(), metadata);
        }
    }
    files
}

/// Edits a file, and returns the number of bytes that were changed or cut off.
fn rewrite(file: &File, metadata: &Metadata, rollback: &Rollback) -> io::Result<u64> {
    if rollback.len != metadata.len() {
        file.set_len(rollback.len)?;
    }

    let mut count = metadata.len().saturating_sub(rollback.len);
    for (offset, old) in &rollback.writes {
        let mut new = vec![0; old.len()];
        file.read_exact_at(&mut new, *offset)?;
        if new != *old {
            count += new.iter().zip(old).filter(|(new, old)| new != old).count() as u64;
            file.write_all_at(old, *offset)?;
        }
    }
    Ok(count)
}
