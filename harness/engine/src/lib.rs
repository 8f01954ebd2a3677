//! A run as a sans-I/O state machine: `step(now, input) -> outputs`.
//!
//! A driver supplies the time and the events of nodes, and executes the resulting [`Output`]s: it
//! starts, stops and signals processes, writes lines to them, moves bytes between their sockets,
//! and consumes `Event`s. The engine is deterministic. The same [`plan`] and the same inputs at the
//! same times produce the same outputs under any driver.
//!
//! The engine consists of parts. Each owns its state, uses the shared `context`, and returns
//! actions for anything that concerns another part:
//!
//! - `nemesis`: starts and ends the planned faults.
//! - `clients`: requests, timeouts and responses, with one outstanding request per client.
//! - `connections`: the TCP connections of programs and clients, and their record in the journal.
//! - `router`: one queue per directed link, latency, and the effect of faults on messages.
//! - `node_state`: one process, and the messages that wait for it.
//! - `services`, `service_memory`: `lin-kv` and the other services that nodes can call.
//! - `final_checks`: the `[[check]]` tables of a scenario.
//! - `script`: transcripts.
//! - `diagnose`: detects common mistakes in nodes, such as message storms and infinite loops.
//!
//! The methods of [`Engine`] connect the parts:
//!
//! - `actions`: carries out their actions.
//! - `phases`: boot, main, recovery, final reads, checks.
//! - `final_reads`: when the nodes are read after the faults, and how often.
//! - `closing_round`: the updates that follow those reads.
//! - `lines`: parses and routes the lines that nodes write.
//! - `nodes`, `admin`, `servers`, `tasks`, `adapters`: the lifecycle of a process in each role.
//! - `restarts`: graceful and rolling restarts.
//! - `shutdown`: SIGTERM at the end of a run.
//! - `stalls`: the long stalls of exploration.
//! - `disks`: the lifecycle of a process whose disk fails.

mod actions;
mod adapters;
mod admin;
mod clients;
mod closing_round;
mod connections;
mod context;
mod diagnose;
mod disks;
mod final_checks;
mod final_reads;
mod ids;
mod interface;
mod lines;
mod logging;
mod nemesis;
mod node_state;
mod nodes;
mod phases;
pub mod plan;
mod recorder;
mod restarts;
mod router;
mod script;
mod servers;
mod service_memory;
mod services;
mod shutdown;
mod stalls;
mod tasks;
mod timers;

use std::collections::BTreeMap;

use checker::history::EndReason;
use serde::{Deserialize, Serialize};
use workloads::checks::RunReport;
use workloads::event::{NodeEventKind, SelfReport, TrafficCounts};
use workloads::language::Language;
use workloads::suite::transcript::Case;
use workloads::{Scenario, Workload};

use crate::plan::Plan;
use clients::Clients;
use connections::{Connections, HttpError, HttpFailure};
use context::Context;
pub use diagnose::infinite_loop::{Computation, ComputeLimits};
pub use diagnose::storm::MAX_LINES_PER_VIRTUAL_SECOND;
use diagnose::storm::StormDetector;
use final_checks::FinalChecks;
pub use interface::{ExitInfo, Input, Output};
use nemesis::Nemesis;
use node_state::Node;
use phases::Phase;
use router::Router;
pub use script::{OutputBuffer, ScriptEnd};
pub use servers::Setup;
use timers::Timer;

/// Nanoseconds since the start of the run.
pub type TimeNs = u64;

/// One millisecond, in nanoseconds.
pub const NS_PER_MS: TimeNs = 1_000_000;

/// Settings that the driver chooses, because they depend on the machine or the program.
#[derive(Debug, Clone, Copy)]
pub struct HostLimits {
    /// Maximum number of nodes that have been started but have not sent `init_ok` yet. Keeps slow
    /// runtimes from starving each other.
    pub max_concurrent_starts: usize,
    /// The program's language, if it can be inferred from the name.
    pub language: Option<Language>,
    /// The message storm threshold. The run is aborted if, within one second, nodes write more
    /// lines than this and also thousands of lines per client operation. With `None`, as in real
    /// time, a storm is reported but does not abort the run.
    pub max_lines_per_second: Option<u64>,
}

