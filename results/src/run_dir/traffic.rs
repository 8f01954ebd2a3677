//! Counts the messages of a node that has stopped making progress, and those of a peer.

use std::collections::{BTreeMap, BTreeSet};

use checker::report::AnomalyKind;
use checker::{EventKind, Verdict};
use workloads::Event;
use workloads::event::MessageEventKind;

use super::header::LineHeader;
use super::{RunDir, RunDirError};
use crate::document::{TrafficSummary, VerdictDocument};
use crate::quote::escape_and_truncate_middle;

/// The number of message types after which all others share one row.
const MAX_TYPES: usize = 20;
/// Maximum length of the name of a message type.
const MAX_TYPE_CHARS: usize = 60;

/// Returns the nodes that have stopped making progress, although they are running.
fn find_stuck_nodes(run: &VerdictDocument) -> Vec<String> {
    use AnomalyKind::{Exited, NoAnswer, Stuck, Unavailable};

    let nodes_with = |kinds: &[AnomalyKind]| {
        let checks = run
            .checks
            .iter()
            .filter(|check| check.verdict() != Verdict::Valid);
        let anomalies = checks.flat_map(|check| &check.anomalies);
        let matching = anomalies.filter(|anomaly| kinds.contains(&anomaly.kind));
        Vec::from_iter(matching.flat_map(|anomaly| anomaly.nodes.clone()))
    };
    let exited = nodes_with(&[Exited]);
    let mut stuck = nodes_with(&[NoAnswer, Stuck, Unavailable]);
    stuck.retain(|node| !exited.contains(node));
    stuck
}

/// Summarizes the traffic of the first stuck node, or returns `None` if there was none.
pub(super) fn summarize(
    dir: &RunDir,
    run: &VerdictDocument,
) -> Result<Option<TrafficSummary>, RunDirError> {
    let stuck = find_stuck_nodes(run);
    let Some(node) = stuck.first() else {
        return Ok(None);
    };

    let last_successes = last_success_times(dir)?;
    let since = last_successes.get(node).copied();
    let peer = last_successes
        .into_iter()
        .filter(|(id, _)| !stuck.contains(id))
        .filter(|(_, time_ns)| since.is_none_or(|since| *time_ns > since))
        .max_by_key(|(_, time_ns)| *time_ns)
        .map(|(id, _)| id);

    let mut summary = TrafficSummary {
        node: node.clone(),
        since,
        peer,
        counts: BTreeMap::new(),
    };
    count_messages(dir, &mut summary)?;
    if summary.counts.is_empty() {
        return Ok(None);
    }
    Ok(Some(summary))
}

/// Returns the time at which each node last completed an operation successfully.
fn last_success_times(dir: &RunDir) -> Result<BTreeMap<String, u64>, RunDirError> {
    let mut times_ns = BTreeMap::new();
    let mut history = dir.read_history()?;
    while let Some(line) = history.next_line()? {
        if let Ok(header) = serde_json::from_slice::<LineHeader>(line)
            && header.kind == EventKind::Ok
        {
            times_ns.insert(header.node, header.time);
        }
    }
    Ok(times_ns)
}

/// Fills in the `counts` of `summary` from the journal.
fn count_messages(dir: &RunDir, summary: &mut TrafficSummary) -> Result<(), RunDirError> {
    const NODE: usize = 0;
    const PEER: usize = 1;
    const RECEIVED: usize = 0;
    const SENT: usize = 1;

    let mut known_types = BTreeSet::new();
    let mut row_by_message = BTreeMap::new();
    let mut journal = dir.read_journal()?;
    while let Some(line) = journal.next_parsed()? {
        let Event::Message(message) = line.event else {
            continue;
        };

        // Only a send is marked as internal.
        if message.is_internal && message.time_ns >= summary.since.unwrap_or(0) {
            let row = assign_row(&message.type_path(), &mut known_types);
            row_by_message.insert(message.id, row);
        }

        let (process, direction) = match message.kind {
            MessageEventKind::Deliver => (&*message.dest, RECEIVED),
            MessageEventKind::Send => (message.actual_sender(), SENT),
            MessageEventKind::Drop => continue,
        };
        let side = if process == summary.node {
            NODE
        } else if Some(process) == summary.peer.as_deref() {
            PEER
        } else {
            continue;
        };
        if let Some(row) = row_by_message.get(&message.id) {
            let counts = summary.counts.entry(row.clone()).or_default();
            counts[side][direction] += 1;
        }
    }
    Ok(())
}

/// Returns the name of the row that counts a message type. The first `MAX_TYPES` get their own.
fn assign_row(message_type: &str, known_types: &mut BTreeSet<String>) -> String {
    let name = escape_and_truncate_middle(message_type, MAX_TYPE_CHARS);
    if known_types.len() < MAX_TYPES {
        known_types.insert(name.clone());
    }
    if known_types.contains(&name) {
        name
    } else {
        "(others)".to_owned()
    }
}
