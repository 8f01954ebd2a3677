//! Runs real processes in real time.

mod ports;
mod proxy;
mod relay;

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use engine::{EngineOutcome, Input, TimeNs};
use hardware::ClockSkew;
use results::document::StopReason;
use tokio::sync::mpsc;
use vtime::SocketCommand;
use workloads::Event;
use workloads::scenario::{ExitPolicy, Layout, Role};

use super::executor::{Driver, NodeBackend};
use super::{NodeReport, RunSpec, StopHandle};
use crate::program::Settings;
use crate::program::diagnose::stop_reason;
use crate::supervisor::cancellation::EXIT_GRACE_PERIOD;
use crate::supervisor::{
    NodeEvent, NodeEventKind, ProcessExit, ProcessState, SendError, StderrLog, Supervisor,
};
pub(crate) use ports::{MAX_LINGER, wait_for_ports};
pub(crate) use proxy::Proxy;

/// Capacity of the channel from the supervisor to the engine, in events.
const EVENT_CHANNEL_CAPACITY: usize = 1024;

/// Maximum number of events to receive in one batch.
const MAX_EVENT_BATCH: usize = 64;

/// Executes a run in real time, and passes each event to `sink` as it happens. A stop request ends
/// the run early. Returns after all processes have exited.
///
/// # Errors
///
/// Fails if the nodes' directories cannot be created.
#[expect(clippy::disallowed_methods, reason = "this driver runs in real time")]
pub(crate) async fn run(
    spec: &RunSpec<'_>,
    proxy: Proxy,
    homes_dir: &Path,
    sink: &mut dyn FnMut(&Event),
    stop: &mut StopHandle<'_>,
) -> io::Result<(Vec<NodeReport>, EngineOutcome)> {
    let (sender, mut events) = mpsc::channel(EVENT_CHANNEL_CAPACITY);
    let ids = &spec.plan.layout.ids;
    let limits = spec.limits.clone();
    tracing::debug!(bin = ?spec.plan.bin, cpu_limit = ?limits.max_cpu_time, "running in real time");
    let processes = ProcessBackend {
        settings: spec.settings,
        supervisor: Supervisor::new(
            &spec.programs,
            spec.nodes_dir,
            homes_dir,
            ids,
            limits,
            sender,
            spec.settings,
        )?,
        nodes: vec![NodeState::default(); ids.len()],
        proxy,
        layout: &spec.plan.layout,
    };

    let cpus = std::thread::available_parallelism().map_or(2, |count| count.get().max(2));
    let start_time = Instant::now();
    processes
        .supervisor
        .enable_stderr_timestamps(start_time.into());
    let engine = spec.engine(cpus, None);
    let files = spec.open_files(&|node| homes_dir.join(&ids[node]))?;
    let mut driver = Driver::start(engine, processes, files, sink);

    let mut batch = Vec::new();
    while !driver.is_done {
        driver.poll_reports();
        let deadline_ns = driver.next_deadline_ns();
        tokio::select! {
            () = stop.wait() => {
                driver.now_ns = elapsed_ns(start_time);
                driver.step(Input::Interrupt);
            }
            _ = events.recv_many(&mut batch, MAX_EVENT_BATCH) => {
                for event in batch.drain(..) {
                    if let Some(cause) = driver.backend.stop_reason(&event) {
                        stop.record(cause);
                        driver.step(Input::Interrupt);
                    }
                    driver.now_ns = elapsed_ns(start_time);
                    driver.on_node_event(event);
                }
            }
            (node, event) = driver.backend.proxy.next_event() => {
                driver.now_ns = elapsed_ns(start_time);
                driver.step(Input::Socket(node, event));
            }
            () = sleep_until_deadline(start_time, deadline_ns) => {
                driver.now_ns = elapsed_ns(start_time);
                driver.step(Input::Tick);
            }
        }
    }

    if let Some(reason) = driver.backend.unsupported_transport() {
        stop.record(reason);
    }
    let is_graceful = stop.reason.is_none() && driver.ends_gracefully();
    let (mut processes, checked_run) = driver.finish();
    let reports = processes.reports();
    if is_graceful {
        let _expired =
            tokio::time::timeout(EXIT_GRACE_PERIOD, processes.wait_for_exits(&mut events)).await;
    }

    processes.supervisor.shutdown().await;
    Ok((reports, checked_run))
}

