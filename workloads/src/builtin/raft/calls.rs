//! Matches replies to their requests.
//!
//! Without `in_reply_to`, a reply is matched by its link, its term and the index that it
//! acknowledges. A `msg_id` can also repeat, because of a duplicate, a retry, or a restart of the
//! caller. A reply that could belong to several requests can justify a node's later actions, but
//! never counts as a violation.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::elections::TermRecord;
use super::message::{Reply, Request};
use super::table::Kind;
use crate::rules::BoundedMap;

/// A request that has been delivered to its receiver.
#[derive(Debug, Clone)]
pub(super) struct DeliveredRequest {
    /// The message ID.
    pub(super) id: u64,
    pub(super) request: Request,
    /// The latest term that the receiver had acted in when the request was first delivered.
    pub(super) receiver_term: Option<TermRecord>,
}

/// The requests that a reply may belong to.
#[derive(Default)]
pub(super) struct ReplyMatch {
    pub(super) requests: Vec<DeliveredRequest>,
    /// Whether exactly one request matches and the reply is not a duplicate.
    pub(super) is_certain: bool,
}

#[derive(Default)]
struct Call {
    requests: Vec<DeliveredRequest>,
    is_ambiguous: bool,
    /// The number of deliveries minus the number of replies.
    pending: u32,
}

/// Identifies the calls of one kind between two nodes, which are given by their indices.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Channel {
    pub(super) caller: usize,
    pub(super) callee: usize,
    pub(super) kind: Kind,
}

/// The requests of one term that a channel has delivered.
struct TermCalls {
    /// The `receiver_term` of the first request.
    receiver_term: Option<TermRecord>,
    /// The first request that ended at each index.
    by_last_index: BTreeMap<i64, DeliveredRequest>,
}

/// The delivered requests, for matching with replies.
#[derive(Default)]
pub(super) struct CallTracker {
    by_id: BoundedMap<(Channel, u64), Call>,
    by_term: FxHashMap<Channel, BTreeMap<i64, TermCalls>>,
}

impl CallTracker {
    /// Records the delivery of a request.
    pub(super) fn on_delivery(&mut self, channel: Channel, delivered: DeliveredRequest) {
        let request = &delivered.request;
        let terms = self.by_term.entry(channel).or_default();
        let calls = terms.entry(request.term).or_insert_with(|| TermCalls {
            receiver_term: delivered.receiver_term,
            by_last_index: BTreeMap::new(),
        });
        calls
            .by_last_index
            .entry(request.last().index)
            .or_insert_with(|| delivered.clone());

        let Some(msg_id) = request.msg_id else {
            return;
        };

        let key = (channel, msg_id);
        let mut call = self.by_id.remove(&key).unwrap_or_default();
        let is_duplicate = call
            .requests
            .last()
            .is_some_and(|last| last.request == *request);
        if !is_duplicate {
            call.is_ambiguous = call.pending > 0;
            if !call.is_ambiguous {
                call.requests.clear();
            }
            call.requests.push(delivered);
        }
        call.pending += 1;
        self.by_id.insert(key, call);
    }

    /// Returns the requests that `reply` may belong to, or `None` if its `in_reply_to` matches no
    /// request. `term_before_kill` is the term that the sender had reached when it was last killed.
    pub(super) fn match_reply(
        &mut self,
        channel: Channel,
        reply: &Reply,
        term_before_kill: Option<TermRecord>,
    ) -> Option<ReplyMatch> {
        let is_success = reply.is_success != Some(false);
        if let Some(id) = reply.in_reply_to {
            let matched = self.match_by_id((channel, id), is_success)?;
            let ends_at = |index| {
                matched
                    .requests
                    .iter()
                    .all(|delivered| delivered.request.last().index == index)
            };
            if !is_success || reply.index.is_none_or(ends_at) {
                return Some(matched);
            }
        }

        if !is_success {
            return Some(ReplyMatch::default());
        }
        self.match_by_term(channel, reply, term_before_kill)
    }

    /// Returns one request for each term in which a successful `reply` may have accepted one.
    fn match_by_term(
        &self,
        channel: Channel,
        reply: &Reply,
        term_before_kill: Option<TermRecord>,
    ) -> Option<ReplyMatch> {
        let mut matched = ReplyMatch::default();
        let Some(terms) = self.by_term.get(&channel) else {
            return Some(matched);
        };

        // Some programs fill in the term of a reply before they adopt the term of the request.
        let min_term = reply.term.unwrap_or(i64::MIN);
        for (term, calls) in terms.range(min_term..) {
            let requests = &calls.by_last_index;
            let covering = reply.index.and_then(|index| requests.range(index..).next());
            let (last_index, delivered) = covering.or(requests.last_key_value())?;

            // Requests of one term that end at the same index are interchangeable, because
            // accepting any of them means having the leader's log up to that index.
            let is_only_vote = reply.kind == Kind::Vote && requests.len() == 1;
            let is_identified = reply.index == Some(*last_index) || is_only_vote;
            matched.is_certain =
                matched.requests.is_empty() && reply.term == Some(*term) && is_identified;

            let receiver_term =
                std::cmp::max_by_key(calls.receiver_term, term_before_kill, |known| {
                    known.map(|record| record.term)
                });
            matched.requests.push(DeliveredRequest {
                receiver_term,
                ..delivered.clone()
            });
        }
        Some(matched)
    }

    /// Returns the requests with this ID, or `None` if none was delivered. A successful reply also
    /// returns earlier ambiguous requests, each only once.
    fn match_by_id(&mut self, key: (Channel, u64), is_success: bool) -> Option<ReplyMatch> {
        let mut call = self.by_id.remove(&key)?;
        let mut requests = Vec::new();
        if is_success {
            let earlier_count = call.requests.len() - 1;
            requests.extend(call.requests.drain(..earlier_count));
        }
        if let Some(latest) = call.requests.last() {
            requests.push(latest.clone());
        }

        let is_certain = !call.is_ambiguous && call.pending > 0;
        call.pending = call.pending.saturating_sub(1);
        self.by_id.insert(key, call);
        Some(ReplyMatch {
            requests,
            is_certain,
        })
    }
}
