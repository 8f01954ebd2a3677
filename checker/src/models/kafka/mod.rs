//! Kafka-style logs: each message has exactly one offset, and polls return a key's messages in
//! order without skipping any. Messages may become visible late.
//!
//! Offsets are stored in sorted maps, so checking n of them takes `O(n log n)` even if they are
//! sparse. The `kafka` workload feeds a [`KeyLog`] while it runs. `jepsen` checks a recorded
//! history, which may also have transactions and consumer groups.

pub(crate) mod jepsen;
mod key_log;

pub use key_log::KeyLog;

use crate::history::Operation;
use crate::report::Anomaly;

/// The parts of an operation that are kept as evidence: its history index, its message IDs and its
/// node.
#[derive(Debug, Clone)]
pub struct Witness {
    /// The index of the operation.
    pub op: u64,
    /// The ID of the request message.
    request: Option<u64>,
    /// The ID of the response message.
    response: Option<u64>,
    /// The name by which messages refer to the responder.
    pub node: String,
}

impl Witness {
    /// Records an operation of a run.
    #[must_use]
    pub fn from_op(op: &Operation) -> Self {
        Self {
            op: op.invocation.index,
            request: op.invocation.message,
            response: op.completion.message,
            node: op.invocation.node.clone(),
        }
    }
}

/// Adds the `witnesses` to the evidence of `anomaly`, in history order.
#[must_use]
pub fn with_witnesses(mut anomaly: Anomaly, witnesses: &[&Witness]) -> Anomaly {
    let mut witnesses = witnesses.to_vec();
    witnesses.sort_by_key(|witness| witness.op);
    witnesses.dedup_by_key(|witness| witness.op);

    for witness in witnesses {
        anomaly.ops.push(witness.op);
        if let Some(request) = witness.request {
            anomaly.messages.push(request);
        }
        if let Some(response) = witness.response {
            anomaly.messages.push(response);
        }
        if !anomaly.nodes.contains(&witness.node) {
            anomaly.nodes.push(witness.node.clone());
        }
    }
    anomaly
}
