//! A journaling file system, as far as a power loss or a failing device can reveal it.
//!
//! Names, lengths and the placement of blocks are metadata, which reaches the disk in order,
//! through the journal. The contents of blocks reach it in any order. The model keeps the earlier
//! states of both until they can no longer be on the disk. `tests/conformance/kernel` compares it
//! with ext4. See also `docs/internals/decisions.md`.
//!
//! - `block`, `length`, `file`: the earlier states of a file, and its space.
//! - `space`: a full disk.
//! - `sync`: makes changes durable.
//! - `crash`: chooses among the states that remain.

mod block;
mod crash;
mod file;
mod length;
mod space;
mod sync;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use hardware::FileSystem;

use super::footprint::{ENTRY_BYTES, Footprint};
use crate::command::TimeNs;
pub(crate) use block::{BLOCK_BYTES, ZERO_BLOCK, whole_blocks};
pub(crate) use crash::{PowerLoss, Rollback};
use file::FileState;
pub(crate) use file::{Change, ReadBlock};
use space::Space;
pub(crate) use sync::{MIN_SYNC_NS, SyncScope, sample_sync_ns};
use sync::{PendingSync, WRITEBACK_INTERVAL_NS};

/// Limit on the memory for the earlier states of a disk's files, and on the size of one change.
/// Beyond it, the file that is being changed becomes durable, as with the kernel's `dirty_bytes`.
pub(crate) const MAX_UNDO_BYTES: usize = 128 << 20;

/// The number of directory changes that fill the journal. Each may hold a file descriptor.
const MAX_DIRECTORY_CHANGES: usize = 64;

/// The largest file of ext4. No change may reach beyond it.
pub(crate) const MAX_FILE_BYTES: u64 = 1 << 44;

/// The range of bytes that covers any file.
pub(crate) const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// The identity of a file. Its value must not influence any decision, because it varies between
/// runs.
pub(crate) type FileId = u64;

/// A log sequence number: the position of a change among all those of its disk, from 1.
type Lsn = u64;

/// A file with its current length in bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Inode {
    pub(crate) id: FileId,
    pub(crate) len: u64,
}

#[derive(Debug)]
struct DirectoryChange<C> {
    lsn: Lsn,
    node: usize,
    change: C,
}

/// The state of one disk. `C` describes a change to a directory.
#[derive(Debug)]
pub(crate) struct Disk<C> {
    file_system: FileSystem,
    now_ns: TimeNs,
    /// The latest change.
    lsn: Lsn,
    /// The change up to which the journal is durable.
    committed: Lsn,
    /// The time of the next periodic commit, unless there is nothing to commit.
    commit_due_ns: Option<TimeNs>,
    next_writeback_ns: TimeNs,
    pending_syncs: Vec<PendingSync>,
    space: Space,
    files: BTreeMap<FileId, FileState>,
    /// The files with uncommitted changes, each with the last one.
    transaction: BTreeMap<FileId, Lsn>,
    /// The sum of `FileState::memory_bytes` over `files`.
    memory_bytes: usize,
    directory_changes: VecDeque<DirectoryChange<C>>,
    /// The directory changes that have become durable. The owner must take them.
    pub(crate) committed_changes: Vec<C>,
    /// Whether a change has become durable only because of [`MAX_UNDO_BYTES`].
    pub(crate) has_overflowed: bool,
}

impl<C> Disk<C> {
    pub(crate) fn new(file_system: FileSystem) -> Self {
        Self {
            file_system,
            now_ns: 0,
            lsn: 0,
            committed: 0,
            commit_due_ns: None,
            next_writeback_ns: WRITEBACK_INTERVAL_NS,
            pending_syncs: Vec::new(),
            space: Space::default(),
            files: BTreeMap::new(),
            transaction: BTreeMap::new(),
            memory_bytes: 0,
            directory_changes: VecDeque::new(),
            committed_changes: Vec::new(),
            has_overflowed: false,
        }
    }

