//! Exact rules that decide linearizability in near-linear time, where a history allows it: mostly
//! because every value is written once, so that reads-from edges are known.
//!
//! A rule returns `None` when it does not apply, which leaves the history to [`crate::search`].
//! Every result has a proof that is independent of the rule: a linearization that
//! [`crate::search::verify`] accepts, or a witness, a few operations that are not linearizable by
//! themselves.

#[cfg(test)]
mod agreement;
pub(crate) mod bag;
mod container_rule;
mod containers;
pub(crate) mod counter;
mod covers;
mod empties;
pub(crate) mod grow_set;
pub(crate) mod last_writer;
mod linearization_points;
pub(crate) mod lock;
pub(crate) mod log;
mod minimize;
pub(crate) mod more_out;
pub(crate) mod multi_value;
mod pairs;
pub(crate) mod priority_queue;
pub(crate) mod queue;
pub(crate) mod register;
mod segments;
pub(crate) mod set;
mod slots;
mod soonest;
pub(crate) mod stack;
mod unseen;

use crate::timed::Timed;

/// The result of a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ruling<O> {
    /// There is a linearization: this one, if it was requested.
    Linearizable(Vec<u32>),
    /// There is none, because of this witness.
    Impossible(Witness<O>),
}

/// A few operations that cannot be linearized, whatever else happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness<O> {
    /// The anomaly.
    pub kind: Kind,
    /// The operations concerned, by number, those that contradict each other first.
    pub ops: Vec<u32>,
    /// These operations, and those that they depend on: a history that is not linearizable by
    /// itself. Some operations are less constrained than in the whole history.
    pub proof: Vec<Timed<O>>,
}

/// Anomalies that make a history impossible.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// A value was read that was never written.
    ThinAir,
    /// A value was read before its write was invoked.
    FutureRead,
    /// A value was read, overwritten, and read again.
    StaleRead,
    /// A value was read that had certainly been overwritten, whatever the order of the rest.
    Overwritten,
    /// Two reads each miss a value that the other one has.
    LongFork,
    /// Two compare-and-sets succeeded on the same value, which was written once.
    DoubleCas,
    /// A value was taken that was never put.
    NeverPut,
    /// A value was taken more often than it was put.
    TakenTwice,
    /// A value was taken before it was put.
    TakenEarly,
    /// Values were taken or read in the wrong order.
    OutOfOrder,
    /// A value that was put was never taken, but another one was that cannot have overtaken it.
    LostValue,
    /// Nothing was found although a value was certainly present.
    MissedValue,
    /// A counter read returned less than had certainly been added.
    MissedAdd,
    /// A counter read returned more than can have been added.
    PhantomAdd,
    /// A value was taken although a greater one was certainly present.
    NotGreatest,
    /// A lock had more holders at once than permits.
    TooManyHolders,
    /// A process released a lock that it did not hold.
    ReleasedUnheld,
    /// A lock was acquired with a fencing token that is not greater than an earlier one.
    TokenBackwards,
    /// Two values have the same offset in a log.
    SamePlace,
    /// A value that was appended once has two offsets in a log.
    TwoPlaces,
    /// More values precede one in a log than were ever appended.
    TooFar,
    /// A value was seen after its removal.
    SeenAfterRemoval,
    /// Compare-and-sets depend on each other in a cycle.
    CasCycle,
}

impl Kind {
    /// The name in reports.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::ThinAir => "thin-air-read",
            Self::FutureRead => "future-read",
            Self::StaleRead | Self::Overwritten => "stale-read",
            Self::LongFork => "long-fork",
            Self::DoubleCas => "double-cas",
            Self::CasCycle => "cas-cycle",
            Self::NeverPut => "never-put",
            Self::TakenTwice => "taken-twice",
            Self::TakenEarly => "taken-early",
            Self::OutOfOrder => "out-of-order",
            Self::LostValue => "lost-value",
            Self::MissedValue => "missed-value",
            Self::MissedAdd => "missed-add",
            Self::PhantomAdd => "phantom-add",
            Self::NotGreatest => "not-greatest",
            Self::TooManyHolders => "too-many-holders",
            Self::ReleasedUnheld => "released-unheld",
            Self::TokenBackwards => "token-backwards",
            Self::SamePlace => "same-place",
            Self::TwoPlaces => "two-places",
            Self::TooFar => "too-far",
            Self::SeenAfterRemoval => "seen-after-removal",
        }
    }
}
