//! Lists all lost, duplicated and unexpected values of a container. A witness usually covers only
//! one value, but others may be affected too.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::formatting::{format_truncated_list, pluralize};
use crate::history::{TimedOp, Val, ValueTable};
use crate::linearizability::explainer::Explainer;
use crate::models::container::spec::{ContainerOp, Discipline};

type Op = ContainerOp<Val>;

/// Maximum number of values listed in one message.
const MAX_LISTED_VALUES: usize = 100;

/// The number of times that one value was inserted and removed.
#[derive(Default, Clone, Copy)]
struct ValueCounts {
    inserted: u32,
    /// The number of insertions that need a matching removal. Without one, the value is lost.
    due: u32,
    removed: u32,
}

/// Returns messages that list the values that were lost, removed too often, or never inserted.
/// Scans the operations in `O(n)` time.
pub(super) fn describe_wrong_values(
    explainer: &Explainer<'_, Op>,
    discipline: Discipline,
) -> Vec<String> {
    let ops = explainer.ops();
    let mut lost = Vec::new();
    let mut duplicated = Vec::new();
    let mut unexpected = Vec::new();
    for (value, count) in count_values(ops, discipline) {
        if count.inserted == 0 {
            unexpected.push(value);
        } else if count.removed > count.inserted {
            duplicated.push(value);
        } else if count.removed < count.due {
            lost.push(value);
        }
    }

    let indeterminate = ops
        .iter()
        .filter(|timed| timed.op == Op::TakeUnknown)
        .count();
    if lost.len() <= indeterminate {
        lost.clear();
    }
    let caveat = match indeterminate {
        0 => String::new(),
        _ => format!(
            " ({} may account for up to {indeterminate})",
            pluralize(indeterminate, "indeterminate removal")
        ),
    };
    let never_removed = format!("were never removed{caveat}");

    let problems = [
        (lost, never_removed.as_str()),
        (duplicated, "were removed more times than they were added"),
        (unexpected, "were removed but never added"),
    ];
    problems
        .into_iter()
        .filter_map(|(affected, problem)| summarize_values(explainer.values(), affected, problem))
        .collect()
}

/// Counts the insertions and removals of each value.
fn count_values(ops: &[TimedOp<Op>], discipline: Discipline) -> FxHashMap<Val, ValueCounts> {
    let cutoff = loss_cutoff(ops, discipline);
    let mut counts: FxHashMap<Val, ValueCounts> = FxHashMap::default();
    for timed in ops {
        match timed.op {
            Op::Put(value) => {
                let count = counts.entry(value).or_default();
                count.inserted += 1;
                if timed.ret < cutoff {
                    count.due += 1;
                }
            }
            Op::Take(value) => counts.entry(value).or_default().removed += 1,
            _ => {}
        }
    }
    counts
}

/// Returns a history position such that every value inserted before it counts as lost if it is
/// never removed. This is the latest invocation of an operation that found the container empty or,
/// in a FIFO queue, of a put whose value was dequeued.
fn loss_cutoff(ops: &[TimedOp<Op>], discipline: Discipline) -> u32 {
    let mut cutoff = ops
        .iter()
        .filter(|timed| timed.op == Op::ObserveEmpty)
        .map(|timed| timed.call)
        .max()
        .unwrap_or(0);
    if discipline != Discipline::Fifo {
        return cutoff;
    }

    let mut taken_values = FxHashSet::default();
    for timed in ops {
        if let Op::Take(value) = timed.op {
            taken_values.insert(value);
        }
    }
    for timed in ops {
        if let Op::Put(value) = timed.op
            && taken_values.contains(&value)
        {
            cutoff = cutoff.max(timed.call);
        }
    }
    cutoff
}

/// Returns a message that lists values with the same `problem`. Returns `None` for fewer than two
/// values, because the witness already covers one.
pub(crate) fn summarize_values(
    values: &ValueTable,
    mut affected: Vec<Val>,
    problem: &str,
) -> Option<String> {
    if affected.len() < 2 {
        return None;
    }
    affected.sort_unstable();
    let texts = affected.iter().map(|value| values.display(*value));
    Some(format!(
        "In total, {} values {problem}: {}.",
        affected.len(),
        format_truncated_list(texts, MAX_LISTED_VALUES)
    ))
}
