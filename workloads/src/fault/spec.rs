//! The summary of a fault that the journal records, and its wording.

use std::fmt;

use checker::formatting::pluralize;
use hardware::{ClockSkew, DiskMode};
use serde::{Deserialize, Serialize};

use super::{Fault, FaultAction, LinkEffect, LinkFault, NodeFault, Partition, PartitionShape};

/// A fault with its targets. It is displayed as, for example, `partition: halves: n0 n1 | n2 n3`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FaultSpec {
    /// The kind of fault.
    pub kind: Fault,
    /// The IDs of the affected nodes. Empty while `selection` has not chosen a node.
    pub nodes: Vec<String>,
    /// The parameters of the fault. A kill, a pause and a power loss have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub effect: Option<FaultEffect>,
    /// The name of the only process that is affected on each node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub process: Option<String>,
    /// The rule that chooses the target during the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub selection: Option<Selection>,
    /// The index of the `[[fault]]` table that asks for it, or `None` for a random fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table: Option<usize>,
    /// Whether the fault starts after the main phase and is never healed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_final: bool,
}

/// The parameters of a fault.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum FaultEffect {
    /// The network is partitioned.
    Partition(Partition<String>),
    /// All messages on these directed links (from, to) are dropped.
    Cut { links: Vec<(String, String)> },
    /// This percentage of the messages is lost.
    Loss { percent: f64 },
    /// This percentage of the messages is duplicated.
    Duplicate { percent: u64 },
    /// This percentage of the messages is delayed by up to `max_delay_ms`.
    Reorder { percent: u64, max_delay_ms: u64 },
    /// The messages on `link_count` links are delayed.
    Delay { link_count: usize, delay_ms: u64 },
    /// Messages like the one in the fault's selection are held back on a link (from, to).
    Hold { link: (String, String) },
    /// Only one thread is paused, by exploration.
    Stall,
    /// The wall clock is shifted, or all clocks drift.
    Skew(ClockSkew),
    /// The disk fails in this way.
    Disk(DiskMode),
    /// The TCP connections that `from` opens to `to` are affected.
    Connections {
        from: String,
        to: String,
        effect: LinkFault,
    },
}

impl FaultEffect {
    /// Summarizes `action`, given the `names` of all endpoints. Returns `None` for a fault without
    /// parameters.
    #[must_use]
    pub fn from_action(action: &FaultAction, names: &[&str]) -> Option<Self> {
        let name_link =
            |&(from, to): &(usize, usize)| (names[from].to_owned(), names[to].to_owned());
        match action {
            FaultAction::Links { links, effect } if effect.cut => Some(Self::Cut {
                links: links.iter().map(name_link).collect(),
            }),
            FaultAction::Links { links, effect } => {
                Some(Self::from_link_effect(*effect, links.len()))
            }
            FaultAction::Connections { link, effect } => {
                let (from, to) = name_link(link);
                Some(Self::Connections {
                    from,
                    to,
                    effect: *effect,
                })
            }
            FaultAction::Hold(link) => Some(Self::Hold {
                link: name_link(link),
            }),
            FaultAction::Nodes { effect, .. } => match effect {
                NodeFault::Kill
                | NodeFault::Pause
                | NodeFault::Power
                | NodeFault::Restart
                | NodeFault::Upgrade
                | NodeFault::Wipe
                | NodeFault::Command => None,
                NodeFault::Disk(disk) => Some(Self::Disk(disk.mode)),
                NodeFault::Skew(skew) => Some(Self::Skew(*skew)),
            },
        }
    }

    /// Returns the one effect that a fault has on the messages of links that it does not cut.
    fn from_link_effect(effect: LinkEffect, link_count: usize) -> Self {
        // There is no `..`, so that a new field does not compile without a summary.
        let LinkEffect {
            cut: _,
            loss_percent,
            duplicate_percent,
            reorder_percent,
            reorder_ms,
            delay_ms,
        } = effect;

        if loss_percent > 0.0 {
            Self::Loss {
                percent: loss_percent,
            }
        } else if duplicate_percent > 0 {
            Self::Duplicate {
                percent: duplicate_percent,
            }
        } else if reorder_percent > 0 {
            Self::Reorder {
                percent: reorder_percent,
                max_delay_ms: reorder_ms,
            }
        } else {
            Self::Delay {
                link_count,
                delay_ms,
            }
        }
    }
}

/// The rule that chooses the target of a fault during the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Selection {
    /// The node that the adapters report as the leader.
    Leader,
    /// The node that received most of the latest messages.
    BusiestNode,
    /// The sender of a rare message. Holds that message once it has been sent.
    Sender(Option<TriggerMessage>),
    /// The node on which the event with this name occurs, such as `redis: rename dump.rdb`.
    Event(String),
}

