//! Checks transactions that repeat a value, so that a read does not identify its write.
//!
//! Strict serializability is linearizability of the whole store (Herlihy and Wing, 1990), so the
//! general search decides it. Serializability is the same with all transactions concurrent. Any
//! other level is decided only if it follows from one of these.

use std::borrow::Cow;
use std::ops::Range;

use super::direct::matches_request;
use super::findings::implies;
use crate::budget::Budget;
use crate::eventual::unsupported_op;
use crate::history::{EventKind, History, KeyIndex, MicroFunction, MicroOp, Op, Val, ValueTable};
use crate::level::Level;
use crate::linearizability::{Model, Object, OpSink, ParseOpError, Role, check_linearizability};
use crate::report::{Anomaly, Report, UnsupportedOp, Verdict};

/// A store of lists or registers, whose operations are transactions.
pub(super) struct Store<'a> {
    pub(super) history: &'a History,
    pub(super) is_list_append: bool,
    /// The value of a register before its first write.
    pub(super) initial: Val,
}

/// Pairs of a key and a value, sorted by key. A list has one for each element.
type State = Vec<(Val, Val)>;

fn entries_of(state: &State, key: Val) -> Range<usize> {
    let start = state.partition_point(|(other, _)| *other < key);
    let end = state.partition_point(|(other, _)| *other <= key);
    start..end
}

impl Store<'_> {
    /// Checks the history at `level`. `repetition` describes the first repeated write.
    ///
    /// # Errors
    ///
    /// Fails if a response does not match its request.
    pub(super) fn check(
        &self,
        level: Level,
        repetition: &UnsupportedOp,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        self.validate_responses()?;
        let mut history = self.history.clone();
        history.keys = KeyIndex::default();
        for op in &mut history.ops {
            op.key = Val::NULL;
        }

        let mut report = check_linearizability(self, &history, budget, false)?;
        let mut searched_level = Level::StrictSerializable;
        if !history.has_real_time_order() {
            searched_level = Level::Serializable;
        } else if report.verdict() == Verdict::Invalid && !implies(level, searched_level) {
            searched_level = Level::Serializable;
            make_concurrent(&mut history);
            report = Report {
                coverage: report.coverage,
                ..check_linearizability(self, &history, budget, false)?
            };
        }

        let is_conclusive = match report.verdict() {
            Verdict::Valid => implies(searched_level, level),
            Verdict::Invalid => implies(level, searched_level),
            Verdict::Unknown => true,
        };
        if !is_conclusive {
            report.violations.clear();
            report.violation_count = 0;
            report.unknown_reason = Some(format!(
                "Could not determine whether the history satisfies {}: {repetition}. Write unique \
                 values, or check serializability.",
                level.as_str()
            ));
        }
        for violation in &mut report.violations {
            self.add_writers(violation);
        }
        report.level = level;
        report.valid_summary = Some(format!("The history satisfies {}.", level.as_str()));
        Ok(report)
    }

    /// Adds the latest writer of each value that the blamed transaction read to the witness.
    fn add_writers(&self, violation: &mut Anomaly<u32>) {
        let Some(blamed_op) = violation.blamed_op else {
            return;
        };
        let values = &self.history.values;
        let reader = &self.history.ops[blamed_op as usize];
        let mut reads = Vec::new();
        values.read_micro_ops(reader.response, &mut reads);
        reads.retain(MicroOp::is_read);

        let mut request = Vec::new();
        for read in reads {
            let write = MicroOp {
                function: MicroFunction::Write,
                ..read
            };
            let writer = self.history.ops.iter().rposition(|op| {
                values.read_micro_ops(op.argument, &mut request);
                op.call < reader.ret && request.contains(&write)
            });
            violation.witness.extend(writer.map(|index| index as u32));
        }
        violation.witness.sort_unstable();
        violation.witness.dedup();
    }

    fn validate_responses(&self) -> Result<(), UnsupportedOp> {
        let values = &self.history.values;
        let mut request = Vec::new();
        let mut response = Vec::new();
        for op in self
            .history
            .ops
            .iter()
            .filter(|op| op.outcome == EventKind::Ok)
        {
            values.read_micro_ops(op.argument, &mut request);
            let is_well_formed = values.read_micro_ops(op.response, &mut response).is_some();
            if !is_well_formed || !matches_request(&response, &request) {
                let message = format!(
                    "a response must repeat the micro-operations of its request, got {}",
                    values.display(op.response)
                );
                return Err(unsupported_op(op, &message));
            }
        }
        Ok(())
    }

    fn is_legal_read(&self, state: &State, read: &MicroOp) -> bool {
        let mut items = state[entries_of(state, read.key)]
            .iter()
            .map(|(_, value)| value);
        if self.is_list_append {
            let result = self.history.values.collection_items(read.value);
            result.is_some_and(|result| items.eq(result))
        } else {
            read.value == items.next().copied().unwrap_or(self.initial)
        }
    }
}

/// Moves all completions behind the last invocation.
fn make_concurrent(history: &mut History) {
    let last_call = history.ops.last().map_or(0, |op| op.call);
    for op in &mut history.ops {
        op.ret = op.ret.saturating_add(last_call);
    }
}

impl Model for Store<'_> {
    type Op = Vec<MicroOp>;
    type State = State;
    type Next = Option<State>;

    fn initial(&self) -> State {
        State::new()
    }

    fn step(&self, state: &State, transaction: &Vec<MicroOp>) -> Option<State> {
        let mut next = Cow::Borrowed(state);
        for op in transaction {
            let entries = entries_of(&next, op.key);
            match op.function {
                MicroFunction::Read if self.is_legal_read(&next, op) => {}
                MicroFunction::Read => return None,
                MicroFunction::Write => {
                    next.to_mut().splice(entries, [(op.key, op.value)]);
                }
                MicroFunction::Append => next.to_mut().insert(entries.end, (op.key, op.value)),
            }
        }
        Some(next.into_owned())
    }

    fn role(&self, transaction: &Vec<MicroOp>) -> Role {
        if transaction.iter().all(MicroOp::is_read) {
            Role::Observer
        } else {
            Role::Update
        }
    }
}

impl Object for Store<'_> {
    type Model = Self;

    const HAS_MANY_STATES: bool = true;

    fn type_name(&self) -> &'static str {
        "store"
    }

    fn model(&self) -> &Self {
        self
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, Vec<MicroOp>>,
    ) -> Result<(), ParseOpError> {
        let mut transaction = Vec::new();
        if recorded.outcome == EventKind::Ok {
            history
                .values
                .read_micro_ops(recorded.response, &mut transaction);
        } else {
            history
                .values
                .read_micro_ops(recorded.argument, &mut transaction);
            transaction.retain(|op| !op.is_read());
        }

        if transaction.iter().any(MicroOp::is_read) {
            sink.mark_as_observation();
        }
        sink.push_by_outcome(transaction);
        Ok(())
    }

    fn describe_op(&self, transaction: &Vec<MicroOp>, values: &ValueTable) -> String {
        let describe = |op: &MicroOp| {
            format!(
                "{} {} {}",
                op.function.as_str(),
                values.display(op.key),
                values.display(op.value)
            )
        };
        let steps: Vec<String> = transaction.iter().map(describe).collect();
        format!("ran [{}]", steps.join(", "))
    }
}
