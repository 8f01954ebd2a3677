//! A run as a sans-I/O state machine: `step(now, input) -> outputs`.
//!
//! A driver supplies the time and the events of nodes, and executes the resulting [`Output`]s: it
//! starts, stops and signals processes, writes lines to them, moves bytes between their sockets,
//! and consumes [`Event`]s. The engine
//! is deterministic. The same plan and the same inputs at the same times produce the same outputs
//! under any driver.
//!
//! - `admin`: the harness's own `init` and setup requests.
//! - `nodes`: startup, initialization, exit and restart of nodes, and the startup barrier.
//! - `node_state`: the state of one node.
//! - `clients`: requests, timeouts and responses, with one outstanding request per client.
//! - `adapters`: the processes through which clients call real servers.
//! - `router`: one queue per directed link, latency, and the effect of faults on messages.
//! - `connections`: the TCP connections of programs and clients, and their record in the journal.
//! - `scenario`: the servers, tasks and final checks of a cluster.
//! - `script`: transcripts.
//! - `services`: `lin-kv` and the other services that nodes can call.
//! - `service_memory`: the memory budget of services.
//! - `nemesis`: starts and ends the planned faults.
//! - `power`: power loss, and faults that wait for a sync.
//! - `triggers`: faults that wait for a rare message.
//! - `fork`: the switch to another seed in the middle of a run.
//! - `phases`: boot, main, recovery, final reads.
//! - `recorder`: numbers messages and operations and emits events.
//! - `lines`: parses and routes the lines that nodes write.
//! - `logging`: writes events to the debug log.
//! - `timers`: the timer queue.
//! - `diagnose`: detects common mistakes in nodes, such as message storms and infinite loops.

mod adapters;
mod admin;
mod clients;
mod connections;
mod diagnose;
mod fork;
mod lines;
mod logging;
mod nemesis;
mod node_state;
mod nodes;
mod phases;
mod power;
mod recorder;
mod router;
mod scenario;
mod script;
mod service_memory;
mod services;
mod timers;
mod triggers;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use checker::history::EndReason;
use serde::{Deserialize, Serialize};
use vtime::{LostChange, SocketCommand, SocketEvent};
use workloads::checks::{RunChecks, RunReport};
use workloads::event::{ExitSummary, Language, OutputTail, StartError};
use workloads::suite::transcript::Case;
use workloads::{Event, Generator, RunSetup, Scenario};

use crate::plan::{ClockSkew, Plan};
use clients::Client;
pub use connections::TrafficCounts;
pub use diagnose::infinite_loop::{Computation, ComputeLimits};
pub use diagnose::storm::MAX_LINES_PER_VIRTUAL_SECOND;
use diagnose::storm::StormDetector;
use nemesis::Nemesis;
use node_state::Node;
use phases::Phase;
use recorder::Recorder;
use router::Router;
pub use scenario::Setup;
pub use script::{OutputBuffer, ScriptEnd};
use timers::{Timer, TimerQueue};
use workloads::scenario::PROBE_NAME;

/// Nanoseconds since the start of the run.
pub type TimeNs = u64;

/// One millisecond, in nanoseconds.
pub(crate) const NS_PER_MS: TimeNs = 1_000_000;

