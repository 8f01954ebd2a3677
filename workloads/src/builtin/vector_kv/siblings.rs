//! The `siblings` check: every status and sibling list must be consistent with some order of the
//! concurrent operations.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::pluralize;
use checker::history::{Invocation, Operation};
use checker::models::{MvRequest, MvResponse, VectorClock};
use checker::report::{AnomalyCollector, CheckResult, Evidence};

use super::anomalies;
use super::key_history::{ConfirmedState, KeyHistory};
use super::keys::{CONTESTED_KEY, is_shared};
use super::wire::{Sibling, put_outcome, returned_siblings};
use crate::builtin::op_fields::op_key;
use crate::client::generator::RunSetup;
use crate::monitor::Monitor;

/// The in-transit clocks of a key are pruned whenever their number is a multiple of this.
const PRUNE_INTERVAL: usize = 256;

/// The monitor for the `siblings` check. A key that only one node's clients use is checked as a
/// linearizable multi-value register. For a shared key, a response may depend on which writes have
/// reached the node. Any sibling of the contested key may disappear.
#[derive(Debug, Default)]
pub(super) struct SiblingsCheck {
    nodes: Vec<String>,
    keys: BTreeMap<String, KeyHistory>,
    /// For each process, the node's confirmed state when its pending operation was invoked.
    pending: BTreeMap<u64, ConfirmedState>,
    anomalies: AnomalyCollector,
    relations: RelationCounts,
    max_siblings: usize,
    gets: u64,
}

/// Counts of puts by the relation of their clock to the stored clocks.
#[derive(Debug, Default)]
struct RelationCounts {
    first: u64,
    dominating: u64,
    dominated: u64,
    concurrent: u64,
}

impl SiblingsCheck {
    pub(super) fn new(setup: &RunSetup<'_>) -> Self {
        Self {
            nodes: setup.final_read_nodes().to_vec(),
            ..Self::default()
        }
    }

    fn on_resolve(&mut self, op: &Operation, sibling: &Sibling) {
        let key = key_history(&mut self.keys, &op.invocation);
        if !op.is_ok() {
            key.on_write_error(op, sibling);
            return;
        }

        let index = op.invocation.index;
        if !is_shared(op_key(&op.invocation)) {
            // This response is valid in every order.
            _ = key.register.on_ok(index, &MvResponse::Resolved);
        }
        key.confirm(op, index, &sibling.clock);
        key.record_resolve(op, &sibling.clock);
    }

    fn on_put(&mut self, op: &Operation, sibling: &Sibling, before: &ConfirmedState) {
        let key = key_history(&mut self.keys, &op.invocation);
        let Some(status) = put_outcome(op) else {
            key.on_write_error(op, sibling);
            return;
        };
        self.relations.record(before, &sibling.clock);

        let index = op.invocation.index;
        let result = if is_shared(op_key(&op.invocation)) {
            key.check_replicated_put(index, sibling, &status, before)
        } else {
            key.register.on_ok(index, &status)
        };
        if status != MvResponse::Rejected {
            key.confirm(op, index, &sibling.clock);
        }

        if let Err(possible) = result {
            let reason = anomalies::describe_relation(&before.stored, &sibling.clock);
            let anomaly = anomalies::wrong_status(op, sibling, &status, &possible, reason);
            self.anomalies.push(anomaly);
        }
    }

    /// Checks only that a list has written siblings, none of which dominates another.
    fn on_contested(&mut self, op: &Operation) {
        match Sibling::from_value(&op.invocation.value) {
            None => self.on_get(op, &ConfirmedState::default()),
            Some(sibling) if !op.is_ok() => {
                key_history(&mut self.keys, &op.invocation).on_write_error(op, &sibling);
            }
            Some(_) => {}
        }
    }

