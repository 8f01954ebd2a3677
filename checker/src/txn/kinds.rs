//! The kinds of direct anomaly and the weakest isolation level that forbids each.

use crate::level::Isolation;

/// A kind of direct anomaly. Reports list anomalies in this order, most informative first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DirectAnomaly {
    AlteredTxn,
    ThinAirRead,
    FutureRead,
    DuplicateElement,
    OwnFutureRead,
    /// Adya's G1a.
    AbortedRead,
    DirtyUpdate,
    Internal,
    /// Adya's G1b.
    IntermediateRead,
    IncompatibleOrder,
    LostUpdate,
}

impl DirectAnomaly {
    /// Returns the name used in reports, such as `lost-update`.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::AlteredTxn => "altered-txn",
            Self::ThinAirRead => "thin-air-read",
            Self::FutureRead => "future-read",
            Self::DuplicateElement => "duplicate-element",
            Self::OwnFutureRead => "own-future-read",
            Self::AbortedRead => "aborted-read",
            Self::DirtyUpdate => "dirty-update",
            Self::Internal => "internal",
            Self::IntermediateRead => "intermediate-read",
            Self::IncompatibleOrder => "incompatible-order",
            Self::LostUpdate => "lost-update",
        }
    }

    /// Returns whether `level` forbids this anomaly.
    pub(super) fn is_forbidden(self, level: Isolation) -> bool {
        level.implies(match self {
            Self::AlteredTxn | Self::ThinAirRead | Self::FutureRead | Self::DuplicateElement => {
                Isolation::ReadUncommitted
            }
            Self::OwnFutureRead
            | Self::AbortedRead
            | Self::DirtyUpdate
            | Self::IntermediateRead
            | Self::IncompatibleOrder => Isolation::ReadCommitted,
            Self::Internal => Isolation::ReadAtomic,
            Self::LostUpdate => Isolation::CursorStability,
        })
    }
}
