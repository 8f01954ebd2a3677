//! The planned runs of a campaign and the records of completed runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The parts of a campaign's plan that are needed to interpret its results.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    /// The campaign's name.
    pub name: String,
    /// A hash of everything that determines the results: programs, options, seeds and limits.
    pub plan_hash: String,
    /// Whether the campaign has a time budget, in which case planned runs may be skipped.
    pub is_timed: bool,
    /// The cells, each of which is one program with one set of options. Run records refer to them
    /// by index.
    pub cells: Vec<Cell>,
    /// The shard that this directory holds. After a merge, this is the whole campaign.
    pub shard: Shard,
    /// The shards that have finished.
    pub ended: BTreeSet<Shard>,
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
    /// The expected verdict, if the cell is a self-check.
    pub control: Option<Verdict>,
    /// The number of planned runs.
    pub planned: u32,
    /// The fraction of runs that are allowed to fail.
    pub max_failure_rate: f64,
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

/// One of several parts of a campaign, formatted as `2/8`. The index is 1-based.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Shard {
    index: u32,
    count: u32,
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
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text
            .split_once('/')
            .map(|(index, count)| (index.parse(), count.parse()))
        {
            Some((Ok(index @ 1..), Ok(count @ ..=Self::MAX_COUNT))) if index <= count => {
                Ok(Self { index, count })
            }
            _ => Err(format!(
                "invalid shard `{text}`: expected I/N with I between 1 and N, such as 2/8"
            )),
        }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index, self.count)
    }
}

impl TryFrom<String> for Shard {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Shard> for String {
    fn from(shard: Shard) -> Self {
        shard.to_string()
    }
}

impl Manifest {
    /// Returns the shards that have not finished. If the finished shards come from different
    /// splits, such as `1/2` and `1/8`, uses the split with the fewest missing shards.
    #[must_use]
    pub fn missing_shards(&self) -> Vec<Shard> {
        if self.ended.contains(&self.shard) {
            return Vec::new();
        }
        let counts: BTreeSet<u32> = self.ended.iter().map(|shard| shard.count).collect();
        let missing = counts.into_iter().map(|count| {
            let all = (1..=count).map(|index| Shard { index, count });
            all.filter(|shard| !self.ended.contains(shard)).collect()
        });
        missing.min_by_key(Vec::len).unwrap_or(vec![self.shard])
    }
}

/// The result of one campaign run. When two records describe the same run, the greater one by `Ord`
/// is kept, which is the one with the worse verdict.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RunRecord {
    /// The index of the run's cell in the manifest.
    pub cell: usize,
    /// The 0-based number of the run within its cell.
    pub number: u32,
    /// A hash of the program name, options and seed. It is also the name of the run's directory.
    pub id: String,
    /// The seed of the run.
    pub seed: String,
    /// The faults that were enabled.
    pub faults: Vec<String>,
    /// The verdict of the run.
    pub verdict: Verdict,
    /// Whether the run failed but did not fail again when it was retried.
    pub flaky: bool,
    /// The ID of the anomaly, or the name of the check, that kept the run from passing.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cause: String,
    /// A one-sentence description of the cause.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub summary: String,
    /// The hash of the journal, if the run is deterministic.
    pub journal_hash: String,
    /// The wall-clock duration of the run, in milliseconds.
    pub wall_ms: u64,
}

/// A campaign's manifest together with the records of its completed runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Records {
    /// The campaign's plan.
    pub manifest: Manifest,
    /// The run records, by cell index and run number.
    pub runs: BTreeMap<(usize, u32), RunRecord>,
}

impl Records {
    /// Inserts a record. Ignores it if its ID is not hexadecimal, the run was not planned, or a
    /// greater record for the run exists (see `RunRecord`).
    pub fn insert(&mut self, record: RunRecord) {
        let (cell, key) = (
            self.manifest.cells.get(record.cell),
            (record.cell, record.number),
        );
        // The ID is used as a directory name, and records from other machines are untrusted.
        let is_valid_id =
            !record.id.is_empty() && record.id.bytes().all(|byte| byte.is_ascii_hexdigit());
        if is_valid_id
            && cell.is_some_and(|cell| record.number < cell.planned)
            && self.runs.get(&key) < Some(&record)
        {
            self.runs.insert(key, record);
        }
    }

    /// Returns the union with `other`, or `None` if the two have different plans. Merging is
    /// associative, commutative and idempotent. It takes `O(n log n)` time for n records.
    #[must_use]
    pub fn merge(mut self, other: Self) -> Option<Self> {
        if self.manifest.plan_hash != other.manifest.plan_hash {
            return None;
        }
        self.manifest.shard = Shard::WHOLE;
        self.manifest.ended.extend(other.manifest.ended);
        other
            .runs
            .into_values()
            .for_each(|record| self.insert(record));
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
        let all = self
            .runs
            .values()
            .map(|run| (&self.manifest.cells[run.cell], run));
        all.filter(|(cell, _)| cell.control.is_none())
    }
}
