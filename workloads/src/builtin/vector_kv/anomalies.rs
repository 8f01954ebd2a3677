//! Builds the anomalies for wrong statuses and wrong sibling lists.

use std::collections::BTreeSet;

use checker::history::Operation;
use checker::models::{MvResponse, VectorClock};
use checker::report::{Anomaly, AnomalyKind};

use super::wire::{Sibling, WrittenClock, describe_outcome, describe_outcomes};
use crate::builtin::op_fields::op_key;

/// Describes how the clock of a put relates to the stored clocks, to explain the expected status.
/// Returns `None` if no clock is known to be stored.
pub(super) fn describe_relation(stored: &[WrittenClock], clock: &VectorClock) -> Option<String> {
    if let Some(newer) = stored.iter().find(|old| old.clock.dominates(clock)) {
        return Some(format!("The stored clock {newer} dominates the new one."));
    }
    if let Some(concurrent) = stored.iter().find(|old| old.clock.compare(clock).is_none()) {
        return Some(format!(
            "The stored clock {concurrent} is concurrent with the new one."
        ));
    }

    let older = stored.first()?;
    Some(format!(
        "The new clock dominates every clock known to be stored, such as {older}."
    ))
}

/// Returns the anomaly for a put whose status is not among the `possible` ones.
pub(super) fn wrong_status(
    op: &Operation,
    sibling: &Sibling,
    actual: &MvResponse,
    possible: &BTreeSet<MvResponse>,
    reason: Option<String>,
) -> Anomaly {
    let mut summary = format!(
        "Wrong status on key {:?}: {} returned {} for the put of {sibling}, expected {}.",
        op_key(&op.invocation),
        op.invocation.node,
        describe_outcome(actual),
        describe_outcomes(possible),
    );
    if let Some(reason) = reason {
        summary += &format!(" {reason}");
    }

    let is_conflict = |response: &MvResponse| matches!(response, MvResponse::Conflict(_));
    if is_conflict(actual) && possible.iter().all(is_conflict) {
        summary += " `siblings` is the number of values that the key now has, with the new one.";
    }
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
    if list.is_empty() {
        return "no values".to_owned();
    }
    let descriptions: Vec<String> = list.iter().map(Sibling::to_string).collect();
    descriptions.join(", ")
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
    read_anomaly(AnomalyKind::Unresolved, summary, op, Some(resolve))
}

/// Returns the anomaly for a sibling that was never written. `same_value` is the history index and
/// clock of a write of the same value with another clock, if there is one.
pub(super) fn unexpected_sibling(
    op: &Operation,
    sibling: &Sibling,
    same_value: Option<(u64, &VectorClock)>,
) -> Anomaly {
    let reason = match same_value {
        Some((writer, clock)) => format!(
            "but op {} wrote that value with clock {:?}",
            writer + 1,
            clock.0
        ),
        None => "but that value was never written to that key".to_owned(),
    };

    let summary = format!(
        "Unexpected sibling: {} {sibling}, {reason}.",
        describe_get(op)
    );
    read_anomaly(
        AnomalyKind::PhantomSibling,
        summary,
        op,
        same_value.map(|(writer, _)| writer),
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

/// Returns the anomaly for a returned sibling that `clock`, written by `writer`, dominates.
pub(super) fn dominated_sibling(
    op: &Operation,
    sibling: &Sibling,
    writer: Option<u64>,
    clock: &VectorClock,
) -> Anomaly {
    let summary = format!(
        "Dominated sibling: {} {sibling}, but clock {:?}{} dominates it.",
        describe_get(op),
        clock.0,
        writer.map_or(String::new(), |writer| format!(" (op {})", writer + 1)),
    );
    read_anomaly(AnomalyKind::DominatedSibling, summary, op, writer)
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
    read_anomaly(AnomalyKind::LostSibling, summary, op, Some(writer))
}

/// Returns the anomaly for a sibling list that is plausible in isolation, but that no order of the
/// concurrent operations produces.
pub(super) fn not_linearizable(
    op: &Operation,
    list: &[Sibling],
    returned_writes: &BTreeSet<u64>,
    possible: &BTreeSet<MvResponse>,
) -> Anomaly {
    let is_missing_sibling = possible.iter().all(|outcome| match outcome {
        MvResponse::Siblings(ops) => !ops.is_subset(returned_writes),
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

/// Builds an anomaly whose evidence is `get`, and the write with the history index `writer`.
fn read_anomaly(
    kind: AnomalyKind,
    summary: String,
    get: &Operation,
    writer: Option<u64>,
) -> Anomaly {
    let mut anomaly = Anomaly::new(kind, summary).with_op(get);
    if let Some(writer) = writer {
        anomaly.ops.push(writer);
    }
    anomaly
}
