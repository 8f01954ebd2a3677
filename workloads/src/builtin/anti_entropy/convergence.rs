//! The `convergence` check: at the end of a run, all nodes must have every acknowledged element and
//! return equal digests.

use std::collections::{BTreeMap, BTreeSet};

use checker::canonical_json;
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use serde_json::Value;

use super::elements::BitSet;
use super::tracker::{SetTracker, parse_elements};
use crate::event::Event;
use crate::monitor::Monitor;

/// Checks convergence, using the last digest and the last list of elements that each node returned
/// in the final phase.
#[derive(Debug, Default)]
pub(super) struct ConvergenceCheck {
    nodes: Vec<String>,
    tracker: SetTracker,
    digests: BTreeMap<String, Operation>,
    lists: BTreeMap<String, Operation>,
    /// Nodes that did not acknowledge the last request that pushed elements to them.
    unmerged: BTreeSet<String>,
}

impl ConvergenceCheck {
    pub(super) fn new(nodes: &[String]) -> Self {
        Self {
            nodes: nodes.to_vec(),
            ..Self::default()
        }
    }

    fn on_final_op(&mut self, op: &Operation) {
        let node = op.invocation.node.clone();
        if op.invocation.f == "digest" {
            self.digests.insert(node, op.clone());
            return;
        }
        let pushed = op.invocation.value["remote_messages"].as_array();
        if pushed.is_some_and(|list| !list.is_empty()) {
            self.unmerged.remove(&node);
            if !op.is_ok() {
                self.unmerged.insert(node);
            }
        } else if pushed.is_some() {
            self.lists.insert(node, op.clone());
        }
    }

    /// Returns the operation in which `node` last listed its elements, and those elements. Returns
    /// `None` unless the node's last list, digest and push requests all succeeded.
    fn final_list(&self, node: &str) -> Option<(&Operation, BitSet)> {
        let op = self.lists.get(node)?;
        let responded = op.is_ok() && self.digests.get(node)?.is_ok();
        let listed = op.completion.value.get("local_messages")?;
        let ids = parse_elements(listed).filter_map(|e| self.tracker.interner.get(e?));
        (responded && !self.unmerged.contains(node)).then(|| (op, ids.collect()))
    }

    /// Returns the anomalies, and the nodes that cannot be checked because a final request did not
    /// succeed.
    fn check(&self) -> (AnomalyCollector, Vec<&str>) {
        let mut anomalies = AnomalyCollector::new();
        let mut undecided = Vec::new();
        let mut first: Option<(&Operation, BitSet)> = None;
        for node in &self.nodes {
            let Some((op, list)) = self.final_list(node) else {
                undecided.push(node.as_str());
                continue;
            };
            let lost = self.tracker.acknowledged.difference(&list);
            if !lost.is_empty() {
                anomalies.push(self.lost_element_anomaly(op, &lost));
            }
            match &first {
                Some(first) => anomalies.extend(self.find_divergence(first, (op, &list))),
                None => first = Some((op, list)),
            }
        }
        (anomalies, undecided)
    }

    fn lost_element_anomaly(&self, op: &Operation, lost: &BitSet) -> Anomaly {
        let summary = format!(
            "Lost elements: {}'s final set is missing the acknowledged elements {}. Keep \
             comparing digests and transferring the differences until both sides match.",
            op.invocation.node,
            self.tracker.interner.format_set(lost),
        );
        Anomaly::new(AnomalyKind::LostElement, summary).with_op(op)
    }

    fn find_divergence(
        &self,
        a: &(&Operation, BitSet),
        b: (&Operation, &BitSet),
    ) -> Option<Anomaly> {
        let (a_node, b_node) = (&a.0.invocation.node, &b.0.invocation.node);
        let interner = &self.tracker.interner;
        if a.1 != *b.1 {
            let summary = format!(
                "Replicas diverged: {a_node} and {b_node} have different final sets. Only \
                 {a_node} has {}, and only {b_node} has {}.",
                interner.format_set(&a.1.difference(b.1)),
                interner.format_set(&b.1.difference(&a.1)),
            );
            return Some(
                Anomaly::new(AnomalyKind::Diverged, summary)
                    .with_op(a.0)
                    .with_op(b.0),
            );
        }
        let (a, b) = (self.digests.get(a_node)?, self.digests.get(b_node)?);
        let digest = |op: &Operation| canonical_json(&op.completion.value["digest"]);
        (digest(a) != digest(b)).then(|| {
            let summary = format!(
                "Digest mismatch: {a_node} and {b_node} have the same final set, but returned \
                 different digests: {} and {}.",
                digest(a),
                digest(b),
            );
            Anomaly::new(AnomalyKind::DigestMismatch, summary)
                .with_op(a)
                .with_op(b)
        })
    }
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_event(&mut self, event: &Event) {
        self.tracker.on_event(event);
        if let Event::Complete(op) = event
            && op.invocation.is_final
        {
            self.on_final_op(op);
        }
    }

    fn has_converged(&self) -> bool {
        let (anomalies, undecided) = self.check();
        anomalies.is_empty() && undecided.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let (anomalies, undecided) = self.check();
        let elements = self.tracker.acknowledged.len();
        let result = if anomalies.is_empty() && !undecided.is_empty() {
            let summary = format!(
                "Could not check convergence: {} did not respond to all final requests.",
                undecided.join(", ")
            );
            CheckResult::unknown(self.name(), summary)
        } else {
            let pass_summary = format!(
                "All nodes converged on the same digest and kept every acknowledged element \
                 ({elements} in total)."
            );
            anomalies.into_result(self.name(), &pass_summary)
        };
        result
            .require_coverage(elements, "no element was acknowledged")
            .with_stat("elements", Value::from(elements))
    }
}
