//! The facts that define a kind of fault, and the questions that they answer.

use serde::Serialize;

use super::Fault;

/// The facts about a kind of fault. There are no defaults, so each fault must state all of them.
#[derive(Debug)]
pub struct FaultDefinition {
    /// The paragraph that `splitbrain explain` prints.
    pub explanation: &'static str,
    /// A way to cause the fault on a real machine, as a clause in Markdown.
    pub by_hand: &'static str,
    /// The parts of a cluster that the fault can hit.
    pub scope: FaultScope,
    /// The keys of a `[[fault]]` table that set its [`FaultParameters`](super::FaultParameters).
    pub parameter_keys: &'static [&'static str],
    /// The error for a run in real time, or `None` if the fault works there.
    pub virtual_time: Option<VirtualTimeNeed>,
    /// The times at which `--nemesis` injects the fault.
    pub recurrence: Recurrence,
    /// Whether a campaign that lists no faults draws this one. That excludes faults which a correct
    /// program need not survive, because it may rely on leases or on its disk.
    pub is_campaign_default: bool,
    /// Whether `nemesis_delay` stretches the delays that the fault adds.
    pub uses_nemesis_delay: bool,
    /// The state of the target processes until the fault ends.
    pub process_state: ProcessState,
    /// The dropped messages that the fault can explain.
    pub drops: Drops,
    /// The effect on the disks of the targets.
    pub disk: DiskImpact,
    /// Whether the clocks of the nodes may disagree.
    pub skews_clocks: bool,
}

/// The parts of a cluster that a fault can hit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultScope {
    /// Random links. The fault cannot be aimed at a node.
    Links,
    /// Random links, or a rare message, which is then held back.
    LinksOrRareMessage,
    /// The links between some nodes and the others.
    LinksOfNodes,
    /// Whole nodes.
    Nodes,
    /// Whole nodes, or one process on each.
    Processes,
    /// Whole nodes, one process on each, or the adapter of a client.
    ProcessesOrClients,
    /// The tasks of the phase `fault`, which act on the nodes themselves.
    Commands,
}

/// The wording of the error for a feature that needs virtual time.
#[derive(Debug, Clone, Copy)]
pub struct VirtualTimeNeed {
    /// The name of the feature, at the start of a sentence.
    pub feature: &'static str,
    /// The way to run without it.
    pub remedy: &'static str,
}

/// The times at which the nemesis injects a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recurrence {
    /// In random windows throughout the run.
    Repeated,
    /// During the middle half of the run.
    Once,
    /// Once on each node, in turn.
    Rolling,
}

/// The state in which a fault keeps a process. Reports draw its lifeline accordingly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProcessState {
    /// The process keeps running.
    Running,
    /// The process is suspended, and resumes when the fault ends.
    Paused,
    /// The process is gone, and restarts when the fault ends.
    Down,
}

/// The messages that a fault drops.
#[derive(Debug, Clone, Copy)]
pub enum Drops {
    /// No messages.
    Nothing,
    /// A random fraction of the messages.
    AtRandom,
    /// All messages on its links.
    OnCutLinks,
    /// The messages to the nodes that it has taken down.
    ToTargets,
}

/// The effect of a fault on a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskImpact {
    /// The disk is not affected.
    None,
    /// The disk works, but loses changes that were not synced.
    LosesUnsyncedData,
    /// The disk works, but takes longer.
    SlowsDown,
    /// System calls fail. A process that exits because of it restarts when the fault ends.
    ReturnsErrors,
    /// Synced data is damaged. A process that exits because of it stays down.
    Corrupts,
    /// Everything that the node has written is gone.
    Erases,
}

impl Fault {
    /// Returns whether the fault can be aimed at a chosen node.
    #[must_use]
    pub fn has_target(self) -> bool {
        match self.definition().scope {
            FaultScope::LinksOfNodes
            | FaultScope::Nodes
            | FaultScope::Processes
            | FaultScope::ProcessesOrClients => true,
            FaultScope::Links | FaultScope::LinksOrRareMessage | FaultScope::Commands => false,
        }
    }

