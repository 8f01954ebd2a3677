//! Builds the anomalies for wrong statuses and wrong sibling lists.

use std::collections::BTreeSet;

use checker::history::Operation;
use checker::models::{MvResponse, VectorClock};
use checker::report::{Anomaly, AnomalyKind};

use super::op_key;
use super::wire::{Sibling, describe_outcome, describe_outcomes};

/// Describes how the clock of a put relates to the stored clocks, to explain the expected status.
/// Each stored clock is paired with the history index of its write.
pub(super) fn describe_relation(stored: &[(u64, VectorClock)], clock: &VectorClock) -> String {
    let newer = stored.iter().find(|(_, old)| old.dominates(clock));
    let concurrent = stored.iter().find(|(_, old)| old.compare(clock).is_none());
    match (newer, concurrent, stored.first()) {
        (Some((op, old)), _, _) => {
            format!(
                "The stored clock {:?} (op {}) dominates the new one.",
                old.0,
                op + 1
            )
        }
        (None, Some((op, old)), _) => format!(
            "The stored clock {:?} (op {}) is concurrent with the new one.",
            old.0,
            op + 1
        ),
        (None, None, Some((op, old))) => format!(
            "The new clock dominates every clock known to be stored, such as {:?} (op {}).",
            old.0,
            op + 1
        ),
        (None, None, None) => "No value was known to be stored for this key.".to_owned(),
    }
}

/// Returns the anomaly for a put whose status is not among the `possible` ones.
pub(super) fn wrong_status(
    op: &Operation,
    sibling: &Sibling,
    actual: &MvResponse,
    possible: &BTreeSet<MvResponse>,
    reason: &str,
) -> Anomaly {
    let is_count_wrong = matches!(actual, MvResponse::Conflict(_))
        && possible
            .iter()
            .all(|o| matches!(o, MvResponse::Conflict(_)));
    let advice = if is_count_wrong {
        "`siblings` is the number of values that the key now has, including the new one."
    } else {
        "Compare clocks entry by entry: a clock dominates another if no entry is smaller and at \
         least one is greater."
    };
    let summary = format!(
        "Wrong status on key {:?}: {} returned {} for the put of {sibling}, expected {}. {reason} \
         {advice}",
        op_key(&op.invocation),
        op.invocation.node,
        describe_outcome(actual),
        describe_outcomes(possible),
    );
    Anomaly::new(AnomalyKind::WrongStatus, summary).with_op(op)
}

fn describe_get(op: &Operation) -> String {
    let node = &op.invocation.node;
    format!(
        "kv_get of key {:?} on {node} returned",
        op_key(&op.invocation)
    )
}

fn format_siblings(list: &[Sibling]) -> String {
    let all: Vec<String> = list.iter().map(Sibling::to_string).collect();
    match all.is_empty() {
        true => "no values".to_owned(),
        false => all.join(", "),
    }
}

/// Returns the anomaly for a get that returned several siblings after operation `resolve` had
/// resolved the key.
pub(super) fn unresolved_conflict(op: &Operation, list: &[Sibling], resolve: u64) -> Anomaly {
    let summary = format!(
        "Unresolved conflict: {} {}, although op {} had resolved the key with a clock that \
         dominates all others. kv_resolve must replace every value that its clock dominates.",
        describe_get(op),
        format_siblings(list),
        resolve + 1,
    );
    with_op_index(
        Anomaly::new(AnomalyKind::Unresolved, summary).with_op(op),
        Some(resolve),
    )
}

/// Returns the anomaly for a sibling that was never written. `same_value` is the history index and
/// clock of a write of the same value with another clock, if there is one.
pub(super) fn unexpected_sibling(
    op: &Operation,
    sibling: &Sibling,
    same_value: Option<(u64, &VectorClock)>,
) -> Anomaly {
    let reason = same_value.map_or_else(
        || "but that value was never written to that key".to_owned(),
        |(by, clock)| {
            format!(
                "but op {} wrote that value with clock {:?}",
                by + 1,
                clock.0
            )
        },
    );
    let summary = format!(
        "Unexpected sibling: {} {sibling}, {reason}.",
        describe_get(op)
    );
    with_op_index(
        Anomaly::new(AnomalyKind::PhantomSibling, summary).with_op(op),
        same_value.map(|(by, _)| by),
    )
}

/// Returns the anomaly for a get that returned a sibling more than once.
pub(super) fn duplicate_sibling(op: &Operation, sibling: &Sibling) -> Anomaly {
    let summary = format!(
        "Duplicate sibling: {} {sibling} more than once.",
        describe_get(op)
    );
    Anomaly::new(AnomalyKind::DuplicateSibling, summary).with_op(op)
}

/// Returns the anomaly for a returned sibling that `clock`, written by operation `by`, dominates.
pub(super) fn dominated_sibling(
    op: &Operation,
    sibling: &Sibling,
    by: Option<u64>,
    clock: &VectorClock,
) -> Anomaly {
    let summary = format!(
        "Dominated sibling: {} {sibling}, but clock {:?}{} dominates it. When you store a value, \
         remove the siblings that its clock dominates.",
        describe_get(op),
        clock.0,
        by.map_or(String::new(), |by| format!(" (op {})", by + 1)),
    );
    with_op_index(
        Anomaly::new(AnomalyKind::DominatedSibling, summary).with_op(op),
        by,
    )
}

/// Returns the anomaly for a stored write that a get neither returned nor superseded.
pub(super) fn lost_sibling(
    op: &Operation,
    list: &[Sibling],
    writer: u64,
    clock: &VectorClock,
) -> Anomaly {
    let summary = format!(
        "Lost sibling: {} {}. The value that op {} wrote with clock {:?} is missing, and no \
         returned clock dominates it. Keep concurrent values as siblings until a dominating clock \
         replaces them.",
        describe_get(op),
        format_siblings(list),
        writer + 1,
        clock.0,
    );
    with_op_index(
        Anomaly::new(AnomalyKind::LostSibling, summary).with_op(op),
        Some(writer),
    )
}

/// Returns the anomaly for a sibling list that is plausible in isolation, but that no order of the
/// concurrent operations produces.
pub(super) fn not_linearizable(
    op: &Operation,
    list: &[Sibling],
    got: &BTreeSet<u64>,
    possible: &BTreeSet<MvResponse>,
) -> Anomaly {
    let is_missing_sibling = possible.iter().all(|outcome| match outcome {
        MvResponse::Siblings(ops) => !ops.is_subset(got),
        _ => false,
    });
    let kind = if is_missing_sibling {
        AnomalyKind::LostSibling
    } else {
        AnomalyKind::DominatedSibling
    };
    let summary = format!(
        "Wrong siblings: {} {}, expected {}. No order of the concurrent operations gives that \
         result.",
        describe_get(op),
        format_siblings(list),
        describe_outcomes(possible),
    );
    Anomaly::new(kind, summary).with_op(op)
}

fn with_op_index(mut anomaly: Anomaly, op: Option<u64>) -> Anomaly {
    anomaly.ops.extend(op);
    anomaly
}
