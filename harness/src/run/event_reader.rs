//! Reconstructs the events of a recorded run by merging its history and journal in time order.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use checker::EventKind;
use checker::history::{Completion, HistoryLine, Invocation, Operation};
use protocol::{RawValue, Service};
use results::RunDir;
use results::run_dir::{
    FaultRecord, HISTORY_FILE, JOURNAL_FILE, JournalEvent, JournalLine, RunDirError,
};
use serde::Deserialize;
use workloads::Event;
use workloads::event::{
    CheckEvent, FaultEvent, MessageEvent, MessageEventKind, NodeEvent, NodeEventKind, Problem,
    ProblemEvent,
};

use super::recorder::{
    KILLED_TEXT, LEADER_TEXT, PAUSED_TEXT, READY_TEXT, REPLACED_TEXT, RESUMED_TEXT,
};
use crate::plan::Plan;

/// Passes all events of a recorded run to `sink` in their original order.
///
/// # Errors
///
/// Fails if a file cannot be read or contains a malformed line.
pub(super) fn replay_events(
    directory: &RunDir,
    plan: &Plan,
    sink: &mut dyn FnMut(&Event),
) -> Result<(), RunDirError> {
    let mut operations = read_history_entries(directory)?;
    let mut journal = directory.read_journal()?;
    let mut messages = JournalDecoder {
        plan,
        bodies: BTreeMap::new(),
    };
    while let Some(text) = journal.next_line()? {
        let line = JournalLine::parse(text).map_err(parse_error(directory, JOURNAL_FILE))?;
        // An invocation precedes the sending of its request. A completion follows the delivery of
        // its response.
        while let Some(next) = operations.front()
            && next.precedes(&line, &messages)
        {
            operations.pop_front().iter().for_each(|op| sink(&op.event));
        }
        let event = messages.decode(&line);
        event.iter().for_each(&mut *sink);
    }
    operations.iter().for_each(|op| sink(&op.event));
    Ok(())
}

fn parse_error(directory: &RunDir, file: &str) -> impl FnOnce(serde_json::Error) -> RunDirError {
    let path = directory.path().join(file);
    |source| RunDirError::Parse { path, source }
}

/// An invocation or completion from the history.
struct HistoryEntry {
    event: Event,
    /// The id of the request (for an invocation) or the response (for a completion).
    message: Option<u64>,
}

impl HistoryEntry {
    /// Returns true if this event occurred before the journal line `line`.
    fn precedes(&self, line: &JournalLine<'_>, decoder: &JournalDecoder<'_>) -> bool {
        let time_ns = self.event.time_ns();
        let is_invocation = matches!(self.event, Event::Invoke(_));
        match (time_ns.cmp(&line.time), self.message) {
            (std::cmp::Ordering::Less, _) | (std::cmp::Ordering::Equal, None) => true,
            (std::cmp::Ordering::Greater, _) => false,
            (_, Some(message)) if is_invocation => line.id.is_none_or(|id| id >= message),
            (_, Some(message)) => decoder.bodies.contains_key(&message) && line.id != Some(message),
        }
    }
}

fn read_history_entries(directory: &RunDir) -> Result<VecDeque<HistoryEntry>, RunDirError> {
    let (mut all, mut pending) = (VecDeque::new(), BTreeMap::new());
    let mut history = directory.read_history()?;
    while let Some(text) = history.next_line()? {
        let line: HistoryLine =
            serde_json::from_slice(text).map_err(parse_error(directory, HISTORY_FILE))?;
        let message = line.message;
        let event = match line.kind {
            EventKind::Invoke => {
                let invocation = to_invocation(line);
                pending.insert(invocation.process, invocation.clone());
                Event::Invoke(Box::new(invocation))
            }
            _ => match pending.remove(&line.process) {
                Some(invocation) => Event::Complete(Box::new(Operation {
                    invocation,
                    completion: to_completion(line),
                })),
                None => continue,
            },
        };
        all.push_back(HistoryEntry { event, message });
    }
    Ok(all)
}

