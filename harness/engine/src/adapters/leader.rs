//! Tracks the leader of a cluster by asking the adapters, between their operations.
//!
//! A node that is cut off may name an old leader, so the leader is the node that most nodes named
//! last. The request is optional. An adapter that does not understand the first one is not asked
//! again, unless a fault is aimed at the leader.

use protocol::error_code::NOT_SUPPORTED;
use protocol::{Reply, Request};
use serde_json::Value;
use workloads::event::{Excerpt, NodeEventKind, Problem, Symptom};

use crate::ids::ClientId;
use crate::phases::Phase;
use crate::plan::Plan;
use crate::recorder::{Message, ProblemDetails};
use crate::{Engine, NS_PER_MS, TimeNs, Timer};

/// The type of a successful response.
pub(super) const REPLY_KIND: &str = "leader_ok";
/// The minimum time between a response about a node and the next request about it.
const QUERY_INTERVAL_NS: TimeNs = 500 * NS_PER_MS;

/// The leader, as far as the adapters have reported it.
pub(crate) struct LeaderTracker {
    /// The most recent leader. It stays set while the cluster has none.
    current: Option<usize>,
    /// The view of each node.
    views: Vec<NodeView>,
    support: Support,
    /// Whether a fault is aimed at the leader.
    is_required: bool,
    /// The last response that named no leader.
    last_refusal: Option<Excerpt>,
}

/// The state of the `leader` requests about one node.
#[derive(Clone, Default)]
struct NodeView {
    /// The leader that the node named last.
    leader: Option<usize>,
    /// The earliest time of the next request.
    next_query_ns: TimeNs,
}

/// Whether the adapter implements the `leader` request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Support {
    Untried,
    Yes,
    No,
}

impl LeaderTracker {
    pub(super) fn new(plan: &Plan) -> Self {
        let has_adapters = plan.layout.has_adapters();
        let support = if has_adapters {
            Support::Untried
        } else {
            Support::No
        };

        Self {
            current: None,
            views: vec![NodeView::default(); plan.options.node_count],
            support,
            is_required: has_adapters && plan.faults.iter().any(|fault| fault.aim.is_at_leader),
            last_refusal: None,
        }
    }

    /// Returns whether the clients and faults may start.
    pub(crate) fn is_settled(&self) -> bool {
        self.support != Support::Untried && (self.current.is_some() || !self.is_required)
    }

    /// Records the leader that `node` named. Returns the new leader if it has changed.
    fn vote(&mut self, node: usize, leader: Option<usize>) -> Option<usize> {
        self.views[node].leader = leader;

        // Of equal candidates, `max_by_key` returns the last, so ties go to the lowest index.
        let winner = (0..self.views.len())
            .rev()
            .max_by_key(|candidate| self.votes_for(*candidate))?;
        let current_votes = self.current.map_or(0, |current| self.votes_for(current));
        if self.votes_for(winner) <= current_votes {
            return None;
        }

        self.current = Some(winner);
        Some(winner)
    }

    /// Counts the nodes that named `candidate` last.
    fn votes_for(&self, candidate: usize) -> usize {
        self.views
            .iter()
            .filter(|view| view.leader == Some(candidate))
            .count()
    }
}

