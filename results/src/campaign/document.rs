//! `splitbrain/campaign/1`: the verdict of a campaign.

use std::collections::BTreeMap;

use checker::Verdict;
use checker::formatting::truncate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::anomalies::{AnomalyCount, CellFailure};
use super::records::{Cell, Manifest, Records, RunRecord, Shard};

/// The result of a campaign, as printed by `campaign --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CampaignDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The name of the campaign.
    pub name: String,
    /// The combined verdict of all cells, or `unknown` if a self-check failed.
    pub verdict: Verdict,
    /// A short summary of the result.
    pub summary: String,
    /// Whether a self-check failed, which makes the results unreliable.
    pub void: bool,
    /// A hash of the planned runs.
    pub plan_hash: String,
    /// A hash of the ids, verdicts and journals of all completed runs.
    pub results_hash: String,
    /// Each kind of anomaly that was found, with safety violations first.
    pub anomalies: Vec<AnomalyCount>,
    /// The result for each combination of program and options, excluding self-checks.
    pub cells: Vec<CellResult>,
    /// The self-checks: known-bad programs that must fail and known-good programs that must pass.
    pub controls: Vec<ControlResult>,
}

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
    /// The number of inconclusive runs.
    pub unknown: usize,
    /// The number of runs that exercised too little, if enough others make up for them. Otherwise
    /// such runs count as inconclusive.
    pub untested: usize,
    /// Whether the cell asks for faults, but none of its runs enabled one.
    pub lacks_faults: bool,
    /// The number of failed runs that did not fail again when retried.
    pub flaky: usize,
    /// The messages of the assertions that must be true at least once, but were so in no run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsatisfied: Vec<String>,
    /// The planned runs that were not completed, as inclusive ranges of 1-based run numbers.
    /// With a time budget, it is empty unless the cell has no runs at all.
    pub not_done: Vec<[u32; 2]>,
    /// The first run for each kind of anomaly, with safety violations first and inconclusive runs
    /// last.
    pub failures: Vec<CellFailure>,
}

/// The result of one self-check on one workload.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ControlResult {
    /// The name of the program.
    pub program: String,
    /// The name of the workload.
    pub workload: String,
    /// True if the program is expected to fail, and false if it is expected to pass.
    pub must_fail: bool,
    /// Whether the program behaved as expected. Null while the remaining runs could still decide
    /// this.
    pub behaves: Option<bool>,
}

impl CampaignDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/campaign/1";

    /// Computes the verdict of a campaign. If `records` holds a single shard, only the runs of that
    /// shard count. Takes time linear in the number of records.
    #[must_use]
    pub fn from_records(records: &Records) -> Self {
        let manifest = &records.manifest;
        let mut cells = Vec::new();
        let mut control_cells = Vec::new();
        for index in 0..manifest.cells.len() {
            let result = CellResult::from_records(records, index);
            if result.cell.control.is_some() {
                control_cells.push(result);
            } else if result.runs > 0 || !result.not_done.is_empty() {
                cells.push(result);
            }
        }
        let controls = control_results(&control_cells);

        let mut verdict = Verdict::merge(cells.iter().map(|cell| cell.verdict));
        let mut summary = describe_run_counts(&cells);
        if let Some(reason) = incomplete_reason(records, &cells, &controls) {
            verdict = verdict.max(Verdict::Unknown);
            summary += &format!(" {reason}");
        }

        let failed_control = controls
            .iter()
            .find(|control| control.behaves == Some(false));
        if let Some(control) = failed_control {
            verdict = Verdict::Unknown;
            summary = describe_failed_control(control);
        }

        let failures = cells.iter().map(|result| (&result.cell, &result.failures));
        Self {
            schema: Self::SCHEMA.to_owned(),
            name: manifest.name.clone(),
            verdict,
            summary,
            void: failed_control.is_some(),
            plan_hash: manifest.plan_hash.clone(),
            results_hash: hash_results(records),
            anomalies: AnomalyCount::from_cells(failures),
            cells,
            controls,
        }
    }
}

