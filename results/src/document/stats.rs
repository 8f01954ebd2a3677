//! Statistics of a run.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use checker::report::{LatencyMs, MessageCounts, OpCounts};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
    /// The latency of successful (`ok`) operations, in milliseconds.
    pub latency_ms: LatencyMs,
    /// The duration of the run in seconds of virtual time. Null for a run in real time.
    pub virtual_s: Option<f64>,
    /// The wall-clock duration of the run, in seconds.
    pub wall_s: f64,
}

/// The traffic on the links between the programs of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrafficCounts {
    /// The number of connections opened.
    pub connections: u64,
    /// The number of connections that did not close normally.
    pub broken: u64,
    /// The number of HTTP requests sent.
    pub requests: u64,
    /// The number of HTTP responses sent.
    pub responses: u64,
    /// The number of requests and responses that were not delivered.
    pub lost: u64,
    /// The number of bytes delivered, in both directions.
    pub bytes: u64,
    /// The number of UDP datagrams sent from one host to another.
    pub datagrams: u64,
    /// The number of datagrams that the network dropped.
    pub dropped_datagrams: u64,
    /// The number of datagrams for which no socket was bound, by their destination.
    pub unreceived_datagrams: BTreeMap<String, u64>,
}

impl TrafficCounts {
    /// The number of destinations that are counted separately.
    const MAX_DESTINATIONS: usize = 8;

    /// Counts a datagram that no socket received.
    pub fn record_unreceived(&mut self, destination: SocketAddr) {
        let counts = &mut self.unreceived_datagrams;
        let mut name = destination.to_string();
        if counts.len() >= Self::MAX_DESTINATIONS && !counts.contains_key(&name) {
            name = "other addresses".to_owned();
        }
        *counts.entry(name).or_default() += 1;
    }

    /// Names the destinations of the datagrams that no socket received, if there were any.
    #[must_use]
    pub fn describe_unreceived(&self) -> Option<String> {
        let parts: Vec<_> = self
            .unreceived_datagrams
            .iter()
            .map(|(destination, count)| format!("{count} to {destination}"))
            .collect();
        (!parts.is_empty())
            .then(|| format!("Datagrams that no socket received: {}", parts.join(", ")))
    }
}
