//! The progress that a grading worker reports to its parent.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::document::{ItemResult, Points};
use serde::{Deserialize, Serialize};
use workloads::Event;
use workloads::campaign::Timing;
use workloads::event::NodeEventKind;
use workloads::suite::Item;

use super::budget::TimeBudget;
use super::{GradeTask, Subject};
use crate::grade::{GradeObserver, StepOutcome, SuiteSource};
use crate::program::Program;
use crate::workers::{RunStatus, send_notice};

/// A call of a [`GradeObserver`], as a message.
#[derive(Serialize, Deserialize)]
pub(crate) enum GradeNotice {
    StepStart(PathBuf),
    StepFinish(Option<Box<ItemResult>>),
    /// The item with this ID starts.
    ItemStart(String),
    /// The status line of the current run.
    Status(String),
    /// The description of a node's problem.
    Problem(String),
    Calibration(Timing),
    ItemFinish(Box<ItemResult>),
    /// A program was ruled out because its build failed, which a classmate may have caused.
    CandidateNotBuilt,
    /// All items have their points, and failures are about to be shrunk.
    Scored {
        points: Points,
        max_points: u32,
    },
}

/// The observer in a worker.
pub(super) struct NoticeSender<'a, S, P> {
    task: &'a GradeTask<S, P>,
    pub(super) budget: TimeBudget,
    /// The program of each failed run, by its directory.
    pub(super) failed_programs: BTreeMap<PathBuf, Program>,
    status: RunStatus,
    items: Vec<ItemResult>,
}

impl<'a, S: SuiteSource, P: Subject> NoticeSender<'a, S, P> {
    pub(super) fn new(task: &'a GradeTask<S, P>, budget: TimeBudget) -> Self {
        Self {
            task,
            budget,
            failed_programs: BTreeMap::new(),
            status: RunStatus::default(),
            items: Vec::new(),
        }
    }

    pub(super) fn send(notice: GradeNotice) {
        send_notice::<GradeTask<S, P>>(notice);
    }
}

impl<S: SuiteSource, P: Subject> GradeObserver for NoticeSender<'_, S, P> {
    fn on_step_start(&mut self, dir: &Path) -> Option<StepOutcome> {
        if let Some(earlier) = self.task.steps.get(dir) {
            return Some(earlier.clone());
        }
        if self.budget.is_used_up() {
            let error = self.budget.to_error();
            return Some(StepOutcome::Aborted {
                cause: error.kind.cause(),
                note: error.message,
            });
        }
        Self::send(GradeNotice::StepStart(dir.to_owned()));
        None
    }

    fn on_step_finish(&mut self, result: Option<&ItemResult>) {
        Self::send(GradeNotice::StepFinish(result.cloned().map(Box::new)));
    }

    fn on_item_start(&mut self, item: &Item) {
        self.status = RunStatus::default();
        Self::send(GradeNotice::ItemStart(item.id.clone()));
    }

    fn on_event(&mut self, event: &Event) {
        if !self.task.is_watched {
            return;
        }
        if let Event::Node(node) = event
            && matches!(node.kind, NodeEventKind::Problem(_))
        {
            Self::send(GradeNotice::Problem(node.describe()));
        }
        if let Some(status) = self.status.on_event(event) {
            Self::send(GradeNotice::Status(status));
        }
    }

    fn on_failed_run(&mut self, dir: &Path, program: &Program) {
        self.failed_programs.insert(dir.to_owned(), program.clone());
    }

    fn on_calibration(&mut self, timing: Timing) {
        Self::send(GradeNotice::Calibration(timing));
    }

    fn on_item_finish(&mut self, result: &ItemResult) {
        self.items.push(result.clone());
        self.task
            .subject
            .on_item_finish(&self.task.dir, &self.items);
        Self::send(GradeNotice::ItemFinish(Box::new(result.clone())));
    }
}
