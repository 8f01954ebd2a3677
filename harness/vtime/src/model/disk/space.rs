//! The free space of a disk that another program has filled, and keeps filling.

use std::ops::Range;

use super::{BLOCK_BYTES, Change, Disk, FileId, Inode, whole_blocks};
use crate::model::entropy::Entropy;

/// The free space since a disk has become full.
#[derive(Debug, Default)]
pub(super) struct Space {
    free_bytes: u64,
    /// Whether a write has used up the blocks that were left.
    has_run_out: bool,
}

impl<C> Disk<C> {
    /// Takes away the free space. This affects only [`Self::claim_space`].
    pub(crate) fn fill(&mut self) {
        self.space = Space::default();
    }

    /// Returns whether writing `range` of a file needs free space.
    pub(crate) fn needs_space(&mut self, inode: Inode, range: &Range<u64>) -> bool {
        self.observe(inode).first_gap(range).is_some()
    }

    /// Gives `range` of a file its missing blocks. Returns the offset at which the space runs out,
    /// if it does.
    pub(crate) fn claim_space(
        &mut self,
        inode: Inode,
        range: &Range<u64>,
        random: &mut Entropy,
    ) -> Option<u64> {
        let mut start = range.start;
        while start < range.end {
            let gap = self.observe(inode).first_gap(&(start..range.end))?;
            let wanted_bytes = gap.end - gap.start;
            self.space.compete(wanted_bytes, random);

            let granted_bytes = wanted_bytes.min(self.space.free_bytes);
            self.space.free_bytes -= granted_bytes;
            if granted_bytes < wanted_bytes {
                return Some(gap.start + granted_bytes);
            }
            start = gap.end;
        }
        None
    }

    /// Adds the blocks that `change` is about to remove from a file to the free space.
    pub(crate) fn release_space(&mut self, inode: Inode, change: &Change) {
        let removed = match change {
            Change::SetLen(len) => *len..u64::MAX,
            Change::PunchHole(range) => range.clone(),
            Change::Write(_) | Change::Reserve(_) | Change::Allocate(_) => return,
        };

        let file = self.observe(inode);
        let mut freed_blocks = 0;
        for extent in file.written.union(&file.reserved) {
            let first = extent.start.max(removed.start).div_ceil(BLOCK_BYTES);
            let end = extent.end.min(removed.end) / BLOCK_BYTES;
            freed_blocks += end.saturating_sub(first);
        }
        self.space.free_bytes = self
            .space
            .free_bytes
            .saturating_add(freed_blocks * BLOCK_BYTES);
    }

    /// Records a write of `range` on a full disk, which may have failed. ext4 then usually delays
    /// neither the allocation of blocks nor the new length until the data is written.
    pub(crate) fn on_write_while_full(
        &mut self,
        id: FileId,
        range: &Range<u64>,
        random: &mut Entropy,
    ) {
        self.journal(id, |file, lsn| {
            file.inode_lsn = lsn;
            if random.below(4) > 0 {
                file.lengths.raise(lsn, 0, range.end);
                file.reserved
                    .extend(file.written_parts(&whole_blocks(range)));
            }
        });
    }
}

impl Space {
    /// Lets the other program act before a write that needs `wanted_bytes`.
    fn compete(&mut self, wanted_bytes: u64, random: &mut Entropy) {
        if random.below(3) == 0 {
            self.free_bytes = 0;
        }
        // The disk fills up during the first such write, or rarely just after it.
        if !self.has_run_out {
            self.has_run_out = true;
            let choices = wanted_bytes / BLOCK_BYTES + u64::from(random.below(8) == 0);
            self.free_bytes = self.free_bytes.max(BLOCK_BYTES * random.below(choices));
        }
    }
}
