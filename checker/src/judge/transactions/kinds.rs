//! The direct anomalies of transactions, and the weakest level that forbids each.

use crate::Isolation;

/// A direct anomaly; the more telling ones first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Altered,
    ThinAir,
    Future,
    Duplicate,
    OwnFuture,
    /// Adya's G1a.
    Aborted,
    DirtyUpdate,
    Internal,
    /// Adya's G1b.
    Intermediate,
    IncompatibleOrder,
    LostUpdate,
}

impl Kind {
    /// The name in verdicts.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Altered => "altered-txn",
            Self::ThinAir => "thin-air-read",
            Self::Future => "future-read",
            Self::Duplicate => "duplicate-element",
            Self::OwnFuture => "own-future-read",
            Self::Aborted => "aborted-read",
            Self::DirtyUpdate => "dirty-update",
            Self::Internal => "internal",
            Self::Intermediate => "intermediate-read",
            Self::IncompatibleOrder => "incompatible-order",
            Self::LostUpdate => "lost-update",
        }
    }

    pub(super) fn is_forbidden(self, level: Isolation) -> bool {
        level.implies(match self {
            Self::Altered | Self::ThinAir | Self::Future | Self::Duplicate => {
                Isolation::ReadUncommitted
            }
            Self::OwnFuture
            | Self::Aborted
            | Self::DirtyUpdate
            | Self::Intermediate
            | Self::IncompatibleOrder => Isolation::ReadCommitted,
            Self::Internal => Isolation::ReadAtomic,
            Self::LostUpdate => Isolation::CursorStability,
        })
    }
}