/// The times of the key moments of a run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Milestones {
    /// The start of the first main phase.
    pub main_phase_ns: Option<TimeNs>,
    /// The start of each round so far, apart from the closing round.
    pub rounds: Vec<TimeNs>,
    /// The end of the tests, or else of the main phase.
    pub work_end_ns: Option<TimeNs>,
    /// The number of packets until then, since a test first sent or received one.
    pub packets: u64,
    /// The violation that stopped the run, if `stop_on_violation` is set and one occurred.
    pub violation_ns: Option<TimeNs>,
    /// The time at which each fault stopped waiting for its trigger, by index in the plan.
    pub triggered_ns: BTreeMap<usize, TimeNs>,
    /// The number of events with each name in the main phase, if the plan watches them.
    pub event_counts: BTreeMap<String, u64>,
}

/// The check results of a finished run.
#[derive(Debug)]
pub struct EngineOutcome {
    /// The results of all checks, and statistics.
    pub report: RunReport,
    /// The times of the key moments of the run.
    pub milestones: Milestones,
    /// A description of the engine's resource limit that stopped the run early, if any.
    pub exceeded_limit: Option<String>,
    /// The totals of the TCP traffic.
    pub traffic: TrafficCounts,
    /// The number of syncs in the main phase, if the plan can lose power.
    pub syncs: Option<u64>,
    /// The output of a transcript, and the reason why it ended unless it was interrupted.
    pub script: Option<(OutputBuffer, Option<ScriptEnd>)>,
}

/// The state machine of a run. Performs no I/O and reads no clock.
pub struct Engine<'a> {
    plan: &'a Plan,
    workload: &'a Workload,
    limits: HostLimits,
    cx: Context<'a>,
    setup: Setup,
    /// Whether a program could not be built or did not become ready for the start of the run.
    has_failed_to_start: bool,
    /// The time at which the last long stall ends.
    stalled_until_ns: TimeNs,
    nodes: Vec<Node>,
    admin: admin::AdminClient,
    adapters: adapters::Adapters,
    clients: Clients<'a>,
    nemesis: Nemesis<'a>,
    rollout: restarts::Rollout,
    router: Router,
    connections: Connections,
    services: services::ServiceHost,
    final_checks: FinalChecks<'a>,
    script: Option<script::Script<'a>>,
    storm: StormDetector,
}

impl<'a> Engine<'a> {
    /// Creates the engine for a plan that needs no model or script. Call `start` to start the run.
    #[must_use]
    pub fn new(plan: &'a Plan, scenario: &'a Scenario, limits: HostLimits) -> Self {
        Self::with_launcher(plan, scenario, limits, &workloads::LaunchError::Unsupported)
    }

    /// Creates an engine whose checks start custom models and scripts with `launcher`.
    #[must_use]
    pub fn with_launcher(
        plan: &'a Plan,
        scenario: &'a Scenario,
        limits: HostLimits,
        launcher: &'a dyn workloads::Launcher,
    ) -> Self {
        let cx = Context::new(plan, scenario, launcher);
        let nodes = (0..plan.layout.processes.len())
            .map(|index| Node::new(&cx, index))
            .collect();

        Self {
            plan,
            workload: &scenario.workload,
            limits,
            nodes,
            cx,
            setup: Setup::Ready,
            has_failed_to_start: false,
            stalled_until_ns: 0,
            admin: admin::AdminClient::new(),
            adapters: adapters::Adapters::new(plan),
            clients: Clients::new(plan, scenario),
            nemesis: Nemesis::new(plan),
            rollout: restarts::Rollout::default(),
            router: Router::new(plan),
            connections: Connections::new(plan, scenario),
            services: services::ServiceHost::new(plan),
            final_checks: FinalChecks::new(scenario, &plan.layout),
            script: None,
            storm: StormDetector::new(plan, limits.max_lines_per_second),
        }
    }

    /// Runs the transcript `case` instead of the workload.
    #[must_use]
    pub fn with_script(mut self, case: Option<&'a Case>) -> Self {
        self.script = case.map(|case| script::Script::new(case, self.nodes.len()));
        self
    }

    /// Sets whether the events of a busy run may reach the driver late, in batches.
    #[must_use]
    pub fn with_event_batches(mut self, is_allowed: bool) -> Self {
        self.cx.allows_batches = is_allowed;
        self
    }