impl Engine<'_> {
    /// Starts asking for the leader, if the run has adapters.
    pub(crate) fn start_tracking_leader(&mut self) {
        if self.adapters.leader.is_required {
            let limit_ns = self.plan.options.init_timeout * NS_PER_MS;
            self.cx.schedule_in(limit_ns, Timer::ElectionTimeout);
        }
        self.poll_leader();
    }

    /// Asks the idle adapters for the leader, and schedules the next round.
    pub(crate) fn poll_leader(&mut self) {
        let is_polling_phase = matches!(
            self.cx.phase,
            Phase::Setup | Phase::Ready { .. } | Phase::Main { .. }
        );
        if self.adapters.leader.support == Support::No || !is_polling_phase {
            return;
        }

        for client in self.clients.ids() {
            let deadline_ns = self.adapters.all[client.0].leader_deadline_ns;
            if deadline_ns.is_none() && self.clients.is_idle(client) {
                self.query_leader(client);
            }
        }
        let next_ns = self.cx.now_ns + QUERY_INTERVAL_NS;
        self.cx.timers.schedule(next_ns, Timer::LeaderPoll);
    }

    /// Asks the adapter of an idle client for the leader, if a request about its node is due.
    pub(super) fn query_leader(&mut self, client: ClientId) {
        let process = self.adapter_process(client);
        let node = self.plan.layout.node_of(process);
        let is_due = match self.adapters.leader.support {
            Support::Untried => client == ClientId(0),
            Support::Yes => self.cx.now_ns >= self.adapters.leader.views[node].next_query_ns,
            Support::No => false,
        };
        if !is_due || !self.is_adapter_free(client) {
            return;
        }

        let deadline_ns = self.cx.now_ns + self.plan.options.timeout * NS_PER_MS;
        self.adapters.all[client.0].leader_deadline_ns = Some(deadline_ns);
        self.adapters.leader.views[node].next_query_ns = deadline_ns + QUERY_INTERVAL_NS;
        self.cx
            .timers
            .schedule(deadline_ns, Timer::LeaderTimeout(client));
        self.send_admin_request(process, &Request::new("leader"), false, REPLY_KIND);
    }

    pub(super) fn on_leader_response(
        &mut self,
        client: ClientId,
        reply: &Reply,
        message: &Message,
    ) {
        let process = self.adapter_process(client);
        let node = self.plan.layout.node_of(process);
        let leader_name = reply.get("node").filter(|name| !name.is_null());
        let leader = leader_name.and_then(|name| self.find_node(name));
        let is_unsupported = reply.error_code() == Some(NOT_SUPPORTED);

        self.adapters.all[client.0].leader_deadline_ns = None;
        let tracker = &mut self.adapters.leader;
        tracker.views[node].next_query_ns = self.cx.now_ns + QUERY_INTERVAL_NS;
        tracker.support = if is_unsupported {
            Support::No
        } else {
            Support::Yes
        };

        let names_unknown_node = leader_name.is_some() && leader.is_none();
        if names_unknown_node || (is_unsupported && tracker.is_required) {
            tracker.last_refusal = Some(message.excerpt());
            self.report_no_leader(process);
            return;
        }

        if leader.is_none() {
            tracker.last_refusal = Some(message.excerpt());
        }
        if let Some(new_leader) = tracker.vote(node, leader) {
            self.nemesis.set_leader(new_leader);
            self.cx.record_node_event(new_leader, NodeEventKind::Leader);
        }
        self.on_adapter_available(client);
    }

    /// Returns the node with this name or IPv4 address.
    fn find_node(&self, name: &Value) -> Option<usize> {
        let name = name.as_str()?;
        (0..self.plan.options.node_count).find(|node| {
            *self.nodes[*node].id == *name
                || self.plan.layout.ipv4_address(*node).to_string() == name
        })
    }

    /// Replaces an adapter that has not responded to `leader` in time.
    pub(crate) fn on_leader_timeout(&mut self, client: ClientId) {
        let deadline_ns = self.adapters.all[client.0].leader_deadline_ns;
        if deadline_ns.is_none_or(|deadline_ns| deadline_ns > self.cx.now_ns) {
            return;
        }
        if self.nodes[self.adapter_process(client)].paused {
            let extended_ns = self.cx.now_ns + self.plan.options.timeout * NS_PER_MS;
            self.cx
                .timers
                .schedule(extended_ns, Timer::LeaderTimeout(client));
            return;
        }
        self.give_up_on_leader(client);
        self.replace_adapter(client);
    }

    /// Stops asking for the leader if the adapter failed on the first request, and no fault needs
    /// the answer. Returns whether that is the case.
    pub(super) fn give_up_on_leader(&mut self, client: ClientId) -> bool {
        let tracker = &mut self.adapters.leader;
        let gives_up = tracker.support == Support::Untried
            && !tracker.is_required
            && self.adapters.all[client.0].leader_deadline_ns.is_some();
        if gives_up {
            tracker.support = Support::No;
        }
        gives_up
    }

    /// Ends a run whose faults are still waiting for the first leader.
    pub(crate) fn on_election_timeout(&mut self) {
        let tracker = &self.adapters.leader;
        if tracker.is_required && tracker.current.is_none() {
            self.report_no_leader(self.adapter_process(ClientId(0)));
        }
    }

    fn report_no_leader(&mut self, process: usize) {
        let symptom = Symptom::NoLeader(self.adapters.leader.last_refusal.clone());
        self.cx
            .report_problem(process, Problem::NeverReady, symptom, ProblemDetails::NONE);
    }
}
