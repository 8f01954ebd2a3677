//! The unsynced changes of one file, as an undo log of blocks.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use crate::model::entropy::Entropy;

/// The unit in which overwritten data reaches the disk in any order: one page of the page cache.
pub(crate) const BLOCK_BYTES: u64 = 4096;

/// The unit that a disk writes atomically. PostgreSQL's control file and etcd's log rely on it.
pub(super) const SECTOR_BYTES: u64 = 512;

/// Approximate memory for the bookkeeping of one block or epoch.
const OVERHEAD_BYTES: usize = 128;

pub(crate) static ZERO_BLOCK: [u8; BLOCK_BYTES as usize] = [0; BLOCK_BYTES as usize];

/// The changes to a file between the starts of two syncs.
#[derive(Debug)]
struct Epoch {
    /// The length of the file before the first change.
    len: u64,
    /// The shortest length that the file has had since.
    min_len: u64,
    /// The earlier contents of changed blocks, by offset. `None` is a block of zeros.
    blocks: BTreeMap<u64, Option<Vec<u8>>>,
    memory_bytes: usize,
    /// The number of the first sync that covers these changes.
    sync: Option<u64>,
}

impl Epoch {
    /// Stores the earlier contents of the block at `offset`.
    fn insert_block(&mut self, offset: u64, block: Vec<u8>) {
        self.memory_bytes += OVERHEAD_BYTES;
        if block == ZERO_BLOCK {
            self.blocks.insert(offset, None);
        } else {
            self.memory_bytes += block.len();
            self.blocks.insert(offset, Some(block));
        }
    }
}

/// The information that is needed to return a file to its synced state.
#[derive(Debug, Default)]
pub(crate) struct UndoLog {
    /// Oldest first. All but the last are covered by a sync in progress.
    epochs: VecDeque<Epoch>,
    /// The nodes that made the changes.
    pub(super) writers: BTreeSet<usize>,
}

/// The part of a file's unsynced changes that survives a power loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Survivors {
    Nothing,
    /// The sectors below some offset.
    Prefix,
    /// Any overwritten blocks, and a prefix of the appended data.
    Blocks,
    Everything,
}

/// The edits that turn a file into its state after a power loss.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Rollback<'a> {
    /// The new length, which must be set first.
    pub(crate) len: u64,
    /// The bytes to write, by offset.
    pub(crate) writes: Vec<(u64, &'a [u8])>,
    pub(crate) undoes_truncation: bool,
}

impl UndoLog {
    /// Saves the bytes in `range` before they change. `len` is the file's current length, and
    /// `read` fills a zeroed buffer from an offset. Reads each block at most once per epoch.
    pub(super) fn save<E>(
        &mut self,
        len: u64,
        range: Range<u64>,
        mut read: impl FnMut(u64, &mut [u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        // A truncation is noticed here and not when it is requested, because the request may fail.
        if let Some(last) = self.epochs.back_mut() {
            last.min_len = last.min_len.min(len);
        }
        let epoch = match self.epochs.back_mut() {
            Some(last) if last.sync.is_none() => last,
            _ => self.epochs.push_back_mut(Epoch {
                len,
                min_len: len,
                blocks: BTreeMap::new(),
                memory_bytes: OVERHEAD_BYTES,
                sync: None,
            }),
        };

        let end = range.end.min(epoch.len);
        if range.start >= end {
            return Ok(());
        }

        let first_block = range.start / BLOCK_BYTES * BLOCK_BYTES;
        for offset in (first_block..end).step_by(BLOCK_BYTES as usize) {
            if !epoch.blocks.contains_key(&offset) {
                let mut block = ZERO_BLOCK.to_vec();
                read(offset, &mut block)?;
                epoch.insert_block(offset, block);
            }
        }
        Ok(())
    }

    /// Marks the changes so far as covered by sync `number`.
    pub(super) fn begin_sync(&mut self, number: u64) {
        if let Some(last) = self.epochs.back_mut() {
            last.sync.get_or_insert(number);
        }
    }

    /// Returns whether the file was emptied and then written again. ext4 commits such a file with
    /// the next sync of any file (`auto_da_alloc`), and ZooKeeper's snapshots depend on that.
    pub(super) fn is_rewritten(&self) -> bool {
        self.epochs
            .iter()
            .any(|epoch| epoch.min_len == 0 && epoch.len > 0)
    }

    /// Forgets the changes that sync `number` covers.
    pub(super) fn complete_sync(&mut self, number: u64) {
        self.epochs
            .retain(|epoch| epoch.sync.is_none_or(|sync| sync > number));
    }

    /// Returns the approximate memory use, which is 0 if all changes are synced.
    pub(super) fn memory_bytes(&self) -> usize {
        self.epochs.iter().map(|epoch| epoch.memory_bytes).sum()
    }

    /// Samples the state after a power loss of a file that is now `len` bytes long.
    ///
    /// As on ext4 and XFS, the length never covers appended data that was not written, and a
    /// truncation never mixes the old contents with the new.
    pub(crate) fn roll_back(
        &self,
        len: u64,
        survivors: Survivors,
        random: &mut Entropy,
    ) -> Rollback<'_> {
        let synced_len = self.epochs.front().map_or(len, |first| first.len);
        // Bytes below `base` can only have been overwritten. Those above it were appended.
        let mut base = len;
        for epoch in &self.epochs {
            base = base.min(epoch.min_len);
        }

        let mut blocks = self.synced_blocks();
        let (new_len, restored_range) = match survivors {
            Survivors::Nothing => (synced_len, 0..synced_len),
            Survivors::Everything => (len, 0..0),
            Survivors::Prefix => {
                let cut = sample_sector(changed_range(&blocks, base, len), random);
                (cut.max(base), cut..base)
            }
            Survivors::Blocks => {
                let cut = sample_sector(base..len, random);
                blocks.retain(|_, _| random.below(2) == 0);
                (cut.max(base), 0..base)
            }
        };

        let mut writes = Vec::new();
        for (offset, block) in blocks {
            let start = restored_range.start.max(offset);
            let end = restored_range.end.min(offset + BLOCK_BYTES);
            if start < end {
                let part = (start - offset) as usize..(end - offset) as usize;
                writes.push((start, &block[part]));
            }
        }
        Rollback {
            len: new_len,
            writes,
            undoes_truncation: survivors == Survivors::Nothing && base < synced_len,
        }
    }

    /// Returns the oldest saved contents of each changed block, by offset.
    fn synced_blocks(&self) -> BTreeMap<u64, &[u8]> {
        let mut blocks = BTreeMap::new();
        for epoch in self.epochs.iter().rev() {
            for (offset, block) in &epoch.blocks {
                blocks.insert(*offset, block.as_deref().unwrap_or(&ZERO_BLOCK));
            }
        }
        blocks
    }
}

/// Returns the range that spans the overwritten `blocks` and the appended data in `base..len`.
fn changed_range(blocks: &BTreeMap<u64, &[u8]>, base: u64, len: u64) -> Range<u64> {
    let start = match blocks.range(..base).next() {
        Some((first_offset, _)) => *first_offset,
        None => base,
    };
    let end = match blocks.range(..base).next_back() {
        Some((last_offset, _)) if len == base => len.min(last_offset + BLOCK_BYTES),
        _ => len,
    };
    start..end
}

/// Samples an offset in `range`, and rounds it down to the start of its sector.
fn sample_sector(range: Range<u64>, random: &mut Entropy) -> u64 {
    let offset = range.start + random.below(range.end - range.start);
    offset / SECTOR_BYTES * SECTOR_BYTES
}
