//! Log replication with `append_entries`, and advancing the commit index.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

use super::log::{Entry, Log, Op, OpId};
use super::snapshot::InstallSnapshot;
use super::transfer::Transfer;
use super::{
    AppendEntriesResponse, ELECTION_TIMER, HEARTBEAT_INTERVAL_NS, HEARTBEAT_TIMER, Raft, Role,
    WRITE_TIMER, log_bug,
};
use crate::bugs::Bug;
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::HandlerResult;

/// Maximum number of entries in a message.
const MAX_BATCH_ENTRIES: usize = 256;
/// Time for which `Bug::AckBeforeWrite` buffers entries.
const WRITE_DELAY_NS: u64 = 10_000_000;

#[derive(Serialize, Deserialize)]
struct AppendEntries<'a> {
    term: u64,
    leader_id: String,
    prev_log_index: usize,
    prev_log_term: u64,
    entries: Cow<'a, [Entry]>,
    leader_commit: usize,
}

/// The state of a leader.
#[derive(Default)]
pub(super) struct Leader {
    /// All other nodes, including learners.
    followers: BTreeMap<String, Progress>,
    /// The commands that were appended but not yet applied, so that a retry is not appended again.
    pub(super) proposed: BTreeSet<OpId>,
    /// The sequence number of the most recent read request. Each read increments it.
    pub(super) read_seq: u64,
    /// The reads that wait for a majority to confirm leadership, each with its sequence number.
    pub(super) reads: VecDeque<(u64, Op)>,
    /// The number of membership changes that wait for their turn.
    pub(super) queued_changes: u32,
    /// Whether the leader has appended its own removal.
    pub(super) is_leaving: bool,
    pub(super) transfer: Option<Transfer>,
    /// The updates that arrived while the leader was handing over to another node.
    pub(super) held: Vec<Op>,
}

/// The leader's replication state for one follower. At most one RPC is in flight, and entries that
/// accumulate meanwhile are sent as a batch.
#[derive(Default)]
struct Progress {
    /// The `prev_log_index` of the next `append_entries` RPC.
    prev_index: usize,
    match_index: usize,
    /// The base-2 logarithm of the batch limit. It grows with each success and resets on a
    /// rejection, so probes carry only one entry.
    batch_size_log2: u32,
    /// The leader's `read_seq` when the in-flight RPC was sent, or `None` if there is no such RPC.
    in_flight_read_seq: Option<u64>,
    /// The leader's `read_seq` when the last completed RPC was sent.
    confirmed_read_seq: u64,
}

impl Leader {
    /// Returns the greatest value that at least `count` voters have reached. `value` gives the
    /// value of a follower, and `own` is that of the leader.
    fn quorum_value<T: Ord + Copy>(
        &self,
        log: &Log,
        count: usize,
        own: T,
        value: fn(&Progress) -> T,
    ) -> T {
        let voters = log.voters().iter();
        let mut all: Vec<T> = voters
            .map(|id| self.followers.get(id).map_or(own, value))
            .collect();
        all.sort_unstable();
        all[all.len() - count.max(1)]
    }

    /// Returns the highest read sequence number for which a majority has confirmed this leader. A
    /// follower confirms a read by responding to an RPC that was sent after the read arrived.
    pub(super) fn confirmed_read_seq(&self, log: &Log) -> u64 {
        self.quorum_value(log, log.majority(), self.read_seq, |follower| {
            follower.confirmed_read_seq
        })
    }

    /// Returns whether the follower `id` has acknowledged the whole log.
    pub(super) fn is_caught_up(&self, log: &Log, id: &str) -> bool {
        let follower = self.followers.get(id);
        follower.is_some_and(|follower| follower.match_index == log.last_index())
    }

    /// Returns whether a new entry would be sent to at least one follower without delay.
    pub(super) fn can_send_next_entry(&self, log: &Log) -> bool {
        self.followers.values().any(|follower| {
            follower.in_flight_read_seq.is_none()
                && follower.prev_index >= log.snapshot_index()
                && log.entries_after(follower.prev_index).len() < 1 << follower.batch_size_log2
        })
    }
}

