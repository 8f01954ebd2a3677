//! The planned runs of a campaign and the records of completed runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use checker::Verdict;
use checker::formatting::format_truncated_list;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::{AcceptedFinding, Injection};
use workloads::random::Seed;

use super::memory::{CellMemory, Memory};
use super::run_record::RunRecord;
use crate::run_dir::names::RECORDS_FILE;

/// The largest number of runs that a campaign file can plan.
const MAX_PLANNED_RUNS: u64 = 10_000_000;

/// The parts of a campaign's plan that are needed to interpret its results.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    /// The campaign's name.
    pub name: String,
    /// A hash of everything that determines the results: programs, options, seeds and limits.
    pub plan_hash: String,
    /// Whether the campaign has a time budget, in which case planned runs may be skipped.
    pub is_timed: bool,
    /// That budget, until the command has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub budget: Option<TimeBudget>,
    /// The cells, each of which is one program with one set of options. Run records refer to them
    /// by index.
    pub cells: Vec<Cell>,
    /// The entries of the table of roles and faults, for each cell.
    pub injections: Vec<Vec<Injection>>,
    /// The seed of the first run of each cell.
    #[serde(default = "default_seed")]
    pub seed: Seed,
    /// The findings that the user has accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepted: Vec<AcceptedFinding>,
    /// The path of the file that lists them, or would list them.
    #[serde(default)]
    pub accepted_file: String,
    /// The state in which the previous campaign has left this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory: Option<Memory>,
    /// The plan hashes of the earlier failures that this campaign runs again.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub retests: BTreeSet<String>,
    /// The shard that this directory holds. After a merge, this is the whole campaign.
    pub shard: Shard,
    /// The shards that have finished.
    pub ended: BTreeSet<Shard>,
    /// The time and the commit at which the campaign started.
    #[serde(flatten)]
    pub origin: Origin,
}

/// Returns the seed of a campaign that was started without `--seed`.
#[must_use]
pub fn default_seed() -> Seed {
    Seed(1)
}

/// The real time for which one command of a campaign runs.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct TimeBudget {
    /// The start, in milliseconds since the Unix epoch.
    pub start_ms: i64,
    /// The length in seconds.
    pub length_s: u64,
}

/// The time and the version of the code at which a campaign started. Orders by time.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Origin {
    /// The time in UTC, as `2026-01-31T23:59:59.999Z`.
    pub date: String,
    /// The git commit of the directory that contains the campaign file, if there is one.
    pub commit: Option<String>,
}

impl Origin {
    /// Returns the date without the time, as in `2026-01-31`.
    pub(super) fn day(&self) -> String {
        match self.date.parse::<jiff::Timestamp>() {
            Ok(time) => time.strftime("%F").to_string(),
            Err(_) => "earlier".to_owned(),
        }
    }
}

impl fmt::Display for Origin {
    /// Writes the time to the minute and the abbreviated commit.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.date.parse::<jiff::Timestamp>() {
            Ok(time) => write!(f, "{}", time.strftime("%F %R UTC"))?,
            Err(_) => f.write_str("an unknown date")?,
        }
        if let Some(commit) = &self.commit {
            write!(f, ", commit {:.10}", crate::quote::escape_control(commit))?;
        }
        Ok(())
    }
}

/// One program with one set of options. The runs of a cell differ in their seeds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Cell {
    /// The name of the program.
    pub program: String,
    /// The name of the workload.
    pub workload: String,
    /// The options that distinguish this cell from others of the same workload, such as
    /// `node_count=3`.
    pub variant: String,
    /// A hash of all options of the cell.
    pub options_hash: String,
    /// The expected verdict, if the cell is a self-check.
    pub control: Option<Verdict>,
    /// The number of planned runs.
    pub planned: u32,
    /// The fraction of runs that are allowed to fail.
    pub max_failure_rate: f64,
    /// The kinds of random fault, of which each run may enable any number.
    pub faults: Vec<String>,
    /// The usual faults that no run enables, because the workload does not require surviving them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excluded_faults: Vec<String>,
}

impl Cell {
    /// Returns the workload name followed by the variant, if any.
    #[must_use]
    pub fn label(&self) -> String {
        format!("{} {}", self.workload, self.variant)
            .trim_end()
            .to_owned()
    }
}

/// One of several parts of a campaign or a class, formatted as `2/8`. The index is 1-based.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Shard {
    index: u32,
    count: u32,
}

