//! The coverage of a campaign, and the faults that it has not tested.

use std::collections::BTreeSet;
use std::iter::Sum;

use checker::formatting::{format_list, format_truncated_list, pluralize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::Injection;

use super::memory::CellMemory;
use super::records::Manifest;
use super::run_record::RunRecord;

/// Counts of what one run or a whole campaign has exercised.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Coverage {
    /// The operations that succeeded.
    pub ops: u64,
    /// The faults that took effect.
    pub faults: u64,
    /// The changes of leader, if an adapter has named one.
    pub leader_changes: Option<u64>,
    /// The runs with faults that ended with a successful write or final task.
    pub recoveries: u64,
}

impl Sum for Coverage {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        let mut total = Self::default();
        for part in parts {
            // The records of another machine are untrusted.
            total.ops = total.ops.saturating_add(part.ops);
            total.faults = total.faults.saturating_add(part.faults);
            total.recoveries = total.recoveries.saturating_add(part.recoveries);
            if let Some(changes) = part.leader_changes {
                let earlier = total.leader_changes.unwrap_or(0);
                total.leader_changes = Some(earlier.saturating_add(changes));
            }
        }
        total
    }
}

impl Coverage {
    /// Returns one sentence about the work and the faults, and one about any recoveries from them.
    /// Returns none without any counts, which is how the records of some versions look.
    #[must_use]
    pub fn describe(&self) -> Vec<String> {
        if *self == Self::default() {
            return Vec::new();
        }

        let mut counts = Vec::new();
        if self.ops > 0 {
            counts.push(pluralize(self.ops, "successful operation"));
        }
        counts.push(pluralize(self.faults, "fault"));
        counts.extend(
            self.leader_changes
                .map(|count| pluralize(count, "leader change")),
        );

        let work = format!("The runs covered {}.", format_list(&counts));
        let recoveries = match self.recoveries {
            0 if self.faults == 0 => return vec![work],
            0 => "No run showed a recovery by a write or a final task after its faults.".to_owned(),
            count => format!(
                "In {}, a write or a final task succeeded after the faults had healed.",
                pluralize(count, "run")
            ),
        };
        vec![work, recoveries]
    }
}

/// The faults of a cell that no run has tested.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UntriedFaults {
    /// Phrases such as `kill of leader`, or `kill` if the cell has no table of roles.
    pub names: Vec<String>,
    /// An estimate of the number of runs that would try them all. It is null if runs have tried
    /// them, but tested too little.
    pub needed_runs: Option<u64>,
    /// The minutes that those runs would take with one job, if the campaign has a time budget.
    pub needed_minutes: Option<u64>,
}

impl UntriedFaults {
    /// Returns `None` if this campaign and the earlier ones have tested every fault of a cell on
    /// every role.
    pub(super) fn find(
        manifest: &Manifest,
        cell_index: usize,
        runs: &[&RunRecord],
    ) -> Option<Self> {
        let cell = &manifest.cells[cell_index];
        let earlier = manifest.memory_of(cell);
        let (names, needed_runs) = match manifest.planned_injections(cell_index) {
            [] => {
                // Most runs leave out the faults of accepted findings.
                let accepted = manifest.accepted_in(cell);
                let avoided = Vec::from_iter(accepted.iter().flat_map(|entry| &entry.faults));
                let mut kinds = cell.faults.clone();
                kinds.retain(|kind| {
                    avoided.iter().all(|fault| fault.as_str() != kind)
                        && earlier.is_none_or(|known| !known.kinds.contains(kind))
                });
                find_kinds(kinds, runs)
            }
            planned => find_rows(planned, runs, earlier),
        };
        if names.is_empty() {
            return None;
        }

        let total_ms: f64 = runs.iter().map(|run| run.wall_ms as f64).sum();
        let minutes_per_run = total_ms / 60_000.0 / runs.len().max(1) as f64;
        Some(Self {
            names,
            needed_runs,
            needed_minutes: needed_runs
                .filter(|_| manifest.is_timed)
                .map(|count| (count as f64 * minutes_per_run) as u64 + 1),
        })
    }

    /// Lists the first few, as in `not tried: kill of leader`.
    pub(super) fn describe(&self) -> String {
        const MAX_LISTED: usize = 3;
        format!(
            "not tried: {}",
            format_truncated_list(self.names.iter().cloned(), MAX_LISTED)
        )
    }

    /// Returns the sentences that explain an UNKNOWN. `cell_count` cells share any time budget.
    pub(super) fn explain(&self, cell_count: usize) -> String {
        const AGAIN: &str = "continue with further campaigns";

        let remedy = match self.needed_runs {
            Some(runs) if let Some(minutes) = self.needed_minutes => {
                let minutes = minutes.saturating_mul(cell_count as u64);
                format!("That takes about {runs} runs: use --time-budget {minutes}m, or {AGAIN}")
            }
            Some(runs) => format!("That takes about {runs} runs: set `seeds = {runs}`, or {AGAIN}"),
            None => "Their runs tested too little. Allow more runs, or omit them from `nemesis`"
                .to_owned(),
        };
        format!("Some faults were {}. {remedy}.", self.describe())
    }
}

/// Returns those kinds of fault in `names` that no run has tested. Each run draws about half.
fn find_kinds(mut names: Vec<String>, runs: &[&RunRecord]) -> (Vec<String>, Option<u64>) {
    let is_drawn_by = |run: &RunRecord, kind: &String| run.faults.contains(kind);
    let needed_runs = 2 * (runs.len() + names.len()) as u64;
    names.retain(|kind| {
        !runs
            .iter()
            .any(|run| !run.untested && is_drawn_by(run, kind))
    });

    let is_undrawn = |kind: &String| !runs.iter().any(|run| is_drawn_by(run, kind));
    let lacks_runs = names.iter().any(is_undrawn);
    (names, lacks_runs.then_some(needed_runs))
}

/// Returns the rows of the table of roles and faults that no run has tested. `planned` is in the
/// order of the runs.
fn find_rows(
    planned: &[Injection],
    runs: &[&RunRecord],
    earlier: Option<&CellMemory>,
) -> (Vec<String>, Option<u64>) {
    let mut injected_count: usize = 0;
    let mut met = BTreeSet::new();
    for (injection, _) in earlier.into_iter().flat_map(|known| &known.table) {
        met.insert((&injection.role, injection.fault));
    }
    for run in runs {
        if let Some(injection) = &run.injection {
            injected_count += 1;
            met.extend((!run.untested).then_some((&injection.role, injection.fault)));
        }
    }

    let mut names = Vec::new();
    let mut needed_count = 0;
    for (position, injection) in planned.iter().enumerate() {
        let is_untried = met.insert((&injection.role, injection.fault));
        if is_untried {
            names.push(format!("{} of {}", injection.fault, injection.role));
            needed_count = position + 1;
        }
    }

    // At most every second run is an aimed or a harsh one, which has no row.
    let has_other_runs = injected_count < runs.len() || runs.len() < 2;
    let needed_runs = needed_count as u64 * if has_other_runs { 2 } else { 1 };
    (
        names,
        (needed_count > injected_count).then_some(needed_runs),
    )
}
