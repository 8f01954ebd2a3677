//! The deserialized form of a workload file, before validation.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::availability::RawAvailability;
use crate::builtin::raft::RawRaftTable;
use crate::client::operations::{RawOp, RawOpSettings};
use crate::fault::Fault;
use crate::options::{MAX_NODES, RunOptions};
use crate::rules::RawRule;
use crate::workload::Bug;
use crate::workload::variant::VariantTables;

/// A workload file.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain workload")]
pub(super) struct WorkloadFile {
    #[serde(default)]
    pub(super) workload: RawHeader,
    /// Default run options, with the same keys as in suites. Command-line flags override them. By
    /// default, there are two clients per node and 50 operations per second for 10 seconds.
    #[serde(default)]
    pub(super) options: RunOptions,
    #[serde(default)]
    pub(super) availability: RawAvailability,
    /// Value generators for the variables of all operations: "int", "text", "count", "seen", a
    /// range such as "1..9", a list to choose from, or a constant.
    #[serde(default)]
    pub(super) draw: BTreeMap<String, Value>,
    /// For a variable, the range of all integers that the rules allow, such as "-100..100". The
    /// conflicts of rounds draw from it.
    #[serde(default)]
    pub(super) domain: BTreeMap<String, String>,
    /// The client operations. Defaults to the model's operations.
    #[serde(default)]
    pub(super) op: BTreeMap<String, RawOp>,
    /// Rules that messages must follow.
    #[serde(default)]
    pub(super) rule: BTreeMap<String, RawRule>,
    /// The names that a program uses for Raft's messages and fields. Requires `extends = "raft"`.
    pub(super) raft: Option<RawRaftTable>,
    /// Checks with custom names and descriptions.
    #[serde(default)]
    pub(super) check: BTreeMap<String, RawCheck>,
    /// Bugs that `--bug NAME` enables in the reference program. Used by `splitbrain check-suite`.
    #[serde(default)]
    pub(super) bug: BTreeMap<String, Bug>,
    /// The requirements that a program must meet, each with the check that enforces it.
    #[serde(default)]
    pub(super) requirement: BTreeMap<String, RawRequirement>,
    /// Exceptions and delays for `splitbrain check-suite`, keyed by variant or bug name.
    #[serde(default)]
    pub(super) variant: VariantTables,
}

#[derive(Default, Deserialize, JsonSchema)]
pub(super) struct RawHeader {
    /// A one-line description, shown in listings.
    pub(super) title: Option<String>,
    /// A description of the task that a node must implement.
    pub(super) doc: Option<String>,
    /// A built-in workload that this file extends with rules and options.
    pub(super) extends: Option<String>,
    /// The faults that a correct program must survive. Rounds and campaigns draw from them, unless
    /// `nemesis` is set. By default, they include those of the network, pauses and crashes.
    pub(super) faults: Option<Vec<Fault>>,
    /// The numbers of nodes with which a correct program must work. Searches draw from them.
    #[schemars(length(min = 1), inner(range(min = 1, max = MAX_NODES)))]
    pub(super) node_counts: Option<Vec<usize>>,
    #[serde(flatten)]
    pub(super) common: RawOpSettings,
    /// The consistency level that the model is checked against.
    #[schemars(example = &"linearizable")]
    pub(super) level: Option<String>,
    /// The initial value of a register. Defaults to null.
    #[serde(default)]
    #[schemars(with = "Value")]
    pub(super) initial: Value,
    /// Number of clients that may hold a semaphore at the same time.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(super) permits: Option<u32>,
    /// Maximum number of values in a queue or stack.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(super) capacity: Option<u32>,
    /// Whether a priority queue returns its smallest value first.
    pub(super) smallest_first: Option<bool>,
    /// The only messages that nodes may send each other.
    pub(super) between_nodes: Option<Value>,
    /// The name of a built-in client implementation. If set, the operations in this file serve only
    /// as examples.
    pub(super) clients: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct RawCheck {
    /// A description of the property that the check verifies.
    pub(super) doc: String,
    /// The model whose check gets this name and description.
    pub(super) model: Option<String>,
    /// The name of a built-in monitor.
    pub(super) monitor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawRequirement {
    /// The requirement, as a sentence for students.
    pub(crate) text: String,
    /// The check that enforces the requirement: one of the workload's checks, a check that every
    /// run has, or an item of this suite.
    pub(crate) check: String,
    /// A `[bug.NAME]` that violates only this requirement.
    pub(crate) bug: Option<String>,
}
