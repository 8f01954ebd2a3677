//! Handles indeterminate takes, each of which may have removed one value at any time after its
//! invocation.
//!
//! A *lost* value was definitely put but has no known take, so an indeterminate take may have
//! removed it. Only the invocation time of such a take matters. If lost values have deadlines for
//! their removal, a valid assignment exists if and only if matching values in deadline order with
//! takes in invocation order meets every deadline (Jackson, *Scheduling a production line to
//! minimize maximum tardiness*, 1955).
//!
//! Whenever the container is found empty, the lost values put so far must not outnumber the
//! indeterminate takes invoked so far. These constraints are independent of each other. In a queue
//! they are also independent of the deadlines, because the value that was put first has the
//! earliest deadline. The result is therefore exact for queues and bags.
//!
//! In a stack or priority queue, a lost value that stays longer can block other values. For these
//! containers, a few heuristic assignments are tried and checked as if the takes were known. If
//! none is linearizable, a relaxation is checked in which every lost value may use the earliest
//! indeterminate take. If that fails too, the history is not linearizable. Otherwise the caller
//! falls back to the search.

use std::hash::Hash;

use super::interface::{ContainerFastPath, ContainerInput, Deadline};
use super::interval_cover::{IntervalCover, PresenceInterval};
use super::pairs::{Contradiction, ValueOps};
use crate::history::NEVER;
use crate::report::AnomalyKind;

/// Checks a history that has both lost values and indeterminate takes. `takes` holds the operation
/// indices of the indeterminate takes, in invocation order. Returns a linearization or a
/// contradiction, or `None` if the result is inconclusive.
pub(super) fn check<V: Copy + Eq + Hash, R: ContainerFastPath<V>>(
    input: &ContainerInput<'_, V>,
    takes: &[u32],
) -> Option<Result<Vec<u32>, Contradiction>> {
    let matcher = TakeMatcher { input, takes };
    let definite = R::deadlines(input, true);
    let empty_at = matcher.empty_take_positions().and_then(|empty_at| {
        matcher.check_deadlines::<R>(definite.clone())?;
        Ok(empty_at)
    });
    let empty_at = match empty_at {
        Ok(empty_at) => empty_at,
        // Prefer a contradiction from the relaxed check, because its witness is smaller.
        Err(contradiction) => {
            return Some(Err(matcher
                .check_relaxation::<R>()
                .err()
                .unwrap_or(contradiction)));
        }
    };
    let latest = R::deadlines(input, false);
    let assigned = [latest, definite].into_iter().find_map(|deadlines| {
        let values = matcher.assign(&deadlines, &empty_at);
        R::decide(&ContainerInput {
            values: &values,
            is_verdict_only: true,
            ..*input
        })
        .ok()
    });
    match assigned {
        Some(order) => Some(Ok(order)),
        None => matcher.check_relaxation::<R>().err().map(Err),
    }
}

/// Matches lost values with indeterminate takes.
struct TakeMatcher<'a, V> {
    input: &'a ContainerInput<'a, V>,
    /// The indeterminate takes, in invocation order.
    takes: &'a [u32],
}