    /// Sets the result of preparing the programs of a scenario.
    #[must_use]
    pub fn with_setup(mut self, setup: Setup) -> Self {
        self.setup = setup;
        self
    }

    /// Sets whether the programs are a submission, which fails if it keeps a test from running.
    #[must_use]
    pub fn with_grading(mut self, is_graded: bool) -> Self {
        self.cx.checks.set_graded(is_graded);
        self
    }

    /// Starts the run, and appends the actions that start the first nodes to `out`.
    pub fn start(&mut self, out: &mut Vec<Output>) {
        let actions = self.nemesis.on_boot(&mut self.cx);
        self.apply_faults(actions);

        let can_start = self.apply_setup();
        if can_start {
            self.start_queued_nodes();
        }
        self.advance_phase();
        out.append(&mut self.cx.outputs);
    }

    /// Fires the timers that are due at `now_ns`, handles `input`, and appends the resulting
    /// actions to `out`.
    pub fn step(&mut self, now_ns: TimeNs, input: Input<'_>, out: &mut Vec<Output>) {
        // Keep time monotonic even if the driver's clock goes backwards.
        self.cx.now_ns = self.cx.now_ns.max(now_ns);
        if self.cx.phase != Phase::Done {
            self.run_timers();
        }
        if self.cx.phase != Phase::Done {
            self.on_input(input);
            self.settle();
        }

        debug_assert!(
            self.next_deadline_ns()
                .is_none_or(|at_ns| at_ns >= self.cx.now_ns),
            "a timer is scheduled in the past"
        );
        out.append(&mut self.cx.outputs);
    }

    /// Records what a program has reported about itself, even after the run has ended. It fires no
    /// timers, so an assertion does not change the run.
    pub fn record_report(&mut self, node: usize, report: SelfReport, out: &mut Vec<Output>) {
        self.cx
            .record_node_event(node, NodeEventKind::Reported(Box::new(report)));
        out.append(&mut self.cx.outputs);
    }

    /// Returns the time at which the driver must send the next [`Input::Tick`], unless another
    /// input comes first.
    #[must_use]
    pub fn next_deadline_ns(&self) -> Option<TimeNs> {
        match self.cx.phase {
            Phase::Done => None,
            _ => self.cx.timers.next_deadline_ns(),
        }
    }

    /// Returns the name of the current phase and the current time, for the progress display.
    #[must_use]
    pub fn progress(&self) -> (&'static str, TimeNs) {
        (self.cx.phase.as_str(), self.cx.now_ns)
    }

    /// Returns the number of messages so far, including those of clients.
    #[must_use]
    pub fn message_count(&self) -> u64 {
        self.cx.messages.total
    }

    /// Returns whether the nodes should get time to exit on EOF. That does not apply to servers
    /// and transcripts, or after a misbehaving node or `stop_on_violation` has aborted the run.
    #[must_use]
    pub fn ends_gracefully(&self) -> bool {
        self.cx.abort_reason.is_none() && self.script.is_none() && !self.plan.layout.has_network
    }

    fn on_input(&mut self, input: Input<'_>) {
        let cx = &mut self.cx;
        let nodes = &mut self.nodes[..];
        let input = match &mut self.script {
            Some(script) => script.on_input(cx, nodes, &mut self.services, input),
            None => Some(input),
        };
        let Some(input) = input else { return };
        match input {
            Input::Started(node) => self.on_node_started(node),
            Input::StartFailed(node, error) => self.on_node_start_failed(node, error),
            Input::Line(node, line) => self.on_line(node, line),
            Input::LineTooLong(node, prefix, limit) => self.on_line_too_long(node, prefix, limit),
            Input::PartialLine(node, partial) => self.on_partial_line(node, partial),
            Input::Exited(node, exit) => self.on_node_exited(node, exit),
            Input::NotReading(node) => self.on_node_stdin_full(node),
            Input::Computing(node, computation) => self.on_node_computing(node, computation),
            Input::Socket(node, event) => self.on_socket_event(node, event),
            Input::Sync(node, end_ns) => self.nemesis.on_sync(cx, node, end_ns),
            Input::FileEvent(node, action, end_ns) => self.on_watched_event(node, action, end_ns),
            Input::ChangesLost(node, changes) => nemesis::record_lost_changes(cx, node, &changes),
            Input::DiskFault(node, hit) => self.on_disk_hit(node, hit),
            Input::File(check, contents) => self.final_checks.on_file(cx, nodes, check, &contents),
            Input::Stall(node, duration_ns) => self.on_stall(node, duration_ns),
            Input::Late(process, lateness_ns) => {
                self.clients.on_late_work(cx, process, lateness_ns);
            }
            Input::Wakeup(node) => self.clients.advance_burst(cx, node),
            Input::Tick => {}
            Input::Interrupt => {
                self.cx.flush_events();
                self.cx.checks.on_interrupt();
                self.interrupt(EndReason::Stopped);
            }
            // Otherwise the engine would wait forever for a node.
            Input::Idle => self.interrupt(EndReason::Idle),
        }
    }