impl Raft {
    /// Becomes the leader and appends a no-op entry. Committing that entry commits all earlier
    /// ones.
    pub(super) fn become_leader(&mut self, ctx: &mut Context) {
        let follower = || Progress {
            prev_index: self.log.last_index(),
            ..Progress::default()
        };
        let leader = Leader {
            followers: ctx.peers().map(|id| (id.to_owned(), follower())).collect(),
            ..Leader::default()
        };
        self.set_role(ctx, Role::Leader(leader));
        self.election_attempts = 0;
        ctx.cancel_timer(ELECTION_TIMER);
        self.append(ctx, None);
        self.queue_changes(ctx);
        self.send_heartbeats(ctx);
        self.forward_all(ctx);
    }

    /// Appends `op` to the leader's log and starts to replicate it. `None` appends a no-op entry.
    pub(super) fn append(&mut self, ctx: &mut Context, op: Option<Op>) {
        let term = self.log.term();
        let entry = Entry {
            term,
            op,
            voters: None,
        };
        self.log.put(ctx, self.log.last_index() + 1, entry);
        self.advance(ctx);
    }

    pub(super) fn send_heartbeats(&mut self, ctx: &mut Context) {
        if matches!(&self.role, Role::Leader(leader) if !leader.followers.is_empty()) {
            self.replicate(ctx, true);
            ctx.set_timer(HEARTBEAT_TIMER, self.variant.scale(HEARTBEAT_INTERVAL_NS));
        }
    }

