//! The totals of a run's TCP and UDP traffic.

use core::net::SocketAddr;
use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
