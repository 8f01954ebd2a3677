//! `kafka`: append-only logs by key, with committed offsets.
//!
//! Each request is an operation of its own, so a commit that fails takes nothing from its poll.
//!
//! | `f` | invocation | `ok` |
//! |---|---|---|
//! | `send`, with a `key` | the message | `[offset, message]` |
//! | `poll` | `{key: offset}` | `{key: [[offset, message], ...]}` |
//! | `commit_offsets` | `{key: offset}` | the same |
//! | `list_committed_offsets` | `[key, ...]` | `{key: offset}` |

mod clients;
mod committed;
mod final_reader;
mod log;
mod wire;

use checker::run::{Anomaly, Operation};

use crate::generator::NewGenerator;
use crate::monitor::NewMonitor;

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[
    ("kafka/log", |_| Box::new(log::LogCheck::default())),
    ("kafka/committed-offsets", |_| {
        Box::new(committed::CommittedCheck::default())
    }),
];

pub(crate) const CLIENTS: NewGenerator = |setup| Box::new(clients::Clients::new(setup));

/// Maximum number of keys in a request. A node may ask a service for each message that it returns,
/// and must be done before the client gives up.
const KEYS_AT_ONCE: usize = 3;

/// What is kept of an operation, as evidence.
#[derive(Debug, Clone)]
struct Witness {
    op: u64,
    messages: [Option<u64>; 2],
    node: String,
}

impl Witness {
    fn of(op: &Operation) -> Self {
        Self {
            op: op.invocation.index,
            messages: [op.invocation.message, op.completion.message],
            node: op.invocation.node.clone(),
        }
    }
}

/// An anomaly with these operations as its evidence, in the order of the history.
fn witnessed(mut anomaly: Anomaly, witnesses: &[&Witness]) -> Anomaly {
    let mut witnesses = witnesses.to_vec();
    witnesses.sort_by_key(|witness| witness.op);
    witnesses.dedup_by_key(|witness| witness.op);
    for witness in witnesses {
        anomaly.ops.push(witness.op);
        anomaly.messages.extend(witness.messages.iter().flatten());
        if !anomaly.nodes.contains(&witness.node) {
            anomaly.nodes.push(witness.node.clone());
        }
    }
    anomaly
}
