//! The `kafka` workload: one append-only log per key, with committed offsets.
//!
//! Each request is a separate operation, so a failed commit does not invalidate the poll before it.
//!
//! | `f` | invocation | `ok` |
//! |---|---|---|
//! | `send`, with a `key` | the message | `[offset, message]` |
//! | `poll` | `{key: offset}` | `{key: [[offset, message], ...]}` |
//! | `commit_offsets` | `{key: offset}` | `{key: offset}` |
//! | `list_committed_offsets` | `[key, ...]` | `{key: offset}` |

mod committed;
mod final_reader;
mod generator;
mod log;
mod wire;

use checker::models::kafka::{Witness, with_witnesses};

use crate::client::generator::GeneratorFactory;
use crate::monitor::MonitorFactory;

/// The monitors of this workload, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] = &[
    ("kafka/log", |_| Box::new(log::LogCheck::default())),
    ("kafka/committed-offsets", |_| {
        Box::new(committed::CommittedOffsetsCheck::default())
    }),
];

/// Creates the operation generator of this workload.
pub(crate) const GENERATOR: GeneratorFactory = GeneratorFactory {
    create: |setup| Box::new(generator::KafkaGenerator::new(setup)),
    options: &["key_count", "max_writes_per_key"],
};

/// Maximum number of keys in a request. It is small because a node may call a service for each
/// message that it returns, and must finish before the client times out.
const MAX_KEYS_PER_REQUEST: usize = 3;
