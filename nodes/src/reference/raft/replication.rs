//! Log replication with `append_entries`, and advancing the commit index.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

use super::log::{Entry, Op, OpId};
use super::{ELECTION_TIMER, HEARTBEAT_INTERVAL_NS, HEARTBEAT_TIMER, Raft, Role, majority};
use crate::bugs::Bug;
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::HandlerResult;
use crate::state_machine::StateMachine;

/// Maximum number of entries in a message.
const MAX_BATCH_ENTRIES: usize = 256;

#[derive(Serialize, Deserialize)]
struct AppendEntries<'a> {
    term: u64,
    leader_id: String,
    prev_log_index: usize,
    prev_log_term: u64,
    entries: Cow<'a, [Entry]>,
    leader_commit: usize,
}

#[derive(Serialize, Deserialize)]
struct AppendEntriesResponse {
    term: u64,
    success: bool,
    /// On success, the last matching index. On failure, the `prev_log_index` to try next.
    index: usize,
}

/// The state of a leader.
#[derive(Default)]
pub(super) struct Leader {
    followers: BTreeMap<String, Progress>,
    /// The commands that were appended but not yet applied, so that a retry is not appended again.
    pub(super) proposed: BTreeSet<OpId>,
    /// The sequence number of the most recent read request. Each read increments it.
    pub(super) read_seq: u64,
    /// The reads that wait for a majority to confirm leadership, each with its sequence number.
    pub(super) reads: VecDeque<(u64, Op)>,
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
    /// Returns the greatest value that at least `count` nodes have reached. `value` gives the value
    /// of a follower, and `own` is that of the leader.
    fn quorum_value<T: Ord + Copy>(&self, count: usize, own: T, value: fn(&Progress) -> T) -> T {
        let mut all: Vec<T> = self.followers.values().map(value).chain([own]).collect();
        all.sort_unstable();
        all[all.len() - count.max(1)]
    }

    /// Returns the highest read sequence number for which a majority has confirmed this leader. A
    /// follower confirms a read by responding to an RPC that was sent after the read arrived.
    pub(super) fn confirmed_read_seq(&self, majority: usize) -> u64 {
        self.quorum_value(majority, self.read_seq, |follower| {
            follower.confirmed_read_seq
        })
    }
}

impl<M: StateMachine> Raft<M> {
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
        self.send_heartbeats(ctx);
        self.forward_all(ctx);
    }

    /// Appends `op` to the leader's log and starts to replicate it. `None` appends a no-op entry.
    pub(super) fn append(&mut self, ctx: &mut Context, op: Option<Op>) {
        let term = self.log.term();
        self.log
            .put(ctx, self.log.last_index() + 1, Entry { term, op });
        self.advance(ctx);
    }

    pub(super) fn send_heartbeats(&mut self, ctx: &mut Context) {
        if matches!(&self.role, Role::Leader(leader) if !leader.followers.is_empty()) {
            self.replicate(ctx, true);
            ctx.set_timer(HEARTBEAT_TIMER, HEARTBEAT_INTERVAL_NS);
        }
    }

    /// Sends `append_entries` to followers that have no RPC in flight. Unless `is_heartbeat` is
    /// set, skips followers with no pending entries or reads.
    fn replicate(&mut self, ctx: &mut Context, is_heartbeat: bool) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        for (id, follower) in &mut leader.followers {
            let entries = self.log.entries_after(follower.prev_index);
            let has_pending = !entries.is_empty() || follower.confirmed_read_seq < leader.read_seq;
            if follower.in_flight_read_seq.is_some() || !(has_pending || is_heartbeat) {
                continue;
            }
            let request = AppendEntries {
                term: self.log.term(),
                leader_id: ctx.node_id().to_owned(),
                prev_log_index: follower.prev_index,
                prev_log_term: self.log.term_at(follower.prev_index).unwrap_or(0),
                entries: entries[..entries.len().min(1 << follower.batch_size_log2)].into(),
                leader_commit: self.commit_index,
            };
            follower.in_flight_read_seq = Some(leader.read_seq);
            let call = ctx.call(id, "append_entries", request, HEARTBEAT_INTERVAL_NS);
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
        let is_current = request.term == term || self.bugs.has(Bug::AcceptsStaleLeader);
        let matches = self.log.term_at(index).is_some_and(|own| {
            own == request.prev_log_term || self.bugs.has(Bug::SkipsPrevLogTerm)
        });
        let success = is_current && matches;
        if success {
            for entry in request.entries.into_owned() {
                index += 1;
                self.log.put(ctx, index, entry);
            }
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

    fn follow_leader(&mut self, ctx: &mut Context, leader: String) {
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
        let quorum = majority(ctx) - usize::from(self.bugs.has(Bug::QuorumOffByOne));
        let index = leader.quorum_value(quorum, self.log.last_index(), |progress| {
            progress.match_index
        });
        let is_current_term = self.log.term_at(index) == Some(self.log.term());
        if is_current_term || self.bugs.has(Bug::CommitsPreviousTerm) {
            self.commit_index = self.commit_index.max(index);
        }
        self.apply_committed(ctx);
        self.serve_reads(ctx);
        self.replicate(ctx, false);
    }
}
