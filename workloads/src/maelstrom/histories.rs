//! Maelstrom's rules for histories of sets, counters and registers, with their holes.

use std::collections::BTreeSet;

use checker::recorded::{History, Recorded, Val};
use checker::{Budget, EventKind, Guarantee, Settings, Verdict};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::run_checks::MAX_STEPS;

/// Maximum number of possible sums of a counter that are distinguished.
const MAX_SUMS: usize = 10_000;

/// The operations that are reads, or those that are not, with their numbers.
fn ops(history: &History, reads: bool) -> impl DoubleEndedIterator<Item = (u32, &Recorded)> {
    let all = history.ops().iter().enumerate();
    let all = all.map(|(number, op)| (number as u32, op));
    all.filter(move |(_, op)| (&*history.functions[usize::from(op.function)] == "read") == reads)
}

fn answered_reads(history: &History) -> impl DoubleEndedIterator<Item = (u32, &Recorded)> {
    ops(history, true).filter(|(_, op)| op.end == EventKind::Ok)
}

/// Jepsen's `set-full`: no element is lost and one is stable. An element is stable if the read that
/// was invoked last has it, and lost if that read lacks it although it was known by then.
pub(super) fn set_full(history: &History) -> bool {
    let Some((_, last)) = answered_reads(history).next_back() else {
        return false;
    };
    let items = |read: &Recorded| history.values.items(read.answer).unwrap_or_default();
    let stable: FxHashSet<Val> = items(last).iter().copied().collect();
    let is_over = |op: &Recorded| op.end == EventKind::Ok && op.ret < last.call;
    let earlier = answered_reads(history).filter(|(_, read)| is_over(read));
    let shown: FxHashSet<Val> = earlier.flat_map(|(_, read)| items(read)).copied().collect();
    let is_known = |add: &Recorded| is_over(add) || shown.contains(&add.argument);
    let adds = || ops(history, false).map(|(_, add)| add);
    adds().any(|add| stable.contains(&add.argument))
        && adds().all(|add| stable.contains(&add.argument) || !is_known(add))
}

/// The last final read of each node is the sum of the acknowledged adds and of some of the others,
/// even those that were refused. Without a final read nothing was tested, which never passes here.
pub(super) fn final_sums(history: &History) -> bool {
    let (mut sure, mut more) = (0, BTreeSet::from([0]));
    for (_, add) in ops(history, false) {
        let delta = add.argument.as_integer().unwrap_or(0);
        if add.end == EventKind::Ok {
            sure += delta;
        } else if more.len() < MAX_SUMS {
            more = more.iter().flat_map(|sum| [*sum, sum + delta]).collect();
        }
    }
    let finals = answered_reads(history).map(|(number, read)| (history.origin(number), read));
    let finals = finals.filter(|(origin, _)| origin.is_final);
    let last: FxHashMap<Val, Val> = finals.map(|(at, read)| (at.node, read.answer)).collect();
    let is_possible = |sum: &Val| sum.as_integer().is_some_and(|n| more.contains(&(n - sure)));
    !last.is_empty() && last.values().all(is_possible)
}

/// The guarantee holds once all reads that found nothing are left out.
pub(super) fn without_null_reads(
    guarantee: Guarantee,
    settings: &Settings,
    history: &History,
) -> bool {
    let reads = ops(history, true).filter(|(_, read)| read.answer != Val::NULL);
    let kept: BTreeSet<u32> = reads.chain(ops(history, false)).map(|op| op.0).collect();
    let rest = history.only(kept);
    let judged = Budget::AMPLE.share(MAX_STEPS, |budget| guarantee.judge(settings, &rest, budget));
    judged.is_ok_and(|judged| judged.into_check("", &rest).verdict == Verdict::Valid)
}
