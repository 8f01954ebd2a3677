//! What a campaign is to run, and how its runs ended.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The plan of a campaign, as far as its results need it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    /// The campaign's name.
    pub name: String,
    /// A hash of all that decides results: programs, options, seeds, limits.
    pub plan_hash: String,
    /// Whether time is the budget, so that runs may be left undone.
    pub is_timed: bool,
    /// Its cells, by number.
    pub cells: Vec<Cell>,
    /// The part that this directory is for; all of it after a merge.
    pub shard: Shard,
    /// The shards that came to their end.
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
    /// The workload with its variant.
    #[must_use]
    pub fn label(&self) -> String {
        format!("{} {}", self.workload, self.variant)
            .trim_end()
            .to_owned()
    }
}

/// One of several parts of a campaign, written `2/8`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Shard {
    index: u32,
    count: u32,
}

impl Shard {
    /// The only shard of a campaign on one machine.
    pub const WHOLE: Self = Self { index: 1, count: 1 };
    const MOST: u32 = 100_000;

    /// Whether a run is its own. Runs are dealt in turn, so that each shard gets some of each cell.
    #[must_use]
    pub fn has(self, cell: usize, number: u32) -> bool {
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
            Some((Ok(index @ 1..), Ok(count @ ..=Self::MOST))) if index <= count => {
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
    /// The shards that have not ended, of the division that lacks the fewest.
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

/// How a run of a campaign ended. Of two records of one run the greater counts: the worse verdict.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RunRecord {
    /// The number of its cell.
    pub cell: usize,
    /// Which run of the cell it is, from 0.
    pub number: u32,
    /// A hash of its program's name, its options and its seed; its directory is called so.
    pub id: String,
    /// Its seed.
    pub seed: String,
    /// The faults that were on.
    pub faults: Vec<String>,
    /// Its verdict.
    pub verdict: Verdict,
    /// Whether it was invalid, and not invalid when it was run again.
    pub flaky: bool,
    /// The anomaly or the check by which it is not valid.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cause: String,
    /// The same in a sentence.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub summary: String,
    /// The hash of its journal, if it repeats exactly.
    pub journal_hash: String,
    /// How long it took.
    pub wall_ms: u64,
}

/// All that is known of a campaign.
#[derive(Debug, Clone, PartialEq)]
pub struct Records {
    /// Its plan.
    pub manifest: Manifest,
    /// By cell and number.
    pub runs: BTreeMap<(usize, u32), RunRecord>,
}

impl Records {
    /// Adds a run, unless the plan has none such or a greater record of it is there.
    pub fn add(&mut self, record: RunRecord) {
        let (cell, key) = (
            self.manifest.cells.get(record.cell),
            (record.cell, record.number),
        );
        // The id names a directory, and records may come from elsewhere.
        let is_id = !record.id.is_empty() && record.id.bytes().all(|byte| byte.is_ascii_hexdigit());
        if is_id
            && cell.is_some_and(|cell| record.number < cell.planned)
            && self.runs.get(&key) < Some(&record)
        {
            self.runs.insert(key, record);
        }
    }

    /// The union with other records, or none if these are of another plan. Associative,
    /// commutative and idempotent; takes `O(n log n)` for the n others.
    #[must_use]
    pub fn merge(mut self, other: Self) -> Option<Self> {
        if self.manifest.plan_hash != other.manifest.plan_hash {
            return None;
        }
        self.manifest.shard = Shard::WHOLE;
        self.manifest.ended.extend(other.manifest.ended);
        other.runs.into_values().for_each(|record| self.add(record));
        Some(self)
    }

    /// The runs of a cell, by number.
    pub fn of_cell(&self, cell: usize) -> impl Iterator<Item = &RunRecord> + Clone {
        self.runs
            .range((cell, 0)..(cell + 1, 0))
            .map(|(_, record)| record)
    }

    /// The runs that count, each with its cell.
    pub fn counted(&self) -> impl Iterator<Item = (&Cell, &RunRecord)> {
        let all = self
            .runs
            .values()
            .map(|run| (&self.manifest.cells[run.cell], run));
        all.filter(|(cell, _)| cell.control.is_none())
    }
}
