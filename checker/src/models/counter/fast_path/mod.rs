//! The fast path for counters. It bounds each read by the adds that must have taken effect and
//! those that may have.
//!
//! A read returns at least the sum of the adds that completed before its invocation, and at most
//! the sum of those invoked before its completion. If there are no negative adds, it also returns
//! at least the result of an earlier read plus the adds in between. (Jepsen's counter checker
//! considers only single reads.) These conditions are necessary, and checking them takes
//! `O(n log n)` time for n operations.
//!
//! The conditions are sufficient if all adds are equal. The general problem is NP-complete even for
//! small numbers, by reduction from 3-PARTITION (Garey and Johnson, *Computers and intractability*,
//! 1979). Sequential reads of B, 2B, 3B, ... while all adds are pending are linearizable only if
//! the adds can be partitioned into sets that each sum to B. Counters with unequal or negative adds
//! therefore fall back to the search.

mod monotonicity;
mod order;
#[cfg(test)]
mod tests;

use crate::history::TimedOp;
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::counter::spec::CounterOp;
use crate::report::AnomalyKind;

type Op = TimedOp<CounterOp>;

/// Checks a counter history, which must be sorted by invocation. Returns `None` if all bounds hold
/// but that is not conclusive, because the adds are unequal or negative.
#[must_use]
pub(crate) fn check(ops: &[Op], with_order: bool) -> Option<FastPathResult<CounterOp>> {
    let events = sorted_events(ops);
    let out_of_bounds = ReadBoundsIter::new(ops, &events).find_map(|read| read.find_violation(ops));
    let is_negative_add = |op: &Op| matches!(op.op, CounterOp::Add(number) if number < 0);
    let is_grow_only = !ops.iter().any(is_negative_add);
    let witness = out_of_bounds.or_else(|| {
        if is_grow_only {
            monotonicity::find_violation(ops, &events)
        } else {
            None
        }
    });
    if let Some(witness) = witness {
        return Some(FastPathResult::NotLinearizable(witness));
    }
    order::linearize(ops, with_order).map(FastPathResult::Linearizable)
}

/// An invocation or a completion.
#[derive(Debug, Clone, Copy)]
struct Event {
    position: u32,
    op: u32,
    is_return: bool,
}

fn sorted_events(ops: &[Op]) -> Vec<Event> {
    let mut events = Vec::with_capacity(2 * ops.len());
    for (op, timed) in (0..).zip(ops) {
        let call = Event {
            position: timed.call,
            op,
            is_return: false,
        };
        events.push(call);
        if !timed.is_indeterminate() {
            events.push(Event {
                position: timed.ret,
                op,
                is_return: true,
            });
        }
    }
    events.sort_unstable_by_key(|event| event.position);
    events
}

/// A completed read and the sums that bound its result.
#[derive(Debug, Clone, Copy)]
struct ReadBounds {
    op: u32,
    value: i128,
    /// The sums of the positive and the negative adds that completed before the read was invoked.
    definite: [i128; 2],
    /// The sums of the positive and the negative adds that were invoked before the read completed.
    possible: [i128; 2],
}

/// An iterator over the bounds of completed reads, in completion order.
struct ReadBoundsIter<'a> {
    ops: &'a [Op],
    events: std::slice::Iter<'a, Event>,
    /// The sums of the positive and the negative adds completed so far.
    completed: [i128; 2],
    /// The sums of the positive and the negative adds invoked so far.
    invoked: [i128; 2],
    /// For each pending read, by operation index, the value of `completed` when it was invoked.
    completed_at_call: rustc_hash::FxHashMap<u32, [i128; 2]>,
}

impl<'a> ReadBoundsIter<'a> {
    fn new(ops: &'a [Op], events: &'a [Event]) -> Self {
        Self {
            ops,
            events: events.iter(),
            completed: [0; 2],
            invoked: [0; 2],
            completed_at_call: rustc_hash::FxHashMap::default(),
        }
    }
}

impl Iterator for ReadBoundsIter<'_> {
    type Item = ReadBounds;

    fn next(&mut self) -> Option<ReadBounds> {
        for event in self.events.by_ref() {
            match (self.ops[event.op as usize].op, event.is_return) {
                (CounterOp::Add(number), is_return) => {
                    let sums = if is_return {
                        &mut self.completed
                    } else {
                        &mut self.invoked
                    };
                    sums[usize::from(number < 0)] += i128::from(number);
                }
                (CounterOp::Read(_), false) => {
                    self.completed_at_call.insert(event.op, self.completed);
                }
                (CounterOp::Read(found), true) => {
                    let definite = self.completed_at_call.remove(&event.op);
                    return Some(ReadBounds {
                        op: event.op,
                        value: found.into(),
                        definite: definite.expect("a read is called before it returns"),
                        possible: self.invoked,
                    });
                }
            }
        }
        None
    }
}

impl ReadBounds {
    fn find_violation(&self, ops: &[Op]) -> Option<Witness<CounterOp>> {
        let lower = self.definite[0] + self.possible[1];
        let upper = self.possible[0] + self.definite[1];
        let read = &ops[self.op as usize];
        let kind = match self.value {
            found if found < lower => AnomalyKind::MissedAdd,
            found if found > upper => AnomalyKind::PhantomAdd,
            _ => return None,
        };
        // If the result is too low, the witness needs the completed positive adds and all negative
        // adds that may have taken effect. If it is too high, the signs are swapped.
        let is_relevant = |add: &Op| match add.op {
            CounterOp::Add(number) if (number > 0) == (kind == AnomalyKind::MissedAdd) => {
                add.precedes(read)
            }
            CounterOp::Add(_) => add.call < read.ret,
            CounterOp::Read(_) => false,
        };
        let mut subhistory: Vec<Op> = ops.iter().filter(|op| is_relevant(op)).copied().collect();
        subhistory.push(*read);
        subhistory.sort_unstable_by_key(|timed| timed.call);
        Some(Witness {
            kind,
            ops: vec![self.op],
            subhistory,
        })
    }
}
