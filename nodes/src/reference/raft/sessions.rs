//! The deduplication table, which makes a retried command take effect once (section 6.3 of the
//! thesis). It is replicated state, so it is part of every snapshot.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::log::{Op, OpId};
use crate::state_machine::Response;

/// The session of each node that has accepted commands, by node ID.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Sessions(BTreeMap<String, Session>);

#[derive(Default, Serialize, Deserialize)]
struct Session {
    /// The incarnation and sequence number below which the node no longer waits for responses.
    oldest_pending: (u64, u64),
    /// The responses to applied commands, by incarnation and then by sequence number.
    responses: BTreeMap<u64, BTreeMap<u64, Response>>,
}

impl Sessions {
    /// Returns the response to a command that has been applied and has not expired.
    pub(super) fn response(&self, id: &OpId) -> Option<&Response> {
        let session = self.0.get(&id.node)?;
        let responses = session.responses.get(&id.incarnation)?;
        responses.get(&id.seq)
    }

    /// Returns whether the table has forgotten if this command was applied. Such a command must be
    /// skipped. That is safe, because its client has a response or will never get one.
    pub(super) fn is_expired(&self, id: &OpId) -> bool {
        let Some(session) = self.0.get(&id.node) else {
            return false;
        };
        (id.incarnation, id.seq) < session.oldest_pending
    }

    /// Records the response to `op`, and discards the responses that its node no longer needs.
    pub(super) fn insert(&mut self, op: &Op, response: Response) {
        let incarnation = op.id.incarnation;
        let session = self.0.entry(op.id.node.clone()).or_default();
        let responses = session.responses.entry(incarnation).or_default();
        responses.insert(op.id.seq, response);

        if let Some(oldest_seq) = op.oldest_pending {
            // Discard the earlier commands of this incarnation, and all earlier incarnations.
            *responses = responses.split_off(&oldest_seq);
            session.responses = session.responses.split_off(&incarnation);
            session.oldest_pending = session.oldest_pending.max((incarnation, oldest_seq));
        }
    }
}
