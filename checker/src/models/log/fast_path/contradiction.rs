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
    /// The value of `append` was observed at two different offsets.
    InconsistentOffsets {
        append: u32,
        first: Observation,
        second: Observation,
        /// The append already known to occupy the second offset, if any.
        occupant: Option<Occupant>,
    },
    /// The log order conflicts with real-time order. This includes an append that fits no offset
    /// and an offset that no append can fill.
    OrderViolation(Evidence),
}

/// An offset at which the operation `by` observed a value.
#[derive(Clone, Copy)]
pub(super) struct Observation {
    pub(super) by: u32,
    pub(super) offset: u32,
}

impl Observation {
    pub(super) fn new(by: u32, offset: u32) -> Self {
        Self { by, offset }
    }
}

/// The append at an offset, and the operation that observed it there.
#[derive(Clone, Copy)]
pub(super) struct Occupant {
    pub(super) append: u32,
    pub(super) observed_by: u32,
}

/// The operations and values that make up the witness of a contradiction.
pub(super) struct Evidence {
    pub(super) kind: AnomalyKind,
    /// Operations that contradict each other.
    pub(super) ops: Vec<u32>,
    /// The appends of the values to keep in the witness, in log order.
    pub(super) kept: Vec<u32>,
    /// The offsets that operations observed, as indices into `kept`.
    pub(super) observations: Vec<Observation>,
    /// The offset that polls which found nothing get in the witness, as an index into `kept`.
    pub(super) empty_poll_offset: u32,
}

impl Evidence {
    /// Creates evidence in which each value is observed at its index in `kept`.
    pub(super) fn new(kind: AnomalyKind, ops: Vec<u32>, kept: Vec<u32>) -> Self {
        Self {
            kind,
            ops,
            kept,
            observations: Vec::new(),
            empty_poll_offset: 0,
        }
    }

    /// Creates evidence that the `observations` contradict each other.
    pub(super) fn from_observations(
        kind: AnomalyKind,
        observations: Vec<Observation>,
        kept: Vec<u32>,
    ) -> Self {
        let ops = observations
            .iter()
            .map(|observation| observation.by)
            .collect();
        Self {
            observations,
            ..Self::new(kind, ops, kept)
        }
    }
}
