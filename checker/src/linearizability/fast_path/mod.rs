//! Shared support for fast paths: exact decision procedures that check linearizability in
//! near-linear time. Most require that every value is written only once, so that the reads-from
//! relation is known. The fast paths themselves are next to their models, in [`crate::models`].
//!
//! A fast path returns `None` if it does not apply, and the caller falls back to [`super::search`].
//! Every result can be verified independently. It is either a linearization that
//! [`super::search::verify`] accepts, or a witness: a small subhistory that is not linearizable.
//!
//! - `linearization_points`: builds a linearization from a point in time for each operation.
//! - `slots`: assigns operations to a sequence of time intervals.
//! - `minimize`: shrinks witnesses with delta debugging.
//! - `differential`: compares a fast path with the brute-force oracle, in tests.

#[cfg(test)]
pub(crate) mod differential;
pub(crate) mod linearization_points;
pub(crate) mod minimize;
pub(crate) mod slots;

use crate::history::TimedOp;

/// The result of a fast path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FastPathResult<O> {
    /// The history is linearizable. Holds the operation indices in linearization order if they were
    /// requested, and is empty otherwise.
    Linearizable(Vec<u32>),
    /// The history is not linearizable, as the witness shows.
    NotLinearizable(Witness<O>),
}

/// A small set of operations that cannot be linearized, regardless of the rest of the history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness<O> {
    /// The type of anomaly.
    pub kind: AnomalyKind,
    /// The indices of the operations involved. The conflicting operations come first.
    pub ops: Vec<u32>,
    /// A self-contained, non-linearizable history: these operations and those that they depend on.
    /// Some operations may be less constrained than in the full history.
    pub subhistory: Vec<TimedOp<O>>,
}

/// An anomaly that makes a history non-linearizable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AnomalyKind {
    /// A read returned a value that was never written.
    ThinAirRead,
    /// A read returned a value before its write was invoked.
    FutureRead,
    /// A read returned an older state than an earlier operation had established.
    StaleRead,
    /// A read returned a value that is overwritten in every possible order of the other operations.
    OverwrittenRead,
    /// Each of two reads misses a value that the other one observed.
    LongFork,
    /// Two compare-and-set operations succeeded on the same value, which was written only once.
    DoubleCas,
    /// A take returned a value that was never put.
    UnexpectedValue,
    /// A value was taken more often than it was put.
    DuplicateTake,
    /// A take completed before the put of its value was invoked.
    TakeBeforePut,
    /// Values were taken or read in the wrong order.
    OutOfOrder,
    /// A value was never taken, although a value that must come out after it was.
    LostValue,
    /// An operation did not observe a value that was definitely present.
    MissedValue,
    /// A counter read returned less than its lower bound.
    MissedAdd,
    /// A counter read returned more than its upper bound.
    PhantomAdd,
    /// A priority queue returned a value while a greater one was definitely present.
    PriorityViolation,
    /// A lock had more concurrent holders than permits.
    TooManyHolders,
    /// A process released a lock that it did not hold.
    ReleaseWithoutAcquire,
    /// A lock was acquired with a fencing token that is not greater than an earlier one.
    NonMonotonicToken,
    /// Two values have the same offset in a log.
    DuplicateOffset,
    /// A value that was appended once has two offsets in a log.
    InconsistentOffsets,
    /// A log offset implies more preceding values than were ever appended.
    OffsetOutOfRange,
    /// A value was observed after its removal.
    SeenAfterRemoval,
    /// Compare-and-set operations depend on each other in a cycle.
    CasCycle,
}

impl AnomalyKind {
    /// Returns the name used in reports, such as `stale-read`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ThinAirRead => "thin-air-read",
            Self::FutureRead => "future-read",
            Self::StaleRead | Self::OverwrittenRead => "stale-read",
            Self::LongFork => "long-fork",
            Self::DoubleCas => "double-cas",
            Self::CasCycle => "cas-cycle",
            Self::UnexpectedValue => "never-put",
            Self::DuplicateTake => "taken-twice",
            Self::TakeBeforePut => "taken-early",
            Self::OutOfOrder => "out-of-order",
            Self::LostValue => "lost-value",
            Self::MissedValue => "missed-value",
            Self::MissedAdd => "missed-add",
            Self::PhantomAdd => "phantom-add",
            Self::PriorityViolation => "not-greatest",
            Self::TooManyHolders => "too-many-holders",
            Self::ReleaseWithoutAcquire => "released-unheld",
            Self::NonMonotonicToken => "token-backwards",
            Self::DuplicateOffset => "same-place",
            Self::InconsistentOffsets => "two-places",
            Self::OffsetOutOfRange => "too-far",
            Self::SeenAfterRemoval => "seen-after-removal",
        }
    }
}
