//! Converts the results of fast paths and searches into the violations and undecided objects of a
//! report.

use rustc_hash::FxHashSet;

use super::explainer::Explainer;
use super::is_linearizable::is_linearizable;
use super::minimize::{ObjectWindow, remove_unrelated};
use super::object::{Object, ObjectOp};
use super::subhistory::Subhistory;
use super::window::Window;
use crate::budget::Budget;
use crate::delta_debug::delta_debug;
use crate::history::{History, NEVER, Val};
use crate::linearizability::fast_path::Witness;
use crate::linearizability::model::Model;
use crate::linearizability::search::SearchProgress;
use crate::report::{Anomaly, AnomalyKind, Edge, Relation, Step, UndecidedObject};

/// Builds the report entry for one object that is not linearizable or is undecided.
pub(super) struct EvidenceBuilder<'a, O: Object> {
    object: &'a O,
    history: &'a History,
    part: &'a Subhistory<ObjectOp<O>>,
    explainer: Explainer<'a, ObjectOp<O>>,
}

impl<'a, O: Object> EvidenceBuilder<'a, O> {
    /// Creates a builder for `part`, the subhistory of one object in `history`.
    pub(super) fn new(
        object: &'a O,
        history: &'a History,
        part: &'a Subhistory<ObjectOp<O>>,
    ) -> Self {
        let describe_op = |op: &ObjectOp<O>| object.describe_op(op, &history.values);
        Self {
            object,
            history,
            part,
            explainer: Explainer::new(history, part, describe_op),
        }
    }

    /// Builds a violation from the witness of a fast path or precheck.
    pub(super) fn explain_witness(
        &self,
        witness: &Witness<ObjectOp<O>>,
        budget: &Budget<'_>,
    ) -> Anomaly<u32> {
        let (summary, mut steps) = self.object.explain(&self.explainer, witness);
        if let Some((reader, writer, write_op)) = self.find_failed_writer(witness) {
            if self.history.ops[writer as usize].call < self.explainer.history_op(reader).ret {
                return self.explain_aborted_read(reader, writer, write_op);
            }
            // A failed write that started after the read completed cannot be the source of the
            // value.
            let writer = self.history.op_label(writer);
            let text = format!(
                "The value appears in {writer}, but that operation started later and failed."
            );
            steps = vec![text.into()];
        }
        let mut involved = witness.ops.clone();
        involved.sort_unstable_by_key(|op| self.explainer.op(*op).call);
        involved.dedup();
        let witness_ops = self.witness_ops(witness, &involved, budget);
        Anomaly {
            steps,
            ops: self.history_indices(&involved),
            witness: self.history_indices(&witness_ops),
            ..Anomaly::new(witness.kind, summary)
        }
        .with_object(self.part.key, self.part.element, self.history)
    }

    /// Returns operations that are not linearizable on their own, as indices into `self.part.ops`.
    fn witness_ops(
        &self,
        witness: &Witness<ObjectOp<O>>,
        involved: &[u32],
        budget: &Budget<'_>,
    ) -> Vec<u32> {
        let ops = &self.part.ops;
        let whole = Window {
            op_indices: (0..ops.len() as u32).collect(),
            timed_ops: ops.clone(),
            start_states: Vec::new(),
        };
        let check_window = |window: &ObjectWindow<O>| {
            budget.run_trial(|budget| is_linearizable(self.object, &window.timed_ops, budget))
        };
        let mut calls: Vec<u32> = witness.subhistory.iter().map(|timed| timed.call).collect();
        calls.sort_unstable();
        let subset = whole.filter(|at| calls.binary_search(&ops[at].call).is_ok());
        // A fast path may build its witness from weakened operations, such as a log read with some
        // values left out. If the recorded versions of those operations are linearizable, minimize
        // the whole history instead.
        if check_window(&subset) == Some(true) {
            return delta_debug(whole.op_indices.clone(), budget, |kept| {
                check_window(&whole.filter(|at| kept.binary_search(&(at as u32)).is_ok()))
                    == Some(false)
            });
        }
        if subset.op_indices.len() < ops.len() {
            return subset.op_indices;
        }
        // Some fast paths return the whole history as their witness, so shrink it.
        remove_unrelated(self.object, &whole, involved, budget, |window| {
            check_window(window) == Some(false)
        })
        .op_indices
    }

    /// Detects a read of a value that only failed operations wrote. Returns the index of the read
    /// in `self.part.ops`, the index of the first such write in the history, and that write as a
    /// model operation.
    fn find_failed_writer(
        &self,
        witness: &Witness<ObjectOp<O>>,
    ) -> Option<(u32, u32, &ObjectOp<O>)> {
        let (AnomalyKind::ThinAirRead | AnomalyKind::UnexpectedValue, [op, ..]) =
            (witness.kind, &witness.ops[..])
        else {
            return None;
        };
        let seen = self.object.read_values(&self.explainer.op(*op).op).iter();
        let mut unwritten: FxHashSet<Val> = seen.copied().collect();
        let written = self.part.ops.iter();
        for value in written.filter_map(|timed| self.object.written_value(&timed.op)) {
            unwritten.remove(&value);
        }
        let wrote = |failed: &&(u32, ObjectOp<O>)| {
            let written = self.object.written_value(&failed.1);
            written.is_some_and(|value| unwritten.contains(&value))
        };
        let (writer, write_op) = self.part.failed.iter().find(wrote)?;
        Some((*op, *writer, write_op))
    }

