//! A state machine replicated with Raft. It is linearizable, and available while a majority of the
//! nodes can communicate.
//!
//! See Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm*, 2014. Reads
//! follow section 6.4 of Ongaro's thesis (read index). Snapshots and membership changes are not
//! implemented.
//!
//! - `log`: the persistent state.
//! - `election`, `replication`: the `request_vote` and `append_entries` RPCs.
//! - `clients`: request forwarding, exactly-once execution and reads.

mod clients;
mod election;
mod log;
mod replication;

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::state_machine::{Response, StateMachine};
use clients::ClientRequests;
use log::{Log, OpId};
use replication::Leader;

/// The timer that starts an election if no leader has been heard from.
const ELECTION_TIMER: &str = "election";
/// The timer that triggers the leader's heartbeats.
const HEARTBEAT_TIMER: &str = "heartbeat";
/// The timer that retries forwarded commands.
const FORWARD_TIMER: &str = "forward";

/// The interval between heartbeats, and between retries of `append_entries`.
const HEARTBEAT_INTERVAL_NS: u64 = 50_000_000;

enum Role {
    /// A follower, with the ID of the current term's leader if it is known.
    Follower(Option<String>),
    /// A candidate, with the peers that have voted for it.
    Candidate(BTreeSet<String>),
    Leader(Leader),
}

/// A Raft node that replicates the state machine `M`.
pub(super) struct Raft<M> {
    bugs: InjectedBug,
    log: Log,
    role: Role,
    /// The IDs of the in-flight RPCs that were sent in the current role.
    pending_calls: BTreeSet<u64>,
    /// The number of elections this node has started since it last knew a leader.
    election_attempts: u64,
    commit_index: usize,
    applied_index: usize,
    machine: M,
    /// The responses to all applied commands, used to deduplicate retries.
    responses: BTreeMap<OpId, Response>,
    requests: ClientRequests,
}

impl<M: StateMachine> Raft<M> {
    pub(super) fn new(bugs: InjectedBug, machine: M) -> Self {
        Self {
            bugs,
            log: Log::default(),
            role: Role::Follower(None),
            pending_calls: BTreeSet::new(),
            election_attempts: 0,
            commit_index: 0,
            applied_index: 0,
            machine,
            responses: BTreeMap::new(),
            requests: ClientRequests::default(),
        }
    }

    /// Switches to `role` and cancels all in-flight RPCs, so any later reply belongs to the current
    /// term.
    fn set_role(&mut self, ctx: &mut Context, role: Role) {
        for call in std::mem::take(&mut self.pending_calls) {
            ctx.cancel_call(call);
        }
        if let Role::Leader(_) = std::mem::replace(&mut self.role, role) {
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
            if !(self.bugs.has(Bug::KeepsLeading) && matches!(self.role, Role::Leader(_))) {
                self.set_role(ctx, Role::Follower(None));
            }
        }
    }
}

/// Returns the size of the smallest majority of the cluster.
fn majority(ctx: &Context) -> usize {
    let node_count = ctx.peers().count() + 1;
    node_count / 2 + 1
}

impl<M: StateMachine> Node for Raft<M> {
    fn recover(&mut self, record: &str) {
        self.log.recover(record, self.bugs);
    }

    fn on_start(&mut self, ctx: &mut Context) {
        match majority(ctx) {
            1 => self.start_election(ctx),
            _ => self.reset_election_timer(ctx),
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
            _ => self.on_forward_timeout(ctx),
        }
    }
}
