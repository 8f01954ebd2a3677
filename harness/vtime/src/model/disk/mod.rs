//! The changes to a disk that are not durable yet, and the choice of those that a power loss
//! undoes.
//!
//! A sync covers the changes made before it started, and makes them durable when it completes.
//! Directory changes follow the journal of ext4: they reach the disk in order, and every sync
//! commits all earlier ones. See `docs/decisions/power-loss-follows-ext4.md`.

mod file;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use super::entropy::Entropy;
use super::footprint::{ENTRY_BYTES, Footprint};
use crate::command::TimeNs;
pub(crate) use file::{BLOCK_BYTES, Rollback, Survivors, UndoLog, ZERO_BLOCK};

/// Limit on the memory of a disk's undo logs, and on the bytes that one change may replace. Beyond
/// it, the file that is being changed becomes durable, as with the kernel's `dirty_bytes`.
pub(crate) const MAX_UNDO_BYTES: usize = 128 << 20;

/// Limit on the directory changes that can be undone. Each may hold a file descriptor.
const MAX_DIRECTORY_CHANGES: usize = 64;

/// The duration of a sync that has nothing to write. PostgreSQL makes a thousand of them when it
/// recovers.
pub(crate) const MIN_SYNC_NS: TimeNs = 100_000;

/// The interval of background writeback. Each round makes the changes from before the previous
/// round durable, so no change stays at risk for longer than Linux's `dirty_expire_centisecs`.
const WRITEBACK_INTERVAL_NS: TimeNs = 15_000_000_000;

/// The identity of a file. Its value must not influence any decision, because it varies between
/// runs.
pub(crate) type FileId = u64;

/// The file contents that a sync makes durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SyncScope {
    /// One file. A directory has no contents in this model.
    File(FileId),
    AllFiles,
}

#[derive(Debug)]
struct PendingSync {
    number: u64,
    files: Vec<FileId>,
    end_ns: TimeNs,
}

#[derive(Debug)]
struct DirectoryChange<C> {
    /// The number of syncs that had started before the change.
    syncs_before: u64,
    node: usize,
    change: C,
}

/// The unsynced changes of one disk. `C` describes a change to a directory.
#[derive(Debug)]
pub(crate) struct Disk<C> {
    files: BTreeMap<FileId, UndoLog>,
    /// The sum of `UndoLog::memory_bytes` over `files`.
    memory_bytes: usize,
    directory_changes: VecDeque<DirectoryChange<C>>,
    pending_syncs: Vec<PendingSync>,
    sync_count: u64,
    next_writeback_ns: TimeNs,
    /// Whether a change has become durable only because the undo logs were full.
    pub(crate) has_overflowed: bool,
}

/// The changes that are at risk in one power loss.
#[derive(Debug)]
pub(crate) struct PowerLoss<C> {
    /// The directory changes to undo, newest first.
    pub(crate) undone: Vec<C>,
    /// The files with unsynced contents.
    pub(crate) files: BTreeMap<FileId, UndoLog>,
    loses_all_contents: bool,
}

impl<C> Disk<C> {
    pub(crate) fn new() -> Self {
        Self {
            files: BTreeMap::new(),
            memory_bytes: 0,
            directory_changes: VecDeque::new(),
            pending_syncs: Vec::new(),
            sync_count: 0,
            next_writeback_ns: WRITEBACK_INTERVAL_NS,
            has_overflowed: false,
        }
    }

    /// Records that `node` is about to change `range` of a file that is `len` bytes long. `read`
    /// fills a zeroed buffer from an offset. If it fails, the file and this change become durable.
    pub(crate) fn before_write<E>(
        &mut self,
        node: usize,
        file: FileId,
        len: u64,
        range: Range<u64>,
        read: impl FnMut(u64, &mut [u8]) -> Result<(), E>,
    ) {
        let mut log = self.take_file(file).unwrap_or_default();
        log.writers.insert(node);

        let replaced_bytes = range.end.min(len).saturating_sub(range.start);
        if replaced_bytes > MAX_UNDO_BYTES as u64 {
            self.has_overflowed = true;
            return;
        }

        let result = log.save(len, range, read);
        if result.is_ok() {
            self.put_file(file, log);
        }
    }

    /// Removes a file's undo log, which makes its current contents durable.
    pub(crate) fn take_file(&mut self, file: FileId) -> Option<UndoLog> {
        let log = self.files.remove(&file)?;
        self.memory_bytes -= log.memory_bytes();
        Some(log)
    }

    fn put_file(&mut self, file: FileId, log: UndoLog) {
        let bytes = log.memory_bytes();
        if self.memory_bytes + bytes > MAX_UNDO_BYTES {
            self.has_overflowed = true;
        } else if bytes > 0 {
            self.memory_bytes += bytes;
            self.files.insert(file, log);
        }
    }

    /// Records a directory change that `node` has made. Returns the oldest change if it became
    /// durable to make room.
    pub(crate) fn push_directory_change(&mut self, node: usize, change: C) -> Option<C> {
        self.directory_changes.push_back(DirectoryChange {
            syncs_before: self.sync_count,
            node,
            change,
        });

        if self.directory_changes.len() <= MAX_DIRECTORY_CHANGES {
            return None;
        }
        let oldest = self.directory_changes.pop_front()?;
        Some(oldest.change)
    }

    /// Iterates over the directory changes that are not durable.
    pub(crate) fn directory_changes(&self) -> impl Iterator<Item = &C> {
        self.directory_changes.iter().map(|entry| &entry.change)
    }

