//! The space of one file, and its changes that are not durable yet.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use rangemap::RangeSet;

use super::block::{BLOCK_BYTES, Block, Contents, Update, ZERO_BLOCK, block_start, whole_blocks};
use super::length::Lengths;
use super::{Lsn, WHOLE_FILE};

/// A change to the contents or the space of a file. Ranges are in bytes, and are not empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Change {
    Write(Range<u64>),
    SetLen(u64),
    /// `fallocate` with `FALLOC_FL_KEEP_SIZE`.
    Reserve(Range<u64>),
    /// `fallocate` without flags.
    Allocate(Range<u64>),
    PunchHole(Range<u64>),
}

/// Fills a zeroed buffer with the block of a file at an offset.
pub(crate) type ReadBlock<'a> = &'a mut dyn FnMut(u64, &mut [u8]);

/// The state of a file. A file that existed before the run is assumed to have no holes.
#[derive(Debug)]
pub(super) struct FileState {
    pub(super) lengths: Lengths,
    /// The blocks that have earlier versions, by offset.
    pub(super) blocks: BTreeMap<u64, Block>,
    /// The sum of `memory_bytes` over `blocks`.
    block_bytes: usize,
    /// The ranges of which a commit can make versions obsolete, in the order of the journal.
    ordered: VecDeque<(Lsn, Range<u64>)>,
    /// The blocks that hold data.
    pub(super) written: RangeSet<u64>,
    /// The blocks that `fallocate` has reserved.
    pub(super) reserved: RangeSet<u64>,
    /// The last change that `fsync` must commit (`i_sync_tid`).
    pub(super) inode_lsn: Lsn,
    /// The last change that `fdatasync` must commit (`i_datasync_tid`).
    pub(super) layout_lsn: Lsn,
    /// The last truncation that removed data.
    pub(super) truncation_lsn: Lsn,
    /// The change up to which a sync of this file has committed its metadata.
    pub(super) committed: Lsn,
    /// Whether the file had dirty data while the device was failing, and has not been synced since.
    pub(super) may_have_failed: bool,
    /// The nodes that made the changes that are not durable.
    pub(super) writers: BTreeSet<usize>,
}

impl FileState {
    pub(super) fn new(len: u64) -> Self {
        let mut file = Self {
            lengths: Lengths::new(0),
            blocks: BTreeMap::new(),
            block_bytes: 0,
            ordered: VecDeque::new(),
            written: RangeSet::new(),
            reserved: RangeSet::new(),
            inode_lsn: 0,
            layout_lsn: 0,
            truncation_lsn: 0,
            committed: 0,
            may_have_failed: false,
            writers: BTreeSet::new(),
        };
        file.observe_len(len);
        file
    }

    /// Returns the approximate memory of the undo information, which is 0 if all is durable.
    pub(super) fn memory_bytes(&self) -> usize {
        self.block_bytes + self.lengths.memory_bytes()
    }

    /// Takes note of the real length. Changes are recorded before the kernel makes them, and it may
    /// refuse or shorten them.
    pub(super) fn observe_len(&mut self, len: u64) {
        let expected = self.lengths.current().visible;
        if len > expected {
            self.written.insert(whole_blocks(&(expected..len)));
            self.lengths.correct(len);
        } else if len < expected {
            self.written
                .remove(len.next_multiple_of(BLOCK_BYTES)..u64::MAX);
            self.lengths.correct(len);
        }
    }

    /// Declares the contents durable, with a length of `len`.
    pub(super) fn make_durable(&mut self, len: u64) {
        self.lengths = Lengths::new(len);
        self.written
            .remove(len.next_multiple_of(BLOCK_BYTES)..u64::MAX);
        self.blocks.clear();
        self.block_bytes = 0;
        self.may_have_failed = false;
        self.truncation_lsn = 0;
    }

    /// Returns the first blocks in `range` that have no space on the disk.
    pub(super) fn first_gap(&self, range: &Range<u64>) -> Option<Range<u64>> {
        self.written
            .gaps(&whole_blocks(range))
            .find_map(|gap| self.reserved.gaps(&gap).next())
    }

    /// Returns the size of the blocks that `change` affects.
    pub(super) fn affected_bytes(&self, change: &Change) -> u64 {
        let removed = match change {
            Change::Write(range) => return range.end - range.start,
            Change::Reserve(_) | Change::Allocate(_) => return 0,
            Change::SetLen(len) => *len..u64::MAX,
            Change::PunchHole(range) => range.clone(),
        };
        self.written_parts(&removed)
            .iter()
            .map(|part| part.end - part.start)
            .sum()
    }

