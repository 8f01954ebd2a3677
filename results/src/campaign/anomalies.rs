//! Counts the runs of a campaign by kind of anomaly.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker::Verdict;
use checker::report::{AnomalyCategory, AnomalyKind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::{Cell, RunRecord};
use crate::quote::escape_control;

/// The seriousness of a failure. More serious categories come first.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Category {
    /// A wrong result or a broken invariant.
    #[default]
    Safety,
    /// A crash, a failure to start or a violation of the message protocol.
    NodeError,
    /// A missing or slow response.
    Liveness,
    /// A run that neither passed nor failed.
    Inconclusive,
}

impl Category {
    /// Classifies the anomaly `kind` of a run that has the given verdict.
    pub(crate) fn new(verdict: Verdict, kind: &str) -> Self {
        if verdict == Verdict::Unknown {
            return Self::Inconclusive;
        }
        match AnomalyKind::from_id(kind_of(kind)).map(AnomalyKind::category) {
            Some(AnomalyCategory::Safety) | None => Self::Safety,
            Some(AnomalyCategory::NodeError) => Self::NodeError,
            Some(AnomalyCategory::Liveness) => Self::Liveness,
        }
    }

    /// Returns the name used in reports.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Safety => "safety violation",
            Self::NodeError => "node error",
            Self::Liveness => "liveness violation",
            Self::Inconclusive => "inconclusive",
        }
    }
}

/// Returns the anomaly id with which an identity starts. The name of a check is returned as it is.
pub(crate) fn kind_of(identity: &str) -> &str {
    match identity.split_once(' ') {
        Some((kind, _)) if AnomalyKind::from_id(kind).is_some() => kind,
        _ => identity,
    }
}

/// The runs of a cell that had one kind of anomaly, with the first of them as an example.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CellFailure {
    /// The anomaly id with any failed test, or the name of the check that did not pass.
    pub cause: String,
    /// The seriousness of the anomaly.
    pub category: Category,
    /// The number of runs that had this anomaly.
    pub runs: usize,
    /// The 1-based number of the first run within its cell.
    pub after_seeds: u32,
    /// The seed of the first run.
    pub seed: String,
    /// The id of the first run, which is stored in `runs/ID` in the campaign directory.
    pub id: String,
    /// A short description of the anomaly in the first run.
    pub summary: String,
    /// The faults that were enabled in all of these runs, but not in all runs of the cell.
    pub common_faults: Vec<String>,
}

impl CellFailure {
    /// Groups the runs of a cell by kind of anomaly. A run counts once for each of its kinds.
    pub(super) fn from_runs(runs: &[&RunRecord]) -> Vec<Self> {
        let mut by_kind = BTreeMap::new();
        for run in runs {
            for (kind, summary) in run.findings() {
                let category = Category::new(run.verdict, kind);
                let failure = by_kind.entry((category, kind)).or_insert_with(|| Self {
                    cause: kind.clone(),
                    category,
                    runs: 0,
                    after_seeds: run.number + 1,
                    seed: run.seed.clone(),
                    id: run.id.clone(),
                    summary: summary.clone(),
                    common_faults: run.faults.clone(),
                });
                failure.runs += 1;
                failure
                    .common_faults
                    .retain(|fault| run.faults.contains(fault));
            }
        }

        // A fault that every run has says nothing about the failure.
        let is_optional = |fault: &String| runs.iter().any(|run| !run.faults.contains(fault));
        let mut failures: Vec<Self> = by_kind.into_values().collect();
        for failure in &mut failures {
            failure.common_faults.retain(is_optional);
        }

        failures.sort_by_key(|failure| (failure.category, Reverse(failure.runs)));
        failures
    }
}

/// One kind of anomaly in a whole campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AnomalyCount {
    /// The anomaly id with any failed test, or the name of the check that did not pass.
    pub kind: String,
    /// The seriousness of the anomaly.
    pub category: Category,
    /// The number of runs that had this anomaly.
    pub runs: usize,
    /// The faults that were enabled in all of these runs, but not in all other runs.
    pub common_faults: Vec<String>,
    /// One run that had it.
    pub example: ExampleRun,
}

/// A run that shows an anomaly.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExampleRun {
    /// The name of the program.
    pub program: String,
    /// The workload, followed by the options that distinguish the run's cell.
    pub workload: String,
    /// The seed of the run.
    pub seed: String,
    /// The run id. The run is stored in `runs/ID` in the campaign directory.
    pub id: String,
    /// A short description of the anomaly in this run.
    pub summary: String,
}

impl AnomalyCount {
    /// The smallest number of runs for which a common fault is worth reporting. Fewer runs often
    /// share a fault by chance.
    const MIN_RUNS_FOR_COMMON_FAULTS: usize = 3;

    /// Returns a sentence that names the faults that all runs with this anomaly had, if any.
    #[must_use]
    pub fn common_faults_note(&self) -> Option<String> {
        let faults = self.common_faults.join(", ");
        if self.runs < Self::MIN_RUNS_FOR_COMMON_FAULTS || faults.is_empty() {
            return None;
        }
        Some(format!(
            "Faults in all {} runs: {}.",
            self.runs,
            escape_control(&faults)
        ))
    }

    /// Sums the failures of all cells. Sorts them by category, then by frequency.
    pub(super) fn from_cells<'a>(
        cells: impl Iterator<Item = (&'a Cell, &'a Vec<CellFailure>)>,
    ) -> Vec<Self> {
        let mut by_kind = BTreeMap::new();
        for (cell, failures) in cells {
            for failure in failures {
                let count = by_kind
                    .entry((failure.category, &failure.cause))
                    .or_insert_with(|| Self::with_example(cell, failure));
                count.runs += failure.runs;
                count
                    .common_faults
                    .retain(|fault| failure.common_faults.contains(fault));
            }
        }

        let mut counts: Vec<Self> = by_kind.into_values().collect();
        counts.sort_by_key(|count| (count.category, Reverse(count.runs)));
        counts
    }

    /// Creates a count of zero, whose example is the first run of `failure`.
    fn with_example(cell: &Cell, failure: &CellFailure) -> Self {
        Self {
            kind: failure.cause.clone(),
            category: failure.category,
            runs: 0,
            common_faults: failure.common_faults.clone(),
            example: ExampleRun {
                program: cell.program.clone(),
                workload: cell.label(),
                seed: failure.seed.clone(),
                id: failure.id.clone(),
                summary: failure.summary.clone(),
            },
        }
    }
}