    /// Sends `append_entries` to followers that have no RPC in flight. Unless `is_heartbeat` is
    /// set, skips followers with no pending entries or reads. Sends the snapshot instead if the
    /// next entry has been compacted.
    fn replicate(&mut self, ctx: &mut Context, is_heartbeat: bool) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let retry_ns = self.variant.scale(HEARTBEAT_INTERVAL_NS);
        for (id, follower) in &mut leader.followers {
            let has_pending = follower.prev_index < self.log.last_index()
                || follower.confirmed_read_seq < leader.read_seq;
            if follower.in_flight_read_seq.is_some() || !(has_pending || is_heartbeat) {
                continue;
            }
            follower.in_flight_read_seq = Some(leader.read_seq);
            let call = if follower.prev_index < self.log.snapshot_index() {
                let request = InstallSnapshot::new(ctx.node_id(), &self.log);
                ctx.call(id, "install_snapshot", request, retry_ns)
            } else {
                let entries = self.log.entries_after(follower.prev_index);
                let request = AppendEntries {
                    term: self.log.term(),
                    leader_id: ctx.node_id().to_owned(),
                    prev_log_index: follower.prev_index,
                    prev_log_term: self.log.term_at(follower.prev_index).unwrap_or(0),
                    entries: entries[..entries.len().min(1 << follower.batch_size_log2)].into(),
                    leader_commit: self.commit_index,
                };
                ctx.call(id, "append_entries", request, retry_ns)
            };
            self.pending_calls.insert(call);
        }
    }

    pub(super) fn on_append_entries(
        &mut self,
        ctx: &mut Context,
        message: &Message,
    ) -> HandlerResult {
        let request: AppendEntries<'_> = message.parse_body()?;
        let (term, mut index) = (self.log.term(), request.prev_log_index);
        let is_current = self.accept_leader_term(ctx, request.term);
        // A snapshot covers only committed entries, which every later leader has.
        let matches = index <= self.log.snapshot_index()
            || self.log.term_at(index) == Some(request.prev_log_term);
        let skips_term = self.bugs.has(Bug::SkipPrevLogTerm) && index <= self.log.last_index();
        let success = is_current && (matches || skips_term);
        if success {
            if !matches {
                log_bug(ctx, self.bugs);
            }
            index = self.put_entries(ctx, index, request.entries.into_owned());
            // Entries after `index` may be left over from another leader.
            self.commit_index = self.commit_index.max(request.leader_commit.min(index));
        } else {
            index = self.log.index_before_conflict(index);
        }
        let reply = AppendEntriesResponse {
            term,
            success,
            index,
        };
        ctx.reply(message, "append_entries_res", reply);
        if is_current {
            self.follow_leader(ctx, request.leader_id);
            self.apply_committed(ctx);
        }
        Ok(())
    }

    /// Writes a leader's entries after `index`, and returns the index of the last one.
    fn put_entries(&mut self, ctx: &mut Context, mut index: usize, entries: Vec<Entry>) -> usize {
        let had_unwritten = self.log.has_unwritten();
        for entry in entries {
            index += 1;
            match self.bugs.has(Bug::AckBeforeWrite) {
                true => self.log.put_unwritten(index, entry),
                false => self.log.put(ctx, index, entry),
            }
        }
        if self.log.has_unwritten() {
            log_bug(ctx, self.bugs);
            if !had_unwritten {
                ctx.set_timer(WRITE_TIMER, self.variant.scale(WRITE_DELAY_NS));
            }
        }
        index
    }

    /// Returns whether to accept a request from the leader of `term`.
    pub(super) fn accept_leader_term(&self, ctx: &mut Context, term: u64) -> bool {
        if term != self.log.term() && self.bugs.has(Bug::AcceptStaleLeader) {
            log_bug(ctx, self.bugs);
            return true;
        }
        term == self.log.term()
    }

    pub(super) fn follow_leader(&mut self, ctx: &mut Context, leader: String) {
        self.election_attempts = 0;
        self.reset_election_timer(ctx);
        if !matches!(&self.role, Role::Follower(Some(known)) if *known == leader) {
            self.set_role(ctx, Role::Follower(Some(leader)));
            self.forward_all(ctx);
        }
    }

    pub(super) fn on_append_entries_response(&mut self, ctx: &mut Context, reply: &Message) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(follower) = leader.followers.get_mut(&*reply.src)
            && let Some(read_seq) = follower.in_flight_read_seq.take()
            && let Ok(AppendEntriesResponse { success, index, .. }) = reply.parse_body()
        {
            (follower.confirmed_read_seq, follower.prev_index) = (read_seq, index);
            if success {
                follower.match_index = index;
                follower.batch_size_log2 =
                    MAX_BATCH_ENTRIES.ilog2().min(follower.batch_size_log2 + 1);
            } else {
                follower.batch_size_log2 = 0;
            }
            self.advance(ctx);
        }
    }

    /// Advances the commit index, applies committed entries, serves reads and replicates. Does
    /// nothing unless this node is the leader.
    pub(super) fn advance(&mut self, ctx: &mut Context) {
        let Role::Leader(leader) = &self.role else {
            return;
        };
        let committable = |quorum: usize, allows_old_term: bool| {
            let own = self.log.last_index();
            let index = leader.quorum_value(&self.log, quorum, own, |it| it.match_index);
            match allows_old_term || self.log.term_at(index) == Some(self.log.term()) {
                true => self.commit_index.max(index),
                false => self.commit_index,
            }
        };
        let correct = committable(self.log.majority(), false);
        self.commit_index = match self.bugs.0 {
            Some(Bug::QuorumOffByOne) => committable(self.log.majority() - 1, false),
            Some(Bug::CommitPreviousTerm) => committable(self.log.majority(), true),
            _ => correct,
        };
        if self.commit_index != correct {
            log_bug(ctx, self.bugs);
        }
        self.apply_committed(ctx);
        self.serve_reads(ctx);
        self.step_down_if_removed(ctx);
        self.change_membership(ctx);
        self.continue_transfer(ctx);
        self.replicate(ctx, false);
    }

    /// Returns whether an entry of the current term is committed. Until then, a new leader's commit
    /// index may be behind that of its predecessor.
    pub(super) fn has_committed_in_term(&self) -> bool {
        self.log.term_at(self.commit_index) == Some(self.log.term())
    }
}
