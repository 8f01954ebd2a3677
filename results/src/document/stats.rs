//! Statistics of a run.

use std::collections::BTreeMap;

use checker::report::{LatencyMs, MessageCounts, OpCounts};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::event::TrafficCounts;

/// The statistics of a run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Stats {
    /// The counts of all client operations.
    pub ops: OpCounts,
    /// The operation counts for each function.
    pub by_f: BTreeMap<String, OpCounts>,
    /// The number of operations that overlapped a fault.
    pub during_faults: u64,
    /// The counts of network messages.
    pub messages: MessageCounts,
    /// The traffic on the links of a cluster. Null for nodes that communicate over stdin and
    /// stdout.
    pub links: Option<TrafficCounts>,
    /// The number of syncs, such as `fsync`, in the main phase. Present only if the run can lose
    /// power.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syncs: Option<u64>,
    /// The number of rounds that have started. Present only if the run has the option `rounds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rounds: Option<usize>,
    /// The time at which each of those rounds has started, in seconds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub round_starts_s: Vec<f64>,
    /// The latency of successful (`ok`) operations, in milliseconds.
    pub latency_ms: LatencyMs,
    /// The duration of the run in seconds of virtual time. Null for a run in real time.
    pub virtual_s: Option<f64>,
    /// The wall-clock duration of the run, in seconds.
    pub wall_s: f64,
}
