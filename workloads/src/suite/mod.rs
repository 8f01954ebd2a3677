//! Suites: the items that a program is graded on, and the points for each.
//!
//! A suite is a TOML file. [`Suite::parse`] parses one and reports all of its errors, each with its
//! source line. [`built_in()`] looks up the suites that ship with Splitbrain.
//!
//! An item runs a workload or a scenario, or is a [`transcript`] of fixed input and expected
//! output.

mod built_in;
mod challenge;
mod long_outage;
mod parse;
mod races;
mod run_item;
mod search;
#[cfg(test)]
mod tests;
pub mod transcript;

pub use built_in::{BUILT_IN, BuiltInSuite, built_in, repeats_maelstrom};
pub use challenge::{Challenges, PathMatch};

use std::sync::Arc;

use checker::Verdict;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use strum::IntoStaticStr;

use crate::loader::scenarios::{ScenarioResolver, resolve_scenario, scenario_of};
use crate::options::{MAX_SEEDS, RunOptions};
use crate::random::{ParseSeedError, Seed};
use crate::syntax::pattern::to_plain_string;
use crate::syntax::toml_file::{FileErrors, strict_schema};
use crate::workload::scenario::{Cluster, Scenario};
use crate::workload::variant::VariantTables;
use crate::workload::{Requirement, Workload};
use transcript::Case;

/// The points of a workload's default suite, and the default points of a nested suite.
const SUITE_POINTS: u32 = 100;

/// Number of runs for each item of a workload's default suite.
const RUNS_PER_ITEM: u32 = 3;

/// The ID of the item in a workload's default suite that runs without faults.
const FAULT_FREE_ITEM: &str = "availability";

/// A list of items that a program is graded on.
#[derive(Debug, Clone)]
pub struct Suite {
    /// The name used on the command line and in reports.
    pub name: String,
    /// A one-line description, shown in listings.
    pub title: String,
    /// The rules of the exercise, for the HTML report and `splitbrain explain`.
    pub notes: Option<String>,
    /// Whether the times of run items are adapted to the measured timing of the program.
    pub calibrate: bool,
    /// The items, in file order.
    pub items: Vec<Item>,
    /// The items for which a project may have separate programs.
    pub challenges: Challenges,
    /// The `[variant.NAME]` tables, which adjust the expectations of `splitbrain check-suite` for
    /// variants of the reference program.
    pub variants: VariantTables,
    /// The requirements of a suite of scenarios. The `check` field of each is the ID of the item
    /// that enforces it.
    pub requirements: Vec<Requirement>,
}

/// A graded test in a suite, shown as one row of the score table.
#[derive(Debug, Clone)]
pub struct Item {
    /// The ID, which is unique in the suite.
    pub id: String,
    /// A one-line description of the item.
    pub title: String,
    /// The points for passing. Only scenarios with checks and nested suites award partial credit.
    pub points: u32,
    /// The program to run for this item instead of the default, as a path relative to `--dir`.
    pub program: Option<String>,
    /// The item's visibility to students, as a Gradescope `visibility` value.
    pub visibility: Option<String>,
    /// The test to run.
    pub kind: ItemKind,
}

impl Item {
    /// Returns whether students may not see this item, at least for now.
    #[must_use]
    pub fn is_hidden(&self) -> bool {
        self.visibility
            .as_ref()
            .is_some_and(|value| value != "visible")
    }

    /// Returns the names that the item's program may have: the ID, and then its part before any
    /// hyphen, so that `6b-partition` can run the program of `6b`.
    #[must_use]
    pub fn labels(&self) -> [&str; 2] {
        let prefix = self.id.split('-').next().unwrap_or_default();
        [&self.id, prefix]
    }

    /// Returns whether the item is graded as a separate sub-suite, because it is a nested suite or
    /// has its own program.
    #[must_use]
    pub fn is_sub_suite(&self) -> bool {
        self.program.is_some() || matches!(self.kind, ItemKind::Suite(_))
    }

    /// Returns the scenario of a run item whose programs communicate over TCP. Other items test a
    /// single program on stdin and stdout.
    #[must_use]
    pub fn network_scenario(&self) -> Option<&Scenario> {
        let ItemKind::Run(run) = &self.kind else {
            return None;
        };
        resolve_scenario(&run.options)
            .ok()
            .filter(|scenario| scenario.has_network())
    }
}

/// The kind of test that an item runs.
#[derive(Debug, Clone, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum ItemKind {
    /// Fixed input lines and the expected output lines.
    Transcript(Box<Case>),
    /// Runs of a workload or a scenario.
    Run(Box<RunItem>),
    /// A nested suite, given by name or path.
    Suite(String),
}

impl ItemKind {
    /// Returns the value of the `kind` key for this kind of item.
    #[must_use]
    pub fn as_str(&self) -> &'static str {
        self.into()
    }
}

/// Runs of a workload or a scenario, all of which must have the expected verdict.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
pub struct RunItem {
    /// The options of each run.
    #[serde(flatten)]
    pub options: RunOptions,
    /// Number of runs (1 to 10000), or a list of seeds. Defaults to 1, or with `rounds` to a fixed
    /// seed for each cluster.
    #[serde(default)]
    pub seeds: Seeds,
    /// The expected verdict of every run. Use `invalid` for a program that should fail.
    #[serde(default, deserialize_with = "Expect::deserialize")]
    #[schemars(with = "Expect")]
    pub expect: Verdict,
    /// Files and directories next to the suite file, which replace those at the same paths in the
    /// submission before `command` runs.
    #[serde(default)]
    pub files: Vec<String>,
    /// The clusters that the runs of a search have in turn.
    #[serde(skip)]
    clusters: Vec<Cluster>,
}

