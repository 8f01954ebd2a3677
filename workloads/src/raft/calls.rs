//! Finds the request that a reply answers.
//!
//! A `msg_id` can come again: in a duplicate, in a retry, and for another request after a restart
//! of the caller. A reply that may belong to several requests excuses, and never accuses.

use super::elections::Promise;
use super::message::Request;
use crate::rules::Recent;

/// A request that has reached its receiver.
#[derive(Debug, Clone)]
pub(super) struct Delivered {
    /// The number of its message.
    pub(super) id: u64,
    pub(super) request: Request,
    /// The receiver's promise at the first delivery, so before it can have read the request.
    pub(super) promise: Option<Promise>,
}

/// The requests that a reply may answer.
pub(super) struct Answered {
    pub(super) requests: Vec<Delivered>,
    /// Whether there is one, and the reply is not a repetition.
    pub(super) is_certain: bool,
}

#[derive(Default)]
struct Call {
    requests: Vec<Delivered>,
    is_ambiguous: bool,
    /// Deliveries minus replies.
    unanswered: u32,
}

/// Caller, callee, whether it is about a vote, and `msg_id`.
pub(super) type Key = (usize, usize, bool, u64);

#[derive(Default)]
pub(super) struct Calls(Recent<Key, Call>);

impl Calls {
    pub(super) fn deliver(&mut self, key: Key, delivered: Delivered) {
        let mut call = self.0.remove(&key).unwrap_or_default();
        if call.requests.last().map(|last| &last.request) != Some(&delivered.request) {
            call.is_ambiguous = call.unanswered > 0;
            if !call.is_ambiguous {
                call.requests.clear();
            }
            call.requests.push(delivered);
        }
        call.unanswered += 1;
        self.0.insert(key, call);
    }

    /// None if no such request was delivered. A yes returns each earlier request once.
    pub(super) fn answer(&mut self, key: Key, is_yes: bool) -> Option<Answered> {
        let mut call = self.0.remove(&key)?;
        let earlier = if is_yes { call.requests.len() - 1 } else { 0 };
        let mut requests: Vec<Delivered> = call.requests.drain(..earlier).collect();
        requests.extend(call.requests.last().cloned());
        let is_certain = !call.is_ambiguous && call.unanswered > 0;
        call.unanswered = call.unanswered.saturating_sub(1);
        self.0.insert(key, call);
        Some(Answered {
            requests,
            is_certain,
        })
    }
}
