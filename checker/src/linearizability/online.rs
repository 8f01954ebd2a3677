//! Online checking: checks a history while it is being recorded.
//!
//! Linearizability is prefix-closed, provided that pending operations may or may not have taken
//! effect. A violation in a prefix is therefore a violation of the whole history, and can be
//! reported immediately.
//!
//! The checker retains each object's operations since its last *cut*. It rechecks them when their
//! number has doubled, or on request ([`OnlineChecker::flush`]). Doubling keeps the total cost at
//! `O(n log n)` for `n` operations if the fast path runs in `O(n log n)`.
//!
//! A cut is a position at which no operation is pending and only one state is possible. Later
//! operations are checked from that state, and earlier ones are discarded.
//!
//! For objects that implement [`Object::final_states`] (registers and counters), memory is bounded
//! by the number of operations between two cuts. It is unbounded for other objects, after an
//! indeterminate operation, if some operation is always pending, or if no read follows concurrent
//! writes. The caller retains the history itself, which is needed to explain violations.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::engine::find_violation;
use super::is_linearizable::is_linearizable;
use super::object::{FinalState, Object, ObjectOp, ObjectState};
use super::subhistory::{Subhistories, Subhistory};
use crate::budget::Budget;
use crate::history::{EventKind, History, NEVER, Op, TimedOp, Val, sort_by_call};
use crate::linearizability::by_key::{KeyOps, parse_into, parse_parts};
use crate::report::{Anomaly, AnomalyKind, Step, UnsupportedOp};

/// Minimum number of new operations before an object is rechecked.
const MIN_GROWTH: usize = 64;
/// Maximum number of candidate final states for which a cut is attempted.
const MAX_FINAL_STATES: usize = 8;

/// A checker that consumes a history incrementally and reports violations while it is still being
/// recorded.
///
/// ```
/// use splitbrain_checker::history::JsonLinesReader;
/// use splitbrain_checker::report::AnomalyKind;
/// use splitbrain_checker::{Budget, ModelKind, Settings};
///
/// let mut lines = JsonLinesReader::default();
/// let mut online = ModelKind::Register.online_checker(&Settings::default());
/// lines.feed(br#"{"process":0,"type":"invoke","f":"read","value":null}
/// {"process":0,"type":"ok","f":"read","value":7}
/// "#);
/// let first = online.advance(lines.history(), &Budget::DEFAULT)?;
/// assert_eq!(first, None, "a single operation does not trigger a check");
/// let violation = online.flush(lines.history(), &Budget::DEFAULT);
/// assert_eq!(violation.map(|found| found.kind), Some(AnomalyKind::ThinAirRead));
/// # Ok::<(), splitbrain_checker::report::UnsupportedOp>(())
/// ```
pub struct OnlineChecker(pub(crate) Box<dyn IncrementalCheck + Send>);

impl OnlineChecker {
    /// Creates an online checker for the given kind of object.
    #[must_use]
    pub fn new<O: Object + Send + 'static>(object: O) -> Self {
        Self(Box::new(StreamChecker::new(object, MIN_GROWTH)))
    }

    /// Consumes the events added to `history` since the last call, and rechecks the objects that
    /// have grown enough. Returns the first violation found.
    ///
    /// # Errors
    ///
    /// Fails if the model does not support an operation.
    pub fn advance(
        &mut self,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Option<Anomaly<u32>>, UnsupportedOp> {
        self.0.advance(history, budget)
    }

    /// Checks all consumed operations that have not been checked yet, and returns the first
    /// violation found. Call this when the input is idle or the history has ended.
    pub fn flush(&mut self, history: &History, budget: &Budget<'_>) -> Option<Anomaly<u32>> {
        self.0.flush(history, budget)
    }

    /// Returns the number of operations that the checker holds in memory.
    #[must_use]
    pub fn retained_ops(&self) -> usize {
        self.0.retained_ops()
    }
}