/// The run numbers within a range that belong to one shard.
#[derive(Debug, PartialEq)]
pub(super) struct SelectedRuns {
    pub(super) first: u32,
    pub(super) last: u32,
    pub(super) count: u32,
}

impl Shard {
    /// The single shard, `1/1`, of an unsharded campaign.
    pub const WHOLE: Self = Self { index: 1, count: 1 };
    const MAX_COUNT: u32 = 100_000;

    /// Returns whether run `number` of `cell` belongs to this shard. Runs are assigned round-robin,
    /// so every cell is spread across the shards.
    #[must_use]
    pub fn contains(self, cell: usize, number: u32) -> bool {
        (cell + number as usize) % self.count as usize == self.index as usize - 1
    }

    /// Returns those of the run `numbers` of `cell` that belong to this shard, if there are any.
    /// Takes constant time.
    pub(super) fn select(self, cell: usize, numbers: Range<u32>) -> Option<SelectedRuns> {
        let shard_count = u64::from(self.count);
        let start = u64::from(numbers.start);

        // Skip ahead to this shard's turn in the round-robin order.
        let own_turn = u64::from(self.index) - 1;
        let turn_at_start = (cell as u64 + start) % shard_count;
        let skipped = (own_turn + shard_count - turn_at_start) % shard_count;
        let first = u32::try_from(start + skipped).ok()?;
        if first >= numbers.end {
            return None;
        }

        let later_rounds = (numbers.end - 1 - first) / self.count;
        Some(SelectedRuns {
            first,
            last: first + later_rounds * self.count,
            count: later_rounds + 1,
        })
    }
}

/// A text that does not describe a shard.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid shard `{text}`: expected I/N with I between 1 and N, such as 2/8")]
pub struct ParseShardError {
    text: String,
}

impl FromStr for Shard {
    type Err = ParseShardError;

    fn from_str(text: &str) -> Result<Self, ParseShardError> {
        let invalid = || ParseShardError {
            text: text.to_owned(),
        };

        let (index, count) = text.split_once('/').ok_or_else(invalid)?;
        let index: u32 = index.parse().map_err(|_| invalid())?;
        let count: u32 = count.parse().map_err(|_| invalid())?;
        if index == 0 || index > count || count > Self::MAX_COUNT {
            return Err(invalid());
        }
        Ok(Self { index, count })
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index, self.count)
    }
}

impl TryFrom<String> for Shard {
    type Error = ParseShardError;

    fn try_from(text: String) -> Result<Self, ParseShardError> {
        text.parse()
    }
}

impl From<Shard> for String {
    fn from(shard: Shard) -> Self {
        shard.to_string()
    }
}

/// A manifest that plans more runs than any campaign may have.
#[derive(Debug, thiserror::Error)]
#[error("it plans {planned} runs, but the limit is {MAX_PLANNED_RUNS}")]
pub(super) struct TooManyRunsError {
    planned: u64,
}

impl Manifest {
    /// Returns the accepted findings that apply to a cell.
    #[must_use]
    pub fn accepted_in(&self, cell: &Cell) -> Vec<AcceptedFinding> {
        let mut accepted = self.accepted.clone();
        accepted.retain(|entry| {
            cell.control.is_none() && entry.applies_to(&cell.program, &cell.workload)
        });
        accepted
    }

    /// Returns the entries of a cell's table of roles and faults, in the order of their runs.
    pub(super) fn planned_injections(&self, cell: usize) -> &[Injection] {
        self.injections.get(cell).map_or(&[], Vec::as_slice)
    }

    /// Returns what earlier campaigns have shown about a cell, unless its options have changed.
    #[must_use]
    pub fn memory_of(&self, cell: &Cell) -> Option<&CellMemory> {
        let known = self.memory.as_ref()?.find(cell)?;
        (known.options_hash == cell.options_hash).then_some(known)
    }

    /// Returns the shards that have not finished. If the finished shards come from different
    /// splits, such as `1/2` and `1/8`, uses the split with the fewest missing shards.
    #[must_use]
    pub fn missing_shards(&self) -> Vec<Shard> {
        if self.ended.contains(&self.shard) {
            return Vec::new();
        }

        let mut missing_by_count = BTreeMap::new();
        for shard in &self.ended {
            let missing = missing_by_count.entry(shard.count).or_insert(shard.count);
            *missing -= 1;
        }
        let best_split = missing_by_count
            .into_iter()
            .min_by_key(|(_, missing)| *missing);
        let Some((count, _)) = best_split else {
            return vec![self.shard];
        };

        (1..=count)
            .map(|index| Shard { index, count })
            .filter(|shard| !self.ended.contains(shard))
            .collect()
    }

