//! Helpers that describe operations in the explanation of a violation.

use super::subhistory::Subhistory;
use crate::history::{History, Op, TimedOp, Val, ValueTable};
use crate::report::{Edge, Relation, Step};

/// The summary of an anomaly and the steps of the reasoning. The summary follows the anomaly's
/// label, so it starts in lowercase. Edges identify operations by their index in the history.
pub type Explanation = (String, Vec<Step<u32>>);

/// Describes the operations on one object. Methods identify an operation by its zero-based index
/// among those operations.
pub struct Explainer<'a, O> {
    history: &'a History,
    part: &'a Subhistory<O>,
    /// Describes an operation as a past-tense verb phrase, such as `read 5`.
    describe_op: Box<dyn Fn(&O) -> String + 'a>,
}

impl<'a, O> Explainer<'a, O> {
    /// Creates an explainer for `part`, the subhistory of one object in `history`.
    pub(super) fn new(
        history: &'a History,
        part: &'a Subhistory<O>,
        describe_op: impl Fn(&O) -> String + 'a,
    ) -> Self {
        Self {
            history,
            part,
            describe_op: Box::new(describe_op),
        }
    }

    /// Returns the interned values of the history.
    #[must_use]
    pub fn values(&self) -> &'a ValueTable {
        &self.history.values
    }

    /// Formats a value as JSON.
    #[must_use]
    pub fn format_value(&self, value: Val) -> String {
        self.history.values.display(value)
    }

    /// Returns the operation at index `op`.
    #[must_use]
    pub fn op(&self, op: u32) -> &'a TimedOp<O> {
        &self.part.ops[op as usize]
    }

    /// Returns all operations on the object.
    #[must_use]
    pub fn ops(&self) -> &'a [TimedOp<O>] {
        &self.part.ops
    }

    /// Returns the history entry that the operation was parsed from.
    pub(super) fn history_op(&self, op: u32) -> &'a Op {
        &self.history.ops[self.part.op_indices[op as usize] as usize]
    }

    /// Returns the name by which messages refer to an operation, such as `op 7`.
    #[must_use]
    pub fn op_label(&self, op: u32) -> String {
        self.history.op_label(self.part.op_indices[op as usize])
    }

    /// Returns the name of the process that invoked an operation, such as `process 3`.
    pub(crate) fn process_name(&self, op: u32) -> String {
        let process = self.history.processes[self.history_op(op).process as usize];
        format!("process {}", self.format_value(process))
    }

    /// Describes an operation and its result, such as `op 7 read 5 on n1`.
    #[must_use]
    pub fn describe(&self, op: u32) -> String {
        let timed = self.op(op);
        let history_index = self.part.op_indices[op as usize];
        let action = (self.describe_op)(&timed.op);
        let mut clause = self.history.describe(history_index, &action);
        if timed.is_indeterminate() {
            clause += " (indeterminate)";
        }
        clause
    }

    /// Describes several operations as a list, such as `op 7 read 5 and op 9 read 6`.
    pub(crate) fn describe_all(&self, ops: &[u32]) -> String {
        let clauses: Vec<String> = ops.iter().map(|op| self.describe(*op)).collect();
        crate::formatting::format_list(&clauses)
    }

    /// Describes an operation for the start of a sentence, such as `Op 7 read 5 on n1`.
    #[must_use]
    pub fn describe_capitalized(&self, op: u32) -> String {
        capitalize(&self.describe(op))
    }

    /// Returns one sentence for each operation that is not in `except`, in invocation order.
    pub(crate) fn describe_each(&self, ops: &[u32], except: &[u32]) -> Vec<Step<u32>> {
        let mut steps = Vec::new();
        for op in self.sorted_by_call(ops) {
            if !except.contains(&op) {
                steps.push(self.describe_as_step(op));
            }
        }
        steps
    }

    /// Describes an operation in a sentence of its own.
    fn describe_as_step(&self, op: u32) -> Step<u32> {
        format!("{}.", self.describe_capitalized(op)).into()
    }

    /// Returns the operations in invocation order, without duplicates.
    pub(crate) fn sorted_by_call(&self, ops: &[u32]) -> Vec<u32> {
        sort_and_dedup(ops, &|op| self.op(op).call)
    }

    /// Creates a step whose `text` states that `first` completed before `second` started.
    #[must_use]
    pub fn real_time_step(&self, first: u32, second: u32, text: String) -> Step<u32> {
        let edge = Edge {
            from: self.part.op_indices[first as usize],
            relation: Relation::RealTime,
            to: self.part.op_indices[second as usize],
        };
        Step {
            text,
            edge: Some(edge),
        }
    }

    /// States the real-time order of two operations, such as `Op 5 completed before op 7 started.`
    #[must_use]
    pub fn describe_order(&self, first: u32, second: u32) -> Step<u32> {
        let earlier = capitalize(&self.op_label(first));
        let later = self.op_label(second);
        let text = format!("{earlier} completed before {later} started.");
        self.real_time_step(first, second, text)
    }

    /// Describes `first` and states that it precedes `second`, such as `Op 5 wrote 1 and completed
    /// before op 7 started.`
    #[must_use]
    pub fn describe_with_order(&self, first: u32, second: u32) -> Step<u32> {
        let earlier = self.describe_capitalized(first);
        let later = self.op_label(second);
        let text = format!("{earlier} and completed before {later} started.");
        self.real_time_step(first, second, text)
    }

    /// Describes operations in invocation order, noting each one that completed before the next
    /// started.
    pub(crate) fn describe_sequence(&self, ops: &[u32]) -> Vec<Step<u32>> {
        let ops = self.sorted_by_call(ops);
        let mut steps = Vec::with_capacity(ops.len());
        for (index, &op) in ops.iter().enumerate() {
            let step = match ops.get(index + 1) {
                Some(&next) if self.op(op).precedes(self.op(next)) => {
                    self.describe_with_order(op, next)
                }
                _ => self.describe_as_step(op),
            };
            steps.push(step);
        }
        steps
    }

    /// States that these operations contradict each other.
    #[must_use]
    pub fn describe_conflict(&self, ops: &[u32]) -> String {
        let all = self.describe_all(ops);
        match ops {
            [_] => format!("{all}, which is impossible."),
            _ => format!("{all}, but these results contradict each other."),
        }
    }
}

/// Returns the distinct `ops` in the order of their `position`. Takes a trait object, so that the
/// sort is not compiled for each model.
fn sort_and_dedup(ops: &[u32], position: &dyn Fn(u32) -> u32) -> Vec<u32> {
    let mut ops = ops.to_vec();
    ops.sort_unstable_by_key(|&op| (position(op), op));
    ops.dedup();
    ops
}

/// Converts the first character of a string to uppercase.
pub(crate) fn capitalize(sentence: &str) -> String {
    let mut letters = sentence.chars();
    match letters.next() {
        Some(first) => first.to_uppercase().chain(letters).collect(),
        None => String::new(),
    }
}
