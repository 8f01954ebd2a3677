//! The definitions of the faults that operators cause.

use super::{
    DiskImpact, Drops, FaultDefinition, FaultScope, ProcessState, Recurrence, VirtualTimeNeed,
};

pub(super) const RESTART: FaultDefinition = FaultDefinition {
    explanation: "Sends SIGTERM to a single node or a minority of the nodes, and SIGKILL to \
        those that have not exited after 10 seconds. Each node is restarted later. Its exit \
        code does not matter. This fault requires virtual time.",
    by_hand: "use `kill -TERM`, and start the process again after it has exited",
    scope: FaultScope::Processes,
    parameter_keys: &[],
    virtual_time: Some(VirtualTimeNeed {
        feature: "A graceful restart",
        remedy: "Use `--nemesis kill` instead",
    }),
    recurrence: Recurrence::Repeated,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Down,
    drops: Drops::ToTargets,
    disk: DiskImpact::None,
    skews_clocks: false,
};

pub(super) const ROLLING_RESTART: FaultDefinition = FaultDefinition {
    explanation: "Restarts all nodes with SIGTERM, one at a time. The next node stops one \
        second after the previous one is ready. The run lasts until all have returned. This \
        fault requires virtual time.",
    by_hand: "use `kill -TERM`, and start the process again after it has exited",
    scope: FaultScope::Nodes,
    parameter_keys: &[],
    virtual_time: Some(VirtualTimeNeed {
        feature: "A rolling restart",
        remedy: "Use `--nemesis kill` instead",
    }),
    recurrence: Recurrence::Rolling,
    is_campaign_default: true,
    uses_nemesis_delay: false,
    process_state: ProcessState::Down,
    drops: Drops::ToTargets,
    disk: DiskImpact::None,
    skews_clocks: false,
};

pub(super) const UPGRADE: FaultDefinition = FaultDefinition {
    explanation: "A rolling restart of the processes that have an `upgrade` command in their \
        [[process]] table. From then on, they run that command, with the files that the old \
        version has left. This fault requires virtual time.",
    by_hand: "use `kill -TERM`, and start the new version after the process has exited",
    scope: FaultScope::Nodes,
    parameter_keys: &[],
    virtual_time: Some(VirtualTimeNeed {
        feature: "An upgrade",
        remedy: "Remove it",
    }),
    recurrence: Recurrence::Rolling,
    is_campaign_default: false,
    uses_nemesis_delay: false,
    process_state: ProcessState::Down,
    drops: Drops::ToTargets,
    disk: DiskImpact::None,
    skews_clocks: false,
};

pub(super) const WIPE: FaultDefinition = FaultDefinition {
    explanation: "Kills a node, and restarts it with only the files that it had before its \
        first start, as after the replacement of a disk. All random wipes of a run hit the \
        same minority of the nodes. This fault requires virtual time.",
    by_hand: "kill the process, and start it with a new data directory",
    scope: FaultScope::Nodes,
    parameter_keys: &[],
    virtual_time: Some(VirtualTimeNeed {
        feature: "A wipe",
        remedy: "Remove it",
    }),
    recurrence: Recurrence::Repeated,
    is_campaign_default: false,
    uses_nemesis_delay: false,
    process_state: ProcessState::Down,
    drops: Drops::ToTargets,
    disk: DiskImpact::Erases,
    skews_clocks: false,
};

pub(super) const CLOCK_JUMP: FaultDefinition = FaultDefinition {
    explanation: "Sets the wall clock of a single node or a minority of the nodes forward or \
        back by one minute to 45 days, and corrects it later. Monotonic clocks are not \
        affected. This fault requires virtual time.",
    by_hand: "run the process under `faketime`",
    scope: FaultScope::Nodes,
    parameter_keys: &[],
    virtual_time: Some(VirtualTimeNeed {
        feature: "A clock jump",
        remedy: "Remove it",
    }),
    recurrence: Recurrence::Repeated,
    is_campaign_default: false,
    uses_nemesis_delay: false,
    process_state: ProcessState::Running,
    drops: Drops::Nothing,
    disk: DiskImpact::None,
    skews_clocks: true,
};

pub(super) const COMMAND: FaultDefinition = FaultDefinition {
    explanation: "Runs one of the processes that have phase = \"fault\" in their [[process]] \
        table, such as a change of membership, a compaction or a manual failover. The fault lasts \
        at least until that process has exited. It counts only if the exit code is 0, but a \
        failure of the command is no violation.",
    by_hand: "run the command of that process",
    scope: FaultScope::Commands,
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
