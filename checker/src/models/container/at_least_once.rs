//! Jepsen's `total-queue` check: a queue loses nothing and invents nothing. It may reorder values,
//! and deliver them more than once.

use rustc_hash::FxHashMap;

use crate::eventual::{new_violation, unknown_function, unsupported_op};
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, Val};
use crate::interface::{Function, Interface};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Observations, Report, UnsupportedOp};

/// The operations on one value.
#[derive(Default)]
struct Tally {
    /// The invocation position of the first enqueue that did not fail.
    first_attempt: Option<u32>,
    dequeues: usize,
    acknowledged: usize,
}

/// The operations of a history. Each is identified by its index.
#[derive(Default)]
struct Queue {
    tallies: FxHashMap<Val, Tally>,
    acknowledged: Vec<u32>,
    /// Each value that was removed, with the operation that returned it.
    removed: Vec<(u32, Val)>,
    /// The last removal that completed, if it found the queue empty or emptied it.
    drain: Option<u32>,
    /// The number of values that indeterminate operations may have removed.
    unknown_removals: usize,
}

/// Checks the history of one queue, in `O(n)` for n values.
///
/// A value counts as lost only if the queue was drained after its enqueue. Otherwise it may still
/// be queued, and the verdict is unknown.
///
/// # Errors
///
/// Fails if the history contains a function other than `enqueue`, `dequeue` and `drain`.
pub(crate) fn check(history: &History) -> Result<Report, UnsupportedOp> {
    let mut queue = Queue::default();
    for (index, op) in (0..).zip(&history.ops) {
        queue.push(history, index, op)?;
    }

    let unexpected = queue.find_unexpected(history);
    let missing = queue.find_missing(history);
    let lost = queue.find_lost(history, &missing);

    let duplicates: usize = queue
        .tallies
        .values()
        .map(|tally| tally.dequeues.saturating_sub(tally.acknowledged.max(1)))
        .sum();
    let unknown_reason = if !missing.is_empty() {
        Some(describe_missing(missing.len()))
    } else if queue.removed.is_empty() {
        Some("Nothing was checked: no value was dequeued.".to_owned())
    } else {
        None
    };
    let has_enqueue = queue
        .tallies
        .values()
        .any(|tally| tally.first_attempt.is_some());
    let observations = Observations::new(history, queue.removed.len() as u64, has_enqueue);
    Ok(Report {
        noun: "queue",
        object_count: 1,
        checked_ops: history.ops.len(),
        observations: Some(observations),
        unknown_reason,
        valid_summary: Some(format!(
            "Every acknowledged value was dequeued ({}, {}).",
            pluralize(queue.acknowledged.len(), "value"),
            pluralize(duplicates, "duplicate")
        )),
        stats: [("duplicates", duplicates.into())].into(),
        ..Report::from_violations(lost.chain(unexpected))
    })
}

/// Explains why `count` values that were never dequeued leave the verdict unknown.
fn describe_missing(count: usize) -> String {
    let subject = if count == 1 {
        "1 value was".to_owned()
    } else {
        format!("{count} values were")
    };
    format!(
        "{subject} never dequeued, but may still be queued or have been removed by an \
         indeterminate operation. End the test with a drain."
    )
}

