//! Suites: the items that a program is graded by, and how many points each is worth.
//!
//! A suite is a TOML file. [`Suite::parse`] reads one and reports everything that is wrong with
//! it, each with its line quoted; [`built_in()`] finds those that ship with Splitbrain.

mod built_in;
mod read;
#[cfg(test)]
mod tests;

pub use built_in::{BUILT_IN, BuiltIn, built_in};

use checker::Verdict;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::options::{MOST_SEEDS, RunOptions};
use crate::random::Seed;
use crate::toml_file::{FileErrors, schema_of};
use crate::transcript::Case;
use crate::variant::VariantTables;
use crate::workload::{Requirement, Workload};

/// Number of runs for each check of a workload.
const RUNS_EACH: u32 = 3;

/// The item of a workload's default suite that runs without faults.
const CALM_ITEM: &str = "availability";

/// What a program is graded by.
#[derive(Debug, Clone)]
pub struct Suite {
    /// Its name on the command line and in documents.
    pub name: String,
    /// One line for lists.
    pub title: String,
    /// What to know before reading the points.
    pub notes: Option<String>,
    /// The items, in the order of the file.
    pub items: Vec<Item>,
    /// The exceptions and delays for `check-suite`.
    pub variants: VariantTables,
    /// The promises of a suite of clusters. The `check` of each is the id of an item.
    pub requirements: Vec<Requirement>,
}

/// One row of the table of points.
#[derive(Debug, Clone)]
pub struct Item {
    /// Its name, unique in the suite.
    pub id: String,
    /// One line about what it demands.
    pub title: String,
    /// What it is worth when it holds; only clusters and suites give a part of that.
    pub points: u32,
    /// Its own program, as a path below the directory of programs.
    pub program: Option<String>,
    /// When Gradescope shows it to students, in its words.
    pub visibility: Option<String>,
    /// What is done.
    pub kind: ItemKind,
}

impl Item {
    /// Whether it is graded by itself, as a suite with a program.
    #[must_use]
    pub fn is_part(&self) -> bool {
        self.program.is_some() || matches!(self.kind, ItemKind::Suite(_))
    }
}

/// The kinds of item.
#[derive(Debug, Clone)]
pub enum ItemKind {
    /// Lines in, lines expected out.
    Transcript(Box<Case>),
    /// Runs of a workload.
    Run(Box<RunItem>),
    /// A cluster of programs that talk over TCP.
    Cluster(ClusterItem),
    /// Another suite, by its name or file.
    Suite(String),
}

impl ItemKind {
    /// How the kind is written.
    #[must_use]
    pub fn word(&self) -> &'static str {
        match self {
            Self::Transcript(_) => "transcript",
            Self::Run(_) => "run",
            Self::Cluster(_) => "cluster",
            Self::Suite(_) => "suite",
        }
    }
}

/// Runs of a workload, all of which must have the expected verdict.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(extend("required" = ["workload"]))]
pub struct RunItem {
    /// The options of each run.
    #[serde(flatten)]
    pub options: RunOptions,
    /// Number of runs (1 to 10000), or a list of seeds.
    #[serde(default)]
    pub seeds: Seeds,
    /// The expected verdict of every run. Use `invalid` for a program that should fail.
    #[serde(default, deserialize_with = "Expect::deserialize")]
    #[schemars(with = "Expect")]
    pub expect: Verdict,
}

/// The expected verdict of a run.
#[derive(Deserialize, JsonSchema)]
#[serde(remote = "Verdict", rename_all = "lowercase")]
enum Expect {
    Valid,
    Invalid,
}

