//! Finds the point at which `splitbrain debug` stops, and replays a run up to there.

use checker::report::Anomaly;
use results::VerdictDocument;
use results::timeline::{Entry, Timeline};
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind, NodeEventKind};

use crate::batch::error::FatalError;
use crate::batch::executor::Executor;
use crate::driver::virtual_time::debugger::{Point, Request, Session};
use crate::driver::virtual_time::{Probes, find_hang};
use crate::os;
use crate::program::Program;
use crate::run::recorded_run::RecordedRun;
use crate::run::{self, ClockMode, RunLocation};

/// A point, and the process that it is about.
pub(crate) type Place = (Point, Option<String>);

/// The events of a recorded run.
pub(crate) struct RunEvents<'a> {
    recorded: &'a RecordedRun,
    entries: Vec<Entry>,
}

/// Returns the error for an operation `number` that is not among the ascending `valid` ones.
pub(crate) fn unknown_op(number: u64, valid: &[u64]) -> FatalError {
    let at = valid.partition_point(|it| *it < number);
    let near = Vec::from_iter(
        valid
            .iter()
            .skip(at.saturating_sub(2))
            .take(4)
            .map(u64::to_string),
    );
    FatalError::usage(match valid.last() {
        Some(last) => format!(
            "the run has no op {number}. The last is op {last}, and the nearest are {}.",
            near.join(", ")
        ),
        None => "the run has no operations".to_owned(),
    })
}

/// Fails if `time_ns` is after the end of the run.
pub(crate) fn check_time(time_ns: u64, end_ns: u64) -> Result<(), FatalError> {
    let [time, end] = [time_ns, end_ns].map(|it| (it / 1000) as f64 / 1e6);
    match time_ns <= end_ns {
        true => Ok(()),
        false => Err(FatalError::usage(format!(
            "{time} s is after the end of the run, which lasts from 0 to {end} s"
        ))),
    }
}

impl<'a> RunEvents<'a> {
    pub(crate) fn read(recorded: &'a RecordedRun) -> Result<Self, FatalError> {
        let entries = Timeline::open(&recorded.directory, &[])?.collect::<Result<_, _>>()?;
        Ok(Self { recorded, entries })
    }

    fn messages(&self) -> impl DoubleEndedIterator<Item = &MessageEvent> {
        self.entries.iter().filter_map(Entry::message)
    }

    pub(crate) fn at_time(&self, time_ns: u64) -> Result<Place, FatalError> {
        check_time(time_ns, self.entries.last().map_or(0, Entry::time_ns))
            .map(|()| (Point::Time(time_ns), None))
    }

    /// Returns the arrival of a message at a process, or else the input that preceded its sending.
    pub(crate) fn at_message(&self, id: u64) -> Result<Place, FatalError> {
        let Some(sent) = self.messages().find(|it| it.id == id) else {
            let last = self.messages().map(|it| it.id).max();
            let valid = last.map_or("none".to_owned(), |it| format!("messages 0 to {it}"));
            return Err(FatalError::usage(format!(
                "the run has no message {id}. It has {valid}."
            )));
        };
        let is_process = self
            .recorded
            .plan
            .layout
            .ids
            .iter()
            .any(|it| **it == *sent.dest);
        let arrival = self
            .messages()
            .find(|it| is_process && it.id == id && it.kind == MessageEventKind::Deliver);
        Ok(arrival.map_or_else(|| self.before_sending(sent), arrival_of))
    }

    /// A message that follows no input closely was sent by a timer.
    fn before_sending(&self, sent: &MessageEvent) -> Place {
        const HANDLING_NS: u64 = 1_000_000;
        let (sender, start_ns) = (
            sent.actual_sender(),
            sent.time_ns.saturating_sub(HANDLING_NS),
        );
        let earlier = self.messages().take_while(|it| it.id != sent.id);
        let inputs = earlier.filter(|it| {
            it.kind == MessageEventKind::Deliver && *it.dest == *sender && it.time_ns >= start_ns
        });
        inputs
            .last()
            .map_or((Point::Time(start_ns), Some(sender.to_owned())), arrival_of)
    }

