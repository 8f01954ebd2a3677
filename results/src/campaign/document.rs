//! `splitbrain/campaign/1`: the verdict of a campaign.

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::{format_list, format_truncated_list};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::AcceptedFinding;

use super::anomalies::AnomalyCount;
use super::cell_result::CellResult;
use super::coverage::Coverage;
use super::records::{Cell, Records, Shard};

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
    /// The work and the faults of all runs, excluding self-checks.
    pub coverage: Coverage,
    /// The findings, with safety violations first and accepted ones last.
    pub anomalies: Vec<AnomalyCount>,
    /// The accepted findings that no run had.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_found: Vec<AcceptedFinding>,
    /// The result for each combination of program and options, excluding self-checks.
    pub cells: Vec<CellResult>,
    /// The self-checks: known-bad programs that must fail and known-good programs that must pass.
    pub controls: Vec<ControlResult>,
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
        let mut summary = describe_run_counts(records, &cells);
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
        if let Some(damage) = records.describe_damage() {
            verdict = verdict.max(Verdict::Unknown);
            summary = format!("{damage} {summary}");
        }
        if verdict == Verdict::Valid {
            summary += &describe_excluded_faults(&cells);
            summary += &describe_earlier_entries(&cells);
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
            coverage: records
                .non_control_runs()
                .map(|(_, run)| run.coverage)
                .sum(),
            anomalies: AnomalyCount::from_cells(failures),
            not_found: find_unused_entries(&manifest.accepted, &cells),
            cells,
            controls,
        }
    }

    /// Returns the sentences that say what the self-checks have shown, if there are any. Those
    /// with another workload show nothing about the checks of a tested one.
    #[must_use]
    pub fn describe_controls(&self) -> Option<String> {
        const MAX_LISTED: usize = 3;

        let tested = BTreeSet::from_iter(self.cells.iter().map(|result| &result.cell.workload));
        let checked = BTreeSet::from_iter(self.controls.iter().map(|control| &control.workload));
        let controls = self.controls.iter();
        let relevant = controls.filter(|control| tested.contains(&control.workload));

        let mut sentences = Vec::new();
        let total = relevant.clone().count();
        if total > 0 {
            let passed = relevant
                .filter(|control| control.behaves == Some(true))
                .count();
            sentences.push(format!("{passed} of {total} self-checks passed."));
        }
        let unchecked = &tested - &checked;
        if !unchecked.is_empty() {
            let names = unchecked.into_iter().cloned();
            let list = format_truncated_list(names, MAX_LISTED);
            sentences.push(format!("No self-check covers {list}."));
        }
        (!checked.is_empty()).then(|| sentences.join(" "))
    }
}

/// The part of a stored [`CampaignDocument`] that a later version might derive differently.
#[derive(Deserialize)]
pub(super) struct StoredVerdicts {
    results_hash: String,
    verdict: Verdict,
    summary: String,
    void: bool,
    cells: Vec<StoredCell>,
}

#[derive(Deserialize)]
struct StoredCell {
    verdict: Verdict,
}

impl StoredVerdicts {
    /// Replaces the verdicts of `document`, unless it is about other runs.
    pub(super) fn apply_to(self, document: &mut CampaignDocument) {
        if self.results_hash != document.results_hash || self.cells.len() != document.cells.len() {
            return;
        }
        document.verdict = self.verdict;
        document.summary = self.summary;
        document.void = self.void;
        for (cell, stored) in document.cells.iter_mut().zip(self.cells) {
            cell.verdict = stored.verdict;
        }
    }
}

/// Computes [`CampaignDocument::not_found`].
fn find_unused_entries(accepted: &[AcceptedFinding], cells: &[CellResult]) -> Vec<AcceptedFinding> {
    let mut unused = accepted.to_vec();
    for failure in cells.iter().flat_map(|result| &result.failures) {
        unused.retain(|entry| failure.accepted.as_ref() != Some(entry));
    }
    unused
}

/// Returns a sentence with a leading space if the verdict relies on entries of the table of roles
/// and faults that only earlier campaigns have tested.
fn describe_earlier_entries(cells: &[CellResult]) -> String {
    let rows = cells.iter().flat_map(|result| &result.fault_table);
    let entries = rows.flat_map(|row| row.results.values());
    match entries.filter_map(|entry| entry.earlier.as_ref()).min() {
        Some(oldest) => format!(
            " The entries with a date were tested by earlier campaigns, since {}.",
            oldest.day()
        ),
        None => String::new(),
    }
}

/// Returns a sentence with a leading space for each workload that has ruled out some faults.
fn describe_excluded_faults(cells: &[CellResult]) -> String {
    let mut sentences = BTreeSet::new();
    for Cell {
        workload,
        excluded_faults,
        ..
    } in cells.iter().map(|result| &result.cell)
    {
        if !excluded_faults.is_empty() {
            sentences.insert(format!(
                " Not tested: {}, which {workload} does not require (see --nemesis).",
                format_list(excluded_faults)
            ));
        }
    }
    sentences.into_iter().collect()
}

/// Returns a sentence with the number of failed, inconclusive and untested runs.
fn describe_run_counts(records: &Records, cells: &[CellResult]) -> String {
    let runs: usize = cells.iter().map(|cell| cell.runs).sum();
    let failed: usize = cells.iter().map(|cell| cell.invalid).sum();
    let undecided: usize = cells.iter().map(|cell| cell.unknown + cell.untested).sum();
    let mut untested = 0;
    for (index, cell) in records.manifest.cells.iter().enumerate() {
        if cell.control.is_none() {
            untested += records.cell_runs(index).filter(|run| run.untested).count();
        }
    }

    let mut text = format!("{failed} of {runs} runs failed");
    let known: usize = cells.iter().map(|cell| cell.known).sum();
    if known > 0 {
        text += &format!(", {known} with known findings");
    }
    if undecided > untested {
        text += &format!(", {} inconclusive", undecided - untested);
    }
    if untested > 0 {
        text += &format!(", {untested} tested too little");
    }
    text + "."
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
    } else if records.runs.values().any(|run| run.machine_failed) {
        Some("Some runs could not finish. To repeat them, resume with --out DIR.".to_owned())
    } else if has_undecided_control || cells.iter().any(lacks_runs) {
        let reason = if cells.iter().any(|cell| cell.invalid > cell.known) {
            "Not all planned runs were done, which is expected with --fail-fast."
        } else {
            "Some runs are missing."
        };
        Some(reason.to_owned())
    } else if cells.iter().any(|cell| cell.verdict == Verdict::Invalid) {
        None
    } else {
        let untried = cells.iter().filter_map(|cell| cell.untried.as_ref());
        let neediest = untried.max_by_key(|faults| faults.needed_runs)?;
        Some(neediest.explain(cells.len()))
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
        .all(|result| result.runs == result.cell.planned as usize && result.machine_failed == 0);
    if !is_complete {
        return None;
    }

    let has_passed = cells.iter().any(|result| result.runs > result.unknown);
    Some(has_passed && !must_fail)
}
