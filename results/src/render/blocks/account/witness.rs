//! The rows for the operations and the messages that an anomaly names, without any others.

use checker::EventKind;
use checker::formatting::{format_seconds, pluralize};
use checker::report::Anomaly;
use serde::de::IgnoredAny;

use crate::document::{Evidence, EvidenceMessage, EvidenceOp, SequenceRow};
use crate::message_body::format_body;

/// Returns the rows in order of time.
pub(super) fn rows(anomaly: &Anomaly, evidence: &Evidence) -> Vec<SequenceRow> {
    let ops = Vec::from_iter(anomaly.ops.iter().filter_map(|&index| evidence.op(index)));
    let mut rows = Vec::from_iter(ops.iter().map(|op| op_row(op, evidence)));
    for &id in &anomaly.messages {
        let has_row = |op: &&EvidenceOp| op.message == Some(id) || op.response_id() == Some(id);
        if !ops.iter().any(has_row) {
            rows.extend(evidence.message(id).and_then(message_row));
        }
    }
    rows.sort_by_key(|row| row.time);

    let missing = anomaly.ops.len() - ops.len();
    if let Some(last) = rows.last().filter(|_| missing > 0) {
        rows.push(SequenceRow {
            time: last.time,
            text: format!("(and {})", pluralize(missing, "more operation")),
            ..SequenceRow::default()
        });
    }
    rows
}

fn op_row(op: &EvidenceOp, evidence: &Evidence) -> SequenceRow {
    let request = op.message.and_then(|id| evidence.message(id));
    let response = op.response_id().and_then(|id| evidence.message(id));
    let mut outcome = whole_body(response).unwrap_or_else(|| describe_completion(op));
    if let Some(end) = op.end.as_ref().map(|end| format_seconds(end.time))
        && end != format_seconds(op.time)
    {
        outcome += &format!(" at {end}");
    }

    let phase = if op.is_final { " (final)" } else { "" };
    SequenceRow {
        time: op.time,
        op: format!("{}{phase}", op.index + 1),
        src: request.map_or("client", |request| &request.src).to_owned(),
        dests: vec![op.node.as_deref().unwrap_or("?").to_owned()],
        text: whole_body(request).unwrap_or_else(|| describe_invocation(op)),
        outcome,
        is_lost: false,
        is_witness: true,
        message: op.message,
    }
}

/// Formats a message, unless it was too long to be stored whole.
fn whole_body(message: Option<&EvidenceMessage>) -> Option<String> {
    let body = &message?.body;
    serde_json::from_slice::<IgnoredAny>(body.as_bytes()).ok()?;
    Some(format_body(body))
}

fn describe_invocation(op: &EvidenceOp) -> String {
    let mut text = op.f.clone();
    for argument in op.key.iter().chain([&op.value]) {
        if argument != "null" {
            text += &format!(" {argument}");
        }
    }
    text
}

fn describe_completion(op: &EvidenceOp) -> String {
    let Some(end) = &op.end else {
        return "no response".to_owned();
    };
    let result = end.error.as_ref().unwrap_or(&end.value);
    match end.kind {
        EventKind::Invoke | EventKind::Ok => format!("ok {result}"),
        EventKind::Fail => format!("failed: {result}"),
        EventKind::Info => format!("indeterminate: {result}"),
    }
}

fn message_row(message: &EvidenceMessage) -> Option<SequenceRow> {
    let steps_of =
        |event: &str| Vec::from_iter(message.steps.iter().filter(|step| step.event == event));
    let deliveries = steps_of("deliver");
    let drop = steps_of("drop").pop().filter(|_| deliveries.is_empty());
    let outcome = match drop {
        Some(drop) => format!("dropped: {}", drop.note.as_deref().unwrap_or("lost")),
        None if deliveries.len() > 1 => "duplicated".to_owned(),
        None => String::new(),
    };

    Some(SequenceRow {
        time: message.steps.first()?.time,
        op: String::new(),
        src: message.src.clone(),
        dests: vec![message.dest.clone()],
        text: format_body(&message.body),
        outcome,
        is_lost: drop.is_some(),
        is_witness: true,
        message: Some(message.id),
    })
}
