//! Withholds the verdict on a history that a wrong pattern of the workload has recorded.

use std::collections::BTreeSet;

use checker::Verdict;
use checker::history::ErrorName;
use checker::report::{CheckCategory, CheckResult};

use super::Stats;
use crate::client::operations::captures::WrongCapture;
use crate::event::Event;
use crate::workload::Workload;

/// The mistakes in the patterns of a workload.
pub(super) struct Captures {
    mistakes: Vec<WrongCapture>,
    /// The functions that have had a response of the wrong shape.
    malformed: BTreeSet<String>,
}

impl Captures {
    pub(super) fn new(workload: &Workload) -> Self {
        let ops = workload.operations.ops.iter();
        Self {
            mistakes: ops.filter_map(|op| op.find_wrong_capture()).collect(),
            malformed: BTreeSet::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        if let Event::Complete(op) = event
            && let Some(error) = &op.completion.error
            && matches!(
                error.name,
                ErrorName::MalformedReply | ErrorName::MalformedAnswer
            )
        {
            self.malformed.insert(op.invocation.f.clone());
        }
    }

    /// Replaces the failures that a mistake can explain with its hint. A crash still counts.
    pub(super) fn apply(&self, checks: &mut Vec<CheckResult>, stats: &Stats) {
        let has_succeeded = |f: &str| stats.by_f.get(f).is_some_and(|counts| counts.ok > 0);
        let is_confirmed = |mistake: &&WrongCapture| {
            mistake.is_certain
                || (self.malformed.contains(&mistake.f) && !has_succeeded(&mistake.f))
        };
        let Some(mistake) = self.mistakes.iter().find(is_confirmed) else {
            return;
        };
        checks.retain(|check| {
            matches!(check.category, CheckCategory::Setup | CheckCategory::Crash)
                || check.verdict() == Verdict::Valid
        });
        checks.push(CheckResult::unknown("patterns", &mistake.hint));
    }
}
