//! The ways in which operations on a log can contradict each other.

use crate::report::AnomalyKind;

/// The reason why a log history is not linearizable. Operations are identified by index.
pub(super) enum Contradiction {
    /// Operation `by` observed a value that was never appended.
    ThinAirRead { by: u32 },
    /// Operation `by` observed an offset that is not less than the total number of appends.
    OffsetOutOfRange { by: u32 },
    /// Two reads have different values at the same offset.
    LongFork { reads: [u32; 2], appends: [u32; 2] },
    /// The operations `by` observed two different values at the same offset.
    DuplicateOffset { appends: [u32; 2], by: [u32; 2] },
    /// The operations `by` observed one value at two different offsets. `other` is the append
    /// already known to occupy the second offset, if any, and the operation that observed it there.
    InconsistentOffsets {
        append: u32,
        offsets: [u32; 2],
        by: [u32; 2],
        other: Option<(u32, u32)>,
    },
    /// The log order conflicts with real-time order. This includes an append that fits no offset
    /// and an offset that no append can fill.
    OrderViolation {
        kind: AnomalyKind,
        ops: Vec<u32>,
        /// The appends of the values to keep in the witness, in log order.
        kept: Vec<u32>,
        /// The offset that polls which found nothing get in the witness, as an index into `kept`.
        empty_poll_offset: u32,
        /// Pairs of an operation index and the offset that it observed, as an index into `kept`.
        offsets: Vec<(u32, u32)>,
    },
}
