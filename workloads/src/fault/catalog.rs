//! The kinds of fault, each with its definition.

use hardware::DiskMode;
use schemars::JsonSchema;
use serde::Serialize;
use strum::{Display, EnumMessage, IntoStaticStr, VariantArray};

use super::{
    DiskImpact, Drops, FaultDefinition, FaultScope, ProcessState, Recurrence, VirtualTimeNeed,
    maintenance,
};

// Add new variants at the end, because their order affects the plan of a seed.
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
    JsonSchema,
    Display,
    EnumMessage,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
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
    /// Kills nodes, discards their unsynced data, and restarts them (virtual time only).
    Power,
    /// Kills a node, damages one of its files, and restarts it (virtual time only).
    Corrupt,
    /// Makes a node's writes or syncs fail with EIO or ENOSPC (virtual time only).
    DiskError,
    /// Adds latency to a node's syncs (virtual time only).
    SlowDisk,
    /// Stops a node with SIGTERM and restarts it later (virtual time only).
    Restart,
    /// Restarts all nodes with SIGTERM, one at a time (virtual time only).
    RollingRestart,
    /// Restarts one node at a time with its `upgrade` command (virtual time only).
    Upgrade,
    /// Kills a node and restarts it with an empty disk (virtual time only).
    Wipe,
    /// Shifts a node's wall clock by minutes or days (virtual time only).
    ClockJump,
    /// Runs a scenario's own command, such as a change of membership.
    Command,
}

impl Fault {
    /// All faults, in documentation order.
    pub const ALL: &'static [Self] = Self::VARIANTS;

    /// Returns the faults that a program must survive, unless its workload lists others.
    #[must_use]
    pub fn defaults() -> Vec<Self> {
        let mut faults = Self::ALL.to_vec();
        faults.retain(|fault| fault.definition().is_campaign_default);
        faults
    }

    /// Returns the kind of fault that has this mode.
    #[must_use]
    pub fn from_disk_mode(mode: DiskMode) -> Self {
        match mode {
            DiskMode::Flip | DiskMode::Truncate => Self::Corrupt,
            DiskMode::Write | DiskMode::Sync | DiskMode::Full => Self::DiskError,
            DiskMode::Slow(_) => Self::SlowDisk,
        }
    }

    /// Returns the name used in flags and files.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns a one-sentence description.
    #[must_use]
    pub fn doc(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// Returns the facts about this kind of fault.
    #[must_use]
    pub fn definition(self) -> &'static FaultDefinition {
        match self {
            Self::Partition => &PARTITION,
            Self::Oneway => &ONEWAY,
            Self::Loss => &LOSS,
            Self::Duplicate => &DUPLICATE,
            Self::Reorder => &REORDER,
            Self::Delay => &DELAY,
            Self::Kill => &KILL,
            Self::Pause => &PAUSE,
            Self::Skew => &SKEW,
            Self::Isolate => &ISOLATE,
            Self::Power => &POWER,
            Self::Corrupt => &CORRUPT,
            Self::DiskError => &DISK_ERROR,
            Self::SlowDisk => &SLOW_DISK,
            Self::Restart => &maintenance::RESTART,
            Self::RollingRestart => &maintenance::ROLLING_RESTART,
            Self::Upgrade => &maintenance::UPGRADE,
            Self::Wipe => &maintenance::WIPE,
            Self::ClockJump => &maintenance::CLOCK_JUMP,
            Self::Command => &maintenance::COMMAND,
        }
    }
}