/// An external event that the driver passes to the engine. The first field is the index of the
/// node, where there is one.
#[derive(Debug)]
pub enum Input<'a> {
    /// A node's process has started.
    Started(usize),
    /// A node's process could not be started.
    StartFailed(usize, StartError),
    /// A node wrote a line (without its newline).
    Line(usize, &'a [u8]),
    /// A node wrote a line that exceeds the length limit. Contains the start of the line and the
    /// limit in bytes.
    LineTooLong(usize, &'a [u8], usize),
    /// A node exited in the middle of a line.
    PartialLine(usize, &'a [u8]),
    /// A node's process exited.
    Exited(usize, ExitInfo),
    /// A line could not be delivered because the node is not reading its stdin.
    NotReading(usize),
    /// A node has spent CPU time without a single system call.
    Computing(usize, Computation),
    /// Something happened at one of a node's TCP sockets.
    Socket(usize, SocketEvent),
    /// A node started a sync that completes at the given time.
    Sync(usize, TimeNs),
    /// The changes that [`Output::LosePower`] undid.
    ChangesLost(usize, Vec<LostChange>),
    /// The contents of the file that [`Output::ReadFile`] asked for.
    File(std::io::Result<Vec<u8>>),
    /// Time has passed without any other event.
    Tick,
    /// The run must stop now. Pending operations become indeterminate.
    Interrupt,
    /// No further events can occur.
    Idle,
}

/// The exit of a node's process.
#[derive(Debug, Clone)]
pub struct ExitInfo {
    /// The exit status, and the error that the process printed.
    pub summary: ExitSummary,
    /// The last lines that the process wrote to stderr, or else to its stdout log.
    pub output: OutputTail,
}

/// An action that the driver must execute.
#[derive(Debug)]
pub enum Output {
    /// Start a node's process.
    Start(usize),
    /// Write this line (with its newline) to a node.
    Send(usize, Bytes),
    /// Close a node's stdin after the lines that have been sent.
    CloseStdin(usize),
    /// Act on a TCP socket.
    Socket(SocketCommand),
    /// Read this file from the directory of a host, and answer with [`Input::File`].
    ReadFile(usize, String),
    /// Kill a node's process.
    Kill(usize),
    /// Undo unsynced changes to the files of a killed node, and answer with [`Input::ChangesLost`].
    LosePower(usize),
    /// Suspend a node's process.
    Pause(usize),
    /// Resume a suspended node's process.
    Resume(usize),
    /// Apply clock skew to a node. The skew persists across restarts.
    Skew(usize, ClockSkew),
    /// Pass an event on to the history, the journal and the progress display.
    Event(Event),
    /// The run has finished.
    Done,
}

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
    /// The start of the main phase, from which the times of planned faults count.
    pub main_phase_ns: Option<TimeNs>,
    /// The violation that stopped the run, if `stop_on_violation` is set and one occurred.
    pub violation_ns: Option<TimeNs>,
    /// The time at which each fault stopped waiting for its trigger, by index in the plan.
    pub triggered_ns: BTreeMap<usize, TimeNs>,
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
    /// The totals of a cluster's traffic.
    pub traffic: TrafficCounts,
    /// The number of syncs in the main phase, if the plan can lose power.
    pub syncs: Option<u64>,
    /// The output of a transcript, and the reason why it ended unless it was interrupted.
    pub script: Option<(OutputBuffer, Option<ScriptEnd>)>,
}

/// The state machine of a run. Performs no I/O and reads no clock.
pub struct Engine<'a> {
    plan: &'a Plan,
    limits: HostLimits,
    generator: Box<dyn Generator>,
    /// Whether the generator produces HTTP requests rather than messages.
    is_http_workload: bool,
    checks: RunChecks,
    milestones: Milestones,
    nodes: Vec<Node>,
    clients: Vec<Client>,
    admin: admin::AdminClient,
    adapters: adapters::Adapters,
    router: Router,
    /// The names of the router's endpoints, except services.
    endpoint_names: Vec<Arc<str>>,
    connections: connections::Connections,
    scenario: scenario::ScenarioState,
    script: Option<script::Script<'a>>,
    services: services::ServiceHost,
    recorder: Recorder,
    storm: StormDetector,
    omitted_fields: diagnose::field_encoding::OmittedFields,
    timers: TimerQueue,
    nemesis: Nemesis<'a>,
    syncs: power::SyncCounter,
    triggers: triggers::Triggers,
    /// The functions of which one must succeed for a run to have tested anything.
    required_functions: Vec<&'static str>,
    phase: Phase,
    /// See [`Workload::converges_without_reads`].
    converges_without_reads: bool,
    /// Number of operations in the latest pass of final reads that got no response.
    unanswered_final_ops: u64,
    /// The reason to abort the run, if a node's behaviour requires it.
    abort_reason: Option<EndReason>,
    now_ns: TimeNs,
    outputs: Vec<Output>,
}