/// The seeds of an item's runs.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "Value")]
#[schemars(!try_from, untagged)]
pub enum Seeds {
    /// Number of runs. Their seeds are derived from the seed of the `grade` command.
    Count(#[schemars(range(min = 1, max = MOST_SEEDS))] u32),
    /// An explicit list of seeds.
    List(#[schemars(with = "Vec<Value>", length(min = 1))] Vec<Seed>),
}

impl Seeds {
    /// The seeds, given the one that the grading began with.
    #[must_use]
    pub fn from(&self, first: Seed) -> Vec<Seed> {
        match self {
            Self::Count(n) => (0..u64::from(*n)).map(|i| first.nth(i)).collect(),
            Self::List(seeds) => seeds.clone(),
        }
    }
}

impl Default for Seeds {
    fn default() -> Self {
        Self::Count(1)
    }
}

impl TryFrom<Value> for Seeds {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let Value::Array(list) = value else {
            let count = serde_json::from_value(value);
            return count.map(Self::Count).map_err(|e| e.to_string());
        };
        let seed = |value: &Value| match value {
            Value::String(text) => text.parse::<Seed>(),
            number => number.to_string().parse(),
        };
        let seeds: Result<_, _> = list.iter().map(seed).collect();
        seeds.map(Self::List).map_err(|e| e.to_string())
    }
}

/// An item that runs a cluster scenario.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct ClusterItem {
    /// The name of a built-in scenario, or the path to a scenario file relative to the suite file.
    #[schemars(example = "scenario.toml")]
    pub scenario: String,
    /// Extra TOML to append to the scenario, such as `[workload]` or `[[client]]` tables.
    #[serde(default)]
    pub more: String,
}

impl Suite {
    /// Reads a suite. `find` gives the workload of a name, or of a file that the suite names.
    ///
    /// # Errors
    /// Everything that is wrong with the file, in the order of its lines.
    pub fn parse(
        text: &str,
        find: &dyn Fn(&str) -> Result<&'static Workload, String>,
    ) -> Result<Self, FileErrors> {
        read::read(text, find)
    }

    /// The suite of a workload that has no other: an item for each of its checks, which share a
    /// hundred points.
    #[must_use]
    pub fn of(workload: &Workload) -> Self {
        let mut checks: Vec<_> = workload
            .checks
            .iter()
            .map(|check| (check.name, check.doc))
            .collect();
        if checks.is_empty() {
            checks.push(("answers", "Every response matches the workload file"));
        }
        // Faults excuse failed requests, so availability needs a run without them.
        let rule = &workload.availability;
        if !workload.options.nemesis.is_empty() && !rule.under_faults && rule.threshold > 0.0 {
            checks.push((
                CALM_ITEM,
                "Without faults, nodes complete nearly all requests",
            ));
        }
        let item = |(number, (name, doc)): (usize, &(&str, &str))| {
            let others = checks.iter().map(|(other, _)| (*other).to_owned());
            let mut options = RunOptions {
                without: others
                    .filter(|other| other != name && other != CALM_ITEM)
                    .collect(),
                ..workload.options.clone()
            };
            options.nemesis.retain(|_| *name != CALM_ITEM);
            // The first ones get what cannot be divided.
            let points = (100 + checks.len() - 1 - number) / checks.len();
            Item {
                id: (*name).to_owned(),
                title: doc.trim_end_matches('.').to_owned(),
                points: u32::try_from(points).unwrap_or_default(),
                program: None,
                visibility: None,
                kind: match workload.is_http() {
                    true => ItemKind::Cluster(ClusterItem {
                        scenario: options.workload,
                        more: String::new(),
                    }),
                    false => ItemKind::Run(Box::new(RunItem {
                        options,
                        seeds: Seeds::Count(RUNS_EACH),
                        expect: Verdict::Valid,
                    })),
                },
            }
        };
        Self {
            name: workload.name.to_owned(),
            title: workload.title.to_owned(),
            notes: None,
            items: checks.iter().enumerate().map(item).collect(),
            variants: VariantTables::new(),
            requirements: Vec::new(),
        }
    }

    /// The sum of all items' points.
    #[must_use]
    pub fn max_points(&self) -> u32 {
        self.items.iter().map(|item| item.points).sum()
    }
}

/// The JSON Schema of suite files, for editors.
#[must_use]
pub fn schema() -> Value {
    schema_of::<read::SuiteFile>()
}
