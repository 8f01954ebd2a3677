//! Lower bounds that reads establish for an increment-only counter.
//!
//! After a read, the total is at least the returned value plus every acknowledged add that started
//! after the read completed. This holds even if the value includes indeterminate adds.

use crate::history::Op;

/// The lower bounds on the current total that earlier reads imply. Valid only if nothing is
/// subtracted.
#[derive(Debug, Default)]
pub(super) struct LowerBounds {
    /// Reads in completion order, with strictly increasing bounds. A read whose bound does not
    /// exceed an earlier one is dropped for good, because any add that raises its bound also raises
    /// the earlier one.
    reads: Vec<ObservedRead>,
    max_bound: i128,
}

/// A lower bound on the current total, and the read that establishes it.
#[derive(Debug, Clone, Copy)]
pub(super) struct LowerBound {
    pub(super) total: i128,
    pub(super) read: ObservedRead,
}

/// A completed read that establishes a lower bound.
#[derive(Debug, Clone, Copy)]
pub(super) struct ObservedRead {
    /// The index of the operation in the history.
    pub(super) op: u32,
    /// The total that the read returned.
    pub(super) value: i128,
    /// The position of the read's completion.
    pub(super) ret: u32,
    /// The difference between this read's bound and that of the previous read in the list.
    increment: i128,
}

impl ObservedRead {
    /// Creates an entry for the read with index `op`, which returned `value`.
    pub(super) fn new(op: u32, recorded: &Op, value: i128) -> Self {
        Self {
            op,
            value,
            ret: recorded.ret,
            increment: 0,
        }
    }
}

impl LowerBounds {
    /// Records a completed read, if it raises the lower bound.
    pub(super) fn record_read(&mut self, read: ObservedRead) {
        if read.value > self.max_bound {
            let increment = read.value.saturating_sub(self.max_bound);
            self.max_bound = read.value;
            self.reads.push(ObservedRead { increment, ..read });
        }
    }

    /// Records an acknowledged add that was invoked at position `call`. Takes `O(log n)` for `n`
    /// reads, plus time linear in the number of reads that completed after `call`.
    pub(super) fn record_add(&mut self, call: u32, delta: i128) {
        let first_later = self.reads.partition_point(|read| read.ret < call);
        if first_later == 0 || delta <= 0 {
            return;
        }
        self.reads[0].increment = self.reads[0].increment.saturating_add(delta);

        // Reads that completed after the add started may already include it.
        let mut remaining = delta;
        let mut redundant_count = 0;
        for read in &mut self.reads[first_later..] {
            let overlap = remaining.min(read.increment);
            remaining -= overlap;
            read.increment -= overlap;
            if read.increment > 0 {
                break;
            }
            redundant_count += 1;
        }
        self.reads.drain(first_later..first_later + redundant_count);
        self.max_bound = self.max_bound.saturating_add(remaining);
    }

    /// Returns the greatest lower bound and the read that establishes it, or `None` if there is no
    /// such read.
    pub(super) fn max(&self) -> Option<LowerBound> {
        let read = *self.reads.last()?;
        Some(LowerBound {
            total: self.max_bound,
            read,
        })
    }

    /// Returns each retained read with the lower bound it now implies, in completion order. The
    /// bounds are increasing.
    pub(super) fn iter(&self) -> impl Iterator<Item = LowerBound> {
        let mut total = 0_i128;
        self.reads.iter().map(move |&read| {
            total = total.saturating_add(read.increment);
            LowerBound { total, read }
        })
    }
}
