//! Checks the histories of Jepsen's Kafka workload, whose operations are lists of
//! `[send key value]` and `[poll]`. They complete as `[send key [offset value]]` and
//! `[poll {key [[offset value] ...]}]`.
//!
//! Each operation is a transaction, and consumers are assumed to read only committed messages.
//!
//! | Module | Jepsen's anomalies |
//! |---|---|
//! | `logs` | `inconsistent-offsets`, `duplicate` |
//! | `isolation` | `G1a`, `precommitted-read`, `G1c` |
//! | `consumers` | `poll-skip`, `nonmonotonic-poll` and their `int-` forms |
//! | `producers` | `nonmonotonic-send` and its `int-` form |
//! | `delivery` | `lost-write`, `unseen` |
//!
//! The sends of concurrent transactions may interleave. As in Jepsen, `int-send-skip` and cycles
//! with write-write dependencies are therefore allowed.

mod consumers;
mod delivery;
mod isolation;
mod logs;
mod parse;
mod producers;

#[cfg(test)]
mod tests;

use crate::formatting::pluralize;
use crate::history::History;
use crate::models::Settings;
use crate::report::{
    Anomaly, AnomalyCollector, AnomalyKind, Coverage, Observations, Report, UnsupportedOp,
};
use logs::Logs;
use parse::Txn;

/// Checks a history of `send`, `poll`, `txn`, `assign` and `subscribe`.
///
/// # Errors
///
/// Fails if an operation is malformed, or sends a value to a key for the second time.
pub(crate) fn check(history: &History, settings: &Settings) -> Result<Report, UnsupportedOp> {
    let txns = parse::parse_history(history)?;
    let mut anomalies = AnomalyCollector::new();
    let logs = Logs::from_txns(&txns, &mut anomalies)?;

    isolation::check(&txns, &logs, &mut anomalies);
    producers::check(&txns, &logs, &mut anomalies);
    let progress = consumers::check(&txns, &logs, settings.is_complete, &mut anomalies);
    let is_fully_polled = delivery::check(&txns, &logs, &progress, &mut anomalies);

    let successful = txns.iter().filter(|txn| txn.is_ok());
    let polled_count = successful.flat_map(Txn::records).count();
    let unknown_reason = if polled_count == 0 {
        Some("Nothing was checked: no successful poll returned a message.")
    } else if is_fully_polled {
        None
    } else {
        Some(
            "Some acknowledged messages were never polled successfully. End the test with polls \
             that are marked as final, until one returns nothing.",
        )
    };

    let has_send = txns.iter().any(|txn| !txn.sends.is_empty());
    Ok(Report {
        noun: "log",
        coverage: Coverage::of_single_object(history),
        object_count: 1,
        checked_ops: history.ops.len(),
        observations: Some(Observations::new(history, polled_count as u64, has_send)),
        unknown_reason: unknown_reason.map(str::to_owned),
        valid_summary: Some(format!(
            "Polls returned {} in order, each at one offset.",
            pluralize(polled_count, "message")
        )),
        violation_count: anomalies.count(),
        violations: anomalies
            .into_vec()
            .into_iter()
            .map(|anomaly| anomaly.map_ops(|op| op as u32))
            .collect(),
        ..Report::default()
    })
}

/// Builds an anomaly about `culprits`. Its witness also has the operations in `context`.
fn new_anomaly<'a>(
    kind: AnomalyKind,
    summary: String,
    culprits: &[&'a Txn],
    context: impl IntoIterator<Item = &'a Txn>,
) -> Anomaly {
    let mut anomaly = Anomaly::new(kind, summary);
    anomaly.ops = sorted_indices(culprits.iter().copied());
    anomaly.witness = sorted_indices(culprits.iter().copied().chain(context));
    anomaly
}

fn sorted_indices<'a>(txns: impl Iterator<Item = &'a Txn>) -> Vec<u64> {
    let mut indices: Vec<u64> = txns.map(|txn| txn.index.into()).collect();
    indices.sort_unstable();
    indices.dedup();
    indices
}
