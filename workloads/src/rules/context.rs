//! What all rules know of a run: participants, causality, pauses and faults.

use std::collections::VecDeque;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use super::happened_before::{Clock, Clocks};
use super::message::{Participant, Sent};
use crate::event::NodeEventKind;

/// Time after which a running node has certainly read what was delivered to it.
const READ_NS: u64 = 50_000_000;

/// See the module.
#[derive(Default)]
pub(super) struct Context {
    pub(super) now_ns: u64,
    pub(super) names: Vec<Arc<str>>,
    numbers: FxHashMap<Arc<str>, Participant>,
    nodes: Vec<Node>,
    /// What a participant can have heard of, by the messages that were delivered. It excuses.
    pub(super) delivered: Clocks,
    /// What a node must have heard of, by the messages that it has certainly read. It accuses.
    pub(super) read: Clocks,
    /// The first request of a client whose outcome is unknown.
    pub(super) first_indeterminate: Option<u64>,
    active_faults: usize,
    healed_ns: Option<u64>,
}

#[derive(Default)]
struct Node {
    /// Beginning and end of its last pause; it has no end while it lasts.
    pause_ns: Option<(u64, u64)>,
    unread: VecDeque<(Sent, Option<Clock>)>,
}

impl Context {
    pub(super) fn new(nodes: &[String]) -> Self {
        let mut context = Self::default();
        for node in nodes {
            context.number(&node.as_str().into());
            context.nodes.push(Node::default());
        }
        context
    }

    pub(super) fn number(&mut self, name: &Arc<str>) -> Participant {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        self.numbers.insert(Arc::clone(name), self.names.len());
        self.names.push(Arc::clone(name));
        self.names.len() - 1
    }

    pub(super) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    pub(super) fn is_node(&self, participant: Participant) -> bool {
        participant < self.nodes.len()
    }

    /// The time at which a node's last `span_ns` began. If it was paused in them, they end with the
    /// beginning of the pause: it reads what arrived meanwhile only afterwards.
    pub(super) fn ago_ns(&self, node: Participant, span_ns: u64) -> u64 {
        let ago_ns = self.now_ns.saturating_sub(span_ns);
        match self.nodes[node].pause_ns {
            Some((begin_ns, end_ns)) if end_ns >= ago_ns => begin_ns.saturating_sub(span_ns),
            _ => ago_ns,
        }
    }

    /// A node has certainly read what was delivered before this time.
    pub(super) fn read_until_ns(&self, node: Participant) -> u64 {
        self.ago_ns(node, READ_NS)
    }

    /// A message waits until its receiver has certainly read it.
    pub(super) fn queue(&mut self, delivered: Sent, clock: Option<Clock>) {
        self.catch_up(delivered.dest);
        self.nodes[delivered.dest]
            .unread
            .push_back((delivered, clock));
    }

    /// Merges the clocks of all that a node has read by now.
    pub(super) fn catch_up(&mut self, node: Participant) {
        let until_ns = self.read_until_ns(node);
        let unread = &mut self.nodes[node].unread;
        while let Some((sent, clock)) = unread.pop_front_if(|(sent, _)| sent.time_ns < until_ns) {
            self.read.receive(&sent, clock.as_ref());
        }
    }

    pub(super) fn on_node(&mut self, node: Participant, kind: &NodeEventKind) {
        let Some(Node { pause_ns, unread }) = self.nodes.get_mut(node) else {
            return;
        };
        match kind {
            NodeEventKind::Paused => *pause_ns = Some((self.now_ns, u64::MAX)),
            NodeEventKind::Resumed => {
                *pause_ns = pause_ns.map(|(begin_ns, _)| (begin_ns, self.now_ns));
            }
            NodeEventKind::Killed => (*pause_ns, *unread) = Default::default(),
            _ => {}
        }
    }

    pub(super) fn on_fault(&mut self, begins: bool) {
        self.active_faults = self
            .active_faults
            .saturating_add_signed(if begins { 1 } else { -1 });
        self.healed_ns = Some(self.now_ns);
    }

    /// Whether no fault was active from this time on.
    pub(super) fn is_calm_since(&self, time_ns: u64) -> bool {
        self.active_faults == 0 && self.healed_ns.is_none_or(|healed_ns| healed_ns < time_ns)
    }
}
