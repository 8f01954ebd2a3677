//! The versions of one block of a file that may still be on the disk.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;

use super::Lsn;

/// The unit in which data gets space and reaches the disk: one page of the page cache.
pub(crate) const BLOCK_BYTES: u64 = 4096;

pub(crate) static ZERO_BLOCK: [u8; BLOCK_BYTES as usize] = [0; BLOCK_BYTES as usize];

/// The number of versions from which consecutive overwrites count as one.
const MAX_OVERWRITES: usize = 4;

/// Approximate memory for the bookkeeping of one version.
const OVERHEAD_BYTES: usize = 128;

/// The way in which a block has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Update {
    /// A write within the file, which does not need the journal.
    Overwrite,
    /// A write that moves the end of the file, which was in this block.
    Extend,
    /// The first write to a hole or to reserved space. The block reads as zeros until the journal
    /// has recorded it.
    Fill,
    /// The zeroing of the part after a truncation, which precedes the commit of that truncation.
    Trim,
    /// The zeroing of the part after the old end, when a truncation makes the file longer.
    Pad,
    /// The removal of the block. The old contents stay until the journal has recorded it.
    Free,
}

/// The contents of a block before an update.
#[derive(Debug)]
pub(super) enum Contents {
    /// This many bytes of the next version, followed by zeros. An append therefore copies nothing.
    Prefix(usize),
    Copy(Bytes),
}

/// The state of an update in the page cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PageState {
    Dirty,
    Writeback,
    /// The write to the device has failed. Linux keeps the page, but marks it as clean.
    Failed,
}

/// An earlier version of a block, with the update that has replaced it.
#[derive(Debug)]
struct Version {
    contents: Contents,
    update: Update,
    lsn: Lsn,
    state: PageState,
    /// The entry of the journal that cannot be committed before the update is on the disk.
    ordered_by: Option<Lsn>,
}

/// The earlier versions of a block, oldest first. The index after the last one stands for the
/// current contents.
#[derive(Debug, Default)]
pub(super) struct Block {
    versions: Vec<Version>,
    /// The approximate memory use, which is 0 if the current contents are durable.
    pub(super) memory_bytes: usize,
}

impl Version {
    fn memory_bytes(&self) -> usize {
        match &self.contents {
            Contents::Prefix(_) => OVERHEAD_BYTES,
            Contents::Copy(bytes) => OVERHEAD_BYTES + bytes.len(),
        }
    }

    fn is_dirty(&self) -> bool {
        self.state == PageState::Dirty && self.update != Update::Free
    }
}

/// Recording.
impl Block {
    /// Returns whether another overwrite can do without a version of its own.
    pub(super) fn absorbs_overwrite(&self) -> bool {
        self.versions.len() >= MAX_OVERWRITES
            && self
                .versions
                .last()
                .is_some_and(|last| last.update == Update::Overwrite && last.is_dirty())
    }

    pub(super) fn push(&mut self, lsn: Lsn, update: Update, contents: Contents) {
        let version = Version {
            contents,
            update,
            lsn,
            state: PageState::Dirty,
            ordered_by: (update == Update::Free).then_some(lsn),
        };
        self.memory_bytes += version.memory_bytes();
        self.versions.push(version);
    }

    /// Returns the index of the first version since the block was last freed.
    fn first_cached(&self) -> usize {
        self.count_through(|version| version.update == Update::Free)
    }

    /// Returns the number of versions up to the last one that matches.
    fn count_through(&self, matches: impl Fn(&Version) -> bool) -> usize {
        self.versions
            .iter()
            .rposition(matches)
            .map_or(0, |index| index + 1)
    }

    /// Returns whether a sync would write the block.
    pub(super) fn is_dirty(&self) -> bool {
        self.versions.last().is_some_and(Version::is_dirty)
    }

    /// Returns whether the commit of a truncation may have written all updates. ext4 does that to
    /// the block that it has zeroed (`data=ordered`), unless it still awaits allocation.
    pub(super) fn may_be_written_by_commit(&self, committed: Lsn) -> bool {
        let is_zeroed = self
            .versions
            .iter()
            .any(|version| matches!(version.update, Update::Trim | Update::Pad));
        let is_committed = self.version_at(committed) == self.versions.len();
        is_zeroed && is_committed && !self.awaits_allocation()
    }

    /// Returns whether writing the block would add it to the file's extents.
    pub(super) fn awaits_allocation(&self) -> bool {
        self.versions[self.first_cached()..]
            .iter()
            .any(|version| version.update == Update::Fill && version.is_dirty())
    }

