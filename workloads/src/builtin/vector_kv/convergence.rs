//! The `convergence` check: a key that is written at several nodes must end with the same siblings
//! on all of them. These must cover every acknowledged write and include none that an acknowledged
//! write dominates.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::{Invocation, Operation};
use checker::models::{MvResponse, VectorClock, insert_sibling};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};

use super::keys::is_shared;
use super::op_key;
use super::wire::{Sibling, put_outcome, returned_siblings};
use crate::monitor::Monitor;

/// The monitor for the `convergence` check. It compares the last get of each shared key on each
/// node, at the end of the run and before the final phase resolves the key. Shared keys exist only
/// if the nodes replicate.
#[derive(Debug, Default)]
pub(super) struct ConvergenceCheck {
    nodes: Vec<String>,
    keys: BTreeMap<String, SharedKey>,
    unresponsive: BTreeSet<String>,
    anomalies: AnomalyCollector,
}

#[derive(Debug, Default)]
struct SharedKey {
    /// The acknowledged clocks that no other acknowledged clock dominates, with their operation
    /// indices.
    acknowledged: Vec<(u64, VectorClock)>,
    /// The last final get on each node.
    last_gets: BTreeMap<String, Operation>,
}

impl ConvergenceCheck {
    pub(super) fn new(nodes: &[String]) -> Self {
        Self {
            nodes: nodes.to_vec(),
            ..Self::default()
        }
    }

    /// Checks one key. Returns its anomaly, if any, and the nodes that did not respond to its last
    /// get.
    fn check_key(&self, name: &str) -> (Option<Anomaly>, Vec<&str>) {
        let Some(key) = self.keys.get(name) else {
            return (None, Vec::new());
        };
        let (mut lists, mut unresponsive) = (Vec::new(), Vec::new());
        for node in &self.nodes {
            let last = key.last_gets.get(node);
            match last.and_then(|op| Some((op, returned_siblings(op)?))) {
                Some(list) => lists.push(list),
                None => unresponsive.push(node.as_str()),
            }
        }
        let different = lists
            .windows(2)
            .find(|pair| clock_set(&pair[0].1) != clock_set(&pair[1].1));
        let anomaly = match different {
            Some(pair) => Some(divergence_anomaly(&pair[0], &pair[1])),
            None => lists
                .first()
                .and_then(|(op, list)| key.check_siblings(op, list)),
        };
        (anomaly, unresponsive)
    }

    fn check_and_record(&mut self, name: &str) {
        let (anomaly, unresponsive) = self.check_key(name);
        let unresponsive: Vec<String> = unresponsive.into_iter().map(str::to_owned).collect();
        self.unresponsive.extend(unresponsive);
        self.anomalies.extend(anomaly);
    }
}

impl SharedKey {
    fn check_siblings(&self, op: &Operation, list: &[Sibling]) -> Option<Anomaly> {
        let observed = format!("in the final reads, {}", describe(op, list));
        for (writer, clock) in &self.acknowledged {
            let covers = |s: &&Sibling| {
                s.clock
                    .compare(clock)
                    .is_some_and(std::cmp::Ordering::is_ge)
            };
            if !list.iter().any(|s| covers(&s)) {
                let summary = format!(
                    "Lost sibling: {observed}. The acknowledged write with clock {:?} (op {}) is \
                     missing, and no sibling dominates it.",
                    clock.0,
                    writer + 1
                );
                return Some(with_op_index(
                    Anomaly::new(AnomalyKind::LostSibling, summary).with_op(op),
                    *writer,
                ));
            }
            if let Some(old) = list.iter().find(|s| clock.dominates(&s.clock)) {
                let summary = format!(
                    "Dominated sibling: {observed}, but clock {:?} (op {}) dominates {old}.",
                    clock.0,
                    writer + 1
                );
                let anomaly = Anomaly::new(AnomalyKind::DominatedSibling, summary);
                return Some(with_op_index(anomaly.with_op(op), *writer));
            }
        }
        None
    }
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        // Clients resolve a key once the nodes agree on it, so check the agreed state now.
        if op.is_final && op.f == "kv_resolve" && is_shared(op_key(op)) {
            self.check_and_record(op_key(op));
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let name = op_key(&op.invocation);
        let is_get = op.invocation.f == "kv_get";
        // Ignore non-final gets: they would add keys that were never written, which the final phase
        // does not read.
        if !is_shared(name) || is_get && !op.invocation.is_final {
            return;
        }
        let key = self.keys.entry(name.to_owned()).or_default();
        if is_get {
            key.last_gets.insert(op.invocation.node.clone(), op.clone());
            return;
        }
        let accepted = op.is_ok() && put_outcome(op) != Some(MvResponse::Rejected);
        if let Some(sibling) = Sibling::from_value(&op.invocation.value)
            && (accepted || op.is_ok() && op.invocation.f == "kv_resolve")
        {
            let written = (op.invocation.index, sibling.clock);
            insert_sibling(&mut key.acknowledged, written, |(_, clock)| clock);
        }
    }

    /// Returns whether all nodes agree on at most one value for every key.
    fn has_converged(&self) -> bool {
        self.keys.iter().all(|(name, key)| {
            let is_resolved =
                |op: &Operation| returned_siblings(op).is_some_and(|list| list.len() <= 1);
            let (anomaly, unresponsive) = self.check_key(name);
            anomaly.is_none() && unresponsive.is_empty() && key.last_gets.values().all(is_resolved)
        })
    }

    fn finish(&mut self) -> CheckResult {
        let names: Vec<String> = self.keys.keys().cloned().collect();
        for name in &names {
            self.check_and_record(name);
        }
        let keys = names.len();
        let result = if self.anomalies.is_empty() && !self.unresponsive.is_empty() {
            let nodes: Vec<&str> = self.unresponsive.iter().map(String::as_str).collect();
            let summary = format!(
                "Could not check convergence: {} did not respond to all final reads.",
                nodes.join(", ")
            );
            CheckResult::unknown(self.name(), summary)
        } else {
            let pass_summary = match keys {
                0 => "The nodes do not replicate, so no key was written on more than one node."
                    .to_owned(),
                _ => format!(
                    "All nodes converged on the same siblings for every shared key ({keys} in \
                     total)."
                ),
            };
            let anomalies = std::mem::take(&mut self.anomalies);
            anomalies.into_result(self.name(), &pass_summary)
        };
        result.with_stat("shared_keys", keys)
    }
}

fn clock_set(list: &[Sibling]) -> BTreeSet<&VectorClock> {
    list.iter().map(|sibling| &sibling.clock).collect()
}

fn describe(op: &Operation, list: &[Sibling]) -> String {
    let all: Vec<String> = list.iter().map(Sibling::to_string).collect();
    let all = match all.is_empty() {
        true => "no values".to_owned(),
        false => all.join(", "),
    };
    let node = &op.invocation.node;
    format!("{node} has {all} for key {:?}", op_key(&op.invocation))
}

fn divergence_anomaly(a: &(&Operation, Vec<Sibling>), b: &(&Operation, Vec<Sibling>)) -> Anomaly {
    let summary = format!(
        "Replicas diverged: in the final reads, {}, but {}. Resend values that may have been \
         lost, and use the same merge rule for replication and for puts.",
        describe(a.0, &a.1),
        describe(b.0, &b.1),
    );
    Anomaly::new(AnomalyKind::Diverged, summary)
        .with_op(a.0)
        .with_op(b.0)
}

fn with_op_index(mut anomaly: Anomaly, op: u64) -> Anomaly {
    anomaly.ops.push(op);
    anomaly
}
