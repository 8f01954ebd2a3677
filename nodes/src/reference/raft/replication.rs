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

/// Maximum number of entries in a message. It must be a power of two.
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
    /// The reads that wait for a majority to confirm leadership, oldest first.
    reads: VecDeque<PendingRead>,
    /// The number of membership changes that wait for their turn.
    pub(super) queued_changes: u32,
    /// Whether the leader has appended its own removal.
    pub(super) is_leaving: bool,
    pub(super) transfer: Option<Transfer>,
    /// The updates that arrived while the leader was handing over to another node.
    pub(super) held: Vec<Op>,
}

/// A read that waits for a majority to confirm leadership.
pub(super) struct PendingRead {
    /// The leader's `read_seq` when the read arrived.
    pub(super) seq: u64,
    pub(super) op: Op,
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

impl Progress {
    /// Returns whether an RPC to this follower is waiting for its response.
    fn has_rpc_in_flight(&self) -> bool {
        self.in_flight_read_seq.is_some()
    }

    /// Returns the maximum number of entries in the next RPC.
    fn batch_limit(&self) -> usize {
        1 << self.batch_size_log2
    }
}

impl Leader {
    /// Returns the greatest value that at least `quorum` voters have reached.
    fn quorum_value<T: Ord + Copy>(
        &self,
        log: &Log,
        quorum: usize,
        leader_value: T,
        follower_value: fn(&Progress) -> T,
    ) -> T {
        let mut values = Vec::with_capacity(log.voters().len());
        for voter in log.voters() {
            match self.followers.get(voter) {
                Some(follower) => values.push(follower_value(follower)),
                None => values.push(leader_value),
            }
        }

        values.sort_unstable();
        // Only an injected bug asks for a quorum of 0.
        values[values.len() - quorum.max(1)]
    }

    /// Returns the highest log index that at least `quorum` voters have.
    fn replicated_index(&self, log: &Log, quorum: usize) -> usize {
        self.quorum_value(log, quorum, log.last_index(), |follower| {
            follower.match_index
        })
    }

    /// Returns whether the leader is transferring leadership or removing itself.
    pub(super) fn is_handing_over(&self) -> bool {
        self.transfer.is_some() || self.is_leaving
    }

    /// Queues a read with the next sequence number.
    pub(super) fn queue_read(&mut self, op: Op) {
        self.read_seq += 1;
        self.reads.push_back(PendingRead {
            seq: self.read_seq,
            op,
        });
    }

    /// Removes and returns the queued reads whose sequence number is at most `seq`.
    pub(super) fn take_reads_up_to(&mut self, seq: u64) -> Vec<PendingRead> {
        let count = self.reads.partition_point(|read| read.seq <= seq);
        self.reads.drain(..count).collect()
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
        self.followers
            .get(id)
            .is_some_and(|follower| follower.match_index == log.last_index())
    }

    /// Returns whether a new entry would be sent to at least one follower without delay.
    pub(super) fn can_send_next_entry(&self, log: &Log) -> bool {
        self.followers.values().any(|follower| {
            !follower.has_rpc_in_flight()
                && follower.prev_index >= log.snapshot_index()
                && log.entries_after(follower.prev_index).len() < follower.batch_limit()
        })
    }
}

impl Raft {
    /// Becomes the leader and appends a no-op entry. Committing that entry commits all earlier
    /// ones.
    pub(super) fn become_leader(&mut self, ctx: &mut Context) {
        let mut leader = Leader::default();
        for peer in ctx.peers() {
            let progress = Progress {
                prev_index: self.log.last_index(),
                ..Progress::default()
            };
            leader.followers.insert(peer.to_owned(), progress);
        }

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
        let entry = Entry {
            term: self.log.term(),
            op,
            voters: None,
        };
        self.log.put(ctx, self.log.last_index() + 1, entry);
        self.advance(ctx);
    }

