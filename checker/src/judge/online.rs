//! Online checking: judges a history while it grows.
//!
//! Linearizability is prefix-closed: every prefix of a linearizable history is linearizable, if its
//! pending operations may have taken effect or not. So a violation in a prefix is one of the whole
//! history, and can be reported at once.
//!
//! For each object the operations since its last *cut* are kept. They are judged again when their
//! number has doubled, which takes `O(n log n)` in all if the rule does for `n` operations, or on
//! request ([`Online::settle`]). A cut is a position at which no operation is pending and only one
//! state is possible: later operations are judged from that state, and earlier ones are discarded.
//!
//! Memory is bounded by the operations between two cuts, for objects that have
//! [`Object::final_states`]: registers and counters. It is unbounded for other objects, after an
//! indeterminate operation, if some operation is always pending, and if no read follows concurrent
//! writes. The history itself belongs to the caller, and is kept for the evidence.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::by_key::{KeyOps, parse_into, parts};
use super::engine::violation;
use super::is_linearizable::is_linearizable;
use super::object::{FinalState, Object, OpOf, StateOf};
use super::outcome::{UnsupportedOp, Violation};
use super::parts::{Part, Parts};
use crate::EventKind;
use crate::recorded::{History, Recorded, Val};
use crate::search::Budget;
use crate::timed::{NEVER, Timed, by_call};

#[cfg(test)]
mod tests;

/// Minimum number of new operations before an object is judged again.
const MIN_GROWTH: usize = 64;
/// Maximum number of possible final states for which a cut is tried.
const MAX_FINAL_STATES: usize = 8;

/// An online checker: judges a history that grows.
///
/// ```
/// use checker::judge::{ModelKind, Settings};
/// use checker::recorded::JsonLines;
/// use checker::search::Budget;
///
/// let mut lines = JsonLines::default();
/// let mut online = ModelKind::Register.online(&Settings::default());
/// lines.feed(br#"{"process":0,"type":"invoke","f":"read","value":null}
/// {"process":0,"type":"ok","f":"read","value":7}
/// "#);
/// let first = online.advance(lines.so_far(), &Budget::AMPLE)?;
/// assert_eq!(first, None, "one operation is not judged yet");
/// let violation = online.settle(lines.so_far(), &Budget::AMPLE);
/// assert_eq!(violation.map(|found| found.kind), Some("thin-air-read"));
/// # Ok::<(), checker::judge::UnsupportedOp>(())
/// ```
pub struct Online(pub(super) Box<dyn Feed + Send>);

impl Online {
    /// An online checker for such objects.
    #[must_use]
    pub fn of<O: Object + Send + 'static>(object: O) -> Self {
        Self(Box::new(Stream::new(object, MIN_GROWTH)))
    }

    /// Takes the new events of the history, and judges the objects that have grown enough.
    ///
    /// # Errors
    /// When the object does not support an operation.
    pub fn advance(
        &mut self,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Option<Violation>, UnsupportedOp> {
        self.0.advance(history, budget)
    }

    /// Judges all operations that are not judged yet: in a pause, or at the end of the history.
    pub fn settle(&mut self, history: &History, budget: &Budget<'_>) -> Option<Violation> {
        self.0.settle(history, budget)
    }

    /// Number of operations that are kept.
    #[must_use]
    pub fn kept(&self) -> usize {
        self.0.kept()
    }
}

/// What [`Online`] needs of a checker, for any kind of object.
pub(super) trait Feed {
    fn advance(&mut self, _: &History, _: &Budget<'_>) -> Result<Option<Violation>, UnsupportedOp>;
    fn settle(&mut self, _: &History, _: &Budget<'_>) -> Option<Violation>;
    fn kept(&self) -> usize;
}

/// A final state of an object, and the position at which it was reached.
type Cut<O> = (FinalState<StateOf<O>, OpOf<O>>, u32);

/// The progress of checking one object.
struct Progress<O: Object> {
    cut: Option<Cut<O>>,
    /// Number of operations that have been judged.
    judged: usize,
    /// Number of operations at which they are judged again.
    due: usize,
    /// Number of operations at which a cut is tried.
    cut_due: usize,
}

struct Stream<O: Object> {
    object: O,
    min_growth: usize,
    parts: Parts<OpOf<O>>,
    progress: Vec<Progress<O>>,
    /// Pending operations that may still complete.
    open: BTreeSet<u32>,
    open_by_key: FxHashMap<Val, u32>,
    /// Number of operations taken from the history.
    invoked: u32,
    /// Position of the last event.
    position: u32,
}

/// The invocation of an operation, or its completion.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Moment {
    Invoke(u32),
    Complete(u32),
}

impl<O: Object> Feed for Stream<O> {
    fn advance(
        &mut self,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Option<Violation>, UnsupportedOp> {
        let mut found = None;
        for (position, moment) in self.new_events(history)? {
            self.position = position;
            match moment {
                Moment::Invoke(number) => self.invoke(history, number)?,
                Moment::Complete(number) => self.complete(history, number)?,
            }
            let is_completion = matches!(moment, Moment::Complete(_));
            if is_completion && found.is_none() {
                found = self.judge_touched(history, budget);
            }
        }
        Ok(found)
    }

    fn settle(&mut self, history: &History, budget: &Budget<'_>) -> Option<Violation> {
        self.track_all();
        let grown = (0..self.progress.len())
            .filter(|at| self.parts.all[*at].ops.len() > self.progress[*at].judged);
        let grown: Vec<usize> = grown.collect();
        grown
            .into_iter()
            .find_map(|at| self.judge(at, history, budget))
    }

    fn kept(&self) -> usize {
        self.parts.all.iter().map(|part| part.ops.len()).sum()
    }
}

impl<O: Object> Stream<O> {
    fn new(object: O, min_growth: usize) -> Self {
        Self {
            object,
            min_growth,
            parts: Parts::tracking(),
            progress: Vec::new(),
            open: BTreeSet::new(),
            open_by_key: FxHashMap::default(),
            invoked: 0,
            position: 0,
        }
    }

