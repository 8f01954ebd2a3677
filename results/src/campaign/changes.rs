//! Compares the anomalies of two campaigns.

use std::collections::BTreeMap;

use checker::Verdict;
use serde::{Deserialize, Serialize};

use super::anomalies::{Category, CellFailure};
use super::document::CampaignDocument;
use super::records::{Cell, Origin, Records};
use super::run_record::RunRecord;
use crate::document::FindingKey;

/// The differences from the previous campaign of the same name, as stored in `changes.json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Changes {
    /// The time and the commit of the previous campaign.
    pub previous: Origin,
    /// New anomalies, then remaining ones, then fixed ones.
    pub changes: Vec<Change>,
}

/// The status of one kind of anomaly in one cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// Whether the anomaly is new, remains or is fixed.
    pub status: ChangeStatus,
    /// The anomaly id.
    #[serde(flatten)]
    pub key: FindingKey,
    /// The name of the program.
    pub program: String,
    /// The workload, followed by the options that distinguish the cell.
    pub workload: String,
    /// The number of runs that had the anomaly in the previous campaign.
    pub runs_before: usize,
    /// The number of runs that have it now.
    pub runs_now: usize,
}

/// The way in which an anomaly changed between two campaigns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChangeStatus {
    /// Only this campaign found it.
    New,
    /// Both campaigns found it.
    StillFailing,
    /// Only the previous campaign found it, and its failing plans have run again and passed.
    Fixed,
    /// Only the previous campaign found it, but one of its failing plans has not passed since.
    NotTested,
}

impl ChangeStatus {
    /// Returns the name used in reports.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::StillFailing => "still failing",
            Self::Fixed => "fixed",
            Self::NotTested => "not tested",
        }
    }
}

/// The identity of a cell across campaigns.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CellName<'a> {
    program: &'a str,
    workload: String,
}

impl<'a> CellName<'a> {
    fn new(cell: &'a Cell) -> Self {
        Self {
            program: &cell.program,
            workload: cell.label(),
        }
    }
}

/// One kind of anomaly in one cell. The order of the fields is the order in reports.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Finding<'a> {
    category: Category,
    key: FindingKey,
    cell: CellName<'a>,
}

/// The number of runs that had a finding in each of the two campaigns.
#[derive(Default)]
struct RunCounts {
    before: usize,
    now: usize,
    /// Whether an example of the previous campaign has not passed in this one.
    is_unresolved: bool,
}

/// Returns the conclusive findings of a campaign, each with its cell and its runs.
fn findings(campaign: &CampaignDocument) -> Vec<(Finding<'_>, &Cell, &CellFailure)> {
    let mut findings = Vec::new();
    for result in &campaign.cells {
        for failure in &result.failures {
            if failure.category == Category::Inconclusive {
                continue;
            }
            let finding = Finding {
                category: failure.category,
                key: failure.key.without_location(),
                cell: CellName::new(&result.cell),
            };
            findings.push((finding, &result.cell, failure));
        }
    }
    findings
}

/// Returns the number of runs that list a finding under another headline.
fn count_as_consequence(campaign: &CampaignDocument, finding: &Finding<'_>) -> usize {
    campaign
        .cells
        .iter()
        .filter(|result| result.invalid > 0 && CellName::new(&result.cell) == finding.cell)
        .flat_map(|result| &result.failures)
        .flat_map(|failure| &failure.consequences)
        .filter(|(key, _)| key.without_location() == finding.key)
        .map(|(_, runs)| runs)
        .sum()
}

impl Records {
    /// Returns the runs that stand for `failure`: one for each set of faults that causes it.
    fn examples<'a>(&'a self, failure: &'a CellFailure) -> impl Iterator<Item = &'a RunRecord> {
        let is_example =
            |run: &&RunRecord| failure.triggers.iter().any(|trigger| trigger.id == run.id);
        self.runs.values().filter(is_example)
    }

    /// Returns the runs that a later campaign must pass in order to call their findings fixed.
    #[must_use]
    pub fn failing_examples(&self) -> Vec<RunRecord> {
        let document = CampaignDocument::from_records(self);
        let failures = document.cells.iter().flat_map(|result| &result.failures);
        failures
            .flat_map(|failure| self.examples(failure))
            .cloned()
            .collect()
    }

    /// Returns whether the plan of `earlier`, a run of `earlier_cell`, has passed.
    fn has_passed(&self, earlier: &RunRecord, earlier_cell: &Cell) -> bool {
        let name = CellName::new(earlier_cell);
        self.non_control_runs().any(|(cell, run)| {
            // Only a baseline that fails has a record, and other runs start after one that passes.
            let is_same_plan = if earlier.is_baseline {
                cell.options_hash == earlier_cell.options_hash
            } else {
                run.plan_hash == earlier.plan_hash
            };
            run.verdict == Verdict::Valid && is_same_plan && CellName::new(cell) == name
        })
    }
}

impl Changes {
    /// Compares the records of a campaign with those of the previous one.
    #[must_use]
    pub fn new(previous: &Records, current: &Records) -> Self {
        let before = &CampaignDocument::from_records(previous);
        let now = &CampaignDocument::from_records(current);

        let mut counts: BTreeMap<Finding<'_>, RunCounts> = BTreeMap::new();
        for (finding, cell, failure) in findings(before) {
            let mut examples = previous.examples(failure);
            let have_passed = examples.all(|run| current.has_passed(run, cell));
            let runs = counts.entry(finding).or_default();
            runs.before += failure.runs;
            runs.is_unresolved |= !have_passed || now.void;
        }
        for (finding, _, failure) in findings(now) {
            counts.entry(finding).or_default().now += failure.runs;
        }

        for (finding, runs) in &mut counts {
            runs.before += count_as_consequence(before, finding);
            runs.now += count_as_consequence(now, finding);
        }

        let mut changes = Vec::new();
        for (finding, runs) in counts {
            let status = if runs.before == 0 {
                ChangeStatus::New
            } else if runs.now > 0 {
                ChangeStatus::StillFailing
            } else if runs.is_unresolved {
                ChangeStatus::NotTested
            } else {
                ChangeStatus::Fixed
            };
            changes.push(Change {
                status,
                key: finding.key,
                program: finding.cell.program.to_owned(),
                workload: finding.cell.workload,
                runs_before: runs.before,
                runs_now: runs.now,
            });
        }
        changes.sort_by_key(|change| change.status);

        Self {
            previous: previous.manifest.origin.clone(),
            changes,
        }
    }

    /// Returns one sentence with the number of new, remaining and fixed anomalies.
    #[must_use]
    pub fn summary(&self) -> String {
        format!(
            "Since the previous campaign ({}): {}, {}, {}.",
            self.previous,
            self.describe_count(ChangeStatus::New),
            self.describe_count(ChangeStatus::StillFailing),
            self.describe_count(ChangeStatus::Fixed)
        )
    }

    /// Returns a phrase such as `2 fixed`.
    fn describe_count(&self, status: ChangeStatus) -> String {
        let count = self
            .changes
            .iter()
            .filter(|change| change.status == status)
            .count();
        format!("{count} {}", status.label())
    }
}
