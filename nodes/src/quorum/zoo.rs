//! The zoo of replicas: bugs that can be built into them.

/// One bug of the replicas.
#[derive(Debug, Clone, Copy)]
pub struct QuorumBug {
    /// Its name for `--bug`.
    pub name: &'static str,
    /// What is wrong, in a sentence.
    pub what: &'static str,
    /// Situations that expose it, each on its own.
    pub caught_by: &'static [&'static str],
    /// Items of the suite `quorum-kv-http` that expose it, each on its own.
    pub items: &'static [&'static str],
    /// The types of anomalies that may expose it; each of them is correct.
    pub anomalies: &'static [&'static str],
    pub(super) flaw: Flaw,
}

/// A bug, as tested for in the code of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Flaw {
    WriteOne,
    ReadOne,
    VersionTie,
    NoReadRepair,
    AckBeforeReplication,
    AloneWhenCut,
}

/// No bug of the replicas has this name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("node quorum-kv has no bug named {0:?}")]
pub struct UnknownBug(pub String);

/// All bugs of the replicas.
pub const QUORUM_BUGS: &[QuorumBug] = &[
    QuorumBug {
        name: "write-one",
        what: "Acknowledges a PUT after storing it locally (W=1), without checking its peers' \
               versions.",
        caught_by: &["cut-off-writer"],
        items: &[
            "peer0-left-out",
            "peer1-left-out",
            "peer2-left-out",
            "cut-off",
        ],
        anomalies: &["stale-read"],
        flaw: Flaw::WriteOne,
    },
    QuorumBug {
        name: "read-one",
        what: "R=1: serves a GET from its local state.",
        caught_by: &["left-out-reader"],
        items: &[
            "peer0-left-out",
            "peer1-left-out",
            "peer2-left-out",
            "cut-off",
        ],
        anomalies: &["stale-read"],
        flaw: Flaw::ReadOne,
    },
    QuorumBug {
        name: "version-tie",
        what: "Omits the replica's name from versions, so two coordinators can pick the same one.",
        caught_by: &["concurrent-writers"],
        items: &["two-coordinators"],
        anomalies: &["stale-read", "version-tie"],
        flaw: Flaw::VersionTie,
    },
    QuorumBug {
        name: "no-read-repair",
        what: "A GET does not write back a value that only one replica has, so the next GET can \
               miss it.",
        caught_by: &["slow-writer"],
        items: &["slow-coordinator"],
        anomalies: &["stale-read"],
        flaw: Flaw::NoReadRepair,
    },
    QuorumBug {
        name: "ack-before-replication",
        what: "Acknowledges a PUT immediately and replicates it half a second later.",
        caught_by: &["read-at-once", "killed-writer"],
        items: &["calm", "atomic", "two-coordinators", "slow-coordinator"],
        anomalies: &["stale-read"],
        flaw: Flaw::AckBeforeReplication,
    },
    QuorumBug {
        name: "alone-when-cut",
        what: "Serves PUT and GET from its local state when it cannot reach any peer.",
        caught_by: &["cut-off-writer", "cut-off-reader"],
        items: &["cut-off"],
        anomalies: &["stale-read"],
        flaw: Flaw::AloneWhenCut,
    },
];

/// The flaw of this name.
pub(super) fn flaw_named(name: &str) -> Result<Flaw, UnknownBug> {
    let bug = QUORUM_BUGS.iter().find(|bug| bug.name == name);
    bug.map(|bug| bug.flaw)
        .ok_or_else(|| UnknownBug(name.to_owned()))
}