/// Returns a sentence with the number of failed and inconclusive runs.
fn describe_run_counts(cells: &[CellResult]) -> String {
    let runs: usize = cells.iter().map(|cell| cell.runs).sum();
    let failed: usize = cells.iter().map(|cell| cell.invalid).sum();
    let unknown: usize = cells.iter().map(|cell| cell.unknown).sum();
    if unknown == 0 {
        format!("{failed} of {runs} runs failed.")
    } else {
        format!("{failed} of {runs} runs failed, {unknown} inconclusive.")
    }
}

/// Explains why a self-check makes the campaign void.
fn describe_failed_control(control: &ControlResult) -> String {
    let program = &control.program;
    let workload = &control.workload;
    if control.must_fail {
        format!(
            "Self-check failed: the known-bad node `{program}` did not fail {workload}. \
             The runs may be too short or inject too few faults to expose bugs."
        )
    } else {
        format!(
            "Self-check failed: the known-good node `{program}` did not pass {workload}. \
             Even a correct program may fail with these options or on this machine."
        )
    }
}

/// Computes [`CampaignDocument::results_hash`].
fn hash_results(records: &Records) -> String {
    let mut hasher = blake3::Hasher::new();
    for run in records.runs.values() {
        let line = format!("{} {} {}\n", run.id, run.verdict, run.journal_hash);
        hasher.update(line.as_bytes());
    }
    format!("blake3:{}", hasher.finalize())
}

/// Returns a message that explains why the campaign is incomplete, or `None` if it is complete.
fn incomplete_reason(
    records: &Records,
    cells: &[CellResult],
    controls: &[ControlResult],
) -> Option<String> {
    let manifest = &records.manifest;
    let missing = manifest.missing_shards();
    let has_undecided_control =
        manifest.shard == Shard::WHOLE && controls.iter().any(|control| control.behaves.is_none());
    let lacks_runs = |result: &CellResult| result.runs == 0 || !result.not_done.is_empty();

    if missing == [manifest.shard] {
        Some("The campaign is incomplete. Run the same command to resume it.".to_owned())
    } else if !missing.is_empty() {
        Some(describe_missing_shards(&missing))
    } else if cells.iter().any(|cell| cell.lacks_faults) {
        Some("No run enabled the requested faults. Use more seeds, or swarm = false.".to_owned())
    } else if has_undecided_control || cells.iter().any(lacks_runs) {
        Some("Some runs are missing.".to_owned())
    } else {
        None
    }
}

/// Returns a sentence that names the first of the `missing` shards.
fn describe_missing_shards(missing: &[Shard]) -> String {
    const MAX_LISTED_SHARDS: usize = 10;

    let names: Vec<String> = missing
        .iter()
        .take(MAX_LISTED_SHARDS)
        .map(Shard::to_string)
        .collect();
    let more = if missing.len() > MAX_LISTED_SHARDS {
        " and more"
    } else {
        ""
    };
    format!("Missing or unfinished shards: {}{more}.", names.join(", "))
}

/// Evaluates the self-check cells, grouped by workload, expected verdict and program.
fn control_results(cells: &[CellResult]) -> Vec<ControlResult> {
    let mut groups: BTreeMap<_, Vec<&CellResult>> = BTreeMap::new();
    for result in cells {
        let must_fail = result.cell.control == Some(Verdict::Invalid);
        groups
            .entry((&result.cell.workload, must_fail, &result.cell.program))
            .or_default()
            .push(result);
    }

    let mut controls = Vec::new();
    for ((workload, must_fail, program), group) in groups {
        controls.push(ControlResult {
            program: program.clone(),
            workload: workload.clone(),
            must_fail,
            behaves: control_behaves(&group, must_fail),
        });
    }
    controls
}

