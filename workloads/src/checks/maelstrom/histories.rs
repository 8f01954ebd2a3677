//! Maelstrom's checks for set, counter and register histories, including their blind spots.

use std::collections::BTreeSet;

use checker::history::{History, Op, Val};
use checker::{Budget, EventKind, Guarantee, Settings, Verdict};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::checks::MAX_STEPS;

/// The number of possible counter sums at which enumeration stops.
const MAX_SUMS: usize = 10_000;

/// Returns the reads (if `reads` is set) or all other operations, with their indices.
fn filter_ops(history: &History, reads: bool) -> impl DoubleEndedIterator<Item = (u32, &Op)> {
    let all = history.ops().iter().enumerate();
    let all = all.map(|(number, op)| (number as u32, op));
    all.filter(move |(_, op)| (&*history.functions[usize::from(op.function)] == "read") == reads)
}

fn ok_reads(history: &History) -> impl DoubleEndedIterator<Item = (u32, &Op)> {
    filter_ops(history, true).filter(|(_, op)| op.outcome == EventKind::Ok)
}

/// Returns whether the history passes Jepsen's `set-full` check: no element is lost and at least
/// one is stable.
///
/// An element is stable if the last invoked read contains it. It is lost if that read lacks it
/// although it was acknowledged or read earlier.
pub(super) fn passes_set_full(history: &History) -> bool {
    let Some((_, last)) = ok_reads(history).next_back() else {
        return false;
    };
    let items = |read: &Op| history.values.list_items(read.response).unwrap_or_default();
    let stable: FxHashSet<Val> = items(last).iter().copied().collect();
    let precedes_last = |op: &Op| op.outcome == EventKind::Ok && op.ret < last.call;
    let earlier = ok_reads(history).filter(|(_, read)| precedes_last(read));
    let observed: FxHashSet<Val> = earlier.flat_map(|(_, read)| items(read)).copied().collect();
    let is_known = |add: &Op| precedes_last(add) || observed.contains(&add.argument);
    let adds = || filter_ops(history, false).map(|(_, add)| add);
    adds().any(|add| stable.contains(&add.argument))
        && adds().all(|add| stable.contains(&add.argument) || !is_known(add))
}

/// Returns whether the last final read of each node equals the sum of all acknowledged adds and
/// some subset of the other adds, including failed ones.
///
/// Returns `false` if there is no final read.
pub(super) fn has_valid_final_sums(history: &History) -> bool {
    let (mut acknowledged_sum, mut optional_sums) = (0, BTreeSet::from([0]));
    for (_, add) in filter_ops(history, false) {
        let delta = add.argument.as_integer().unwrap_or(0);
        if add.outcome == EventKind::Ok {
            acknowledged_sum += delta;
        } else if optional_sums.len() < MAX_SUMS {
            optional_sums = optional_sums
                .iter()
                .flat_map(|sum| [*sum, sum + delta])
                .collect();
        }
    }
    let finals = ok_reads(history).map(|(number, read)| (history.origin(number), read));
    let finals = finals.filter(|(origin, _)| origin.is_final);
    let last: FxHashMap<Val, Val> = finals.map(|(at, read)| (at.node, read.response)).collect();
    let is_possible = |sum: &Val| {
        sum.as_integer()
            .is_some_and(|n| optional_sums.contains(&(n - acknowledged_sum)))
    };
    !last.is_empty() && last.values().all(is_possible)
}

/// Returns whether `guarantee` holds after removing all reads that returned null.
pub(super) fn passes_without_null_reads(
    guarantee: Guarantee,
    settings: &Settings,
    history: &History,
) -> bool {
    let reads = filter_ops(history, true).filter(|(_, read)| read.response != Val::NULL);
    let kept: BTreeSet<u32> = reads
        .chain(filter_ops(history, false))
        .map(|op| op.0)
        .collect();
    let rest = history.subhistory(kept);
    let report = Budget::DEFAULT
        .with_step_limit(MAX_STEPS, |budget| guarantee.check(settings, &rest, budget));
    report.is_ok_and(|report| report.into_check_result("", &rest).verdict == Verdict::Valid)
}
