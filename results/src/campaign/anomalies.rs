//! Groups the runs of a campaign into findings. Each run counts once, under its headline.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker::Verdict;
use checker::formatting::format_truncated_list;
use checker::report::{AnomalyCategory, AnomalyKind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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

/// The runs of a cell that had one kind of anomaly, with the simplest of them as an example.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CellFailure {
    /// The identity of the failure.
    #[serde(flatten)]
    pub key: FindingKey,
    /// The seriousness of the anomaly.
    pub category: Category,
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
    /// The runs, grouped by the faults that cause the anomaly.
    pub triggers: Vec<Trigger>,
    /// The other anomalies of these runs, each with its number of runs.
    #[serde(with = "as_pairs")]
    #[schemars(with = "Vec<(FindingKey, usize)>")]
    pub consequences: BTreeMap<FindingKey, usize>,
}

impl CellFailure {
    /// Groups those runs of a cell that did not pass.
    pub(super) fn from_runs(runs: &[&RunRecord]) -> Vec<Self> {
        let mut by_headline: BTreeMap<_, Vec<&RunRecord>> = BTreeMap::new();
        for run in runs.iter().filter(|run| run.verdict != Verdict::Valid) {
            let category = Category::new(run.verdict, &run.symptom.kind);
            // An outage hits whichever line happens to run.
            let key = if category == Category::Outage {
                FindingKey::from_kind(&run.symptom.kind)
            } else {
                run.symptom.clone()
            };
            by_headline.entry((category, key)).or_default().push(run);
        }

        let mut groups = Vec::from_iter(
            by_headline
                .into_iter()
                .map(|((category, key), runs)| Self::new(category, key, &runs)),
        );
        groups.sort_by_key(|group| (group.category, Reverse(group.runs)));

        let mut failures: Vec<Self> = Vec::new();
        for group in groups {
            match failures.iter_mut().find(|failure| failure.explains(&group)) {
                Some(failure) => failure.absorb(group),
                None => failures.push(group),
            }
        }
        failures
    }

    fn new(category: Category, key: FindingKey, runs: &[&RunRecord]) -> Self {
        let mut consequences = BTreeMap::new();
        for run in runs {
            for other in run.anomalies.keys().filter(|other| **other != run.symptom) {
                *consequences.entry(other.clone()).or_default() += 1;
            }
        }

        let triggers = Trigger::from_runs(runs);
        let is_simplest =
            |run: &&&RunRecord| triggers.first().is_some_and(|trigger| trigger.id == run.id);
        let example = runs.iter().find(is_simplest).unwrap_or(&runs[0]);
        Self {
            key,
            category,
            runs: runs.len(),
            after_seeds: runs[0].number + 1,
            seed: example.seed.clone(),
            id: example.id.clone(),
            summary: example.headline().to_owned(),
            triggers,
            consequences,
        }
    }

    /// Returns whether two wrong results have occurred together, and `other` needs no other faults.
    /// An assertion or a rule that has a name of its own stays a finding.
    fn explains(&self, other: &Self) -> bool {
        let are_wrong_results =
            [self.category, other.category] == [Category::Safety; 2] && other.key.subject.is_none();
        let have_met = self.consequences.contains_key(&other.key)
            || other.consequences.contains_key(&self.key);
        are_wrong_results
            && have_met
            && other.triggers.iter().all(|theirs| {
                self.triggers
                    .iter()
                    .any(|ours| ours.has_only_faults_of(theirs) || theirs.has_only_faults_of(ours))
            })
    }

    fn absorb(&mut self, other: Self) {
        self.runs += other.runs;
        self.after_seeds = self.after_seeds.min(other.after_seeds);
        self.triggers = Trigger::merge([&self.triggers[..], &other.triggers].concat());
        *self.consequences.entry(other.key).or_default() += other.runs;
        add_counts(&mut self.consequences, &other.consequences);
        self.consequences.remove(&self.key);
    }
}

/// One kind of anomaly in a whole campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AnomalyCount {
    /// The identity of the failure.
    #[serde(flatten)]
    pub key: FindingKey,
    /// The seriousness of the anomaly.
    pub category: Category,
    /// The number of runs that had this anomaly.
    pub runs: usize,
    /// The runs, grouped by the faults that cause the anomaly.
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

    /// Sums the failures of all cells. Sorts them by category, then by frequency.
    pub(super) fn from_cells<'a>(
        cells: impl Iterator<Item = (&'a Cell, &'a Vec<CellFailure>)>,
    ) -> Vec<Self> {
        let mut by_kind = BTreeMap::new();
        for (cell, failures) in cells {
            for failure in failures {
                let count = by_kind
                    .entry((failure.category, &failure.key))
                    .or_insert_with(|| Self::with_example(cell, failure));
                count.runs += failure.runs;
                count.triggers = Trigger::merge([&count.triggers[..], &failure.triggers].concat());
                add_counts(&mut count.consequences, &failure.consequences);
            }
        }

        let mut counts: Vec<Self> = by_kind.into_values().collect();
        counts.sort_by_key(|count| (count.category, Reverse(count.runs)));
        counts
    }

    /// Creates a count of zero, whose example is the first run of `failure`.
    fn with_example(cell: &Cell, failure: &CellFailure) -> Self {
        Self {
            key: failure.key.clone(),
            category: failure.category,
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

fn add_counts(sums: &mut BTreeMap<FindingKey, usize>, counts: &BTreeMap<FindingKey, usize>) {
    for (key, count) in counts {
        *sums.entry(key.clone()).or_default() += count;
    }
}
