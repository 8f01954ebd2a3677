//! The `convergence` check: at the end of a run, all nodes must have every acknowledged element and
//! return equal digests.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyKind, CheckResult};
use checker::{ModelKind, canonical_json};

use super::tracker::{SetTracker, parse_elements};
use crate::builtin::final_state::{FinalState, Findings, Version};
use crate::client::generator::RunSetup;
use crate::event::Event;
use crate::monitor::Monitor;

/// The key of the only set.
const KEY: &str = "";

/// Checks the nodes as an eventually consistent `g-set`, and compares their last digests.
#[derive(Debug)]
pub(super) struct ConvergenceCheck {
    state: FinalState<u64>,
    tracker: SetTracker,
    compares_digests: bool,
    /// The last final digest request of each node.
    digests: BTreeMap<String, Operation>,
    /// Nodes that did not acknowledge the last request that pushed elements to them.
    unmerged: BTreeSet<String>,
}

impl Version for u64 {
    const MODEL: ModelKind = ModelKind::GSet;

    fn hint(_: AnomalyKind, _: &[&Self]) -> &'static str {
        "Keep comparing digests and transferring the differences until both sides match."
    }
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
        match op.invocation.value["remote_messages"].as_array() {
            _ if op.invocation.f == "digest" => _ = self.digests.insert(node.clone(), op.clone()),
            Some(pushed) if pushed.is_empty() => {
                // The `sync` check reports duplicates, and elements that no client sent.
                let listed = op.completion.value.get("local_messages");
                let elements = listed.filter(|_| op.is_ok()).map(|listed| {
                    let elements = parse_elements(listed).flatten();
                    let sent = elements.filter(|e| self.tracker.interner.get(*e).is_some());
                    Vec::from_iter(BTreeSet::from_iter(sent))
                });
                self.state.set_read(KEY, op, elements);
            }
            Some(_) if op.is_ok() => _ = self.unmerged.remove(node),
            Some(_) => _ = self.unmerged.insert(node.clone()),
            None => {}
        }
        let has_digest = self.digests.get(node).is_some_and(Operation::is_ok);
        let is_excluded = !has_digest || self.unmerged.contains(node);
        self.state.set_excluded(node, is_excluded);
    }

    fn check(&self) -> Findings {
        let mut findings = Findings::default();
        self.state.check(KEY, |e| (*e).into(), &mut findings);
        let mut reads = self.state.reads(KEY);
        if let Some((first, set)) = reads.next().filter(|_| self.compares_digests) {
            let equal = reads.filter(|(_, other)| other == set);
            let mismatches = equal.filter_map(|(op, _)| self.find_digest_mismatch(first, op));
            findings.anomalies.extend(mismatches);
        }
        findings
    }

    /// Compares the digests of two nodes, whose reads `a` and `b` returned the same set.
    fn find_digest_mismatch(&self, a: &Operation, b: &Operation) -> Option<Anomaly> {
        let (a_node, b_node) = (&a.invocation.node, &b.invocation.node);
        let (a, b) = (self.digests.get(a_node)?, self.digests.get(b_node)?);
        let [a_digest, b_digest] = [a, b].map(|op| canonical_json(&op.completion.value["digest"]));
        (a_digest != b_digest).then(|| {
            let summary = format!(
                "Digest mismatch: {a_node} and {b_node} have the same final set, but returned \
                 different digests: {a_digest} and {b_digest}."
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

    fn has_converged(&self) -> bool {
        self.check().has_converged()
    }

    fn finish(&mut self) -> CheckResult {
        let elements = self.tracker.acknowledged.len();
        let pass_summary = format!(
            "All nodes converged on the same set and kept every acknowledged element \
             ({elements} in total)."
        );
        self.check()
            .into_result(self.name(), &pass_summary)
            .require_coverage(elements, "no element was acknowledged")
            .with_stat("elements", elements)
    }
}