    pub(super) fn written_parts(&self, range: &Range<u64>) -> Vec<Range<u64>> {
        self.written
            .overlapping(range)
            .map(|extent| extent.start.max(range.start)..extent.end.min(range.end))
            .collect()
    }

    /// Records a change that is about to be made.
    pub(super) fn record(&mut self, lsn: Lsn, change: &Change, read: ReadBlock<'_>) {
        let len = self.lengths.current().visible;
        self.inode_lsn = lsn;
        let changes_layout = match change {
            // New blocks enter the journal only when they are written back.
            Change::Write(range) => {
                range.end > len
                    && range.start < len.next_multiple_of(BLOCK_BYTES)
                    && !len.is_multiple_of(BLOCK_BYTES)
            }
            Change::Reserve(_) | Change::Allocate(_) => true,
            Change::SetLen(new_len) => *new_len != len,
            Change::PunchHole(range) => range.start < len,
        };
        if changes_layout {
            self.layout_lsn = lsn;
        }

        match change {
            Change::Write(range) => self.write(lsn, range, read),
            Change::Reserve(range) => self.reserved.insert(whole_blocks(range)),
            Change::Allocate(range) => {
                self.reserved.insert(whole_blocks(range));
                self.lengths.raise(lsn, range.end, range.end);
            }
            Change::SetLen(new_len) => self.set_len(lsn, *new_len, read),
            // A hole never reaches beyond the last block of the file, and can remove all of that.
            Change::PunchHole(range) if range.start >= len => {}
            Change::PunchHole(range) => {
                let end = if range.end >= len {
                    len.next_multiple_of(BLOCK_BYTES)
                } else {
                    range.end
                };
                self.remove(lsn, range.start..end, Update::Overwrite, read);
                self.lengths.raise(lsn, 0, end);
            }
        }
    }

    fn write(&mut self, lsn: Lsn, range: &Range<u64>, read: ReadBlock<'_>) {
        let len = self.lengths.current().visible;
        for offset in whole_blocks(range).step_by(BLOCK_BYTES as usize) {
            if !self.written.contains(&offset) {
                // A supposed hole has data if the tracer has missed a store.
                let contents = if offset < len {
                    copy_block(offset, read)
                } else {
                    Contents::Prefix(0)
                };
                let update = match contents {
                    Contents::Prefix(_) => Update::Fill,
                    Contents::Copy(_) => Update::Overwrite,
                };
                self.push(offset, lsn, update, contents);
            } else if range.start >= len {
                let used_bytes = len.saturating_sub(offset) as usize;
                self.push(offset, lsn, Update::Extend, Contents::Prefix(used_bytes));
            } else if range.end.min(offset + BLOCK_BYTES) > len {
                self.push(offset, lsn, Update::Extend, copy_block(offset, read));
            } else if !self
                .blocks
                .get(&offset)
                .is_some_and(Block::absorbs_overwrite)
            {
                self.push(offset, lsn, Update::Overwrite, copy_block(offset, read));
            }
        }

        self.written.insert(whole_blocks(range));
        self.lengths.raise(lsn, range.end, 0);
    }

    fn set_len(&mut self, lsn: Lsn, new_len: u64, read: ReadBlock<'_>) {
        let len = self.lengths.current().visible;
        if new_len <= len {
            self.remove(lsn, new_len..u64::MAX, Update::Trim, read);
        } else if self.written.contains(&len) {
            // ext4 zeroes the rest of the last block, which makes it dirty.
            self.push(
                block_start(len),
                lsn,
                Update::Pad,
                Contents::Prefix((len % BLOCK_BYTES) as usize),
            );
        }

        if new_len < len {
            self.truncation_lsn = lsn;
        }
        self.lengths.set(lsn, new_len);
    }

    /// Frees the blocks within `range`, and zeroes the rest of it as a `partial` update.
    fn remove(&mut self, lsn: Lsn, range: Range<u64>, partial: Update, read: ReadBlock<'_>) {
        let len = self.lengths.current().visible;
        let freed = range.start.next_multiple_of(BLOCK_BYTES)..range.end - range.end % BLOCK_BYTES;
        for part in self.written_parts(&whole_blocks(&range)) {
            for offset in part.step_by(BLOCK_BYTES as usize) {
                if freed.contains(&offset) {
                    self.push(offset, lsn, Update::Free, copy_block(offset, read));
                } else if range.start < len {
                    self.push(offset, lsn, partial, copy_block(offset, read));
                }
            }
        }

        if !freed.is_empty() {
            self.written.remove(freed.clone());
            self.reserved.remove(freed.clone());
            self.ordered.push_back((lsn, freed));
        }
    }

