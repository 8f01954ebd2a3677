//! Tracks the writes of one key and the siblings that each node is known to have.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use checker::history::{Invocation, Operation};
use checker::models::{
    MvRegister, MvRequest, MvResponse, VectorClock, insert_sibling, is_valid_put_response,
};
use checker::report::Anomaly;
use serde_json::Value;

use super::anomalies;
use super::keys::is_shared;
use super::wire::{Sibling, WrittenClock};
use crate::builtin::op_fields::op_key;

/// The greatest sibling count that a message lists among the expected statuses.
const MAX_LISTED_SIBLING_COUNT: u64 = 20;

/// The checker's state for one key.
#[derive(Debug, Default)]
pub(super) struct KeyHistory {
    pub(super) register: MvRegister,
    /// The operation index and value of each write, keyed by its unique clock.
    written: BTreeMap<VectorClock, (u64, Value)>,
    /// The clocks that may still be in transit between nodes, with their operation indices.
    pub(super) in_transit: Vec<WrittenClock>,
    /// The join of the clocks of all invoked writes.
    upper_bound: Option<VectorClock>,
    /// The confirmed state of each node.
    pub(super) confirmed: BTreeMap<String, ConfirmedState>,
}

/// A lower bound on a node's state: the node has each of these clocks, or one that dominates it.
#[derive(Debug, Clone, Default)]
pub(super) struct ConfirmedState {
    /// Pairwise concurrent clocks, with their operation indices.
    pub(super) stored: Vec<WrittenClock>,
    /// The index of a resolve that dominates all writes, if no write has been invoked since.
    resolved: Option<u64>,
}

impl ConfirmedState {
    pub(super) fn clocks(&self) -> impl Iterator<Item = &VectorClock> {
        self.stored.iter().map(|write| &write.clock)
    }
}

impl KeyHistory {
    /// Returns the index of the operation that wrote this value with this clock.
    pub(super) fn writer(&self, sibling: &Sibling) -> Option<u64> {
        let (op, value) = self.written.get(&sibling.clock)?;
        (*value == sibling.value).then_some(*op)
    }

    pub(super) fn start_write(&mut self, op: &Invocation, sibling: &Sibling) {
        let clock = sibling.clock.clone();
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
    pub(super) fn on_write_error(&mut self, op: &Operation, sibling: &Sibling) {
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
    pub(super) fn confirm(&mut self, op: &Operation, writer: u64, clock: &VectorClock) {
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
    pub(super) fn record_resolve(&mut self, op: &Operation, clock: &VectorClock) {
        if self.upper_bound.as_ref() == Some(clock) {
            let state = self
                .confirmed
                .entry(op.invocation.node.clone())
                .or_default();
            state.resolved = Some(op.invocation.index);
        }
    }

    pub(super) fn check_replicated_put(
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
    pub(super) fn prune(&mut self, nodes: &[String]) {
        let is_dominated_on = |node: &String, clock: &VectorClock| match self.confirmed.get(node) {
            Some(state) => state.clocks().any(|stored| stored.dominates(clock)),
            None => false,
        };
        self.in_transit
            .retain(|write| !nodes.iter().all(|node| is_dominated_on(node, &write.clock)));
    }

    /// Returns an anomaly if a sibling list is wrong in every order of the operations.
    pub(super) fn check_siblings(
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
