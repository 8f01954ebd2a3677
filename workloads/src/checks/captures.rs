//! Withholds the verdict on a history that a wrong pattern of the workload has recorded.

use checker::Verdict;
use checker::report::{CheckCategory, CheckResult};

use super::Stats;
use crate::client::operations::captures::WrongCapture;
use crate::workload::Workload;

/// The mistakes in the patterns of a workload.
pub(super) struct Captures(Vec<WrongCapture>);

impl Captures {
    pub(super) fn new(workload: &Workload) -> Self {
        let ops = workload.operations.ops.iter();
        Self(ops.filter_map(|op| op.find_wrong_capture()).collect())
    }

    /// Replaces the failures that a mistake can explain with its hint. A crash still counts.
    pub(super) fn apply(&self, checks: &mut Vec<CheckResult>, stats: &Stats) {
        let has_succeeded = |f: &str| stats.by_f.get(f).is_some_and(|counts| counts.ok > 0);
        let mut mistakes = self.0.iter();
        let Some(mistake) = mistakes.find(|found| found.is_certain || !has_succeeded(&found.f))
        else {
            return;
        };
        checks.retain(|check| {
            matches!(check.category, CheckCategory::Setup | CheckCategory::Crash)
                || check.verdict() == Verdict::Valid
        });
        checks.push(CheckResult::unknown("patterns", &mistake.hint));
    }
}
