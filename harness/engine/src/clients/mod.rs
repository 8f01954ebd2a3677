//! Simulated clients. Each has at most one pending request, which it writes to the stdin of its
//! node or adapter, or sends to a server over HTTP.
//!
//! - `requests`: sends an operation, repeats it, and gives up on it.
//! - `responses`: interprets the response, and starts a lease.
//! - `field_encoding`: warns about the way in which a response is encoded.
//! - `http`: the differences of the HTTP transport.
//! - `referrals`: leads an HTTP request to the node that serves it.
//! - `late_work`: sends a request while a thread of its node is late.
//! - `pace`: the times of operations at a rate.
//! - `agenda`: the operations of a round with conflicts.
//! - `scripted`, `script_timing`: the operations of a scenario's `[[request]]` tables.
//! - `final_ops`: the operations of the final phase.

mod agenda;
mod field_encoding;
mod final_ops;
mod http;
mod late_work;
mod pace;
mod referrals;
mod requests;
mod responses;
mod script_timing;
mod scripted;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use checker::history::{Invocation, Operation};
use hardware::socket::ConnectionId;
use workloads::random::{RandomStream, Seed};
use workloads::scenario::{ClientSpec, Layout, Role, Scenario, ScriptedRequest};
use workloads::timeline::has_server_response;
use workloads::{
    ClientContext, Event, GeneratedOp, Generator, OpOutcome, OpRecorder, RunSetup, Workload,
};

use super::TimeNs;
use super::connections::Server;
use super::context::Context;
use super::ids::ClientId;
use super::node_state::Node;
use super::phases::Phase;
use super::recorder::Message;
use crate::plan::{IdlePeriods, Plan};
use referrals::Referral;
use script_timing::ScriptTiming;

/// Something that the engine must do for a client.
#[derive(Debug)]
pub(super) enum ClientAction {
    /// Deliver a request to the stdin of this process.
    Send(usize, Message),
    /// Open a connection to this server, and call [`Clients::on_connection_opened`].
    Connect(ClientId, Server),
    /// Take note that clients have found this node to be the leader.
    Leader(usize),
    /// Reset the connection of an abandoned request.
    Disconnect(ConnectionId),
    /// Take note of the way in which an operation through an adapter has ended.
    AdapterResult(ClientId, AdapterResult),
}

/// The end of an operation, as far as it tells whether the client's adapter works.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AdapterResult {
    /// The server responded.
    Served,
    /// The adapter responded with an error of its own.
    Error,
    /// The operation ended without a response.
    Abandoned,
    /// The adapter did not respond in time. This follows `Abandoned`.
    TimedOut,
}

/// All clients of a run, with the generator of their operations and their history.
pub(super) struct Clients<'a> {
    all: Vec<Client>,
    workload: &'a Workload,
    generator: Box<dyn Generator + 'a>,
    /// The remaining requests of each client, if the scenario has a script.
    scripts: Option<Vec<VecDeque<ScriptedRequest>>>,
    /// The script of a shrunk run has none, because its times are exact.
    script_timing: Option<ScriptTiming>,
    agenda: agenda::Agenda,
    /// The pauses of the current round.
    idle_periods: IdlePeriods,
    history: OpRecorder,
    /// Number of operations invoked.
    op_count: u64,
    /// Number of operations in the latest pass of final reads that got no response.
    unanswered_final_ops: u64,
    has_served_final_op: bool,
    last_final_failure: Option<(usize, Operation)>,
    field_flaws: field_encoding::FieldFlaws,
    /// The process that has last served a request as the leader.
    leader: Option<usize>,
    /// The time until which a thread is late, by its host, unless a request has met it already.
    late_until_ns: BTreeMap<usize, TimeNs>,
    actions: VecDeque<ClientAction>,
}

