//! A necessary condition for all containers, even with duplicate values: no value is taken more
//! often than it was put.
//!
//! At any time, the completed takes of a value must not outnumber its invoked puts. When the two
//! counts are equal, no copy of the value remains, so a witness can omit all earlier operations.
//! The condition is not sufficient for linearizability. Takes `O(n log n)` time and `O(n)` memory
//! for n operations.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use crate::history::TimedOp;
use crate::linearizability::fast_path::Witness;
use crate::models::container::spec::ContainerOp;
use crate::report::AnomalyKind;

/// Finds a value that was taken more often than it was put. `ops` must be sorted by invocation.
///
/// The witness lists the completed takes of the value and then its puts, starting from the last
/// time that no copy remained.
#[must_use]
pub(crate) fn find_violation<V: Copy + Eq + Hash>(
    ops: &[TimedOp<ContainerOp<V>>],
) -> Option<Witness<ContainerOp<V>>> {
    let mut events: Vec<(u32, V, i64)> = Vec::new();
    for timed in ops {
        match timed.op {
            ContainerOp::Put(value) => events.push((timed.call, value, 1)),
            ContainerOp::Take(value) if !timed.is_indeterminate() => {
                events.push((timed.ret, value, -1));
            }
            _ => {}
        }
    }
    events.sort_unstable_by_key(|(position, ..)| *position);
    // For each value, an upper bound on the remaining copies and the position at which counting
    // started.
    let mut counts: FxHashMap<V, (i64, u32)> = FxHashMap::default();
    let violation = events.into_iter().find(|(position, value, change)| {
        let (remaining, since) = counts.entry(*value).or_default();
        if *remaining == 0 && *change > 0 {
            *since = *position;
        }
        *remaining += change;
        *remaining < 0
    });
    let (position, value, _) = violation?;
    let (_, since) = counts[&value];
    let span = since..=position;
    let select = |predicate: &dyn Fn(&TimedOp<ContainerOp<V>>) -> bool| -> Vec<u32> {
        let all = (0..ops.len() as u32).filter(|op| predicate(&ops[*op as usize]));
        all.collect()
    };
    let takes = select(&|timed| timed.op == ContainerOp::Take(value) && span.contains(&timed.ret));
    let puts = select(&|timed| timed.op == ContainerOp::Put(value) && span.contains(&timed.call));
    let involved = [takes, puts].concat();
    let mut sorted = involved.clone();
    sorted.sort_unstable();
    Some(Witness {
        kind: AnomalyKind::DuplicateTake,
        subhistory: sorted.iter().map(|op| ops[*op as usize]).collect(),
        ops: involved,
    })
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;
    use crate::linearizability::Model;
    use crate::linearizability::fast_path::FastPathResult;
    use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
    use crate::models::container::spec::{Container, Discipline};
    use crate::testing::oracle::{HistoryShape, SeededRng, one_in};

    /// Generates a history in which two values are put repeatedly. Some takes return a value that
    /// is not present.
    fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<ContainerOp<u8>>> {
        let bag = Container::new(Discipline::Unordered);
        let mut state = bag.initial();
        HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
            let value = random.random_range(1..3);
            let op = match one_in(random, 2) {
                true => ContainerOp::Put(value),
                false => ContainerOp::Take(value),
            };
            let next = bag.step(&state, &op).into_iter().next();
            if let Some(next) = next.filter(|_| has_effect) {
                state = next;
            } else if !one_in(random, 5) {
                return ContainerOp::Put(value);
            }
            op
        })
    }

    #[test]
    fn witness_starts_after_count_was_last_zero() {
        use ContainerOp::{Put, Take};
        let ops = [Put(1), Take(1), Put(1), Put(2), Take(1), Take(1)];
        let timed = |(at, op): (u32, _)| TimedOp {
            call: 2 * at,
            ret: 2 * at + 1,
            op,
        };
        let ops: Vec<TimedOp<_>> = (0..).zip(ops).map(timed).collect();
        assert_eq!(find_violation(&ops[..5]), None);
        let witness = find_violation(&ops).expect("1 was put twice and taken three times");
        assert_eq!(witness.ops, [4, 5, 2]);
        assert_eq!(witness.subhistory, [ops[2], ops[4], ops[5]]);
    }

    #[test]
    fn violations_are_not_linearizable() {
        let counts = compare_with_oracle(
            &Container::new(Discipline::Unordered),
            generate_history,
            |ops, _| find_violation(ops).map(FastPathResult::NotLinearizable),
        );
        assert_outcomes(&counts, &["left to the search", "taken-twice"]);
    }
}