impl RunItem {
    /// Creates runs that must pass.
    fn new(options: RunOptions, seeds: Seeds) -> Self {
        Self {
            options,
            seeds,
            expect: Verdict::Valid,
            files: Vec::new(),
            clusters: Vec::new(),
        }
    }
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
    Count(#[schemars(range(min = 1, max = MAX_SEEDS))] u32),
    /// An explicit list of seeds.
    List(#[schemars(with = "Vec<Value>", length(min = 1))] Vec<Seed>),
}

impl Seeds {
    /// Returns the list of seeds. For a count, they are derived from `first`, the seed of the
    /// `grade` command.
    #[must_use]
    pub fn expand(&self, first: Seed) -> Vec<Seed> {
        match self {
            Self::Count(count) => (0..*count).map(|index| first.nth(index.into())).collect(),
            Self::List(seeds) => seeds.clone(),
        }
    }
}

impl Default for Seeds {
    fn default() -> Self {
        Self::Count(1)
    }
}

/// An invalid value of `seeds`.
#[derive(Debug, thiserror::Error)]
pub enum SeedsError {
    /// The value is neither a list nor a number of runs.
    #[error(transparent)]
    Count(#[from] serde_json::Error),
    /// An element of the list is not a seed.
    #[error(transparent)]
    Seed(#[from] ParseSeedError),
}

impl TryFrom<Value> for Seeds {
    type Error = SeedsError;

    fn try_from(value: Value) -> Result<Self, SeedsError> {
        let Value::Array(list) = value else {
            return Ok(Self::Count(serde_json::from_value(value)?));
        };

        let mut seeds = Vec::new();
        for seed in list {
            seeds.push(to_plain_string(&seed).parse()?);
        }
        Ok(Self::List(seeds))
    }
}

impl Suite {
    /// Parses a suite from TOML. `find` resolves a scenario or a workload by name or path.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, in line order.
    pub fn parse(text: &str, find: ScenarioResolver<'_>) -> Result<Self, FileErrors> {
        parse::parse(text, find)
    }

    /// Builds the default suite of a workload, which has one item for each check. The items share
    /// 100 points evenly, apart from a few for the search and for races.
    #[must_use]
    pub fn from_workload(workload: &Arc<Workload>) -> Self {
        let mut checks: Vec<_> = workload
            .checks
            .iter()
            .map(|check| (check.name.as_str(), check.doc.as_str()))
            .collect();
        if checks.is_empty() {
            checks.push(("answers", "Every response matches the workload file"));
        }
        // Requests may fail while a fault is active, so availability needs a run without faults.
        let rule = &workload.availability;
        if workload.options.has_faults() && !rule.under_faults && rule.threshold > 0.0 {
            checks.push((
                FAULT_FREE_ITEM,
                "Without faults, nodes complete nearly all requests",
            ));
        }

        let long_outage = long_outage::options_for(workload);
        if long_outage.is_some() {
            checks.push((long_outage::ITEM, long_outage::TITLE));
        }

        let defaults = scenario_of(workload).run_options();
        let extras = [search::item_for(workload), races::item_for(workload)];
        let extras = Vec::from_iter(extras.into_iter().flatten());
        let shared_points = SUITE_POINTS - extras.iter().map(|item| item.points).sum::<u32>();
        let item_count = checks.len() as u32;
        let mut items = Vec::new();
        for (index, &(name, doc)) in (0..).zip(&checks) {
            let mut options = defaults.clone();
            options.without = workload
                .checks
                .iter()
                .map(|check| check.name.clone())
                .filter(|other| other != name)
                .collect();
            if name == FAULT_FREE_ITEM {
                options.nemesis.clear();
                options.rounds = None;
            }

            let mut run_count = RUNS_PER_ITEM;
            if name == long_outage::ITEM
                && let Some(outage) = &long_outage
            {
                options = outage.clone();
                run_count = 1;
            }

            // The remainder of the division goes to the first items.
            let mut points = shared_points / item_count;
            if index < shared_points % item_count {
                points += 1;
            }

            items.push(Item {
                id: name.to_owned(),
                title: doc.trim_end_matches('.').to_owned(),
                points,
                program: None,
                visibility: None,
                kind: ItemKind::Run(Box::new(RunItem::new(options, Seeds::Count(run_count)))),
            });
        }

        items.extend(extras);

        Self {
            name: workload.name.clone(),
            title: workload.title.clone(),
            notes: None,
            calibrate: false,
            challenges: Challenges::default(),
            items,
            variants: VariantTables::new(),
            requirements: Vec::new(),
        }
    }

    /// Returns the name of the workload of `item`, or that of the suite if the item has none.
    #[must_use]
    pub fn workload_name<'a>(&'a self, item: &'a Item) -> &'a str {
        match &item.kind {
            ItemKind::Run(run) => &run.options.workload,
            _ => &self.name,
        }
    }

    /// Returns the total points of all items.
    #[must_use]
    pub fn max_points(&self) -> u32 {
        self.items.iter().map(|item| item.points).sum()
    }
}

/// Returns the JSON Schema of suite files, for use in editors.
#[must_use]
pub fn schema() -> Value {
    strict_schema::<parse::SuiteFile>()
}
