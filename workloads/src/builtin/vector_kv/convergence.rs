//! The `convergence` check: a key that is written at several nodes must end with the same siblings
//! on all of them. These must cover every acknowledged write, and none may dominate another.

use std::collections::BTreeSet;

use checker::ModelKind;
use checker::history::{Invocation, Operation};
use checker::models::MvResponse;
use checker::report::{CheckResult, Evidence};
use serde_json::{Value, json};

use super::keys::{CONTESTED_KEY, is_shared};
use super::wire::{Sibling, put_outcome, returned_siblings};
use crate::builtin::final_state::{FinalState, Findings, Version};
use crate::builtin::op_fields::op_key;
use crate::event::Event;
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// The greatest clock entry that the model accepts. Only a faulty node returns a greater one.
const MAX_CLOCK_ENTRY: u64 = (1 << 62) - 1;

/// Checks each shared key as an eventually consistent `mv-register`, at the end of the run and
/// before the closing round resolves the key. Nodes that never communicate are exempt.
#[derive(Debug)]
pub(super) struct ConvergenceCheck {
    state: FinalState<Sibling>,
    keys: BTreeSet<String>,
    /// The keys that have been updated since their last final read.
    unread_keys: BTreeSet<String>,
    node_count: usize,
    nodes_communicate: bool,
    findings: Findings,
}

impl Version for Sibling {
    const MODEL: ModelKind = ModelKind::MvRegister;
}

/// Encodes a sibling by its clock, which identifies it. The `siblings` check verifies the value.
fn encode(sibling: &Sibling) -> Value {
    let clock: Vec<u64> = sibling
        .clock
        .0
        .iter()
        .map(|&entry| entry.min(MAX_CLOCK_ENTRY))
        .collect();
    json!([null, clock])
}

impl ConvergenceCheck {
    pub(super) fn new(nodes: &[String]) -> Self {
        Self {
            state: FinalState::new(nodes),
            keys: BTreeSet::new(),
            unread_keys: BTreeSet::new(),
            node_count: nodes.len(),
            nodes_communicate: false,
            findings: Findings::default(),
        }
    }
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            Event::Message(message) => self.nodes_communicate |= message.is_internal,
            Event::Fault(_) | Event::Node(_) => {}
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        // Clients resolve a key once the nodes agree on it, so check the agreed state now.
        if !op.is_final || op.f != "kv_resolve" {
            return;
        }
        let key = op_key(op);
        if self.keys.contains(key) && !self.unread_keys.contains(key) {
            self.state.check(key, encode, &mut self.findings);
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let key = op_key(&op.invocation);
        let f = &op.invocation.f;
        // Ignore non-final gets: they would add keys that were never written, which the final phase
        // does not read.
        if !is_shared(key) || (f == "kv_get" && !op.invocation.is_final) {
            return;
        }

        self.keys.insert(key.to_owned());
        if f == "kv_get" {
            // The `siblings` check reports duplicates.
            let mut siblings = returned_siblings(op);
            if let Some(siblings) = &mut siblings {
                siblings.sort_by(|left, right| left.clock.cmp(&right.clock));
                siblings.dedup_by(|left, right| left.clock == right.clock);
            }
            self.state.set_read(key, op, siblings);
            self.unread_keys.remove(key);
        } else if let Some(sibling) = Sibling::from_value(&op.invocation.value)
            && op.is_ok()
            && key != CONTESTED_KEY
            && (f == "kv_resolve" || put_outcome(op) != Some(MvResponse::Rejected))
        {
            self.state.push_update(key, op, sibling);
            self.unread_keys.insert(key.to_owned());
        }
    }

    fn on_next_round(&mut self) {
        self.state.clear_reads();
    }

    fn is_eventual(&self) -> bool {
        true
    }

    fn has_converged(&self) -> bool {
        if !self.nodes_communicate {
            return true;
        }

        self.keys.iter().all(|key| {
            let mut findings = Findings::default();
            self.state.check(key, encode, &mut findings);
            findings.has_converged()
        })
    }

    fn is_optional(&self) -> bool {
        !self.nodes_communicate || self.node_count == 1
    }

    fn finish(&mut self) -> CheckResult {
        let mut findings = std::mem::take(&mut self.findings);
        if !self.nodes_communicate {
            self.keys.clear();
        }

        for key in &self.keys {
            self.state.check(key, encode, &mut findings);
        }

        let pass_summary = "All nodes converged on the same siblings for every shared key.";
        let evidence = Evidence::new(self.keys.len() as u64, "key")
            .ok_or("no key was written at several nodes");
        findings
            .into_result(self.name(), pass_summary, evidence)
            .with_stat("shared_keys", self.keys.len())
    }
}
