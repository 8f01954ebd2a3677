//! The notifications that grading sends.

use std::path::Path;

use results::document::{ItemCause, ItemResult};
use workloads::Event;
use workloads::campaign::Timing;
use workloads::suite::Item;

use super::points;
use crate::program::Program;

/// The outcome of a step in an earlier attempt to grade the same program.
#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
pub enum StepOutcome {
    /// The item has this result.
    Finished(Box<ItemResult>),
    /// The process that ran the step has died.
    Aborted {
        /// The `cause` of the item.
        cause: ItemCause,
        /// The explanation.
        note: String,
    },
}

impl StepOutcome {
    pub(crate) fn into_result(self, item: &Item) -> ItemResult {
        match self {
            Self::Finished(result) => *result,
            Self::Aborted { cause, note } => ItemResult {
                cause,
                ..points::unknown_result(item, note)
            },
        }
    }
}

/// Receives progress notifications during grading. The default methods do nothing.
pub trait GradeObserver {
    /// Called before each step, which is the startup check or an item that is not a suite. `dir` is
    /// its directory. If this returns the outcome of an earlier attempt, the step is skipped.
    fn on_step_start(&mut self, dir: &Path) -> Option<StepOutcome> {
        let _ = dir;
        None
    }

    /// Called after a step that was not skipped, with its result if it is an item.
    fn on_step_finish(&mut self, result: Option<&ItemResult>) {
        let _ = result;
    }

    /// Called when an item starts.
    fn on_item_start(&mut self, item: &Item) {
        let _ = item;
    }

    /// Called for each event in a run of the most recently started item.
    fn on_event(&mut self, event: &Event) {
        let _ = event;
    }

    /// Called after `program` has failed the run in `dir`.
    fn on_failed_run(&mut self, dir: &Path, program: &Program) {
        let _ = (dir, program);
    }

    /// Called with the timing to which the suite's runs are adapted, if the suite calibrates.
    fn on_calibration(&mut self, timing: Timing) {
        let _ = timing;
    }

    /// Called with the result when an item finishes.
    fn on_item_finish(&mut self, result: &ItemResult) {
        let _ = result;
    }
}

impl GradeObserver for () {}

/// The observer for a nested suite. It forwards progress, but not the results of inner items.
pub(super) struct NestedObserver<'a>(pub(super) &'a mut dyn GradeObserver);

impl GradeObserver for NestedObserver<'_> {
    fn on_step_start(&mut self, dir: &Path) -> Option<StepOutcome> {
        self.0.on_step_start(dir)
    }

    fn on_step_finish(&mut self, result: Option<&ItemResult>) {
        self.0.on_step_finish(result);
    }

    fn on_failed_run(&mut self, dir: &Path, program: &Program) {
        self.0.on_failed_run(dir, program);
    }

    fn on_calibration(&mut self, timing: Timing) {
        self.0.on_calibration(timing);
    }

    fn on_item_start(&mut self, item: &Item) {
        self.0.on_item_start(item);
    }

    fn on_event(&mut self, event: &Event) {
        self.0.on_event(event);
    }
}
