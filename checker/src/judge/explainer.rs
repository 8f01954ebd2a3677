//! Sentences about the operations of a history.

use super::parts::Part;
use crate::recorded::{History, Recorded, Val, Values};
use crate::timed::Timed;

/// Describes the operations of one object, which are numbered from 0.
pub struct Explainer<'a, O> {
    history: &'a History,
    part: &'a Part<O>,
    /// Describes what an operation did, as the predicate of a sentence.
    did: Box<dyn Fn(&O) -> String + 'a>,
}

impl<'a, O> Explainer<'a, O> {
    pub(super) fn new(
        history: &'a History,
        part: &'a Part<O>,
        did: impl Fn(&O) -> String + 'a,
    ) -> Self {
        Self {
            history,
            part,
            did: Box::new(did),
        }
    }

    /// The interned values of the history.
    #[must_use]
    pub fn values(&self) -> &'a Values {
        &self.history.values
    }

    /// A value as JSON.
    #[must_use]
    pub fn show(&self, value: Val) -> String {
        self.history.values.show(value)
    }

    /// The operation with this number.
    #[must_use]
    pub fn op(&self, op: u32) -> &'a Timed<O> {
        &self.part.ops[op as usize]
    }

    /// All operations of the object.
    #[must_use]
    pub fn ops(&self) -> &'a [Timed<O>] {
        &self.part.ops
    }

    pub(super) fn recorded(&self, op: u32) -> &'a Recorded {
        &self.history.ops[self.part.numbers[op as usize] as usize]
    }

    /// `op 7`.
    #[must_use]
    pub fn name(&self, op: u32) -> String {
        self.history.cite(self.part.numbers[op as usize])
    }

    /// `process 3`, for anomalies that are about a process.
    pub(super) fn process(&self, op: u32) -> String {
        let process = self
            .history
            .processes
            .get(self.recorded(op).process as usize);
        let process = process.map(|process| self.show(*process));
        format!("process {}", process.unwrap_or_default())
    }

    /// `op 7 read 5 on n1`.
    #[must_use]
    pub fn describe(&self, op: u32) -> String {
        let (timed, number) = (self.op(op), self.part.numbers[op as usize]);
        let clause = self.history.describe(number, &(self.did)(&timed.op));
        match timed.is_indeterminate() {
            true => format!("{clause} (indeterminate)"),
            false => clause,
        }
    }

    /// `op 7 read 5 and op 9 read 6`.
    pub(super) fn describe_all(&self, ops: &[u32]) -> String {
        let clauses: Vec<String> = ops.iter().map(|op| self.describe(*op)).collect();
        crate::words::listed(&clauses)
    }

    /// `Op 7 read 5 on n1`.
    #[must_use]
    pub fn sentence(&self, op: u32) -> String {
        capital(&self.describe(op))
    }

    /// Returns a sentence for each operation except the given ones, in the order of invocation.
    pub(super) fn sentences(&self, ops: &[u32], except: &[u32]) -> Vec<String> {
        let ops = self.by_call(ops).into_iter();
        let ops = ops.filter(|op| !except.contains(op));
        ops.map(|op| format!("{}.", self.sentence(op))).collect()
    }

    /// Returns the distinct operations in the order of invocation.
    pub(super) fn by_call(&self, ops: &[u32]) -> Vec<u32> {
        let mut ops = ops.to_vec();
        ops.sort_unstable_by_key(|op| (self.op(*op).call, *op));
        ops.dedup();
        ops
    }

    /// `Op 5 completed before op 7 started.`
    #[must_use]
    pub fn before(&self, first: u32, second: u32) -> String {
        let (first, second) = (capital(&self.name(first)), self.name(second));
        format!("{first} completed before {second} started.")
    }

    /// `Op 5 wrote 1 and completed before op 7 started.`
    #[must_use]
    pub fn did_before(&self, first: u32, second: u32) -> String {
        let (first, second) = (self.sentence(first), self.name(second));
        format!("{first} and completed before {second} started.")
    }

    /// Describes operations in the order of invocation, and notes which precede the next one.
    pub(super) fn sequence(&self, ops: &[u32]) -> Vec<String> {
        let ops = self.by_call(ops);
        let sentence = |(at, op): (usize, &u32)| match ops.get(at + 1) {
            Some(next) if self.op(*op).precedes(self.op(*next)) => self.did_before(*op, *next),
            _ => format!("{}.", self.sentence(*op)),
        };
        ops.iter().enumerate().map(sentence).collect()
    }

    /// States that these operations contradict each other.
    #[must_use]
    pub fn together(&self, ops: &[u32]) -> String {
        let all = self.describe_all(ops);
        match ops {
            [_] => format!("{all}, which is impossible."),
            _ => format!("{all}, but these results contradict each other."),
        }
    }
}

/// Capitalizes a sentence.
pub(super) fn capital(sentence: &str) -> String {
    let mut letters = sentence.chars();
    letters.next().map_or_else(String::new, |first| {
        first.to_uppercase().chain(letters).collect()
    })
}
