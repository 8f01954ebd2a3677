//! Quotes the operations and messages of anomalies, in one pass over history and journal each.

use std::collections::{BTreeMap, BTreeSet};

use checker::run::{Anomaly, CheckResult, HistoryLine, OpError};
use checker::{EventKind, Verdict};
use serde::Deserialize;
use serde_json::Value;

use super::excerpt::stderr_excerpt;
use super::{JournalLine, RunDir, RunDirError};
use crate::document::{Evidence, QuotedEnd, QuotedMessage, QuotedOp, QuotedStep, VerdictDocument};
use crate::quote::shorten;

/// Maximum length of a quoted body or value, in characters.
const QUOTE_CHARS: usize = 200;

/// Maximum number of anomalies quoted per check, and of operations per anomaly. Messages have twice
/// that limit. An anomaly may refer to thousands.
const MAX_ANOMALIES: usize = 5;
const MAX_OPS: usize = 12;

/// The operations and messages to quote.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Wanted {
    /// Operations, by the index of their invocation.
    pub ops: BTreeSet<u64>,
    /// Messages, by id.
    pub messages: BTreeSet<u64>,
    /// The anomaly at whose moment stderr is quoted.
    pub first: Option<Anomaly>,
}

impl Wanted {
    /// The operations and messages of these checks' anomalies, limited in number.
    #[must_use]
    pub fn by(checks: &[CheckResult]) -> Self {
        let at_fault = VerdictDocument::at_fault(checks);
        let mut wanted = Self {
            first: at_fault.and_then(|check| check.anomalies.first().cloned()),
            ..Self::default()
        };
        let failed = checks
            .iter()
            .filter(|check| check.verdict != Verdict::Valid);
        for anomaly in failed.flat_map(|check| check.anomalies.iter().take(MAX_ANOMALIES)) {
            wanted.ops.extend(anomaly.ops.iter().take(MAX_OPS));
            wanted
                .messages
                .extend(anomaly.messages.iter().take(2 * MAX_OPS));
        }
        wanted
    }

    /// Whether there is nothing to quote.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.ops.is_empty() && self.messages.is_empty()
    }
}

/// See [`RunDir::quote`].
pub(super) fn quote(dir: &RunDir, wanted: &Wanted) -> Result<Evidence, RunDirError> {
    let ops = quote_ops(dir, wanted)?;
    let mut ids = wanted.messages.clone();
    for op in &ops {
        ids.extend(op.message);
        ids.extend(op.end.as_ref().and_then(|end| end.message));
    }
    let messages = quote_messages(dir, &ids)?;
    let mut evidence = Evidence {
        ops,
        messages,
        stderr: None,
    };
    if let Some(anomaly) = &wanted.first {
        evidence.stderr = stderr_excerpt(dir, anomaly, &evidence);
    }
    Ok(evidence)
}

/// The fields that decide whether a line of the history is wanted.
#[derive(Deserialize)]
struct Head {
    index: u64,
    process: u64,
    #[serde(rename = "type")]
    kind: EventKind,
}

fn quote_ops(dir: &RunDir, wanted: &Wanted) -> Result<Vec<QuotedOp>, RunDirError> {
    let mut ops: Vec<QuotedOp> = Vec::new();
    // A process has one open operation at a time, to which its next completion belongs.
    let mut open: BTreeMap<u64, usize> = BTreeMap::new();
    if wanted.ops.is_empty() {
        return Ok(ops);
    }
    let mut history = dir.read_history()?;
    while ops.len() < wanted.ops.len() || !open.is_empty() {
        let Some(bytes) = history.next_line()? else {
            break;
        };
        // Lines that cannot be parsed are skipped.
        let Ok(head) = serde_json::from_slice::<Head>(bytes) else {
            continue;
        };
        let is_invocation = head.kind == EventKind::Invoke;
        if is_invocation && !wanted.ops.contains(&head.index) {
            continue;
        }
        let completed = if is_invocation {
            None
        } else {
            open.remove(&head.process)
        };
        if !is_invocation && completed.is_none() {
            continue;
        }
        let Ok(line) = serde_json::from_slice::<HistoryLine>(bytes) else {
            continue;
        };
        match completed.and_then(|position| ops.get_mut(position)) {
            Some(op) => op.end = Some(quoted_end(&line)),
            None => {
                open.insert(head.process, ops.len());
                ops.push(quoted_op(line));
            }
        }
    }
    Ok(ops)
}

fn quoted_op(line: HistoryLine) -> QuotedOp {
    QuotedOp {
        index: line.index,
        time: line.time,
        process: line.process,
        node: line.node,
        f: line.f,
        key: line.key.as_ref().map(quoted_value),
        value: quoted_value(&line.value),
        message: line.message,
        is_final: line.is_final,
        end: None,
    }
}

fn quoted_end(line: &HistoryLine) -> QuotedEnd {
    QuotedEnd {
        time: line.time,
        kind: line.kind,
        value: quoted_value(&line.value),
        message: line.message,
        error: line.error.as_ref().map(quoted_error),
    }
}

fn quoted_value(value: &Value) -> String {
    shorten(&value.to_string(), QUOTE_CHARS)
}

fn quoted_error(error: &OpError) -> String {
    let name = match error.code {
        Some(code) => format!("error {code} ({})", error.name),
        None => error.name.clone(),
    };
    let text = if error.text.is_empty() {
        name
    } else if error.code.is_none() {
        format!("{name}: {}", checker::run::display_text(&error.text))
    } else {
        format!("{name}: {}", error.text)
    };
    shorten(&text, QUOTE_CHARS)
}

fn quote_messages(dir: &RunDir, ids: &BTreeSet<u64>) -> Result<Vec<QuotedMessage>, RunDirError> {
    let mut found: BTreeMap<u64, QuotedMessage> = BTreeMap::new();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    // To the end: a message may be delivered late, or twice.
    let mut journal = dir.read_journal()?;
    while let Some(bytes) = journal.next_line()? {
        let Some(id) = JournalLine::message_id_of(bytes) else {
            continue;
        };
        if !ids.contains(&id) {
            continue;
        }
        if let Ok(line) = JournalLine::parse(bytes) {
            add_step(&mut found, id, &line);
        }
    }
    Ok(found.into_values().collect())
}

fn add_step(found: &mut BTreeMap<u64, QuotedMessage>, id: u64, line: &JournalLine<'_>) {
    let message = found.entry(id).or_insert_with(|| QuotedMessage {
        id,
        src: line.src.as_deref().unwrap_or_default().to_owned(),
        dest: line.dest.as_deref().unwrap_or_default().to_owned(),
        body: String::new(),
        steps: Vec::new(),
    });
    if let Some(body) = line.body {
        message.body = shorten(body.get(), QUOTE_CHARS);
    }
    message.steps.push(QuotedStep {
        time: line.time,
        event: line.event.word().to_owned(),
        why: line.why.as_deref().map(str::to_owned),
    });
}
