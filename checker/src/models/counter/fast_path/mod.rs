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

use rustc_hash::FxHashMap;

use super::Totals;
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
    if let Some(witness) = find_read_out_of_bounds(ops, &events) {
        return Some(FastPathResult::NotLinearizable(witness));
    }

    let is_negative_add = |timed: &Op| matches!(timed.op, CounterOp::Add(number) if number < 0);
    let is_grow_only = !ops.iter().any(is_negative_add);
    if is_grow_only && let Some(witness) = monotonicity::find_violation(ops, &events) {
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
    definite: Totals,
    /// The sums of the positive and the negative adds that were invoked before the read completed.
    possible: Totals,
}

/// Returns a witness for the first read, in completion order, that is outside its bounds.
fn find_read_out_of_bounds(ops: &[Op], events: &[Event]) -> Option<Witness<CounterOp>> {
    let mut invoked_adds = Totals::default();
    let mut completed_adds = Totals::default();
    // For each pending read, by operation index, the completed adds when it was invoked.
    let mut completed_at_call = FxHashMap::default();

    for event in events {
        match ops[event.op as usize].op {
            CounterOp::Add(number) if event.is_return => completed_adds.add(number.into()),
            CounterOp::Add(number) => invoked_adds.add(number.into()),
            CounterOp::Read(value) if event.is_return => {
                let definite = completed_at_call
                    .remove(&event.op)
                    .expect("a read is called before it returns");
                let bounds = ReadBounds {
                    op: event.op,
                    value: value.into(),
                    definite,
                    possible: invoked_adds,
                };
                if let Some(witness) = bounds.find_violation(ops) {
                    return Some(witness);
                }
            }
            CounterOp::Read(_) => {
                completed_at_call.insert(event.op, completed_adds);
            }
        }
    }
    None
}

impl ReadBounds {
    fn find_violation(&self, ops: &[Op]) -> Option<Witness<CounterOp>> {
        let lower = self.definite.increments + self.possible.decrements;
        let upper = self.possible.increments + self.definite.decrements;
        let is_too_low = self.value < lower;
        let kind = if is_too_low {
            AnomalyKind::MissedAdd
        } else if self.value > upper {
            AnomalyKind::PhantomAdd
        } else {
            return None;
        };

        // If the result is too low, the witness needs the completed positive adds and all negative
        // adds that may have taken effect. If it is too high, the signs are swapped.
        let read = &ops[self.op as usize];
        let is_relevant = |add: &Op| match add.op {
            CounterOp::Add(number) if is_too_low && number > 0 => add.precedes(read),
            CounterOp::Add(number) if !is_too_low && number <= 0 => add.precedes(read),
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