/// A client that sends one operation at a time.
struct Client {
    name: Arc<str>,
    /// The node of the current or the next operation.
    node: usize,
    /// The process that receives the requests instead of the node.
    adapter: Option<usize>,
    next_msg_id: u64,
    pending: Option<PendingOp>,
    /// The release operation to record when the client's lease expires. While this is set, the
    /// client sends no requests.
    lease_release: Option<GeneratedOp>,
    /// The `msg_id`s of abandoned requests, which may still get a late response.
    abandoned: BTreeSet<u64>,
    next_op_ns: TimeNs,
    timeout_armed: bool,
    /// Number of main-phase operations generated for this client, including skipped ones.
    generated_ops: u64,
    random: ClientRandom,
}

/// The random streams of one client.
struct ClientRandom {
    pace: RandomStream,
    ops: RandomStream,
}

struct PendingOp {
    /// The `msg_id` of the request, or `None` until it is sent.
    msg_id: Option<u64>,
    /// The connection of an HTTP request.
    connection: Option<ConnectionId>,
    /// The message ID of the last response that asked the client to retry.
    retry_response: Option<u64>,
    /// The place of the request, once a node has sent the client elsewhere.
    referral: Option<Referral>,
    deadline_ns: TimeNs,
    op: GeneratedOp,
    invocation: Invocation,
}

impl PendingOp {
    /// Returns whether no response has asked the client to retry or to go elsewhere.
    fn is_first_attempt(&self) -> bool {
        self.retry_response.is_none() && self.referral.is_none()
    }
}

impl ClientRandom {
    fn new(seed: Seed, slot: usize) -> Self {
        Self {
            pace: seed.stream(&format!("process/{slot}/pace")),
            ops: seed.stream(&format!("process/{slot}/ops")),
        }
    }
}

impl Client {
    fn new(plan: &Plan, slot: usize, spec: &ClientSpec) -> Self {
        Self {
            name: spec.name.as_str().into(),
            node: spec.nodes[0],
            adapter: plan.layout.adapter(slot),
            next_msg_id: 1,
            pending: None,
            lease_release: None,
            abandoned: BTreeSet::new(),
            next_op_ns: 0,
            timeout_armed: false,
            generated_ops: 0,
            random: ClientRandom::new(plan.seed, slot),
        }
    }

    fn is_idle(&self) -> bool {
        self.pending.is_none() && self.lease_release.is_none()
    }

    /// Returns the process that receives the client's requests.
    fn handler(&self) -> usize {
        match self.referral() {
            Some(referral) => referral.server.process,
            None => self.adapter.unwrap_or(self.node),
        }
    }

    /// Returns the server that receives the client's next HTTP request.
    fn server(&self, layout: &Layout) -> Server {
        match self.referral() {
            Some(referral) => referral.server,
            None => Server::at_first_port(layout, self.node),
        }
    }

    fn referral(&self) -> Option<&Referral> {
        self.pending.as_ref()?.referral.as_ref()
    }
}

impl<'a> Clients<'a> {
    pub(super) fn new(plan: &Plan, scenario: &'a Scenario) -> Self {
        let workload = &scenario.workload;
        let own_scripts = (scenario.is_scripted() && plan.script.is_empty()).then(|| {
            let scripts = scenario.script(&plan.layout, &plan.options, plan.seed);
            scripts.expect("the plan has been validated")
        });
        let mut generator = workload.generator(&RunSetup {
            options: &plan.options,
            node_ids: &plan.layout.workload_node_ids(),
        });
        let mut all = Vec::new();
        for (slot, spec) in plan.layout.clients.iter().enumerate() {
            if let Some(share) = spec.reads {
                generator.set_read_share(slot, share);
            }
            all.push(Client::new(plan, slot, spec));
        }

        Self {
            history: OpRecorder::new(all.len()),
            all,
            workload,
            generator,
            script_timing: own_scripts
                .as_ref()
                .map(|scripts| ScriptTiming::new(plan, scripts)),
            scripts: own_scripts.or_else(|| plan.script_by_client()),
            agenda: agenda::Agenda::default(),
            idle_periods: IdlePeriods::default(),
            op_count: 0,
            unanswered_final_ops: 0,
            has_served_final_op: false,
            last_final_failure: None,
            field_flaws: field_encoding::FieldFlaws::default(),
            leader: None,
            late_until_ns: BTreeMap::new(),
            actions: VecDeque::new(),
        }
    }

