//! Run state that all rules share: participants, causality, pauses and faults.

use std::collections::VecDeque;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use super::happened_before::{VectorClock, VectorClocks};
use super::message::{MessageMeta, ParticipantId};
use crate::event::NodeEventKind;

/// The time after which a running node is assumed to have read a delivered message.
const MAX_READ_DELAY_NS: u64 = 50_000_000;

/// The state of the run that rules are checked against.
#[derive(Default)]
pub(super) struct RuleContext {
    pub(super) now_ns: u64,
    pub(super) names: Vec<Arc<str>>,
    ids: FxHashMap<Arc<str>, ParticipantId>,
    nodes: Vec<NodeState>,
    /// Vector clocks over delivered messages: everything that a participant may know. Used to
    /// justify a message.
    pub(super) delivered_clocks: VectorClocks,
    /// Vector clocks over messages that were definitely read: everything that a node must know.
    /// Used to prove a violation.
    pub(super) read_clocks: VectorClocks,
    /// The message ID of the first client request with an indeterminate outcome.
    pub(super) first_indeterminate: Option<u64>,
    /// The time until which faults excuse a delay.
    pub(super) excused_until_ns: u64,
}

#[derive(Default)]
struct NodeState {
    /// The start and end of the node's last pause. The end is `u64::MAX` while it is paused.
    pause_ns: Option<(u64, u64)>,
    /// The end of the last long stall of one of its threads.
    stalled_until_ns: u64,
    /// The delivered messages that the node may not have read yet, each with its sender's entry of
    /// `read_clocks` at the time of sending.
    unread: VecDeque<(MessageMeta, Option<VectorClock>)>,
}

impl NodeState {
    /// Starts a pause, or extends one after which the node has had no time to read its messages.
    fn pause(&mut self, now_ns: u64, end_ns: u64) {
        match &mut self.pause_ns {
            Some((_, last_end_ns)) if now_ns.saturating_sub(*last_end_ns) <= MAX_READ_DELAY_NS => {
                *last_end_ns = end_ns.max(*last_end_ns);
            }
            _ => self.pause_ns = Some((now_ns, end_ns)),
        }
    }
}

impl RuleContext {
    pub(super) fn new(nodes: &[String]) -> Self {
        let mut context = Self::default();
        for node in nodes {
            context.intern(&node.as_str().into());
            context.nodes.push(NodeState::default());
        }
        context
    }

    /// Returns the ID of the participant called `name`, assigning one if necessary.
    pub(super) fn intern(&mut self, name: &Arc<str>) -> ParticipantId {
        if let Some(id) = self.ids.get(name) {
            return *id;
        }

        let id = self.names.len();
        self.ids.insert(Arc::clone(name), id);
        self.names.push(Arc::clone(name));
        id
    }

    pub(super) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// Returns whether `participant` is one of the nodes under test.
    pub(super) fn is_node(&self, participant: ParticipantId) -> bool {
        participant < self.nodes.len()
    }

    /// Returns the start of a window of `span_ns` that ends now. If the node was paused during the
    /// window, the window ends at the start of the pause instead, because a paused node reads no
    /// messages.
    pub(super) fn window_start_ns(&self, node: ParticipantId, span_ns: u64) -> u64 {
        let start_ns = self.now_ns.saturating_sub(span_ns);
        match self.nodes[node].pause_ns {
            Some((begin_ns, end_ns)) if end_ns >= start_ns => begin_ns.saturating_sub(span_ns),
            _ => start_ns,
        }
    }

    /// Returns the time before which `node` has definitely read all delivered messages.
    pub(super) fn read_horizon_ns(&self, node: ParticipantId) -> u64 {
        self.window_start_ns(node, MAX_READ_DELAY_NS)
    }

    /// Queues a delivered message until its receiver has definitely read it.
    pub(super) fn enqueue_unread(&mut self, delivered: MessageMeta, clock: Option<VectorClock>) {
        self.merge_read_messages(delivered.dest);
        self.nodes[delivered.dest]
            .unread
            .push_back((delivered, clock));
    }

    /// Merges the clocks of all messages that `node` has definitely read by now.
    pub(super) fn merge_read_messages(&mut self, node: ParticipantId) {
        let until_ns = self.read_horizon_ns(node);
        let unread = &mut self.nodes[node].unread;
        while let Some((sent, clock)) = unread.pop_front_if(|(sent, _)| sent.time_ns < until_ns) {
            self.read_clocks.receive(&sent, clock.as_ref());
        }
    }

    /// Updates a node's state when it is paused, stalled, resumed or killed.
    pub(super) fn on_node_event(&mut self, node: ParticipantId, kind: &NodeEventKind) {
        let Some(state) = self.nodes.get_mut(node) else {
            return;
        };

        match kind {
            NodeEventKind::Paused => state.pause(self.now_ns, u64::MAX),
            NodeEventKind::Stalled { duration_ns, .. } => {
                let end_ns = self.now_ns.saturating_add(*duration_ns);
                state.stalled_until_ns = state.stalled_until_ns.max(end_ns);
                state.pause(self.now_ns, end_ns);
            }
            NodeEventKind::Resumed => {
                if let Some((_, end_ns)) = &mut state.pause_ns {
                    *end_ns = self.now_ns.max(state.stalled_until_ns);
                }
            }
            NodeEventKind::Killed | NodeEventKind::Stopped(_) => *state = NodeState::default(),
            _ => {}
        }
    }
}
