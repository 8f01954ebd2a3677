//! Log compaction and `install_snapshot` (section 7 of the paper). A snapshot fits in one message.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::log::{Log, Snapshot, Voters};
use super::{AppendEntriesResponse, Raft};
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::HandlerResult;

#[derive(Serialize, Deserialize)]
pub(super) struct InstallSnapshot {
    term: u64,
    leader_id: String,
    last_included_index: usize,
    last_included_term: u64,
    voters: Voters,
    data: Value,
}

impl InstallSnapshot {
    /// Creates a request that carries the snapshot of `log`.
    pub(super) fn new(leader_id: &str, log: &Log) -> Self {
        let snapshot = log.snapshot().clone();
        Self {
            term: log.term(),
            leader_id: leader_id.to_owned(),
            last_included_index: snapshot.last_included_index,
            last_included_term: snapshot.last_included_term,
            voters: snapshot.voters,
            data: snapshot.data,
        }
    }
}

impl Raft {
    /// Replaces the applied entries with a snapshot if there are enough of them.
    pub(super) fn compact_if_due(&mut self, ctx: &mut Context) {
        if let Some(interval) = self.features.snapshot_interval
            && self.applied_index >= self.log.snapshot_index() + interval
            && let Some(term) = self.log.term_at(self.applied_index)
        {
            let snapshot = Snapshot {
                last_included_index: self.applied_index,
                last_included_term: term,
                voters: self.log.voters_at(self.applied_index).clone(),
                data: json!([self.machine, self.sessions]),
            };
            self.log.set_snapshot(ctx, snapshot);
        }
    }

    /// Resets the state machine and the sessions to the log's snapshot, if there is one.
    pub(super) fn restore_snapshot(&mut self) {
        if let Ok((machine, sessions)) = Deserialize::deserialize(&self.log.snapshot().data) {
            self.machine = machine;
            self.sessions = sessions;
            self.applied_index = self.log.snapshot_index();
            self.commit_index = self.commit_index.max(self.applied_index);
        }
    }

    pub(super) fn on_install_snapshot(
        &mut self,
        ctx: &mut Context,
        message: &Message,
    ) -> HandlerResult {
        let request: InstallSnapshot = message.parse_body()?;
        let term = self.log.term();
        let index = request.last_included_index;
        let success = self.accept_leader_term(ctx, request.term);

        // A delayed or duplicated snapshot must not roll the state machine back.
        if success && index > self.applied_index {
            let snapshot = Snapshot {
                last_included_index: index,
                last_included_term: request.last_included_term,
                voters: request.voters,
                data: request.data,
            };
            self.log.set_snapshot(ctx, snapshot);
            self.restore_snapshot();
        }

        let reply = AppendEntriesResponse {
            term,
            success,
            index,
        };
        ctx.reply(message, "install_snapshot_res", reply);
        if success {
            self.follow_leader(ctx, request.leader_id);
        }
        Ok(())
    }
}
