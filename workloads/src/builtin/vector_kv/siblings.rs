//! The `siblings` check: every status and sibling list must be consistent with some order of the
//! concurrent operations.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::pluralize;
use checker::history::{Invocation, Operation};
use checker::models::{
    MvRegister, MvRequest, MvResponse, VectorClock, insert_sibling, is_valid_put_response,
};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use serde_json::Value;

use super::anomalies;
use super::keys::is_shared;
use super::wire::{Sibling, put_outcome, returned_siblings};
use crate::client::generator::RunSetup;
use crate::monitor::Monitor;

/// The name of the check that a resolve keeps the siblings that its clock does not dominate. It is
/// separate because the task text also allows a resolve to replace all siblings.
pub(super) const RESOLVE_CHECK: &str = "resolve";

/// The monitor for the `siblings` check. A key that only one node's clients use is checked as a
/// linearizable multi-value register. For a shared key, a response may depend on which writes have
/// reached the node.
#[derive(Debug, Default)]
pub(super) struct SiblingsCheck {
    /// Whether this is the `resolve` check, which reports exactly the keys with a lossy resolve.
    is_resolve_check: bool,
    has_resolve_check: bool,
    nodes: Vec<String>,
    keys: BTreeMap<String, KeyHistory>,
    /// For each process, the node's confirmed state when its pending operation was invoked.
    pending: BTreeMap<u64, ConfirmedState>,
    anomalies: AnomalyCollector,
    relations: RelationCounts,
    max_siblings: usize,
    gets: u64,
    resolves: u64,
    /// The number of resolves that did not dominate every value which their node was known to have.
    partial_resolves: u64,
}

/// The checker's state for one key.
#[derive(Debug, Default)]
struct KeyHistory {
    register: MvRegister,
    /// The index of the last write, if it is a resolve.
    last_resolve: Option<u64>,
    has_anomaly: bool,
    /// Whether the first anomaly was a sibling that a resolve removed. Later ones follow from it.
    has_lossy_resolve: bool,
    /// The operation index and value of each write, keyed by its unique clock.
    written: BTreeMap<VectorClock, (u64, Value)>,
    /// The clocks that may still be in transit between nodes, with their operation indices.
    in_transit: Vec<(u64, VectorClock)>,
    /// The join of the clocks of all invoked writes.
    upper_bound: Option<VectorClock>,
    /// The confirmed state of each node.
    confirmed: BTreeMap<String, ConfirmedState>,
}

/// A lower bound on a node's state: the node has each of these clocks, or one that dominates it.
#[derive(Debug, Clone, Default)]
struct ConfirmedState {
    /// Pairwise concurrent clocks, with their operation indices.
    stored: Vec<(u64, VectorClock)>,
    /// The index of a resolve that dominates all writes, if no write has been invoked since.
    resolved: Option<u64>,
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
    pub(super) fn new(setup: &RunSetup<'_>, is_resolve_check: bool) -> Self {
        Self {
            is_resolve_check,
            has_resolve_check: setup.options.is_check_enabled(RESOLVE_CHECK),
            nodes: setup.final_read_nodes().to_vec(),
            ..Self::default()
        }
    }

    fn report(&mut self, op: &Operation, mut anomaly: Anomaly) {
        let key = self.keys.entry(key_name(&op.invocation)).or_default();
        let is_first = !std::mem::replace(&mut key.has_anomaly, true);
        if let Some(resolve) = key
            .last_resolve
            .filter(|it| is_first && !anomaly.ops.contains(it))
            && anomaly.kind == AnomalyKind::LostSibling
            && self.has_resolve_check
        {
            key.has_lossy_resolve = true;
            anomaly.summary +=
                &format!(" The last write was the kv_resolve of op {}.", resolve + 1);
            anomaly.ops.push(resolve);
        }
        if key.has_lossy_resolve == self.is_resolve_check {
            self.anomalies.push(anomaly);
        }
    }

    fn on_write(&mut self, op: &Operation, sibling: &Sibling) {
        let index = op.invocation.index;
        let before = self
            .pending
            .remove(&op.invocation.process)
            .expect("every operation is invoked before it completes");
        let key = self.keys.entry(key_name(&op.invocation)).or_default();
        if op.invocation.f == "kv_resolve" {
            if op.is_ok() {
                if !is_shared(&key_name(&op.invocation)) {
                    // This response is valid in every order.
                    _ = key.register.on_ok(index, &MvResponse::Resolved);
                }
                key.confirm(op, index, &sibling.clock);
                key.record_resolve(op, &sibling.clock);
                let is_total = before
                    .stored
                    .iter()
                    .all(|(_, it)| sibling.clock.dominates(it));
                self.resolves += 1;
                self.partial_resolves += u64::from(!is_total);
            } else {
                key.on_write_error(op, sibling);
            }
            return;
        }
        let Some(status) = put_outcome(op) else {
            key.on_write_error(op, sibling);
            return;
        };
        self.relations.record(&before, &sibling.clock);
        let possible = if is_shared(&key_name(&op.invocation)) {
            key.check_replicated_put(index, sibling, &status, &before)
        } else {
            key.register.on_ok(index, &status)
        };
        if status != MvResponse::Rejected {
            key.confirm(op, index, &sibling.clock);
        }
        if let Err(possible) = possible {
            let reason = anomalies::describe_relation(&before.stored, &sibling.clock);
            self.report(
                op,
                anomalies::wrong_status(op, sibling, &status, &possible, &reason),
            );
        }
    }

