//! The events of a run that was recorded: its history and its journal, merged as they happened.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use checker::EventKind;
use checker::run::{Completion, HistoryLine, Invocation, Operation};
use protocol::{RawValue, Service};
use results::RunDir;
use results::run_dir::{HISTORY, JOURNAL, JournalEvent, JournalLine, RunDirError};
use serde::Deserialize;
use workloads::Event;
use workloads::event::{
    FaultEvent, MessageEvent, MessageStep, NodeEvent, NodeEventKind, ProblemEvent,
};
use workloads::options::Fault;
use workloads::problem::Problem;

use super::record::{KILLED, PAUSED, READY, RESUMED};
use crate::plan::Plan;

/// Hands all events of a run to the sink, in the order in which they happened.
///
/// # Errors
/// When a file cannot be read, or has a line that no run writes.
pub(super) fn replay_events(
    directory: &RunDir,
    plan: &Plan,
    sink: &mut dyn FnMut(&Event),
) -> Result<(), RunDirError> {
    let mut operations = operations(directory)?;
    let mut journal = directory.read_journal()?;
    let mut messages = Messages {
        plan,
        bodies: BTreeMap::new(),
    };
    while let Some(text) = journal.next_line()? {
        let line = JournalLine::parse(text).map_err(damaged(directory, JOURNAL))?;
        // An invocation comes before its request is sent, a completion after its reply arrived.
        while let Some(next) = operations.front()
            && next.precedes(&line, &messages)
        {
            operations.pop_front().iter().for_each(|op| sink(&op.event));
        }
        let event = messages.event(&line);
        event.iter().for_each(&mut *sink);
    }
    operations.iter().for_each(|op| sink(&op.event));
    Ok(())
}

fn damaged(directory: &RunDir, file: &str) -> impl FnOnce(serde_json::Error) -> RunDirError {
    let path = directory.path().join(file);
    |source| RunDirError::Parse { path, source }
}

/// An event of the history.
struct Entry {
    event: Event,
    /// The request that it sends, or the reply that completes it.
    message: Option<u64>,
}

impl Entry {
    /// Whether it happened before this line of the journal was written.
    fn precedes(&self, line: &JournalLine<'_>, sent: &Messages<'_>) -> bool {
        let time_ns = self.event.time_ns();
        let is_invocation = matches!(self.event, Event::Invoke(_));
        match (time_ns.cmp(&line.time), self.message) {
            (std::cmp::Ordering::Less, _) | (std::cmp::Ordering::Equal, None) => true,
            (std::cmp::Ordering::Greater, _) => false,
            (_, Some(message)) if is_invocation => line.id.is_none_or(|id| id >= message),
            (_, Some(message)) => sent.bodies.contains_key(&message) && line.id != Some(message),
        }
    }
}

fn operations(directory: &RunDir) -> Result<VecDeque<Entry>, RunDirError> {
    let (mut all, mut pending) = (VecDeque::new(), BTreeMap::new());
    let mut history = directory.read_history()?;
    while let Some(text) = history.next_line()? {
        let line: HistoryLine =
            serde_json::from_slice(text).map_err(damaged(directory, HISTORY))?;
        let message = line.message;
        let event = match line.kind {
            EventKind::Invoke => {
                let invocation = invocation(line);
                pending.insert(invocation.process, invocation.clone());
                Event::Invoke(Box::new(invocation))
            }
            _ => match pending.remove(&line.process) {
                Some(invocation) => Event::Complete(Box::new(Operation {
                    invocation,
                    completion: completion(line),
                })),
                None => continue,
            },
        };
        all.push_back(Entry { event, message });
    }
    Ok(all)
}

fn invocation(line: HistoryLine) -> Invocation {
    Invocation {
        index: line.index,
        time_ns: line.time,
        process: line.process,
        f: line.f,
        key: line.key,
        value: line.value,
        node: line.node.unwrap_or_default(),
        message: line.message,
        is_final: line.is_final,
    }
}

fn completion(line: HistoryLine) -> Completion {
    Completion {
        index: line.index,
        time_ns: line.time,
        kind: line.kind,
        value: line.value,
        message: line.message,
        error: line.error,
    }
}

/// What the journal says once of each message.
struct Messages<'a> {
    plan: &'a Plan,
    /// By message: its body, while it is in flight.
    bodies: BTreeMap<u64, Arc<RawValue>>,
}

#[derive(Deserialize)]
struct FaultDetails {
    fault: Fault,
    begins: bool,
    nodes: Vec<String>,
}

#[derive(Deserialize)]
struct ProblemDetails {
    problem: String,
    hint: String,
    message: Option<u64>,
    op: Option<u64>,
}

impl Messages<'_> {
    fn event(&mut self, line: &JournalLine<'_>) -> Option<Event> {
        let why = line.why.as_deref().unwrap_or_default();
        let step = match line.event {
            JournalEvent::Send => MessageStep::Send,
            JournalEvent::Deliver => MessageStep::Deliver,
            JournalEvent::Drop => MessageStep::Drop,
            JournalEvent::Fault => {
                let details: FaultDetails = serde_json::from_str(line.body?.get()).ok()?;
                return Some(Event::Fault(FaultEvent {
                    time_ns: line.time,
                    fault: details.fault,
                    begins: details.begins,
                    what: why
                        .rsplit_once(" (")
                        .map_or(why, |(what, _)| what)
                        .to_owned(),
                    nodes: details.nodes,
                }));
            }
            JournalEvent::Node => return self.node_event(line, why),
        };
        let id = line.id?;
        if let Some(body) = line.body {
            self.bodies.insert(id, Arc::from(body.to_owned()));
        }
        let (src, dest) = (line.src.as_deref()?, line.dest.as_deref()?);
        let is_node = |name: &str| self.plan.node_ids.iter().any(|id| id == name);
        Some(Event::Message(MessageEvent {
            time_ns: line.time,
            id,
            step,
            src: src.into(),
            dest: dest.into(),
            between_nodes: Service::at(dest).is_some()
                || is_node(dest) && (is_node(src) || Service::at(src).is_some()),
            body: self.bodies.get(&id).cloned()?,
            why: line.why.as_deref().map(Into::into),
        }))
    }

    /// Starts and exits of processes are for people; no check needs them.
    fn node_event(&self, line: &JournalLine<'_>, why: &str) -> Option<Event> {
        let kind = match line.body {
            Some(body) => {
                let details: ProblemDetails = serde_json::from_str(body.get()).ok()?;
                let mut known = Problem::ALL.iter();
                NodeEventKind::Problem(ProblemEvent {
                    problem: *known.find(|known| known.def().name == details.problem)?,
                    what: why.to_owned(),
                    hint: details.hint,
                    message: details.message,
                    op: details.op,
                })
            }
            None if why == READY => NodeEventKind::Ready,
            None if why == KILLED => NodeEventKind::Killed,
            None if why == PAUSED => NodeEventKind::Paused,
            None if why == RESUMED => NodeEventKind::Resumed,
            None => return None,
        };
        Some(Event::Node(NodeEvent {
            time_ns: line.time,
            node: line.src.as_deref()?.into(),
            kind,
        }))
    }
}
