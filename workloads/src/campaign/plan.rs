//! The runs of a campaign. Each is a function of its cell and its number, so none is stored.

use checker::Verdict;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use crate::options::RunOptions;
use crate::random::Seed;

/// Number of hexadecimal digits of a run's id.
const ID_DIGITS: usize = 16;

/// A campaign, multiplied out.
#[derive(Debug, Clone)]
pub struct Campaign {
    /// Its name.
    pub name: String,
    /// The seed of the first run of each cell.
    pub seed: Seed,
    /// After this time no further run begins.
    pub minutes: Option<f64>,
    /// Whether failing runs are shrunk.
    pub shrinks: bool,
    /// Programs by options, and then the controls.
    pub cells: Vec<Cell>,
}

/// A program under test.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
pub struct Subject {
    /// The program's name, used in tables.
    #[schemars(example = &"mine")]
    pub name: String,
    /// A path relative to this file, or a command in `PATH`. "splitbrain" refers to the running
    /// binary.
    #[schemars(example = "./node.py")]
    pub bin: String,
    /// The program's command-line arguments.
    #[serde(default)]
    pub args: Vec<String>,
    /// The workloads to run the program with. Defaults to all workloads in the campaign.
    #[serde(default)]
    pub workloads: Vec<String>,
    /// Fraction of the program's runs that may fail. Overrides the campaign's `max_failure_rate`.
    #[schemars(range(min = 0, max = 1))]
    pub max_failure_rate: Option<f64>,
}

/// One program with one set of options.
#[derive(Debug, Clone)]
pub struct Cell {
    /// The program.
    pub program: Subject,
    /// The options, with all faults that its runs can have.
    pub options: RunOptions,
    /// What tells it from other cells of the workload: `node_count=3`.
    pub variant: String,
    /// The verdict that it must reach, if it is a control.
    pub control: Option<Verdict>,
    /// Whether each run turns some faults off.
    pub swarms: bool,
    /// Number of runs.
    pub planned: u32,
}

/// One run.
#[derive(Debug, Clone, PartialEq)]
pub struct PlannedRun {
    /// A hash of the program's name, the cell's options and the seed. Other cells do not change it.
    pub id: String,
    /// Its seed.
    pub seed: Seed,
    /// Its options, with the faults that are on.
    pub options: RunOptions,
}

impl Cell {
    /// A text that is equal for cells with equal runs.
    #[must_use]
    pub fn identity(&self) -> String {
        let text = self.options.workload_text.as_deref();
        json!([
            self.program.name,
            self.options,
            text,
            self.control,
            self.swarms
        ])
        .to_string()
    }
}

impl Campaign {
    /// A run of a cell. Each fault is on in half of the runs, because all at once hide the bugs of
    /// each other (Groce and others, *Swarm testing*, 2012). All programs meet the same faults.
    #[must_use]
    pub fn run(&self, cell: usize, number: u32) -> PlannedRun {
        let (cell, seed) = (&self.cells[cell], self.seed.nth(number.into()));
        let mut options = cell.options.clone();
        // Every number of faults is equally likely: some bugs show only with none, or one.
        let density = seed.stream("swarm").unit();
        options.nemesis.retain(|fault| {
            !cell.swarms || seed.stream(&format!("swarm/{fault}")).probability(density)
        });
        let hash = blake3::hash(format!("{} {seed}", cell.identity()).as_bytes());
        PlannedRun {
            id: hash.to_hex()[..ID_DIGITS].to_owned(),
            seed,
            options,
        }
    }
}