/// The type-erased implementation behind [`OnlineChecker`].
pub(crate) trait IncrementalCheck {
    fn advance(
        &mut self,
        _: &History,
        _: &Budget<'_>,
    ) -> Result<Option<Anomaly<u32>>, UnsupportedOp>;
    fn flush(&mut self, _: &History, _: &Budget<'_>) -> Option<Anomaly<u32>>;
    fn retained_ops(&self) -> usize;
}

/// A final state of an object, and the position at which it was reached.
type Cut<O> = (FinalState<ObjectState<O>, ObjectOp<O>>, u32);

/// The progress of checking one object.
struct Progress<O: Object> {
    cut: Option<Cut<O>>,
    /// Number of retained operations at the last check.
    checked_ops: usize,
    /// Number of retained operations that triggers the next check.
    next_check_at: usize,
    /// Number of retained operations that triggers the next attempt at a cut.
    next_cut_at: usize,
}

/// An incremental linearizability checker for objects of kind `O`.
struct StreamChecker<O: Object> {
    object: O,
    min_growth: usize,
    subhistories: Subhistories<ObjectOp<O>>,
    progress: Vec<Progress<O>>,
    /// The history indices of the pending operations that may still complete.
    pending: BTreeSet<u32>,
    pending_by_key: FxHashMap<Val, u32>,
    /// Number of operations consumed from the history.
    consumed_ops: u32,
    /// Position of the last event.
    position: u32,
}

/// The invocation or completion of the operation with the given index in the history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum OpEvent {
    Invoke(u32),
    Complete(u32),
}

impl<O: Object> IncrementalCheck for StreamChecker<O> {
    fn advance(
        &mut self,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Option<Anomaly<u32>>, UnsupportedOp> {
        let mut found = None;
        for (position, event) in self.take_new_events(history)? {
            self.position = position;
            match event {
                OpEvent::Invoke(op_index) => self.on_invoke(history, op_index)?,
                OpEvent::Complete(op_index) => self.on_complete(history, op_index)?,
            }
            let is_completion = matches!(event, OpEvent::Complete(_));
            if is_completion && found.is_none() {
                found = self.check_touched(history, budget);
            }
        }
        Ok(found)
    }

    fn flush(&mut self, history: &History, budget: &Budget<'_>) -> Option<Anomaly<u32>> {
        self.track_new_objects();
        let grown = (0..self.progress.len()).filter(|index| {
            self.subhistories.all[*index].ops.len() > self.progress[*index].checked_ops
        });
        let grown: Vec<usize> = grown.collect();
        grown
            .into_iter()
            .find_map(|index| self.check_object(index, history, budget))
    }

    fn retained_ops(&self) -> usize {
        self.subhistories
            .all
            .iter()
            .map(|part| part.ops.len())
            .sum()
    }
}

impl<O: Object> StreamChecker<O> {
    fn new(object: O, min_growth: usize) -> Self {
        Self {
            object,
            min_growth,
            subhistories: Subhistories::with_tracking(),
            progress: Vec::new(),
            pending: BTreeSet::new(),
            pending_by_key: FxHashMap::default(),
            consumed_ops: 0,
            position: 0,
        }
    }

    /// Returns the events since the last call as `(position, event)`, in history order. A pending
    /// operation that has become indeterminate has no completion event, so it is added to its
    /// object immediately.
    fn take_new_events(&mut self, history: &History) -> Result<Vec<(u32, OpEvent)>, UnsupportedOp> {
        let mut new_events = Vec::new();
        let mut indeterminate = Vec::new();
        for number in &self.pending {
            let recorded = &history.ops[*number as usize];
            if recorded.ret != NEVER {
                new_events.push((recorded.ret, OpEvent::Complete(*number)));
            } else if is_info(recorded) {
                indeterminate.push(*number);
            }
        }
        for number in indeterminate {
            self.on_complete(history, number)?;
        }
        let new_ops = self.consumed_ops..history.ops.len() as u32;
        self.consumed_ops = new_ops.end;
        for number in new_ops {
            let recorded = &history.ops[number as usize];
            new_events.push((recorded.call, OpEvent::Invoke(number)));
            if recorded.ret != NEVER {
                new_events.push((recorded.ret, OpEvent::Complete(number)));
            }
        }
        new_events.sort_unstable();
        Ok(new_events)
    }