    /// Builds the violation for an aborted read, which observed a value that a failed operation
    /// wrote.
    fn explain_aborted_read(&self, op: u32, writer: u32, write_op: &ObjectOp<O>) -> Anomaly<u32> {
        let failed = self.history.op_label(writer);
        let description = self.object.describe_op(write_op, &self.history.values);
        let reader = self.part.op_indices[op as usize];
        let edge = Some(Edge {
            from: writer,
            relation: Relation::WriteRead,
            to: reader,
        });
        let text = format!(
            "A failed operation must have no effect. If {failed} may have taken effect, it must be \
             reported as indeterminate (`info`)."
        );
        let mut ops = vec![writer, reader];
        ops.sort_unstable();
        let summary = format!(
            "{}, but that result depends on a failed operation ({failed}, which {description}).",
            self.explainer.describe(op)
        );
        Anomaly {
            steps: vec![Step { text, edge }],
            witness: ops.clone(),
            ops,
            ..Anomaly::new(AnomalyKind::AbortedRead, summary)
        }
        .with_object(self.part.key, self.part.element, self.history)
    }

    /// Builds a violation from a failed search, in which no ordering of `window` can linearize the
    /// operation `stuck`.
    pub(super) fn explain_stuck_op(&self, stuck: u32, window: &ObjectWindow<O>) -> Anomaly<u32> {
        let mut steps = Vec::new();
        let noun = self.object.type_name();
        let count = window.op_indices.len();
        if count > 1 {
            steps.push(format!(
                "No valid ordering of these {count} operations is consistent with real time."
            ));
        }
        if window.start_states.is_empty() {
            let initial = self.object.model().initial();
            let state = self.object.describe_state(&initial, &self.history.values);
            steps.extend(state.map(|held| format!("Initially, the {noun} {held}.")));
        } else if self.object.is_custom() {
            let example = self
                .object
                .describe_state(&window.start_states[0], &self.history.values);
            steps
                .push("This holds for every state that the earlier operations can lead to.".into());
            steps.extend(
                example.map(|held| format!("For example, the {noun} {held} shortly before.")),
            );
        } else if let Some(first) = window.op_indices.first() {
            steps.push(format!(
                "This holds regardless of the {noun}'s state before {}.",
                self.explainer.op_label(*first)
            ));
        }
        let summary = format!(
            "{}, which no ordering of the operations can explain.",
            self.explainer.describe(stuck)
        );
        Anomaly {
            steps: steps.into_iter().map(Step::from).collect(),
            ops: self.history_indices(&[stuck]),
            witness: self.history_indices(&window.op_indices),
            ..Anomaly::new(AnomalyKind::NoOrder, summary)
        }
        .with_object(self.part.key, self.part.element, self.history)
    }

    /// Summarizes the progress of a search that ran out of budget.
    pub(super) fn explain_undecided(&self, stopped: SearchProgress) -> UndecidedObject {
        UndecidedObject {
            key: self.part.key,
            element: self.part.element,
            exhausted: stopped.exhausted,
            linearizable_to_line: self.line_before(stopped.position),
            last_line: self.line_before(NEVER),
            explored_events: stopped.explored_events,
            total_events: stopped.total_events,
            hotspot: stopped.hotspot,
            verified_conditions: self.object.precheck_guarantees(),
        }
    }

    /// Returns the line number of this object's last event before `position`, or 0 if there is
    /// none.
    fn line_before(&self, position: u32) -> u32 {
        let numbers = self.part.op_indices.iter();
        let recorded = numbers.map(|n| &self.history.ops[*n as usize]);
        let lines = recorded.flat_map(|op| {
            let ret = (op.ret < position).then_some(op.ret_line);
            [(op.call < position).then_some(op.call_line), ret]
        });
        lines.flatten().max().unwrap_or(0)
    }

    /// Converts indices into `self.part.ops` to indices into the history.
    fn history_indices(&self, ops: &[u32]) -> Vec<u32> {
        let numbers = ops.iter().map(|op| self.part.op_indices[*op as usize]);
        let mut numbers: Vec<u32> = numbers.collect();
        // A recorded drain expands to several model operations.
        numbers.dedup();
        numbers
    }
}

#[cfg(test)]
mod tests {
    use crate::budget::{Budget, Exhausted};
    use crate::history::read_json_lines;
    use crate::models::{ModelKind, Settings};

    #[test]
    fn undecided_object_reports_linearizable_prefix() {
        let mut lines = String::new();
        for n in 0..2_000 {
            let (f, value) = if n % 4 < 2 {
                ("write", n / 4 % 3)
            } else {
                ("read", n / 4 % 3)
            };
            let kind = if n % 2 == 0 { "invoke" } else { "ok" };
            lines +=
                &format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n");
        }
        let (history, error) = read_json_lines(lines.as_bytes());
        assert_eq!(error, None);
        let report = Budget::DEFAULT.with_step_limit(10_000, |budget| {
            ModelKind::Register.check(&Settings::default(), &history, budget)
        });
        let report = report.expect("a valid register history");
        let [undecided] = &report.undecided[..] else {
            panic!("{report:?}");
        };
        assert_eq!(undecided.exhausted, Exhausted::Steps);
        assert_eq!(
            (undecided.linearizable_to_line, undecided.last_line),
            (1_017, 2_000)
        );
    }
}
