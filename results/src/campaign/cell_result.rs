//! The verdict of one cell of a campaign, computed from its runs.

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::{pluralize, truncate};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::pair_name;

use super::anomalies::CellFailure;
use super::coverage::UntriedFaults;
use super::fault_table::FaultRow;
use super::memory::CellMemory;
use super::records::{Cell, Manifest, Records, Shard};
use super::run_record::RunRecord;

/// The results of one program with one set of options.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CellResult {
    /// The program and its options.
    #[serde(flatten)]
    pub cell: Cell,
    /// The verdict for this cell: `invalid` if more runs failed than `max_failure_rate` allows.
    pub verdict: Verdict,
    /// The number of completed runs.
    pub runs: usize,
    /// The number of runs that failed.
    pub invalid: usize,
    /// The number of those whose finding is accepted. They do not count toward the verdict.
    #[serde(default)]
    pub known: usize,
    /// The number of earlier findings whose runs were not repeated. The cell then cannot pass.
    #[serde(default)]
    pub not_retested: usize,
    /// The number of inconclusive runs.
    pub unknown: usize,
    /// The number of inconclusive runs that the machine may have spoiled, for example by killing
    /// their worker. The cell cannot pass until they have been repeated.
    pub machine_failed: usize,
    /// The number of runs that exercised too little, if enough others make up for them. Otherwise
    /// such runs count as inconclusive.
    pub untested: usize,
    /// The faults that no run has tested on one of their roles. The cell then cannot pass.
    pub untried: Option<UntriedFaults>,
    /// Whether the run without random faults did not pass, so that no others were started.
    pub baseline_failed: bool,
    /// The number of passing runs that recovered late.
    pub late: usize,
    /// The longest time that one of them took to recover, in seconds.
    pub max_late_s: Option<u64>,
    /// The table of roles and faults.
    pub fault_table: Vec<FaultRow>,
    /// The number of failed runs that did not fail again when retried.
    pub flaky: usize,
    /// The messages of the assertions that must be true at least once, but were so in no run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsatisfied: Vec<String>,
    /// The number of pairs of an event and a fault that the runs could aim at.
    pub known_pairs: usize,
    /// The pairs that have occurred in this or an earlier campaign, such as
    /// `kill at redis: rename dump.rdb`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub tried_pairs: BTreeSet<String>,
    /// The planned runs that were not completed, as inclusive ranges of 1-based run numbers.
    /// With a time budget, it is empty unless the cell has no runs at all.
    pub not_done: Vec<[u32; 2]>,
    /// The findings, with safety violations first and accepted ones last.
    pub failures: Vec<CellFailure>,
}

impl CellResult {
    pub(super) fn from_records(records: &Records, cell_index: usize) -> Self {
        let manifest = &records.manifest;
        let cell = manifest.cells[cell_index].clone();
        let runs: Vec<&RunRecord> = records.cell_runs(cell_index).collect();

        let mut counted = runs.clone();
        if has_enough_coverage(&cell, &runs) && !have_most_injections_missed(&runs) {
            counted.retain(|run| !run.untested);
        }
        let count = |verdict| counted.iter().filter(|run| run.verdict == verdict).count();
        let invalid = count(Verdict::Invalid);
        let unknown = count(Verdict::Unknown);
        let untested = runs.len() - counted.len();
        let machine_failed = runs.iter().filter(|run| run.machine_failed).count();

        let earlier = manifest.memory_of(&cell);
        let failures = CellFailure::from_runs(&counted, &manifest.accepted_in(&cell));
        let accepted = failures.iter().filter(|failure| failure.accepted.is_some());
        let known: usize = accepted.clone().map(|failure| failure.runs).sum();
        // Such a failure may end a run before it has tested anything.
        let without_faults = accepted.filter(|failure| failure.finding.faults.is_empty());
        let blocked: usize = without_faults.map(|failure| failure.runs).sum();

        let baseline_failed = runs.iter().any(|run| run.is_baseline);
        // Another shard may have the other runs.
        let has_all_runs = !baseline_failed && !runs.is_empty() && manifest.shard == Shard::WHOLE;
        let untried = UntriedFaults::find(manifest, cell_index, &runs).filter(|_| has_all_runs);
        let awaited = records.awaiting_retest(cell_index);
        let not_retested = if has_all_runs { awaited.len() } else { 0 };
        let not_done = missing_runs(manifest, cell_index, &runs);
        let is_partial = runs.len() == unknown + blocked
            || machine_failed + not_retested > 0
            || !not_done.is_empty()
            || untried.is_some();

        let allowed = known + allowed_failures(manifest, &cell, runs.len(), untested);
        let verdict = if invalid > allowed {
            Verdict::Invalid
        } else if invalid + unknown > allowed || is_partial {
            Verdict::Unknown
        } else {
            Verdict::Valid
        };

        let planned = manifest.planned_injections(cell_index);
        Self {
            cell,
            verdict,
            runs: runs.len(),
            invalid,
            known,
            not_retested,
            unknown,
            machine_failed,
            untested,
            untried,
            unsatisfied: unsatisfied_assertions(&runs),
            known_pairs: runs.iter().map(|run| run.pair_count).max().unwrap_or(0),
            tried_pairs: tried_pairs(&runs, earlier),
            flaky: runs.iter().filter(|run| run.flaky).count(),
            not_done,
            baseline_failed,
            late: runs.iter().filter(|run| run.late_s.is_some()).count(),
            max_late_s: runs.iter().filter_map(|run| run.late_s).max(),
            fault_table: FaultRow::from_runs(planned, &runs, &failures, earlier),
            failures,
        }
    }

