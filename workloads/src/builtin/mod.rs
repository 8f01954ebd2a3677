//! Generators and monitors of the built-in workloads that are too stateful for a workload file.

pub(crate) mod anti_entropy;
pub(crate) mod cas;
pub(crate) mod echo;
pub(crate) mod exercises;
mod final_state;
pub(crate) mod kafka;
pub(crate) mod lin_tso;
pub(crate) mod lww_kv;
mod op_fields;
pub(crate) mod raft;
mod restarts;
#[cfg(test)]
mod tests;
pub(crate) mod txn;
pub(crate) mod vector_kv;
pub(crate) mod versions;

use crate::monitor::MonitorFactory;

/// The monitors of each workload, keyed by the names that workload files use.
pub(crate) const MONITORS: &[&[(&str, MonitorFactory)]] = &[
    echo::MONITORS,
    txn::convergence::MONITORS,
    lin_tso::MONITORS,
    kafka::MONITORS,
    lww_kv::MONITORS,
    vector_kv::MONITORS,
    anti_entropy::MONITORS,
    raft::MONITORS,
    cas::MONITORS,
    exercises::MONITORS,
];

/// Formats an inclusive range of expected counts, such as `3` or `3 to 5`.
fn format_range(min: u64, max: u64) -> String {
    if min == max {
        min.to_string()
    } else {
        format!("{min} to {max}")
    }
}