    fn push(&mut self, offset: u64, lsn: Lsn, update: Update, contents: Contents) {
        let block = self.blocks.entry(offset).or_default();
        self.block_bytes -= block.memory_bytes;
        block.push(lsn, update, contents);
        self.block_bytes += block.memory_bytes;
    }

    /// Calls `update` on the blocks in `range`, and forgets those that become durable.
    pub(super) fn update_blocks(
        &mut self,
        range: &Range<u64>,
        mut update: impl FnMut(u64, &mut Block),
    ) {
        let durable = self
            .blocks
            .extract_if(whole_blocks(range), |&offset, block| {
                self.block_bytes -= block.memory_bytes;
                update(offset, block);
                self.block_bytes += block.memory_bytes;
                block.memory_bytes == 0
            });
        durable.for_each(drop);
    }

    /// Returns whether a sync of `range` would write data.
    pub(super) fn is_dirty(&self, range: &Range<u64>) -> bool {
        self.blocks
            .range(whole_blocks(range))
            .any(|(_, block)| block.is_dirty())
    }

    /// Returns whether `range` has dirty data that no commit up to `committed` can have written.
    pub(super) fn is_certainly_dirty(&self, range: &Range<u64>, committed: Lsn) -> bool {
        self.blocks
            .range(whole_blocks(range))
            .any(|(_, block)| block.is_dirty() && !block.may_be_written_by_commit(committed))
    }

    /// Returns whether any data has yet to be given a place on the disk (delayed allocation).
    pub(super) fn has_delayed_blocks(&self) -> bool {
        self.blocks
            .iter()
            .any(|(offset, block)| block.awaits_allocation() && !self.reserved.contains(offset))
    }

    /// Starts to write the changes to `range` up to `newest`, as the journal entry `lsn`. With
    /// `is_ordered`, that entry waits for overwrites too.
    pub(super) fn start_writeback(
        &mut self,
        range: &Range<u64>,
        newest: Lsn,
        lsn: Lsn,
        is_ordered: bool,
    ) {
        self.allocate_blocks(range, newest, lsn);
        self.update_blocks(range, |_, block| {
            block.start_writeback(newest, lsn, is_ordered);
        });
        self.ordered.push_back((lsn, range.clone()));
    }

    /// Records a writeback of `range` that the device fails. The file still grows, by zeros.
    pub(super) fn fail_writeback(&mut self, range: &Range<u64>, lsn: Lsn) {
        self.allocate_blocks(range, lsn, lsn);
        self.update_blocks(range, |_, block| block.fail_writeback());
    }

    /// Adds the blocks and the length that a writeback needs to the journal.
    fn allocate_blocks(&mut self, range: &Range<u64>, newest: Lsn, lsn: Lsn) {
        let range = whole_blocks(range);
        if self
            .blocks
            .range(range.clone())
            .any(|(_, block)| block.awaits_allocation())
        {
            self.inode_lsn = lsn;
            self.layout_lsn = lsn;
        }

        let len = self.lengths.at(newest).visible;
        if range.start < len {
            self.lengths.raise(lsn, 0, range.end.min(len));
        }
    }

    /// Completes the writeback of the changes to `range` up to `newest`.
    pub(super) fn finish_writeback(&mut self, range: &Range<u64>, newest: Lsn) {
        self.update_blocks(range, |_, block| block.finish_writeback(newest));
    }

    /// Makes the changes up to `newest` durable at once, as the journal entry `lsn`.
    pub(super) fn write_through(&mut self, newest: Lsn, lsn: Lsn) {
        self.start_writeback(&WHOLE_FILE, newest, lsn, false);
        self.finish_writeback(&WHOLE_FILE, newest);
        self.may_have_failed = false;
        self.commit(lsn);
    }

    /// Makes the file's entries in the journal durable, up to `committed`.
    pub(super) fn commit(&mut self, committed: Lsn) {
        while let Some((_, range)) = self.ordered.pop_front_if(|(lsn, _)| *lsn <= committed) {
            self.update_blocks(&range, |_, block| block.commit(committed));
        }
        self.lengths.commit(committed);
        self.committed = self.committed.max(committed);
        if self.truncation_lsn <= committed {
            self.truncation_lsn = 0;
        }
    }

    /// Returns the number of entries that `memory_bytes` does not count.
    pub(super) fn entry_count(&self) -> usize {
        1 + self.written.len() + self.reserved.len() + self.ordered.len()
    }
}

fn copy_block(offset: u64, read: ReadBlock<'_>) -> Contents {
    let mut block = ZERO_BLOCK.to_vec();
    read(offset, &mut block);
    if block == ZERO_BLOCK {
        Contents::Prefix(0)
    } else {
        Contents::Copy(block.into())
    }
}
