//! Matches replies to their requests.
//!
//! A `msg_id` can repeat because of a duplicate, a retry, or a restart of the caller. A reply that
//! could belong to several requests can justify a node's later actions, but never counts as a
//! violation.

use super::elections::TermRecord;
use super::message::Request;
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

/// Identifies a call as `(caller index, callee index, is a request_vote, msg_id)`.
pub(super) type CallKey = (usize, usize, bool, u64);

/// The recently delivered requests, for matching with replies.
#[derive(Default)]
pub(super) struct CallTracker(BoundedMap<CallKey, Call>);

impl CallTracker {
    /// Records the delivery of a request.
    pub(super) fn on_delivery(&mut self, key: CallKey, delivered: DeliveredRequest) {
        let mut call = self.0.remove(&key).unwrap_or_default();
        if call.requests.last().map(|last| &last.request) != Some(&delivered.request) {
            call.is_ambiguous = call.pending > 0;
            if !call.is_ambiguous {
                call.requests.clear();
            }
            call.requests.push(delivered);
        }
        call.pending += 1;
        self.0.insert(key, call);
    }

    /// Returns the requests that a reply may belong to, or `None` if none was delivered. A
    /// successful reply also returns earlier ambiguous requests, each only once.
    pub(super) fn match_reply(&mut self, key: CallKey, is_success: bool) -> Option<ReplyMatch> {
        let mut call = self.0.remove(&key)?;
        let earlier = if is_success {
            call.requests.len() - 1
        } else {
            0
        };
        let mut requests: Vec<DeliveredRequest> = call.requests.drain(..earlier).collect();
        requests.extend(call.requests.last().cloned());
        let is_certain = !call.is_ambiguous && call.pending > 0;
        call.pending = call.pending.saturating_sub(1);
        self.0.insert(key, call);
        Some(ReplyMatch {
            requests,
            is_certain,
        })
    }
}
