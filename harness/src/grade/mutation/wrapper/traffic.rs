//! Variants that drop, delay, duplicate or extend the messages that the program sends.

use std::collections::{BTreeSet, VecDeque};

use protocol::Service;
use workloads::Variant;

use super::message::Message;
use super::node::{Behavior, Node};

/// The field that `ExtraFields` adds.
const EXTRA_FIELD: &str = "x_debug";

/// A variant that drops all messages from the last node to its peers, so that neither retries nor
/// relaying can recover them.
pub(super) struct DropPeerMessages;

impl Behavior for DropPeerMessages {
    fn on_output(&mut self, node: &mut Node, message: Message) {
        let is_dropped = node.is_peer(message.dest()) && node.ids.last() == Some(&node.id);
        if !is_dropped {
            node.send(&message);
        }
    }
}

/// A variant that drops a message to a peer if it differs from an earlier one only in its `msg_id`.
#[derive(Default)]
pub(super) struct NoResend {
    sent_hashes: BTreeSet<[u8; 32]>,
}

impl Behavior for NoResend {
    fn on_output(&mut self, node: &mut Node, message: Message) {
        if !node.is_peer(message.dest()) {
            node.send(&message);
            return;
        }

        let contents = message.clone().without_field("msg_id");
        let hash = blake3::hash(contents.line());
        let is_new = self.sent_hashes.insert(hash.into());
        if is_new {
            node.send(&message);
        }
    }
}

/// A variant that sends every peer message twice.
pub(super) struct DuplicatePeerMessages;

impl Behavior for DuplicatePeerMessages {
    fn on_output(&mut self, node: &mut Node, message: Message) {
        node.send(&message);
        if node.is_peer(message.dest()) {
            node.send(&message);
        }
    }
}

/// A variant that adds a field to outgoing messages, and removes it before the receiving program
/// sees it.
pub(super) struct ExtraFields;

impl Behavior for ExtraFields {
    fn on_input(&mut self, node: &mut Node, mut message: Message) {
        if message.body().get(EXTRA_FIELD).is_some() {
            message = message.without_field(EXTRA_FIELD);
        }
        node.deliver(&message);
    }

    fn on_output(&mut self, node: &mut Node, mut message: Message) {
        if Service::from_address(message.dest()).is_none() {
            message = message.with_field(EXTRA_FIELD, "extra".into());
        }
        node.send(&message);
    }
}

/// A variant that delays messages to peers or to clients without reordering them.
pub(super) struct DelayMessages {
    variant: Variant,
    delay_ms: u64,
    /// The delayed messages, each with the time in milliseconds at which to send it. The times
    /// never decrease.
    queue: VecDeque<(u64, Message)>,
}

impl DelayMessages {
    /// Creates the state machine for `SlowPeerMessages`, `BatchPeerMessages` or `SlowResponses`.
    pub(super) fn new(variant: Variant, delay_ms: u64) -> Self {
        Self {
            variant,
            delay_ms,
            queue: VecDeque::new(),
        }
    }
}

impl Behavior for DelayMessages {
    fn on_output(&mut self, node: &mut Node, message: Message) {
        let is_delayed = match self.variant {
            Variant::SlowResponses => node.is_client(message.dest()),
            _ => node.is_peer(message.dest()),
        };
        if !is_delayed {
            node.send(&message);
            return;
        }

        let deadline_ms = match (self.variant, self.deadline_ms()) {
            (Variant::BatchPeerMessages, Some(batch_ms)) => batch_ms,
            _ => node.now_ms.saturating_add(self.delay_ms),
        };
        self.queue.push_back((deadline_ms, message));
    }

    fn deadline_ms(&self) -> Option<u64> {
        self.queue.front().map(|(deadline_ms, _)| *deadline_ms)
    }

    fn on_timer(&mut self, node: &mut Node) {
        let due_count = self
            .queue
            .partition_point(|(deadline_ms, _)| *deadline_ms <= node.now_ms);
        for (_, message) in self.queue.drain(..due_count) {
            node.send(&message);
        }
    }
}
