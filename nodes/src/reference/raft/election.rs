//! Leader election: `request_vote`.

use std::collections::BTreeSet;

use rand::RngExt;
use serde::{Deserialize, Serialize};

use super::{ELECTION, HEARTBEAT_NS, Raft, Role, majority};
use crate::state_machine::StateMachine;
use crate::zoo::Flaw;
use crate::{Context, Handled, Message};

/// The least election timeout; it is drawn from up to twice as much.
const TIMEOUT_NS: u64 = 150_000_000;
/// Maximum factor by which failed elections lengthen it, for networks with long round trips.
const MAX_BACKOFF: u64 = 4;

#[derive(Serialize, Deserialize)]
struct RequestVote {
    term: u64,
    candidate_id: String,
    last_log_index: usize,
    last_log_term: u64,
}

#[derive(Serialize, Deserialize)]
struct Vote {
    term: u64,
    vote_granted: bool,
}

impl<M: StateMachine> Raft<M> {
    /// Restarts the election timer.
    pub(super) fn await_leader(&mut self, ctx: &mut Context) {
        let timeout_ns = ctx.rng().random_range(TIMEOUT_NS..2 * TIMEOUT_NS);
        let backoff = self.candidacies.clamp(1, MAX_BACKOFF);
        ctx.set_timer(ELECTION, timeout_ns * backoff);
    }

    /// Stands for the next term.
    pub(super) fn stand(&mut self, ctx: &mut Context) {
        let request = RequestVote {
            term: self.log.term() + 1,
            candidate_id: ctx.node_id().to_owned(),
            last_log_index: self.log.last_index(),
            last_log_term: self.log.last_term(),
        };
        let vote = Some(request.candidate_id.clone());
        self.log.set_term(ctx, request.term, vote);
        self.assume(ctx, Role::Candidate(BTreeSet::new()));
        self.candidacies += 1;
        self.await_leader(ctx);
        for peer in ctx.peers().map(str::to_owned).collect::<Vec<_>>() {
            let call = ctx.call(&peer, "request_vote", &request, 2 * HEARTBEAT_NS);
            self.calls.insert(call);
        }
        self.count_votes(ctx);
    }

    pub(super) fn on_request_vote(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        let request: RequestVote = message.body()?;
        let (term, candidate) = (self.log.term(), request.candidate_id);
        let is_free = self.log.vote().is_none_or(|vote| vote == candidate);
        let is_up_to_date = (request.last_log_term, request.last_log_index)
            >= (self.log.last_term(), self.log.last_index());
        let vote_granted = request.term == term
            && (is_free || self.flaws.has(Flaw::VotesTwice))
            && (is_up_to_date || self.flaws.has(Flaw::VoteIgnoresLog));
        if vote_granted {
            self.log.set_term(ctx, term, Some(candidate));
            self.await_leader(ctx);
        }
        ctx.reply(message, "request_vote_res", Vote { term, vote_granted });
        Ok(())
    }

    pub(super) fn on_vote(&mut self, ctx: &mut Context, reply: &Message) {
        if let Role::Candidate(voters) = &mut self.role
            && reply.body().is_ok_and(|vote: Vote| vote.vote_granted)
        {
            voters.insert(reply.src.to_string());
            self.count_votes(ctx);
        }
    }

    fn count_votes(&mut self, ctx: &mut Context) {
        let quorum = majority(ctx) - usize::from(self.flaws.has(Flaw::WinsWithMinority));
        if matches!(&self.role, Role::Candidate(voters) if voters.len() + 1 >= quorum) {
            self.lead(ctx);
        }
    }
}