    /// Removes and returns the oldest action that has not been carried out.
    pub(super) fn next_action(&mut self) -> Option<ClientAction> {
        self.actions.pop_front()
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = ClientId> + use<> {
        (0..self.all.len()).map(ClientId)
    }

    /// Returns the name of a client in the journal, if the run has that client.
    pub(super) fn name(&self, client: ClientId) -> Option<&Arc<str>> {
        self.all.get(client.0).map(|state| &state.name)
    }

    /// Returns the generator, which also knows the `init` fields and setup requests of each node.
    pub(super) fn generator(&self) -> &dyn Generator {
        &*self.generator
    }

    pub(super) fn op_count(&self) -> u64 {
        self.op_count
    }

    /// Returns whether a client has no pending operation and holds no lease.
    pub(super) fn is_idle(&self, client: ClientId) -> bool {
        self.all[client.0].is_idle()
    }

    pub(super) fn are_idle(&self) -> bool {
        self.all.iter().all(Client::is_idle)
    }

    /// Returns the processes to which, or through which, clients have pending requests.
    pub(super) fn awaited_processes(&self) -> impl Iterator<Item = usize> {
        self.all
            .iter()
            .filter(|client| client.pending.is_some())
            .flat_map(|client| std::iter::once(client.node).chain(client.adapter))
    }

    /// Schedules each client's first operation after a random delay.
    pub(super) fn on_main_phase(&mut self, cx: &mut Context<'_>) {
        self.generator.on_round_start(cx.round.key_count);
        if self.scripts.is_some() {
            for client in self.ids() {
                self.schedule_scripted_op(cx, client);
            }
            return;
        }
        self.agenda.on_round_start(cx);
        self.idle_periods = cx.plan.idle_periods(&cx.round);
        if cx.round.rate == 0.0 && !self.agenda.is_active() {
            return;
        }

        let seed = cx.round.seed(cx.plan.seed);
        for client in self.ids() {
            let first_node = cx.plan.layout.clients[client.0].nodes[0];
            if cx.round.quiet_nodes.contains(&first_node) {
                continue;
            }
            self.all[client.0].random = ClientRandom::new(seed, client.0);
            if self.agenda.is_active() {
                self.all[client.0].next_op_ns = cx.now_ns;
                self.schedule_turn(cx, client);
                continue;
            }
            let gap_ns = self.sample_interval_ns(cx, client) / 2;
            self.all[client.0].next_op_ns = cx.now_ns + gap_ns;
            self.schedule_op(cx, client);
        }
    }

    /// Returns whether a client can invoke an operation of the main phase now.
    pub(super) fn can_invoke(&self, cx: &Context<'_>, client: ClientId) -> bool {
        let Phase::Main { end_ns } = cx.phase else {
            return self.is_idle(client) && self.owes_follow_up(cx, client);
        };
        // The main phase lasts longer while a task or a script is running.
        let has_time_left = cx.now_ns <= end_ns || self.scripts.is_some();
        has_time_left && self.is_idle(client)
    }

    /// Generates and invokes a client's next main-phase operation. One that the plan skips still
    /// uses its time slot, so the other operations keep their timing.
    pub(super) fn invoke_next(&mut self, cx: &mut Context<'_>, nodes: &[Node], client: ClientId) {
        if self.scripts.is_some() {
            self.invoke_scripted_op(cx, nodes, client);
            return;
        }

        let targets = &cx.plan.layout.clients[client.0].nodes;
        let op_number = self.all[client.0].generated_ops;
        self.all[client.0].node = targets[op_number as usize % targets.len()];
        let context = self.generator_context(cx, client);

        if !self.agenda.is_active() {
            let gap_ns = self.sample_interval_ns(cx, client);
            let state = &mut self.all[client.0];
            // A client that has fallen behind does not catch up, which would cause a burst.
            state.next_op_ns = cx.now_ns.max(state.next_op_ns + gap_ns);
        }

        let conflict = self.take_turn(cx, client);
        let state = &mut self.all[client.0];
        let random = &mut state.random.ops;
        let op = match conflict {
            Some(conflict) => self.generator.conflict_op(&conflict, context, random),
            None => self.generator.next(context, random),
        };
        let Some(op) = op else {
            self.schedule_next_op(cx, nodes, client);
            return;
        };
        state.generated_ops += 1;
        if cx.plan.omitted_ops.contains(client.0, op_number) {
            self.schedule_next_op(cx, nodes, client);
        } else {
            self.invoke(cx, nodes, client, op, false);
        }
    }

    fn generator_context(&self, cx: &Context<'_>, client: ClientId) -> ClientContext {
        let position = cx.plan.layout.workload_position(self.all[client.0].node);
        ClientContext {
            slot: client.0,
            node: position.expect("a client uses only the nodes of the workload"),
            nodes_communicate: cx.messages.between_nodes > 0,
        }
    }

    fn schedule_next_op(&mut self, cx: &mut Context<'_>, nodes: &[Node], client: ClientId) {
        if self.scripts.is_some() {
            self.schedule_scripted_op(cx, client);
            return;
        }
        let holds_lease = self.all[client.0].lease_release.is_some();
        if holds_lease || !(cx.is_main_phase() || self.owes_follow_up(cx, client)) {
            return;
        }

        let targets = &cx.plan.layout.clients[client.0].nodes;
        let are_targets_dead = targets
            .iter()
            .all(|&target| nodes[target].role == Role::Node && nodes[target].is_dead());
        if are_targets_dead {
            return;
        }
        if self.agenda.is_active() {
            self.schedule_turn(cx, client);
        } else {
            self.schedule_op(cx, client);
        }
    }

    /// Assigns an operation its history index and builds its invocation.
    fn new_invocation(
        &mut self,
        cx: &Context<'_>,
        client: ClientId,
        op: &GeneratedOp,
        is_final: bool,
    ) -> Invocation {
        debug_assert!(self.is_idle(client), "{client:?} has two operations");
        self.op_count += 1;
        let (index, process) = self.history.invoke(client.0);
        Invocation {
            index,
            time_ns: cx.now_ns,
            process,
            f: op.f.to_string(),
            key: op.key.clone(),
            value: op.value.clone(),
            node: cx.plan.layout.ids[self.all[client.0].node].clone(),
            message: None,
            is_final,
        }
    }

    /// Records the completion of an operation by the message `response`, and schedules the next.
    fn complete(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        invocation: Invocation,
        outcome: OpOutcome,
        response: Option<u64>,
    ) {
        let state = &self.all[client.0];
        debug_assert!(state.pending.is_none(), "a completed request is pending");
        debug_assert!(
            invocation.time_ns <= cx.now_ns,
            "completion before invocation"
        );

        let op = self
            .history
            .complete(client.0, invocation, outcome, response, cx.now_ns);
        let is_answered = match state.adapter {
            Some(_) => has_server_response(&op),
            None => op.has_non_transient_response(),
        };
        if op.invocation.is_final && !is_answered && !nodes[state.node].is_dead() {
            self.unanswered_final_ops += 1;
        }
        if state.adapter.is_some() {
            let result = if is_answered {
                AdapterResult::Served
            } else if response.is_some() {
                AdapterResult::Error
            } else {
                AdapterResult::Abandoned
            };
            self.actions
                .push_back(ClientAction::AdapterResult(client, result));
        }
        if op.invocation.is_final {
            self.record_final_result(self.all[client.0].node, &op);
        }
        cx.emit(Event::Complete(Box::new(op)));
        self.schedule_next_op(cx, nodes, client);
        self.overtake_late_work(cx, client);
    }
}

#[cfg(test)]
mod tests;
