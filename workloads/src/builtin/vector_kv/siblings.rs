//! The `siblings` check: every status and sibling list must be consistent with some order of the
//! concurrent operations.

use std::cmp::Ordering;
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
use super::wire::{Sibling, WrittenClock, put_outcome, returned_siblings};
use crate::builtin::op_fields::op_key;
use crate::client::generator::RunSetup;
use crate::monitor::Monitor;

/// The name of the check that a resolve keeps the siblings that its clock does not dominate. It is
/// separate because the task text also allows a resolve to replace all siblings.
pub(super) const RESOLVE_CHECK: &str = "resolve";
/// The in-transit clocks of a key are pruned whenever their number is a multiple of this.
const PRUNE_INTERVAL: usize = 256;
/// The greatest sibling count that a message lists among the expected statuses.
const MAX_LISTED_SIBLING_COUNT: u64 = 20;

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
    in_transit: Vec<WrittenClock>,
    /// The join of the clocks of all invoked writes.
    upper_bound: Option<VectorClock>,
    /// The confirmed state of each node.
    confirmed: BTreeMap<String, ConfirmedState>,
}

/// A lower bound on a node's state: the node has each of these clocks, or one that dominates it.
#[derive(Debug, Clone, Default)]
struct ConfirmedState {
    /// Pairwise concurrent clocks, with their operation indices.
    stored: Vec<WrittenClock>,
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
        let key = key_history(&mut self.keys, &op.invocation);
        let is_first = !key.has_anomaly;
        key.has_anomaly = true;

        // Blame a resolve for a lost sibling, unless the resolve wrote that sibling itself.
        if self.has_resolve_check
            && is_first
            && anomaly.kind == AnomalyKind::LostSibling
            && let Some(resolve) = key.last_resolve
            && !anomaly.ops.contains(&resolve)
        {
            key.has_lossy_resolve = true;
            anomaly.summary +=
                &format!(" The last write was the kv_resolve of op {}.", resolve + 1);
            anomaly.ops.push(resolve);
        }

