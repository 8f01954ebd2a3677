//! Reads a trace from the files of a run, in one pass over each.

use std::collections::{BTreeMap, BTreeSet};

use checker::EventKind;
use checker::report::Anomaly;
use serde::Deserialize;
use serde_json::value::RawValue;
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent, MessageEventKind, MessageNote, NodeEventKind};

use super::model::{Fault, Message, Op, Trace, TraceEvent};
use crate::document::{FaultFreeOutcome, VerdictDocument};
use crate::quote::escape_and_truncate_bytes;
use crate::run_dir::{
    HistoryReader, JournalEvent, JournalLine, MAX_TOTAL_LOG_BYTES, RunDir, RunDirError,
    read_output, validate_history_line,
};
use crate::timeline::is_part_of;

/// Size budget shared by the bodies of all messages.
const MAX_TOTAL_BODY_BYTES: u64 = 16 << 20;
/// Maximum size of one message body. Messages that an anomaly refers to get this much regardless of
/// `MAX_TOTAL_BODY_BYTES`.
const MAX_BODY_BYTES: usize = 20_000;
/// The size up to which a message body is kept, however many messages there are.
const MIN_BODY_BYTES: usize = 100;
/// Maximum length of the description of an event.
const MAX_DESCRIPTION_CHARS: usize = 300;
/// Maximum length of the type of a message.
const MAX_TYPE_CHARS: usize = 40;
/// Maximum length of an operation's key or value.
const MAX_VALUE_CHARS: usize = 60;
/// Maximum number of messages that are loaded from a long run.
const MAX_MESSAGES: u64 = 200_000;

/// The displayed fields of a history line. Values are left unparsed, because a read may return
/// thousands of elements.
#[derive(Deserialize)]
struct RawOpLine<'a> {
    index: u64,
    time: u64,
    process: u64,
    #[serde(rename = "type")]
    kind: EventKind,
    f: String,
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    value: &'a RawValue,
    node: Option<String>,
    message: Option<u64>,
}

/// The ranges of message IDs to keep: those around the messages that anomalies refer to, and at the
/// start and end of the run.
struct MessageWindows {
    centers: BTreeSet<u64>,
    radius: u64,
    max_body_bytes: usize,
}

impl MessageWindows {
    fn new(run: &VerdictDocument) -> Self {
        let count = run.stats.messages.all;
        let mut centers = BTreeSet::new();
        centers.insert(0);
        centers.insert(count);
        for check in &run.checks {
            for anomaly in &check.anomalies {
                centers.extend(&anomaly.messages);
            }
        }

        let radius = if count <= MAX_MESSAGES {
            MAX_MESSAGES
        } else {
            MAX_MESSAGES / 2 / centers.len() as u64
        };
        let bytes_per_message = MAX_TOTAL_BODY_BYTES / count.clamp(1, MAX_MESSAGES);
        Self {
            centers,
            radius,
            max_body_bytes: (bytes_per_message as usize).clamp(MIN_BODY_BYTES, MAX_BODY_BYTES),
        }
    }

    fn contains(&self, id: u64) -> bool {
        let nearby = id.saturating_sub(self.radius)..=id.saturating_add(self.radius);
        self.centers.range(nearby).next().is_some()
    }
}

impl Trace {
    /// Loads the trace of a run from its directory. Lines that cannot be parsed are skipped.
    ///
    /// # Errors
    ///
    /// Fails if the journal cannot be opened, or if reading the journal or the history fails.
    pub fn read(dir: &RunDir, run: &VerdictDocument) -> Result<Self, RunDirError> {
        let ids: Vec<String> = run.nodes.iter().map(|node| node.id.clone()).collect();
        let mut names = Vec::new();
        for host in run.hosts() {
            names.extend(ids.iter().filter(|id| is_part_of(id, host)).cloned());
        }
        let outcome = run
            .reduction
            .as_ref()
            .and_then(|shrunk| shrunk.without_faults);
        let needs_no_fault = outcome == Some(FaultFreeOutcome::SameFailure);
        let rows = run.evidence.sequence.iter();
        let rows = rows.filter(|row| !(row.is_lost && needs_no_fault));
        let starts_s = &run.stats.round_starts_s;
        let mut trace = Self {
            logs: read_output(dir, &ids, &["stdout", "stderr"], MAX_TOTAL_LOG_BYTES),
            node_count: names.len(),
            names,
            account_messages: Vec::from_iter(rows.filter_map(|row| row.message)),
            round_starts_us: Vec::from_iter(starts_s.iter().map(|start_s| (start_s * 1e6) as u64)),
            ..Self::default()
        };

        let windows = MessageWindows::new(run);
        trace.load_journal(dir, &windows)?;
        let loaded_messages = trace.messages.len() as u64;
        trace.omitted_messages = run.stats.messages.all.saturating_sub(loaded_messages);

        // A cluster run has no history if the harness provided no clients.
        if let Ok(history) = dir.read_history() {
            trace.load_history(history, &windows)?;
        }

        for check in run.failed_checks() {
            trace.anomalies.extend_from_slice(&check.anomalies);
        }
        Ok(trace)
    }