    fn run_timers(&mut self) {
        while self.cx.phase != Phase::Done
            && let Some(timer) = self.cx.timers.pop_due(self.cx.now_ns)
        {
            self.on_timer(timer);
            self.settle();
        }
    }

    fn on_timer(&mut self, timer: Timer) {
        let cx = &mut self.cx;
        let nodes = &mut self.nodes[..];
        match timer {
            Timer::Client(client) => self.on_client_timer(client),
            Timer::Timeout(client) => self.clients.on_timeout(cx, nodes, client),
            Timer::Retry(client) => self.clients.send_request(cx, client),
            Timer::LeaseExpiry(client) => self.clients.on_lease_expired(cx, nodes, client),
            Timer::Link(from, to) => self.deliver_due(from, to),
            Timer::ReadyTimeout(node, incarnation) => self.on_ready_timeout(node, incarnation),
            Timer::BarrierEnd(node) => self.end_barrier(node),
            Timer::FaultStart(fault) => self.start_fault(fault),
            Timer::TriggerArmed(fault) => self.nemesis.arm_trigger(cx, fault),
            Timer::TriggerTimeout(fault) => {
                let actions = self.nemesis.on_trigger_timeout(cx, fault);
                self.apply_faults(actions);
            }
            Timer::FaultEnd(fault) => self.stop_fault(fault),
            Timer::Stream(sender) => self.connections.on_timer(cx, &mut self.router, sender),
            Timer::Datagram => self
                .connections
                .deliver_datagram(cx, &mut self.router, nodes),
            Timer::AdapterInit(process) => self.send_adapter_init(process),
            Timer::LeaderPoll => self.poll_leader(),
            Timer::LeaderTimeout(client) => self.on_leader_timeout(client),
            Timer::ElectionTimeout => self.on_election_timeout(),
            Timer::Restart(node) if !self.nemesis.keeps_down(node) => nodes[node].restart(cx),
            Timer::Sigterm(node) => self.send_sigterm(node),
            Timer::Sigkill(node) => self.send_sigkill(node),
            Timer::GraceEnd(node, incarnation) => self.on_grace_end(node, incarnation),
            Timer::RolloutSettled(fault) => self.finish_rolling_step(fault),
            Timer::RolloutPoll(fault) => self.poll_rolling_step(fault),
            Timer::Check(index) => self.poll_check(index),
            Timer::Probe(id) if let Some(index) = self.final_checks.waiting_on(id) => {
                let partial = self.connections.cancel_request(cx, &mut self.router, id);
                let result = Err(HttpError {
                    failure: HttpFailure::TimedOut,
                    partial,
                });
                self.final_checks.on_probe_result(cx, index, &result);
            }
            Timer::Script => {
                if let Some(script) = &mut self.script {
                    script.advance(cx);
                }
            }
            Timer::Restart(_) | Timer::Probe(_) | Timer::Phase => {}
        }
    }

    /// Carries out everything that the last input or timer has left to do.
    fn settle(&mut self) {
        self.apply_client_actions();
        self.handle_connection_events();
        self.advance_phase();
    }

    /// Completes the checks and returns their results. The run must have finished.
    #[must_use]
    pub fn finish(self) -> EngineOutcome {
        debug_assert!(
            self.router.counters_match_queues(),
            "the router miscounted messages"
        );

        EngineOutcome {
            report: self.cx.checks.finish(),
            milestones: self.cx.milestones,
            exceeded_limit: self.services.memory.limit_error(),
            traffic: self.connections.counts(),
            syncs: self.nemesis.sync_count(),
            script: self.script.map(|script| (script.output, script.end)),
        }
    }
}
