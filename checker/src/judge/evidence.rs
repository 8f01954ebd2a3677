//! The evidence of violations and of undecided objects, as lines of the history and in sentences.

use rustc_hash::FxHashSet;

use super::explainer::Explainer;
use super::is_linearizable::is_linearizable;
use super::minimize::{WindowOf, without_unrelated};
use super::object::{Object, OpOf};
use super::outcome::{Undecided, Violation};
use super::parts::Part;
use super::window::Window;
use crate::delta_debug::delta_debug;
use crate::model::Model;
use crate::recorded::{History, Val};
use crate::rules::{Kind, Witness};
use crate::search::{Budget, Stopped};
use crate::timed::NEVER;

/// Makes evidence of the result of a rule or a search for one object.
pub(super) struct Evidence<'a, O: Object> {
    object: &'a O,
    history: &'a History,
    part: &'a Part<OpOf<O>>,
    explainer: Explainer<'a, OpOf<O>>,
}

impl<'a, O: Object> Evidence<'a, O> {
    pub(super) fn new(object: &'a O, history: &'a History, part: &'a Part<OpOf<O>>) -> Self {
        let did = |op: &OpOf<O>| object.did(op, &history.values);
        Self {
            object,
            history,
            part,
            explainer: Explainer::new(history, part, did),
        }
    }

    /// The violation that a rule found.
    pub(super) fn of_witness(&self, witness: &Witness<OpOf<O>>, budget: &Budget<'_>) -> Violation {
        let (summary, mut steps) = self.object.why(&self.explainer, witness);
        if let Some((reader, writer, did)) = self.failed_source(witness) {
            if self.history.ops[writer as usize].call < self.explainer.recorded(reader).ret {
                return self.aborted_read(reader, writer, did);
            }
            // A failed write that began after the read had ended is not the source of the value.
            let writer = self.history.cite(writer);
            steps = vec![format!(
                "The value appears in {writer}, but that operation started later and failed."
            )];
        }
        let mut concerned = witness.ops.clone();
        concerned.sort_unstable_by_key(|op| self.explainer.op(*op).call);
        concerned.dedup();
        let proof = self.proof(witness, &concerned, budget);
        Violation {
            key: self.part.key,
            element: self.part.element,
            kind: witness.kind.word(),
            summary,
            steps,
            ops: self.numbered(&concerned),
            proof: self.numbered(&proof),
        }
        .labeled(self.history)
    }

    /// Recorded operations that are not linearizable by themselves.
    fn proof(
        &self,
        witness: &Witness<OpOf<O>>,
        concerned: &[u32],
        budget: &Budget<'_>,
    ) -> Vec<u32> {
        let ops = &self.part.ops;
        let whole = Window {
            ops: (0..ops.len() as u32).collect(),
            proof: ops.clone(),
            starts: Vec::new(),
        };
        let fits = |window: &WindowOf<O>| {
            budget.trial(|budget| is_linearizable(self.object, &window.proof, budget))
        };
        let mut calls: Vec<u32> = witness.proof.iter().map(|timed| timed.call).collect();
        calls.sort_unstable();
        let proof = whole.only(|at| calls.binary_search(&ops[at].call).is_ok());
        // A rule may prove a violation with weaker operations than were recorded, such as a log
        // without some of its values. If the recorded operations are linearizable, others are not.
        if fits(&proof) == Some(true) {
            return delta_debug(whole.ops.clone(), budget, |kept| {
                fits(&whole.only(|at| kept.binary_search(&(at as u32)).is_ok())) == Some(false)
            });
        }
        if proof.ops.len() < ops.len() {
            return proof.ops;
        }
        // Some rules need the whole history as proof.
        without_unrelated(self.object, &whole, concerned, budget, |window| {
            fits(window) == Some(false)
        })
        .ops
    }

    /// Returns the reader of a value that only failed operations wrote, and the first of those.
    fn failed_source(&self, witness: &Witness<OpOf<O>>) -> Option<(u32, u32, &OpOf<O>)> {
        let (Kind::ThinAir | Kind::NeverPut, [op, ..]) = (witness.kind, &witness.ops[..]) else {
            return None;
        };
        let seen = self.object.reads(&self.explainer.op(*op).op).iter();
        let mut unwritten: FxHashSet<Val> = seen.copied().collect();
        let written = self.part.ops.iter();
        for value in written.filter_map(|timed| self.object.writes(&timed.op)) {
            unwritten.remove(&value);
        }
        let wrote = |failed: &&(u32, OpOf<O>)| {
            let written = self.object.writes(&failed.1);
            written.is_some_and(|value| unwritten.contains(&value))
        };
        let (writer, did) = self.part.failed.iter().find(wrote)?;
        Some((*op, *writer, did))
    }

