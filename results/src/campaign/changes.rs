//! Compares the anomalies of two campaigns.

use std::collections::BTreeMap;

use checker::Verdict;
use serde::{Deserialize, Serialize};

use super::anomalies::{Category, CellFailure};
use super::document::{CampaignDocument, CellResult};
use super::records::Origin;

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
    pub kind: String,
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

impl Changes {
    /// Compares `now` with the campaign `before`, which started at `previous`.
    #[must_use]
    pub fn new(previous: Origin, before: &CampaignDocument, now: &CampaignDocument) -> Self {
        let mut counts: BTreeMap<_, [usize; 2]> = BTreeMap::new();
        for (side, campaign) in [before, now].into_iter().enumerate() {
            for CellResult { cell, failures, .. } in &campaign.cells {
                for it in failures
                    .iter()
                    .filter(|it| it.category != Category::Inconclusive)
                {
                    let key = (it.category, &it.cause, (&cell.program, cell.label()));
                    counts.entry(key).or_default()[side] += it.runs.max(1);
                }
            }
        }
        // A program that no longer starts has not fixed its stale reads.
        let is_tested = |result: &&CellResult| {
            let is_blocked = |it: &CellFailure| it.category == Category::NodeError;
            let mut blocked = result.failures.iter().filter(|it| is_blocked(it));
            !now.void
                && result.verdict != Verdict::Unknown
                && blocked.all(|it| it.runs < result.runs)
        };
        let tested = now.cells.iter().filter(is_tested);
        let tested: std::collections::BTreeSet<_> = tested
            .map(|result| (&result.cell.program, result.cell.label()))
            .collect();
        let changes = counts
            .into_iter()
            .map(|((_, kind, cell), [runs_before, runs_now])| Change {
                status: match (runs_before, runs_now) {
                    (0, _) => ChangeStatus::New,
                    (_, 1..) => ChangeStatus::StillFailing,
                    _ if tested.contains(&cell) => ChangeStatus::Fixed,
                    _ => ChangeStatus::NotTested,
                },
                kind: kind.clone(),
                program: cell.0.clone(),
                workload: cell.1,
                runs_before,
                runs_now,
            });
        let mut changes: Vec<Change> = changes.collect();
        changes.sort_by_key(|change| change.status);
        Self { previous, changes }
    }

    /// Returns one sentence with the number of new, remaining and fixed anomalies.
    #[must_use]
    pub fn summary(&self) -> String {
        let counts = [
            ChangeStatus::New,
            ChangeStatus::StillFailing,
            ChangeStatus::Fixed,
        ]
        .map(|it| {
            let count = self
                .changes
                .iter()
                .filter(|change| change.status == it)
                .count();
            format!("{count} {}", it.label())
        });
        format!(
            "Since the previous campaign ({}): {}.",
            self.previous,
            counts.join(", ")
        )
    }
}
