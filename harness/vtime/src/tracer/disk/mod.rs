//! Simulated disks, which can lose their unsynced changes.
//!
//! A disk is the tree under a node's working directory. Programs change the real files, and the
//! tracer keeps enough information to undo that. `syscalls::disk` reports each change before the
//! kernel makes it, and `model::disk` decides what is durable.

mod blind_spot;
mod blocks;
mod disks;
pub(crate) mod entries;
mod faults;
mod mapped;
mod rollback;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Metadata};

use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use cap_std::fs::MetadataExt as _;
use hardware::LostChange;

use super::failures::Failures;
use super::state::Node;
use crate::command::TimeNs;
use crate::model::determinism::Diagnostics;
use crate::model::disk::{Disk, FileId, MIN_SYNC_NS, SyncScope, sample_sync_ns};
use crate::model::entropy::Entropy;
use crate::model::files::NODE_SHM_DIR;
use crate::model::footprint::{ENTRY_BYTES, Footprint, total_bytes};
use entries::EntryChange;

pub(crate) use blind_spot::BlindSpot;
use blind_spot::MAX_MAPPED_FILES;
use blocks::{deleted_bytes, read_block};
pub(super) use disks::Disks;
use mapped::MappedFile;

/// The range of bytes that covers any file.
pub(crate) const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// The tracer's state for one disk.
pub(crate) struct TrackedDisk {
    /// The canonical path of the working directory.
    root: PathBuf,
    model: Disk<EntryChange>,
    /// The latest requested directory change, with its node. Its system call may have failed. Only
    /// one thread runs at a time, so the outcome is visible when the disk is next used.
    unconfirmed: Option<(usize, EntryChange)>,
    /// The files that have been written with `O_SYNC` or `O_DSYNC`. They are never rolled back.
    write_through: BTreeSet<FileId>,
    /// Files that have a writable shared mapping.
    mapped: BTreeMap<FileId, MappedFile>,
    /// The files that nodes have written, with those nodes. Only they can be corrupted.
    written: BTreeSet<(PathBuf, usize)>,
    /// The changes since the last power loss that the next one cannot undo.
    blind_spots: BTreeSet<BlindSpot>,
    random: Entropy,
}

impl TrackedDisk {
    fn new(root: PathBuf, random: Entropy) -> Self {
        Self {
            root,
            model: Disk::new(),
            unconfirmed: None,
            write_through: BTreeSet::new(),
            mapped: BTreeMap::new(),
            written: BTreeSet::new(),
            blind_spots: BTreeSet::new(),
            random,
        }
    }

    /// Cuts the power of `node`, and returns the changes that were undone. See `World::lose_power`.
    pub(super) fn lose_power(
        &mut self,
        nodes: &[Node],
        node: usize,
        diagnostics: &mut Diagnostics,
        failures: &Failures,
    ) -> Vec<LostChange> {
        let running: BTreeSet<usize> = (0..nodes.len())
            .filter(|&index| nodes[index].main.is_some() && nodes[index].directory == self.root)
            .collect();
        let is_running = |node| running.contains(&node);
        self.record_stores(SyncScope::AllFiles, WHOLE_FILE);
        let blind_spots = self.take_blind_spots();
        self.mapped.retain(|_, file| is_running(file.node));

        let mut lost = Vec::new();
        let loss = self.model.lose_power(is_running, &mut self.random);
        let result = rollback::apply(&self.root, &loss, &mut self.random, &mut lost);
        for change in &loss.undone {
            if let EntryChange::Rename { from, to, .. } = change {
                self.rename_written(to, from);
            }
        }

        for blind_spot in blind_spots {
            diagnostics.record_blind_spot(node, blind_spot.to_string());
        }
        if running.is_empty() {
            // `/dev/shm` is in memory. The directory is missing unless the node has used it.
            let parent = nodes[node].shm_parent.as_ref().unwrap_or(&self.root);
            let _missing = entries::open_root(parent)
                .and_then(|root| entries::remove(&root, NODE_SHM_DIR.as_ref()));
        } else {
            let note = "lost power, but kept the changes of other processes in its directory";
            diagnostics.record_note(Some(node), note);
        }

        if let Err(error) = result {
            let reason = format!("the power loss could not undo all of its changes: {error}");
            diagnostics.record_nondeterminism(Some(node), reason);
            diagnostics.record_blind_spot(node, "a power loss failed to undo some changes");
            failures.check_resources::<()>(Err(error));
        }
        lost
    }

