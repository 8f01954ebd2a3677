//! Files with a writable shared mapping.
//!
//! Stores to a mapping cannot be trapped. The tracer keeps a copy of the file, and moves the
//! differences to the undo log just before a sync covers them, or the power fails. Both the time
//! of a sync and the memory are linear in the data, not counting holes.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fs::File;
use std::ops::Range;

use super::blocks::{deleted_bytes, for_each_block};
use super::entries::EntryChange;
use crate::model::disk::{BLOCK_BYTES, Disk, FileId, ZERO_BLOCK};
use crate::model::footprint::Footprint;

/// A mapped file, with the contents that its undo log accounts for.
pub(super) struct MappedFile {
    /// The node that has mapped the file.
    pub(super) node: usize,
    id: FileId,
    file: File,
    /// The blocks that are not all zeros, by offset.
    copy: BTreeMap<u64, Vec<u8>>,
}

impl MappedFile {
    pub(super) fn new(node: usize, id: FileId, file: File) -> Self {
        let mut copy = BTreeMap::new();
        for_each_block(&file, 0..u64::MAX, |offset, block| {
            copy.insert(offset, block.to_vec());
        });
        Self {
            node,
            id,
            file,
            copy,
        }
    }

    /// Records the changes in `range` as writes that happen now.
    pub(super) fn record_changes(&mut self, disk: &mut Disk<EntryChange>, range: Range<u64>) {
        let len = self.file.metadata().map_or(0, |metadata| metadata.len());

        // The undo log already has the bytes that a truncation has removed.
        self.copy.split_off(&len);
        let tail_bytes = len % BLOCK_BYTES;
        if let Some(last_block) = self.copy.get_mut(&(len - tail_bytes)) {
            last_block[tail_bytes as usize..].fill(0);
        }

        let mut save = |offset, old: &[u8]| {
            let read_old = |_, block: &mut [u8]| {
                block.copy_from_slice(old);
                Ok::<_, Infallible>(())
            };
            let block_range = offset..offset + BLOCK_BYTES;
            disk.before_write(self.node, self.id, len, block_range, read_old);
        };

        let aligned_start = range.start - range.start % BLOCK_BYTES;
        let range = aligned_start..range.end;
        let mut before = BTreeMap::from_iter(self.copy.extract_if(range.clone(), |_, _| true));
        for_each_block(&self.file, range, |offset, block| {
            let mut known = before
                .remove(&offset)
                .unwrap_or_else(|| ZERO_BLOCK.to_vec());
            if known != block {
                save(offset, &known);
                known.copy_from_slice(block);
            }
            self.copy.insert(offset, known);
        });

        // The blocks that were not visited are now all zeros.
        for (offset, old) in before {
            save(offset, &old);
        }
    }
}

impl Footprint for MappedFile {
    fn footprint_bytes(&self) -> usize {
        self.copy.len() * BLOCK_BYTES as usize + deleted_bytes(&self.file)
    }
}
