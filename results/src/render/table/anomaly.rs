//! The anomalies of a check, each with the messages that prove it.

use checker::EventKind;
use checker::run::{Anomaly, CheckResult};

use super::super::style::{Style, Tone};
use super::super::text::{moment, paragraph};
use super::grid::{Cell, Grid};
use super::http::shown;
use crate::document::{Evidence, QuotedMessage, QuotedOp};
use crate::quote::shorten;

/// Maximum number of anomalies shown per failed check; the rest is in `verdict.json`.
const MAX_ANOMALIES: usize = 3;

/// The number of lines above which the table of a short report is condensed.
const SHORT_TABLE_LINES: usize = 13;

/// Maximum number of rows in the table of a short report, and of a full one.
const MAX_SHORT_ROWS: usize = 10;
const MAX_FULL_ROWS: usize = 40;

/// Maximum length of a message in a condensed table, in characters.
const CONDENSED_CHARS: usize = 88;

/// The first anomalies of a check with their evidence; empty if it has none.
pub(in super::super) fn evidence_of(
    check: &CheckResult,
    evidence: &Evidence,
    style: Style,
) -> String {
    let section = |anomaly: &Anomaly| {
        let table = table_of(rows_of(anomaly, evidence), MAX_FULL_ROWS, style);
        section_of(check, anomaly, &table, style)
    };
    let sections = check.anomalies.iter().take(MAX_ANOMALIES).map(section);
    let mut text = super::run::join(sections.collect());
    let more = check.anomalies.len().saturating_sub(MAX_ANOMALIES);
    if more > 0 && !text.is_empty() {
        let noun = if more == 1 { "anomaly" } else { "anomalies" };
        text += &format!("  See verdict.json for {more} more {noun}.\n");
    }
    text
}

/// The first anomaly of a check, which is the most significant one. A long table first loses its
/// redundant rows, then the middle of its long messages.
pub(super) fn proof_of(check: &CheckResult, evidence: &Evidence, style: Style) -> String {
    let Some(anomaly) = check.anomalies.first() else {
        return String::new();
    };
    let mut rows = rows_of(anomaly, evidence);
    let render = |rows: &[Row]| table_of(rows.to_vec(), MAX_SHORT_ROWS, style);
    let is_long = |rows: &[Row]| render(rows).lines().count() > SHORT_TABLE_LINES;
    if rows.len() > MAX_SHORT_ROWS || is_long(&rows) {
        rows.retain(|row| !row.is_redundant);
    }
    if is_long(&rows) {
        for row in &mut rows {
            row.what = shorten(&row.what, CONDENSED_CHARS);
        }
    }
    section_of(check, anomaly, &render(&rows), style)
}

/// An anomaly with its title and table; empty if it adds nothing to the summary of its check.
fn section_of(check: &CheckResult, anomaly: &Anomaly, table: &str, style: Style) -> String {
    let summary = match check.summary.starts_with(&anomaly.summary) {
        true => String::new(),
        false => paragraph(&anomaly.summary, 2, style.columns()),
    };
    if summary.is_empty() && table.is_empty() {
        return String::new();
    }
    title_of(check, anomaly, style) + &summary + table
}

fn title_of(check: &CheckResult, anomaly: &Anomaly, style: Style) -> String {
    let kind = style.paint(Tone::Strong, &anomaly.kind);
    let nodes = match anomaly.nodes.as_slice() {
        [] => String::new(),
        nodes => format!(" on {}", nodes.join(", ")),
    };
    format!("{}: {kind}{nodes}\n", check.name)
}

/// One event of an anomaly.
#[derive(Clone)]
struct Row {
    time: u64,
    op: String,
    route: String,
    what: String,
    tone: Tone,
    /// Whether the other row of the operation implies this one: a bare request or acknowledgement.
    is_redundant: bool,
}

/// The placeholder for omitted rows.
const GAP: &str = "...";

impl Row {
    fn shown_time(&self) -> String {
        match self.op.as_str() {
            GAP => GAP.to_owned(),
            _ => moment(self.time),
        }
    }
}

fn rows_of(anomaly: &Anomaly, evidence: &Evidence) -> Vec<Row> {
    let ops: Vec<&QuotedOp> = anomaly
        .ops
        .iter()
        .filter_map(|op| evidence.op(*op))
        .collect();
    let mut rows: Vec<Row> = ops.iter().flat_map(|op| op_rows(op, evidence)).collect();
    let of_ops = |id: u64| {
        let end = |op: &QuotedOp| op.end.as_ref().and_then(|end| end.message);
        ops.iter()
            .any(|op| op.message == Some(id) || end(op) == Some(id))
    };
    let others = anomaly.messages.iter().filter(|id| !of_ops(**id));
    rows.extend(
        others
            .filter_map(|id| evidence.message(*id))
            .filter_map(message_row),
    );
    rows.sort_by_key(|row| row.time);
    rows
}

