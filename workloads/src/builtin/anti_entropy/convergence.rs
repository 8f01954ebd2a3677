//! The `convergence` check: at the end of a run, all nodes must have every acknowledged element and
//! return equal digests.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyKind, CheckResult, Evidence};
use checker::{ModelKind, canonical_json};

use super::tracker::{SetTracker, parse_elements};
use crate::builtin::final_state::{FinalState, Findings, Version};
use crate::client::generator::RunSetup;
use crate::event::Event;
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// The key of the only set.
const KEY: &str = "";

/// Checks the nodes as an eventually consistent `g-set`, and compares their last digests.
#[derive(Debug)]
pub(super) struct ConvergenceCheck {
    state: FinalState<i64>,
    tracker: SetTracker,
    compares_digests: bool,
    /// The last final digest request of each node.
    digests: BTreeMap<String, Operation>,
    /// Nodes that did not acknowledge the last request that pushed elements to them.
    unmerged: BTreeSet<String>,
}

impl Version for i64 {
    const MODEL: ModelKind = ModelKind::GSet;
}

impl ConvergenceCheck {
    pub(super) fn new(setup: &RunSetup<'_>) -> Self {
        Self {
            state: FinalState::new(setup.final_read_nodes()),
            compares_digests: setup.options.is_check_enabled("digest"),
            tracker: SetTracker::default(),
            digests: BTreeMap::new(),
            unmerged: BTreeSet::new(),
        }
    }

    fn on_final_op(&mut self, op: &Operation) {
        let node = &op.invocation.node;
        if op.invocation.f == "digest" {
            self.digests.insert(node.clone(), op.clone());
        } else if let Some(pushed) = op.invocation.value["remote_messages"].as_array() {
            if pushed.is_empty() {
                // A sync with an empty set serves as a read.
                self.state.set_read(KEY, op, self.listed_elements(op));
            } else if op.is_ok() {
                self.unmerged.remove(node);
            } else {
                self.unmerged.insert(node.clone());
            }
        }

        let has_digest = self.digests.get(node).is_some_and(Operation::is_ok);
        let is_excluded = !has_digest || self.unmerged.contains(node);
        self.state.set_excluded(node, is_excluded);
    }

    /// Returns the sorted elements that a sync listed, or `None` if it returned no list.
    fn listed_elements(&self, op: &Operation) -> Option<Vec<i64>> {
        if !op.is_ok() {
            return None;
        }
        let list = op.completion.value.get("local_messages")?;

        // The `sync` check reports duplicates, and elements that no client sent.
        let mut elements: Vec<i64> = parse_elements(list)
            .filter(|&element| self.tracker.interner.get(element).is_some())
            .collect();
        elements.sort_unstable();
        elements.dedup();
        Some(elements)
    }

    fn check(&self) -> Findings {
        let mut findings = Findings::default();
        self.state
            .check(KEY, |&element| element.into(), &mut findings);

        let mut reads = self.state.reads(KEY);
        if self.compares_digests
            && let Some(first) = reads.next()
        {
            for other in reads {
                if other.versions == first.versions
                    && let Some(anomaly) = self.find_digest_mismatch(first.node(), other.node())
                {
                    findings.anomalies.push(anomaly);
                }
            }
        }
        findings
    }

    /// Compares the digests of two nodes whose final reads returned the same set.
    fn find_digest_mismatch(&self, node: &str, other_node: &str) -> Option<Anomaly> {
        let op = self.digests.get(node)?;
        let other_op = self.digests.get(other_node)?;
        let digest = canonical_json(&op.completion.value["digest"]);
        let other_digest = canonical_json(&other_op.completion.value["digest"]);
        if digest == other_digest {
            return None;
        }

        let summary = format!(
            "Digest mismatch: {node} and {other_node} have the same final set, but returned \
             different digests: {digest} and {other_digest}."
        );
        let anomaly = Anomaly::new(AnomalyKind::DigestMismatch, summary);
        Some(anomaly.with_op(op).with_op(other_op))
    }
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        let Event::Complete(op) = event else {
            self.tracker.on_event(event);
            return;
        };

        let before = self.tracker.acknowledged.clone();
        self.tracker.on_event(event);
        let added = self.tracker.acknowledged.difference(&before);
        for element in self.tracker.interner.elements(&added) {
            self.state.push_update(KEY, op, element);
        }
        if op.invocation.is_final {
            self.on_final_op(op);
        }
    }

    fn on_next_round(&mut self) {
        self.state.clear_reads();
        self.digests.clear();
        self.unmerged.clear();
    }

    fn is_eventual(&self) -> bool {
        true
    }

    fn has_converged(&self) -> bool {
        self.check().has_converged()
    }

    fn finish(&mut self) -> CheckResult {
        let elements = self.tracker.acknowledged.len();
        let pass_summary =
            "All nodes converged on the same set and kept every acknowledged element.";
        let evidence = Evidence::new(elements, "element").ok_or("no element was acknowledged");
        self.check()
            .into_result(self.name(), pass_summary, evidence)
            .with_stat("elements", elements)
    }
}
