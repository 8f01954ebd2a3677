//! Reliable, batched gossip of small items to peers.
//!
//! Each peer has a queue of pending items. Each batch is an RPC that is retried until the peer
//! replies. An idle queue sends immediately. A busy queue collects items for [`BATCH_INTERVAL_NS`],
//! so that the number of messages does not grow with the number of items. At most [`MAX_IN_FLIGHT`]
//! batches are in flight to a peer. While the peer is unreachable, items accumulate and are later
//! sent in a few large batches.
//!
//! An item identifies the state that changed, such as an element or a key. The batch is built from
//! the node's state at the time of sending. Receivers must tolerate duplicated and reordered
//! batches.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;

/// Minimum time between two batches to the same peer.
const BATCH_INTERVAL_NS: u64 = 100_000_000;
/// Time after which a batch without a reply is sent again.
const RETRY_INTERVAL_NS: u64 = 1_000_000_000;
/// Maximum number of batches in flight to a peer.
const MAX_IN_FLIGHT: usize = 4;
/// Maximum number of items in a batch.
const MAX_BATCH_SIZE: usize = 1000;

/// The items still to be delivered to each peer.
#[derive(Debug)]
pub(crate) struct Outbox<T> {
    queues: BTreeMap<String, PeerQueue<T>>,
    bugs: InjectedBug,
}

#[derive(Debug)]
struct PeerQueue<T> {
    pending: BTreeSet<T>,
    /// The call IDs of the batches that have not been acknowledged.
    in_flight: BTreeSet<u64>,
    next_send_ns: u64,
}

impl<T: Ord + Clone> Outbox<T> {
    /// The name of the flush timer. The node must call [`Outbox::flush`] when it expires.
    pub(crate) const FLUSH_TIMER: &'static str = "flush";

    /// Creates an outbox without peers.
    pub(crate) fn new(bugs: InjectedBug) -> Self {
        Self {
            queues: BTreeMap::new(),
            bugs,
        }
    }

    /// Replaces the peers and queues `backlog` for each of them. Cancels all calls in flight.
    pub(crate) fn set_peers(&mut self, ctx: &mut Context, peers: &[String], backlog: &[T]) {
        for queue in self.queues.values() {
            for &call in &queue.in_flight {
                ctx.cancel_call(call);
            }
        }
        self.queues.clear();

        for peer in peers {
            let pending = if self.bugs.has(Bug::NoGossip) {
                BTreeSet::new()
            } else {
                backlog.iter().cloned().collect()
            };
            let queue = PeerQueue {
                pending,
                in_flight: BTreeSet::new(),
                next_send_ns: 0,
            };
            self.queues.insert(peer.clone(), queue);
        }
    }

    /// Queues an item for every peer.
    pub(crate) fn push(&mut self, item: &T) {
        self.push_if(item, |_| true);
    }

    /// Queues an item for each peer whose ID satisfies `predicate`.
    pub(crate) fn push_if(&mut self, item: &T, predicate: impl Fn(&str) -> bool) {
        if self.bugs.has(Bug::NoGossip) {
            return;
        }

        for (peer, queue) in &mut self.queues {
            if predicate(peer) {
                queue.pending.insert(item.clone());
            }
        }
    }

    /// Removes an item from a peer's queue, because the peer already has it.
    pub(crate) fn mark_delivered(&mut self, peer: &str, item: &T) {
        if let Some(queue) = self.queues.get_mut(peer) {
            queue.pending.remove(item);
        }
    }

    /// Handles the reply to a batch. [`Outbox::flush`] may then have more to send.
    pub(crate) fn on_reply(&mut self, call: u64) {
        for queue in self.queues.values_mut() {
            queue.in_flight.remove(&call);
        }
    }

    /// Sends one batch to each peer that is due, and sets the flush timer for the remaining items.
    /// `body` builds the message body from a batch.
    pub(crate) fn flush<B: Serialize>(
        &mut self,
        ctx: &mut Context,
        kind: &str,
        body: impl Fn(&[T]) -> B,
    ) {
        let now_ns = ctx.now_ns();
        for (peer, queue) in &mut self.queues {
            if queue.can_send() && queue.next_send_ns <= now_ns {
                let batch = queue.take_batch();
                let call = ctx.call(peer, kind, body(&batch), RETRY_INTERVAL_NS);
                if self.bugs.has(Bug::NoRetry) {
                    ctx.cancel_call(call);
                } else {
                    queue.in_flight.insert(call);
                }
                queue.next_send_ns = now_ns + BATCH_INTERVAL_NS;
            }
        }

        // Queues that are empty or have `MAX_IN_FLIGHT` unacknowledged batches need no timer. The
        // node flushes again after the next item or reply.
        let next_send_ns = self
            .queues
            .values()
            .filter(|queue| queue.can_send())
            .map(|queue| queue.next_send_ns)
            .min();
        if let Some(next_send_ns) = next_send_ns {
            ctx.set_timer(Self::FLUSH_TIMER, next_send_ns - now_ns);
        }
    }
}

