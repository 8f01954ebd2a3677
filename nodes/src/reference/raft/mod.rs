//! A state machine replicated with Raft. It is linearizable, and available while a majority of the
//! nodes can communicate.
//!
//! See Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm*, 2014, and
//! Ongaro's thesis, *Consensus: Bridging Theory and Practice*, 2014. Reads follow section 6.4 of
//! the thesis (read index).
//!
//! - `log`: the persistent state.
//! - `election`, `replication`: the `request_vote` and `append_entries` RPCs.
//! - `clients`, `sessions`: request forwarding, exactly-once execution and reads.
//! - `snapshot`, `membership`, `transfer`: log compaction, membership changes and leadership
//!   transfer. Only the full [`Variant`] uses them, when `maintenance` schedules them.

mod clients;
mod election;
mod log;
mod maintenance;
mod membership;
mod replication;
mod sessions;
mod snapshot;
mod transfer;

use std::collections::BTreeSet;

use serde::Deserialize;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::state_machine::Kv;
use clients::ClientRequests;
use log::Log;
use maintenance::Features;
use replication::Leader;
use sessions::Sessions;

/// The timer that starts an election if no leader has been heard from.
const ELECTION_TIMER: &str = "election";
/// The timer that triggers the leader's heartbeats.
const HEARTBEAT_TIMER: &str = "heartbeat";
/// The timer that retries forwarded commands.
const FORWARD_TIMER: &str = "forward";
/// The timer that starts membership changes and leadership transfers.
const MAINTENANCE_TIMER: &str = "maintenance";
/// The timer that aborts a leadership transfer.
const TRANSFER_TIMER: &str = "transfer";
/// The timer that writes buffered entries. Used only by `Bug::AckBeforeWrite`.
const WRITE_TIMER: &str = "write";

/// The interval between heartbeats, and between retries of `append_entries`.
const HEARTBEAT_INTERVAL_NS: u64 = 50_000_000;

/// The timing and feature set of a Raft node.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Variant {
    /// Whether all timers are ten times as long.
    pub(super) is_slow: bool,
    /// Whether the node takes snapshots, changes the membership and transfers leadership.
    pub(super) is_full: bool,
}

impl Variant {
    /// Converts a duration of the fast variant to this variant.
    fn scale(self, duration_ns: u64) -> u64 {
        let factor = if self.is_slow { 10 } else { 1 };
        duration_ns * factor
    }
}

/// The response to `append_entries` or `install_snapshot`.
#[derive(serde::Serialize, serde::Deserialize)]
struct AppendEntriesResponse {
    term: u64,
    success: bool,
    /// On success, the last matching index. On failure, the `prev_log_index` to try next.
    index: usize,
}

enum Role {
    /// A follower, with the ID of the current term's leader if it is known.
    Follower(Option<String>),
    /// A candidate, with the peers that have voted for it.
    Candidate(BTreeSet<String>),
    Leader(Leader),
}

/// A Raft node that replicates a key-value store.
pub(super) struct Raft {
    bugs: InjectedBug,
    variant: Variant,
    features: Features,
    log: Log,
    role: Role,
    /// The IDs of the in-flight RPCs that were sent in the current role.
    pending_calls: BTreeSet<u64>,
    /// The number of elections this node has started since it last knew a leader.
    election_attempts: u64,
    commit_index: usize,
    applied_index: usize,
    machine: Kv,
    sessions: Sessions,
    requests: ClientRequests,
}

impl Raft {
    pub(super) fn new(bugs: InjectedBug, mut variant: Variant) -> Self {
        let bug_needs_full_variant = matches!(
            bugs.0,
            Some(
                Bug::StuckTransfer
                    | Bug::CompactPastSnapshot
                    | Bug::NonvoterCanLead
                    | Bug::TwoChangesInFlight
                    | Bug::ChangeBeforeNoop
            )
        );
        if bug_needs_full_variant {
            variant.is_full = true;
        }

        Self {
            bugs,
            variant,
            features: Features::default(),
            log: Log::default(),
            role: Role::Follower(None),
            pending_calls: BTreeSet::new(),
            election_attempts: 0,
            commit_index: 0,
            applied_index: 0,
            machine: Kv::new(bugs),
            sessions: Sessions::default(),
            requests: ClientRequests::default(),
        }
    }

