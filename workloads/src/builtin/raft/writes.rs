//! Checks that a majority has stored each write before it is acknowledged.
//!
//! An `op` may be any JSON, and an entry may hold a batch, so entries are not matched with writes.
//! The entry of a write is first sent after the write was invoked, and so is every later entry of
//! that log. A majority must have accepted one of them before the client gets its response.

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyKind};
use rustc_hash::FxHashMap;

use super::message::{LogPosition, Request};

/// Detects writes that are acknowledged before they are replicated.
pub(super) struct WriteChecker {
    /// The ID of the message in which each entry was first sent.
    first_sent: FxHashMap<LogPosition, u64>,
    /// For each node, the highest `first_sent` message ID among the entries that it has accepted as
    /// a follower.
    newest_accepted: Vec<Option<u64>>,
    /// Each write that fewer followers had accepted than any earlier write, with their number. The
    /// required number is only known at the end, because the membership may change.
    least_replicated: Vec<(usize, Operation)>,
}

impl WriteChecker {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            first_sent: FxHashMap::default(),
            newest_accepted: vec![None; node_count],
            least_replicated: Vec::new(),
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

    /// Counts the followers that accepted a new entry before a write was acknowledged.
    pub(super) fn on_complete(&mut self, op: &Operation) {
        if !op.is_ok() || op.invocation.f == "read" {
            return;
        }

        let followers = self
            .newest_accepted
            .iter()
            .filter(|&&first_sent| first_sent > op.invocation.message)
            .count();
        let is_least = self
            .least_replicated
            .last()
            .is_none_or(|(least, _)| followers < *least);
        if is_least {
            self.least_replicated.push((followers, op.clone()));
        }
    }

    /// Returns the first write that was acknowledged before `needed` followers had accepted it.
    pub(super) fn violation(&self, needed: usize) -> Option<Anomaly> {
        let (followers, op) = self
            .least_replicated
            .iter()
            .find(|(followers, _)| *followers < needed)?;
        let f = &op.invocation.f;
        let node = &op.invocation.node;
        let summary = format!(
            "Uncommitted write: {node} acknowledged a {f} before enough followers had accepted \
             the entry (got {followers}, expected at least {needed}). Respond only after the \
             entry is committed."
        );
        Some(Anomaly::new(AnomalyKind::AckBeforeCommit, summary).with_op(op))
    }
}
