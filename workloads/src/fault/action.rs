//! One occurrence of a fault, with all that is needed to inject it. Nodes are given by index.

use hardware::{ClockSkew, DiskFault, DiskMode};
use serde::{Deserialize, Serialize};

use super::{Fault, LinkEffect, LinkFault, ProcessState};

/// The largest shift of a wall clock, which is a year.
const MAX_CLOCK_OFFSET_MS: u64 = 365 * 24 * 3600 * 1000;

/// The effect of a fault on one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeFault {
    /// Kills the node, and restarts it at the end.
    Kill,
    /// Kills the node, undoes unsynced changes to its files, and restarts it at the end.
    Power,
    /// Makes the node's disk fail. A corruption also kills and restarts the node.
    Disk(DiskFault),
    /// Pauses the node, and resumes it at the end.
    Pause,
    /// Skews the node's clocks, and corrects them at the end.
    Skew(ClockSkew),
    /// Sends SIGTERM to the node, and restarts it at the end, or else once it has exited.
    Restart,
    /// Like `Restart`, but switches to the `upgrade` command.
    Upgrade,
    /// Kills the node, resets its directory, and restarts it at the end.
    Wipe,
    /// Starts the task that is the only process of this host.
    Command,
}

/// The parameters that a `[[fault]]` table sets. The seed chooses all others.
#[derive(Debug, Clone, PartialEq)]
pub struct FaultParameters {
    /// The mode of a disk fault.
    pub disk_mode: Option<DiskMode>,
    /// A text in the paths of the files that a disk fault affects.
    pub file: String,
}

impl NodeFault {
    /// Returns the action that applies this fault to `nodes`.
    #[must_use]
    pub fn on(self, nodes: Vec<usize>) -> FaultAction {
        FaultAction::Nodes {
            nodes,
            effect: self,
        }
    }

    /// Returns the basic kind of fault that has this effect.
    #[must_use]
    pub fn kind(&self) -> Fault {
        match self {
            Self::Kill => Fault::Kill,
            Self::Power => Fault::Power,
            Self::Disk(disk) => Fault::from_disk_mode(disk.mode),
            Self::Pause => Fault::Pause,
            Self::Skew(_) => Fault::Skew,
            Self::Restart => Fault::Restart,
            Self::Upgrade => Fault::Upgrade,
            Self::Wipe => Fault::Wipe,
            Self::Command => Fault::Command,
        }
    }

    /// Returns the state of the node's processes until the fault ends.
    #[must_use]
    pub fn process_state(&self) -> ProcessState {
        self.kind().definition().process_state
    }

    /// Replaces the sampled parameters with those that a scenario sets.
    pub fn set_parameters(&mut self, parameters: &FaultParameters) {
        let FaultParameters { disk_mode, file } = parameters;
        match self {
            Self::Disk(disk) => {
                disk.mode = disk_mode.unwrap_or(disk.mode);
                disk.file.clone_from(file);
            }
            Self::Kill
            | Self::Power
            | Self::Pause
            | Self::Skew(_)
            | Self::Restart
            | Self::Upgrade
            | Self::Wipe
            | Self::Command => {}
        }
    }

    fn is_valid(&self, kind: Fault, max_duration_ms: u64) -> bool {
        match self {
            Self::Kill | Self::Power | Self::Pause => true,
            Self::Restart => kind.is_graceful(),
            Self::Upgrade | Self::Wipe | Self::Command => self.kind() == kind,
            Self::Disk(disk) => {
                let is_too_slow = matches!(disk.mode, DiskMode::Slow(ms) if ms > max_duration_ms);
                self.kind() == kind && !is_too_slow
            }
            Self::Skew(skew) => {
                let offset_ms = skew.offset_ns.unsigned_abs() / 1_000_000;
                // The clock must run forward, at less than twice the normal rate.
                offset_ms <= MAX_CLOCK_OFFSET_MS && skew.drift_ppm.unsigned_abs() < 1_000_000
            }
        }
    }
}

/// The effect of a fault during its time window.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FaultAction {
    /// Applies an effect to the messages on these directed links (from, to).
    Links {
        /// The links, as pairs of node indexes.
        links: Vec<(usize, usize)>,
        /// Effect on their messages.
        effect: LinkEffect,
    },
    /// Applies an effect to both directions of the TCP connections that one endpoint opens to
    /// another.
    Connections {
        /// The endpoint indexes of the client and of the server.
        link: (usize, usize),
        /// Effect on their connections.
        effect: LinkFault,
    },
    /// Holds back the messages that resemble the fault's trigger, until another rare message has
    /// been sent to the same node. The link (from, to) is replaced by that of the trigger.
    Hold((usize, usize)),
    /// Applies an effect to these nodes.
    Nodes {
        /// The nodes.
        nodes: Vec<usize>,
        /// The effect on each of them.
        effect: NodeFault,
    },
}

impl FaultAction {
    /// Returns the action that drops all messages on these directed links (from, to).
    #[must_use]
    pub fn cut(links: Vec<(usize, usize)>) -> Self {
        let effect = LinkEffect {
            cut: true,
            ..LinkEffect::default()
        };
        Self::Links { links, effect }
    }

    /// Returns the effect on each node, or `None` if the fault affects the network.
    #[must_use]
    pub fn node_fault(&self) -> Option<&NodeFault> {
        match self {
            Self::Nodes { effect, .. } => Some(effect),
            Self::Links { .. } | Self::Connections { .. } | Self::Hold(_) => None,
        }
    }

    /// Returns whether the fault is a power loss.
    #[must_use]
    pub fn is_power(&self) -> bool {
        self.node_fault()
            .is_some_and(|fault| fault.kind().loses_unsynced_data())
    }

    /// Returns the indexes of the affected nodes, in ascending order.
    #[must_use]
    pub fn nodes(&self) -> Vec<usize> {
        let mut nodes: Vec<usize> = match self {
            Self::Links { links, .. } => links.iter().flat_map(|&(from, to)| [from, to]).collect(),
            Self::Connections {
                link: (from, to), ..
            }
            | Self::Hold((from, to)) => vec![*from, *to],
            Self::Nodes { nodes, .. } => nodes.clone(),
        };
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// Returns whether the parameters are in range for a fault of this `kind`.
    #[must_use]
    pub fn is_valid(&self, kind: Fault, max_duration_ms: u64) -> bool {
        match self {
            Self::Links { effect, .. } => effect.is_valid(max_duration_ms),
            Self::Connections { .. } | Self::Hold(_) => true,
            Self::Nodes { effect, .. } => effect.is_valid(kind, max_duration_ms),
        }
    }
}