impl<T: Ord> PeerQueue<T> {
    /// Returns whether items are pending and fewer than `MAX_IN_FLIGHT` batches are in flight.
    fn can_send(&self) -> bool {
        !self.pending.is_empty() && self.in_flight.len() < MAX_IN_FLIGHT
    }

    fn take_batch(&mut self) -> Vec<T> {
        let mut batch = Vec::new();
        while batch.len() < MAX_BATCH_SIZE
            && let Some(item) = self.pending.pop_first()
        {
            batch.push(item);
        }
        batch
    }
}

/// Copies the entries of `state` that a batch of `keys` names. Missing keys are skipped.
pub(crate) fn select_entries<V: Clone>(
    state: &BTreeMap<String, V>,
    keys: &[String],
) -> BTreeMap<String, V> {
    let mut entries = BTreeMap::new();
    for key in keys {
        if let Some(value) = state.get(key) {
            entries.insert(key.clone(), value.clone());
        }
    }
    entries
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Flushes the outbox, and returns the messages that it sends.
    fn flush(outbox: &mut Outbox<u64>, ctx: &mut Context) -> String {
        outbox.flush(ctx, "gossip", |batch| serde_json::json!({"items": batch}));
        String::from_utf8(std::mem::take(&mut ctx.out.stdout)).expect("UTF-8")
    }

    fn outbox(ctx: &mut Context, backlog: &[u64]) -> Outbox<u64> {
        let mut outbox = Outbox::new(InjectedBug::default());
        outbox.set_peers(ctx, &["n1".to_owned()], backlog);
        outbox
    }

    #[test]
    fn idle_queue_sends_immediately_and_busy_queue_batches() {
        let mut ctx = Context::new(1, 0, 0);
        let mut outbox = outbox(&mut ctx, &[]);

        outbox.push(&1);
        assert!(flush(&mut outbox, &mut ctx).contains("[1]"));
        assert!(ctx.timers.is_empty());

        ctx.now_ns = 10;
        outbox.push(&2);
        assert_eq!(flush(&mut outbox, &mut ctx), "");
        assert_eq!(ctx.timers[Outbox::<u64>::FLUSH_TIMER], BATCH_INTERVAL_NS);

        outbox.push(&3);
        outbox.mark_delivered("n1", &2);
        outbox.push(&4);
        ctx.now_ns = BATCH_INTERVAL_NS;
        let sent = flush(&mut outbox, &mut ctx);
        assert!(sent.contains("[3,4]"), "{sent}");
    }

    #[test]
    fn reply_reopens_full_window() {
        let mut ctx = Context::new(1, 0, 0);
        let mut outbox = outbox(&mut ctx, &[0]);

        let mut sent = String::new();
        for step in 0..10 {
            ctx.now_ns = step * BATCH_INTERVAL_NS;
            outbox.push(&step);
            sent += &flush(&mut outbox, &mut ctx);
        }
        assert_eq!(sent.lines().count(), MAX_IN_FLIGHT);

        let first_call = (1 << 32) + 1;
        outbox.on_reply(first_call);
        assert!(flush(&mut outbox, &mut ctx).contains("[4,5,6,7,8,9]"));
    }

    #[test]
    fn set_peers_queues_backlog_and_cancels_calls() {
        let mut ctx = Context::new(1, 0, 0);
        let mut outbox = outbox(&mut ctx, &[1]);
        flush(&mut outbox, &mut ctx);
        assert!(ctx.calls.next_retry_ns().is_some());

        outbox.set_peers(&mut ctx, &["n2".to_owned()], &[5, 6]);
        assert!(ctx.calls.next_retry_ns().is_none());

        let sent = flush(&mut outbox, &mut ctx);
        assert_eq!(sent.lines().count(), 1);
        assert!(sent.contains("\"n2\"") && sent.contains("[5,6]"), "{sent}");
    }
}