    /// Records that `node` has written the file at `path`, so that a fault may corrupt it.
    pub(crate) fn record_writer(&mut self, path: &Path, node: usize) {
        self.written.insert((path.to_owned(), node));
    }

    /// Records a change that the next power loss cannot undo.
    pub(crate) fn record_blind_spot(&mut self, blind_spot: BlindSpot) {
        self.blind_spots.insert(blind_spot);
    }

    fn advance_to(&mut self, now_ns: TimeNs) {
        self.confirm_entry_change();
        let committed = self.model.advance_to(now_ns);
        self.forget_deleted_files(committed);
    }

    /// Records that `node` is about to change `range` of a regular file. `path` is the link in
    /// `/proc` to a descriptor of that file.
    pub(crate) fn before_write(
        &mut self,
        node: usize,
        path: &Path,
        metadata: &Metadata,
        mut range: Range<u64>,
    ) {
        let id = metadata.ino();
        let is_removed =
            |change: &EntryChange| change.removed_file().is_some_and(|(file, _)| file == id);
        let can_return = metadata.nlink() > 0 || self.model.directory_changes().any(is_removed);
        if !can_return || self.write_through.contains(&id) {
            return;
        }

        if let Some(mapped) = self.mapped.get_mut(&id) {
            // The copy reveals a write later, but not the bytes that a truncation removes.
            if range.end < u64::MAX {
                range = 0..0;
            }
            mapped.record_changes(&mut self.model, range.clone());
        }

        // An append saves nothing, so the file is opened on demand.
        let mut opened = None;
        let read = |offset, block: &mut [u8]| {
            let file = match &opened {
                Some(file) => file,
                None => match File::open(path) {
                    Ok(file) => opened.insert(file),
                    Err(error) => {
                        self.blind_spots.insert(BlindSpot::Unreadable);
                        return Err(error);
                    }
                },
            };
            read_block(file, offset, block)
        };
        self.model
            .before_write(node, id, metadata.len(), range, read);
    }

    /// Records that a file is written with `O_SYNC` or `O_DSYNC`.
    pub(crate) fn set_write_through(&mut self, file: FileId) {
        self.write_through.insert(file);
        self.mapped.remove(&file);
        self.model.take_file(file);
    }

    /// Records that the file at `path` is about to be changed without `O_SYNC`.
    pub(crate) fn before_buffered_write(&mut self, id: FileId, path: &Path) {
        if self.write_through.contains(&id) {
            self.blind_spots
                .insert(BlindSpot::MixedWrites(path.to_owned()));
        }
    }

    /// Records that `node` is about to map the file at `path` for writing.
    pub(crate) fn before_mmap(&mut self, node: usize, id: FileId, file: File, path: &Path) {
        self.before_buffered_write(id, path);
        if self.mapped.len() >= MAX_MAPPED_FILES && !self.mapped.contains_key(&id) {
            self.blind_spots.insert(BlindSpot::TooManyMappings);
        } else if !self.write_through.contains(&id) {
            self.mapped
                .entry(id)
                .or_insert_with(|| MappedFile::new(node, id, file));
        }
    }

    fn take_blind_spots(&mut self) -> BTreeSet<BlindSpot> {
        if self.model.has_overflowed {
            self.model.has_overflowed = false;
            self.blind_spots.insert(BlindSpot::UndoLogFull);
        }
        std::mem::take(&mut self.blind_spots)
    }

