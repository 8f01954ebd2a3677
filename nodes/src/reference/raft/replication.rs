//! Log replication: `append_entries`, and commitment.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

use super::log::{Entry, Op, OpId};
use super::{ELECTION, HEARTBEAT, HEARTBEAT_NS, Raft, Role, majority};
use crate::state_machine::StateMachine;
use crate::zoo::Flaw;
use crate::{Context, Handled, Message};

/// Maximum number of entries in a message.
const MAX_BATCH: usize = 256;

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
struct Appended {
    term: u64,
    success: bool,
    /// The last index that matches; after a refusal, the one to try next.
    index: usize,
}

/// The state of a leader.
#[derive(Default)]
pub(super) struct Leader {
    followers: BTreeMap<String, Follower>,
    /// The commands that it has appended and not yet applied; a retry is not appended again.
    pub(super) proposed: BTreeSet<OpId>,
    /// The number of reads so far.
    pub(super) round: u64,
    /// Reads that wait for a majority, each with its number.
    pub(super) reads: VecDeque<(u64, Op)>,
}

/// What a leader knows of a follower. One call at a time is open; what waits is sent as a batch.
#[derive(Default)]
struct Follower {
    /// The `prev_log_index` of the next call.
    prev_index: usize,
    match_index: usize,
    /// The batch has up to 2 to this power entries: one while the call may well be refused.
    successes: u32,
    /// The leader's round when the open call was made.
    asked_round: Option<u64>,
    /// That of the last call that was answered.
    confirmed_round: u64,
}

impl Leader {
    /// The greatest value that `count` nodes have reached, of which the leader is one.
    fn reached<T: Ord + Copy>(&self, count: usize, own: T, of: fn(&Follower) -> T) -> T {
        let mut all: Vec<T> = self.followers.values().map(of).chain([own]).collect();
        all.sort_unstable();
        all[all.len() - count.max(1)]
    }

    /// The last read after whose arrival a majority has still followed this leader.
    pub(super) fn confirmed_round(&self, majority: usize) -> u64 {
        self.reached(majority, self.round, |follower| follower.confirmed_round)
    }
}

impl<M: StateMachine> Raft<M> {
    /// Begins to lead, with an empty entry whose commitment commits all earlier ones.
    pub(super) fn lead(&mut self, ctx: &mut Context) {
        let follower = || Follower {
            prev_index: self.log.last_index(),
            ..Follower::default()
        };
        let leader = Leader {
            followers: ctx.peers().map(|id| (id.to_owned(), follower())).collect(),
            ..Leader::default()
        };
        self.assume(ctx, Role::Leader(leader));
        self.candidacies = 0;
        ctx.cancel_timer(ELECTION);
        self.append(ctx, None);
        self.heartbeat(ctx);
        self.forward_all(ctx);
    }

    pub(super) fn append(&mut self, ctx: &mut Context, op: Option<Op>) {
        let term = self.log.term();
        self.log
            .put(ctx, self.log.last_index() + 1, Entry { term, op });
        self.advance(ctx);
    }

    pub(super) fn heartbeat(&mut self, ctx: &mut Context) {
        if matches!(&self.role, Role::Leader(leader) if !leader.followers.is_empty()) {
            self.replicate(ctx, true);
            ctx.set_timer(HEARTBEAT, HEARTBEAT_NS);
        }
    }

    /// Calls the followers without an open call: all, or those for which entries or reads wait.
    fn replicate(&mut self, ctx: &mut Context, is_heartbeat: bool) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        for (id, follower) in &mut leader.followers {
            let entries = self.log.after(follower.prev_index);
            let has_news = !entries.is_empty() || follower.confirmed_round < leader.round;
            if follower.asked_round.is_some() || !(has_news || is_heartbeat) {
                continue;
            }
            let request = AppendEntries {
                term: self.log.term(),
                leader_id: ctx.node_id().to_owned(),
                prev_log_index: follower.prev_index,
                prev_log_term: self.log.term_at(follower.prev_index).unwrap_or(0),
                entries: entries[..entries.len().min(1 << follower.successes)].into(),
                leader_commit: self.commit_index,
            };
            follower.asked_round = Some(leader.round);
            let call = ctx.call(id, "append_entries", request, HEARTBEAT_NS);
            self.calls.insert(call);
        }
    }

    pub(super) fn on_append_entries(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        let request: AppendEntries<'_> = message.body()?;
        let (term, mut index) = (self.log.term(), request.prev_log_index);
        let is_current = request.term == term || self.flaws.has(Flaw::AcceptsStaleLeader);
        let matches = self.log.term_at(index).is_some_and(|own| {
            own == request.prev_log_term || self.flaws.has(Flaw::SkipsPrevLogTerm)
        });
        let success = is_current && matches;
        if success {
            for entry in request.entries.into_owned() {
                index += 1;
                self.log.put(ctx, index, entry);
            }
            // Entries after `index` may be those of another leader.
            self.commit_index = self.commit_index.max(request.leader_commit.min(index));
        } else {
            index = self.log.before_conflict(index);
        }
        let reply = Appended {
            term,
            success,
            index,
        };
        ctx.reply(message, "append_entries_res", reply);
        if is_current {
            self.follow(ctx, request.leader_id);
            self.apply(ctx);
        }
        Ok(())
    }

    fn follow(&mut self, ctx: &mut Context, leader: String) {
        self.candidacies = 0;
        self.await_leader(ctx);
        if !matches!(&self.role, Role::Follower(Some(known)) if *known == leader) {
            self.assume(ctx, Role::Follower(Some(leader)));
            self.forward_all(ctx);
        }
    }

    pub(super) fn on_appended(&mut self, ctx: &mut Context, reply: &Message) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(follower) = leader.followers.get_mut(&*reply.src)
            && let Some(round) = follower.asked_round.take()
            && let Ok(Appended { success, index, .. }) = reply.body()
        {
            (follower.confirmed_round, follower.prev_index) = (round, index);
            if success {
                follower.match_index = index;
                follower.successes = MAX_BATCH.ilog2().min(follower.successes + 1);
            } else {
                follower.successes = 0;
            }
            self.advance(ctx);
        }
    }

    /// Does all that a leader can do now: commits, applies, answers reads, and replicates.
    pub(super) fn advance(&mut self, ctx: &mut Context) {
        let Role::Leader(leader) = &self.role else {
            return;
        };
        let quorum = majority(ctx) - usize::from(self.flaws.has(Flaw::QuorumOffByOne));
        let index = leader.reached(quorum, self.log.last_index(), |one| one.match_index);
        let is_own = self.log.term_at(index) == Some(self.log.term());
        if is_own || self.flaws.has(Flaw::CommitsPreviousTerm) {
            self.commit_index = self.commit_index.max(index);
        }
        self.apply(ctx);
        self.answer_reads(ctx);
        self.replicate(ctx, false);
    }
}
