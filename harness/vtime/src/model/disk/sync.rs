//! The ways in which changes become durable: syncs, periodic commits and background writeback.

use std::ops::Range;

use bytes::Bytes;
use hardware::FileSystem;

use super::block::{BLOCK_BYTES, Block};
use super::file::FileState;
use super::{Disk, FileId, Lsn, WHOLE_FILE};
use crate::command::TimeNs;
use crate::model::entropy::Entropy;

const SECOND_NS: TimeNs = 1_000_000_000;

/// The duration of a sync that has nothing to write. PostgreSQL makes a thousand of them when it
/// recovers.
pub(crate) const MIN_SYNC_NS: TimeNs = 100_000;

/// The interval between rounds of background writeback.
pub(super) const WRITEBACK_INTERVAL_NS: TimeNs = 15 * SECOND_NS;

/// The duration of a round. No data stays at risk for more than 35 s, which is the sum of Linux's
/// `dirty_expire_centisecs` and `dirty_writeback_centisecs`.
const WRITEBACK_DELAY_NS: TimeNs = 20 * SECOND_NS;

/// The changes that a sync asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SyncScope {
    File {
        id: FileId,
        range: Range<u64>,
        /// Whether only the metadata that is needed to read the data counts, as for `fdatasync`.
        is_data_only: bool,
    },
    /// A directory, whose own changes are among this many of the oldest directory changes.
    Directory(usize),
    Everything,
}

#[derive(Debug)]
pub(super) struct PendingSync {
    scope: SyncScope,
    /// The start of the sync. It covers only earlier changes.
    lsn: Lsn,
    /// The entry up to which it commits the journal, or 0.
    pub(super) commits: Lsn,
    end_ns: TimeNs,
}

impl<C> Disk<C> {
    /// Returns whether a sync of `scope` would have nothing to write.
    pub(crate) fn is_clean(&self, scope: &SyncScope) -> bool {
        let has_data = match scope {
            SyncScope::File { id, .. } => self
                .files
                .get(id)
                .is_some_and(|file| file.memory_bytes() > 0),
            SyncScope::Directory(_) => false,
            SyncScope::Everything => self.memory_bytes > 0,
        };
        let has_commit = self.commit_target(scope) > self.committed && self.commit_due_ns.is_some();
        !has_data && !has_commit
    }

    /// Decides whether a sync of `scope` fails while the device does. After one failure, a retry
    /// has nothing to write, and usually succeeds.
    pub(crate) fn sample_failure(&self, scope: &SyncScope, random: &mut Entropy) -> bool {
        let SyncScope::File { id, range, .. } = scope else {
            return !self.is_clean(scope);
        };
        match self.files.get(id) {
            Some(file) if file.is_certainly_dirty(range, self.committed) => true,
            Some(file) if !file.blocks.is_empty() => random.below(4) == 0,
            _ => false,
        }
    }

    /// Returns the entry up to which a sync commits the journal, or 0. See `ext4_sync_file`.
    fn commit_target(&self, scope: &SyncScope) -> Lsn {
        match (self.file_system, scope) {
            (_, SyncScope::Everything) | (FileSystem::Ext4, SyncScope::Directory(_)) => self.lsn,
            (
                FileSystem::Ext4,
                SyncScope::File {
                    id, is_data_only, ..
                },
            ) => {
                let needed = match self.files.get(id) {
                    Some(file) if *is_data_only => file.layout_lsn,
                    Some(file) => file.inode_lsn,
                    None => 0,
                };
                if needed > self.committed { self.lsn } else { 0 }
            }
            (FileSystem::Strict, SyncScope::File { .. } | SyncScope::Directory(0)) => 0,
            (FileSystem::Strict, SyncScope::Directory(count)) => {
                self.directory_changes[count - 1].lsn
            }
        }
    }

    /// Starts a sync that completes at `end_ns`, even if its process is killed in the meantime.
    pub(crate) fn begin_sync(&mut self, scope: SyncScope, end_ns: TimeNs) {
        if let SyncScope::File { id, range, .. } = &scope {
            self.start_writeback(*id, range, false);
        }
        let commits = self.commit_target(&scope);
        self.pending_syncs.push(PendingSync {
            scope,
            lsn: self.lsn,
            commits,
            end_ns,
        });
    }

    /// Records a sync that the device has failed. The data stays readable until the next boot, but
    /// no later sync writes it (Rebello et al., USENIX ATC 2020).
    pub(crate) fn fail_sync(&mut self, scope: &SyncScope) {
        if let SyncScope::File { id, range, .. } = scope {
            self.journal(*id, |file, lsn| file.fail_writeback(range, lsn));
        }
    }

    /// Records that the device has stopped failing. It may have failed any background writeback.
    pub(crate) fn on_device_repaired(&mut self) {
        for file in self.files.values_mut() {
            file.may_have_failed |= file.is_dirty(&WHOLE_FILE);
        }
    }

