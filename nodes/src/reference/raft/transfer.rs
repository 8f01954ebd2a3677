//! Leadership transfer with `timeout_now` (section 3.10 of the thesis). The leader holds back
//! updates during a transfer. If it succeeds, the nodes that accepted them forward them again.

use rand::RngExt;
use serde::{Deserialize, Serialize};

use super::election::MIN_ELECTION_TIMEOUT_NS;
use super::{Raft, Role, TRANSFER_TIMER, log_bug};
use crate::bugs::Bug;
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::HandlerResult;

#[derive(Serialize, Deserialize)]
struct TimeoutNow {
    term: u64,
}

/// A leadership transfer in progress.
pub(super) enum Transfer {
    /// The leader waits until `target` has the whole log.
    CatchingUp { target: String },
    /// The leader has sent `timeout_now`, and waits for the target to take over.
    AwaitingElection,
    /// The transfer has timed out, but was not aborted. Used only by `Bug::StuckTransfer`.
    Stuck,
}

/// Asks `target` to start an election immediately.
pub(super) fn send_timeout_now(ctx: &mut Context, target: &str, term: u64) {
    ctx.send(target, "timeout_now", TimeoutNow { term });
}

impl Raft {
    /// Starts a transfer to a random voter, if this node is a leader that is not handing over.
    pub(super) fn start_transfer(&mut self, ctx: &mut Context) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let other_voters: Vec<&String> = self
            .log
            .voters()
            .iter()
            .filter(|voter| *voter != ctx.node_id())
            .collect();
        if leader.is_handing_over() || other_voters.is_empty() {
            return;
        }

        let choice = ctx.rng().random_range(0..other_voters.len());
        let target = other_voters[choice].clone();
        leader.transfer = Some(Transfer::CatchingUp { target });
        ctx.set_timer(TRANSFER_TIMER, self.variant.scale(MIN_ELECTION_TIMEOUT_NS));
        self.continue_transfer(ctx);
    }

    /// Sends `timeout_now` once the target has the whole log.
    pub(super) fn continue_transfer(&mut self, ctx: &mut Context) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(Transfer::CatchingUp { target }) = &leader.transfer
            && leader.is_caught_up(&self.log, target)
        {
            send_timeout_now(ctx, target, self.log.term());
            leader.transfer = Some(Transfer::AwaitingElection);
        }
    }

    /// Aborts a transfer whose target has not taken over, and proposes the held updates.
    pub(super) fn on_transfer_timeout(&mut self, ctx: &mut Context) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if leader.transfer.is_none() {
            return;
        }

        if self.bugs.has(Bug::StuckTransfer) {
            log_bug(ctx, self.bugs);
            leader.transfer = Some(Transfer::Stuck);
        } else {
            leader.transfer = None;
        }

        for op in std::mem::take(&mut leader.held) {
            self.propose(ctx, op);
        }
    }

    pub(super) fn on_timeout_now(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        let TimeoutNow { term } = message.parse_body()?;
        if term == self.log.term() && matches!(self.role, Role::Follower(_)) {
            self.start_election(ctx);
        }
        Ok(())
    }
}
