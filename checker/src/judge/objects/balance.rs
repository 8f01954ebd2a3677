//! All wrong values of a container. A rule proves a violation by one value; others may be wrong as
//! well.

use rustc_hash::FxHashMap;

use crate::judge::explainer::Explainer;
use crate::model::{ContainerOp, Discipline};
use crate::recorded::{Val, Values};
use crate::timed::Timed;
use crate::words::{counted, listed};

type Op = ContainerOp<Val>;

/// Maximum number of values that a finding names.
const NAMED: usize = 100;

/// Number of times that a value was put in and taken out.
#[derive(Default, Clone, Copy)]
struct Count {
    put: u32,
    /// Number of these puts whose values must have come out, or are lost.
    due: u32,
    taken: u32,
}

/// Names all values that are lost, that came out too often, or that were never put in. Takes `O(n)`
/// for n operations.
pub(super) fn wrong_values(explainer: &Explainer<'_, Op>, discipline: Discipline) -> Vec<String> {
    let ops = explainer.ops();
    let shown_from = missed_from(ops, discipline);
    let mut counts: FxHashMap<Val, Count> = FxHashMap::default();
    for timed in ops {
        match timed.op {
            Op::Put(value) => {
                let count = counts.entry(value).or_default();
                count.put += 1;
                count.due += u32::from(timed.ret < shown_from);
            }
            Op::Take(value) => counts.entry(value).or_default().taken += 1,
            _ => {}
        }
    }
    let all = |is_it: fn(&Count) -> bool| -> Vec<Val> {
        let all = counts.iter().filter(|(_, count)| is_it(count));
        all.map(|(value, _)| *value).collect()
    };
    let lost = all(|count| count.due > count.taken);
    let unseen = ops.iter().filter(|timed| timed.op == Op::TakeUnseen);
    let unseen = unseen.count();
    let perhaps = match unseen {
        0 => String::new(),
        _ => format!(
            " ({} may account for up to {unseen})",
            counted(unseen, "indeterminate removal")
        ),
    };
    let lost = if unseen < lost.len() {
        lost
    } else {
        Vec::new()
    };
    let values = explainer.values();
    let sentences = [
        named(values, lost, &format!("were never removed{perhaps}")),
        named(
            values,
            all(|count| count.put > 0 && count.taken > count.put),
            "were removed more times than they were added",
        ),
        named(
            values,
            all(|count| count.put == 0),
            "were removed but never added",
        ),
    ];
    sentences.into_iter().flatten().collect()
}

/// Values that were put in before this position have come out, or are lost: a later operation found
/// the container empty, or took a later value out of a queue.
fn missed_from(ops: &[Timed<Op>], discipline: Discipline) -> u32 {
    let nothing = ops.iter().filter(|timed| timed.op == Op::FindNothing);
    let nothing = nothing.map(|timed| timed.call).max();
    if discipline != Discipline::First {
        return nothing.unwrap_or(0);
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
    passed.chain(nothing).max().unwrap_or(0)
}

/// Names several values with the same error. Returns nothing for a single one, which has a proof.
pub(super) fn named(values: &Values, mut all: Vec<Val>, what: &str) -> Option<String> {
    if all.len() < 2 {
        return None;
    }
    all.sort_unstable();
    let shown = all.iter().take(NAMED).map(|value| values.show(*value));
    let mut shown: Vec<String> = shown.collect();
    let more = all.len() - shown.len();
    shown.extend((more > 0).then(|| format!("{more} more")));
    Some(format!(
        "In total, {} values {what}: {}.",
        all.len(),
        listed(&shown)
    ))
}