impl<V: Copy + Eq + Hash> TakeMatcher<'_, V> {
    fn take_invocation(&self, at: usize) -> Option<u32> {
        let op = self.takes.get(at)?;
        Some(self.input.ops[*op as usize].call)
    }

    /// Returns the indices of the lost values, sorted by the completion of their puts.
    fn lost_values(&self) -> Vec<u32> {
        let values = (0..).zip(self.input.values);
        let lost = values.filter(|(_, value)| value.take.is_none());
        let mut lost: Vec<u32> = lost.map(|(at, _)| at).collect();
        lost.sort_unstable_by_key(|at| self.input.values[*at as usize].put_ret);
        lost
    }

    /// Returns, for each empty take, the earliest position after which it can be linearized.
    fn empty_take_positions(&self) -> Result<Vec<u32>, Contradiction> {
        let ContainerInput {
            values,
            empty_takes: empty_take_ops,
            ops,
            ..
        } = *self.input;
        if empty_take_ops.is_empty() {
            return Ok(Vec::new());
        }
        let lost = self.lost_values();
        let known = (0..)
            .zip(values)
            .filter(|(_, value)| value.take.is_some() && value.has_presence_interval());
        let known = known.map(|(index, value)| PresenceInterval {
            start: value.put_ret,
            end: value.take_call,
            value_index: index,
        });
        let covers = IntervalCover::new(known.chain(self.surplus_intervals(&lost)).collect());
        let find_position = |empty_take: &u32| {
            let timed = &ops[*empty_take as usize];
            covers
                .first_uncovered(timed.call, timed.ret)
                .map_err(|chain| {
                    let mut involved = vec![*empty_take];
                    let is_known = |at: &&u32| **at != NEVER;
                    let known = chain
                        .iter()
                        .filter(is_known)
                        .map(|at| &values[*at as usize]);
                    involved.extend(known.flat_map(ValueOps::ops));
                    if chain.contains(&NEVER) {
                        let invoked = self
                            .takes
                            .iter()
                            .filter(|op| ops[**op as usize].call < timed.ret);
                        let invoked: Vec<u32> = invoked.copied().collect();
                        let too_many = lost.iter().take(invoked.len() + 1);
                        involved.extend(too_many.map(|at| values[*at as usize].put));
                        involved.extend(invoked);
                    }
                    (AnomalyKind::MissedValue, involved)
                })
        };
        empty_take_ops.iter().map(find_position).collect()
    }

    /// Returns the intervals in which the lost values put so far outnumber the indeterminate takes
    /// invoked so far. The container cannot be empty during them.
    fn surplus_intervals(&self, lost: &[u32]) -> Vec<PresenceInterval> {
        let puts = lost
            .iter()
            .map(|at| (self.input.values[*at as usize].put_ret, 1));
        let takes = self
            .takes
            .iter()
            .map(|op| (self.input.ops[*op as usize].call, -1));
        let mut events: Vec<(u32, i64)> = puts.chain(takes).collect();
        events.sort_unstable();
        events.push((NEVER, 0));
        let (mut surplus, mut from) = (0, 0);
        let mut covers = Vec::new();
        for (position, change) in events {
            if surplus > 0 && (surplus + change == 0 || position == NEVER) {
                covers.push(PresenceInterval {
                    start: from,
                    end: position,
                    value_index: NEVER,
                });
            }
            surplus += change;
            if surplus == 1 && change == 1 {
                from = position;
            }
        }
        covers
    }

    /// Checks that enough indeterminate takes are invoked early enough to meet all deadlines.
    fn check_deadlines<R: ContainerFastPath<V>>(
        &self,
        mut deadlines: Vec<Deadline>,
    ) -> Result<(), Contradiction> {
        deadlines.sort_unstable_by_key(|due| due.before);
        let is_late = |(at, due): &(usize, &Deadline)| {
            self.take_invocation(*at)
                .is_none_or(|call| call >= due.before)
        };
        let Some((count, last)) = deadlines.iter().enumerate().find(is_late) else {
            return Ok(());
        };
        let value = |at: u32| &self.input.values[at as usize];
        let (kind, mut involved) = R::missed_deadline(value(last.lost), value(last.other));
        let mut others = vec![last.other];
        for due in deadlines[..count].iter().rev() {
            let lost = value(due.lost);
            involved.push(lost.put);
            if !others
                .iter()
                .any(|other| R::precedes(self.input, lost, value(*other)))
            {
                others.push(due.other);
                involved.extend(value(due.other).ops());
            }
        }
        involved.extend(&self.takes[..count]);
        Err((kind, involved))
    }

    /// Returns the values with indeterminate takes assigned to the lost ones, earliest deadline
    /// first.
    fn assign(&self, due: &[Deadline], empty_at: &[u32]) -> Vec<ValueOps> {
        let mut values = self.input.values.to_vec();
        let mut empty_at = empty_at.to_vec();
        empty_at.sort_unstable();
        let mut lost = self.lost_values();
        let mut before = vec![NEVER; values.len()];
        for at in &lost {
            let next = empty_at.partition_point(|find| *find < values[*at as usize].put_ret);
            before[*at as usize] = empty_at.get(next).map_or(NEVER, |find| find + 1);
        }
        for due in due {
            let before = &mut before[due.lost as usize];
            *before = due.before.min(*before);
        }
        lost.sort_by_key(|at| before[*at as usize]);
        for (at, take) in lost.iter().zip(self.takes) {
            let value = &mut values[*at as usize];
            value.take = Some(*take);
            value.take_call = self.input.ops[*take as usize].call;
        }
        values
    }

    /// Checks a relaxation in which every lost value may be removed by the earliest indeterminate
    /// take. A contradiction in the relaxation holds for every assignment.
    fn check_relaxation<R: ContainerFastPath<V>>(&self) -> Result<(), Contradiction> {
        let ops = self.input.ops;
        let mut values = self.input.values.to_vec();
        let first = self.take_invocation(0).unwrap_or(NEVER);
        let mut lost = Vec::new();
        for value in values.iter_mut().filter(|value| value.take.is_none()) {
            value.take_call = first;
            lost.push(value.put);
        }
        let input = ContainerInput {
            values: &values,
            with_order: false,
            ..*self.input
        };
        let Err((kind, mut involved)) = R::decide(&input) else {
            return Ok(());
        };
        if involved.iter().any(|op| lost.binary_search(op).is_ok()) {
            // Omit takes that were invoked after all involved operations completed, because they
            // cannot matter.
            let returns = involved.iter().map(|op| ops[*op as usize].ret);
            let end = returns.filter(|ret| *ret != NEVER).max().unwrap_or(NEVER);
            let takes = self.takes.iter().copied();
            involved.extend(takes.filter(|op| ops[*op as usize].call < end));
        }
        Err((kind, involved))
    }
}