impl<'a> Engine<'a> {
    /// Creates the engine for a plan that needs no custom model. Call `start` to start the run.
    #[must_use]
    pub fn new(plan: &'a Plan, scenario: &'static Scenario, limits: HostLimits) -> Self {
        Self::with_model_launcher(plan, scenario, limits, workloads::refuse_model)
    }

    /// Creates an engine whose checks start custom models with `launcher`.
    #[must_use]
    pub fn with_model_launcher(
        plan: &'a Plan,
        scenario: &'static Scenario,
        limits: HostLimits,
        launcher: workloads::ModelLauncher,
    ) -> Self {
        let (workload, layout) = (scenario.workload, &plan.layout);
        let mut generator = workload.generator(&RunSetup {
            options: &plan.options,
            node_ids: &layout.workload_node_ids(),
        });
        let processes = layout.ids.iter().zip(&layout.processes);
        Self {
            plan,
            limits,
            checks: RunChecks::with_model_launcher(scenario, &plan.options, layout, launcher),
            milestones: Milestones::default(),
            nodes: processes.map(|(id, it)| Node::new(id, it.role)).collect(),
            clients: clients::create_clients(plan, &mut *generator),
            generator,
            is_http_workload: workload.is_http(),
            admin: admin::AdminClient::new(),
            adapters: adapters::Adapters::new(plan),
            router: Router::new(plan),
            endpoint_names: plan
                .layout
                .endpoint_names()
                .into_iter()
                .chain([PROBE_NAME])
                .map(Arc::from)
                .collect(),
            connections: connections::Connections::default(),
            scenario: scenario::ScenarioState::new(scenario, layout),
            script: None,
            services: services::ServiceHost::new(plan),
            recorder: Recorder::new(plan.options.client_count()),
            storm: StormDetector::new(plan, limits.max_lines_per_second),
            omitted_fields: diagnose::field_encoding::OmittedFields::new(),
            timers: TimerQueue::default(),
            nemesis: Nemesis::default(),
            syncs: power::SyncCounter::default(),
            triggers: triggers::Triggers::new(plan),
            required_functions: workload
                .required_functions()
                .iter()
                .map(|it| it.f)
                .collect(),
            phase: Phase::Boot,
            converges_without_reads: workload.converges_without_reads(),
            unanswered_final_ops: 0,
            abort_reason: None,
            now_ns: 0,
            outputs: Vec::new(),
        }
    }

    /// Runs the transcript `case` instead of the workload.
    #[must_use]
    pub fn with_script(mut self, case: Option<&'a Case>) -> Self {
        self.script = case.map(|case| script::Script::new(case, self.nodes.len()));
        self
    }

    /// Sets the result of preparing the programs of a cluster.
    #[must_use]
    pub fn with_setup(mut self, setup: Setup) -> Self {
        self.scenario.setup = setup;
        self
    }

    /// Starts the run, and appends the actions that start the first nodes to `out`.
    pub fn start(&mut self, out: &mut Vec<Output>) {
        self.arm_faults();
        if self.apply_setup() {
            self.start_queued_nodes();
        }
        self.advance_phase();
        out.append(&mut self.outputs);
    }

    /// Fires the timers that are due at `now_ns`, handles `input`, and appends the resulting
    /// actions to `out`.
    pub fn step(&mut self, now_ns: TimeNs, input: Input<'_>, out: &mut Vec<Output>) {
        // Keep time monotonic even if the driver's clock goes backwards.
        self.now_ns = self.now_ns.max(now_ns);
        if self.phase != Phase::Done {
            self.run_timers();
        }
        if self.phase != Phase::Done {
            self.on_input(input);
            self.advance_phase();
        }
        debug_assert!(
            self.next_deadline_ns()
                .is_none_or(|at_ns| at_ns >= self.now_ns),
            "a timer is scheduled in the past"
        );
        out.append(&mut self.outputs);
    }

    /// Returns the time at which the driver must send the next [`Input::Tick`], unless another
    /// input comes first.
    #[must_use]
    pub fn next_deadline_ns(&self) -> Option<TimeNs> {
        match self.phase {
            Phase::Done => None,
            _ => self.timers.next_deadline_ns(),
        }
    }