    /// Returns whether this node considers itself the leader.
    fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Switches to `role` and cancels all in-flight RPCs, so any later reply belongs to the current
    /// term.
    fn set_role(&mut self, ctx: &mut Context, role: Role) {
        for call in std::mem::take(&mut self.pending_calls) {
            ctx.cancel_call(call);
        }

        // A leader has no election timer, so it needs one when it steps down.
        let was_leader = self.is_leader();
        self.role = role;
        if was_leader {
            self.reset_election_timer(ctx);
        }
    }

    /// Adopts the term of `message` and steps down to follower if that term is newer.
    fn observe_term(&mut self, ctx: &mut Context, message: &Message) {
        #[derive(Deserialize)]
        struct Term {
            term: u64,
        }

        if let Ok(Term { term }) = message.parse_body()
            && term > self.log.term()
        {
            self.log.set_term(ctx, term, None);
            let keeps_leading = self.bugs.has(Bug::KeepLeading) && self.is_leader();
            if !keeps_leading {
                self.set_role(ctx, Role::Follower(None));
            }
        }
    }
}

/// Writes `bug: NAME` to stderr. Called whenever the injected bug makes the node act differently
/// from a correct one, so that tests can locate the cause of a failure.
fn log_bug(ctx: &mut Context, bugs: InjectedBug) {
    if let Some(bug) = bugs.0 {
        let name: &str = bug.into();
        ctx.log(&format!("bug: {name}"));
    }
}

impl Node for Raft {
    fn recover(&mut self, record: &str) {
        self.log.recover(record, self.bugs);
    }

    fn on_start(&mut self, ctx: &mut Context) {
        if self.log.is_recovery_incomplete() {
            log_bug(ctx, self.bugs);
        }

        let nodes = ctx.peers().chain([ctx.node_id()]);
        self.log.bootstrap(nodes.map(str::to_owned).collect());
        self.restore_snapshot();

        if self.variant.is_full {
            self.start_maintenance(ctx);
        }
        // With a single voter, there is no other leader to wait for.
        if self.log.majority() == 1 {
            self.start_election(ctx);
        } else {
            self.reset_election_timer(ctx);
        }
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        self.on_client_request(ctx, message)
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        self.observe_term(ctx, message);
        match &*message.kind {
            "request_vote" => self.on_request_vote(ctx, message)?,
            "append_entries" => self.on_append_entries(ctx, message)?,
            "install_snapshot" => self.on_install_snapshot(ctx, message)?,
            "timeout_now" => self.on_timeout_now(ctx, message)?,
            "forward" => self.propose(ctx, message.parse_body()?),
            "forward_res" => self.on_forward_response(ctx, message.parse_body()?),
            _ => {}
        }
        Ok(())
    }

    fn on_reply(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        self.pending_calls.remove(&call);
        self.observe_term(ctx, reply);
        match self.role {
            Role::Follower(_) => {}
            Role::Candidate(_) => self.on_request_vote_response(ctx, reply),
            Role::Leader(_) => self.on_append_entries_response(ctx, reply),
        }
    }

    fn on_timer(&mut self, ctx: &mut Context, name: &'static str) {
        match name {
            ELECTION_TIMER => self.start_election(ctx),
            HEARTBEAT_TIMER => self.send_heartbeats(ctx),
            MAINTENANCE_TIMER => self.on_maintenance_timer(ctx),
            TRANSFER_TIMER => self.on_transfer_timeout(ctx),
            WRITE_TIMER => self.log.flush(ctx),
            _ => self.on_forward_timeout(ctx),
        }
    }
}
