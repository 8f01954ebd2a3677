//! A necessary condition for all containers, even with duplicate values: no value is taken more
//! often than it was put.
//!
//! At any time, the completed takes of a value must not outnumber its invoked puts. When the two
//! counts are equal, no copy of the value remains, so a witness can omit all earlier operations.
//! The condition is not sufficient for linearizability. Takes `O(n log n)` time and `O(n)` memory
//! for n operations.

use std::hash::Hash;
use std::ops::RangeInclusive;

use rustc_hash::FxHashMap;

use crate::history::TimedOp;
use crate::linearizability::fast_path::Witness;
use crate::models::container::spec::ContainerOp;
use crate::report::AnomalyKind;

/// Finds a value that was taken more often than it was put. `ops` must be sorted by invocation.
///
/// The witness lists the completed takes of the value and then its puts, starting from the last
/// time that no copy remained. If a take precedes all puts, it lists that take and the first put.
#[must_use]
pub(crate) fn find_violation<V: Copy + Eq + Hash>(
    ops: &[TimedOp<ContainerOp<V>>],
) -> Option<Witness<ContainerOp<V>>> {
    let (value, span) = find_excess(ops)?;

    let mut takes = Vec::new();
    let mut puts = Vec::new();
    let mut subhistory = Vec::new();
    for (index, timed) in (0..).zip(ops) {
        if timed.op == ContainerOp::Take(value) && span.contains(&timed.ret) {
            takes.push(index);
            subhistory.push(*timed);
        } else if timed.op == ContainerOp::Put(value) && span.contains(&timed.call) {
            puts.push(index);
            subhistory.push(*timed);
        }
    }

    let first_put = ops
        .iter()
        .position(|timed| timed.op == ContainerOp::Put(value));
    let kind = match first_put {
        None => AnomalyKind::UnexpectedValue,
        Some(put) if puts.is_empty() => {
            puts.push(put as u32);
            subhistory.push(ops[put]);
            AnomalyKind::TakeBeforePut
        }
        Some(_) => AnomalyKind::DuplicateTake,
    };
    Some(Witness {
        kind,
        ops: [takes, puts].concat(),
        subhistory,
    })
}

/// The copies of one value in the container.
#[derive(Default)]
struct Copies {
    /// An upper bound on the number of remaining copies.
    remaining: i64,
    /// The position at which counting started.
    since: u32,
}

/// Returns the first value whose takes outnumber its puts, and the positions over which they were
/// counted.
fn find_excess<V: Copy + Eq + Hash>(
    ops: &[TimedOp<ContainerOp<V>>],
) -> Option<(V, RangeInclusive<u32>)> {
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

    let mut copies_by_value: FxHashMap<V, Copies> = FxHashMap::default();
    for (position, value, change) in events {
        let copies = copies_by_value.entry(value).or_default();
        if copies.remaining == 0 && change > 0 {
            copies.since = position;
        }
        copies.remaining += change;
        if copies.remaining < 0 {
            return Some((value, copies.since..=position));
        }
    }
    None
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
            let op = if one_in(random, 2) {
                ContainerOp::Put(value)
            } else {
                ContainerOp::Take(value)
            };

            let next = bag.step(&state, &op).into_iter().next();
            if has_effect && let Some(next) = next {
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
        let timed = |(index, op): (u32, _)| TimedOp {
            call: 2 * index,
            ret: 2 * index + 1,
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
        assert_outcomes(
            &counts,
            &[
                "left to the search",
                "never-put",
                "taken-early",
                "taken-twice",
            ],
        );
    }
}