/// The message that triggered a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriggerMessage {
    /// The message ID.
    pub id: u64,
    /// The start of the `type` field of its body.
    pub kind: String,
}

impl FaultSpec {
    /// Creates a fault on `nodes` without parameters.
    #[must_use]
    pub fn new(kind: Fault, nodes: Vec<String>) -> Self {
        Self {
            kind,
            nodes,
            effect: None,
            process: None,
            selection: None,
            table: None,
            is_final: false,
        }
    }

    /// Returns the smaller side of a two-sided partition, and no nodes for other faults.
    #[must_use]
    pub fn minority(&self) -> &[String] {
        if let Some(FaultEffect::Partition(partition)) = &self.effect
            && let [smaller_side, _] = &partition.groups[..]
        {
            smaller_side
        } else {
            &[]
        }
    }

    fn describe_targets(&self, nodes: &[String]) -> String {
        let names = nodes.join(" ");
        let targets = match &self.selection {
            None => names,
            Some(Selection::Leader) if nodes.is_empty() => "the leader".to_owned(),
            Some(Selection::Leader) => format!("{names} (the leader)"),
            Some(Selection::BusiestNode) => format!("{names} (the busiest node)"),
            Some(Selection::Event(event)) if nodes.is_empty() => format!("at the next `{event}`"),
            Some(Selection::Event(event)) => format!("{names} (at `{event}`)"),
            Some(Selection::Sender(None)) => "the sender".to_owned(),
            Some(Selection::Sender(Some(TriggerMessage { id, kind }))) => {
                format!("{names} (after it sent {kind}, message {id})")
            }
        };
        match &self.process {
            Some(process) => format!("{process} on {targets}"),
            None => targets,
        }
    }

    fn describe_partition(&self, Partition { shape, groups }: &Partition<String>) -> String {
        let side_names: Vec<String> = groups.iter().map(|group| group.join(" ")).collect();
        let sides = side_names.join(" | ");
        let nodes = groups.concat();

        match shape {
            PartitionShape::Halves => format!("halves: {sides}"),
            PartitionShape::SingleNode => format!("single node: {sides}"),
            PartitionShape::Minority => format!("minority: {sides}"),
            PartitionShape::MajoritiesRing => {
                let mut cycle = nodes;
                if let Some(first) = cycle.first() {
                    cycle.push(first.clone());
                }
                // Three nodes are all neighbors, so each hears only the one before it.
                if cycle.len() == 4 {
                    format!("majorities ring: only {}", cycle.join(" > "))
                } else {
                    format!("majorities ring: {}", cycle.join(" - "))
                }
            }
            PartitionShape::Targets => self.describe_targets(&nodes),
        }
    }

    fn describe_effect(&self, effect: &FaultEffect) -> String {
        match effect {
            FaultEffect::Partition(partition) => self.describe_partition(partition),
            FaultEffect::Cut { links } => {
                let links: Vec<String> = links
                    .iter()
                    .map(|(from, to)| format!("{from}>{to}"))
                    .collect();
                format!("all messages dropped on {}", links.join(" "))
            }
            FaultEffect::Loss { percent } => format!("{percent}% of messages lost"),
            FaultEffect::Duplicate { percent } => format!("{percent}% of messages duplicated"),
            FaultEffect::Reorder {
                percent,
                max_delay_ms,
            } => format!("{percent}% of messages delayed by up to {max_delay_ms} ms"),
            FaultEffect::Delay {
                link_count,
                delay_ms,
            } => format!("{} delayed by {delay_ms} ms", pluralize(link_count, "link")),
            FaultEffect::Hold { link: (from, to) } => match &self.selection {
                Some(Selection::Sender(Some(TriggerMessage { id, kind }))) => {
                    format!("{kind} from {from} to {to} is held back, starting with message {id}")
                }
                _ => "a rare message is held back".to_owned(),
            },
            FaultEffect::Stall => "one thread, stalled by --explore".to_owned(),
            FaultEffect::Skew(skew) => format!("{skew} on {}", self.describe_targets(&self.nodes)),
            FaultEffect::Disk(mode) => format!("{mode} on {}", self.describe_targets(&self.nodes)),
            FaultEffect::Connections { from, to, effect } => format!("{from} to {to}, {effect}"),
        }
    }
}

impl fmt::Display for FaultSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let details = match &self.effect {
            Some(effect) => self.describe_effect(effect),
            None => self.describe_targets(&self.nodes),
        };
        write!(f, "{}: {details}", self.kind)?;
        if self.is_final {
            f.write_str(", until the run ends")?;
        }
        Ok(())
    }
}