fn table_of(mut rows: Vec<Row>, max_rows: usize, style: Style) -> String {
    omit_middle(&mut rows, max_rows);
    let mut grid = Grid::new(&["op", "time", "from → to", "message"]).right(1);
    for row in rows {
        let time = row.shown_time();
        let what = Cell::new(row.tone, row.what);
        grid.push(vec![row.op.into(), time.into(), row.route.into(), what]);
    }
    grid.render(style, 2)
}

/// Replaces the middle of a long list with a placeholder, leaving `max_rows` rows.
fn omit_middle(rows: &mut Vec<Row>, max_rows: usize) {
    if rows.len() <= max_rows {
        return;
    }
    let (first, omitted) = (max_rows / 2, rows.len() - max_rows + 1);
    let gap = Row {
        time: 0,
        op: GAP.to_owned(),
        route: GAP.to_owned(),
        what: format!("{omitted} more messages in the HTML report"),
        tone: Tone::Faint,
        is_redundant: false,
    };
    rows.splice(first..first + omitted, [gap]);
}

/// The invocation and the completion of an operation, with their messages where known.
fn op_rows(op: &QuotedOp, evidence: &Evidence) -> Vec<Row> {
    let node = op.node.as_deref().unwrap_or("?");
    let quoted = |id: Option<u64>| id.and_then(|id| evidence.message(id));
    let request = quoted(op.message);
    let client = request.map_or("client", |message| message.src.as_str());
    let ok = op.end.as_ref().filter(|end| end.kind == EventKind::Ok);
    let has_argument = op.value != "null";
    let label = match op.is_final {
        true => format!("{} final", op.index + 1),
        false => format!("{}", op.index + 1),
    };
    let mut rows = vec![Row {
        time: op.time,
        op: label.clone(),
        route: format!("{client} → {node}"),
        what: request.map_or_else(|| invocation_text(op), |message| shown(&message.body)),
        tone: Tone::Plain,
        is_redundant: ok.is_some() && !has_argument && op.key.is_none(),
    }];
    let Some(end) = &op.end else { return rows };
    let reply = quoted(end.message);
    let value = || format!("{}: {}", word(end.kind), end.value);
    rows.push(Row {
        time: end.time,
        op: label,
        route: reply.map_or_else(String::new, |_| format!("{node} → {client}")),
        what: match (reply, &end.error) {
            (Some(message), _) => shown(&message.body),
            (None, Some(error)) => format!("{}: {error}", word(end.kind)),
            (None, None) => value(),
        },
        tone: if end.kind == EventKind::Ok {
            Tone::Plain
        } else {
            Tone::Unsure
        },
        is_redundant: ok.is_some() && has_argument && end.value == op.value,
    });
    rows
}

fn invocation_text(op: &QuotedOp) -> String {
    let key = op
        .key
        .as_ref()
        .map(|key| format!(" {key}"))
        .unwrap_or_default();
    let value = if op.value == "null" {
        String::new()
    } else {
        format!(" {}", op.value)
    };
    format!("{}{key}{value}", op.f)
}

/// The name of a completion's type.
fn word(kind: EventKind) -> &'static str {
    match kind {
        EventKind::Invoke | EventKind::Ok => "ok",
        EventKind::Fail => "failed",
        EventKind::Info => "indeterminate",
    }
}

/// A message that belongs to no operation shown, marked if it was dropped or duplicated.
fn message_row(message: &QuotedMessage) -> Option<Row> {
    let steps = |event: &'static str| message.steps.iter().filter(move |step| step.event == event);
    let body = shown(&message.body);
    let (what, tone) = match (steps("deliver").count(), steps("drop").next()) {
        (0, Some(drop)) => {
            let why = checker::run::display_text(drop.why.as_deref().unwrap_or("lost"));
            (format!("{body} DROPPED: {why}"), Tone::Unsure)
        }
        (2.., _) => (format!("{body} DUPLICATED"), Tone::Unsure),
        _ => (body, Tone::Plain),
    };
    Some(Row {
        time: message.steps.first()?.time,
        op: String::new(),
        route: format!("{} → {}", message.src, message.dest),
        what,
        tone,
        is_redundant: false,
    })
}