    fn on_invoke(&mut self, history: &History, op_index: u32) -> Result<(), UnsupportedOp> {
        let recorded = &history.ops[op_index as usize];
        if is_info(recorded) {
            return parse_into(
                &self.object,
                history,
                op_index,
                recorded,
                &mut self.subhistories,
            );
        }
        self.pending.insert(op_index);
        *self.pending_by_key.entry(recorded.key).or_default() += 1;
        Ok(())
    }

    fn on_complete(&mut self, history: &History, op_index: u32) -> Result<(), UnsupportedOp> {
        let recorded = &history.ops[op_index as usize];
        self.pending.remove(&op_index);
        if let Some(count) = self.pending_by_key.get_mut(&recorded.key) {
            *count -= 1;
        }
        parse_into(
            &self.object,
            history,
            op_index,
            recorded,
            &mut self.subhistories,
        )
    }

    fn track_new_objects(&mut self) {
        let min_growth = self.min_growth;
        self.progress
            .resize_with(self.subhistories.all.len(), || Progress {
                cut: None,
                checked_ops: 0,
                next_check_at: min_growth,
                next_cut_at: min_growth,
            });
    }

    /// For each object that the last operation touched, attempts a cut and runs a check if the
    /// object has retained enough operations for them.
    fn check_touched(&mut self, history: &History, budget: &Budget<'_>) -> Option<Anomaly<u32>> {
        self.track_new_objects();
        let mut found = None;
        for touched in 0..self.subhistories.touched().len() {
            let index = self.subhistories.touched()[touched] as usize;
            let part = &self.subhistories.all[index];
            let has_pending = self
                .pending_by_key
                .get(&part.key)
                .is_some_and(|pending| *pending > 0);
            let (retained, progress) = (part.ops.len(), &self.progress[index]);
            if !has_pending && retained >= progress.next_cut_at {
                self.try_cut(index, budget);
            }
            if self.subhistories.all[index].ops.len() >= self.progress[index].next_check_at {
                found = found.or_else(|| self.check_object(index, history, budget));
            }
        }
        found
    }

    fn check_object(
        &mut self,
        index: usize,
        history: &History,
        budget: &Budget<'_>,
    ) -> Option<Anomaly<u32>> {
        let ops = self.ops_with_pending(index, history)?;
        let is_invalid = is_linearizable(&self.object, &ops, budget) == Some(false);
        self.mark_checked(index);
        is_invalid.then(|| self.build_violation(index, history, budget))
    }

    /// Returns an object's operations since its last cut, including pending ones, in invocation
    /// order. Returns `None` if a pending operation cannot be parsed without its response.
    fn ops_with_pending(
        &self,
        index: usize,
        history: &History,
    ) -> Option<Vec<TimedOp<ObjectOp<O>>>> {
        let part = &self.subhistories.all[index];
        let mut pending = Subhistories::default();
        for number in &self.pending {
            let recorded = &history.ops[*number as usize];
            if recorded.key == part.key {
                // Treat the pending operation as indeterminate.
                let recorded = Op {
                    outcome: EventKind::Info,
                    response: Val::NULL,
                    ret: NEVER,
                    ..*recorded
                };
                let parsed = parse_into(&self.object, history, *number, &recorded, &mut pending);
                parsed.ok()?;
            }
        }
        let mut ops = self.ops_since_cut(index);
        let pending = pending.get(part.key, part.element);
        ops.extend(pending.iter().flat_map(|part| part.ops.iter().cloned()));
        Some(sort_by_call(ops))
    }

    /// Returns the operations since the last cut, excluding pending ones. They are preceded by
    /// operations that recreate the state at the cut.
    fn ops_since_cut(&self, index: usize) -> Vec<TimedOp<ObjectOp<O>>> {
        let cut = self.progress[index].cut.as_ref();
        let mut ops: Vec<TimedOp<ObjectOp<O>>> = cut.map(setup_ops::<O>).unwrap_or_default();
        ops.extend(self.subhistories.all[index].ops.iter().cloned());
        sort_by_call(ops)
    }