    /// Records that `node` is about to change a file. Takes time linear in the affected blocks.
    pub(crate) fn record(
        &mut self,
        node: usize,
        inode: Inode,
        change: &Change,
        read: ReadBlock<'_>,
    ) {
        self.release_space(inode, change);
        let fits = self.observe(inode).affected_bytes(change) <= MAX_UNDO_BYTES as u64;
        if fits {
            self.journal(inode.id, |file, lsn| {
                file.writers.insert(node);
                file.record(lsn, change, read);
            });
        }

        if !fits || self.memory_bytes > MAX_UNDO_BYTES {
            self.has_overflowed = true;
            self.commit(self.lsn);
            self.forget_file(inode.id);
        }
    }

    /// Forgets a file, which makes its current contents durable.
    pub(crate) fn forget_file(&mut self, id: FileId) {
        if let Some(file) = self.files.remove(&id) {
            self.memory_bytes -= file.memory_bytes();
        }
    }

    /// Records a directory change that `node` has made.
    pub(crate) fn push_directory_change(&mut self, node: usize, change: C) {
        let lsn = self.next_lsn();
        self.directory_changes
            .push_back(DirectoryChange { lsn, node, change });
        if self.directory_changes.len() > MAX_DIRECTORY_CHANGES {
            self.commit(self.directory_changes[0].lsn);
        }
    }

    /// Records that the last directory change has created a file, so that any sync of it commits.
    pub(crate) fn on_created(&mut self, inode: Inode) {
        self.on_relinked(inode);
        self.observe(inode).layout_lsn = self.lsn;
    }

    /// Records that the last directory change has affected a name of a file, so that `fsync` on it
    /// commits.
    pub(crate) fn on_relinked(&mut self, inode: Inode) {
        self.observe(inode).inode_lsn = self.lsn;
    }

    /// Iterates over the directory changes that are not durable, oldest first.
    pub(crate) fn directory_changes(&self) -> impl Iterator<Item = &C> {
        self.directory_changes.iter().map(|entry| &entry.change)
    }

    /// Makes all metadata durable.
    pub(crate) fn commit_all(&mut self) {
        self.commit(self.lsn);
    }

    fn commit(&mut self, lsn: Lsn) {
        if lsn <= self.committed {
            return;
        }
        self.committed = lsn;
        self.commit_due_ns = (lsn < self.lsn).then(|| self.now_ns + self.commit_interval_ns());

        while let Some(oldest) = self
            .directory_changes
            .pop_front_if(|entry| entry.lsn <= lsn)
        {
            self.committed_changes.push(oldest.change);
        }
        for (id, last_lsn) in std::mem::take(&mut self.transaction) {
            self.update(id, |file| file.commit(lsn));
            if last_lsn > lsn {
                self.transaction.insert(id, last_lsn);
            }
        }
    }

    fn next_lsn(&mut self) -> Lsn {
        let due_ns = self.now_ns + self.commit_interval_ns();
        self.commit_due_ns.get_or_insert(due_ns);
        self.lsn += 1;
        self.lsn
    }

    fn observe(&mut self, inode: Inode) -> &mut FileState {
        let file = self
            .files
            .entry(inode.id)
            .or_insert_with(|| FileState::new(inode.len));
        file.observe_len(inode.len);
        file
    }

    /// Calls `change` on a file, with the number of a new entry in the journal.
    fn journal(&mut self, id: FileId, change: impl FnOnce(&mut FileState, Lsn)) {
        let lsn = self.next_lsn();
        self.transaction.insert(id, lsn);
        self.update(id, |file| change(file, lsn));
    }

    /// Calls `change` on a file if it is known, and accounts for its memory.
    fn update<T>(&mut self, id: FileId, change: impl FnOnce(&mut FileState) -> T) -> Option<T> {
        let file = self.files.get_mut(&id)?;
        self.memory_bytes -= file.memory_bytes();
        let result = change(file);
        self.memory_bytes += file.memory_bytes();
        if file.memory_bytes() == 0 {
            file.writers.clear();
        }
        Some(result)
    }
}

impl<C> Footprint for Disk<C> {
    fn footprint_bytes(&self) -> usize {
        // The earlier states of files have their own limit.
        let file_entries: usize = self.files.values().map(FileState::entry_count).sum();
        ENTRY_BYTES * (file_entries + self.pending_syncs.len())
    }
}
