//! Client adapters: the processes that turn requests into calls of a server's driver.
//!
//! Each client has one adapter, which handles one request at a time. In the journal, the adapter
//! responds in the name of the node that it calls, and opens connections in the name of its client.
//!
//! An adapter is replaced by a new process when it does not respond in time, and when it keeps
//! failing without a fault. A server is therefore only reported as unavailable if a fresh
//! connection does not work either.
//!
//! - `leader`: asks the adapters which node is the leader.

mod leader;

use protocol::Reply;
use workloads::event::{Excerpt, NodeEventKind, Problem, Symptom};

use super::clients::AdapterResult;
use super::ids::ClientId;
use super::node_state::NodeState;
use super::phases::Phase;
use super::recorder::{Message, ProblemDetails};
use super::{Engine, ExitInfo, NS_PER_MS, TimeNs, Timer};
use crate::plan::Plan;
use leader::LeaderTracker;

/// The delay before `init` is repeated after an error.
const INIT_RETRY_NS: TimeNs = 200 * NS_PER_MS;

/// The state of all adapters of a run. Empty unless the scenario has an `[adapter]`.
pub(super) struct Adapters {
    /// The adapter of each client.
    all: Vec<Adapter>,
    pub(super) leader: LeaderTracker,
}

#[derive(Debug, Clone, Default)]
struct Adapter {
    /// Whether the client's next operation is due, and waits for the adapter.
    is_awaited: bool,
    /// The last time at which the adapter worked, or had a reason not to.
    excused_ns: TimeNs,
    /// The time by which the pending `leader` request must have a response.
    leader_deadline_ns: Option<TimeNs>,
}

impl Adapters {
    pub(super) fn new(plan: &Plan) -> Self {
        let count = (0..).map_while(|slot| plan.layout.adapter(slot)).count();
        Self {
            all: vec![Adapter::default(); count],
            leader: LeaderTracker::new(plan),
        }
    }

    /// Returns whether no `leader` request is pending.
    pub(super) fn are_idle(&self) -> bool {
        self.all
            .iter()
            .all(|adapter| adapter.leader_deadline_ns.is_none())
    }

    /// Records that a fault was healed at `now_ns`.
    pub(super) fn on_healed(&mut self, now_ns: TimeNs) {
        for adapter in &mut self.all {
            adapter.excused_ns = now_ns;
        }
    }
}