    /// An aborted read: the value was written by an operation that failed.
    fn aborted_read(&self, op: u32, writer: u32, did: &OpOf<O>) -> Violation {
        let failed = self.history.cite(writer);
        let did = self.object.did(did, &self.history.values);
        let mut ops = vec![writer, self.part.numbers[op as usize]];
        ops.sort_unstable();
        Violation {
            key: self.part.key,
            element: self.part.element,
            kind: "aborted-read",
            summary: format!(
                "{}, but that result depends on a failed operation ({failed}, which {did}).",
                self.explainer.describe(op)
            ),
            steps: vec![format!(
                "A failed operation must have no effect. If {failed} may have taken effect, it \
                 must be reported as indeterminate (`info`)."
            )],
            proof: ops.clone(),
            ops,
        }
        .labeled(self.history)
    }

    /// The violation that a search found: an operation that fits no order of those in the window.
    pub(super) fn stuck(&self, stuck: u32, window: &WindowOf<O>) -> Violation {
        let mut steps = Vec::new();
        let noun = self.object.noun();
        let count = window.ops.len();
        if count > 1 {
            steps.push(format!(
                "No valid ordering of these {count} operations is consistent with real time."
            ));
        }
        if window.starts.is_empty() {
            let initial = self.object.model().initial();
            let held = self.object.state(&initial, &self.history.values);
            steps.extend(held.map(|held| format!("Initially, the {noun} {held}.")));
        } else if let Some(first) = window.ops.first() {
            steps.push(format!(
                "This holds regardless of the {noun}'s state before {}.",
                self.explainer.name(*first)
            ));
        }
        Violation {
            key: self.part.key,
            element: self.part.element,
            kind: "no-order",
            summary: format!(
                "{}, which no ordering of the operations can explain.",
                self.explainer.describe(stuck)
            ),
            steps,
            ops: self.numbered(&[stuck]),
            proof: self.numbered(&window.ops),
        }
        .labeled(self.history)
    }

    /// The state of knowledge when the budget was used up.
    pub(super) fn undecided(&self, stopped: Stopped) -> Undecided {
        Undecided {
            key: self.part.key,
            element: self.part.element,
            lacking: stopped.lacking,
            fits_to_line: self.line_before(stopped.position),
            last_line: self.line_before(NEVER),
            explored: stopped.explored,
            events: stopped.events,
            standstill: stopped.standstill,
            conditions: self.object.conditions(),
        }
    }

    /// The last line before a position.
    fn line_before(&self, position: u32) -> u32 {
        let numbers = self.part.numbers.iter();
        let recorded = numbers.map(|n| &self.history.ops[*n as usize]);
        let lines = recorded.flat_map(|op| {
            let ret = (op.ret < position).then_some(op.ret_line);
            [(op.call < position).then_some(op.call_line), ret]
        });
        lines.flatten().max().unwrap_or(0)
    }

    fn numbered(&self, ops: &[u32]) -> Vec<u32> {
        let numbers = ops.iter().map(|op| self.part.numbers[*op as usize]);
        let mut numbers: Vec<u32> = numbers.collect();
        // One recorded operation may consist of several: a drain.
        numbers.dedup();
        numbers
    }
}

#[cfg(test)]
mod tests {
    use crate::judge::{ModelKind, Settings};
    use crate::recorded::read_json_lines;
    use crate::search::{Budget, Exhausted};

    #[test]
    fn an_undecided_object_fits_up_to_a_line() {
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
        let judgement = Budget::AMPLE.share(10_000, |budget| {
            ModelKind::Register.judge(&Settings::default(), &history, budget)
        });
        let judgement = judgement.expect("a register");
        let [undecided] = &judgement.undecided[..] else {
            panic!("{judgement:?}");
        };
        assert_eq!(undecided.lacking, Exhausted::Steps);
        assert_eq!(
            (undecided.fits_to_line, undecided.last_line),
            (1_017, 2_000)
        );
    }
}
