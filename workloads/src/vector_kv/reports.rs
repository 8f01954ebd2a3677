//! The sentences about wrong statuses and siblings.

use std::collections::BTreeSet;

use checker::run::mv_register::{Clock, Outcome};
use checker::run::{Anomaly, Operation};

use super::key_of;
use super::wire::listed;
use super::wire::{Sibling, words};

/// What was there that a put meets, for the sentence about its status.
pub(super) fn reason(stored: &[(u64, Clock)], clock: &Clock) -> String {
    let newer = stored.iter().find(|(_, old)| old.dominates(clock));
    let beside = stored.iter().find(|(_, old)| old.compare(clock).is_none());
    match (newer, beside, stored.first()) {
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

pub(super) fn wrong_status(
    op: &Operation,
    sibling: &Sibling,
    answer: &Outcome,
    possible: &BTreeSet<Outcome>,
    reason: &str,
) -> Anomaly {
    let only_the_count = matches!(answer, Outcome::Conflict(_))
        && possible.iter().all(|o| matches!(o, Outcome::Conflict(_)));
    let advice = if only_the_count {
        "`siblings` is the number of values that the key now has, including the new one."
    } else {
        "Compare clocks entry by entry: a clock dominates another if no entry is smaller and at \
         least one is greater."
    };
    let what = format!(
        "Wrong status on key {:?}: {} returned {} for the put of {sibling}, expected {}. {reason} \
         {advice}",
        key_of(&op.invocation),
        op.invocation.node,
        words(answer),
        listed(possible),
    );
    Anomaly::new("wrong-status", what).with_op(op)
}

fn returned(op: &Operation) -> String {
    let node = &op.invocation.node;
    format!(
        "kv_get of key {:?} on {node} returned",
        key_of(&op.invocation)
    )
}

fn list_of(list: &[Sibling]) -> String {
    let all: Vec<String> = list.iter().map(Sibling::to_string).collect();
    match all.is_empty() {
        true => "no values".to_owned(),
        false => all.join(", "),
    }
}

pub(super) fn unresolved(op: &Operation, list: &[Sibling], resolve: u64) -> Anomaly {
    let what = format!(
        "Unresolved conflict: {} {}, although op {} had resolved the key with a clock that \
         dominates all others. kv_resolve must replace every value that its clock dominates.",
        returned(op),
        list_of(list),
        resolve + 1,
    );
    with(Anomaly::new("unresolved", what).with_op(op), Some(resolve))
}

pub(super) fn phantom(op: &Operation, sibling: &Sibling, wrote: Option<(u64, &Clock)>) -> Anomaly {
    let why = wrote.map_or_else(
        || "but that value was never written to that key".to_owned(),
        |(by, clock)| {
            format!(
                "but op {} wrote that value with clock {:?}",
                by + 1,
                clock.0
            )
        },
    );
    let what = format!("Unexpected sibling: {} {sibling}, {why}.", returned(op));
    with(
        Anomaly::new("phantom-sibling", what).with_op(op),
        wrote.map(|(by, _)| by),
    )
}

pub(super) fn duplicate(op: &Operation, sibling: &Sibling) -> Anomaly {
    let what = format!(
        "Duplicate sibling: {} {sibling} more than once.",
        returned(op)
    );
    Anomaly::new("duplicate-sibling", what).with_op(op)
}

pub(super) fn dominated(
    op: &Operation,
    sibling: &Sibling,
    by: Option<u64>,
    clock: &Clock,
) -> Anomaly {
    let what = format!(
        "Dominated sibling: {} {sibling}, but clock {:?}{} dominates it. When you store a value, \
         remove the siblings that its clock dominates.",
        returned(op),
        clock.0,
        by.map_or(String::new(), |by| format!(" (op {})", by + 1)),
    );
    with(Anomaly::new("dominated-sibling", what).with_op(op), by)
}

pub(super) fn lost(op: &Operation, list: &[Sibling], writer: u64, clock: &Clock) -> Anomaly {
    let what = format!(
        "Lost sibling: {} {}. The value that op {} wrote with clock {:?} is missing, and no \
         returned clock dominates it. Keep concurrent values as siblings until a dominating clock \
         replaces them.",
        returned(op),
        list_of(list),
        writer + 1,
        clock.0,
    );
    with(Anomaly::new("lost-sibling", what).with_op(op), Some(writer))
}

/// A list in which nothing is wrong by itself, but which no order explains.
pub(super) fn no_order(
    op: &Operation,
    list: &[Sibling],
    got: &BTreeSet<u64>,
    possible: &BTreeSet<Outcome>,
) -> Anomaly {
    let lacks = possible.iter().all(|outcome| match outcome {
        Outcome::Siblings(ops) => !ops.is_subset(got),
        _ => false,
    });
    let kind = if lacks {
        "lost-sibling"
    } else {
        "dominated-sibling"
    };
    let what = format!(
        "Wrong siblings: {} {}, expected {}. No order of the concurrent operations gives that \
         result.",
        returned(op),
        list_of(list),
        listed(possible),
    );
    Anomaly::new(kind, what).with_op(op)
}

fn with(mut anomaly: Anomaly, op: Option<u64>) -> Anomaly {
    anomaly.ops.extend(op);
    anomaly
}