impl Queue {
    fn push(&mut self, history: &History, index: u32, op: &Op) -> Result<(), UnsupportedOp> {
        let Some(function) = history.function(Interface::Container, op) else {
            return Err(unknown_function(Interface::Container, history, op));
        };
        let returned = match (function, op.outcome) {
            (Function::Add | Function::Drain, EventKind::Fail) => return Ok(()),
            (Function::Add, _) if op.returned_false() => return Ok(()),
            (Function::Add, outcome) => {
                let tally = self.tallies.entry(op.argument).or_default();
                tally.first_attempt.get_or_insert(op.call);
                if outcome == EventKind::Ok {
                    tally.acknowledged += 1;
                    self.acknowledged.push(index);
                }
                return Ok(());
            }
            (Function::Take | Function::Drain, EventKind::Info) => {
                let count = if function == Function::Drain {
                    usize::MAX
                } else {
                    1
                };
                self.unknown_removals = self.unknown_removals.saturating_add(count);
                return Ok(());
            }
            (Function::Take, _) if history.origin(index).is_unavailable => return Ok(()),
            // Jepsen's clients report an empty queue as a failed dequeue.
            (Function::Take, outcome) if outcome == EventKind::Fail || op.response == Val::NULL => {
                &[]
            }
            (Function::Take, _) => std::slice::from_ref(&op.response),
            (Function::Drain, _) => history
                .values
                .collection_items(op.response)
                .ok_or_else(|| unsupported_op(op, "a drain must return a list"))?,
            _ => {
                let message = "at-least-once supports only enqueue, dequeue and drain";
                return Err(unsupported_op(op, message));
            }
        };

        let is_drained = function == Function::Drain || returned.is_empty();
        self.drain = is_drained.then_some(index);
        for value in returned {
            self.tallies.entry(*value).or_default().dequeues += 1;
            self.removed.push((index, *value));
        }
        Ok(())
    }

    fn find_unexpected(&self, history: &History) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        for (op, value) in &self.removed {
            let end = history.ops[*op as usize].ret;
            let first_attempt = self.tallies[value].first_attempt;
            if first_attempt.is_none_or(|start| start > end) {
                violations.push_with(|| {
                    let action = format!("dequeued {}", history.values.display(*value));
                    let clause = history.describe(*op, &action);
                    let summary =
                        format!("{clause}, but no enqueue of it had started, or all failed.");
                    new_violation(AnomalyKind::UnexpectedValue, summary, [*op])
                });
            }
        }
        violations
    }

    /// Returns the acknowledged enqueues that no dequeue accounts for.
    fn find_missing(&mut self, history: &History) -> Vec<u32> {
        // Of equal values, the one that was acknowledged last may still be queued.
        self.acknowledged
            .sort_by_key(|&enqueue| history.ops[enqueue as usize].ret);

        let mut enqueue_counts = FxHashMap::<Val, usize>::default();
        let mut missing = Vec::new();
        for &enqueue in &self.acknowledged {
            let value = history.ops[enqueue as usize].argument;
            let count = enqueue_counts.entry(value).or_default();
            *count += 1;
            if *count > self.tallies[&value].dequeues {
                missing.push(enqueue);
            }
        }
        missing
    }

    /// Reports the `missing` enqueues that completed before the drain started, unless
    /// indeterminate removals can explain all of them.
    fn find_lost(&self, history: &History, missing: &[u32]) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        let Some(drain) = self.drain else {
            return violations;
        };

        let drain_call = history.ops[drain as usize].call;
        let lost: Vec<u32> = missing
            .iter()
            .copied()
            .filter(|&enqueue| history.ops[enqueue as usize].ret < drain_call)
            .collect();
        if lost.len() > self.unknown_removals {
            for enqueue in lost {
                violations.push_with(|| self.lost_value(history, enqueue, drain));
            }
        }
        violations
    }

    fn lost_value(&self, history: &History, enqueue: u32, drain: u32) -> Anomaly<u32> {
        let value = history.ops[enqueue as usize].argument;
        let action = format!("enqueued {}", history.values.display(value));
        let caveat = match self.unknown_removals {
            0 => String::new(),
            count => format!(
                " More values are missing than {} can explain.",
                pluralize(count, "indeterminate dequeue")
            ),
        };
        let summary = format!(
            "{}, but it had not been dequeued when {} found the queue empty.{caveat}",
            history.describe(enqueue, &action),
            history.op_label(drain)
        );

        let mut witness: Vec<u32> = self
            .acknowledged
            .iter()
            .copied()
            .filter(|&op| history.ops[op as usize].argument == value)
            .collect();
        witness.push(drain);
        witness.sort_unstable();
        Anomaly {
            witness,
            ..new_violation(AnomalyKind::LostValue, summary, [enqueue, drain])
        }
    }
}
