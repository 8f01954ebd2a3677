//! Finds the point at which `splitbrain debug` stops, and replays a run up to there.

use checker::history::Invocation;
use checker::report::{Anomaly, AnomalyKind};
use results::VerdictDocument;
use results::timeline::{Entry, Timeline};
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind, NodeEvent, NodeEventKind};

use crate::driver::virtual_time::debugger::{Point, Request, Session};
use crate::driver::virtual_time::{Probes, find_hang};
use crate::error::FatalError;
use crate::os;
use crate::program::Program;
use crate::program::sandbox_policy::ScratchDir;
use crate::run::recorded_run::RecordedRun;
use crate::run::{self, RunLocation};
use crate::supervisor::ClockMode;
use crate::workers::Executor;

/// A point, and the process that it is about.
#[derive(Clone)]
pub(crate) struct Place {
    pub(crate) point: Point,
    pub(crate) process: Option<String>,
}

impl Place {
    /// Returns the arrival of a message at its destination.
    fn arrival_of(message: &MessageEvent) -> Self {
        Self {
            point: Point::Message(message.id),
            process: Some(message.dest.to_string()),
        }
    }
}

/// The events of a recorded run.
pub(crate) struct RunEvents<'a> {
    recorded: &'a RecordedRun,
    entries: Vec<Entry>,
}

/// Returns the error for an operation `number` that is not among the ascending `valid` ones.
pub(crate) fn unknown_op(number: u64, valid: &[u64]) -> FatalError {
    const NEIGHBORS_PER_SIDE: usize = 2;

    let Some(last) = valid.last() else {
        return FatalError::usage("the run has no operations");
    };
    let position = valid.partition_point(|op| *op < number);
    let nearest: Vec<String> = valid
        .iter()
        .skip(position.saturating_sub(NEIGHBORS_PER_SIDE))
        .take(2 * NEIGHBORS_PER_SIDE)
        .map(u64::to_string)
        .collect();
    FatalError::usage(format!(
        "the run has no op {number}. The last is op {last}, and the nearest are {}.",
        nearest.join(", ")
    ))
}

/// Fails if `time_ns` is after the end of the run.
pub(crate) fn check_time(time_ns: u64, end_ns: u64) -> Result<(), FatalError> {
    if time_ns <= end_ns {
        return Ok(());
    }

    // Show whole microseconds.
    let to_seconds = |ns: u64| (ns / 1000) as f64 / 1e6;
    Err(FatalError::usage(format!(
        "{} s is after the end of the run, which lasts from 0 to {} s",
        to_seconds(time_ns),
        to_seconds(end_ns)
    )))
}

impl<'a> RunEvents<'a> {
    pub(crate) fn read(recorded: &'a RecordedRun) -> Result<Self, FatalError> {
        let entries = Timeline::open(&recorded.directory, &[])?.collect::<Result<_, _>>()?;
        Ok(Self { recorded, entries })
    }

    fn messages(&self) -> impl DoubleEndedIterator<Item = &MessageEvent> {
        self.entries.iter().filter_map(Entry::message)
    }

    /// Returns the invocations of all operations, in order.
    fn invocations(&self) -> impl Iterator<Item = &Invocation> {
        self.entries.iter().filter_map(|entry| match entry {
            Entry::Event(Event::Invoke(op)) => Some(op.as_ref()),
            _ => None,
        })
    }

    pub(crate) fn at_time(&self, time_ns: u64) -> Result<Place, FatalError> {
        let end_ns = self.entries.last().map_or(0, Entry::time_ns);
        check_time(time_ns, end_ns)?;
        Ok(Place {
            point: Point::Time(time_ns),
            process: None,
        })
    }

    /// Returns the arrival of a message at a process, or else the input that preceded its sending.
    pub(crate) fn at_message(&self, id: u64) -> Result<Place, FatalError> {
        let Some(sent) = self.messages().find(|message| message.id == id) else {
            let valid = match self.messages().map(|message| message.id).max() {
                Some(last_id) => format!("messages 0 to {last_id}"),
                None => "none".to_owned(),
            };
            return Err(FatalError::usage(format!(
                "the run has no message {id}. It has {valid}."
            )));
        };

        let processes = &self.recorded.plan.layout.ids;
        let is_for_process = processes.iter().any(|process| **process == *sent.dest);
        let arrival = self
            .messages()
            .find(|message| message.id == id && message.kind == MessageEventKind::Deliver);
        match arrival {
            Some(arrival) if is_for_process => Ok(Place::arrival_of(arrival)),
            _ => Ok(self.before_sending(sent)),
        }
    }

