//! Compares the anomalies of two campaigns.

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use serde::{Deserialize, Serialize};

use super::anomalies::Category;
use super::cell_result::CellResult;
use super::document::CampaignDocument;
use super::records::{Cell, Origin};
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
    /// Only the previous campaign found it, and this campaign tested the same cell.
    Fixed,
    /// The previous campaign found it, and this campaign did not test the cell conclusively.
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
}

/// Returns the conclusive findings of a campaign, each with its number of runs.
fn findings(campaign: &CampaignDocument) -> Vec<(Finding<'_>, usize)> {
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
            findings.push((finding, failure.runs.max(1)));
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

/// Returns whether the absence of an anomaly from this cell means that it is fixed.
fn is_conclusive(result: &CellResult) -> bool {
    // A program that no longer starts has not fixed its stale reads.
    let is_blocked = result
        .failures
        .iter()
        .any(|failure| failure.category == Category::NodeError && failure.runs >= result.runs);
    result.verdict != Verdict::Unknown && !is_blocked && !result.baseline_failed
}

impl Changes {
    /// Compares `now` with the campaign `before`, which started at `previous`.
    #[must_use]
    pub fn new(previous: Origin, before: &CampaignDocument, now: &CampaignDocument) -> Self {
        let mut counts: BTreeMap<Finding<'_>, RunCounts> = BTreeMap::new();
        for (finding, runs) in findings(before) {
            counts.entry(finding).or_default().before += runs;
        }
        for (finding, runs) in findings(now) {
            counts.entry(finding).or_default().now += runs;
        }

        for (finding, runs) in &mut counts {
            runs.before += count_as_consequence(before, finding);
            runs.now += count_as_consequence(now, finding);
        }

        let mut tested_cells = BTreeSet::new();
        for result in &now.cells {
            if !now.void && is_conclusive(result) {
                tested_cells.insert(CellName::new(&result.cell));
            }
        }

        let mut changes = Vec::new();
        for (finding, runs) in counts {
            let status = if runs.before == 0 {
                ChangeStatus::New
            } else if runs.now > 0 {
                ChangeStatus::StillFailing
            } else if tested_cells.contains(&finding.cell) {
                ChangeStatus::Fixed
            } else {
                ChangeStatus::NotTested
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

        Self { previous, changes }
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
