//! Collects the operations and messages that anomalies refer to, in one pass over the history and
//! one over the journal.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::shorten_values;
use checker::history::{HistoryLine, OpError};
use checker::report::{Anomaly, CheckResult};
use checker::{EventKind, Verdict};
use serde_json::Value;
use workloads::Event;
use workloads::event::MessageEvent;

use super::excerpt::stderr_excerpt;
use super::header::LineHeader;
use super::{JournalLine, RunDir, RunDirError};
use crate::document::{
    Evidence, EvidenceCompletion, EvidenceEvent, EvidenceMessage, EvidenceOp, VerdictDocument,
};
use crate::quote::escape_and_truncate_middle;

/// Maximum length of a message body, value or error that is copied into the evidence, in
/// characters.
const MAX_EXCERPT_CHARS: usize = 200;

/// Maximum number of anomalies per check for which evidence is collected.
const MAX_ANOMALIES: usize = 5;
/// Maximum number of operations collected per anomaly, which may refer to thousands. The limit for
/// messages is twice as high.
const MAX_OPS: usize = 12;

/// The operations and messages to look up as evidence.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct EvidenceQuery {
    /// The history indices of the operations' invocations.
    pub ops: BTreeSet<u64>,
    /// The message IDs.
    pub messages: BTreeSet<u64>,
    /// The anomaly for which a stderr excerpt is extracted.
    pub primary_anomaly: Option<Anomaly>,
}

impl EvidenceQuery {
    /// Selects a bounded number of operations and messages from the anomalies of the checks that
    /// did not pass.
    #[must_use]
    pub fn from_checks(checks: &[CheckResult]) -> Self {
        let primary = VerdictDocument::primary_failure(checks);
        let mut query = Self {
            primary_anomaly: primary.and_then(|check| check.anomalies.first().cloned()),
            ..Self::default()
        };

        for check in checks {
            if check.verdict() == Verdict::Valid {
                continue;
            }
            for anomaly in check.anomalies.iter().take(MAX_ANOMALIES) {
                let messages = anomaly.messages.iter().take(2 * MAX_OPS);
                query.ops.extend(anomaly.ops.iter().take(MAX_OPS));
                query.messages.extend(messages);
            }
        }
        query
    }

    /// Returns `true` if no operation or message is requested.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.ops.is_empty() && self.messages.is_empty()
    }
}

/// Implements [`RunDir::collect_evidence`].
pub(super) fn collect_evidence(
    dir: &RunDir,
    query: &EvidenceQuery,
) -> Result<Evidence, RunDirError> {
    let ops = collect_ops(dir, query)?;

    let mut ids = query.messages.clone();
    for op in &ops {
        if let Some(request) = op.message {
            ids.insert(request);
        }
        if let Some(response) = op.response_id() {
            ids.insert(response);
        }
    }
    let messages = collect_messages(dir, &ids)?;

    let mut evidence = Evidence {
        ops,
        messages,
        ..Evidence::default()
    };
    if let Some(anomaly) = &query.primary_anomaly {
        evidence.stderr = stderr_excerpt(dir, anomaly, &evidence);
    }
    Ok(evidence)
}

fn collect_ops(dir: &RunDir, query: &EvidenceQuery) -> Result<Vec<EvidenceOp>, RunDirError> {
    let mut ops: Vec<EvidenceOp> = Vec::new();
    // Maps each process to the index in `ops` of its pending operation. A process has at most one,
    // so its next completion belongs to that operation.
    let mut pending: BTreeMap<u64, usize> = BTreeMap::new();
    if query.ops.is_empty() {
        return Ok(ops);
    }

    let mut history = dir.read_history()?;
    while ops.len() < query.ops.len() || !pending.is_empty() {
        let Some(bytes) = history.next_line()? else {
            break;
        };
        // Lines that cannot be parsed are skipped.
        let Ok(header) = serde_json::from_slice::<LineHeader>(bytes) else {
            continue;
        };

        if header.kind == EventKind::Invoke {
            if query.ops.contains(&header.index)
                && let Ok(line) = serde_json::from_slice(bytes)
            {
                pending.insert(header.process, ops.len());
                ops.push(to_evidence_op(line));
            }
        } else {
            let Some(position) = pending.remove(&header.process) else {
                continue;
            };
            if let Ok(line) = serde_json::from_slice(bytes) {
                ops[position].end = Some(to_evidence_completion(&line));
            }
        }
    }
    Ok(ops)
}

fn to_evidence_op(line: HistoryLine) -> EvidenceOp {
    EvidenceOp {
        index: line.index,
        time: line.time,
        process: line.process,
        node: line.node,
        f: line.f,
        key: line.key.as_ref().map(format_value),
        value: format_value(&line.value),
        message: line.message,
        is_final: line.is_final,
        end: None,
    }
}

fn to_evidence_completion(line: &HistoryLine) -> EvidenceCompletion {
    EvidenceCompletion {
        time: line.time,
        kind: line.kind,
        value: format_value(&line.value),
        message: line.message,
        error: line.error.as_ref().map(format_error),
    }
}

fn format_value(value: &Value) -> String {
    excerpt(&value.to_string())
}

fn excerpt(text: &str) -> String {
    escape_and_truncate_middle(&shorten_values(text), MAX_EXCERPT_CHARS)
}

fn format_error(error: &OpError) -> String {
    let mut text = match error.code {
        Some(code) => format!("error {code} ({})", error.name),
        None => error.name.to_string(),
    };
    let message = error.message();
    if !message.is_empty() {
        text += &format!(": {message}");
    }
    excerpt(&text)
}

fn collect_messages(
    dir: &RunDir,
    ids: &BTreeSet<u64>,
) -> Result<Vec<EvidenceMessage>, RunDirError> {
    let mut messages: BTreeMap<u64, EvidenceMessage> = BTreeMap::new();
    if ids.is_empty() {
        return Ok(Vec::new());
    }

    // Scan the whole journal, because a message may be delivered late or more than once.
    let mut journal = dir.read_journal()?;
    while let Some(bytes) = journal.next_line()? {
        let Some(id) = JournalLine::peek_message_id(bytes) else {
            continue;
        };
        if !ids.contains(&id) {
            continue;
        }
        if let Ok(Event::Message(event)) = JournalLine::parse(bytes).map(|line| line.event) {
            add_message_event(&mut messages, &event);
        }
    }
    Ok(messages.into_values().collect())
}

fn add_message_event(messages: &mut BTreeMap<u64, EvidenceMessage>, event: &MessageEvent) {
    // The first event of a message is its `send`, which has the body.
    let message = messages.entry(event.id).or_insert_with(|| EvidenceMessage {
        id: event.id,
        src: event.src.to_string(),
        dest: event.dest.to_string(),
        body: excerpt(event.body.get()),
        steps: Vec::new(),
    });
    message.steps.push(EvidenceEvent {
        time: event.time_ns,
        event: event.kind.to_string(),
        note: event.describe_note(),
    });
}
