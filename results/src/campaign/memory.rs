//! The state that a campaign passes on to the one that continues it.

use std::collections::BTreeSet;

use checker::Verdict;
use serde::{Deserialize, Serialize};
use workloads::campaign::Injection;
use workloads::random::Seed;

use super::anomalies::CellFailure;
use super::cell_result::CellResult;
use super::fault_table::{InjectionOutcome, InjectionResult};
use super::finding::{Finding, is_subset};
use super::records::{Cell, Origin, Records};
use super::run_record::RunRecord;
use crate::document::FindingKey;

/// The findings and the coverage of a campaign and its predecessors.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Memory {
    /// The time and the commit of the latest of them.
    pub origin: Origin,
    /// The first seed that it could not have used.
    pub next_seed: Seed,
    /// One entry for each of its cells, except the self-checks.
    pub cells: Vec<CellMemory>,
}

/// The findings and the coverage of one cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CellMemory {
    pub(super) program: String,
    /// The workload, followed by the options that distinguish the cell.
    pub(super) workload: String,
    pub(super) options_hash: String,
    /// The findings that have not been shown to be fixed.
    pub findings: Vec<OpenFinding>,
    /// The tested entries of the table of roles and faults, the oldest first.
    pub table: Vec<(Injection, InjectionResult)>,
    /// The kinds of fault that have been tested.
    pub(super) kinds: BTreeSet<String>,
    /// The pairs of an event and a fault that have occurred.
    pub pairs: BTreeSet<String>,
}

/// A finding of an earlier campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenFinding {
    pub(super) finding: Finding,
    pub(super) runs: usize,
    /// The other anomalies of its runs.
    pub(super) consequences: Vec<FindingKey>,
    /// The runs that must pass for it to count as fixed.
    pub examples: Vec<RunRecord>,
}

impl Memory {
    /// Returns the state after the campaign with these `records`.
    #[must_use]
    pub fn after(records: &Records) -> Self {
        let manifest = &records.manifest;
        let mut cells = Vec::new();
        for (index, cell) in manifest.cells.iter().enumerate() {
            if cell.control.is_none() {
                cells.push(CellMemory::after(records, index));
            }
        }

        let planned = manifest.cells.iter().map(|cell| cell.planned);
        Self {
            origin: manifest.origin.clone(),
            next_seed: manifest.seed.nth(planned.max().unwrap_or(0).into()),
            cells,
        }
    }

    /// Makes the next campaign start at `seed`, with an empty table. Only the findings remain.
    pub fn restart_at(&mut self, seed: Seed) {
        self.next_seed = seed;
        for cell in &mut self.cells {
            cell.table.clear();
            cell.kinds.clear();
            cell.pairs.clear();
        }
    }

    /// Returns the entry with the program and the label of `cell`.
    pub(super) fn find(&self, cell: &Cell) -> Option<&CellMemory> {
        self.cells.iter().find(|known| known.is_about(cell))
    }
}

impl CellMemory {
    fn after(records: &Records, index: usize) -> Self {
        let manifest = &records.manifest;
        let cell = &manifest.cells[index];
        let earlier = manifest.memory_of(cell);
        let result = CellResult::from_records(records, index);
        let runs = Vec::from_iter(records.cell_runs(index));

        let mut findings = Vec::new();
        for failure in result
            .failures
            .iter()
            .filter(|failure| failure.is_conclusive())
        {
            findings.push(OpenFinding::new(failure, &runs));
        }
        for open in records.awaiting_retest(index) {
            if !findings
                .iter()
                .any(|found| open.finding.may_cover(&found.finding))
            {
                findings.push(open.clone());
            }
        }

        let mut table = earlier.map_or_else(Vec::new, |known| known.table.clone());
        for (injection, entry) in InjectionResult::from_runs(&runs, &result.failures) {
            if !matches!(
                entry.outcome,
                InjectionOutcome::NotTried | InjectionOutcome::Unknown
            ) {
                table.retain(|(other, _)| other != injection);
                table.push((injection.clone(), entry.for_later(&manifest.origin)));
            }
        }
        // An entry that has failed must be tested again once its finding is fixed.
        table.retain(|(injection, entry)| {
            let faults = [injection.fault.to_string()];
            let is_cause = |open: &OpenFinding| is_subset(&open.finding.faults, &faults);
            entry.outcome < InjectionOutcome::Known || findings.iter().any(is_cause)
        });

        let mut kinds = earlier.map_or_else(BTreeSet::new, |known| known.kinds.clone());
        for run in runs.iter().filter(|run| run.verdict != Verdict::Unknown) {
            kinds.extend(run.effective_faults().iter().cloned());
        }
        Self {
            program: cell.program.clone(),
            workload: cell.label(),
            options_hash: cell.options_hash.clone(),
            findings,
            table,
            kinds,
            pairs: result.tried_pairs,
        }
    }

    pub(super) fn is_about(&self, cell: &Cell) -> bool {
        cell.control.is_none() && self.program == cell.program && self.workload == cell.label()
    }
}

impl OpenFinding {
    /// Keeps a run for each aim of the faults, or only the simplest one of an accepted finding.
    fn new(failure: &CellFailure, runs: &[&RunRecord]) -> Self {
        let limit = if failure.accepted.is_some() {
            1
        } else {
            usize::MAX
        };
        let mut examples = Vec::new();
        for trigger in failure.triggers.iter().take(limit) {
            let run = runs.iter().find(|run| run.id == trigger.id);
            examples.extend(run.map(|&run| run.clone()));
        }
        Self {
            finding: failure.finding.clone(),
            runs: failure.runs,
            consequences: failure.consequences.keys().cloned().collect(),
            examples,
        }
    }
}

impl Records {
    /// Returns the earlier findings of a cell whose plans this campaign has yet to run again.
    pub(super) fn awaiting_retest(&self, cell: usize) -> Vec<&OpenFinding> {
        let manifest = &self.manifest;
        let is_due = |example: &RunRecord| {
            let is_retest = |run: &RunRecord| run.plan_hash == example.plan_hash;
            manifest.retests.contains(&example.plan_hash)
                && self
                    .cell_runs(cell)
                    .all(|run| run.machine_failed || !is_retest(run))
        };
        let earlier = manifest.memory_of(&manifest.cells[cell]);
        let findings = earlier.into_iter().flat_map(|known| &known.findings);
        findings
            .filter(|open| open.examples.iter().any(is_due))
            .collect()
    }
}