    /// Makes all directory changes durable, and returns them.
    pub(crate) fn commit_directories(&mut self) -> Vec<C> {
        self.directory_changes
            .drain(..)
            .map(|entry| entry.change)
            .collect()
    }

    /// Returns whether a sync of `scope` would have nothing to write.
    pub(crate) fn is_clean(&self, scope: SyncScope) -> bool {
        self.directory_changes.is_empty() && self.files.range(scope.files()).next().is_none()
    }

    /// Starts a sync that completes at `end_ns`, even if its process is killed in the meantime.
    /// Takes time linear in the number of files with unsynced changes.
    pub(crate) fn begin_sync(&mut self, scope: SyncScope, end_ns: TimeNs) {
        self.sync_count += 1;
        let number = self.sync_count;

        let mut files = Vec::new();
        for (file, log) in &mut self.files {
            if scope.files().contains(file) || log.is_rewritten() {
                log.begin_sync(number);
                files.push(*file);
            }
        }

        self.pending_syncs.push(PendingSync {
            number,
            files,
            end_ns,
        });
    }

    /// Returns whether [`Self::advance_to`] would start a round of background writeback.
    pub(crate) fn is_writeback_due(&self, now_ns: TimeNs) -> bool {
        self.next_writeback_ns <= now_ns
    }

    /// Completes the syncs that end by `now_ns`. Returns the directory changes that became durable.
    /// Call it before recording a change that is made at `now_ns`.
    pub(crate) fn advance_to(&mut self, now_ns: TimeNs) -> Vec<C> {
        if self.is_writeback_due(now_ns) {
            let end_ns = self.next_writeback_ns + WRITEBACK_INTERVAL_NS;
            self.begin_sync(SyncScope::AllFiles, end_ns);
            self.next_writeback_ns = (now_ns + 1).next_multiple_of(WRITEBACK_INTERVAL_NS);
        }

        let completed: Vec<PendingSync> = self
            .pending_syncs
            .extract_if(.., |sync| sync.end_ns <= now_ns)
            .collect();
        let mut committed = Vec::new();
        for PendingSync { number, files, .. } in completed {
            for file in files {
                if let Some(mut log) = self.take_file(file) {
                    log.complete_sync(number);
                    self.put_file(file, log);
                }
            }

            let changes = &mut self.directory_changes;
            while let Some(oldest) = changes.pop_front_if(|entry| entry.syncs_before < number) {
                committed.push(oldest.change);
            }
        }
        committed
    }

    /// Samples a power loss. Everything that it does not undo becomes durable.
    ///
    /// Nodes for which `is_running` holds share the directory but not the power loss. Their changes
    /// are never undone, and neither are the directory changes that precede theirs.
    pub(crate) fn lose_power(
        &mut self,
        is_running: impl Fn(usize) -> bool,
        random: &mut Entropy,
    ) -> PowerLoss<C> {
        let mut undone: Vec<C> = self
            .directory_changes
            .drain(..)
            .rev()
            .take_while(|entry| !is_running(entry.node))
            .map(|entry| entry.change)
            .collect();

        // The two extremes expose most bugs: everything is lost, or names survive without data.
        let (undone_count, loses_all_contents) = match random.below(5) {
            0 | 1 => (undone.len(), true),
            2 => (0, true),
            _ => (random.below(undone.len() as u64 + 1) as usize, false),
        };
        undone.truncate(undone_count);

        // A file with both stopped and running writers loses its undo log, and so becomes durable.
        let has_stopped_writer =
            |_: &FileId, log: &mut UndoLog| log.writers.iter().any(|node| !is_running(*node));
        let mut files = BTreeMap::new();
        for (file, log) in self.files.extract_if(.., has_stopped_writer) {
            let has_running_writer = log.writers.iter().any(|node| is_running(*node));
            if !has_running_writer {
                files.insert(file, log);
            }
        }
        self.memory_bytes = self.files.values().map(UndoLog::memory_bytes).sum();

        PowerLoss {
            undone,
            files,
            loses_all_contents,
        }
    }
}

impl SyncScope {
    /// Returns the files that the sync covers.
    pub(crate) fn files(self) -> std::ops::RangeInclusive<FileId> {
        match self {
            Self::File(file) => file..=file,
            Self::AllFiles => 0..=FileId::MAX,
        }
    }
}

impl<C> PowerLoss<C> {
    /// Samples the state of a file that is now `len` bytes long. Returns `None` if it has no
    /// unsynced contents. Call it for the files in an order that is the same in every run.
    pub(crate) fn roll_back(
        &self,
        file: FileId,
        len: u64,
        random: &mut Entropy,
    ) -> Option<Rollback<'_>> {
        let log = self.files.get(&file)?;
        let mut survivors = match random.below(4) {
            0 => Survivors::Nothing,
            1 => Survivors::Prefix,
            2 => Survivors::Blocks,
            _ => Survivors::Everything,
        };
        if self.loses_all_contents {
            survivors = Survivors::Nothing;
        }
        Some(log.roll_back(len, survivors, random))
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

impl<C> Footprint for Disk<C> {
    fn footprint_bytes(&self) -> usize {
        // The undo logs have their own limit.
        let sync_bytes = |sync: &PendingSync| ENTRY_BYTES + size_of_val(&sync.files[..]);
        self.pending_syncs.iter().map(sync_bytes).sum()
    }
}
