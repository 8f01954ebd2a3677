//! Groups the runs of a campaign into findings. Each run counts once, under its headline.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker::Verdict;
use checker::formatting::format_truncated_list;
use checker::report::{AnomalyCategory, AnomalyKind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::AcceptedFinding;

use super::causes::{Attribution, attribute};
use super::finding::{Finding, match_findings};
use super::records::Cell;
use super::run_record::RunRecord;
use super::triggers::Trigger;
use crate::document::{FindingKey, as_pairs};

/// The seriousness of a failure. More serious categories come first.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Category {
    /// A wrong result or a broken invariant.
    #[default]
    Safety,
    /// A failure of the user's own test or task.
    FailedTest,
    /// A crash, a failure to start or a violation of the message protocol.
    NodeError,
    /// A missing or slow response.
    Liveness,
    /// An error that a test got while its server was down.
    Outage,
    /// A run that neither passed nor failed.
    Inconclusive,
}

impl Category {
    /// Classifies the anomaly `kind` of a run that has the given verdict.
    pub(crate) fn new(verdict: Verdict, kind: &str) -> Self {
        if verdict == Verdict::Unknown {
            return Self::Inconclusive;
        }
        let kind = AnomalyKind::from_id(kind);
        match kind.map(AnomalyKind::category) {
            _ if kind == Some(AnomalyKind::WrongExit) => Self::FailedTest,
            _ if kind == Some(AnomalyKind::OutageError) => Self::Outage,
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
            Self::FailedTest => "failed test",
            Self::Outage => "error while a server was down",
            Self::NodeError => "node error",
            Self::Liveness => "liveness violation",
            Self::Inconclusive => "inconclusive",
        }
    }
}

/// The runs of a cell that had one finding, with the simplest of them as an example.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CellFailure {
    /// The identity of the failure.
    #[serde(flatten)]
    pub finding: Finding,
    /// The seriousness of the anomaly.
    pub category: Category,
    /// The entry by which the user has accepted it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted: Option<AcceptedFinding>,
    /// The number of runs that had this anomaly.
    pub runs: usize,
    /// The 1-based number of the first run within its cell.
    pub after_seeds: u32,
    /// The seed of the example.
    pub seed: String,
    /// The id of the example, which is stored in `runs/ID` in the campaign directory.
    pub id: String,
    /// A short description of the anomaly in the example.
    pub summary: String,
    /// The runs, grouped by the aim of their faults.
    pub triggers: Vec<Trigger>,
    /// The other anomalies of these runs, each with its number of runs.
    #[serde(with = "as_pairs")]
    #[schemars(with = "Vec<(FindingKey, usize)>")]
    pub consequences: BTreeMap<FindingKey, usize>,
    /// The numbers of the runs, in ascending order.
    #[serde(skip)]
    pub(super) numbers: Vec<u32>,
}

impl CellFailure {
    /// Groups those runs of a cell that did not pass. `accepted` must apply to the cell.
    pub(super) fn from_runs(runs: &[&RunRecord], accepted: &[AcceptedFinding]) -> Vec<Self> {
        let mut groups: BTreeMap<_, Vec<Attribution<'_>>> = BTreeMap::new();
        for attribution in attribute(runs) {
            let run = attribution.run;
            let category = Category::new(run.verdict, &run.symptom.kind);
            let group = groups.entry((category, attribution.finding.clone()));
            group.or_default().push(attribution);
        }

        let mut failures = Vec::new();
        for ((category, finding), attributions) in groups {
            failures.push(Self::new(category, finding, &attributions));
        }

        let known = Vec::from_iter(accepted.iter().map(Finding::from));
        let conclusive = failures
            .iter()
            .take_while(|failure| failure.is_conclusive());
        let found = Vec::from_iter(conclusive.map(|failure| &failure.finding));
        for (position, index) in match_findings(&known, &found).into_iter().enumerate() {
            failures[position].accepted = index.map(|index| accepted[index].clone());
        }

        failures.sort_by_key(|failure| {
            (
                failure.accepted.is_some(),
                failure.category,
                Reverse(failure.runs),
            )
        });
        failures
    }