const PARTITION: FaultDefinition = FaultDefinition {
    explanation: "Splits the network so that some nodes cannot reach others, then heals the \
        partition. Each partition has a random shape: two halves, a single isolated node, an \
        isolated minority, or a ring in which every node sees a different majority. Clients can \
        still reach their nodes.",
    by_hand: "run `iptables -A INPUT -s PEER -j DROP` on both sides",
    scope: FaultScope::LinksOfNodes,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::OnCutLinks,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const ONEWAY: FaultDefinition = FaultDefinition {
    explanation: "Drops all messages in one direction between some pairs of nodes, while the \
        other direction keeps working. For example, n0 receives messages from n1, but n1 \
        receives none from n0.",
    by_hand: "run `iptables -A INPUT -s SENDER -j DROP` on the receiver",
    scope: FaultScope::Links,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::OnCutLinks,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const LOSS: FaultDefinition = FaultDefinition {
    explanation: "Drops 10% to 50% of the messages between nodes while the fault is active. For \
        a constant loss rate throughout the run, use --loss instead.",
    by_hand: "use `tc qdisc add dev DEVICE root netem loss PERCENT`",
    scope: FaultScope::Links,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::AtRandom,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const DUPLICATE: FaultDefinition = FaultDefinition {
    explanation: "Delivers 20% to 60% of the messages between nodes twice while the fault is \
        active. For a constant rate throughout the run, use --duplicate instead.",
    by_hand: "use `tc qdisc add dev DEVICE root netem duplicate PERCENT`",
    scope: FaultScope::Links,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::Nothing,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const REORDER: FaultDefinition = FaultDefinition {
    explanation: "Holds back 20% to 60% of the messages between nodes for up to 200 ms, so that \
        later messages overtake them.",
    by_hand: "use `tc qdisc add dev DEVICE root netem delay TIME JITTER`",
    scope: FaultScope::LinksOrRareMessage,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: true,
    process_state: ProcessState::Running,
    drops: Drops::Nothing,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const DELAY: FaultDefinition = FaultDefinition {
    explanation: "Adds 50 to 500 ms of latency to half of the links between nodes.",
    by_hand: "use `tc qdisc add dev DEVICE root netem delay TIME`",
    scope: FaultScope::Links,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: true,
    process_state: ProcessState::Running,
    drops: Drops::Nothing,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const KILL: FaultDefinition = FaultDefinition {
    explanation: "Kills a single node or a minority of the nodes with SIGKILL. Each node is \
        restarted later and receives init again. A killed node loses its in-memory state but \
        keeps the files in its working directory, even if it has not synced them.",
    by_hand: "use `kill -KILL`, and start the process again",
    scope: FaultScope::Processes,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Down,
    drops: Drops::ToTargets,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const PAUSE: FaultDefinition = FaultDefinition {
    explanation: "Temporarily suspends a single node or a minority of the nodes, simulating a \
        long garbage collection pause. A paused node keeps its state, but its leases and timers \
        may have expired by the time it resumes.",
    by_hand: "use `kill -STOP`, and later `kill -CONT`",
    scope: FaultScope::ProcessesOrClients,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Paused,
    drops: Drops::Nothing,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const SKEW: FaultDefinition = FaultDefinition {
    explanation: "Skews the clocks on a single node or a minority of the nodes. Either the wall \
        clock jumps by up to 5 seconds, or all clocks run up to 5% fast or slow. This fault \
        requires virtual time.",
    by_hand: "run the process under `faketime`",
    scope: FaultScope::Nodes,
    parameter_keys: &[],
    virtual_time: Some(VirtualTimeNeed {
        feature: "`--nemesis skew`",
        remedy: "Remove skew",
    }),
    recurrence: Recurrence::Repeated,
    is_campaign_default: false,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::Nothing,
    disk: DiskImpact::None,
    skews_clocks: true,
};

const ISOLATE: FaultDefinition = FaultDefinition {
    explanation: "Cuts one node off from all other nodes for the middle half of the run. Clients \
        can still reach the isolated node. This single long partition helps to detect nodes that \
        share state outside the network.",
    by_hand: "run `iptables -A INPUT -s PEER -j DROP` on both sides",
    scope: FaultScope::LinksOfNodes,
    parameter_keys: &[],
    virtual_time: None,
    recurrence: Recurrence::Once,
    is_campaign_default: false,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::OnCutLinks,
    disk: DiskImpact::None,
    skews_clocks: false,
};

const POWER: FaultDefinition = FaultDefinition {
    explanation: "Cuts the power to one node, a majority or all nodes, often during a sync. Each \
        node is killed, loses a random part of the file changes that it has not made durable \
        with fsync, and is restarted later. This includes created, renamed and removed files. To \
        lose power at every sync in turn, use --crash-points. This fault requires virtual time.",
    by_hand: "keep the data on an ext4 image (`mount -o loop`), kill the process, copy the \
        image while it is mounted, and start from the copy",
    scope: FaultScope::Nodes,
    parameter_keys: &["at_sync"],
    virtual_time: Some(VirtualTimeNeed {
        feature: "Power loss",
        remedy: "Use `--nemesis kill` instead",
    }),
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Down,
    drops: Drops::ToTargets,
    disk: DiskImpact::LosesUnsyncedData,
    skews_clocks: false,
};

const CORRUPT: FaultDefinition = FaultDefinition {
    explanation: "Kills a node, flips one bit in a file that it has written or cuts off the end \
        of that file, and restarts it. All random corruptions of a run hit the same minority of \
        the nodes. A node that detects the damage may exit or refuse requests, but it must not \
        serve wrong data. This fault requires virtual time.",
    by_hand: "kill the process, and edit the file with `dd conv=notrunc` or `truncate`",
    scope: FaultScope::Nodes,
    parameter_keys: &["mode", "file"],
    virtual_time: Some(DISK_NEEDS_VIRTUAL_TIME),
    recurrence: Recurrence::Repeated,
    is_campaign_default: false,
    uses_nemesis_delay: false,
    process_state: ProcessState::Down,
    drops: Drops::ToTargets,
    disk: DiskImpact::Corrupts,
    skews_clocks: false,
};

const DISK_ERROR: FaultDefinition = FaultDefinition {
    explanation: "Makes the writes or the syncs of a minority of the nodes fail with EIO, or \
        fills their disks, so that writes stop short or fail with ENOSPC. A failed sync loses its \
        data. A node may exit, but must start again when its disk works. Each affected node is \
        restarted before the final reads. This fault requires virtual time.",
    by_hand: "keep the data on a small file system. For ENOSPC, fill it with another file. \
        For EIO, put it on a `dm-flakey` device with `error_writes`",
    scope: FaultScope::Nodes,
    parameter_keys: &["mode", "file"],
    virtual_time: Some(DISK_NEEDS_VIRTUAL_TIME),
    recurrence: Recurrence::Repeated,
    is_campaign_default: false,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::Nothing,
    disk: DiskImpact::ReturnsErrors,
    skews_clocks: false,
};

const SLOW_DISK: FaultDefinition = FaultDefinition {
    explanation: "Adds 50 to 500 ms to each sync on a single node or a minority of the nodes. \
        This fault requires virtual time.",
    by_hand: "keep the data on a `dm-delay` device",
    scope: FaultScope::Nodes,
    parameter_keys: &["latency", "file"],
    virtual_time: Some(DISK_NEEDS_VIRTUAL_TIME),
    recurrence: Recurrence::Repeated,
    is_campaign_default: false,
    uses_nemesis_delay: true,
    process_state: ProcessState::Running,
    drops: Drops::Nothing,
    disk: DiskImpact::SlowsDown,
    skews_clocks: false,
};

const DISK_NEEDS_VIRTUAL_TIME: VirtualTimeNeed = VirtualTimeNeed {
    feature: "A disk fault",
    remedy: "Remove it",
};
