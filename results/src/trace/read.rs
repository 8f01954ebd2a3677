//! Reads a trace from the files of a run, in one pass over each.

use std::collections::{BTreeMap, BTreeSet};

use checker::EventKind;
use checker::report::Anomaly;
use serde::Deserialize;
use serde_json::value::RawValue;
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent, MessageEventKind, MessageNote, NodeEventKind};

use super::model::{Fault, Message, Op, Trace, TraceEvent};
use crate::document::VerdictDocument;
use crate::quote::escape_and_truncate_bytes;
use crate::run_dir::{
    BLAME_FILE, JournalEvent, JournalLine, MAX_TOTAL_LOG_BYTES, RunDir, RunDirError, read_json,
    read_output, validate_history_line,
};
use crate::timeline::is_part_of;

/// Size budget shared by the bodies of all messages.
const MAX_TOTAL_BODY_BYTES: u64 = 16 << 20;
/// Maximum size of one message body. Messages that an anomaly refers to get this much regardless of
/// `MAX_TOTAL_BODY_BYTES`.
const MAX_BODY_BYTES: usize = 20_000;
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
        let anomalies = run.checks.iter().flat_map(|check| &check.anomalies);
        let centers: BTreeSet<u64> = anomalies
            .flat_map(|anomaly| anomaly.messages.clone())
            .chain([0, count])
            .collect();
        Self {
            radius: if count <= MAX_MESSAGES {
                MAX_MESSAGES
            } else {
                MAX_MESSAGES / 2 / centers.len() as u64
            },
            max_body_bytes: ((MAX_TOTAL_BODY_BYTES / count.clamp(1, MAX_MESSAGES)) as usize)
                .clamp(100, MAX_BODY_BYTES),
            centers,
        }
    }

    fn contains(&self, id: u64) -> bool {
        self.centers
            .range(id.saturating_sub(self.radius)..=id.saturating_add(self.radius))
            .next()
            .is_some()
    }
}

impl Trace {
    /// Loads the trace of a run from its directory. Lines that cannot be parsed are skipped.
    ///
    /// # Errors
    ///
    /// Fails if the journal cannot be opened, or if reading the journal or the history fails.
    pub fn read(dir: &RunDir, run: &VerdictDocument) -> Result<Self, RunDirError> {
        let windows = MessageWindows::new(run);
        let ids = Vec::from_iter(run.nodes.iter().map(|node| node.id.clone()));
        let processes = |host| ids.iter().filter(move |it| is_part_of(it, host)).cloned();
        let names = Vec::from_iter(run.hosts().flat_map(processes));
        let mut trace = Self {
            blame: read_json(&dir.path().join(BLAME_FILE)).ok(),
            logs: read_output(dir, &ids, MAX_TOTAL_LOG_BYTES),
            node_count: names.len(),
            names,
            ..Self::default()
        };
        let mut journal = dir.read_journal()?;
        while let Some(text) = journal.next_line()? {
            let id = JournalLine::peek_message_id(text);
            let is_kept = id.is_none_or(|id| windows.contains(id));
            if is_kept && let Ok(line) = JournalLine::parse(text) {
                let max_body_bytes = match id.is_some_and(|id| windows.centers.contains(&id)) {
                    true => MAX_BODY_BYTES,
                    false => windows.max_body_bytes,
                };
                trace.push_event(&line.event, max_body_bytes);
            }
        }
        trace.omitted_messages = run
            .stats
            .messages
            .all
            .saturating_sub(trace.messages.len() as u64);
        // A cluster run has no history if the harness provided no clients.
        if let Ok(mut history) = dir.read_history() {
            let (mut pending, mut timed) = (BTreeMap::new(), BTreeMap::new());
            for position in 0.. {
                let Some(text) = history.next_line()? else {
                    break;
                };
                if let Ok(line) = serde_json::from_slice::<RawOpLine>(text) {
                    if let Err(error) = validate_history_line(position, line.index, line.time) {
                        return Err(history.parse_error(error));
                    }
                    if line.kind == EventKind::Invoke {
                        timed.insert(line.process, trace.timings.push(&line.f, line.time, None));
                    } else if let Some(at) = timed.remove(&line.process) {
                        trace.timings.samples[at].end = Some((line.time, line.kind));
                    }
                    trace.push_history_line(line, &mut pending, &windows);
                }
            }
        }
        let failed = run.failed_checks().into_iter();
        trace.anomalies = failed.flat_map(|check| check.anomalies.clone()).collect();
        Ok(trace)
    }