    /// Returns the arrival of an operation's request. With an adapter, this is the first data that
    /// the adapter sends for it.
    pub(crate) fn at_op(&self, number: u64) -> Result<Place, FatalError> {
        let mut ops = self.entries.iter().filter_map(|it| match it {
            Entry::Event(Event::Invoke(op)) => Some(op),
            _ => None,
        });
        let numbers = Vec::from_iter(ops.clone().map(|it| it.index + 1));
        let op = ops
            .find(|it| it.index + 1 == number)
            .ok_or_else(|| unknown_op(number, &numbers))?;
        let request = self.messages().find(|it| Some(it.id) == op.message);
        let is_end = |it: &Entry| match it {
            Entry::Event(Event::Complete(end)) => end.invocation.index == op.index,
            _ => false,
        };
        let is_request = |it: &&MessageEvent| {
            it.kind == MessageEventKind::Deliver
                && match self.recorded.plan.layout.has_adapters() {
                    true => request.is_some_and(|first| {
                        it.id > first.id && it.src == first.src && it.note.is_none()
                    }),
                    false => Some(it.id) == op.message,
                }
        };
        let arrival = self
            .entries
            .iter()
            .take_while(|it| !is_end(it))
            .filter_map(Entry::message)
            .find(is_request);
        Ok(arrival.map_or((Point::Time(op.time_ns), Some(op.node.clone())), arrival_of))
    }

    /// Returns the request of the first anomaly. If `wants_result`, a crash or a hang is shown
    /// after it has happened instead.
    pub(crate) fn at_anomaly(&self, wants_result: bool) -> Place {
        let checks = self
            .recorded
            .verdict
            .as_ref()
            .map_or(&[][..], |it| &it.checks);
        let anomaly = VerdictDocument::primary_failure(checks).and_then(|it| it.anomalies.first());
        let Some(
            anomaly @ Anomaly {
                nodes,
                ops,
                messages,
                kind,
                ..
            },
        ) = anomaly
        else {
            return (Point::End, None);
        };
        let (node, is_hang) = (nodes.first(), find_hang(checks) == Some(anomaly));
        let op = node
            .filter(|_| is_hang && !ops.is_empty())
            .and_then(|it| self.first_unanswered(it))
            .or(ops.iter().max().copied());
        let message = self
            .messages()
            .find(|it| Some(&it.id) == messages.iter().max());
        let place = match (op, message) {
            _ if wants_result && (is_hang || kind.as_str().starts_with("exited")) => None,
            (Some(index), _) => self.at_op(index + 1).ok(),
            (_, Some(sent)) if nodes.iter().any(|it| it == sent.actual_sender()) => {
                Some(self.before_sending(sent))
            }
            (_, Some(sent)) => self.at_message(sent.id).ok(),
            (None, None) => node.and_then(|it| self.before_problem(it)),
        };
        place.unwrap_or((Point::End, node.cloned()))
    }

    /// Returns the last input of a node before its first problem.
    fn before_problem(&self, node: &str) -> Option<Place> {
        let is_problem = |it: &Entry| match it {
            Entry::Event(Event::Node(it)) => {
                *it.node == *node && matches!(it.kind, NodeEventKind::Problem(_))
            }
            _ => false,
        };
        let earlier = self.entries[..self.entries.iter().position(is_problem)?].iter();
        earlier
            .filter_map(Entry::message)
            .rfind(|it| it.kind == MessageEventKind::Deliver && *it.dest == *node)
            .map(arrival_of)
    }

    /// Returns the first operation that ended after the node's last response. A node that hangs
    /// never reads the later requests.
    fn first_unanswered(&self, node: &str) -> Option<u64> {
        let ends = self.entries.iter().rev().filter_map(|it| match it {
            Entry::Event(Event::Complete(op)) if op.invocation.node == node => Some(op),
            _ => None,
        });
        ends.take_while(|it| it.completion.message.is_none())
            .map(|it| it.invocation.index)
            .min()
    }
}

fn arrival_of(message: &MessageEvent) -> Place {
    (Point::Message(message.id), Some(message.dest.to_string()))
}

/// Replays a run under the user's control, and keeps no files. Returns when the tool has exited.
pub(crate) fn debug(
    recorded: &RecordedRun,
    program: &Program,
    request: Request,
    executor: &mut Executor,
) -> Result<(Session, VerdictDocument), FatalError> {
    let scratch = tempfile::tempdir()?;
    let location = RunLocation::Exact(scratch.path().join("run"));
    let mut probes = Probes {
        debugger: Some((request, Session::default())),
        ..Probes::default()
    };
    // The driver cannot poll for signals while a tool waits for its user.
    os::restore_termination_signals();
    let result = executor.block_on(async |stop| {
        run::run_with_probes(
            &recorded.plan,
            program,
            &location,
            ClockMode::Virtual,
            &mut |_| {},
            stop,
            &mut probes,
        )
        .await
    });
    let (_, mut session) = probes.debugger.expect("the run keeps its probes");
    if let Some(gdb) = session.gdb.take() {
        gdb.wait()?;
    }
    Ok((session, result?.0))
}
