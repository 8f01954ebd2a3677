//! `vector-kv`: a key-value store with vector clocks, in which concurrent values stay side by side.

mod clients;
mod clocks;
mod convergence;
mod keys;
mod reports;
mod siblings;
mod wire;

use checker::run::Invocation;
use serde_json::Value;

use crate::generator::NewGenerator;
use crate::monitor::NewMonitor;

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[
    ("vector-kv/siblings", |setup| {
        Box::new(siblings::SiblingsCheck::new(setup.nodes_read()))
    }),
    ("vector-kv/convergence", |setup| {
        Box::new(convergence::ConvergenceCheck::new(setup.nodes_read()))
    }),
];

pub(crate) const CLIENTS: NewGenerator = |setup| Box::new(clients::Clients::new(setup));

/// The key of an operation.
fn key_of(op: &Invocation) -> &str {
    op.key.as_ref().and_then(Value::as_str).unwrap_or_default()
}