    /// Records the stores to `range` of mapped files, so that the next sync covers them.
    pub(crate) fn record_stores(&mut self, scope: SyncScope, range: Range<u64>) {
        for (_, file) in self.mapped.range_mut(scope.files()) {
            file.record_changes(&mut self.model, range.clone());
        }
    }

    /// Starts a sync at `now_ns`, and returns the time at which it completes.
    pub(crate) fn begin_sync(&mut self, scope: SyncScope, now_ns: TimeNs) -> TimeNs {
        let writes_through = self.write_through.range(scope.files()).next().is_some();
        let duration_ns = if self.model.is_clean(scope) && !writes_through {
            MIN_SYNC_NS
        } else {
            sample_sync_ns(&mut self.random)
        };

        let end_ns = now_ns + duration_ns;
        self.model.begin_sync(scope, end_ns);
        end_ns
    }

    /// Records that `node` is about to request a directory change.
    pub(crate) fn before_entry_change(&mut self, node: usize, change: EntryChange) {
        debug_assert!(self.unconfirmed.is_none(), "`Disks::get` confirms changes");
        self.unconfirmed = Some((node, change));
    }

    /// Makes all directory changes durable. Call it before a change that cannot be undone.
    pub(crate) fn commit_directories(&mut self) {
        let committed = self.model.commit_directories();
        self.forget_deleted_files(committed);
    }

    fn confirm_entry_change(&mut self) {
        let Some((node, change)) = self.unconfirmed.take() else {
            return;
        };

        let Ok(root) = entries::open_root(&self.root) else {
            self.blind_spots.insert(BlindSpot::Unreadable);
            return;
        };
        if !change.has_happened(&root) {
            return;
        }

        // A new file may reuse the inode number of one that left the disk unnoticed.
        if let EntryChange::Create(path) = &change
            && let Ok(metadata) = root.symlink_metadata(path)
            && metadata.nlink() == 1
        {
            self.forget_file(metadata.ino());
        }

        if let EntryChange::Rename { from, to, .. } = &change {
            self.rename_written(from, to);
        }
        let committed = self.model.push_directory_change(node, change);
        self.forget_deleted_files(committed);
    }

    /// Moves the written files at or below `from` to `to`. The name `from` itself stays, because a
    /// power loss can restore a file that it has replaced.
    fn rename_written(&mut self, from: &Path, to: &Path) {
        let moved: Vec<_> = self
            .written
            .range((from.to_owned(), 0)..)
            .take_while(|(path, _)| path.starts_with(from))
            .cloned()
            .collect();
        let depth = from.iter().count();

        for (path, node) in moved {
            let renamed = to.iter().chain(path.iter().skip(depth)).collect();
            if path != from {
                self.written.remove(&(path, node));
            }
            self.written.insert((renamed, node));
        }
    }

    /// Frees the state of the files whose last name the `committed` changes removed.
    fn forget_deleted_files(&mut self, committed: impl IntoIterator<Item = EntryChange>) {
        for change in committed {
            if let Some((id, file)) = change.removed_file()
                && file.metadata().is_ok_and(|metadata| metadata.nlink() == 0)
            {
                self.forget_file(id);
            }
        }
    }

    fn forget_file(&mut self, file: FileId) {
        self.model.take_file(file);
        self.write_through.remove(&file);
        self.mapped.remove(&file);
    }
}

impl Footprint for TrackedDisk {
    fn footprint_bytes(&self) -> usize {
        let removed_bytes: usize = self
            .model
            .directory_changes()
            .filter_map(EntryChange::removed_file)
            .map(|(_, file)| deleted_bytes(file))
            .sum();

        self.model.footprint_bytes()
            + removed_bytes
            + total_bytes(self.mapped.values())
            + total_bytes(self.written.iter().map(|(path, _)| path))
            + ENTRY_BYTES * (self.write_through.len() + self.blind_spots.len())
    }
}