impl Engine<'_> {
    /// Returns whether `process` is an adapter that must wait until the first one has responded to
    /// `init`, and thereby created its tables.
    pub(super) fn waits_for_first_adapter(&self, process: usize) -> bool {
        let Some(client) = self.cx.client_of(process) else {
            return false;
        };
        let first_adapter = self.adapter_process(ClientId(0));
        client != ClientId(0) && self.nodes[first_adapter].state != NodeState::Initialized
    }

    /// Sends `init` to an adapter, unless it has already succeeded or is pending.
    pub(super) fn send_adapter_init(&mut self, process: usize) {
        let adapter = &self.nodes[process];
        if adapter.state != NodeState::Initializing
            || self.admin.is_waiting_for(process, adapter.incarnation)
        {
            return;
        }

        let layout = &self.plan.layout;
        let node_ids = &layout.ids[..layout.node_count];
        let mut request = self.init_request(layout.node_of(process), node_ids);
        if layout.adapter(0) == Some(process) && self.cx.phase == Phase::Boot {
            request.body.insert("first".to_owned(), true.into());
        }
        self.send_admin_request(process, &request, true, "init_ok");
    }

    /// Handles an adapter's response to a request of the harness. Returns false if it is to be
    /// handled like that of a node.
    pub(super) fn on_adapter_response(
        &mut self,
        client: ClientId,
        message: &Message,
        reply_kind: &str,
    ) -> bool {
        let Ok(reply) = serde_json::from_str(message.body.get()).map(Reply::new) else {
            return false;
        };
        if reply_kind == leader::REPLY_KIND {
            self.on_leader_response(client, &reply, message);
            return true;
        }
        let has_init_failed = reply_kind == "init_ok" && reply.kind() == "error";
        if !has_init_failed {
            return false;
        }

        let text = reply
            .get("text")
            .and_then(|text| text.as_str())
            .unwrap_or(message.body.get());
        let process = self.adapter_process(client);
        self.nodes[process].init_error = Some(Excerpt::new(text.as_bytes()));
        self.cx
            .schedule_in(INIT_RETRY_NS, Timer::AdapterInit(process));
        true
    }

    fn adapter_process(&self, client: ClientId) -> usize {
        self.plan.options.node_count + client.0
    }

    fn is_adapter_free(&self, client: ClientId) -> bool {
        let process = &self.nodes[self.adapter_process(client)];
        process.state == NodeState::Up
            && !process.paused
            && self.adapters.all[client.0].leader_deadline_ns.is_none()
    }

    /// Returns whether a client's next operation must wait for its adapter, and if so, arranges for
    /// it to be invoked later.
    pub(super) fn defer_to_adapter(&mut self, client: ClientId) -> bool {
        if self.plan.layout.adapter(client.0).is_none() {
            return false;
        }
        self.query_leader(client);
        let must_wait = !self.is_adapter_free(client);
        self.adapters.all[client.0].is_awaited = must_wait;
        must_wait
    }

    /// Lets a client continue after its adapter became ready, responded or was resumed.
    pub(super) fn on_adapter_available(&mut self, client: ClientId) {
        let adapter = &mut self.adapters.all[client.0];
        if adapter.is_awaited {
            adapter.is_awaited = false;
            self.cx
                .timers
                .schedule(self.cx.now_ns, Timer::Client(client));
        }
    }

    /// Replaces an adapter that has not responded in time, or that has only reported errors for so
    /// long, with no fault active, that it may have lost its connection for good.
    pub(super) fn on_adapter_result(&mut self, client: ClientId, result: AdapterResult) {
        let ready_ns = self.nodes[self.adapter_process(client)].ready_ns;
        let adapter = &mut self.adapters.all[client.0];
        if result == AdapterResult::Served || self.nemesis.is_active() {
            adapter.excused_ns = self.cx.now_ns;
        }

        let timeout_ns = self.plan.options.timeout * NS_PER_MS;
        let half_recovery_ns = (self.plan.options.recovery * 0.5e9) as TimeNs;
        let failing_since_ns = adapter.excused_ns.max(ready_ns);
        let is_stuck = self.cx.now_ns > failing_since_ns + timeout_ns.min(half_recovery_ns);
        if result == AdapterResult::TimedOut || (result == AdapterResult::Error && is_stuck) {
            self.replace_adapter(client);
        }
    }

    /// Kills an adapter and starts a new one. The bytes that the old one has sent stay in flight,
    /// so its last request can still take effect.
    pub(super) fn replace_adapter(&mut self, client: ClientId) {
        let process = self.adapter_process(client);
        let was_alive = self.nodes[process].kill(&mut self.cx);
        if was_alive {
            self.cx.record_node_event(process, NodeEventKind::Replaced);
        }
        self.adapters.all[client.0].leader_deadline_ns = None;
        self.nodes[process].restart(&mut self.cx);
    }

    /// Handles an adapter that has not become ready within `init_timeout`.
    pub(super) fn on_adapter_timeout(&mut self, client: ClientId) {
        let process = self.adapter_process(client);
        let adapter = &self.nodes[process];
        if adapter.state == NodeState::Up || adapter.is_dead() {
            return;
        }

        let is_pending = self.admin.is_waiting_for(process, adapter.incarnation);
        if !matches!(self.cx.phase, Phase::Boot | Phase::Setup) {
            if is_pending && !adapter.paused {
                self.replace_adapter(client);
            }
            return;
        }
        if adapter.state == NodeState::Initialized && !is_pending {
            return;
        }

        let symptom = Symptom::AdapterTimeout {
            timeout_ms: self.plan.options.init_timeout,
            server: self.nodes[self.plan.layout.node_of(process)].id.to_string(),
            error: adapter.init_error.clone(),
        };
        self.cx
            .report_problem(process, Problem::NeverReady, symptom, ProblemDetails::NONE);
    }

    /// Reports an adapter that exited unexpectedly.
    pub(super) fn on_adapter_exited(&mut self, client: ClientId, exit: ExitInfo) {
        let process = self.adapter_process(client);
        let lacks_leader_request = self.give_up_on_leader(client);
        if lacks_leader_request {
            self.nodes[process].state = NodeState::Down;
            self.replace_adapter(client);
            return;
        }

        let adapter = &mut self.nodes[process];
        adapter.state = NodeState::Dead;
        let last_request = adapter.last_message.take();
        let symptom = Symptom::AdapterExited {
            request: last_request.as_ref().map(Message::excerpt),
            output: exit.summary.error.is_none().then_some(exit.output),
            exit: exit.summary,
        };
        self.cx
            .report_problem(process, Problem::Exited, symptom, ProblemDetails::NONE);
    }
}
