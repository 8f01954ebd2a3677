//! Checks that polls return only the messages of transactions that have committed.
//!
//! A transaction polls before it commits, and commits before its messages are polled. Write-read
//! dependencies and real-time order therefore cannot form a cycle.

use std::collections::BTreeMap;

use petgraph::algo::{astar, kosaraju_scc};
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{EdgeRef, NodeFiltered};
use rustc_hash::FxHashSet;

use super::logs::{Entry, Logs, polled_entries};
use super::new_anomaly;
use super::parse::Txn;
use crate::formatting::truncate;
use crate::models::kafka::key_log::MAX_UNEXPECTED_CHARS;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind};

/// One polled message for each pair of a sender and a poller, which are given by their indices.
type Dependencies<'a> = BTreeMap<(u32, u32), Entry<'a>>;

/// Reports polls of messages that were not committed at the time.
pub(super) fn check<'a>(txns: &'a [Txn], logs: &Logs<'a>, anomalies: &mut AnomalyCollector) {
    let mut dependencies = Dependencies::new();
    for entry in txns.iter().flat_map(polled_entries) {
        let Some(state) = logs.message(entry.key, entry.message) else {
            anomalies.push(unexpected_message(entry));
            continue;
        };

        if let Some(anomaly) = check_read(state.sender, entry) {
            anomalies.push(anomaly);
        } else if !state.sender.is_failed() {
            let pair = (state.sender.index, entry.observer.index);
            dependencies.entry(pair).or_insert(entry);
        }
    }

    // Without an operation that both polls and sends, any cycle includes a future read.
    if txns
        .iter()
        .any(|txn| !txn.sends.is_empty() && !txn.polls.is_empty())
    {
        find_cycles(txns, &dependencies, anomalies);
    }
}

fn unexpected_message(entry: Entry<'_>) -> Anomaly {
    let text = format!(
        "Unexpected message: {} returned {} at offset {} of key {}, but no client had sent that \
         message to this key.",
        entry.observer,
        truncate(entry.message, MAX_UNEXPECTED_CHARS),
        entry.offset,
        entry.key
    );
    new_anomaly(AnomalyKind::PhantomValue, text, &[entry.observer], [])
}

fn check_read(sender: &Txn, entry: Entry<'_>) -> Option<Anomaly> {
    let poll = entry.observer;
    let (kind, label, reason) = if sender.index == poll.index {
        // This is a cycle of one transaction.
        let reason = "which is its own message and was not committed yet".to_owned();
        (AnomalyKind::G1c, "Precommitted read", reason)
    } else if sender.is_failed() && !poll.is_failed() {
        let reason = format!("although its send in {sender} failed with a definite error");
        (AnomalyKind::AbortedRead, "Aborted read", reason)
    } else if poll.op.ret < sender.op.call {
        let reason = format!("which was only sent later, in {sender}");
        (AnomalyKind::FutureRead, "Future read", reason)
    } else {
        return None;
    };

    let text = format!(
        "{label} on key {}: {poll} returned message {} at offset {}, {reason}.",
        entry.key, entry.message, entry.offset
    );
    Some(new_anomaly(kind, text, &[sender, poll], []))
}

/// Builds a graph whose first nodes are the transactions. The others form a chain with one node for
/// each invocation, which represents real-time order with a linear number of edges.
fn build_graph(txns: &[Txn], dependencies: &Dependencies<'_>) -> DiGraph<(), ()> {
    let count = txns.len() as u32;
    let mut edges: Vec<(u32, u32)> = dependencies.keys().copied().collect();
    for txn in txns {
        let invocation = count + txn.index;
        edges.push((invocation, txn.index));
        edges.push((invocation, invocation + 1));

        let first_later = txns.partition_point(|other| other.op.call < txn.op.ret);
        edges.push((txn.index, count + first_later as u32));
    }
    DiGraph::from_edges(edges)
}

/// Reports the shortest cycle through one dependency of each strongly connected component.
fn find_cycles(txns: &[Txn], dependencies: &Dependencies<'_>, anomalies: &mut AnomalyCollector) {
    let graph = build_graph(txns, dependencies);
    let mut components = vec![0; graph.node_count()];
    for (component, nodes) in kosaraju_scc(&graph).iter().enumerate() {
        for node in nodes {
            components[node.index()] = component;
        }
    }

    let mut reported = FxHashSet::default();
    for &(sender, poller) in dependencies.keys() {
        let component = components[sender as usize];
        if component != components[poller as usize] || reported.contains(&component) {
            continue;
        }
        reported.insert(component);

        let is_member = |node: NodeIndex| components[node.index()] == component;
        let (_, path) = astar(
            &NodeFiltered::from_fn(&graph, is_member),
            NodeIndex::from(poller),
            |node| node.index() == sender as usize,
            |edge| u32::from(edge.target().index() < txns.len()),
            |_| 0,
        )
        .expect("the component is strongly connected");
        let cycle: Vec<&Txn> = path
            .iter()
            .filter_map(|node| txns.get(node.index()))
            .collect();
        anomalies.push(explain_cycle(&cycle, dependencies));
    }
}

fn explain_cycle(cycle: &[&Txn], dependencies: &Dependencies<'_>) -> Anomaly {
    let mut kind = AnomalyKind::G1c;
    let mut clauses = Vec::new();
    for (from, to) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
        if let Some(Entry { key, message, .. }) = dependencies.get(&(from.index, to.index)) {
            clauses.push(format!(
                "{to} polled message {message} of key {key} from {from}"
            ));
        } else {
            kind = AnomalyKind::G1cRealTime;
            clauses.push(format!("{from} completed before {to} started"));
        }
    }

    let text = format!(
        "{}: {}. At least one of these messages was polled before it was committed.",
        kind.label(),
        clauses.join(", and ")
    );
    new_anomaly(kind, text, cycle, [])
}