    fn on_get(&mut self, op: &Operation, before: &ConfirmedState) {
        let key = key_history(&mut self.keys, &op.invocation);
        let index = op.invocation.index;
        let Some(siblings) = returned_siblings(op) else {
            key.register.on_fail(index);
            return;
        };

        self.gets += 1;
        self.max_siblings = self.max_siblings.max(siblings.len());
        if let Some(anomaly) = key.check_siblings(op, &siblings, before) {
            key.register.on_fail(index);
            self.anomalies.push(anomaly);
            return;
        }

        let mut ops = BTreeSet::new();
        for sibling in &siblings {
            // Every sibling has a writer, or `check_siblings` would have reported it.
            let writer = key.writer(sibling).unwrap_or(index);
            ops.insert(writer);
            key.confirm(op, writer, &sibling.clock);
        }

        if is_shared(op_key(&op.invocation)) {
            key.register.on_fail(index);
            return;
        }

        let response = MvResponse::Siblings(ops.clone());
        if let Err(possible) = key.register.on_ok(index, &response) {
            let anomaly = anomalies::not_linearizable(op, &siblings, &ops, &possible);
            self.anomalies.push(anomaly);
        }
    }
}

/// Returns the state of the key of `op`, creating it if necessary.
fn key_history<'a>(
    keys: &'a mut BTreeMap<String, KeyHistory>,
    op: &Invocation,
) -> &'a mut KeyHistory {
    keys.entry(op_key(op).to_owned()).or_default()
}

impl RelationCounts {
    fn record(&mut self, before: &ConfirmedState, clock: &VectorClock) {
        let supersedes_put = |old: &VectorClock| old.compare(clock).is_some_and(Ordering::is_ge);
        if before.stored.is_empty() {
            self.first += 1;
        } else if before.clocks().any(supersedes_put) {
            self.dominated += 1;
        } else if before.clocks().all(|old| clock.dominates(old)) {
            self.dominating += 1;
        } else {
            self.concurrent += 1;
        }
    }

    fn total(&self) -> u64 {
        self.first + self.dominating + self.dominated + self.concurrent
    }
}

impl Monitor for SiblingsCheck {
    fn name(&self) -> &'static str {
        "siblings"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let key = key_history(&mut self.keys, op);
        let state = key.confirmed.get(&op.node).cloned().unwrap_or_default();
        self.pending.insert(op.process, state);
        match Sibling::from_value(&op.value) {
            Some(sibling) if op.f != "kv_get" => {
                key.start_write(op, &sibling);
                if key.in_transit.len().is_multiple_of(PRUNE_INTERVAL) {
                    key.prune(&self.nodes);
                }
            }
            _ => key.register.on_invoke(op.index, MvRequest::Get),
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let before = self
            .pending
            .remove(&op.invocation.process)
            .expect("every operation is invoked before it completes");
        let f = &op.invocation.f;
        match Sibling::from_value(&op.invocation.value) {
            _ if op_key(&op.invocation) == CONTESTED_KEY => self.on_contested(op),
            Some(sibling) if f == "kv_resolve" => self.on_resolve(op, &sibling),
            Some(sibling) if f != "kv_get" => self.on_put(op, &sibling, &before),
            _ => self.on_get(op, &before),
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let anomalies = std::mem::take(&mut self.anomalies);
        let undecided = self
            .keys
            .values()
            .filter(|key| key.register.is_undecided())
            .count();
        let puts = self.relations.total();
        let result = if anomalies.is_empty() && undecided > 0 {
            let summary = format!(
                "Could not check {}: too many concurrent operations to try every order.",
                pluralize(undecided, "key")
            );
            CheckResult::unknown(self.name(), summary)
        } else {
            let pass_summary = format!(
                "Every status and sibling list was consistent with some order of the concurrent \
                 operations ({}, {}).",
                pluralize(puts, "put"),
                pluralize(self.gets, "get")
            );
            let evidence = Evidence::new(puts + self.gets, "operation")
                .filter(|_| puts > 0)
                .ok_or("no kv_put succeeded");
            anomalies.into_result(self.name(), &pass_summary, evidence)
        };

        result
            .with_stat("puts_first", self.relations.first)
            .with_stat("puts_dominating", self.relations.dominating)
            .with_stat("puts_dominated", self.relations.dominated)
            .with_stat("puts_concurrent", self.relations.concurrent)
            .with_stat("siblings_max", self.max_siblings)
    }
}
