//! Compares the findings of two campaigns.

use std::collections::BTreeMap;

use checker::Verdict;
use serde::{Deserialize, Serialize};

use super::anomalies::CellFailure;
use super::document::CampaignDocument;
use super::finding::{Finding, match_findings};
use super::memory::{CellMemory, Memory, OpenFinding};
use super::records::{Origin, Records};
use super::run_record::RunRecord;
use crate::document::FindingKey;

/// The differences from the previous campaign of the same name, as stored in `changes.json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Changes {
    /// The time and the commit of the previous campaign.
    pub previous: Origin,
    /// New findings, then remaining ones, then fixed ones.
    pub changes: Vec<Change>,
}

/// The status of one finding in one cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// Whether the finding is new, remains or is fixed.
    pub status: ChangeStatus,
    /// The identity of the finding.
    #[serde(flatten)]
    pub finding: Finding,
    /// The name of the program.
    pub program: String,
    /// The workload, followed by the options that distinguish the cell.
    pub workload: String,
    /// The number of runs that had it in the previous campaign.
    pub runs_before: usize,
    /// The number of runs that have it now.
    pub runs_now: usize,
}

/// The way in which a finding changed between two campaigns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChangeStatus {
    /// Only this campaign found it.
    New,
    /// Both campaigns found it.
    StillFailing,
    /// This campaign found it, and the user has accepted it.
    Known,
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
            Self::Known => "known",
            Self::Fixed => "fixed",
            Self::NotTested => "not tested",
        }
    }
}

/// Returns whether the runs of `cause`, which also had `others`, have shown `finding` too. Which
/// anomaly is the headline can vary.
fn is_consequence<'a>(
    finding: &Finding,
    cause: &Finding,
    mut others: impl Iterator<Item = &'a FindingKey>,
) -> bool {
    others.any(|key| Finding::new(key.clone(), &cause.faults).may_cover(finding))
}

/// Returns the changes for the `failures` of a cell, and the `open` findings that are not among
/// them.
fn compare_cell<'a>(
    open: &'a [OpenFinding],
    failures: &[&CellFailure],
    to_change: impl Fn(ChangeStatus, &Finding, usize, usize) -> Change,
) -> (Vec<Change>, Vec<&'a OpenFinding>) {
    let known = Vec::from_iter(open.iter().map(|earlier| earlier.finding.clone()));
    let found = Vec::from_iter(failures.iter().map(|failure| &failure.finding));
    let matches = match_findings(&known, &found);

    let mut changes = Vec::new();
    for (failure, index) in failures.iter().zip(&matches) {
        let earlier = index.map(|index| &open[index]).or_else(|| {
            open.iter()
                .find(|old| is_consequence(&failure.finding, &old.finding, old.consequences.iter()))
        });
        let status = match earlier {
            _ if failure.accepted.is_some() => ChangeStatus::Known,
            Some(_) => ChangeStatus::StillFailing,
            None => ChangeStatus::New,
        };
        let runs_before = earlier.map_or(0, |earlier| earlier.runs);
        changes.push(to_change(
            status,
            &failure.finding,
            runs_before,
            failure.runs,
        ));
    }

    let mut missing = Vec::new();
    for (index, earlier) in open.iter().enumerate() {
        if matches.contains(&Some(index)) {
            continue;
        }
        let finding = &earlier.finding;
        let cause = failures
            .iter()
            .find(|failure| is_consequence(finding, &failure.finding, failure.consequences.keys()));
        match cause {
            Some(cause) => {
                let status = ChangeStatus::StillFailing;
                changes.push(to_change(status, finding, earlier.runs, cause.runs));
            }
            None => missing.push(earlier),
        }
    }
    (changes, missing)
}

impl Records {
    /// Returns whether the plan of `earlier`, a run of `earlier_cell`, has passed.
    fn has_passed(&self, earlier: &RunRecord, earlier_cell: &CellMemory) -> bool {
        self.non_control_runs().any(|(cell, run)| {
            // Only a baseline that fails has a record, and other runs start after one that passes.
            let is_same_plan = if earlier.is_baseline {
                cell.options_hash == earlier_cell.options_hash
            } else {
                run.plan_hash == earlier.plan_hash
            };
            run.verdict == Verdict::Valid && is_same_plan && earlier_cell.is_about(cell)
        })
    }
}

impl Changes {
    /// Compares the records of a campaign with the state after the previous one.
    #[must_use]
    pub fn new(previous: &Memory, current: &Records) -> Self {
        let now = CampaignDocument::from_records(current);
        let mut cells = BTreeMap::new();
        for earlier in &previous.cells {
            let name = (&earlier.program, earlier.workload.clone());
            cells.insert(name, (Some(earlier), Vec::new()));
        }
        for result in &now.cells {
            let name = (&result.cell.program, result.cell.label());
            let (_, failures) = cells.entry(name).or_default();
            failures.extend(
                result
                    .failures
                    .iter()
                    .filter(|failure| failure.is_conclusive()),
            );
        }

        let mut changes = Vec::new();
        for ((program, workload), (earlier, failures)) in cells {
            let to_change = |status, finding: &Finding, runs_before, runs_now| Change {
                status,
                finding: finding.clone(),
                program: program.clone(),
                workload: workload.clone(),
                runs_before,
                runs_now,
            };
            let open = earlier.map_or(&[][..], |earlier| &earlier.findings);
            let (found, missing) = compare_cell(open, &failures, to_change);
            changes.extend(found);

            for open in missing {
                let has_passed = |run| earlier.is_some_and(|cell| current.has_passed(run, cell));
                let status = if open.examples.iter().all(has_passed) && !now.void {
                    ChangeStatus::Fixed
                } else {
                    ChangeStatus::NotTested
                };
                changes.push(to_change(status, &open.finding, open.runs, 0));
            }
        }
        changes.sort_by_key(|change| change.status);

        Self {
            previous: previous.origin.clone(),
            changes,
        }
    }

    /// Returns one sentence with the number of new, remaining and fixed findings.
    #[must_use]
    pub fn summary(&self) -> String {
        use ChangeStatus::{Fixed, Known, New, StillFailing};

        let has_known = self.changes.iter().any(|change| change.status == Known);
        let mut statuses = vec![New, StillFailing, Known, Fixed];
        statuses.retain(|&status| status != Known || has_known);
        let counts = Vec::from_iter(
            statuses
                .into_iter()
                .map(|status| self.describe_count(status)),
        );
        format!(
            "Since the previous campaign ({}): {}.",
            self.previous,
            counts.join(", ")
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
