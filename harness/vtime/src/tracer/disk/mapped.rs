//! Files with a writable shared mapping.
//!
//! Stores to a mapping cannot be trapped. The tracer keeps a copy of the file, and moves the
//! differences to the model just before a sync covers them, or the power fails. Both the time
//! of a sync and the memory are linear in the data, not counting holes.

use std::collections::BTreeMap;

use std::fs::File;
use std::ops::Range;

use super::blocks::{deleted_bytes, for_each_block};
use super::entries::EntryChange;
use crate::model::disk::{BLOCK_BYTES, Change, Disk, FileId, Inode, WHOLE_FILE, whole_blocks};
use crate::model::footprint::Footprint;

/// A mapped file, with the contents that the model accounts for.
pub(super) struct MappedFile {
    /// The node that has mapped the file.
    pub(super) node: usize,
    pub(super) id: FileId,
    file: File,
    /// The blocks that are not all zeros, by offset.
    copy: BTreeMap<u64, Vec<u8>>,
    /// The blocks that the last system call has changed. The model has them, but the copy does not.
    stale: Option<Range<u64>>,
    /// Whether a store has gone to a block that had no space.
    pub(super) has_filled_hole: bool,
}

impl MappedFile {
    pub(super) fn new(node: usize, id: FileId, file: File) -> Self {
        let mut copy = BTreeMap::new();
        for_each_block(&file, WHOLE_FILE, |offset, block| {
            copy.insert(offset, block.to_vec());
        });
        Self {
            node,
            id,
            file,
            copy,
            stale: None,
            has_filled_hole: false,
        }
    }

    /// Records the stores that a system call is about to overwrite or remove.
    pub(super) fn before_change(&mut self, disk: &mut Disk<EntryChange>, change: &Change) {
        let range = match change {
            Change::Write(range) | Change::PunchHole(range) => range.clone(),
            Change::SetLen(len) => *len..u64::MAX,
            Change::Reserve(_) | Change::Allocate(_) => return,
        };
        self.record_stores(disk, &range);
        self.stale = Some(range);
    }

    /// Records the stores to `range` as writes that happen now.
    pub(super) fn record_stores(&mut self, disk: &mut Disk<EntryChange>, range: &Range<u64>) {
        if let Some(stale) = self.stale.take() {
            self.update_copy(&stale);
        }

        let len = self.file.metadata().map_or(0, |metadata| metadata.len());
        let inode = Inode { id: self.id, len };
        for (&offset, old) in self.update_copy(range).range(..len) {
            let stored = offset..len.min(offset + BLOCK_BYTES);
            self.has_filled_hole |= disk.needs_space(inode, &stored);
            let mut read_old = |_, block: &mut [u8]| block[..old.len()].copy_from_slice(old);
            disk.record(self.node, inode, &Change::Write(stored), &mut read_old);
        }
    }

    /// Reads `range` again, and returns the old contents of the blocks that differ. A block of
    /// zeros is empty.
    fn update_copy(&mut self, range: &Range<u64>) -> BTreeMap<u64, Vec<u8>> {
        let range = whole_blocks(range);
        let mut old = BTreeMap::from_iter(self.copy.extract_if(range.clone(), |_, _| true));
        for_each_block(&self.file, range, |offset, block| {
            let known = old.remove(&offset).unwrap_or_default();
            if known == block {
                self.copy.insert(offset, known);
            } else {
                self.copy.insert(offset, block.to_vec());
                old.insert(offset, known);
            }
        });
        old
    }
}

impl Footprint for MappedFile {
    fn footprint_bytes(&self) -> usize {
        self.copy.len() * BLOCK_BYTES as usize + deleted_bytes(&self.file)
    }
}