    /// The new events, in order. An operation that has become indeterminate is added to its object
    /// at once.
    fn new_events(&mut self, history: &History) -> Result<Vec<(u32, Moment)>, UnsupportedOp> {
        let mut new_events = Vec::new();
        let mut indeterminate = Vec::new();
        for number in &self.open {
            let recorded = &history.ops[*number as usize];
            if recorded.ret != NEVER {
                new_events.push((recorded.ret, Moment::Complete(*number)));
            } else if is_info(recorded) {
                indeterminate.push(*number);
            }
        }
        for number in indeterminate {
            self.complete(history, number)?;
        }
        let fresh = self.invoked..history.ops.len() as u32;
        self.invoked = fresh.end;
        for number in fresh {
            let recorded = &history.ops[number as usize];
            new_events.push((recorded.call, Moment::Invoke(number)));
            if recorded.ret != NEVER {
                new_events.push((recorded.ret, Moment::Complete(number)));
            }
        }
        new_events.sort_unstable();
        Ok(new_events)
    }

    fn invoke(&mut self, history: &History, number: u32) -> Result<(), UnsupportedOp> {
        let recorded = &history.ops[number as usize];
        if is_info(recorded) {
            return parse_into(&self.object, history, number, recorded, &mut self.parts);
        }
        self.open.insert(number);
        *self.open_by_key.entry(recorded.key).or_default() += 1;
        Ok(())
    }

    fn complete(&mut self, history: &History, number: u32) -> Result<(), UnsupportedOp> {
        let recorded = &history.ops[number as usize];
        self.open.remove(&number);
        if let Some(count) = self.open_by_key.get_mut(&recorded.key) {
            *count -= 1;
        }
        parse_into(&self.object, history, number, recorded, &mut self.parts)
    }

    fn track_all(&mut self) {
        let min_growth = self.min_growth;
        self.progress
            .resize_with(self.parts.all.len(), || Progress {
                cut: None,
                judged: 0,
                due: min_growth,
                cut_due: min_growth,
            });
    }

    /// Judges the objects that the last operation concerned, if they are due.
    fn judge_touched(&mut self, history: &History, budget: &Budget<'_>) -> Option<Violation> {
        self.track_all();
        let mut found = None;
        for touched in 0..self.parts.touched().len() {
            let at = self.parts.touched()[touched] as usize;
            let part = &self.parts.all[at];
            let is_open = self
                .open_by_key
                .get(&part.key)
                .is_some_and(|open| *open > 0);
            let (kept, progress) = (part.ops.len(), &self.progress[at]);
            if !is_open && kept >= progress.cut_due {
                self.try_cut(at, budget);
            }
            if self.parts.all[at].ops.len() >= self.progress[at].due {
                found = found.or_else(|| self.judge(at, history, budget));
            }
        }
        found
    }

    fn judge(&mut self, at: usize, history: &History, budget: &Budget<'_>) -> Option<Violation> {
        let ops = self.operations(at, history)?;
        let is_wrong = is_linearizable(&self.object, &ops, budget) == Some(false);
        self.mark_judged(at);
        is_wrong.then(|| self.violation(at, history, budget))
    }

    /// The operations of an object since its last cut, by their calls, with the pending ones.
    /// Returns nothing if the possible effect of a pending one is unknown.
    fn operations(&self, at: usize, history: &History) -> Option<Vec<Timed<OpOf<O>>>> {
        let part = &self.parts.all[at];
        let mut open = Parts::default();
        for number in &self.open {
            let recorded = &history.ops[*number as usize];
            if recorded.key == part.key {
                // Its answer is not known yet.
                let recorded = Recorded {
                    end: EventKind::Info,
                    answer: Val::NULL,
                    ret: NEVER,
                    ..*recorded
                };
                let taken = parse_into(&self.object, history, *number, &recorded, &mut open);
                taken.ok()?;
            }
        }
        let mut ops = self.known_ops(at);
        let open = open.find(part.key, part.element);
        ops.extend(open.iter().flat_map(|part| part.ops.iter().cloned()));
        Some(by_call(ops))
    }

