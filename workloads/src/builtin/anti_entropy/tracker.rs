//! Tracks lower and upper bounds on each node's set, based on the events of a run.

use std::collections::BTreeMap;

use checker::history::{Invocation, Operation};
use protocol::number;
use serde_json::Value;

use super::elements::{BitSet, ElementInterner};
use crate::builtin::op_fields::array_items;
use crate::builtin::restarts::Restarts;
use crate::event::{Event, MessageEventKind};

/// Bounds on a node's set during an operation. The node had all of `certain` at the invocation, and
/// at most `possible` at the completion. Sets only grow, so the operation observed a set between
/// the two.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct SetBounds {
    pub(super) certain: BitSet,
    pub(super) possible: BitSet,
}

impl SetBounds {
    /// Returns the set if the lower and upper bounds are equal.
    pub(super) fn exact(&self) -> Option<&BitSet> {
        (self.certain == self.possible).then_some(&self.certain)
    }

    /// Narrows the bounds to an exact set if `count` is the size of either bound.
    pub(super) fn with_count(&self, count: u64) -> Self {
        let exactly = |set: &BitSet| Self {
            certain: set.clone(),
            possible: set.clone(),
        };

        if count == self.certain.len() {
            exactly(&self.certain)
        } else if count == self.possible.len() {
            exactly(&self.possible)
        } else {
            self.clone()
        }
    }

    /// Returns `true` if no set lies within both `self` and `other`.
    pub(super) fn is_disjoint(&self, other: &Self) -> bool {
        !self.certain.is_subset(&other.possible) || !other.certain.is_subset(&self.possible)
    }
}

/// Tracks which elements each node certainly has and which it may have.
#[derive(Debug, Default)]
pub(super) struct SetTracker {
    pub(super) interner: ElementInterner,
    /// All elements that clients have sent to any node.
    pub(super) attempted: BitSet,
    /// All elements that some node has acknowledged.
    pub(super) acknowledged: BitSet,
    /// The elements that clients had sent when a node last received a message from another.
    spread: BitSet,
    nodes: BTreeMap<String, NodeSets>,
    /// For each process, the lower bound at the invocation of its pending operation.
    pending: BTreeMap<u64, BitSet>,
    pub(super) nodes_communicate: bool,
    pub(super) restarts: Restarts,
}

#[derive(Debug, Default)]
struct NodeSets {
    certain: BitSet,
    /// The upper bound, ignoring elements that the node may have received from other nodes.
    possible: BitSet,
    /// For each interned element ID, the number of requests that sent it to this node and did not
    /// definitely fail.
    request_counts: BTreeMap<usize, u32>,
    /// The elements that the node first received in a sync rather than in a broadcast.
    synced: BitSet,
}

/// Iterates over the integers in a JSON array. Any other value has none.
pub(super) fn parse_elements(list: &Value) -> impl Iterator<Item = i64> {
    array_items(list).iter().filter_map(number::to_i64)
}

/// Returns the set of those items of a JSON array that some client has sent.
pub(super) fn known_elements(list: &Value, interner: &ElementInterner) -> BitSet {
    parse_elements(list)
        .filter_map(|element| interner.get(element))
        .collect()
}

impl SetTracker {
    /// Updates the bounds. For a completion, returns the bounds on the node's set during that
    /// operation.
    pub(super) fn on_event(&mut self, event: &Event) -> Option<SetBounds> {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => return Some(self.on_complete(op)),
            Event::Message(message) if message.is_internal => {
                self.nodes_communicate = true;
                if message.kind == MessageEventKind::Deliver {
                    self.spread.clone_from(&self.attempted);
                }
            }
            Event::Message(_) => {}
            Event::Fault(_) | Event::Node(_) => self.restarts.on_event(event),
        }
        None
    }

    fn request_elements(&mut self, op: &Invocation) -> BitSet {
        let mut sent = BitSet::default();
        match op.f.as_str() {
            "broadcast" => {
                if let Some(element) = number::to_i64(&op.value) {
                    sent.insert(self.interner.intern(element));
                }
            }
            "digest_sync" => {
                for element in parse_elements(&op.value["remote_messages"]) {
                    sent.insert(self.interner.intern(element));
                }
            }
            _ => {}
        }
        sent
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let sent = self.request_elements(op);
        self.attempted.union_with(&sent);
        let node = self.nodes.entry(op.node.clone()).or_default();
        self.pending.insert(op.process, node.certain.clone());
        node.possible.union_with(&sent);
        for id in sent.iter() {
            *node.request_counts.entry(id).or_default() += 1;
        }
    }

    fn on_complete(&mut self, op: &Operation) -> SetBounds {
        let invocation = &op.invocation;
        let sent = self.request_elements(invocation);
        let node = self.nodes.entry(invocation.node.clone()).or_default();
        let possible = if self.nodes_communicate {
            self.attempted.clone()
        } else {
            node.possible.clone()
        };

        let certain = self.pending.remove(&invocation.process);
        let bounds = SetBounds {
            certain: certain.expect("every operation is invoked before it completes"),
            possible,
        };

        if op.is_fail() {
            node.retract(&sent);
            return bounds;
        }

        let is_match = op.completion.value.get("match") == Some(&Value::Bool(true));
        if !op.is_ok() || is_match {
            return bounds;
        }

        if invocation.f == "digest_sync" {
            node.synced.union_with(&sent.difference(&node.certain));
        }
        node.certain.union_with(&sent);
        self.acknowledged.union_with(&sent);

        // Ignore listed elements that no client sent or that the node cannot have had.
        let listed = known_elements(&op.completion.value["local_messages"], &self.interner);
        let impossible = listed.difference(&bounds.possible);
        let confirmed = listed.difference(&impossible);
        node.possible.union_with(&confirmed);
        node.certain.union_with(&confirmed);
        self.acknowledged.union_with(&confirmed);
        bounds
    }

    /// Returns the elements of a pending or just completed sync that `node` cannot have had before.
    pub(super) fn new_elements(&self, node: &str, sent: &BitSet) -> BitSet {
        let Some(sets) = self.nodes.get(node) else {
            return BitSet::default();
        };
        let unseen = sent.difference(&self.spread).difference(&sets.certain);
        let is_sent_once = |id: &usize| sets.request_counts.get(id) == Some(&1);
        unseen.iter().filter(is_sent_once).collect()
    }

    /// Returns the number of `elements` that only one request can have brought to `node`.
    pub(super) fn count_sent_once(&self, node: &str, elements: &BitSet) -> u64 {
        let request_count = |id: &usize| -> u32 {
            self.nodes
                .iter()
                .filter(|(name, _)| self.nodes_communicate || *name == node)
                .filter_map(|(_, sets)| sets.request_counts.get(id))
                .sum()
        };
        elements.iter().filter(|id| request_count(id) == 1).count() as u64
    }

    /// Returns the elements that `node` first received in a sync.
    pub(super) fn synced_elements(&self, node: &str) -> BitSet {
        match self.nodes.get(node) {
            Some(sets) => sets.synced.clone(),
            None => BitSet::default(),
        }
    }
}

impl NodeSets {
    /// Removes the elements of a definitely failed request from the upper bound, unless another
    /// request also sent them.
    fn retract(&mut self, sent: &BitSet) {
        for id in sent.iter() {
            let Some(count) = self.request_counts.get_mut(&id) else {
                continue;
            };
            *count -= 1;
            if *count == 0 {
                self.request_counts.remove(&id);
                self.possible.remove(id);
            }
        }
        // The upper bound must still include the lower bound.
        self.possible.union_with(&self.certain);
    }
}
