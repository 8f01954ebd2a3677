//! The recent lengths of a file, as programs see them and as the journal has them.

use std::collections::VecDeque;

use super::Lsn;

/// The length of a file from one point in time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Length {
    pub(super) lsn: Lsn,
    /// The length that programs see (`i_size`).
    pub(super) visible: u64,
    /// The length in the journal (`i_disksize`). It grows when appended data is written back.
    pub(super) journaled: u64,
}

/// The lengths of a file, oldest first. There is always one.
#[derive(Debug)]
pub(super) struct Lengths(VecDeque<Length>);

impl Lengths {
    pub(super) fn new(len: u64) -> Self {
        Self(VecDeque::from([Length {
            lsn: 0,
            visible: len,
            journaled: len,
        }]))
    }

    pub(super) fn current(&self) -> Length {
        self.0[self.0.len() - 1]
    }

    /// Returns the length just after `lsn`, or the oldest one that is known.
    pub(super) fn at(&self, lsn: Lsn) -> Length {
        self.0[self.index_at(lsn)]
    }

    fn index_at(&self, lsn: Lsn) -> usize {
        self.0
            .partition_point(|length| length.lsn <= lsn)
            .saturating_sub(1)
    }

    /// Returns the appends up to `lsn` that the journal did not have by then, newest first.
    pub(super) fn appends_until(&self, lsn: Lsn) -> impl Iterator<Item = Length> {
        let journaled = self.at(lsn).journaled;
        self.0
            .range(..=self.index_at(lsn))
            .rev()
            .copied()
            .take_while(move |length| length.visible > journaled)
    }

    /// Records a truncation, which may also extend the file.
    pub(super) fn set(&mut self, lsn: Lsn, len: u64) {
        let old = self.current();
        if len != old.visible || len != old.journaled {
            self.0.push_back(Length {
                lsn,
                visible: len,
                journaled: len,
            });
        }
    }

    /// Raises both lengths to at least these values.
    pub(super) fn raise(&mut self, lsn: Lsn, visible: u64, journaled: u64) {
        let old = self.current();
        let visible = visible.max(old.visible);
        let journaled = journaled.clamp(old.journaled, visible);
        if visible > old.visible || journaled > old.journaled {
            self.0.push_back(Length {
                lsn,
                visible,
                journaled,
            });
        }
    }

    /// Replaces the length that the last change should have led to with the one that it did.
    pub(super) fn correct(&mut self, actual: u64) {
        let expected = self.current().visible;
        for length in self.0.iter_mut().rev() {
            if length.visible != expected {
                break;
            }
            length.visible = actual;
            if actual > expected || actual < length.journaled {
                length.journaled = actual;
            }
        }
    }

    /// Forgets the lengths that a commit of the journal rules out.
    pub(super) fn commit(&mut self, committed: Lsn) {
        let append_count = self.appends_until(committed).count();
        let first_kept = self.index_at(committed).saturating_sub(append_count);
        self.0.drain(..first_kept);
    }

    /// Returns the approximate memory use, which is 0 if the current length is durable.
    pub(super) fn memory_bytes(&self) -> usize {
        (self.0.len() - 1) * size_of::<Length>()
    }
}
