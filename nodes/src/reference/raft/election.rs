//! Leader election: `request_vote`.

use std::collections::BTreeSet;

use rand::RngExt;
use serde::{Deserialize, Serialize};

use super::{ELECTION_TIMER, HEARTBEAT_INTERVAL_NS, Raft, Role, log_bug};
use crate::bugs::Bug;
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::HandlerResult;

/// The minimum election timeout. The actual timeout is sampled uniformly between this and twice
/// this value.
pub(super) const MIN_ELECTION_TIMEOUT_NS: u64 = 150_000_000;
/// The maximum factor by which failed elections extend the election timeout. The backoff lets
/// elections succeed on networks with high latency.
const MAX_BACKOFF: u64 = 4;

#[derive(Serialize, Deserialize)]
struct RequestVote {
    term: u64,
    candidate_id: String,
    last_log_index: usize,
    last_log_term: u64,
}

#[derive(Serialize, Deserialize)]
struct RequestVoteResponse {
    term: u64,
    vote_granted: bool,
}

impl Raft {
    /// Restarts the election timer.
    pub(super) fn reset_election_timer(&mut self, ctx: &mut Context) {
        let timeout_ns = ctx
            .rng()
            .random_range(MIN_ELECTION_TIMEOUT_NS..2 * MIN_ELECTION_TIMEOUT_NS);
        let backoff = self.election_attempts.clamp(1, MAX_BACKOFF);
        ctx.set_timer(ELECTION_TIMER, self.variant.scale(timeout_ns * backoff));
    }

    /// Becomes a candidate for the next term and requests votes from all peers. A learner does
    /// nothing.
    pub(super) fn start_election(&mut self, ctx: &mut Context) {
        if !self.log.voters().contains(ctx.node_id()) {
            if !self.bugs.has(Bug::NonvoterCanLead) {
                return;
            }
            log_bug(ctx, self.bugs);
        }

        let request = RequestVote {
            term: self.log.term() + 1,
            candidate_id: ctx.node_id().to_owned(),
            last_log_index: self.log.last_index(),
            last_log_term: self.log.last_term(),
        };
        let vote = Some(request.candidate_id.clone());
        self.log.set_term(ctx, request.term, vote);
        self.set_role(ctx, Role::Candidate(BTreeSet::new()));
        self.election_attempts += 1;
        self.reset_election_timer(ctx);

        let retry_ns = self.variant.scale(2 * HEARTBEAT_INTERVAL_NS);
        // Learners are asked too, although their votes do not count. This configuration may be
        // outdated, and the only node that can win would otherwise stay a term behind forever.
        let peers: Vec<String> = ctx.peers().map(str::to_owned).collect();
        for peer in peers {
            let call = ctx.call(&peer, "request_vote", &request, retry_ns);
            self.pending_calls.insert(call);
        }
        self.count_votes(ctx);
    }

    /// Votes regardless of this node's configuration, which may be older than the candidate's
    /// (section 4.1 of the thesis).
    pub(super) fn on_request_vote(
        &mut self,
        ctx: &mut Context,
        message: &Message,
    ) -> HandlerResult {
        let request: RequestVote = message.parse_body()?;
        let term = self.log.term();
        let candidate = request.candidate_id;

        let can_vote = self.log.voted_for().is_none_or(|vote| vote == candidate);
        // Logs are compared by their last term, and then by length (section 5.4.1 of the paper).
        let is_up_to_date = if request.last_log_term == self.log.last_term() {
            request.last_log_index >= self.log.last_index()
        } else {
            request.last_log_term > self.log.last_term()
        };
        let vote_granted = request.term == term
            && (can_vote || self.bugs.has(Bug::VoteTwice))
            && (is_up_to_date || self.bugs.has(Bug::VoteIgnoresLog));

        if vote_granted {
            if self.bugs.has(Bug::VoteBeforeSync) {
                ctx.syncs_after_sending = true;
            }
            if !can_vote || !is_up_to_date || ctx.syncs_after_sending {
                log_bug(ctx, self.bugs);
            }
            self.log.set_term(ctx, term, Some(candidate));
            self.reset_election_timer(ctx);
        }

        let response = RequestVoteResponse { term, vote_granted };
        ctx.reply(message, "request_vote_res", response);
        Ok(())
    }

    pub(super) fn on_request_vote_response(&mut self, ctx: &mut Context, reply: &Message) {
        if let Role::Candidate(voters) = &mut self.role
            && self.log.voters().contains(&*reply.src)
            && let Ok(response) = reply.parse_body::<RequestVoteResponse>()
            && response.vote_granted
        {
            voters.insert(reply.src.to_string());
            self.count_votes(ctx);
        }
    }

    fn count_votes(&mut self, ctx: &mut Context) {
        let Role::Candidate(voters) = &self.role else {
            return;
        };

        let mut quorum = self.log.majority();
        if self.bugs.has(Bug::WinWithMinority) {
            quorum -= 1;
        }

        // A candidate also votes for itself.
        let votes = voters.len() + 1;
        if votes >= quorum {
            self.become_leader(ctx);
        }
    }
}