fn to_invocation(line: HistoryLine) -> Invocation {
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

fn to_completion(line: HistoryLine) -> Completion {
    Completion {
        index: line.index,
        time_ns: line.time,
        kind: line.kind,
        value: line.value,
        message: line.message,
        error: line.error,
        commit_ts: line.commit_ts,
    }
}

/// Converts journal lines to events.
struct JournalDecoder<'a> {
    plan: &'a Plan,
    /// Message bodies by message ID. The journal stores a body only in the message's `send` line.
    bodies: BTreeMap<u64, Arc<RawValue>>,
}

#[derive(Deserialize)]
struct ProblemDetails {
    problem: String,
    hint: String,
    message: Option<u64>,
    op: Option<u64>,
}

impl JournalDecoder<'_> {
    fn decode(&mut self, line: &JournalLine<'_>) -> Option<Event> {
        let text = line.why.as_deref().unwrap_or_default();
        let step = match line.event {
            JournalEvent::Send => MessageEventKind::Send,
            JournalEvent::Deliver => MessageEventKind::Deliver,
            JournalEvent::Drop => MessageEventKind::Drop,
            JournalEvent::Fault => {
                let record = FaultRecord::from_line(line)?;
                return Some(Event::Fault(FaultEvent {
                    time_ns: line.time,
                    fault: serde_json::from_value(record.kind.into()).ok()?,
                    is_start: record.is_start,
                    description: record.description.to_owned(),
                    nodes: record.nodes,
                }));
            }
            JournalEvent::Node => return self.decode_node_event(line, text),
        };
        let id = line.id?;
        if let Some(body) = line.body {
            self.bodies.insert(id, Arc::from(body.to_owned()));
        }
        let (src, dest) = (line.src.as_deref()?, line.dest.as_deref()?);
        let is_node = |name: &str| {
            let process = self.plan.node_ids.iter().position(|id| id == name);
            process.is_some_and(|it| self.plan.client_of(it).is_none())
        };
        Some(Event::Message(MessageEvent {
            time_ns: line.time,
            id,
            kind: step,
            src: src.into(),
            dest: dest.into(),
            is_internal: Service::from_address(dest).is_some()
                || is_node(dest) && (is_node(src) || Service::from_address(src).is_some()),
            body: self.bodies.get(&id).cloned()?,
            note: text.parse().ok(),
        }))
    }

    /// Decodes a node event. Returns `None` for process starts and exits, which no check needs.
    fn decode_node_event(&self, line: &JournalLine<'_>, text: &str) -> Option<Event> {
        let kind = match line.body {
            Some(body) if body.get().starts_with("{\"check\"") => {
                NodeEventKind::Checked(CheckEvent {
                    summary: text.to_owned(),
                    ..serde_json::from_str(body.get()).ok()?
                })
            }
            Some(body) => {
                let details: ProblemDetails = serde_json::from_str(body.get()).ok()?;
                let mut known = Problem::ALL.iter();
                NodeEventKind::Problem(ProblemEvent {
                    problem: *known.find(|known| known.kind().as_str() == details.problem)?,
                    description: text.to_owned(),
                    hint: details.hint,
                    message: details.message,
                    op: details.op,
                })
            }
            None if text == READY_TEXT => NodeEventKind::Ready,
            None if text == KILLED_TEXT => NodeEventKind::Killed,
            None if text == PAUSED_TEXT => NodeEventKind::Paused,
            None if text == RESUMED_TEXT => NodeEventKind::Resumed,
            None if text == LEADER_TEXT => NodeEventKind::Leader,
            None if text == REPLACED_TEXT => NodeEventKind::Replaced,
            None => return None,
        };
        Some(Event::Node(NodeEvent {
            time_ns: line.time,
            node: line.src.as_deref()?.into(),
            kind,
        }))
    }
}