    /// Adds the faults, the node events, and the messages within `windows`.
    fn load_journal(&mut self, dir: &RunDir, windows: &MessageWindows) -> Result<(), RunDirError> {
        let mut journal = dir.read_journal()?;
        while let Some(text) = journal.next_line()? {
            let max_body_bytes = match JournalLine::peek_message_id(text) {
                Some(id) if !windows.contains(id) => continue,
                Some(id) if windows.centers.contains(&id) => MAX_BODY_BYTES,
                _ => windows.max_body_bytes,
            };
            let line = JournalLine::parse(text).map_err(|error| journal.parse_error(error))?;
            self.push_event(&line.event, max_body_bytes);
        }
        Ok(())
    }

    /// Adds the timing of every operation, and the details of those within `windows`.
    fn load_history(
        &mut self,
        mut history: HistoryReader,
        windows: &MessageWindows,
    ) -> Result<(), RunDirError> {
        // These map each process to the index of its pending operation.
        let mut pending_samples = BTreeMap::new();
        let mut pending_ops = BTreeMap::new();

        for position in 0.. {
            let Some(text) = history.next_line()? else {
                break;
            };
            let line = match serde_json::from_slice::<RawOpLine>(text) {
                Ok(line) => line,
                Err(error) => return Err(history.parse_error(error)),
            };
            if let Err(error) = validate_history_line(position, line.index, line.time) {
                return Err(history.parse_error(error));
            }

            if line.kind == EventKind::Invoke {
                let sample = self.timings.push(&line.f, line.time, None);
                pending_samples.insert(line.process, sample);
                if line.message.is_none_or(|id| windows.contains(id)) {
                    pending_ops.insert(line.process, self.ops.len());
                    self.ops.push(start_op(line));
                }
            } else {
                if let Some(index) = pending_samples.remove(&line.process) {
                    self.timings.samples[index].end = Some((line.time, line.kind));
                }
                if let Some(index) = pending_ops.remove(&line.process) {
                    complete_op(&mut self.ops[index], &line);
                }
            }
        }
        Ok(())
    }

    /// Returns the IDs of the anomaly's own messages, and of those of its operations.
    pub(crate) fn witness_messages(&self, anomaly: &Anomaly) -> BTreeSet<u64> {
        let lines = BTreeSet::from_iter(anomaly.ops.iter().map(|index| index + 1));
        let mut ids = BTreeSet::from_iter(anomaly.messages.iter().copied());
        for op in self.ops.iter().filter(|op| lines.contains(&op.line)) {
            ids.extend(op.request.into_iter().chain(op.response));
        }
        ids
    }

    /// Returns the indices in `events` of the node events that report `anomaly`.
    pub(crate) fn find_node_events(&self, anomaly: &Anomaly) -> Vec<usize> {
        // An anomaly describes the first occurrence of a problem.
        anomaly
            .nodes
            .iter()
            .filter_map(|name| self.name_indices.get(name))
            .filter_map(|&node| {
                self.first_problems
                    .get(&(node, anomaly.kind))
                    .or_else(|| self.find_task_failure(node, anomaly))
            })
            .copied()
            .collect()
    }

    fn find_task_failure(&self, node: usize, anomaly: &Anomaly) -> Option<&usize> {
        let test = anomaly.failed_test()?.name.clone();
        self.last_failures
            .get(&(node, Some(test)))
            .or(self.last_failures.get(&(node, None)))
    }

    fn intern_name(&mut self, name: &str) -> usize {
        if self.name_indices.is_empty() {
            for (index, node) in self.names.iter().enumerate() {
                self.name_indices.insert(node.clone(), index);
            }
        }
        if let Some(&index) = self.name_indices.get(name) {
            return index;
        }

        let index = self.names.len();
        self.name_indices.insert(name.to_owned(), index);
        self.names.push(name.to_owned());
        index
    }