    /// Returns the number of runs that this shard plans, excluding self-checks.
    #[must_use]
    pub fn planned_runs(&self) -> u64 {
        let mut total = 0;
        for (index, cell) in self.cells.iter().enumerate() {
            if cell.control.is_none()
                && let Some(runs) = self.shard.select(index, 0..cell.planned)
            {
                total += u64::from(runs.count);
            }
        }
        total
    }

    /// Returns an error if no campaign file could have produced this manifest.
    pub(super) fn validate(&self) -> Result<(), TooManyRunsError> {
        let planned: u64 = self.cells.iter().map(|cell| u64::from(cell.planned)).sum();
        if planned > MAX_PLANNED_RUNS {
            return Err(TooManyRunsError { planned });
        }
        Ok(())
    }
}

/// A campaign's manifest together with the records of its completed runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Records {
    /// The campaign's plan.
    pub manifest: Manifest,
    /// The run records, by cell index and run number.
    pub runs: BTreeMap<(usize, u32), RunRecord>,
    /// The numbers of the lines in the file of the records that could not be read.
    pub damaged_lines: Vec<u64>,
}

impl Records {
    /// Creates the records of a campaign that has no runs yet.
    #[must_use]
    pub fn new(manifest: Manifest) -> Self {
        Self {
            manifest,
            runs: BTreeMap::new(),
            damaged_lines: Vec::new(),
        }
    }

    /// Returns whether the run was planned, and has a hexadecimal ID.
    pub(super) fn accepts(&self, record: &RunRecord) -> bool {
        // The ID is used as a directory name, and records from other machines are untrusted.
        let is_valid_id =
            !record.id.is_empty() && record.id.bytes().all(|byte| byte.is_ascii_hexdigit());
        let cell = self.manifest.cells.get(record.cell);
        let is_planned = cell.is_some_and(|cell| record.number < cell.planned);
        is_valid_id && is_planned
    }

    /// Returns a sentence that names the damaged lines, if there are any.
    #[must_use]
    pub fn describe_damage(&self) -> Option<String> {
        const MAX_LISTED_LINES: usize = 5;

        let noun = match self.damaged_lines.len() {
            0 => return None,
            1 => "line",
            _ => "lines",
        };
        let numbers = self.damaged_lines.iter().map(u64::to_string);
        let list = format_truncated_list(numbers, MAX_LISTED_LINES);
        Some(format!(
            "{RECORDS_FILE} is corrupt at {noun} {list}, so runs are missing."
        ))
    }

    /// Inserts a record. Ignores it if its ID is not hexadecimal, the run was not planned, or it
    /// does not [outrank](RunRecord::outranks) the existing record of the run.
    pub fn insert(&mut self, record: RunRecord) {
        if !self.accepts(&record) {
            return;
        }

        let key = (record.cell, record.number);
        if self
            .runs
            .get(&key)
            .is_none_or(|known| record.outranks(known))
        {
            self.runs.insert(key, record);
        }
    }

    /// Returns the union with `other`, or `None` if the two have different plans. Merging is
    /// associative, commutative and idempotent. It takes `O(n log n)` time for n records.
    #[must_use]
    pub fn merge(mut self, other: Self) -> Option<Self> {
        if self.manifest.plan_hash != other.manifest.plan_hash
            || self.manifest.seed != other.manifest.seed
            || self.manifest.memory != other.manifest.memory
        {
            return None;
        }
        self.manifest.shard = Shard::WHOLE;
        // A shard that was stopped before its baselines has none.
        self.manifest.injections = self.manifest.injections.max(other.manifest.injections);
        self.manifest.ended.extend(other.manifest.ended);
        self.manifest.origin = self.manifest.origin.min(other.manifest.origin);
        for record in other.runs.into_values() {
            self.insert(record);
        }
        Some(self)
    }

    /// Returns the records of one cell, ordered by run number.
    pub fn cell_runs(&self, cell: usize) -> impl Iterator<Item = &RunRecord> + Clone {
        self.runs
            .range((cell, 0)..(cell + 1, 0))
            .map(|(_, record)| record)
    }

    /// Returns all runs except self-checks, each with its cell.
    pub fn non_control_runs(&self) -> impl Iterator<Item = (&Cell, &RunRecord)> {
        self.runs
            .values()
            .map(|run| (&self.manifest.cells[run.cell], run))
            .filter(|(cell, _)| cell.control.is_none())
    }
}
