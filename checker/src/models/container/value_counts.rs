//! Lists all lost, duplicated and unexpected values of a container. A witness usually covers only
//! one value, but others may be affected too.

use rustc_hash::FxHashMap;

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
    let cutoff = loss_cutoff(ops, discipline);
    let mut counts: FxHashMap<Val, ValueCounts> = FxHashMap::default();
    for timed in ops {
        match timed.op {
            Op::Put(value) => {
                let count = counts.entry(value).or_default();
                count.inserted += 1;
                count.due += u32::from(timed.ret < cutoff);
            }
            Op::Take(value) => counts.entry(value).or_default().removed += 1,
            _ => {}
        }
    }
    let values_matching = |predicate: fn(&ValueCounts) -> bool| -> Vec<Val> {
        let all = counts.iter().filter(|(_, count)| predicate(count));
        all.map(|(value, _)| *value).collect()
    };
    let lost = values_matching(|count| count.due > count.removed);
    let indeterminate = ops.iter().filter(|timed| timed.op == Op::TakeUnknown);
    let indeterminate = indeterminate.count();
    let caveat = match indeterminate {
        0 => String::new(),
        _ => format!(
            " ({} may account for up to {indeterminate})",
            pluralize(indeterminate, "indeterminate removal")
        ),
    };
    let lost = if indeterminate < lost.len() {
        lost
    } else {
        Vec::new()
    };
    let values = explainer.values();
    let messages = [
        summarize_values(values, lost, &format!("were never removed{caveat}")),
        summarize_values(
            values,
            values_matching(|count| count.inserted > 0 && count.removed > count.inserted),
            "were removed more times than they were added",
        ),
        summarize_values(
            values,
            values_matching(|count| count.inserted == 0),
            "were removed but never added",
        ),
    ];
    messages.into_iter().flatten().collect()
}

/// Returns a history position such that every value inserted before it counts as lost if it is
/// never removed. This is the latest invocation of an operation that found the container empty or,
/// in a FIFO queue, of a put whose value was dequeued.
fn loss_cutoff(ops: &[TimedOp<Op>], discipline: Discipline) -> u32 {
    let empty_results = ops.iter().filter(|timed| timed.op == Op::ObserveEmpty);
    let last_empty = empty_results.map(|timed| timed.call).max();
    if discipline != Discipline::Fifo {
        return last_empty.unwrap_or(0);
    }
    let taken = ops.iter().filter_map(|timed| match timed.op {
        Op::Take(value) => Some(value),
        _ => None,
    });
    let taken: rustc_hash::FxHashSet<Val> = taken.collect();
    let passed = ops.iter().filter_map(|timed| match timed.op {
        Op::Put(value) if taken.contains(&value) => Some(timed.call),
        _ => None,
    });
    passed.chain(last_empty).max().unwrap_or(0)
}

/// Returns a message that lists values with the same `problem`. Returns `None` for fewer than two
/// values, because the witness already covers one.
pub(crate) fn summarize_values(
    values: &ValueTable,
    mut all: Vec<Val>,
    problem: &str,
) -> Option<String> {
    if all.len() < 2 {
        return None;
    }
    all.sort_unstable();
    let shown = all.iter().map(|value| values.display(*value));
    Some(format!(
        "In total, {} values {problem}: {}.",
        all.len(),
        format_truncated_list(shown, MAX_LISTED_VALUES)
    ))
}