    /// A message that follows no input closely was sent by a timer.
    fn before_sending(&self, sent: &MessageEvent) -> Place {
        const HANDLING_NS: u64 = 1_000_000;

        let sender = sent.actual_sender();
        let start_ns = sent.time_ns.saturating_sub(HANDLING_NS);
        let last_input = self
            .messages()
            .take_while(|message| message.id != sent.id)
            .filter(|message| is_delivery_to(message, sender) && message.time_ns >= start_ns)
            .last();
        match last_input {
            Some(input) => Place::arrival_of(input),
            None => Place {
                point: Point::Time(start_ns),
                process: Some(sender.to_owned()),
            },
        }
    }

    /// Returns the arrival of an operation's request. With an adapter, this is the first data that
    /// the adapter sends for it.
    pub(crate) fn at_op(&self, number: u64) -> Result<Place, FatalError> {
        let Some(op) = self.invocations().find(|op| op.index + 1 == number) else {
            let numbers: Vec<u64> = self.invocations().map(|op| op.index + 1).collect();
            return Err(unknown_op(number, &numbers));
        };
        match self.find_request_arrival(op) {
            Some(arrival) => Ok(Place::arrival_of(arrival)),
            None => Ok(Place {
                point: Point::Time(op.time_ns),
                process: Some(op.node.clone()),
            }),
        }
    }

    /// Returns the delivery of an operation's request, unless the operation completes first.
    fn find_request_arrival(&self, op: &Invocation) -> Option<&MessageEvent> {
        let request_id = op.message?;
        let request = self.messages().find(|message| message.id == request_id)?;

        let is_completion = |entry: &Entry| match entry {
            Entry::Event(Event::Complete(end)) => end.invocation.index == op.index,
            _ => false,
        };
        let mut deliveries = self
            .entries
            .iter()
            .take_while(|entry| !is_completion(entry))
            .filter_map(Entry::message)
            .filter(|message| message.kind == MessageEventKind::Deliver);

        if self.recorded.plan.layout.has_adapters() {
            deliveries.find(|message| {
                message.id > request_id && message.src == request.src && message.note.is_none()
            })
        } else {
            deliveries.find(|message| message.id == request_id)
        }
    }

    /// Returns the request of the first anomaly. If `wants_result`, a crash or a hang is shown
    /// after it has happened instead.
    pub(crate) fn at_anomaly(&self, wants_result: bool) -> Place {
        let checks = match &self.recorded.verdict {
            Some(verdict) => verdict.checks.as_slice(),
            None => &[],
        };
        let failed_check = VerdictDocument::primary_failure(checks);
        let Some(anomaly) = failed_check.and_then(|check| check.anomalies.first()) else {
            return Place {
                point: Point::End,
                process: None,
            };
        };

        let end = Place {
            point: Point::End,
            process: anomaly.nodes.first().cloned(),
        };
        let is_hang = find_hang(checks) == Some(anomaly);
        let is_crash = anomaly.kind.as_str().starts_with("exited");
        if wants_result && (is_hang || is_crash) {
            return end;
        }
        if anomaly.kind == AnomalyKind::TimedOut {
            return end;
        }
        self.before_task_failure(anomaly)
            .or_else(|| self.before_anomaly(anomaly, is_hang))
            .unwrap_or(end)
    }

    /// Returns the failed test or assertion of the first anomaly, if it is in Python.
    pub(crate) fn at_python_failure(&self) -> Option<Place> {
        let checks = &self.recorded.verdict.as_ref()?.checks;
        let anomaly = VerdictDocument::primary_failure(checks)?
            .anomalies
            .first()?;
        let location = anomaly.failed_test()?.location.as_ref()?;
        let task = anomaly
            .nodes
            .first()
            .filter(|_| location.contains(".py:"))?;

        let start = *self.last_attempt(task).first()?;
        Some(Place {
            point: Point::Failure(start.time_ns),
            process: Some(task.clone()),
        })
    }