        let belongs_to_this_check = key.has_lossy_resolve == self.is_resolve_check;
        if belongs_to_this_check {
            self.anomalies.push(anomaly);
        }
    }

    fn on_resolve(&mut self, op: &Operation, sibling: &Sibling, before: &ConfirmedState) {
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

        self.resolves += 1;
        let dominates_all = before.clocks().all(|old| sibling.clock.dominates(old));
        if !dominates_all {
            self.partial_resolves += 1;
        }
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
            let anomaly = anomalies::wrong_status(op, sibling, &status, &possible, &reason);
            self.report(op, anomaly);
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

        if is_shared(op_key(&op.invocation)) {
            key.register.on_fail(index);
            return;
        }

        let response = MvResponse::Siblings(ops.clone());
        if let Err(possible) = key.register.on_ok(index, &response) {
            let anomaly = anomalies::not_linearizable(op, &siblings, &ops, &possible);
            self.report(op, anomaly);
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

impl ConfirmedState {
    fn clocks(&self) -> impl Iterator<Item = &VectorClock> {
        self.stored.iter().map(|write| &write.clock)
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

        if is_shared(op_key(op)) {
            self.in_transit.push(WrittenClock {
                writer: op.index,
                clock: clock.clone(),
            });
        } else if op.f == "kv_put" {
            self.register
                .on_invoke(op.index, MvRequest::Put(clock.clone()));
        } else {
            self.register
                .on_invoke(op.index, MvRequest::Resolve(clock.clone()));
        }

        match &mut self.upper_bound {
            Some(upper_bound) => upper_bound.join(&clock),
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
            self.in_transit.retain(|write| write.writer != index);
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
        let write = WrittenClock {
            writer,
            clock: clock.clone(),
        };
        insert_sibling(&mut state.stored, write, |sibling| &sibling.clock);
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
        let definite: Vec<VectorClock> = before.clocks().cloned().collect();
        let others: Vec<VectorClock> = self
            .in_transit
            .iter()
            .filter(|write| write.writer != index)
            .map(|write| write.clock.clone())
            .collect();
        let is_valid =
            |status: &MvResponse| is_valid_put_response(&sibling.clock, status, &definite, &others);
        if is_valid(status) {
            return Ok(());
        }

        let max_siblings = (definite.len() + others.len() + 1) as u64;
        let mut candidates = vec![MvResponse::Written, MvResponse::Rejected];
        for count in 2..=max_siblings.min(MAX_LISTED_SIBLING_COUNT) {
            candidates.push(MvResponse::Conflict(count));
        }
        Err(candidates.into_iter().filter(is_valid).collect())
    }

    /// Removes the in-transit clocks that a confirmed clock dominates on every node.
    fn prune(&mut self, nodes: &[String]) {
        let is_dominated_on = |node: &String, clock: &VectorClock| match self.confirmed.get(node) {
            Some(state) => state.clocks().any(|stored| stored.dominates(clock)),
            None => false,
        };
        self.in_transit
            .retain(|write| !nodes.iter().all(|node| is_dominated_on(node, &write.clock)));
    }

    /// Returns an anomaly if a sibling list is wrong in every order of the operations.
    fn check_siblings(
        &self,
        op: &Operation,
        list: &[Sibling],
        before: &ConfirmedState,
    ) -> Option<Anomaly> {
        if let Some(resolve) = before.resolved
            && list.len() > 1
        {
            return Some(anomalies::unresolved_conflict(op, list, resolve));
        }

        for (position, sibling) in list.iter().enumerate() {
            if self.writer(sibling).is_none() {
                let same_value = self.find_write_of(&sibling.value);
                return Some(anomalies::unexpected_sibling(op, sibling, same_value));
            }
            if list[..position].contains(sibling) {
                return Some(anomalies::duplicate_sibling(op, sibling));
            }

            let is_newer = |clock: &VectorClock| clock.dominates(&sibling.clock);
            if let Some(newer) = before.stored.iter().find(|write| is_newer(&write.clock)) {
                return Some(anomalies::dominated_sibling(
                    op,
                    sibling,
                    Some(newer.writer),
                    &newer.clock,
                ));
            }
            if let Some(newer) = list.iter().find(|other| is_newer(&other.clock)) {
                return Some(anomalies::dominated_sibling(
                    op,
                    sibling,
                    self.writer(newer),
                    &newer.clock,
                ));
            }
        }

        for WrittenClock { writer, clock } in &before.stored {
            let is_covered = list
                .iter()
                .any(|sibling| sibling.clock.compare(clock).is_some_and(Ordering::is_ge));
            if !is_covered {
                return Some(anomalies::lost_sibling(op, list, *writer, clock));
            }
        }
        None
    }

    /// Returns the operation index and the clock of a write of `value`.
    fn find_write_of(&self, value: &Value) -> Option<(u64, &VectorClock)> {
        for (clock, (writer, written_value)) in self.written.iter().rev() {
            if written_value == value {
                return Some((*writer, clock));
            }
        }
        None
    }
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
        if self.is_resolve_check {
            RESOLVE_CHECK
        } else {
            "siblings"
        }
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
            Some(sibling) if f == "kv_resolve" => self.on_resolve(op, &sibling, &before),
            Some(sibling) if f != "kv_get" => self.on_put(op, &sibling, &before),
            _ => self.on_get(op, &before),
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let anomalies = std::mem::take(&mut self.anomalies);
        if self.is_resolve_check {
            let pass_summary = format!(
                "No kv_resolve removed a concurrent value ({} of {} met one).",
                self.partial_resolves, self.resolves
            );
            let result = anomalies.into_result(self.name(), &pass_summary);
            return result.require_coverage(self.resolves, "no kv_resolve succeeded");
        }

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
