//! A workload file as it is written.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::availability::RawAvailability;
use crate::operations::{Common, WrittenOp};
use crate::options::RunOptions;
use crate::rules::WrittenRule;
use crate::variant::VariantTables;
use crate::workload::Bug;

/// A workload file.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "A workload of Splitbrain")]
pub(super) struct WorkloadFile {
    #[serde(default)]
    pub(super) workload: Head,
    /// The options of runs, as in suites, unless flags say otherwise. Usual are two clients for
    /// each node and 50 operations a second for ten seconds.
    #[serde(default)]
    pub(super) options: RunOptions,
    #[serde(default)]
    pub(super) availability: RawAvailability,
    /// Where the variables of all operations come from: "int", "text", "count", "seen", "1..9", a
    /// list to choose from, or a value.
    #[serde(default)]
    pub(super) draw: BTreeMap<String, Value>,
    /// The operations of clients. Without any, they are those of the model.
    #[serde(default)]
    pub(super) op: BTreeMap<String, WrittenOp>,
    /// Rules over messages.
    #[serde(default)]
    pub(super) rule: BTreeMap<String, WrittenRule>,
    /// Checks with names and descriptions of their own.
    #[serde(default)]
    pub(super) check: BTreeMap<String, WrittenCheck>,
    /// The bugs that the reference program has with `--bug NAME`, for `splitbrain check-suite`.
    #[serde(default)]
    pub(super) bug: BTreeMap<String, Bug>,
    /// The promises that a program must keep, each with the check that enforces it.
    #[serde(default)]
    pub(super) requirement: BTreeMap<String, WrittenRequirement>,
    /// Exceptions and delays for `splitbrain check-suite`, by the name of a variant or a bug.
    #[serde(default)]
    pub(super) variant: VariantTables,
}

#[derive(Default, Deserialize, JsonSchema)]
pub(super) struct Head {
    /// One line for lists.
    pub(super) title: Option<String>,
    /// What a node has to do.
    pub(super) doc: Option<String>,
    /// The built-in workload to which this file adds rules and options.
    pub(super) extends: Option<String>,
    #[serde(flatten)]
    pub(super) common: Common,
    /// What is promised about it.
    #[schemars(example = &"linearizable")]
    pub(super) level: Option<String>,
    /// What a register holds before anything is written; null if it is not said.
    #[serde(default)]
    #[schemars(with = "Value")]
    pub(super) initial: Value,
    /// How many may hold a semaphore at once.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(super) permits: Option<u32>,
    /// The only messages that nodes may send each other.
    pub(super) between_nodes: Option<Value>,
    /// Clients that are part of Splitbrain; the operations of the file are then only examples.
    pub(super) clients: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct WrittenCheck {
    /// What it demands.
    pub(super) doc: String,
    /// The model whose check has this name and description.
    pub(super) model: Option<String>,
    /// A monitor that is part of Splitbrain.
    pub(super) monitor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct WrittenRequirement {
    /// The promise, as a sentence for students.
    pub(crate) text: String,
    /// The check that enforces it: one of this workload, one that every run has, or an item of
    /// this suite.
    pub(crate) check: String,
    /// A `[bug.NAME]` that breaks this requirement and no other.
    pub(crate) bug: Option<String>,
}
