//! Condenses a failed run to the rows that every report shows.
//!
//! - `window` reads the events that can matter, however long the run is.
//! - `subject` keeps those about the key or the element of the failure.
//! - `exchanges` pairs each message with its deliveries, its response and its operation.
//! - `steps` makes one step of each message, late arrival and fault.
//! - `body` formats a message, and `describe` everything else.
//! - `fold` merges the steps that repeat.
//! - `select` keeps the steps that are nearest to the witness, if there are still too many.

mod body;
mod describe;
mod exchanges;
mod fold;
mod select;
mod steps;
mod subject;
#[cfg(test)]
mod tests;
mod window;

use checker::report::{Anomaly, AnomalyKind, CheckCategory};
use workloads::Event;

use super::{EventReader, RunDir, RunDirError};
use crate::document::{SequenceRow, VerdictDocument};
use exchanges::Exchanges;
use fold::{SCREEN_LINES, count_lines};
use steps::Step;
use subject::Subject;
use window::Window;

/// The lines for a small run, and for the part of a large one.
const SMALL_RUN_LINES: usize = 2 * SCREEN_LINES;
const LARGE_RUN_LINES: usize = 12;
/// The number of steps beyond which a run is large, even if it has few operations.
const MAX_SMALL_STEPS: usize = 200;
/// The number of operations beyond which an anomaly is about the whole run, and not about each.
const MAX_WITNESS_OPS: usize = 100;

/// The rows of a failure.
#[derive(Default)]
pub(super) struct Sequence {
    pub(super) rows: Vec<SequenceRow>,
    /// A sentence about the rows that are left out, unless none is.
    pub(super) note: String,
    /// Whether the rows show the run, or its failed round, from its start to its end.
    pub(super) is_whole: bool,
}

/// The failure that the rows explain.
struct Focus {
    anomaly: Anomaly,
    subject: Option<Subject>,
    /// Whether the witness includes an earlier wrong response, which the context should be about.
    has_earlier: bool,
    /// The start of the round that has failed.
    start_ns: u64,
    /// Whether the anomaly violates the protocol, so that the IDs in message bodies matter.
    shows_ids: bool,
    /// Whether the report has a table of faults, so that the rows need not have them.
    has_fault_table: bool,
}

impl Focus {
    fn new(run: &VerdictDocument) -> Option<Self> {
        let check = VerdictDocument::primary_failure(&run.checks)?;
        let mut anomaly = check.anomalies.first()?.clone();
        anomaly.ops.truncate(MAX_WITNESS_OPS);
        anomaly.messages.truncate(2 * MAX_WITNESS_OPS);
        let earlier = run.earlier_anomaly();
        if let Some(earlier) = earlier {
            anomaly.ops.extend(earlier.ops.iter().take(MAX_WITNESS_OPS));
        }

        Some(Self {
            subject: Subject::find(&anomaly, &run.evidence),
            anomaly,
            has_earlier: earlier.is_some(),
            start_ns: run.failed_round_start_ns().unwrap_or(0),
            shows_ids: check.category == CheckCategory::Protocol,
            has_fault_table: run.stats.links.is_some(),
        })
    }

    /// Returns whether the anomaly refers to `event`.
    fn is_witness(&self, event: &Event) -> bool {
        match event {
            Event::Invoke(op) => self.anomaly.ops.contains(&op.index),
            Event::Complete(op) => self.anomaly.ops.contains(&op.invocation.index),
            Event::Message(message) => self.anomaly.messages.contains(&message.id),
            Event::Fault(_) | Event::Node(_) => false,
        }
    }

    fn to_steps(&self, events: &[Event]) -> Vec<Step> {
        let exchanges = Exchanges::new(events, self.shows_ids);
        fold::fold(&steps::collect(events, &exchanges, self))
    }

    /// Returns the number of lines that `steps` may take.
    fn budget(&self, steps: &[Step], is_small: bool) -> usize {
        let has_witness = steps.iter().any(|step| step.row.is_witness);
        // The messages that break a rule, such as one of Raft's, are a proof without the others.
        let has_proof = has_witness && self.anomaly.ops.is_empty() && !self.has_fault_table;
        if is_small && !has_proof && steps.len() <= MAX_SMALL_STEPS {
            SMALL_RUN_LINES
        } else {
            LARGE_RUN_LINES
        }
    }
}

/// Returns the rows for the first anomaly of `run`. Takes time linear in the length of the run.
pub(super) fn read(dir: &RunDir, run: &VerdictDocument) -> Result<Sequence, RunDirError> {
    let Some(focus) = Focus::new(run) else {
        return Ok(Sequence::default());
    };
    let window = Window::read(EventReader::open(dir)?.without_long_results(), &focus)?;
    Ok(condense(window, &focus))
}

/// Reduces `window` to the rows of a report. Returns none if no row would be a message.
fn condense(window: Window, focus: &Focus) -> Sequence {
    // No single message shows that a run as a whole exceeds a limit.
    let is_about_totals = matches!(
        focus.anomaly.kind,
        AnomalyKind::TooManyMessages | AnomalyKind::TooSlow
    );
    if is_about_totals && !window.is_small {
        return Sequence::default();
    }

    let mut events = window.events;
    // A run that fits on a screen is shown with all of its keys.
    let mut whole = (!window.has_gaps).then(|| focus.to_steps(&events));
    let is_long = whole
        .as_ref()
        .is_none_or(|steps| count_lines(steps) > SCREEN_LINES);
    let mut subject = None;
    if let Some(candidate) = focus.subject.as_ref().filter(|_| is_long) {
        subject = candidate.filter(&mut events, focus).then_some(candidate);
        whole = whole.filter(|_| subject.is_none());
    }
    let mut steps = whole.unwrap_or_else(|| focus.to_steps(&events));
    if steps.iter().all(|step| step.row.dests.is_empty()) {
        return Sequence::default();
    }

    let step_count = steps.len();
    let budget = focus.budget(&steps, window.is_small);
    select::keep_nearest(&mut steps, focus, budget);

    let is_cut = window.has_gaps || steps.len() < step_count;
    let note = match (subject, is_cut) {
        (None, false) => String::new(),
        (None, true) => "Only the messages nearest to the failure are shown.".to_owned(),
        (Some(subject), false) => format!("Only the messages about {subject} are shown."),
        (Some(subject), true) => format!("Only the nearest messages about {subject} are shown."),
    };
    Sequence {
        rows: steps.into_iter().map(|step| step.row).collect(),
        is_whole: note.is_empty() && !window.continues,
        note,
    }
}