    /// Returns the part of the cell's note that follows the failures.
    pub(crate) fn remarks(&self) -> String {
        const MAX_ASSERTIONS_CHARS: usize = 400;

        let mut parts = Vec::new();
        if self.baseline_failed {
            parts.push("the run without faults must pass first".to_owned());
        }
        if self.known == self.runs && self.known > 0 && self.verdict == Verdict::Unknown {
            parts.push("every run ended at a known finding".to_owned());
        }
        if self.not_retested > 0 {
            let findings = pluralize(self.not_retested, "earlier finding");
            parts.push(format!("{findings} not run again"));
        }
        if let Some(seconds) = self.max_late_s {
            parts.push(format!(
                "{} recovered late, after up to {seconds} s",
                self.late
            ));
        }
        if self.flaky > 0 {
            parts.push(format!("{} flaky", self.flaky));
        }
        if self.untested > 0 {
            parts.push(format!("{} tested too little", self.untested));
        }
        parts.extend(self.untried.as_ref().map(UntriedFaults::describe));
        if !self.not_done.is_empty() {
            parts.push(self.describe_missing_runs());
        }
        if !self.unsatisfied.is_empty() {
            let quoted: Vec<String> = self
                .unsatisfied
                .iter()
                .map(|message| format!("{message:?}"))
                .collect();
            let list = truncate(&quoted.join(", "), MAX_ASSERTIONS_CHARS);
            parts.push(format!("never satisfied: {list}"));
        }
        if self.known_pairs > 0 {
            parts.push(format!(
                "tried {} of {} pairs of event and fault",
                self.tried_pairs.len().min(self.known_pairs),
                self.known_pairs
            ));
        }
        parts.join("; ")
    }

    /// Describes the first ranges of `not_done`.
    fn describe_missing_runs(&self) -> String {
        const MAX_LISTED_RANGES: usize = 3;

        if self.runs == 0 {
            return "no run was completed".to_owned();
        }

        let mut ranges = Vec::new();
        for [first, last] in self.not_done.iter().take(MAX_LISTED_RANGES) {
            if first == last {
                ranges.push(first.to_string());
            } else {
                ranges.push(format!("{first} to {last}"));
            }
        }
        if self.not_done.len() > MAX_LISTED_RANGES {
            ranges.push("...".to_owned());
        }
        format!("missing runs: {}", ranges.join(", "))
    }
}

/// Returns whether at least a tenth of a cell's runs reached a verdict. If the cell asks for
/// faults, only the runs with faults count. Drawn options leave some runs with nothing to check.
fn has_enough_coverage(cell: &Cell, runs: &[&RunRecord]) -> bool {
    let mut relevant: usize = 0;
    let mut decided = 0;
    for run in runs {
        if !cell.faults.is_empty() && run.faults.is_empty() {
            continue;
        }
        relevant += 1;
        if run.verdict != Verdict::Unknown {
            decided += 1;
        }
    }
    10 * decided >= relevant.max(1)
}

/// Returns whether most runs for the table of roles and faults tested too little. Their faults
/// are aimed at the measured work, so they should seldom miss it.
fn have_most_injections_missed(runs: &[&RunRecord]) -> bool {
    let injected = runs.iter().filter(|run| run.injection.is_some());
    let missed = injected.clone().filter(|run| run.untested).count();
    2 * missed > injected.count()
}

fn tried_pairs(runs: &[&RunRecord], earlier: Option<&CellMemory>) -> BTreeSet<String> {
    let mut pairs = earlier.map_or_else(BTreeSet::new, |known| known.pairs.clone());
    for run in runs {
        if let Some(event) = &run.event {
            pairs.insert(pair_name(&run.faults.join(", "), event));
        }
    }
    pairs
}

fn unsatisfied_assertions(runs: &[&RunRecord]) -> Vec<String> {
    let mut assertions: BTreeMap<&String, bool> = BTreeMap::new();
    for run in runs {
        for (message, is_satisfied) in &run.assertions {
            *assertions.entry(message).or_default() |= is_satisfied;
        }
    }

    assertions
        .into_iter()
        .filter(|(_, is_satisfied)| !is_satisfied)
        .map(|(message, _)| message.clone())
        .collect()
}

/// Computes [`CellResult::not_done`] from the gaps between the completed `runs` of a cell.
fn missing_runs(manifest: &Manifest, cell_index: usize, runs: &[&RunRecord]) -> Vec<[u32; 2]> {
    // A time budget decides the number of runs, so none are missing once a cell has started.
    if runs
        .first()
        .is_some_and(|run| manifest.is_timed || run.is_baseline)
    {
        return Vec::new();
    }

    let mut ranges = Vec::new();
    let mut add_gap = |numbers| {
        if let Some(missing) = manifest.shard.select(cell_index, numbers) {
            ranges.push([missing.first + 1, missing.last + 1]);
        }
    };

    let mut next_number = 0;
    for run in runs {
        add_gap(next_number..run.number);
        next_number = run.number + 1;
    }
    add_gap(next_number..manifest.cells[cell_index].planned);
    ranges
}

/// Returns the number of runs of `cell` that may fail. Runs that tested nothing excuse no failure.
fn allowed_failures(
    manifest: &Manifest,
    cell: &Cell,
    completed_runs: usize,
    untested_runs: usize,
) -> usize {
    const ROUNDING_TOLERANCE: f64 = 1e-9;

    // Apply `max_failure_rate` to all planned runs, so that a shard fails only if the whole
    // campaign must fail. With a time budget, only the completed runs count.
    let total = if manifest.is_timed {
        completed_runs
    } else {
        cell.planned as usize
    };
    (cell.max_failure_rate * (total - untested_runs) as f64 + ROUNDING_TOLERANCE) as usize
}
