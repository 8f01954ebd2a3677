//! Options whose value is one of a fixed set of keywords.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::{Display, EnumMessage, EnumString, IntoStaticStr, VariantArray};

use super::unknown_name_message;

/// A fault that the nemesis can inject.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    JsonSchema,
    Display,
    EnumMessage,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase", parse_err_ty = String, parse_err_fn = unknown_fault)]
pub enum Fault {
    /// Splits the nodes into groups that cannot reach each other.
    Partition,
    /// Drops all messages in one direction on some links.
    Oneway,
    /// Drops a fraction of the messages.
    Loss,
    /// Delivers a fraction of the messages twice.
    Duplicate,
    /// Delays a fraction of the messages so that later messages overtake them.
    Reorder,
    /// Adds latency to links.
    Delay,
    /// Kills a node with SIGKILL and restarts it later.
    Kill,
    /// Suspends a node and resumes it later.
    Pause,
    /// Shifts a node's wall clock or makes its clocks run fast or slow (virtual time only).
    Skew,
    /// Isolates one node from all others during the middle half of the run.
    Isolate,
    /// Kills nodes, discards data that they have not synced, and restarts them (virtual time only).
    Power,
}

impl Fault {
    /// All faults, in documentation order.
    pub const ALL: &'static [Self] = Self::VARIANTS;

    /// Returns whether the fault affects nodes rather than the network between them.
    #[must_use]
    pub fn targets_nodes(self) -> bool {
        matches!(self, Self::Kill | Self::Pause | Self::Skew | Self::Power)
    }

    /// Returns the name used in flags and files.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns whether the fault can be aimed at a chosen node.
    #[must_use]
    pub fn has_target(self) -> bool {
        self.targets_nodes() || matches!(self, Self::Partition | Self::Isolate)
    }

    /// Returns a one-sentence description.
    #[must_use]
    pub fn doc(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }
}

fn unknown_fault(text: &str) -> String {
    unknown_name_message("fault", text, Fault::VARIANTS.iter().map(<&str>::from))
}

/// The nodes that must make progress at the end of a run.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    JsonSchema,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase", parse_err_ty = String, parse_err_fn = unknown_liveness)]
pub enum Liveness {
    /// All faults are healed.
    All,
    /// Only a majority is healed. The other nodes stay paused, killed or cut off.
    Majority,
}

fn unknown_liveness(text: &str) -> String {
    unknown_name_message(
        "liveness mode",
        text,
        Liveness::VARIANTS.iter().map(<&str>::from),
    )
}

/// A target for faults.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    JsonSchema,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase", parse_err_ty = String, parse_err_fn = unknown_target)]
pub enum NemesisTarget {
    /// Random nodes.
    Node,
    /// The node that the adapters report as the leader, or else the one that receives most
    /// messages.
    Leader,
    /// A node that has just sent a rare kind of message. `delay` holds that message back.
    Sender,
    /// A random client and its adapter. Applies only to `pause`.
    Client,
}

fn unknown_target(text: &str) -> String {
    unknown_name_message(
        "target",
        text,
        NemesisTarget::VARIANTS.iter().map(<&str>::from),
    )
}

/// The distribution of message latencies.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    JsonSchema,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase", parse_err_ty = String, parse_err_fn = unknown_latency)]
pub enum LatencyDist {
    /// Every message has the mean latency.
    Constant,
    /// Uniform distribution between 0 and twice the mean.
    Uniform,
    /// Exponential distribution with the given mean.
    Exponential,
}

fn unknown_latency(text: &str) -> String {
    unknown_name_message(
        "latency distribution",
        text,
        LatencyDist::VARIANTS.iter().map(<&str>::from),
    )
}

/// The topology that determines each node's neighbors.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    JsonSchema,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase", parse_err_ty = String, parse_err_fn = unknown_topology)]
pub enum Topology {
    /// A square grid, with up to four neighbors per node.
    Grid,
    /// A line, with up to two neighbors per node.
    Line,
    /// A fully connected network.
    Total,
    /// A tree with two children per node.
    Tree,
    /// Alias for `tree`.
    Tree2,
    /// A tree with three children per node.
    Tree3,
    /// A tree with four children per node.
    Tree4,
}

fn unknown_topology(text: &str) -> String {
    unknown_name_message(
        "topology",
        text,
        Topology::VARIANTS.iter().map(<&str>::from),
    )
}