    /// Returns the indices in `events` of the node events that report `anomaly`.
    pub(crate) fn find_node_events(&self, anomaly: &Anomaly) -> Vec<usize> {
        // An anomaly describes the first occurrence of a problem.
        let problem = anomaly.kind;
        let nodes = anomaly
            .nodes
            .iter()
            .filter_map(|node| self.name_indices.get(node));
        let events = nodes.filter_map(|node| self.first_problems.get(&(*node, problem)));
        events.copied().collect()
    }

    fn intern_name(&mut self, name: &str) -> usize {
        if self.name_indices.is_empty() {
            self.name_indices
                .extend(self.names.iter().cloned().zip(0..));
        }
        self.name_indices.get(name).copied().unwrap_or_else(|| {
            self.name_indices.insert(name.to_owned(), self.names.len());
            self.names.push(name.to_owned());
            self.names.len() - 1
        })
    }

    /// Appends an event of the journal, truncating a message body to `max_body_bytes`. Returns
    /// `None` if the event is skipped because it refers to an unknown message or fault.
    pub(super) fn push_event(&mut self, event: &Event, max_body_bytes: usize) -> Option<()> {
        let (kind, subject, description) = match event {
            Event::Message(message) => (
                message.kind.into(),
                self.push_message(message, max_body_bytes)?,
                message.describe_note().unwrap_or_default(),
            ),
            Event::Node(it) => {
                let node = self.intern_name(&it.node);
                if let NodeEventKind::Problem(problem) = &it.kind {
                    let first = self.first_problems.entry((node, problem.problem.kind()));
                    first.or_insert(self.events.len());
                }
                (JournalEvent::Node, node, it.describe())
            }
            Event::Fault(it) => (JournalEvent::Fault, self.push_fault(it)?, event.to_string()),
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
            let position = self.messages.binary_search_by_key(&event.id, |it| it.id);
            return position.ok();
        }
        let body = event.body.get();
        let mut kept = body[..body.floor_char_boundary(max_body_bytes)].to_owned();
        kept.extend((kept.len() < body.len()).then_some('…'));
        let ends = match &event.note {
            Some(MessageNote::Between(ends)) => ends.each_ref(),
            _ => [&event.src, &event.dest],
        };
        let [src, dest] = ends.map(|it| self.intern_name(it));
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
            let at = self.faults.iter().rposition(|fault| fault.id == event.id)?;
            self.faults[at].end_us = Some(time_us);
            return Some(at);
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
        let select = |node: &String| match name.map(|it| format!("{node}.{it}")) {
            Some(id) if self.names.contains(&id) => vec![id],
            Some(_) => vec![node.clone()],
            None => self
                .names
                .iter()
                .filter(|it| is_part_of(it, node))
                .cloned()
                .collect(),
        };
        nodes.iter().flat_map(select).collect()
    }

    fn push_history_line(
        &mut self,
        line: RawOpLine<'_>,
        pending: &mut BTreeMap<u64, usize>,
        windows: &MessageWindows,
    ) {
        let abbreviate =
            |value: &RawValue| escape_and_truncate_bytes(value.get().as_bytes(), MAX_VALUE_CHARS);
        if line.kind != EventKind::Invoke {
            if let Some(op) = pending.remove(&line.process).map(|at| &mut self.ops[at]) {
                op.end = Some((line.index + 1, line.kind));
                (op.times_ns[1], op.messages[1], op.values[1]) =
                    (line.time, line.message, abbreviate(line.value));
            }
        } else if line.message.is_none_or(|id| windows.contains(id)) {
            pending.insert(line.process, self.ops.len());
            self.ops.push(Op {
                line: line.index + 1,
                times_ns: [line.time; 2],
                messages: [line.message, None],
                process: format!("{} on {}", line.process, line.node.unwrap_or_default()),
                key: line.key.map(abbreviate).unwrap_or_default(),
                f: line.f,
                values: [abbreviate(line.value), String::new()],
                ..Op::default()
            });
        }
    }
}

fn abbreviate_description(description: &str) -> String {
    escape_and_truncate_bytes(description.as_bytes(), 300)
}

fn parse_message_type(body: &str) -> String {
    #[derive(Deserialize)]
    struct BodyHeader {
        r#type: String,
    }
    serde_json::from_str::<BodyHeader>(body).map_or_else(
        |_| "?".to_owned(),
        |head| escape_and_truncate_bytes(head.r#type.as_bytes(), 40),
    )
}
