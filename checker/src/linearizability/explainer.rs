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
        let process = self
            .history
            .processes
            .get(self.history_op(op).process as usize);
        let process = process.map(|process| self.format_value(*process));
        format!("process {}", process.unwrap_or_default())
    }

    /// Describes an operation and its result, such as `op 7 read 5 on n1`.
    #[must_use]
    pub fn describe(&self, op: u32) -> String {
        let (timed, number) = (self.op(op), self.part.op_indices[op as usize]);
        let clause = self
            .history
            .describe(number, &(self.describe_op)(&timed.op));
        match timed.is_indeterminate() {
            true => format!("{clause} (indeterminate)"),
            false => clause,
        }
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
        let ops = self.sorted_by_call(ops).into_iter();
        let ops = ops.filter(|op| !except.contains(op));
        ops.map(|op| format!("{}.", self.describe_capitalized(op)).into())
            .collect()
    }

    /// Returns the operations in invocation order, without duplicates.
    pub(crate) fn sorted_by_call(&self, ops: &[u32]) -> Vec<u32> {
        let mut ops = ops.to_vec();
        ops.sort_unstable_by_key(|op| (self.op(*op).call, *op));
        ops.dedup();
        ops
    }

    /// Creates a step whose `text` states that `first` completed before `second` started.
    #[must_use]
    pub fn real_time_step(&self, first: u32, second: u32, text: String) -> Step<u32> {
        let [from, to] = [first, second].map(|op| self.part.op_indices[op as usize]);
        let relation = Relation::RealTime;
        Step {
            text,
            edge: Some(Edge { from, relation, to }),
        }
    }

    /// States the real-time order of two operations, such as `Op 5 completed before op 7 started.`
    #[must_use]
    pub fn describe_order(&self, first: u32, second: u32) -> Step<u32> {
        let (earlier, later) = (capitalize(&self.op_label(first)), self.op_label(second));
        let text = format!("{earlier} completed before {later} started.");
        self.real_time_step(first, second, text)
    }

    /// Describes `first` and states that it precedes `second`, such as `Op 5 wrote 1 and completed
    /// before op 7 started.`
    #[must_use]
    pub fn describe_with_order(&self, first: u32, second: u32) -> Step<u32> {
        let (earlier, later) = (self.describe_capitalized(first), self.op_label(second));
        let text = format!("{earlier} and completed before {later} started.");
        self.real_time_step(first, second, text)
    }

    /// Describes operations in invocation order, noting each one that completed before the next
    /// started.
    pub(crate) fn describe_sequence(&self, ops: &[u32]) -> Vec<Step<u32>> {
        let ops = self.sorted_by_call(ops);
        let sentence = |(at, op): (usize, &u32)| match ops.get(at + 1) {
            Some(next) if self.op(*op).precedes(self.op(*next)) => {
                self.describe_with_order(*op, *next)
            }
            _ => format!("{}.", self.describe_capitalized(*op)).into(),
        };
        ops.iter().enumerate().map(sentence).collect()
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

/// Converts the first character of a string to uppercase.
pub(crate) fn capitalize(sentence: &str) -> String {
    let mut letters = sentence.chars();
    letters.next().map_or_else(String::new, |first| {
        first.to_uppercase().chain(letters).collect()
    })
}