/// Computes [`ControlResult::behaves`] from the cells of one self-check.
fn control_behaves(cells: &[&CellResult], must_fail: bool) -> Option<bool> {
    let has_failed = cells.iter().any(|result| result.invalid > 0);
    if has_failed {
        return Some(must_fail);
    }

    let is_complete = cells
        .iter()
        .all(|result| result.runs == result.cell.planned as usize);
    if !is_complete {
        return None;
    }

    let has_passed = cells.iter().any(|result| result.runs > result.unknown);
    Some(has_passed && !must_fail)
}

/// Returns whether at least a tenth of a cell's runs reached a verdict. If the cell asks for
/// faults, only the runs with faults count. Drawn options leave some runs with nothing to check.
fn has_enough_coverage(cell: &Cell, runs: &[&RunRecord]) -> bool {
    let mut relevant: usize = 0;
    let mut decided = 0;
    for run in runs {
        if cell.has_faults && run.faults.is_empty() {
            continue;
        }
        relevant += 1;
        if run.verdict != Verdict::Unknown {
            decided += 1;
        }
    }
    10 * decided >= relevant.max(1)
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
    if manifest.is_timed && !runs.is_empty() {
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

/// Returns the number of runs of `cell` that may fail.
fn allowed_failures(manifest: &Manifest, cell: &Cell, completed_runs: usize) -> usize {
    const ROUNDING_TOLERANCE: f64 = 1e-9;

    // Apply `max_failure_rate` to all planned runs, so that a shard fails only if the whole
    // campaign must fail. With a time budget, only the completed runs count.
    let total = if manifest.is_timed {
        completed_runs
    } else {
        cell.planned as usize
    };
    (cell.max_failure_rate * total as f64 + ROUNDING_TOLERANCE) as usize
}

impl CellResult {
    fn from_records(records: &Records, cell_index: usize) -> Self {
        let manifest = &records.manifest;
        let cell = manifest.cells[cell_index].clone();
        let runs: Vec<&RunRecord> = records.cell_runs(cell_index).collect();

        let mut counted = runs.clone();
        if has_enough_coverage(&cell, &runs) {
            counted.retain(|run| !run.untested);
        }
        let count = |verdict| counted.iter().filter(|run| run.verdict == verdict).count();
        let invalid = count(Verdict::Invalid);
        let unknown = count(Verdict::Unknown);

        // Another shard may have the runs with faults.
        let lacks_faults = cell.has_faults
            && manifest.shard == Shard::WHOLE
            && runs.iter().all(|run| run.faults.is_empty());
        let not_done = missing_runs(manifest, cell_index, &runs);
        let is_partial = runs.len() == unknown || !not_done.is_empty() || lacks_faults;

        let allowed = allowed_failures(manifest, &cell, runs.len());
        let verdict = if invalid > allowed {
            Verdict::Invalid
        } else if invalid + unknown > allowed || is_partial {
            Verdict::Unknown
        } else {
            Verdict::Valid
        };

        Self {
            cell,
            verdict,
            runs: runs.len(),
            invalid,
            unknown,
            untested: runs.len() - counted.len(),
            lacks_faults: lacks_faults && !runs.is_empty(),
            unsatisfied: unsatisfied_assertions(&runs),
            flaky: runs.iter().filter(|run| run.flaky).count(),
            not_done,
            failures: CellFailure::from_runs(&counted),
        }
    }

    /// Returns a one-line summary of the anomalies, the flaky runs and the missing runs.
    #[must_use]
    pub fn note(&self) -> String {
        const MAX_ASSERTIONS_CHARS: usize = 400;

        let mut parts = Vec::new();
        if !self.failures.is_empty() {
            let kinds: Vec<String> = self
                .failures
                .iter()
                .map(|failure| format!("{} {}", failure.runs, failure.cause))
                .collect();
            parts.push(kinds.join(", "));
        }
        if self.flaky > 0 {
            parts.push(format!("{} flaky", self.flaky));
        }
        if self.untested > 0 {
            parts.push(format!("{} tested too little", self.untested));
        }
        if self.lacks_faults {
            parts.push("no run had a fault".to_owned());
        }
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
