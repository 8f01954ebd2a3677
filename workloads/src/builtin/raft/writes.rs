//! Checks that a majority has stored each write before it is acknowledged.
//!
//! An `op` may be any JSON, and an entry may hold a batch, so entries are not matched with writes.
//! The entry of a write is first sent after the write was invoked, and so is every later entry of
//! that log. A majority must have accepted one of them before the client gets its response.

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyKind};
use rustc_hash::FxHashMap;

use super::majority;
use super::message::{LogPosition, Request};

/// Detects writes that are acknowledged before they are replicated.
pub(super) struct WriteChecker {
    /// The ID of the message in which each entry was first sent.
    first_sent: FxHashMap<LogPosition, u64>,
    /// For each node, the highest `first_sent` message ID among the entries that it has accepted as
    /// a follower.
    newest_accepted: Vec<Option<u64>>,
    /// The first write that was acknowledged too early.
    pub(super) violation: Option<Anomaly>,
}

impl WriteChecker {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            first_sent: FxHashMap::default(),
            newest_accepted: vec![None; node_count],
            violation: None,
        }
    }

    /// Records the entries of a request that is sent as message `id`.
    pub(super) fn on_request(&mut self, id: u64, request: &Request) {
        for entry in &request.entries {
            self.first_sent.entry(*entry).or_insert(id);
        }
    }

    /// Records that a follower may have accepted a log that ends with `last`.
    pub(super) fn on_accept(&mut self, node: usize, last: LogPosition) {
        let newest = &mut self.newest_accepted[node];
        *newest = self.first_sent.get(&last).copied().max(*newest);
    }

    /// Checks that enough followers accepted a new entry before a write was acknowledged.
    pub(super) fn on_complete(&mut self, op: &Operation) {
        let (f, node) = (&op.invocation.f, &op.invocation.node);
        if !op.is_ok() || f == "read" || self.violation.is_some() {
            return;
        }
        let accepted = self.newest_accepted.iter();
        let followers = accepted.filter(|id| **id > op.invocation.message).count();
        let needed = majority(self.newest_accepted.len()) - 1;
        if followers < needed {
            let summary = format!(
                "Uncommitted write: {node} acknowledged a {f} before enough followers had accepted \
                 the entry (got {followers}, expected at least {needed}). Respond only after the \
                 entry is committed."
            );
            self.violation = Some(Anomaly::new(AnomalyKind::AckBeforeCommit, summary).with_op(op));
        }
    }
}