    fn on_get(&mut self, op: &Operation) {
        let before = self
            .pending
            .remove(&op.invocation.process)
            .expect("every operation is invoked before it completes");
        let key = self.keys.entry(key_name(&op.invocation)).or_default();
        let index = op.invocation.index;
        let Some(siblings) = returned_siblings(op) else {
            key.register.on_fail(index);
            return;
        };
        self.gets += 1;
        self.max_siblings = self.max_siblings.max(siblings.len());
        if let Some(anomaly) = key.check_siblings(op, &siblings, &before) {
            key.register.on_fail(index);
            self.report(op, anomaly);
            return;
        }
        let mut ops = BTreeSet::new();
        for sibling in &siblings {
            // Every sibling has a writer, or `check_siblings` would have reported it.
            let writer = key.writer(sibling).unwrap_or(index);
            ops.insert(writer);
            key.confirm(op, writer, &sibling.clock);
        }
        if is_shared(&key_name(&op.invocation)) {
            key.register.on_fail(index);
        } else if let Err(possible) = key
            .register
            .on_ok(index, &MvResponse::Siblings(ops.clone()))
        {
            self.report(
                op,
                anomalies::not_linearizable(op, &siblings, &ops, &possible),
            );
        }
    }
}

impl KeyHistory {
    /// Returns the index of the operation that wrote this value with this clock.
    fn writer(&self, sibling: &Sibling) -> Option<u64> {
        let (op, value) = self.written.get(&sibling.clock)?;
        (*value == sibling.value).then_some(*op)
    }

    fn start_write(&mut self, op: &Invocation, sibling: &Sibling) {
        let clock = sibling.clock.clone();
        self.last_resolve = (op.f == "kv_resolve").then_some(op.index);
        self.written
            .insert(clock.clone(), (op.index, sibling.value.clone()));
        if is_shared(&key_name(op)) {
            self.in_transit.push((op.index, clock.clone()));
        } else if op.f == "kv_put" {
            self.register
                .on_invoke(op.index, MvRequest::Put(clock.clone()));
        } else {
            self.register
                .on_invoke(op.index, MvRequest::Resolve(clock.clone()));
        }
        match &mut self.upper_bound {
            Some(top) => top.join(&clock),
            None => self.upper_bound = Some(clock),
        }
        for state in self.confirmed.values_mut() {
            state.resolved = None;
        }
    }

    /// Handles a write without a usable response. A definite failure is discarded, while an
    /// indeterminate write may still take effect.
    fn on_write_error(&mut self, op: &Operation, sibling: &Sibling) {
        let index = op.invocation.index;
        if op.is_fail() {
            self.written.remove(&sibling.clock);
            self.in_transit.retain(|(other, _)| *other != index);
            self.register.on_fail(index);
        } else {
            self.register.on_info(index);
        }
    }

    /// Records that the node of `op` has this clock or one that dominates it.
    fn confirm(&mut self, op: &Operation, writer: u64, clock: &VectorClock) {
        let state = self
            .confirmed
            .entry(op.invocation.node.clone())
            .or_default();
        insert_sibling(&mut state.stored, (writer, clock.clone()), |(_, c)| c);
    }

    /// Marks the key as resolved on the node if the clock of the resolve dominates all other
    /// writes.
    fn record_resolve(&mut self, op: &Operation, clock: &VectorClock) {
        if self.upper_bound.as_ref() == Some(clock) {
            let state = self
                .confirmed
                .entry(op.invocation.node.clone())
                .or_default();
            state.resolved = Some(op.invocation.index);
        }
    }

    fn check_replicated_put(
        &mut self,
        index: u64,
        sibling: &Sibling,
        status: &MvResponse,
        before: &ConfirmedState,
    ) -> Result<(), BTreeSet<MvResponse>> {
        let definite: Vec<VectorClock> = before.stored.iter().map(|(_, c)| c.clone()).collect();
        let others = self.in_transit.iter().filter(|(op, _)| *op != index);
        let others: Vec<VectorClock> = others.map(|(_, c)| c.clone()).collect();
        let is_valid =
            |status: &MvResponse| is_valid_put_response(&sibling.clock, status, &definite, &others);
        if is_valid(status) {
            return Ok(());
        }
        let max_siblings = (definite.len() + others.len() + 1) as u64;
        let conflicts = (2..=max_siblings.min(20)).map(MvResponse::Conflict);
        let all = [MvResponse::Written, MvResponse::Rejected].into_iter();
        Err(all.chain(conflicts).filter(is_valid).collect())
    }

