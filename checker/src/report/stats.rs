//! Operation counts, message counts and latencies of a run, as serialized in its results.

use serde::{Deserialize, Serialize};

use crate::history::EventKind;

/// Operation counts by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct OpCounts {
    /// Number of operations invoked.
    pub invoked: u64,
    /// Number of operations that succeeded.
    pub ok: u64,
    /// Number of operations that failed and had no effect.
    pub fail: u64,
    /// Number of indeterminate operations, which may have taken effect.
    pub info: u64,
}

/// Message counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct MessageCounts {
    /// Total number of messages sent.
    pub all: u64,
    /// Messages to or from clients.
    pub clients: u64,
    /// Messages between nodes, or between nodes and services.
    pub servers: u64,
    /// Messages that were dropped.
    pub dropped: u64,
    /// `servers` divided by the number of client operations.
    pub per_op: f64,
}

/// Latencies of successful operations, in milliseconds. All are 0 if no operation succeeded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LatencyMs {
    /// The median.
    pub p50: f64,
    /// The 95th percentile.
    pub p95: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The maximum.
    pub max: f64,
}

impl OpCounts {
    /// Increments the counter for this kind of event.
    pub fn record(&mut self, kind: EventKind) {
        match kind {
            EventKind::Invoke => self.invoked += 1,
            EventKind::Ok => self.ok += 1,
            EventKind::Fail => self.fail += 1,
            EventKind::Info => self.info += 1,
        }
    }
}
