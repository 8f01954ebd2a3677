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
        for_each_block(&file, 0..u64::MAX, |at, block| {
            copy.insert(at, block.to_vec());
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
        let len = self.file.metadata().map_or(0, |it| it.len());
        // The undo log already has the bytes that a truncation has removed.
        self.copy.split_off(&len);
        if let Some(last) = self.copy.get_mut(&(len - len % BLOCK_BYTES)) {
            last[(len % BLOCK_BYTES) as usize..].fill(0);
        }
        let range = range.start - range.start % BLOCK_BYTES..range.end;
        let mut save = |at, old: &[u8]| {
            disk.before_write(
                (self.node, self.id),
                len,
                at..at + BLOCK_BYTES,
                |_, block| {
                    block.copy_from_slice(old);
                    Ok::<_, Infallible>(())
                },
            );
        };
        let mut before = BTreeMap::from_iter(self.copy.extract_if(range.clone(), |_, _| true));
        for_each_block(&self.file, range, |at, block| {
            let mut known = before.remove(&at).unwrap_or_else(|| ZERO_BLOCK.to_vec());
            if known != block {
                save(at, &known);
                known.copy_from_slice(block);
            }
            self.copy.insert(at, known);
        });
        for (at, zeroed) in before {
            save(at, &zeroed);
        }
    }
}

impl Footprint for MappedFile {
    fn footprint_bytes(&self) -> usize {
        self.copy.len() * BLOCK_BYTES as usize + deleted_bytes(&self.file)
    }
}