    fn new(category: Category, finding: Finding, attributions: &[Attribution<'_>]) -> Self {
        let runs = Vec::from_iter(attributions.iter().map(|attribution| attribution.run));
        let mut consequences = BTreeMap::new();
        for run in &runs {
            for other in run.anomalies.keys().filter(|other| **other != run.symptom) {
                *consequences.entry(other.clone()).or_default() += 1;
            }
        }

        let triggers = match category {
            Category::Inconclusive => Vec::new(),
            _ => Trigger::merge(attributions.iter().map(Trigger::new).collect()),
        };
        let is_simplest =
            |run: &&&RunRecord| triggers.first().is_some_and(|trigger| trigger.id == run.id);
        let example = runs.iter().find(is_simplest).unwrap_or(&runs[0]);
        Self {
            finding,
            category,
            accepted: None,
            runs: runs.len(),
            after_seeds: runs[0].number + 1,
            seed: example.seed.clone(),
            id: example.id.clone(),
            summary: example.headline().to_owned(),
            triggers,
            consequences,
            numbers: runs.iter().map(|run| run.number).collect(),
        }
    }

    /// Returns whether the runs have failed.
    pub(crate) fn is_conclusive(&self) -> bool {
        self.category != Category::Inconclusive
    }
}

/// One finding in a whole campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AnomalyCount {
    /// The identity of the failure.
    #[serde(flatten)]
    pub finding: Finding,
    /// The seriousness of the anomaly.
    pub category: Category,
    /// The entry by which the user has accepted it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted: Option<AcceptedFinding>,
    /// The number of runs that had this anomaly.
    pub runs: usize,
    /// The runs, grouped by the aim of their faults.
    pub triggers: Vec<Trigger>,
    /// The other anomalies of these runs, each with its number of runs.
    #[serde(with = "as_pairs")]
    #[schemars(with = "Vec<(FindingKey, usize)>")]
    pub consequences: BTreeMap<FindingKey, usize>,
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
    /// Returns a sentence that lists the consequences, if there are any.
    #[must_use]
    pub fn describe_consequences(&self) -> Option<String> {
        const MAX_LISTED: usize = 6;

        let list = format_truncated_list(
            self.consequences.keys().map(FindingKey::to_string),
            MAX_LISTED,
        );
        (!self.consequences.is_empty()).then(|| format!("Also in these runs: {list}."))
    }

    /// Sums the failures of all cells. Sorts them by category, then by frequency, with the accepted
    /// ones last.
    pub(super) fn from_cells<'a>(
        cells: impl Iterator<Item = (&'a Cell, &'a Vec<CellFailure>)>,
    ) -> Vec<Self> {
        let mut by_kind = BTreeMap::new();
        for (cell, failures) in cells {
            for failure in failures {
                let count = by_kind
                    .entry((
                        failure.category,
                        &failure.finding,
                        failure.accepted.is_some(),
                    ))
                    .or_insert_with(|| Self::with_example(cell, failure));
                count.runs += failure.runs;
                count.triggers = Trigger::merge([&count.triggers[..], &failure.triggers].concat());
                for (key, runs) in &failure.consequences {
                    *count.consequences.entry(key.clone()).or_default() += runs;
                }
            }
        }

        let mut counts: Vec<Self> = by_kind.into_values().collect();
        counts.sort_by_key(|count| {
            (
                count.accepted.is_some(),
                count.category,
                Reverse(count.runs),
            )
        });
        counts
    }

    /// Creates a count of zero, whose example is the first run of `failure`.
    fn with_example(cell: &Cell, failure: &CellFailure) -> Self {
        Self {
            finding: failure.finding.clone(),
            category: failure.category,
            accepted: failure.accepted.clone(),
            runs: 0,
            triggers: Vec::new(),
            consequences: BTreeMap::new(),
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