    /// Removes the in-transit clocks that a confirmed clock dominates on every node.
    fn prune(&mut self, nodes: &[String]) {
        let confirmed = &self.confirmed;
        let is_old = |clock: &VectorClock| {
            nodes.iter().all(|node| {
                let stored = confirmed.get(node).map(|state| &state.stored);
                stored.is_some_and(|stored| stored.iter().any(|(_, c)| c.dominates(clock)))
            })
        };
        self.in_transit.retain(|(_, clock)| !is_old(clock));
    }

    /// Returns an anomaly if a sibling list is wrong in every order of the operations.
    fn check_siblings(
        &self,
        op: &Operation,
        list: &[Sibling],
        before: &ConfirmedState,
    ) -> Option<Anomaly> {
        if let Some(resolve) = before.resolved.filter(|_| list.len() > 1) {
            return Some(anomalies::unresolved_conflict(op, list, resolve));
        }
        for (i, sibling) in list.iter().enumerate() {
            if self.writer(sibling).is_none() {
                let mut writes = self.written.iter();
                let same_value = writes.rfind(|(_, (_, value))| *value == sibling.value);
                let same_value = same_value.map(|(clock, (writer, _))| (*writer, clock));
                return Some(anomalies::unexpected_sibling(op, sibling, same_value));
            }
            if list[..i].contains(sibling) {
                return Some(anomalies::duplicate_sibling(op, sibling));
            }
            let confirmed = before.stored.iter().map(|(op, clock)| (Some(*op), clock));
            let listed = list.iter().map(|other| (self.writer(other), &other.clock));
            let mut newer = confirmed.chain(listed);
            if let Some((by, clock)) = newer.find(|(_, c)| c.dominates(&sibling.clock)) {
                return Some(anomalies::dominated_sibling(op, sibling, by, clock));
            }
        }
        let lost = before.stored.iter().find(|(_, clock)| {
            let covers = |s: &Sibling| {
                s.clock
                    .compare(clock)
                    .is_some_and(std::cmp::Ordering::is_ge)
            };
            !list.iter().any(covers)
        });
        lost.map(|(writer, clock)| anomalies::lost_sibling(op, list, *writer, clock))
    }
}

impl RelationCounts {
    fn record(&mut self, before: &ConfirmedState, clock: &VectorClock) {
        let mut stored = before
            .stored
            .iter()
            .map(|(_, old)| old.compare(clock))
            .peekable();
        let is_first = stored.peek().is_none();
        let orders: Vec<_> = stored.collect();
        let counter = if is_first {
            &mut self.first
        } else if orders.iter().any(|order| order.is_some_and(|o| o.is_ge())) {
            &mut self.dominated
        } else if orders.iter().all(Option::is_some) {
            &mut self.dominating
        } else {
            &mut self.concurrent
        };
        *counter += 1;
    }
}

fn key_name(op: &Invocation) -> String {
    super::op_key(op).to_owned()
}

impl Monitor for SiblingsCheck {
    fn name(&self) -> &'static str {
        if self.is_resolve_check {
            RESOLVE_CHECK
        } else {
            "siblings"
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let key = self.keys.entry(key_name(op)).or_default();
        let state = key.confirmed.get(&op.node).cloned().unwrap_or_default();
        self.pending.insert(op.process, state);
        match Sibling::from_value(&op.value) {
            Some(sibling) if op.f != "kv_get" => {
                key.start_write(op, &sibling);
                if key.in_transit.len().is_multiple_of(256) {
                    key.prune(&self.nodes);
                }
            }
            _ => key.register.on_invoke(op.index, MvRequest::Get),
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        match Sibling::from_value(&op.invocation.value) {
            Some(sibling) if op.invocation.f != "kv_get" => self.on_write(op, &sibling),
            _ => self.on_get(op),
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let undecided = self.keys.values().filter(|key| key.register.is_undecided());
        let undecided = undecided.count();
        let anomalies = std::mem::take(&mut self.anomalies);
        if self.is_resolve_check {
            let pass_summary = format!(
                "No kv_resolve removed a concurrent value ({} of {} met one).",
                self.partial_resolves, self.resolves
            );
            let result = anomalies.into_result(self.name(), &pass_summary);
            return result.require_coverage(self.resolves, "no kv_resolve succeeded");
        }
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
            anomalies.into_result(self.name(), &pass_summary)
        };
        result
            .require_coverage(puts, "no kv_put succeeded")
            .with_stat("puts_first", self.relations.first)
            .with_stat("puts_dominating", self.relations.dominating)
            .with_stat("puts_dominated", self.relations.dominated)
            .with_stat("puts_concurrent", self.relations.concurrent)
            .with_stat("siblings_max", self.max_siblings)
    }
}

impl RelationCounts {
    fn total(&self) -> u64 {
        self.first + self.dominating + self.dominated + self.concurrent
    }
}
