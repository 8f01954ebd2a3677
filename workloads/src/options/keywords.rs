//! Options whose value is one of a fixed set of keywords.

use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use strum::{Display, IntoStaticStr, VariantArray};

use super::UnknownNameError;
use crate::fault::Fault;

/// Returns the one of `variants` that `text` names. The error calls an unknown keyword a `noun`.
fn parse_keyword<T: Copy + Into<&'static str>>(
    noun: &str,
    text: &str,
    variants: &[T],
) -> Result<T, UnknownNameError> {
    let names = variants.iter().map(|&variant| variant.into());
    match names.clone().position(|name| name == text) {
        Some(index) => Ok(variants[index]),
        None => Err(UnknownNameError::new(noun, text, names)),
    }
}

impl std::str::FromStr for Fault {
    type Err = UnknownNameError;

    fn from_str(text: &str) -> Result<Self, UnknownNameError> {
        parse_keyword("fault", text, Self::ALL)
    }
}

impl<'de> Deserialize<'de> for Fault {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(D::Error::custom)
    }
}

/// Defines an enum whose variants are lowercase keywords in flags and files. The error for an
/// unknown keyword calls it a `$noun`.
macro_rules! keyword_enum {
    ($(#[$attribute:meta])* pub enum $name:ident as $noun:literal $variants:tt) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        #[derive(Serialize, JsonSchema, Display, IntoStaticStr, VariantArray)]
        #[serde(rename_all = "kebab-case")]
        #[strum(serialize_all = "kebab-case")]
        pub enum $name $variants

        impl std::str::FromStr for $name {
            type Err = UnknownNameError;

            fn from_str(text: &str) -> Result<Self, UnknownNameError> {
                parse_keyword($noun, text, Self::VARIANTS)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
            }
        }
    };
}

keyword_enum! {
    /// The nodes that must make progress at the end of a run.
    pub enum Liveness as "liveness mode" {
        /// All faults are healed.
        All,
        /// Only a majority is healed. The other nodes stay paused, killed or cut off.
        Majority,
        /// All faults are healed, but one node that accepts a write is enough, as with a primary.
        Any,
    }
}

keyword_enum! {
    /// A target for faults.
    pub enum NemesisTarget as "target" {
        /// Random nodes.
        Node,
        /// The node that the adapters report as the leader, or else the one that receives most
        /// messages.
        Leader,
        /// A node that has just sent a rare kind of message. `reorder` holds that message back.
        Sender,
        /// A random client and its adapter, or a random test. Applies only to `pause`.
        Client,
        /// A random majority of the nodes at once. Applies to `kill`, `power`, `pause`, `restart`,
        /// `skew`, `clock-jump` and `slow-disk`.
        Majority,
        /// All nodes at once. Applies to the same faults as `majority`.
        All,
    }
}

impl NemesisTarget {
    /// Returns whether the target can include the node of an event, whichever that is.
    #[must_use]
    pub fn can_follow_event(self) -> bool {
        matches!(self, Self::Node | Self::Majority | Self::All)
    }

    /// Returns whether `fault` can be aimed at this target.
    #[must_use]
    pub fn applies_to(self, fault: Fault) -> bool {
        match self {
            Self::Node => true,
            // Over a whole run, any other target could reach a majority of the disks.
            _ if fault.damages_disk() => false,
            _ if fault.is_rolling() || fault == Fault::Command => false,
            Self::Leader => fault.has_target(),
            Self::Sender => fault.has_target() || fault.can_hold_message(),
            Self::Client => fault.can_target_client(),
            Self::Majority | Self::All => fault.targets_nodes(),
        }
    }
}

keyword_enum! {
    /// The distribution of message latencies.
    pub enum LatencyDist as "latency distribution" {
        /// Every message has the mean latency.
        Constant,
        /// Uniform distribution between 0 and twice the mean.
        Uniform,
        /// Exponential distribution with the given mean.
        Exponential,
    }
}

keyword_enum! {
    /// The topology that determines each node's neighbors.
    pub enum Topology as "topology" {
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
}