    /// Decides whether a sync reports the failure of an earlier background writeback.
    pub(crate) fn sample_late_failure(&mut self, scope: &SyncScope, random: &mut Entropy) -> bool {
        let SyncScope::File { id, .. } = scope else {
            return false;
        };
        let may_have_failed = self.update(*id, |file| std::mem::take(&mut file.may_have_failed));
        may_have_failed == Some(true) && random.below(4) == 0
    }

    /// Drops the data of failed syncs in `range` of a file that is `len` bytes long. Returns the
    /// writes that restore the contents of the disk.
    pub(crate) fn evict_failed(
        &mut self,
        id: FileId,
        len: u64,
        range: &Range<u64>,
    ) -> Vec<(u64, Bytes)> {
        let mut writes = Vec::new();
        let evict = |offset: u64, block: &mut Block| {
            let used_bytes = len.saturating_sub(offset).min(BLOCK_BYTES) as usize;
            for (start, bytes) in block.evict_failed(used_bytes) {
                writes.push((offset + start as u64, bytes));
            }
        };
        self.update(id, |file| file.update_blocks(range, evict));
        writes
    }

    /// Starts to write `range` of a file. New data becomes durable with the next commit.
    fn start_writeback(&mut self, id: FileId, range: &Range<u64>, is_ordered: bool) {
        if self
            .files
            .get(&id)
            .is_some_and(|file| file.memory_bytes() > 0)
        {
            self.journal(id, |file, lsn| {
                file.start_writeback(range, lsn, lsn, is_ordered);
            });
        }
    }

    /// Handles `sync_file_range`, which guarantees nothing by itself.
    pub(crate) fn request_writeback(&mut self, id: FileId, range: &Range<u64>) {
        if self.file_system == FileSystem::Ext4 {
            self.start_writeback(id, range, false);
        }
    }

    /// Handles a file that replaces another by a rename, or that is closed after it was emptied.
    /// ext4 then starts to write it (`auto_da_alloc`).
    pub(crate) fn on_replacement(&mut self, id: FileId) {
        let has_delayed_blocks = self
            .files
            .get(&id)
            .is_some_and(FileState::has_delayed_blocks);
        if has_delayed_blocks && self.file_system == FileSystem::Ext4 {
            self.start_writeback(id, &WHOLE_FILE, true);
        }
    }

    /// Returns whether [`Self::advance_to`] would start a round of background writeback.
    pub(crate) fn is_writeback_due(&self, now_ns: TimeNs) -> bool {
        self.next_writeback_ns <= now_ns
    }

    /// Returns whether [`Self::advance_to`] would make a periodic commit.
    pub(crate) fn is_commit_due(&self, now_ns: TimeNs) -> bool {
        self.commit_due_ns.is_some_and(|due_ns| due_ns <= now_ns)
    }

    /// Completes the syncs and commits that are due. Call it before recording a change that is made
    /// at `now_ns`.
    pub(crate) fn advance_to(&mut self, now_ns: TimeNs) {
        self.now_ns = now_ns;
        if self.is_writeback_due(now_ns) {
            self.begin_sync(
                SyncScope::Everything,
                self.next_writeback_ns + WRITEBACK_DELAY_NS,
            );
            self.next_writeback_ns = (now_ns + 1).next_multiple_of(WRITEBACK_INTERVAL_NS);
        }

        let completed = Vec::from_iter(
            self.pending_syncs
                .extract_if(.., |sync| sync.end_ns <= now_ns),
        );
        for sync in completed {
            self.complete_sync(&sync);
        }
        if self.is_commit_due(now_ns) {
            self.commit(self.lsn);
        }
    }

    fn complete_sync(&mut self, sync: &PendingSync) {
        match &sync.scope {
            SyncScope::File { id, range, .. } => {
                self.update(*id, |file| {
                    file.finish_writeback(range, sync.lsn);
                    file.commit(sync.lsn);
                });
            }
            SyncScope::Directory(_) => {}
            SyncScope::Everything => self.write_through(sync.lsn),
        }
        self.commit(sync.commits);
    }

    /// Makes all changes durable at once, except for the data of failed syncs.
    pub(crate) fn sync_now(&mut self) {
        self.write_through(self.lsn);
        self.has_overflowed = false;
    }

    /// Commits the journal, and writes all data up to `newest`.
    fn write_through(&mut self, newest: Lsn) {
        let lsn = self.next_lsn();
        self.commit(lsn);
        for id in Vec::from_iter(self.files.keys().copied()) {
            self.update(id, |file| file.write_through(newest, lsn));
        }
    }

    /// Returns the longest time for which an entry of the journal stays uncommitted.
    pub(super) fn commit_interval_ns(&self) -> TimeNs {
        match self.file_system {
            FileSystem::Ext4 => 5 * SECOND_NS,
            // The default of XFS and Btrfs.
            FileSystem::Strict => 30 * SECOND_NS,
        }
    }
}

/// Samples the duration of a sync: 0.1 to 1 ms or 1 to 10 ms, with equal probability.
pub(crate) fn sample_sync_ns(random: &mut Entropy) -> TimeNs {
    let min_ns = match random.below(2) {
        0 => MIN_SYNC_NS,
        _ => 10 * MIN_SYNC_NS,
    };
    min_ns + random.below(9 * min_ns)
}
