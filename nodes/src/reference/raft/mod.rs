//! A state machine replicated by Raft: linearizable, and available while a majority is.
//!
//! Ongaro and Ousterhout, *In search of an understandable consensus algorithm*, 2014; reads are
//! those of section 6.4 of Ongaro's thesis. There are no snapshots and no changes of membership.
//!
//! - `log`: what survives a crash.
//! - `election`, `replication`: the two calls of Raft.
//! - `clients`: forwarding, execution exactly once, and reads.

mod clients;
mod election;
mod log;
mod replication;

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::state_machine::{Response, StateMachine};
use crate::zoo::{Flaw, Flaws};
use crate::{Context, Handled, Message, Node};
use clients::Requests;
use log::{Log, OpId};
use replication::Leader;

/// The timer of a node that has not heard from a leader.
const ELECTION: &str = "election";
/// The timer of a leader's heartbeats.
const HEARTBEAT: &str = "heartbeat";
/// The timer of commands that are forwarded again.
const FORWARD: &str = "forward";

/// Time between heartbeats, and until a call is repeated.
const HEARTBEAT_NS: u64 = 50_000_000;

enum Role {
    /// With its leader, if it has heard from one in this term.
    Follower(Option<String>),
    /// With the other nodes that have voted for it.
    Candidate(BTreeSet<String>),
    Leader(Leader),
}

/// See the module.
pub(super) struct Raft<M> {
    flaws: Flaws,
    log: Log,
    role: Role,
    /// The open calls of the present role.
    calls: BTreeSet<u64>,
    /// The number of its candidacies since it last knew a leader.
    candidacies: u64,
    commit_index: usize,
    applied_index: usize,
    machine: M,
    /// The results of all applied commands.
    responses: BTreeMap<OpId, Response>,
    requests: Requests,
}

impl<M: StateMachine> Raft<M> {
    pub(super) fn new(flaws: Flaws, machine: M) -> Self {
        Self {
            flaws,
            log: Log::default(),
            role: Role::Follower(None),
            calls: BTreeSet::new(),
            candidacies: 0,
            commit_index: 0,
            applied_index: 0,
            machine,
            responses: BTreeMap::new(),
            requests: Requests::default(),
        }
    }

    /// Changes the role. Replies to earlier calls are ignored from now on, so a reply always
    /// belongs to the present term.
    fn assume(&mut self, ctx: &mut Context, role: Role) {
        for call in std::mem::take(&mut self.calls) {
            ctx.cancel_call(call);
        }
        if let Role::Leader(_) = std::mem::replace(&mut self.role, role) {
            self.await_leader(ctx);
        }
    }

    /// Follows into the term of a message, if that is newer.
    fn observe_term(&mut self, ctx: &mut Context, message: &Message) {
        #[derive(Deserialize)]
        struct Term {
            term: u64,
        }
        if let Ok(Term { term }) = message.body()
            && term > self.log.term()
        {
            self.log.set_term(ctx, term, None);
            if !(self.flaws.has(Flaw::KeepsLeading) && matches!(self.role, Role::Leader(_))) {
                self.assume(ctx, Role::Follower(None));
            }
        }
    }
}

/// The least number of nodes that are more than half of all.
fn majority(ctx: &Context) -> usize {
    let node_count = ctx.peers().count() + 1;
    node_count / 2 + 1
}

impl<M: StateMachine> Node for Raft<M> {
    fn recover(&mut self, record: &str) {
        self.log.recover(record, self.flaws);
    }

    fn start(&mut self, ctx: &mut Context) {
        match majority(ctx) {
            1 => self.stand(ctx),
            _ => self.await_leader(ctx),
        }
    }

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        self.on_request(ctx, message)
    }

    fn peer(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        self.observe_term(ctx, message);
        match &*message.kind {
            "request_vote" => self.on_request_vote(ctx, message)?,
            "append_entries" => self.on_append_entries(ctx, message)?,
            "forward" => self.propose(ctx, message.body()?),
            "forward_res" => self.on_result(ctx, message.body()?),
            _ => {}
        }
        Ok(())
    }

    fn answered(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        self.calls.remove(&call);
        self.observe_term(ctx, reply);
        match self.role {
            Role::Follower(_) => {}
            Role::Candidate(_) => self.on_vote(ctx, reply),
            Role::Leader(_) => self.on_appended(ctx, reply),
        }
    }

    fn timer(&mut self, ctx: &mut Context, name: &'static str) {
        match name {
            ELECTION => self.stand(ctx),
            HEARTBEAT => self.heartbeat(ctx),
            _ => self.forward_again(ctx),
        }
    }
}