/// Returns the nanoseconds elapsed since `start_time`.
fn elapsed_ns(start_time: Instant) -> TimeNs {
    u64::try_from(start_time.elapsed().as_nanos()).unwrap_or(TimeNs::MAX)
}

/// The driver's bookkeeping for one node.
#[derive(Debug, Clone, Default)]
struct NodeState {
    starts: u32,
    exit: Option<ProcessExit>,
    reported_stdin_full: bool,
}

/// The backend that runs nodes as supervised processes.
struct ProcessBackend<'a> {
    settings: &'a Settings,
    supervisor: Supervisor,
    nodes: Vec<NodeState>,
    proxy: Proxy,
    layout: &'a Layout,
}

impl Driver<'_, ProcessBackend<'_>> {
    fn on_node_event(&mut self, event: NodeEvent) {
        let NodeEvent {
            node,
            incarnation,
            kind,
        } = event;
        // Fire due timers first, because they may kill this process and start a new one.
        self.step(Input::Tick);
        // Ignore events from a killed process once its replacement has been started.
        if incarnation != self.backend.nodes[node].starts {
            tracing::trace!(node, incarnation, "event of a replaced process ignored");
            return;
        }

        match kind {
            NodeEventKind::Started { .. } => {
                self.backend.proxy.watch_ports(node);
                self.step(Input::Started(node));
            }
            NodeEventKind::StartFailed(error) => self.step(Input::StartFailed(node, error)),
            NodeEventKind::Lines(batch) => {
                for line in batch.iter() {
                    let is_logged = self.log_stdout(node, line, self.now_ns);
                    if is_logged {
                        self.log_stdout(node, b"\n", self.now_ns);
                    } else {
                        self.step(Input::Line(node, line));
                    }
                }
            }
            NodeEventKind::LineTooLong {
                prefix,
                limit_bytes,
            } => {
                let is_logged = self.log_stdout(node, &prefix, self.now_ns);
                if !is_logged {
                    self.step(Input::LineTooLong(node, &prefix, limit_bytes));
                }
            }
            NodeEventKind::PartialLine(partial) => {
                let is_logged = self.log_stdout(node, &partial, self.now_ns);
                if !is_logged {
                    self.step(Input::PartialLine(node, &partial));
                }
            }
            NodeEventKind::Unterminated(text) => self.record_unterminated(node, &text),
            NodeEventKind::Exited(exit) => {
                self.backend.nodes[node].exit = Some(exit);
                self.on_exit(
                    node,
                    exit.status,
                    self.backend.supervisor.stderr_tail(node),
                    self.backend.settings,
                );
            }
        }
    }
}

