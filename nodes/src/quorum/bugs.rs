//! The bugs that can be injected into a quorum replica.

/// The description of an injectable replica bug and the tests that detect it.
#[derive(Debug, Clone, Copy)]
pub struct QuorumBug {
    /// The name that `--bug` accepts.
    pub name: &'static str,
    /// A one-sentence description of the bug.
    pub description: &'static str,
    /// The items of the `quorum-kv-http` suite that expose the bug. Any one of them is sufficient.
    pub items: &'static [&'static str],
    /// The anomaly types that a checker may correctly report for the bug.
    pub anomalies: &'static [&'static str],
    pub(super) kind: BugKind,
}

/// Identifies an injected bug in the replica's code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BugKind {
    WriteOne,
    ReadOne,
    VersionTie,
    NoReadRepair,
    AckBeforeReplication,
    ServesWhenIsolated,
}

/// The error returned when no replica bug has the given name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("node quorum-kv has no bug named {0:?}")]
pub struct UnknownBugError(pub String);

/// All bugs of the replicas.
pub const QUORUM_BUGS: &[QuorumBug] = &[
    QuorumBug {
        name: "write-one",
        description: "Acknowledges a PUT after storing it locally (W=1), without checking its peers' \
               versions.",
        items: &[
            "peer0-left-out",
            "peer1-left-out",
            "peer2-left-out",
            "cut-off",
        ],
        anomalies: &["stale-read"],
        kind: BugKind::WriteOne,
    },
    QuorumBug {
        name: "read-one",
        description: "R=1: serves a GET from its local state.",
        items: &[
            "peer0-left-out",
            "peer1-left-out",
            "peer2-left-out",
            "cut-off",
        ],
        anomalies: &["stale-read"],
        kind: BugKind::ReadOne,
    },
    QuorumBug {
        name: "version-tie",
        description: "Omits the replica's name from versions, so two coordinators can pick the same one.",
        items: &["two-coordinators"],
        anomalies: &["stale-read", "version-tie"],
        kind: BugKind::VersionTie,
    },
    QuorumBug {
        name: "no-read-repair",
        description: "A GET does not write back a value that only one replica has, so the next GET can \
               miss it.",
        items: &["slow-coordinator"],
        anomalies: &["stale-read"],
        kind: BugKind::NoReadRepair,
    },
    QuorumBug {
        name: "ack-before-replication",
        description: "Acknowledges a PUT immediately and replicates it half a second later.",
        items: &["calm", "atomic", "two-coordinators", "slow-coordinator"],
        anomalies: &["stale-read"],
        kind: BugKind::AckBeforeReplication,
    },
    QuorumBug {
        name: "alone-when-cut",
        description: "Serves PUT and GET from its local state when it cannot reach any peer.",
        items: &["cut-off"],
        anomalies: &["stale-read"],
        kind: BugKind::ServesWhenIsolated,
    },
];

/// Looks up a bug by its `--bug` name.
pub(super) fn find_bug(name: &str) -> Result<BugKind, UnknownBugError> {
    let bug = QUORUM_BUGS.iter().find(|bug| bug.name == name);
    bug.map(|bug| bug.kind)
        .ok_or_else(|| UnknownBugError(name.to_owned()))
}
