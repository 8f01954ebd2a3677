//! The declaration of every run option.

use hardware::FileSystem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::declare::{Declaration, Flag, Limits, Numeric, optional, run_options};
use super::duration::{Millis, Seconds};
use super::range::MIN_DURATION_S;
use super::{
    Availability, Concurrency, ConsistencyModels, LatencyDist, Liveness, MAX_DURATION_MS,
    MAX_DURATION_S, MAX_NODES, MAX_RATE, MAX_ROUNDS, NemesisTarget, SourceText, StartDate,
    Topology,
};
use crate::fault::Fault;

/// The maximum of `uptime_gap`. With the most nodes, the first one has been up for five years.
const MAX_UPTIME_GAP_S: f64 = 86_400.0;

const COUNT: Flag = Flag::Value("N");
const DURATION: Flag = Flag::Value("DURATION");
const PROBABILITY: Flag = Flag::Value("P");

run_options! {
    /// Number of nodes.
    ///
    /// They are named n0, n1, and so on.
    node_count: usize = 5, range(1, MAX_NODES), flag(COUNT);

    /// Number of clients, such as 10, or `2n` for two per node.
    concurrency: Concurrency = Concurrency::PerNode(1), flag(COUNT);

    /// Total operations per second.
    ///
    /// With 0, the clients send nothing.
    rate: f64 = 5.0, range(0, 1_000_000), flag(Flag::Value("R"));

    /// Test duration (bare number: s).
    ///
    /// With `rounds`, it limits each round.
    #[serde(with = "Seconds::<f64>")]
    time_limit: f64 = 60.0, range(MIN_DURATION_S, MAX_DURATION_S), flag(DURATION);

    /// Number of rounds in which to search. Each draws its own length, load, conflicts and faults,
    /// and ends with final reads. The faults default to those of the workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    rounds: Option<u32> = None, range(1, MAX_ROUNDS), flag(COUNT);

    /// The longest time for which all clients are idle after about ten requests (bare number: s).
    /// Those pauses are part of `time_limit`, which must be longer, and defaults to 40 times this.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Seconds::<Option<f64>>")]
    max_idle: Option<f64> = None, range(MIN_DURATION_S, MAX_DURATION_S);

    /// Mean latency between nodes (bare number: ms). By default, each message has a random latency
    /// of up to 10 ms, or 0.25 ms on sockets, and each link delivers messages in order.
    #[serde(with = "Millis::<Option<f64>>")]
    latency: Option<f64> = None, range(0, MAX_DURATION_MS), flag(DURATION);

    /// Distribution of latencies around the mean: `constant`, `uniform` or `exponential`.
    latency_dist: LatencyDist = LatencyDist::Constant, flag(Flag::Value("DIST"));

    /// Faults to inject, such as partition,kill, or none.
    ///
    /// See `splitbrain list faults`.
    nemesis: Vec<Fault> = Vec::new(), flag(Flag::List("FAULTS"));

    /// Mean duration of each fault and each gap between faults (bare number: s).
    #[serde(with = "Seconds::<f64>")]
    nemesis_interval: f64 = 10.0, range(MIN_DURATION_S, MAX_DURATION_S), flag(DURATION);

    /// Mean duration of a fault (bare number: s). Defaults to `nemesis_interval`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Seconds::<Option<f64>>")]
    nemesis_duration: Option<f64> = None, range(MIN_DURATION_S, MAX_DURATION_S);

    /// Longest delay that a fault adds to a message (bare number: ms). Defaults to 500 ms.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Millis::<Option<f64>>")]
    nemesis_delay: Option<f64> = None, range(1, MAX_DURATION_MS);

    /// The number of packets of your own tests over which random faults are spread evenly. A
    /// campaign measures it. By default, faults are densest at the start.
    #[serde(skip_serializing_if = "Option::is_none")]
    nemesis_packets: Option<u32> = None;

    /// Require a successful write at the end on one node (`any`) or on every node (`all`), or leave
    /// a minority broken and require one on the others (`majority`).
    #[serde(skip_serializing_if = "Option::is_none")]
    liveness: Option<Liveness> = None, flag(Flag::Value("NODES"));

    /// The targets from which each fault draws its own: `node`, `leader`, `sender` (of a rare
    /// message), `client`, `majority` or `all`. Defaults to `node`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nemesis_target: Vec<NemesisTarget> = Vec::new(), flag(Flag::List("TARGETS"));

    /// Make two of three faults wait for an event of a node whose name contains this text, such as
    /// `rename`, `sync wal` or `connect` (virtual time only).
    #[serde(skip_serializing_if = "Option::is_none")]
    nemesis_after: Option<String> = None;

    /// Cut the power to all nodes during the Nth sync of the main phase (virtual time only). With
    /// 0, syncs are only counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    power_at_sync: Option<u64> = None;

    /// Let a power loss also undo the unsynced changes from the first start of the nodes. By
    /// default, they are durable before the faults begin.
    unsynced_boot: bool = false;

    /// The file system that a power loss simulates: `ext4`, or `strict` for weaker guarantees.
    file_system: FileSystem = FileSystem::Ext4;

    /// The date at which the clocks start in virtual time, as a string: `today`, a day such as
    /// `2030-06-01`, or a time such as `2030-06-01T12:00:00Z`. Defaults to 2024-01-01.
    #[serde(skip_serializing_if = "Option::is_none")]
    date: Option<StartDate> = None;

    /// The time by which each node's monotonic clock is ahead of the next node's in virtual time
    /// (bare number: s). By default, they agree, except in `lww-kv`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Seconds::<Option<f64>>")]
    uptime_gap: Option<f64> = None, range(0, MAX_UPTIME_GAP_S);

    /// The topology that the broadcast workload sends to the nodes: `grid`, `line`, `total`,
    /// `tree`, `tree2`, `tree3` or `tree4`.
    topology: Topology = Topology::Grid, flag(Flag::Value("SHAPE"));

    /// Fraction of all operations that must succeed, even during faults: `total`, or a number from
    /// 0 to 1. Overrides the workload's availability rule.
    availability: Option<Availability> = None, flag(Flag::Value("FRACTION"));

    /// Number of keys in use at a time, for workloads that have keys.
    key_count: Option<usize> = None, range(1, 1_000_000), flag(COUNT);

    /// Number of writes to a key before it is retired, for log and transaction workloads.
    max_writes_per_key: u32 = 16, range(1, 1_000_000), flag(COUNT);

    /// Maximum number of micro-operations per transaction.
    max_txn_length: u32 = 4, range(1, 1000), flag(COUNT);

    /// Whether transactions over registers scan ranges of keys, instead of reading single keys.
    /// With `max_writes_per_key = 1`, each write then inserts a row.
    scans: bool = false;

    /// The consistency or isolation levels that must hold, such as `causal` or `serializable` (see
    /// `splitbrain list models`). Defaults to the workload's level.
    #[serde(alias = "consistency_models")]
    level: Option<ConsistencyModels> = None, flag(Flag::List("LEVELS"));

    /// Probability that a message between nodes is lost, until the faults heal.
    loss: f64 = 0.0, range(0, 1), flag(PROBABILITY);

    /// Probability that a message between nodes is delivered twice.
    duplicate: f64 = 0.0, range(0, 1), flag(PROBABILITY);

    /// Whether nodes may use the services (lin-kv, seq-kv, lww-kv, lin-tso). If false, sending a
    /// message to a service fails the `protocol` check.
    services: bool = true;

    /// Probability that a request to a service is rejected, dropped, or left with an indeterminate
    /// outcome.
    service_failure: f64 = 0.0, range(0, 1);

    /// Client request timeout (bare number: ms).
    #[serde(with = "Millis::<u64>")]
    timeout: u64 = 5000, range(1, MAX_DURATION_MS), flag(DURATION);

    /// Timeout for a node's response to `init` (bare number: ms).
    #[serde(with = "Millis::<u64>")]
    init_timeout: u64 = 10_000, range(1, MAX_DURATION_MS), flag(DURATION);

    /// Maximum time to wait for the nodes to converge after the last fault (bare number: s). For
    /// servers, the default is 60 s.
    #[serde(with = "Seconds::<f64>")]
    recovery: f64 = 10.0, range(0, MAX_DURATION_S), flag(DURATION);

    /// Maximum allowed number of messages between nodes per operation. `grade` stops the run once
    /// they have sent three times the total that is allowed for all planned operations.
    max_msgs_per_op: Option<f64> = None, range(0, MAX_RATE);

    /// Maximum allowed median latency (bare number: ms).
    #[serde(with = "Millis::<Option<f64>>")]
    max_latency_median: Option<f64> = None, range(0, MAX_DURATION_MS);

    /// Maximum allowed latency (bare number: ms).
    #[serde(with = "Millis::<Option<f64>>")]
    max_latency_max: Option<f64> = None, range(0, MAX_DURATION_MS);

    /// Warn instead of failing on problems that Maelstrom tolerates. Lines on stdout that are not
    /// messages are ignored, and the latency defaults to Maelstrom's, which is 0.
    lenient: bool = false, flag(Flag::Switch);

    /// Randomize thread scheduling to expose races (virtual time only). A thread is suspended at
    /// one in every N locks, system calls and wake-ups, and the flag alone means 8. Go, C and C++
    /// sources are built with the race detector. Each seed produces a different schedule.
    explore: Option<u32> = None, range(1, MAX_RATE),
        flag(Flag::Optional { name: "N", implied: "8" });

    /// The longest time for which `explore` stalls a thread, or a thread is late (bare number: ms).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Millis::<Option<u32>>")]
    max_stall: Option<u32> = None;

    /// Stop the run at the first definite violation.
    stop_on_violation: bool = false, flag(Flag::Switch);

    /// Checks to skip: `progress`, `availability`, `side-channel`, or any of the workload's own.
    without: Vec<String> = Vec::new(), flag(Flag::List("CHECKS"));
}
