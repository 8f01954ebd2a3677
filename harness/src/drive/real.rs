//! Runs real processes in real time.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use results::document::NodeExit;
use tokio::sync::mpsc;
use workloads::{Event, Workload};

use super::Stop;
use super::driver::{Driver, Hosts};
use crate::core::{Core, HostLimits, Input, Judged, TimeNs};
use crate::plan::{ClockChange, Plan};
use crate::stop::{Cause, EXIT_GRACE};
use crate::supervisor::{
    End, Exit, ExitStatus, Lifecycle, Limits, NodeEvent, NodeEventKind, Program, Supervisor,
    Undelivered,
};

/// Capacity of the channel from the supervisor to the core, in events.
const EVENT_ROOM: usize = 1024;

/// Maximum number of events that are taken at once.
const EVENTS_AT_ONCE: usize = 64;

/// What remains of a node after a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NodeReport {
    /// How its last process ended, if it did so by itself.
    pub(crate) exit: Option<NodeExit>,
    /// How often it was started.
    pub(crate) starts: u32,
    /// The last lines of its stderr.
    pub(crate) stderr_tail: Vec<String>,
    /// Whether its stderr was longer than what was kept.
    pub(crate) stderr_truncated: bool,
}

/// Runs a plan with this program. Every event goes to the sink as it happens; a request to
/// stop ends the run early. Returns when no process is left.
///
/// # Errors
/// When the nodes' directories cannot be made.
#[expect(clippy::disallowed_methods, reason = "here real time enters")]
pub(crate) async fn run(
    plan: &Plan,
    workload: &'static Workload,
    program: &Program,
    nodes_dir: &Path,
    limits: HostLimits,
    sink: &mut dyn FnMut(&Event),
    stop: &mut Stop<'_>,
) -> io::Result<(Vec<NodeReport>, Judged)> {
    let (sender, mut events) = mpsc::channel(EVENT_ROOM);
    let ids = &plan.node_ids;
    let of_nodes = Limits {
        cpu: stop.stops.budget.cpu_limit(plan.options.time_limit),
        ..Limits::default()
    };
    let processes = Processes {
        supervisor: Supervisor::new(program, nodes_dir, ids, of_nodes, sender)?,
        nodes: vec![NodeState::default(); ids.len()],
        ids,
    };
    let begun = Instant::now();
    processes.supervisor.time_stderr_from(begun.into());
    let mut driver = Driver::begin(Core::new(plan, workload, limits), processes, sink);
    let mut batch = Vec::new();
    while !driver.is_done {
        tokio::select! {
            reason = stop.requested() => {
                driver.now_ns = since(begun);
                driver.step(Input::Interrupt(reason));
            }
            _ = events.recv_many(&mut batch, EVENTS_AT_ONCE) => {
                for event in batch.drain(..) {
                    if let Some(cause) = driver.hosts.limit_met(&event) {
                        let reason = stop.remember(cause);
                        driver.step(Input::Interrupt(reason));
                    }
                    driver.now_ns = since(begun);
                    driver.node_event(event);
                }
            }
            () = until(begun, driver.next_deadline_ns()) => {
                driver.now_ns = since(begun);
                driver.step(Input::Tick);
            }
        }
    }
    let is_graceful = stop.cause.is_none() && !driver.was_aborted();
    let (mut processes, judged) = driver.finish();
    let reports = processes.reports();
    if is_graceful {
        let _expired = tokio::time::timeout(EXIT_GRACE, processes.close_stdin(&mut events)).await;
    }
    processes.supervisor.shutdown().await;
    Ok((reports, judged))
}

/// Time since the run began.
fn since(begun: Instant) -> TimeNs {
    u64::try_from(begun.elapsed().as_nanos()).unwrap_or(TimeNs::MAX)
}

/// What the driver remembers of a node.
#[derive(Debug, Clone, Default)]
struct NodeState {
    starts: u32,
    exit: Option<Exit>,
    said_not_reading: bool,
}

/// The processes of all nodes.
struct Processes<'a> {
    supervisor: Supervisor,
    nodes: Vec<NodeState>,
    ids: &'a [String],
}

