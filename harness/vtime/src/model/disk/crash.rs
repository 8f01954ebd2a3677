//! Samples the state of a disk after a power loss: first the end of the journal, and then a length
//! for each file and a version for each block that agree with it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use bytes::Bytes;
use hardware::FileSystem;

use super::block::{BLOCK_BYTES, Block, block_start};
use super::file::FileState;
use super::{Disk, FileId, Lsn};
use crate::model::entropy::Entropy;

/// The unit that a disk writes atomically. PostgreSQL's control file and etcd's log rely on it.
pub(super) const SECTOR_BYTES: u64 = 512;

/// The changes that are at risk in one power loss.
#[derive(Debug)]
pub(crate) struct PowerLoss<C> {
    /// The directory changes to undo, newest first.
    pub(crate) undone: Vec<C>,
    /// The files with unsynced contents.
    pub(crate) files: BTreeSet<FileId>,
    journal: Journal,
    loses_all_data: bool,
}

/// The journal as recovery finds it.
#[derive(Debug, Clone, Copy)]
struct Journal {
    /// The last entry. Other programs on a machine can cause a commit at any time.
    committed: Lsn,
    /// The last of the commits that the run itself has caused.
    simulated: Lsn,
}

/// The part of a file's unsynced data that has reached the disk.
#[derive(Debug, Clone, Copy)]
enum Survivors {
    Nothing,
    /// The sectors below this offset.
    Prefix(u64),
    /// Any version of each block.
    Blocks,
    Everything,
}

/// The edits that turn a file into its state after a power loss.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Rollback {
    /// The new length, which must be set first.
    pub(crate) len: u64,
    /// The bytes to write, by offset.
    pub(crate) writes: Vec<(u64, Bytes)>,
    pub(crate) undoes_truncation: bool,
}

impl<C> Disk<C> {
    /// Samples a power loss. Call [`Self::roll_back`] for each file, and then [`Self::recover`].
    ///
    /// Nodes for which `is_running` holds share the directory but not the power loss. Their changes
    /// are never undone, and neither are the directory changes that precede theirs.
    pub(crate) fn lose_power(
        &mut self,
        is_running: impl Fn(usize) -> bool,
        random: &mut Entropy,
    ) -> PowerLoss<C> {
        let last_kept = self
            .directory_changes
            .iter()
            .rfind(|entry| is_running(entry.node));
        let oldest = last_kept.map_or(self.committed, |entry| entry.lsn);

        // The two extremes expose most bugs: everything is lost, or names survive without data.
        let (committed, loses_all_data) = match random.below(6) {
            0 | 1 => (oldest, true),
            2 => (self.lsn, true),
            3 => (oldest, false),
            _ => (sample(oldest..=self.lsn, random), false),
        };
        let simulated = self
            .pending_syncs
            .iter()
            .map(|sync| sync.commits)
            .filter(|&lsn| lsn <= committed)
            .fold(self.committed, Lsn::max);

        let undone = self
            .directory_changes
            .drain(..)
            .rev()
            .take_while(|entry| entry.lsn > committed)
            .map(|entry| entry.change)
            .collect();
        let files = self
            .files
            .iter()
            .filter(|(_, file)| file.memory_bytes() > 0)
            .filter(|(_, file)| !file.writers.iter().any(|node| is_running(*node)))
            .map(|(id, _)| *id)
            .collect();
        PowerLoss {
            undone,
            files,
            journal: Journal {
                committed,
                simulated,
            },
            loses_all_data,
        }
    }

    /// Samples the state of a file that is now `len` bytes long. Returns `None` if it has no
    /// unsynced contents. Call it for the files in an order that is the same in every run.
    pub(crate) fn roll_back(
        &mut self,
        loss: &mut PowerLoss<C>,
        id: FileId,
        len: u64,
        random: &mut Entropy,
    ) -> Option<Rollback> {
        loss.files.take(&id)?;
        let mut journal = loss.journal;
        if self.file_system == FileSystem::Strict && !loss.loses_all_data {
            journal.committed = sample(self.committed..=self.lsn, random);
        }

        let file_system = self.file_system;
        self.update(id, |file| {
            file.observe_len(len);
            journal.committed = journal.committed.max(file.committed);
            let survivors = if loss.loses_all_data {
                Survivors::Nothing
            } else {
                sample_survivors(file, random)
            };
            let mut sampler = FileSampler {
                file_system,
                journal,
                survivors,
                random,
            };
            sampler.roll_back(file)
        })
    }

    /// Ends a power loss. The files that were not rolled back no longer exist.
    pub(crate) fn recover(&mut self, loss: &PowerLoss<C>) {
        for &id in &loss.files {
            self.forget_file(id);
        }
        self.commit(self.lsn);
    }
}

fn sample(range: RangeInclusive<u64>, random: &mut Entropy) -> u64 {
    range.start() + random.below(range.end() - range.start() + 1)
}

