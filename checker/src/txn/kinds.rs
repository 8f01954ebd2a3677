//! The kinds of direct anomaly (those found without a dependency graph) and the weakest isolation
//! level that forbids each.

use crate::level::Level;
use crate::report::AnomalyKind;

/// Each direct anomaly with the weakest level that forbids it. Reports list anomalies in this
/// order, most informative first.
pub(super) const DIRECT_ANOMALIES: [(AnomalyKind, Level); 11] = [
    (AnomalyKind::AlteredTxn, Level::ReadUncommitted),
    (AnomalyKind::ThinAirRead, Level::ReadUncommitted),
    (AnomalyKind::FutureRead, Level::ReadUncommitted),
    (AnomalyKind::DuplicateElement, Level::ReadUncommitted),
    (AnomalyKind::OwnFutureRead, Level::ReadCommitted),
    (AnomalyKind::AbortedRead, Level::ReadCommitted),
    (AnomalyKind::DirtyUpdate, Level::ReadCommitted),
    (AnomalyKind::Internal, Level::ReadAtomic),
    (AnomalyKind::IntermediateRead, Level::ReadCommitted),
    (AnomalyKind::IncompatibleOrder, Level::ReadCommitted),
    (AnomalyKind::LostUpdate, Level::CursorStability),
];

/// Returns whether `level` forbids the direct anomaly `kind`.
pub(super) fn is_forbidden(kind: AnomalyKind, level: Level) -> bool {
    let row = DIRECT_ANOMALIES.iter().find(|(known, _)| *known == kind);
    debug_assert!(row.is_some(), "{kind} is not a direct anomaly");
    row.is_some_and(|(_, weakest)| level.implies(*weakest))
}