impl Driver<'_, Processes<'_>> {
    fn node_event(&mut self, event: NodeEvent) {
        let NodeEvent {
            node,
            incarnation,
            kind,
        } = event;
        // What is due by now comes first: it may be this process's end and a new one's beginning.
        self.step(Input::Tick);
        // What a killed process had still written or done is over once its successor is asked for.
        if incarnation != self.hosts.nodes[node].starts {
            return;
        }
        match kind {
            NodeEventKind::Started { .. } => self.step(Input::Started(node)),
            NodeEventKind::StartFailed(error) => {
                let hint = error.hint().unwrap_or_default();
                self.step(Input::StartFailed(node, error.to_string(), hint));
            }
            NodeEventKind::Lines(batch) => {
                for line in batch.iter() {
                    self.step(Input::Line(node, line));
                }
            }
            NodeEventKind::LineTooLong {
                prefix,
                limit_bytes,
            } => self.step(Input::LineTooLong(node, &prefix, limit_bytes)),
            NodeEventKind::Unterminated(text) => self.note_unterminated(node, &text),
            NodeEventKind::PartialLine(half) => self.step(Input::HalfLine(node, &half)),
            NodeEventKind::Exited(exit) => {
                let End { how, error } = self.hosts.exited(node, exit);
                self.step(Input::Exited(node, how, error));
            }
        }
    }
}

impl Processes<'_> {
    /// Returns why this event ends the run: a node's CPU limit, or a failure of the machine.
    fn limit_met(&self, event: &NodeEvent) -> Option<Cause> {
        match &event.kind {
            NodeEventKind::Exited(exit) => Cause::of_exit(&self.ids[event.node], exit.status),
            NodeEventKind::StartFailed(error) => Cause::of_start(error),
            _ => None,
        }
    }

    fn exited(&mut self, node: usize, exit: Exit) -> End {
        self.nodes[node].exit = Some(exit);
        End::of(exit.status, &self.supervisor.stderr_tail(node))
    }

    /// Closes every node's stdin, and discards events until all nodes have exited.
    async fn close_stdin(&mut self, events: &mut mpsc::Receiver<NodeEvent>) {
        let nodes = 0..self.nodes.len();
        for node in nodes.clone() {
            self.supervisor.resume(node);
            self.supervisor.close_stdin(node);
        }
        let is_running = |node| {
            self.supervisor
                .lifecycle(node)
                .is_some_and(Lifecycle::takes_input)
        };
        while nodes.clone().any(is_running) && events.recv().await.is_some() {}
    }

    fn reports(&self) -> Vec<NodeReport> {
        let report = |(node, state): (usize, &NodeState)| NodeReport {
            exit: state
                .exit
                .filter(|e| !e.by_harness)
                .map(|e| exit_of(e.status)),
            starts: state.starts,
            stderr_tail: self.supervisor.stderr_tail(node),
            stderr_truncated: self.supervisor.stderr_truncated(node),
        };
        self.nodes.iter().enumerate().map(report).collect()
    }
}

impl Hosts for Processes<'_> {
    const LINE_NS: TimeNs = 0;

    fn start(&mut self, node: usize) {
        if self.supervisor.start(node) {
            self.nodes[node].starts += 1;
            self.nodes[node].exit = None;
        }
    }

    fn send(&mut self, node: usize, line: &[u8], _now_ns: TimeNs) -> bool {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let is_full = matches!(
            self.supervisor.send(node, line),
            Err(Undelivered::Full { .. })
        );
        !is_full || std::mem::replace(&mut self.nodes[node].said_not_reading, true)
    }

    fn kill(&mut self, node: usize) {
        self.supervisor.kill(node);
    }

    fn pause(&mut self, node: usize) {
        self.supervisor.pause(node);
    }

    fn resume(&mut self, node: usize) {
        self.supervisor.resume(node);
    }

    /// No plan for real time skews clocks: `run::clock` refuses it there.
    fn skew(&mut self, _node: usize, _change: ClockChange, _now_ns: TimeNs) {}
}

pub(crate) fn exit_of(status: ExitStatus) -> NodeExit {
    match status {
        ExitStatus::Code(code) => NodeExit {
            code: Some(code),
            signal: None,
        },
        ExitStatus::Signal(signal) => NodeExit {
            code: None,
            signal: Some(signal),
        },
        ExitStatus::Unknown | ExitStatus::Spent(_) => NodeExit {
            code: None,
            signal: None,
        },
    }
}

/// Sleeps until a time of the run; for ever when there is none.
async fn until(begun: Instant, deadline_ns: Option<TimeNs>) {
    match deadline_ns {
        Some(ns) => tokio::time::sleep_until((begun + Duration::from_nanos(ns)).into()).await,
        None => std::future::pending().await,
    }
}