impl ProcessBackend<'_> {
    /// Returns the stop reason if this event ends the run: a CPU limit or a host failure.
    fn stop_reason(&self, event: &NodeEvent) -> Option<StopReason> {
        match &event.kind {
            NodeEventKind::Exited(exit) => {
                let id = &self.layout.ids[event.node];
                let stderr = self.supervisor.stderr_tail(event.node);
                stop_reason::from_exit_status(id, exit.status)
                    .or_else(|| stop_reason::from_sanitizer(id, exit.status, &stderr))
                    .or_else(|| self.suspicion(event.node, *exit, &stderr))
            }
            NodeEventKind::StartFailed(error) => stop_reason::from_start_error(error),
            _ => None,
        }
    }

    /// Returns a stop reason if the machine may have ended a process that must keep running. Any
    /// later response could be wrong only because that process is missing.
    fn suspicion(&self, node: usize, exit: ProcessExit, stderr: &[String]) -> Option<StopReason> {
        let process = &self.layout.processes[node];
        let may_exit = process.role == Role::Task || process.on_exit != ExitPolicy::Fail;
        if exit.killed_by_harness || may_exit {
            return None;
        }
        stop_reason::from_untraced_exit(&self.layout.ids[node], exit.status, stderr)
    }

    /// Returns a stop reason if a node serves a protocol that the proxy cannot route.
    fn unsupported_transport(&self) -> Option<StopReason> {
        let id = &self.layout.ids[self.proxy.find_udp_server()?];
        Some(StopReason::HostFailure(format!(
            "{id} listens on UDP, which needs virtual time"
        )))
    }

    /// Closes every node's stdin, and discards events until all nodes have exited.
    async fn wait_for_exits(&mut self, events: &mut mpsc::Receiver<NodeEvent>) {
        for node in 0..self.nodes.len() {
            self.supervisor.resume(node);
            self.supervisor.close_stdin(node);
        }

        while self.has_running_node() {
            let event = events.recv().await;
            if event.is_none() {
                break;
            }
        }
    }

    /// Returns whether any node's process still accepts input.
    fn has_running_node(&self) -> bool {
        (0..self.nodes.len())
            .filter_map(|node| self.supervisor.process_state(node))
            .any(ProcessState::accepts_input)
    }

    fn reports(&self) -> Vec<NodeReport> {
        let mut reports = Vec::new();
        for (node, state) in self.nodes.iter().enumerate() {
            let own_exit = state.exit.filter(|exit| !exit.killed_by_harness);
            reports.push(NodeReport {
                exit: own_exit.map(|exit| exit.status),
                starts: state.starts,
                stderr_tail: self.supervisor.stderr_tail(node),
                stderr_truncated: self.supervisor.is_stderr_truncated(node),
                uncaught: self
                    .supervisor
                    .with_stderr(node, |log| log.uncaught.error()),
            });
        }
        reports
    }
}

impl NodeBackend for ProcessBackend<'_> {
    const LINE_COST_NS: TimeNs = 0;

    fn with_stderr(&mut self, node: usize, read: impl FnOnce(&mut StderrLog)) {
        self.supervisor.with_stderr(node, read);
    }

    fn start(&mut self, node: usize) {
        if self.supervisor.start(node) {
            self.nodes[node].starts += 1;
            self.nodes[node].exit = None;
        }
    }

    fn send(&mut self, node: usize, line: &[u8], _now_ns: TimeNs) -> bool {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let result = self.supervisor.send(node, line);

        let is_full = matches!(result, Err(SendError::Full { .. }));
        if is_full && !self.nodes[node].reported_stdin_full {
            self.nodes[node].reported_stdin_full = true;
            return false;
        }
        true
    }

    fn close_stdin(&mut self, node: usize) {
        self.supervisor.close_stdin(node);
    }

    fn socket(&mut self, command: SocketCommand, _now_ns: TimeNs) {
        self.proxy.execute(command);
    }

    fn kill(&mut self, node: usize) {
        self.proxy.stop_watching(node);
        self.supervisor.kill(node);
    }

    /// Does nothing, because `run::clock` rejects plans with SIGTERM in real time.
    fn terminate(&mut self, _node: usize) {}

    fn pause(&mut self, node: usize) {
        self.supervisor.pause(node);
    }

    fn resume(&mut self, node: usize, _now_ns: TimeNs) {
        self.supervisor.resume(node);
    }

    /// Does nothing, because `run::clock` rejects plans with clock skew in real time.
    fn skew(&mut self, _node: usize, _change: ClockSkew, _now_ns: TimeNs) {}
}

/// Sleeps until `deadline_ns` after `start_time`, or forever if there is no deadline.
async fn sleep_until_deadline(start_time: Instant, deadline_ns: Option<TimeNs>) {
    match deadline_ns {
        Some(ns) => tokio::time::sleep_until((start_time + Duration::from_nanos(ns)).into()).await,
        None => std::future::pending().await,
    }
}
