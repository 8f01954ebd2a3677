//! Renders the anomalies of a check, each with a table of the messages that form its witness.

use checker::EventKind;
use checker::formatting::format_seconds;
use checker::report::{Anomaly, CheckResult};

use super::grid::{Cell, Grid};
use super::message_body::format_body;
use super::style::{Style, Tone};
use super::text::{format_paragraph, join_sections};
use crate::document::{Evidence, EvidenceMessage, EvidenceOp};
use crate::quote::escape_and_truncate_middle;
use crate::render::messages::explanation_steps;

/// The maximum number of anomalies shown per failed check. The rest are in `verdict.json`.
const MAX_ANOMALIES: usize = 3;

/// The number of lines above which `render_first_anomaly` condenses its table.
const SHORT_TABLE_LINES: usize = 13;

/// The maximum number of table rows in a short report.
const MAX_SHORT_ROWS: usize = 10;
/// The maximum number of table rows in a full report.
const MAX_FULL_ROWS: usize = 40;

/// Maximum length of a message in a condensed table, in characters.
const MAX_CONDENSED_CHARS: usize = 88;

/// Renders the first `MAX_ANOMALIES` anomalies of a check with their evidence. Returns an empty
/// string if there are none.
pub(in crate::render) fn render_evidence(
    check: &CheckResult,
    evidence: &Evidence,
    style: Style,
) -> String {
    let section = |anomaly: &Anomaly| {
        let table = render_table(anomaly_rows(anomaly, evidence), MAX_FULL_ROWS, style);
        render_section(check, anomaly, &table, style)
    };
    let sections = check.anomalies.iter().take(MAX_ANOMALIES).map(section);
    let mut text = join_sections(sections.collect());
    let more = check.anomalies.len().saturating_sub(MAX_ANOMALIES);
    if more > 0 && !text.is_empty() {
        let noun = if more == 1 { "anomaly" } else { "anomalies" };
        text += &format!("  See verdict.json for {more} more {noun}.\n");
    }
    text
}

/// Renders only the first, most significant anomaly of a check. A long table is condensed by
/// dropping redundant rows and then, if necessary, truncating long messages.
pub(super) fn render_first_anomaly(
    check: &CheckResult,
    evidence: &Evidence,
    style: Style,
) -> String {
    let Some(anomaly) = check.anomalies.first() else {
        return String::new();
    };
    let mut rows = anomaly_rows(anomaly, evidence);
    let render = |rows: &[Row]| render_table(rows.to_vec(), MAX_SHORT_ROWS, style);
    let is_long = |rows: &[Row]| render(rows).lines().count() > SHORT_TABLE_LINES;
    if rows.len() > MAX_SHORT_ROWS || is_long(&rows) {
        rows.retain(|row| !row.is_redundant);
    }
    if is_long(&rows) {
        for row in &mut rows {
            row.message = escape_and_truncate_middle(&row.message, MAX_CONDENSED_CHARS);
        }
    }
    render_section(check, anomaly, &render(&rows), style)
}

/// Renders an anomaly's title, summary, steps and table. Returns an empty string if they add
/// nothing to the check's summary.
fn render_section(check: &CheckResult, anomaly: &Anomaly, table: &str, style: Style) -> String {
    let mut explanation = match check.summary.starts_with(&anomaly.summary) {
        true => String::new(),
        false => format_paragraph(&anomaly.summary, 2, style.columns()),
    };
    for step in explanation_steps(&anomaly.steps) {
        explanation += &format_paragraph(&step, 2, style.columns());
    }
    if explanation.is_empty() && table.is_empty() {
        return String::new();
    }
    render_title(check, anomaly, style) + &explanation + table
}

fn render_title(check: &CheckResult, anomaly: &Anomaly, style: Style) -> String {
    let kind = style.paint(Tone::Strong, anomaly.kind.as_str());
    let nodes = match anomaly.nodes.as_slice() {
        [] => String::new(),
        nodes => format!(" on {}", nodes.join(", ")),
    };
    format!("{}: {kind}{nodes}\n", check.name)
}

/// One row of an anomaly's table: a request, a response or another message.
#[derive(Clone)]
pub(in crate::render) struct Row {
    /// The time in nanoseconds since the start of the run.
    time: u64,
    pub(in crate::render) op: String,
    pub(in crate::render) route: String,
    pub(in crate::render) message: String,
    tone: Tone,
    /// Whether the row can be omitted because the other row of the same operation implies it.
    /// Examples are a request without arguments and a response that only acknowledges.
    is_redundant: bool,
}

/// The placeholder for omitted rows.
const GAP: &str = "...";

impl Row {
    pub(in crate::render) fn format_time(&self) -> String {
        match self.op.as_str() {
            GAP => GAP.to_owned(),
            _ => format_seconds(self.time),
        }
    }
}