    /// Starts to write the updates up to `newest`. The journal entry `lsn` waits for new data, but
    /// for overwrites only if `is_ordered` is set.
    pub(super) fn start_writeback(&mut self, newest: Lsn, lsn: Lsn, mut is_ordered: bool) {
        let first = self.first_cached();

        for version in &mut self.versions[first..] {
            is_ordered |= matches!(version.update, Update::Fill | Update::Extend | Update::Pad);
            if version.is_dirty() && version.lsn <= newest {
                version.state = PageState::Writeback;
                version.ordered_by = is_ordered.then_some(lsn);
            }
        }
    }

    /// Gives up on the dirty updates. Only another update makes Linux write the block again.
    pub(super) fn fail_writeback(&mut self) {
        for version in &mut self.versions {
            if version.is_dirty() {
                version.state = PageState::Failed;
            }
        }
    }

    /// Makes the updates up to `newest` durable, if they were being written.
    pub(super) fn finish_writeback(&mut self, newest: Lsn) {
        let is_written =
            |version: &Version| version.state == PageState::Writeback && version.lsn <= newest;
        self.discard(self.count_through(is_written));
    }

    /// Forgets the versions that a commit of the journal rules out.
    pub(super) fn commit(&mut self, committed: Lsn) {
        self.discard(self.oldest_after_commit(committed));
    }

    /// Forgets the latest updates if they have failed, and returns the writes that undo them in the
    /// first `used_bytes`.
    pub(super) fn evict_failed(&mut self, used_bytes: usize) -> Vec<(usize, Bytes)> {
        let on_disk = self.skip_failed(self.versions.len());
        let writes = self.restore(on_disk, 0..used_bytes);
        for version in self.versions.drain(on_disk..) {
            self.memory_bytes -= version.memory_bytes();
        }
        writes
    }

    fn discard(&mut self, count: usize) {
        for version in self.versions.drain(..count) {
            self.memory_bytes -= version.memory_bytes();
        }
    }
}

/// Recovery from a crash at which the journal was committed up to `committed`.
impl Block {
    fn oldest_after_commit(&self, committed: Lsn) -> usize {
        self.count_through(|version| version.ordered_by.is_some_and(|lsn| lsn <= committed))
    }

    /// Returns the versions that the block can have, if all updates up to `written` were written.
    pub(super) fn candidates(&self, committed: Lsn, written: Lsn) -> RangeInclusive<usize> {
        let needs_commit = |version: &Version| {
            version.lsn > committed && matches!(version.update, Update::Fill | Update::Free)
        };
        let newest = self
            .versions
            .iter()
            .position(needs_commit)
            .unwrap_or(self.versions.len());

        let oldest = self
            .oldest_after_commit(committed)
            .max(self.version_at(written));
        oldest.min(newest)..=newest
    }

    /// Returns the newest version up to `index` whose write the device has not failed.
    pub(super) fn skip_failed(&self, index: usize) -> usize {
        let failed = self.versions[..index]
            .iter()
            .rev()
            .take_while(|version| version.state == PageState::Failed);
        index - failed.count()
    }

    /// Returns the version that the block had just after `lsn`.
    pub(super) fn version_at(&self, lsn: Lsn) -> usize {
        self.versions.partition_point(|version| version.lsn <= lsn)
    }

    /// Returns the first version from `index` that has no bytes that a committed change removed.
    pub(super) fn skip_trimmed(&self, index: usize, committed: Lsn) -> usize {
        if self.is_hole(index) {
            return index;
        }
        index.max(
            self.count_through(|version| {
                version.update == Update::Trim && version.lsn <= committed
            }),
        )
    }

    /// Returns whether the block has no place on the disk in a version.
    pub(super) fn is_hole(&self, index: usize) -> bool {
        match self.versions.get(index) {
            Some(version) => version.update == Update::Fill,
            None => self.first_cached() == index,
        }
    }

    /// Returns the writes that restore `part` of a version, by their offsets in the block.
    pub(super) fn restore(&self, index: usize, part: Range<usize>) -> Vec<(usize, Bytes)> {
        let mut zeros_start = part.end;
        let mut writes = Vec::new();
        for version in &self.versions[index..] {
            match &version.contents {
                Contents::Prefix(count) => zeros_start = zeros_start.min(*count).max(part.start),
                Contents::Copy(bytes) => {
                    writes.push((part.start, bytes.slice(part.start..zeros_start)));
                    break;
                }
            }
        }

        writes.push((
            zeros_start,
            Bytes::from_static(&ZERO_BLOCK[zeros_start..part.end]),
        ));
        writes.retain(|(_, bytes)| !bytes.is_empty());
        writes
    }
}

/// Returns the offset of the block that contains `offset`.
pub(crate) fn block_start(offset: u64) -> u64 {
    offset - offset % BLOCK_BYTES
}

/// Widens a range to whole blocks.
pub(crate) fn whole_blocks(range: &Range<u64>) -> Range<u64> {
    block_start(range.start)..block_start(range.end.saturating_add(BLOCK_BYTES - 1))
}
