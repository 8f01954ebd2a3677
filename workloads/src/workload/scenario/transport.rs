//! The transports between clients and nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::workload::Workload;

/// The way in which clients send their requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Transport {
    /// JSON lines on the stdin and stdout of a node, as in Maelstrom.
    Stdio,
    /// HTTP requests to the first port of a node.
    Http,
    /// JSON lines on the stdin and stdout of the client's `[adapter]` process.
    Adapter,
}

impl Transport {
    /// Returns the transport for which the requests of `workload` are written.
    pub(super) fn of_workload(workload: &Workload) -> Self {
        if workload.is_http() {
            Self::Http
        } else {
            Self::Stdio
        }
    }
}