    /// Operations since the last cut, without pending ones.
    fn known_ops(&self, at: usize) -> Vec<Timed<OpOf<O>>> {
        let cut = self.progress[at].cut.as_ref();
        let mut ops: Vec<Timed<OpOf<O>>> = cut.map(setup_ops::<O>).unwrap_or_default();
        ops.extend(self.parts.all[at].ops.iter().cloned());
        by_call(ops)
    }

    /// Discards the operations of an object without pending ones, if they are linearizable and
    /// leave only one possible state.
    fn try_cut(&mut self, at: usize, budget: &Budget<'_>) {
        let kept = self.parts.all[at].ops.len();
        self.progress[at].cut_due = kept + self.min_growth.max(kept / 2);
        let have_returned =
            |ops: &[Timed<OpOf<O>>]| ops.iter().all(|timed| !timed.is_indeterminate());
        let mut ops = self.known_ops(at);
        let final_states = have_returned(&ops)
            .then(|| self.object.final_states(&ops))
            .flatten();
        let Some(final_states) =
            final_states.filter(|final_states| final_states.len() <= MAX_FINAL_STATES)
        else {
            return;
        };
        let mut possible = Vec::new();
        for final_state in final_states {
            ops.push(Timed {
                call: self.position + 1,
                ret: self.position + 2,
                op: final_state.probe.clone(),
            });
            match is_linearizable(&self.object, &ops, budget) {
                Some(true) => possible.push(final_state),
                Some(false) => {}
                None => return,
            }
            ops.pop();
        }
        match (possible.pop(), possible.is_empty()) {
            // No state is possible: there is a violation.
            (None, _) => self.progress[at].due = 0,
            (Some(final_state), true) => self.cut(at, final_state),
            (Some(_), false) => self.mark_judged(at),
        }
    }

    fn cut(&mut self, at: usize, final_state: FinalState<StateOf<O>, OpOf<O>>) {
        let part = &mut self.parts.all[at];
        part.ops.clear();
        part.numbers.clear();
        part.failed.clear();
        self.progress[at] = Progress {
            cut: Some((final_state, self.position)),
            judged: 0,
            due: self.min_growth,
            cut_due: self.min_growth,
        };
    }

    fn mark_judged(&mut self, at: usize) {
        let kept = self.parts.all[at].ops.len();
        self.progress[at].judged = kept;
        self.progress[at].due = (2 * kept).max(kept + self.min_growth);
    }

    /// Looks for evidence in all operations of the object, also those before the last cut.
    fn violation(&mut self, at: usize, history: &History, budget: &Budget<'_>) -> Violation {
        self.progress[at].due = usize::MAX;
        self.progress[at].cut_due = usize::MAX;
        let part = &self.parts.all[at];
        let numbers = (0..).zip(&history.ops);
        let key_ops = numbers.filter(|(_, recorded)| recorded.key == part.key);
        let key_ops: Vec<u32> = key_ops.map(|(number, _)| number).collect();
        let whole = parts(&self.object, history, KeyOps::These(&key_ops)).ok();
        let whole = whole
            .as_ref()
            .and_then(|all| all.find(part.key, part.element));
        whole
            .and_then(|whole| violation(&self.object, history, whole, budget))
            .unwrap_or_else(|| self.since_cut(part, self.progress[at].cut.as_ref(), history))
    }

    /// The violation by the operations since the last cut, if all operations are too many for the
    /// budget.
    fn since_cut(
        &self,
        part: &Part<OpOf<O>>,
        cut: Option<&Cut<O>>,
        history: &History,
    ) -> Violation {
        let noun = self.object.noun();
        let lines = part
            .numbers
            .iter()
            .map(|n| history.ops[*n as usize].call_line);
        let line = lines.min().unwrap_or(0);
        let held = cut.and_then(|cut| self.object.state(&cut.0.state, &history.values));
        let steps = held.map(|held| {
            format!(
                "The earlier operations leave only one possible state: the {noun} {held} before \
                 op {line}."
            )
        });
        let mut proof = part.numbers.clone();
        proof.sort_unstable();
        Violation {
            key: part.key,
            element: part.element,
            kind: "no-order",
            summary: format!(
                "the operations on this {noun} from op {line} onward cannot be linearized."
            ),
            steps: steps.into_iter().collect(),
            ops: proof.last().copied().into_iter().collect(),
            proof,
        }
        .labeled(history)
    }
}

/// Whether it completed with `info`.
fn is_info(recorded: &Recorded) -> bool {
    recorded.ret == NEVER && recorded.ret_line != 0
}

/// Operations that replace those before a cut. They return before it.
fn setup_ops<O: Object>((final_state, position): &Cut<O>) -> Vec<Timed<OpOf<O>>> {
    // More operations than these were discarded, each with two positions.
    let first = (position + 1).saturating_sub(2 * final_state.setup.len() as u32);
    let calls = (first..).step_by(2);
    let timed = calls.zip(&final_state.setup).map(|(call, op)| Timed {
        call,
        ret: call + 1,
        op: op.clone(),
    });
    timed.collect()
}