    /// Appends an event of the journal, truncating a message body to `max_body_bytes`. Returns
    /// `None` if the event is skipped because it refers to an unknown message or fault.
    pub(super) fn push_event(&mut self, event: &Event, max_body_bytes: usize) -> Option<()> {
        let (kind, subject, description) = match event {
            Event::Message(message) => {
                let index = self.push_message(message, max_body_bytes)?;
                let note = message.describe_note().unwrap_or_default();
                (message.kind.into(), index, note)
            }
            Event::Node(node_event) => {
                let node = self.intern_name(&node_event.node);
                if let NodeEventKind::Problem(problem) = &node_event.kind {
                    self.first_problems
                        .entry((node, problem.problem.kind()))
                        .or_insert(self.events.len());
                }
                let test = node_event.failed_test();
                if test.is_some() || matches!(node_event.kind, NodeEventKind::Exited(_)) {
                    self.last_failures.insert((node, test), self.events.len());
                }
                (JournalEvent::Node, node, node_event.describe())
            }
            Event::Fault(fault) => {
                let index = self.push_fault(fault)?;
                (JournalEvent::Fault, index, event.to_string())
            }
            Event::Invoke(_) | Event::Complete(_) => return None,
        };
        self.events.push(TraceEvent {
            time_ns: event.time_ns(),
            event: kind,
            subject,
            description: abbreviate_description(&description),
        });
        Some(())
    }

    /// Adds a message that is sent, and returns the index of the event's message.
    fn push_message(&mut self, event: &MessageEvent, max_body_bytes: usize) -> Option<usize> {
        if event.kind != MessageEventKind::Send {
            return self
                .messages
                .binary_search_by_key(&event.id, |message| message.id)
                .ok();
        }
        let body = event.body.get();
        let mut kept = body[..body.floor_char_boundary(max_body_bytes)].to_owned();
        if kept.len() < body.len() {
            kept.push('…');
        }

        let (sender, recipient) = match &event.note {
            Some(MessageNote::Between([sender, recipient])) => (sender, recipient),
            _ => (&event.src, &event.dest),
        };
        let src = self.intern_name(sender);
        let dest = self.intern_name(recipient);

        self.messages.push(Message {
            id: event.id,
            src,
            dest,
            kind: parse_message_type(body),
            body: kept,
        });
        Some(self.messages.len() - 1)
    }

    /// Starts or ends a fault, and returns its index. Returns `None` if an unknown fault ends.
    fn push_fault(&mut self, event: &FaultEvent) -> Option<usize> {
        let time_us = event.time_ns / 1000;
        if !event.is_start {
            let index = self.faults.iter().rposition(|fault| fault.id == event.id)?;
            self.faults[index].end_us = Some(time_us);
            return Some(index);
        }
        self.faults.push(Fault {
            id: event.id,
            kind: event.spec.kind.to_string(),
            text: abbreviate_description(&event.spec.to_string()),
            nodes: self.processes_on(&event.spec.nodes, event.spec.process.as_deref()),
            minority: self.processes_on(event.spec.minority(), None),
            process_state: event.spec.kind.definition().process_state,
            begin_us: time_us,
            end_us: None,
        });
        Some(self.faults.len() - 1)
    }

    /// Returns all processes of `nodes`, or those from the `[[process]]` with this name.
    fn processes_on(&self, nodes: &[String], name: Option<&str>) -> Vec<String> {
        let mut processes = Vec::new();
        for node in nodes {
            if let Some(name) = name {
                let id = format!("{node}.{name}");
                let has_own_id = self.names.contains(&id);
                processes.push(if has_own_id { id } else { node.clone() });
            } else {
                processes.extend(self.names.iter().filter(|id| is_part_of(id, node)).cloned());
            }
        }
        processes
    }
}

/// Creates a pending operation from its invocation.
fn start_op(line: RawOpLine<'_>) -> Op {
    Op {
        line: line.index + 1,
        position: line.index,
        start_ns: line.time,
        end_ns: line.time,
        request: line.message,
        process: format!("{} on {}", line.process, line.node.unwrap_or_default()),
        key: line.key.map(abbreviate_value).unwrap_or_default(),
        f: line.f,
        argument: abbreviate_value(line.value),
        ..Op::default()
    }
}

/// Adds the completion in `line` to a pending operation.
fn complete_op(op: &mut Op, line: &RawOpLine<'_>) {
    op.end = Some((line.index, line.kind));
    op.end_ns = line.time;
    op.response = line.message;
    op.result = abbreviate_value(line.value);
}

fn abbreviate_value(value: &RawValue) -> String {
    escape_and_truncate_bytes(value.get().as_bytes(), MAX_VALUE_CHARS)
}

fn abbreviate_description(description: &str) -> String {
    escape_and_truncate_bytes(description.as_bytes(), MAX_DESCRIPTION_CHARS)
}

fn parse_message_type(body: &str) -> String {
    #[derive(Deserialize)]
    struct BodyHeader {
        r#type: String,
    }

    match serde_json::from_slice::<BodyHeader>(body.as_bytes()) {
        Ok(header) => escape_and_truncate_bytes(header.r#type.as_bytes(), MAX_TYPE_CHARS),
        Err(_) => "?".to_owned(),
    }
}