fn sample_survivors(file: &FileState, random: &mut Entropy) -> Survivors {
    match random.below(6) {
        0 => Survivors::Nothing,
        1 => Survivors::Everything,
        2 | 3 => Survivors::Blocks,
        _ => {
            let index = random.below(file.blocks.len() as u64) as usize;
            let offset = file.blocks.keys().nth(index).copied().unwrap_or(0);
            Survivors::Prefix(offset + SECTOR_BYTES * random.below(BLOCK_BYTES / SECTOR_BYTES))
        }
    }
}

/// Chooses the state of one file.
struct FileSampler<'a> {
    file_system: FileSystem,
    journal: Journal,
    survivors: Survivors,
    random: &'a mut Entropy,
}

impl FileSampler<'_> {
    fn roll_back(&mut self, file: &mut FileState) -> Rollback {
        let len = self.choose_len(file);
        let journaled = file.lengths.at(self.journal.committed).journaled;
        // The append that made the file this long.
        let append = file
            .lengths
            .appends_until(self.journal.committed)
            .filter(|length| length.visible >= len)
            .last();

        let mut writes = Vec::new();
        for (&offset, block) in file.blocks.range(..len) {
            let candidates = match append {
                Some(append) if len > journaled && offset >= block_start(journaled) => {
                    self.appended_candidates(block, append.lsn, offset + BLOCK_BYTES >= len)
                }
                _ => block.candidates(self.journal.committed, 0),
            };
            let tear = self.choose_versions(block, offset, candidates);

            let end = BLOCK_BYTES.min(len - offset) as usize;
            let middle = tear.offset.min(end);
            let halves = [
                block.restore(tear.below, 0..middle),
                block.restore(tear.above, middle..end),
            ];
            for (start, bytes) in halves.into_iter().flatten() {
                writes.push((offset + start as u64, bytes));
            }

            if block.is_hole(tear.above) {
                file.written.remove(offset..offset + BLOCK_BYTES);
            } else {
                file.written.insert(offset..offset + BLOCK_BYTES);
            }
        }

        let undoes_truncation = file.truncation_lsn > self.journal.committed;
        file.make_durable(len);
        Rollback {
            len,
            writes,
            undoes_truncation,
        }
    }

    /// Chooses a length that the file once had, or the end of a block in the middle of an append.
    fn choose_len(&mut self, file: &FileState) -> u64 {
        let length = file.lengths.at(self.journal.committed);
        let ends_with_append = match self.survivors {
            Survivors::Nothing => return length.journaled,
            Survivors::Everything => return length.visible,
            Survivors::Prefix(_) => false,
            Survivors::Blocks => self.random.below(2) == 0,
        };

        if ends_with_append {
            let appends = Vec::from_iter(file.lengths.appends_until(self.journal.committed));
            let index = self.random.below(appends.len() as u64 + 1) as usize;
            return appends
                .get(index)
                .map_or(length.journaled, |append| append.visible);
        }

        let unit = match self.file_system {
            FileSystem::Ext4 => BLOCK_BYTES,
            FileSystem::Strict => SECTOR_BYTES,
        };
        let units = sample(length.journaled / unit..=length.visible / unit, self.random);
        length.journaled.max(units * unit)
    }

    /// Returns the versions of a block that the length covers because of the append `lsn`.
    fn appended_candidates(&self, block: &Block, lsn: Lsn, is_last: bool) -> RangeInclusive<usize> {
        let any = block.candidates(self.journal.committed, 0);
        let written = block.candidates(self.journal.committed, lsn);
        match self.file_system {
            FileSystem::Strict => any,
            // An append to a block that is already on the disk changes the length at once. If a
            // commit then precedes the writeback, the file ends with zeros.
            FileSystem::Ext4 if is_last && lsn <= self.journal.simulated => {
                let first_on_disk = any.start() + usize::from(block.is_hole(*any.start()));
                first_on_disk.min(*written.start())..=*any.end()
            }
            FileSystem::Ext4 => written,
        }
    }

    fn choose_versions(
        &mut self,
        block: &Block,
        offset: u64,
        candidates: RangeInclusive<usize>,
    ) -> Tear {
        let (oldest, mut newest) = candidates.into_inner();
        // A failed write may have succeeded in part, or been repeated with a neighboring block.
        if !matches!(self.survivors, Survivors::Blocks) {
            newest = block.skip_failed(newest);
        }
        let oldest = oldest.min(block.skip_failed(newest));

        let mut tear_offset = 0;
        let index = match self.survivors {
            Survivors::Nothing => oldest,
            Survivors::Everything => newest,
            Survivors::Blocks => sample(oldest as u64..=newest as u64, self.random) as usize,
            Survivors::Prefix(cut) if cut >= offset + BLOCK_BYTES => newest,
            Survivors::Prefix(cut) => {
                // A new block becomes a part of the file only after all of it has been written.
                if !block.is_hole(oldest) || self.file_system == FileSystem::Strict {
                    tear_offset = cut.saturating_sub(offset) as usize;
                }
                oldest
            }
        };

        let above = block
            .skip_trimmed(index, self.journal.committed)
            .min(newest);
        Tear {
            offset: tear_offset,
            below: newest,
            above,
        }
    }
}

/// A block that has one version below an offset, and another above it.
struct Tear {
    offset: usize,
    below: usize,
    above: usize,
}