    /// Discards an object's operations if they are linearizable and leave exactly one possible
    /// state. The object must have no pending operations.
    fn try_cut(&mut self, index: usize, budget: &Budget<'_>) {
        let retained = self.subhistories.all[index].ops.len();
        self.progress[index].next_cut_at = retained + self.min_growth.max(retained / 2);
        let have_returned =
            |ops: &[TimedOp<ObjectOp<O>>]| ops.iter().all(|timed| !timed.is_indeterminate());
        let mut ops = self.ops_since_cut(index);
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
            ops.push(TimedOp {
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
            // No final state is possible, so there is a violation. Force a check to report it.
            (None, _) => self.progress[index].next_check_at = 0,
            (Some(final_state), true) => self.apply_cut(index, final_state),
            (Some(_), false) => self.mark_checked(index),
        }
    }

    fn apply_cut(&mut self, index: usize, final_state: FinalState<ObjectState<O>, ObjectOp<O>>) {
        let part = &mut self.subhistories.all[index];
        part.ops.clear();
        part.op_indices.clear();
        part.failed.clear();
        self.progress[index] = Progress {
            cut: Some((final_state, self.position)),
            checked_ops: 0,
            next_check_at: self.min_growth,
            next_cut_at: self.min_growth,
        };
    }

    fn mark_checked(&mut self, index: usize) {
        let retained = self.subhistories.all[index].ops.len();
        self.progress[index].checked_ops = retained;
        self.progress[index].next_check_at = (2 * retained).max(retained + self.min_growth);
    }

    /// Builds a violation from all operations on the object, including those before the last cut.
    /// Stops scheduling checks and cuts for the object.
    fn build_violation(
        &mut self,
        index: usize,
        history: &History,
        budget: &Budget<'_>,
    ) -> Anomaly<u32> {
        self.progress[index].next_check_at = usize::MAX;
        self.progress[index].next_cut_at = usize::MAX;
        let part = &self.subhistories.all[index];
        let numbers = (0..).zip(&history.ops);
        let key_ops = numbers.filter(|(_, recorded)| recorded.key == part.key);
        let key_ops: Vec<u32> = key_ops.map(|(number, _)| number).collect();
        let whole = parse_parts(&self.object, history, KeyOps::Indices(&key_ops)).ok();
        let whole = whole
            .as_ref()
            .and_then(|all| all.get(part.key, part.element));
        whole
            .and_then(|whole| find_violation(&self.object, history, whole, budget))
            .unwrap_or_else(|| {
                self.violation_since_cut(part, self.progress[index].cut.as_ref(), history)
            })
    }

    /// Builds a generic violation from the operations since the last cut. This is the fallback when
    /// checking all operations exceeds the budget.
    fn violation_since_cut(
        &self,
        part: &Subhistory<ObjectOp<O>>,
        cut: Option<&Cut<O>>,
        history: &History,
    ) -> Anomaly<u32> {
        let noun = self.object.type_name();
        let lines = part
            .op_indices
            .iter()
            .map(|n| history.ops[*n as usize].call_line);
        let line = lines.min().unwrap_or(0);
        let held = cut.and_then(|cut| self.object.describe_state(&cut.0.state, &history.values));
        let steps = held.map(|held| {
            format!(
                "The earlier operations leave only one possible state: the {noun} {held} before \
                 op {line}."
            )
        });
        let mut witness = part.op_indices.clone();
        witness.sort_unstable();
        let summary =
            format!("the operations on this {noun} from op {line} onward cannot be linearized.");
        Anomaly {
            steps: steps.into_iter().map(Step::from).collect(),
            ops: witness.last().copied().into_iter().collect(),
            witness,
            ..Anomaly::new(AnomalyKind::NoOrder, summary)
        }
        .with_object(part.key, part.element, history)
    }
}

/// Returns whether the operation completed with `info`, as opposed to being still pending.
fn is_info(recorded: &Op) -> bool {
    recorded.ret == NEVER && recorded.ret_line != 0
}

/// Returns synthetic operations that recreate the state at a cut. They all complete by the position
/// of the cut.
fn setup_ops<O: Object>((final_state, position): &Cut<O>) -> Vec<TimedOp<ObjectOp<O>>> {
    // The cut discarded more operations than these, so two positions are free for each one.
    let first = (position + 1).saturating_sub(2 * final_state.setup.len() as u32);
    let calls = (first..).step_by(2);
    let timed = calls.zip(&final_state.setup).map(|(call, op)| TimedOp {
        call,
        ret: call + 1,
        op: op.clone(),
    });
    timed.collect()
}