    /// Returns a moment just before a task has reported its failure.
    fn before_task_failure(&self, anomaly: &Anomaly) -> Option<Place> {
        /// A process may be this far ahead of the clock.
        const LOOKAHEAD_NS: u64 = 2_000_000;

        let site = anomaly.failed_test()?;
        let task = anomaly.nodes.first()?;
        let events = self.last_attempt(task);
        let failure = events.iter().find(|event| {
            event.failed_test().as_ref() == Some(&site.name)
                || matches!(event.kind, NodeEventKind::Exited(_))
        })?;

        let time_ns = failure
            .time_ns
            .saturating_sub(LOOKAHEAD_NS)
            .max(events[0].time_ns);
        Some(Place {
            point: Point::Time(time_ns),
            process: Some(task.clone()),
        })
    }

    /// Returns the events of a process, from its last start on.
    fn last_attempt(&self, process: &str) -> Vec<&NodeEvent> {
        let mut events = Vec::new();
        for entry in &self.entries {
            if let Entry::Event(Event::Node(event)) = entry
                && *event.node == *process
            {
                if let NodeEventKind::Starting(_) = event.kind {
                    events.clear();
                }
                events.push(event);
            }
        }
        events
    }

    /// Locates an anomaly by its operations, or else by its messages, or else by its node.
    fn before_anomaly(&self, anomaly: &Anomaly, is_hang: bool) -> Option<Place> {
        let node = anomaly.nodes.first();
        if let Some(&last_op) = anomaly.ops.iter().max() {
            let index = match node {
                Some(node) if is_hang => self.first_unanswered(node).unwrap_or(last_op),
                _ => last_op,
            };
            return self.at_op(index + 1).ok();
        }

        if let Some(&last_id) = anomaly.messages.iter().max()
            && let Some(sent) = self.messages().find(|message| message.id == last_id)
        {
            let blames_sender = anomaly
                .nodes
                .iter()
                .any(|name| name == sent.actual_sender());
            return if blames_sender {
                Some(self.before_sending(sent))
            } else {
                self.at_message(sent.id).ok()
            };
        }

        self.before_problem(node?)
    }

    /// Returns the last input of a node before its first problem.
    fn before_problem(&self, node: &str) -> Option<Place> {
        let problem_index = self.entries.iter().position(|entry| match entry {
            Entry::Event(Event::Node(event)) => {
                *event.node == *node && matches!(event.kind, NodeEventKind::Problem(_))
            }
            _ => false,
        })?;
        self.entries[..problem_index]
            .iter()
            .filter_map(Entry::message)
            .rfind(|message| is_delivery_to(message, node))
            .map(Place::arrival_of)
    }

    /// Returns the first operation that ended after the node's last response. A node that hangs
    /// never reads the later requests.
    fn first_unanswered(&self, node: &str) -> Option<u64> {
        let completed_ops = self.entries.iter().filter_map(|entry| match entry {
            Entry::Event(Event::Complete(op)) if op.invocation.node == node => Some(op),
            _ => None,
        });
        completed_ops
            .rev()
            .take_while(|op| op.completion.message.is_none())
            .map(|op| op.invocation.index)
            .min()
    }
}

/// Returns whether the event is the arrival of a message at `process`.
fn is_delivery_to(message: &MessageEvent, process: &str) -> bool {
    message.kind == MessageEventKind::Deliver && *message.dest == *process
}

/// Replays a run under the user's control, and keeps no files. Returns when the tool has exited.
pub(crate) fn debug(
    recorded: &RecordedRun,
    program: &Program,
    request: Request,
    executor: &mut Executor,
) -> Result<(Session, VerdictDocument), FatalError> {
    let scratch = ScratchDir::create(&executor.settings)?;
    let location = RunLocation::Exact(scratch.path().join("run"));
    let mut probes = Probes {
        debugger: Some((request, Session::default())),
        ..Probes::default()
    };

    // The driver cannot poll for signals while a tool waits for its user.
    os::restore_termination_signals();
    let result = executor.block_on(async |stop, settings| {
        let planned = run::PlannedRun {
            plan: &recorded.plan,
            program,
            location: &location,
            clock: ClockMode::Virtual,
        };
        run::run_with_probes(planned, &mut |_| {}, stop, &mut probes, settings).await
    });

    let (_, mut session) = probes.debugger.expect("the run keeps its probes");
    if let Some(gdb) = session.gdb.take() {
        gdb.wait()?;
    }
    let (verdict, _) = result?;
    Ok((session, verdict))
}