    /// Returns the name of the current phase and the current time, for the progress display.
    #[must_use]
    pub fn progress(&self) -> (&'static str, TimeNs) {
        (self.phase.as_str(), self.now_ns)
    }

    /// Returns whether the nodes should get time to exit on EOF. That does not apply to servers
    /// and transcripts, or after a misbehaving node or `stop_on_violation` has aborted the run.
    #[must_use]
    pub fn ends_gracefully(&self) -> bool {
        self.abort_reason.is_none() && self.script.is_none() && !self.plan.layout.has_network
    }

    fn on_input(&mut self, input: Input<'_>) {
        let Some(input) = self.on_script_input(input) else {
            return;
        };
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
            Input::Sync(node, end_ns) => self.on_sync(node, end_ns),
            Input::ChangesLost(node, changes) => self.on_changes_lost(node, &changes),
            Input::File(contents) => self.on_file(&contents),
            Input::Tick => {}
            Input::Interrupt => {
                self.checks.on_interrupt();
                self.interrupt(EndReason::Stopped);
            }
            // Otherwise the engine would wait forever for a node.
            Input::Idle => self.interrupt(EndReason::Idle),
        }
    }

    fn run_timers(&mut self) {
        while let Some(timer) = self.timers.pop_due(self.now_ns) {
            match timer {
                Timer::Client(slot) => self.on_client_timer(slot),
                Timer::Timeout(slot) => self.on_client_timeout(slot),
                Timer::Retry(slot) => self.send_retry(slot),
                Timer::LeaseExpiry(slot) => self.on_lease_expired(slot),
                Timer::Link(link) => self.deliver_due(link),
                Timer::ReadyTimeout(node, incarnation) => self.on_ready_timeout(node, incarnation),
                Timer::FaultStart(index) => self.start_fault(index),
                Timer::TriggerArmed(index) => self.arm_message_trigger(index),
                Timer::TriggerTimeout(index) => self.on_trigger_timeout(index),
                Timer::FaultEnd(index) => self.stop_fault(index),
                Timer::Stream(sender) => self.on_stream_timer(sender),
                Timer::AdapterInit(process) => self.send_adapter_init(process),
                Timer::LeaderPoll => self.poll_leader(),
                Timer::LeaderTimeout(slot) => self.on_leader_timeout(slot),
                Timer::ElectionTimeout => self.on_election_timeout(),
                Timer::Restart(process) => self.restart_unless_down(process),
                Timer::CheckRound => self.start_check_round(),
                Timer::Probe(connection) => self.on_probe_timeout(connection),
                Timer::Script => drop(self.advance_script()),
                Timer::Phase => {}
            }
            self.advance_phase();
            if self.phase == Phase::Done {
                return;
            }
        }
    }

    fn emit(&mut self, event: Event) {
        // `now_ns` never decreases, so events are emitted in time order.
        debug_assert_eq!(event.time_ns(), self.now_ns, "the event has the wrong time");
        logging::log_event(&event);
        self.checks.on_event(&event);
        let ends_run =
            self.plan.options.stop_on_violation && self.milestones.violation_ns.is_none();
        if ends_run && self.checks.is_violated() {
            self.milestones.violation_ns = Some(event.time_ns());
            self.checks.on_interrupt();
            self.abort_reason = Some(EndReason::Violation);
        }
        self.apply_fork(&event);
        self.outputs.push(Output::Event(event));
    }

    /// Completes the checks and returns their results. The run must have finished.
    #[must_use]
    pub fn finish(self) -> EngineOutcome {
        debug_assert!(
            self.router.counters_match_queues(),
            "the router miscounted messages"
        );
        EngineOutcome {
            report: self.checks.finish(),
            milestones: self.milestones,
            exceeded_limit: self.services.memory.limit_error(),
            traffic: self.connections.counts,
            syncs: self.plan.can_lose_power().then_some(self.syncs.total),
            script: self.script.map(|script| (script.output, script.end)),
        }
    }
}