    pub(super) fn send_heartbeats(&mut self, ctx: &mut Context) {
        if let Role::Leader(leader) = &self.role
            && !leader.followers.is_empty()
        {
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
            let needs_rpc = has_pending || is_heartbeat;
            if !needs_rpc || follower.has_rpc_in_flight() {
                continue;
            }

            follower.in_flight_read_seq = Some(leader.read_seq);
            let call = if follower.prev_index < self.log.snapshot_index() {
                let request = InstallSnapshot::new(ctx.node_id(), &self.log);
                ctx.call(id, "install_snapshot", request, retry_ns)
            } else {
                let entries = self.log.entries_after(follower.prev_index);
                let batch_size = entries.len().min(follower.batch_limit());
                let request = AppendEntries {
                    term: self.log.term(),
                    leader_id: ctx.node_id().to_owned(),
                    prev_log_index: follower.prev_index,
                    prev_log_term: self.log.term_at(follower.prev_index).unwrap_or(0),
                    entries: Cow::Borrowed(&entries[..batch_size]),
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
        let term = self.log.term();
        let prev_index = request.prev_log_index;

        let is_current_leader = self.accept_leader_term(ctx, request.term);
        // A snapshot covers only committed entries, which every later leader has.
        let log_matches = prev_index <= self.log.snapshot_index()
            || self.log.term_at(prev_index) == Some(request.prev_log_term);
        let skips_term_check =
            self.bugs.has(Bug::SkipPrevLogTerm) && prev_index <= self.log.last_index();
        let success = is_current_leader && (log_matches || skips_term_check);
        if success && !log_matches {
            log_bug(ctx, self.bugs);
        }

        let index = if success {
            let match_index = self.put_entries(ctx, prev_index, request.entries.into_owned());
            // Entries after `match_index` may be left over from another leader.
            let known_commit_index = request.leader_commit.min(match_index);
            self.commit_index = self.commit_index.max(known_commit_index);
            match_index
        } else {
            self.log.index_before_conflict(prev_index)
        };
        let reply = AppendEntriesResponse {
            term,
            success,
            index,
        };
        ctx.reply(message, "append_entries_res", reply);

        if is_current_leader {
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
            if self.bugs.has(Bug::AckBeforeWrite) {
                self.log.put_unwritten(index, entry);
            } else {
                self.log.put(ctx, index, entry);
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

        let is_following = matches!(&self.role, Role::Follower(Some(known)) if *known == leader);
        if !is_following {
            self.set_role(ctx, Role::Follower(Some(leader)));
            self.forward_all(ctx);
        }
    }

    pub(super) fn on_append_entries_response(&mut self, ctx: &mut Context, reply: &Message) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(follower) = leader.followers.get_mut(&*reply.src) else {
            return;
        };
        let Some(read_seq) = follower.in_flight_read_seq.take() else {
            return;
        };
        let Ok(AppendEntriesResponse { success, index, .. }) = reply.parse_body() else {
            return;
        };

        follower.confirmed_read_seq = read_seq;
        follower.prev_index = index;
        if success {
            follower.match_index = index;
            if follower.batch_limit() < MAX_BATCH_ENTRIES {
                follower.batch_size_log2 += 1;
            }
        } else {
            follower.batch_size_log2 = 0;
        }

        self.advance(ctx);
    }

    /// Advances the commit index, applies committed entries, serves reads and replicates. Does
    /// nothing unless this node is the leader.
    pub(super) fn advance(&mut self, ctx: &mut Context) {
        let Role::Leader(leader) = &self.role else {
            return;
        };

        let majority = self.log.majority();
        let majority_index = leader.replicated_index(&self.log, majority);
        let correct_index = self.next_commit_index(majority_index);
        self.commit_index = match self.bugs.0 {
            Some(Bug::QuorumOffByOne) => {
                let minority_index = leader.replicated_index(&self.log, majority - 1);
                self.next_commit_index(minority_index)
            }
            Some(Bug::CommitPreviousTerm) => self.commit_index.max(majority_index),
            _ => correct_index,
        };
        if self.commit_index != correct_index {
            log_bug(ctx, self.bugs);
        }

        self.apply_committed(ctx);
        self.serve_reads(ctx);
        self.step_down_if_removed(ctx);
        self.change_membership(ctx);
        self.continue_transfer(ctx);
        self.replicate(ctx, false);
    }

    /// Returns the commit index once a quorum has the log up to `replicated_index`. Only entries of
    /// the current term are committed by counting replicas (section 5.4.2 of the paper).
    fn next_commit_index(&self, replicated_index: usize) -> usize {
        if self.log.term_at(replicated_index) == Some(self.log.term()) {
            self.commit_index.max(replicated_index)
        } else {
            self.commit_index
        }
    }

    /// Returns whether an entry of the current term is committed. Until then, a new leader's commit
    /// index may be behind that of its predecessor.
    pub(super) fn has_committed_in_term(&self) -> bool {
        self.log.term_at(self.commit_index) == Some(self.log.term())
    }
}