    /// Returns whether the fault affects nodes rather than the network between them.
    #[must_use]
    pub fn targets_nodes(self) -> bool {
        match self.definition().scope {
            FaultScope::Nodes
            | FaultScope::Processes
            | FaultScope::ProcessesOrClients
            | FaultScope::Commands => true,
            FaultScope::Links | FaultScope::LinksOrRareMessage | FaultScope::LinksOfNodes => false,
        }
    }

    /// Returns whether the fault can be limited to one process of a node.
    #[must_use]
    pub fn can_target_process(self) -> bool {
        match self.definition().scope {
            FaultScope::Processes | FaultScope::ProcessesOrClients | FaultScope::Commands => true,
            FaultScope::Links
            | FaultScope::LinksOrRareMessage
            | FaultScope::LinksOfNodes
            | FaultScope::Nodes => false,
        }
    }

    /// Returns whether the fault can be aimed at the adapter of a client.
    #[must_use]
    pub fn can_target_client(self) -> bool {
        self.definition().scope == FaultScope::ProcessesOrClients
    }

    /// Returns whether the fault can wait for an event, and then hit the node that it occurs on.
    #[must_use]
    pub fn can_follow_event(self) -> bool {
        self.has_target() && self.repeats() && !self.damages_disk() && !self.is_disk_fault()
    }

    /// Returns whether the fault holds back a rare message if it is aimed at the sender.
    #[must_use]
    pub fn can_hold_message(self) -> bool {
        self.definition().scope == FaultScope::LinksOrRareMessage
    }

    /// Returns whether the nemesis injects the fault in many windows of a run.
    #[must_use]
    pub fn repeats(self) -> bool {
        self.definition().recurrence == Recurrence::Repeated
    }

    /// Returns whether the fault hits its nodes one at a time.
    #[must_use]
    pub fn is_rolling(self) -> bool {
        self.definition().recurrence == Recurrence::Rolling
    }

    /// Returns whether the fault stops processes with SIGTERM.
    #[must_use]
    pub fn is_graceful(self) -> bool {
        self == Self::Restart || self.is_rolling()
    }

    /// Returns whether the fault is about an operator's action, rather than the absence of a node.
    #[must_use]
    pub fn is_maintenance(self) -> bool {
        self.is_graceful() || self == Self::Command || self.definition().disk == DiskImpact::Erases
    }

    /// Returns whether a run in real time refuses the fault.
    #[must_use]
    pub fn needs_virtual_time(self) -> bool {
        self.definition().virtual_time.is_some()
    }

    /// Returns whether the fault undoes changes that were not synced.
    #[must_use]
    pub fn loses_unsynced_data(self) -> bool {
        self.definition().disk == DiskImpact::LosesUnsyncedData
    }

    /// Returns whether the fault makes writes or syncs fail.
    #[must_use]
    pub fn causes_disk_errors(self) -> bool {
        self.definition().disk == DiskImpact::ReturnsErrors
    }

    /// Returns whether the fault makes a disk misbehave. A power loss does not.
    #[must_use]
    pub fn is_disk_fault(self) -> bool {
        match self.definition().disk {
            DiskImpact::SlowsDown | DiskImpact::ReturnsErrors | DiskImpact::Corrupts => true,
            DiskImpact::None | DiskImpact::LosesUnsyncedData | DiskImpact::Erases => false,
        }
    }

    /// Returns whether the fault can destroy data, so that it must spare a majority of the nodes.
    #[must_use]
    pub fn damages_disk(self) -> bool {
        match self.definition().disk {
            DiskImpact::ReturnsErrors | DiskImpact::Corrupts | DiskImpact::Erases => true,
            DiskImpact::None | DiskImpact::LosesUnsyncedData | DiskImpact::SlowsDown => false,
        }
    }

    /// Returns whether dropping messages is the only effect of the fault.
    #[must_use]
    pub fn only_drops_messages(self) -> bool {
        match self.definition().drops {
            Drops::AtRandom | Drops::OnCutLinks => true,
            Drops::Nothing | Drops::ToTargets => false,
        }
    }
}