/// Returns the rows of an anomaly's table in the HTML report of a grade.
pub(in crate::render) fn evidence_rows(anomaly: &Anomaly, evidence: &Evidence) -> Vec<Row> {
    let mut rows = anomaly_rows(anomaly, evidence);
    omit_middle(&mut rows, 2 * MAX_SHORT_ROWS);
    rows
}

fn anomaly_rows(anomaly: &Anomaly, evidence: &Evidence) -> Vec<Row> {
    let ops: Vec<&EvidenceOp> = anomaly
        .ops
        .iter()
        .filter_map(|op| evidence.op(*op))
        .collect();
    let mut rows: Vec<Row> = ops.iter().flat_map(|op| op_rows(op, evidence)).collect();
    let belongs_to_op = |id: u64| {
        let end = |op: &EvidenceOp| op.end.as_ref().and_then(|end| end.message);
        ops.iter()
            .any(|op| op.message == Some(id) || end(op) == Some(id))
    };
    let others = anomaly.messages.iter().filter(|id| !belongs_to_op(**id));
    rows.extend(
        others
            .filter_map(|id| evidence.message(*id))
            .filter_map(message_row),
    );
    rows.sort_by_key(|row| row.time);
    rows
}

fn render_table(mut rows: Vec<Row>, max_rows: usize, style: Style) -> String {
    omit_middle(&mut rows, max_rows);
    let mut grid = Grid::new(&["op", "time", "from → to", "message"]).align_right(1);
    for row in rows {
        let time = row.format_time();
        let message = Cell::new(row.tone, row.message);
        grid.push(vec![row.op.into(), time.into(), row.route.into(), message]);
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
        message: format!("{omitted} more messages in the HTML report"),
        tone: Tone::Faint,
        is_redundant: false,
    };
    rows.splice(first..first + omitted, [gap]);
}

/// Returns the rows for an operation's invocation and completion, using the actual messages if they
/// are available.
fn op_rows(op: &EvidenceOp, evidence: &Evidence) -> Vec<Row> {
    let node = op.node.as_deref().unwrap_or("?");
    let find_message = |id: Option<u64>| id.and_then(|id| evidence.message(id));
    let request = find_message(op.message);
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
        message: request.map_or_else(|| invocation_text(op), |message| format_body(&message.body)),
        tone: Tone::Plain,
        is_redundant: ok.is_some() && !has_argument && op.key.is_none(),
    }];
    let Some(end) = &op.end else { return rows };
    let reply = find_message(end.message);
    let value = || format!("{}: {}", completion_label(end.kind), end.value);
    rows.push(Row {
        time: end.time,
        op: label,
        route: reply.map_or_else(String::new, |_| format!("{node} → {client}")),
        message: match (reply, &end.error) {
            (Some(message), _) => format_body(&message.body),
            (None, Some(error)) => format!("{}: {error}", completion_label(end.kind)),
            (None, None) => value(),
        },
        tone: if end.kind == EventKind::Ok {
            Tone::Plain
        } else {
            Tone::Warning
        },
        is_redundant: ok.is_some() && has_argument && end.value == op.value,
    });
    rows
}

fn invocation_text(op: &EvidenceOp) -> String {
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

/// Returns the label for a completion type.
fn completion_label(kind: EventKind) -> &'static str {
    match kind {
        EventKind::Invoke | EventKind::Ok => "ok",
        EventKind::Fail => "failed",
        EventKind::Info => "indeterminate",
    }
}

/// Returns the row for a message that is not part of a listed operation, marked if it was dropped
/// or duplicated.
fn message_row(message: &EvidenceMessage) -> Option<Row> {
    let steps = |event: &'static str| message.steps.iter().filter(move |step| step.event == event);
    let body = format_body(&message.body);
    let (text, tone) = match (steps("deliver").count(), steps("drop").next()) {
        (0, Some(drop)) => {
            let reason = drop.note.as_deref().unwrap_or("lost");
            (format!("{body} DROPPED: {reason}"), Tone::Warning)
        }
        (2.., _) => (format!("{body} DUPLICATED"), Tone::Warning),
        _ => (body, Tone::Plain),
    };
    Some(Row {
        time: message.steps.first()?.time,
        op: String::new(),
        route: format!("{} → {}", message.src, message.dest),
        message: text,
        tone,
        is_redundant: false,
    })
}

#[cfg(test)]
mod tests {
    use checker::report::AnomalyKind;

    use super::*;

    #[test]
    fn short_and_full_reports_show_steps() {
        let steps = ["First step.", "Second step."].map(|text| text.to_owned().into());
        let anomaly = Anomaly {
            steps: steps.to_vec(),
            ..Anomaly::new(AnomalyKind::StaleRead, "The summary.")
        };
        let check = CheckResult::from_anomalies("kv", vec![anomaly], "");
        let (evidence, style) = (Evidence::default(), Style::default());
        let full = render_evidence(&check, &evidence, style);
        assert_eq!(render_first_anomaly(&check, &evidence, style), full);
        insta::assert_snapshot!(full, @r"
        kv: stale-read
          First step.
          Second step.
        ");
    }
}
