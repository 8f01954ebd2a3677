//! Renders the anomalies of a check, each with a table of the messages that form its witness.

use checker::EventKind;
use checker::formatting::format_seconds;
use checker::report::{Anomaly, CheckResult};

use super::grid::{Cell, Grid};
use super::sequence::render_sequence;
use super::style::{Style, Tone};
use super::text::{format_paragraph, join_sections};
use crate::document::{Evidence, EvidenceCompletion, EvidenceMessage, EvidenceOp};
use crate::message_body::format_body;
use crate::quote::escape_and_truncate_middle;
use crate::render::messages::explanation_steps;

/// The maximum number of anomalies shown per failed check. The rest are in `verdict.json`.
const MAX_ANOMALIES: usize = 3;

/// The number of lines above which `render_first_anomaly` condenses its table.
const SHORT_TABLE_LINES: usize = 13;
/// The number of lines that a reader sees at once.
const SCREEN_LINES: usize = 30;

/// The maximum number of table rows in a short report.
const MAX_SHORT_ROWS: usize = 10;
/// The maximum number of table rows in a full report.
const MAX_FULL_ROWS: usize = 40;

/// Maximum length of a message in a condensed table, in characters.
const MAX_CONDENSED_CHARS: usize = 88;
/// Maximum length of a message in the HTML report of a grade, in characters.
const MAX_PAGE_CHARS: usize = 400;

/// Renders the first `MAX_ANOMALIES` anomalies of a check with their evidence. Returns an empty
/// string if there are none.
pub(in crate::render) fn render_evidence(
    check: &CheckResult,
    evidence: &Evidence,
    style: Style,
) -> String {
    let mut sections = Vec::new();
    for anomaly in check.anomalies.iter().take(MAX_ANOMALIES) {
        let table = render_table(anomaly_rows(anomaly, evidence), MAX_FULL_ROWS, style);
        sections.push(render_section(check, anomaly, &table, style));
    }
    let mut text = join_sections(sections);

    let more = check.anomalies.len().saturating_sub(MAX_ANOMALIES);
    if more > 0 && !text.is_empty() {
        let noun = if more == 1 { "anomaly" } else { "anomalies" };
        text += &format!("  See verdict.json for {more} more {noun}.\n");
    }
    text
}

/// Renders only the first, most significant anomaly of a check, with the whole run if it is small.
/// `preface` comes before the table. A long table is condensed by dropping redundant rows and then,
/// if necessary, truncating long messages.
pub(super) fn render_first_anomaly(
    check: &CheckResult,
    evidence: &Evidence,
    preface: &str,
    style: Style,
) -> String {
    let preface = match preface {
        "" => String::new(),
        text => format_paragraph(text, 2, style.columns()),
    };
    let Some(anomaly) = check.anomalies.first() else {
        return preface;
    };
    // The messages that break a rule, such as one of Raft's, are a proof without the others.
    let has_proof = anomaly.ops.is_empty() && !anomaly.messages.is_empty();
    let whole_run = render_sequence(&evidence.sequence, style);
    let buries_proof = has_proof && whole_run.lines().count() > SCREEN_LINES;
    if !whole_run.is_empty() && !buries_proof {
        return render_section(check, anomaly, &(preface + &whole_run), style);
    }

    let mut rows = anomaly_rows(anomaly, evidence);
    let render = |rows: &[Row]| render_table(rows.to_vec(), MAX_SHORT_ROWS, style);
    let is_long = |rows: &[Row]| render(rows).lines().count() > SHORT_TABLE_LINES;

    if rows.len() > MAX_SHORT_ROWS || is_long(&rows) {
        rows.retain(|row| !row.is_redundant);
    }
    if is_long(&rows) {
        rows.iter_mut().for_each(Row::condense);
    }
    render_section(check, anomaly, &(preface + &render(&rows)), style)
}

/// Renders an anomaly's title, summary, steps and table. Returns an empty string if they add
/// nothing to the check's summary.
fn render_section(check: &CheckResult, anomaly: &Anomaly, table: &str, style: Style) -> String {
    let mut explanation = String::new();
    if !check.summary.starts_with(&anomaly.summary) {
        explanation += &format_paragraph(&anomaly.details(), 2, style.columns());
    }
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
    // The name of a scenario's check is a sentence, which would read as a success.
    if check.name.contains(' ') {
        return format!("Not met: \"{}\" ({kind}{nodes})\n", check.name);
    }
    format!("{}: {kind}{nodes}\n", check.name)
}

/// One row of an anomaly's table: a request, a response or another message.
#[derive(Clone)]
pub(in crate::render) struct Row {
    /// The time in nanoseconds since the start of the run.
    time: u64,
    pub(in crate::render) op: String,
    pub(in crate::render) route: String,
    message: String,
    drop_reason: Option<String>,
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

    pub(in crate::render) fn format_message(&self) -> String {
        match &self.drop_reason {
            Some(reason) => format!("{}: {reason}", self.message),
            None => self.message.clone(),
        }
    }

    /// Shortens a long message, and leaves out the reason for its drop.
    fn condense(&mut self) {
        if self.format_message().chars().count() > MAX_CONDENSED_CHARS {
            self.drop_reason = None;
        }
        self.truncate(MAX_CONDENSED_CHARS);
    }

    /// Cuts the middle of a long message, because its end says whether it was dropped.
    fn truncate(&mut self, max_chars: usize) {
        self.message = escape_and_truncate_middle(&self.message, max_chars);
    }
}

/// Returns the rows of an anomaly's table in the HTML report of a grade.
pub(in crate::render) fn evidence_rows(anomaly: &Anomaly, evidence: &Evidence) -> Vec<Row> {
    let mut rows = anomaly_rows(anomaly, evidence);
    omit_middle(&mut rows, 2 * MAX_SHORT_ROWS);
    for row in &mut rows {
        row.truncate(MAX_PAGE_CHARS);
    }
    rows
}

fn anomaly_rows(anomaly: &Anomaly, evidence: &Evidence) -> Vec<Row> {
    let ops: Vec<&EvidenceOp> = anomaly
        .ops
        .iter()
        .filter_map(|index| evidence.op(*index))
        .collect();

    let mut rows = Vec::new();
    for op in &ops {
        rows.push(invocation_row(op, evidence));
        if let Some(end) = &op.end {
            rows.push(completion_row(op, end, evidence));
        }
    }

    for &id in &anomaly.messages {
        let belongs_to_op = ops
            .iter()
            .any(|op| op.message == Some(id) || op.response_id() == Some(id));
        if !belongs_to_op && let Some(row) = evidence.message(id).and_then(message_row) {
            rows.push(row);
        }
    }

    rows.sort_by_key(|row| row.time);
    rows
}

fn render_table(mut rows: Vec<Row>, max_rows: usize, style: Style) -> String {
    omit_middle(&mut rows, max_rows);
    let mut grid = Grid::new(&["op", "time", "from → to", "message"]).align_right(1);
    for row in rows {
        let time = row.format_time();
        let message = Cell::new(row.tone, row.format_message());
        grid.push(vec![row.op.into(), time.into(), row.route.into(), message]);
    }
    grid.render(style, 2)
}

/// Replaces the middle of a long list with a placeholder, leaving `max_rows` rows.
fn omit_middle(rows: &mut Vec<Row>, max_rows: usize) {
    if rows.len() <= max_rows {
        return;
    }

    let first = max_rows / 2;
    let omitted = rows.len() - max_rows + 1;
    let gap = Row {
        time: 0,
        op: GAP.to_owned(),
        route: GAP.to_owned(),
        message: format!("{omitted} more messages"),
        drop_reason: None,
        tone: Tone::Faint,
        is_redundant: false,
    };
    rows.splice(first..first + omitted, [gap]);
}

/// Returns the row for an operation's invocation, using the actual request if it is available.
fn invocation_row(op: &EvidenceOp, evidence: &Evidence) -> Row {
    let (client, node) = client_and_node(op, evidence);
    let message = match op.message.and_then(|id| evidence.message(id)) {
        Some(request) => format_body(&request.body),
        None => invocation_text(op),
    };
    let is_ok = op.end.as_ref().is_some_and(|end| end.kind == EventKind::Ok);

    Row {
        time: op.time,
        op: op_label(op),
        route: format!("{client} → {node}"),
        message,
        drop_reason: None,
        tone: Tone::Plain,
        is_redundant: is_ok && !has_argument(op) && op.key.is_none(),
    }
}

/// Returns the row for an operation's completion, using the actual response if it is available.
fn completion_row(op: &EvidenceOp, end: &EvidenceCompletion, evidence: &Evidence) -> Row {
    let (client, node) = client_and_node(op, evidence);
    let response = end.message.and_then(|id| evidence.message(id));
    let route = if response.is_some() {
        format!("{node} → {client}")
    } else {
        String::new()
    };
    let message = if let Some(response) = response {
        format_body(&response.body)
    } else {
        let result = end.error.as_ref().unwrap_or(&end.value);
        format!("{}: {result}", completion_label(end.kind))
    };
    let is_ok = end.kind == EventKind::Ok;

    Row {
        time: end.time,
        op: op_label(op),
        route,
        message,
        drop_reason: None,
        tone: if is_ok { Tone::Plain } else { Tone::Warning },
        is_redundant: is_ok && has_argument(op) && end.value == op.value,
    }
}

/// Returns the names of the two parties of an operation, with placeholders for unknown ones.
fn client_and_node<'a>(op: &'a EvidenceOp, evidence: &'a Evidence) -> (&'a str, &'a str) {
    let request = op.message.and_then(|id| evidence.message(id));
    let client = request.map_or("client", |request| &request.src);
    let node = op.node.as_deref().unwrap_or("?");
    (client, node)
}

/// Returns the text for the `op` column.
fn op_label(op: &EvidenceOp) -> String {
    let number = op.index + 1;
    if op.is_final {
        format!("{number} final")
    } else {
        number.to_string()
    }
}

fn has_argument(op: &EvidenceOp) -> bool {
    op.value != "null"
}

fn invocation_text(op: &EvidenceOp) -> String {
    let mut text = op.f.clone();
    if let Some(key) = &op.key {
        text += &format!(" {key}");
    }
    if has_argument(op) {
        text += &format!(" {}", op.value);
    }
    text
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
    let deliveries = message
        .steps
        .iter()
        .filter(|step| step.event == "deliver")
        .count();
    let first_drop = message.steps.iter().find(|step| step.event == "drop");

    let mut text = format_body(&message.body);
    let mut drop_reason = None;
    let mut tone = Tone::Plain;
    if deliveries == 0
        && let Some(drop) = first_drop
    {
        text += " DROPPED";
        drop_reason = Some(drop.note.as_deref().unwrap_or("lost").to_owned());
        tone = Tone::Warning;
    } else if deliveries > 1 {
        text += " DUPLICATED";
        tone = Tone::Warning;
    }

    Some(Row {
        time: message.steps.first()?.time,
        op: String::new(),
        route: format!("{} → {}", message.src, message.dest),
        message: text,
        drop_reason,
        tone,
        is_redundant: false,
    })
}

#[cfg(test)]
mod tests {
    use checker::report::AnomalyKind;

    use super::*;
    use crate::document::EvidenceEvent;

    #[test]
    fn short_and_full_reports_show_steps() {
        let steps = ["First step.", "Second step."].map(|text| text.to_owned().into());
        let anomaly = Anomaly {
            steps: steps.to_vec(),
            ..Anomaly::new(AnomalyKind::StaleRead, "The summary.")
        };
        let check = CheckResult::from_anomaly("kv", anomaly);
        let evidence = Evidence::default();
        let style = Style::default();

        let full = render_evidence(&check, &evidence, style);
        assert_eq!(render_first_anomaly(&check, &evidence, "", style), full);
        insta::assert_snapshot!(full, @r"
        kv: stale-read
          First step.
          Second step.
        ");
    }

    /// Returns message 1, whose only step is `event`.
    fn message(text: &str, event: &str) -> EvidenceMessage {
        EvidenceMessage {
            id: 1,
            src: "n1".to_owned(),
            dest: "n0".to_owned(),
            body: format!(r#"{{"type":"log","text":"{text}"}}"#),
            steps: vec![EvidenceEvent {
                time: 0,
                event: event.to_owned(),
                note: None,
            }],
        }
    }

    #[test]
    fn page_shows_the_drop_of_a_long_message() {
        let anomaly = Anomaly {
            messages: vec![1],
            ..Anomaly::new(AnomalyKind::StaleRead, "The summary.")
        };
        let evidence = Evidence {
            messages: vec![message(&"x".repeat(2 * MAX_PAGE_CHARS), "drop")],
            ..Evidence::default()
        };

        let text = evidence_rows(&anomaly, &evidence)[0].format_message();

        let shortened = text.strip_suffix(": lost").unwrap();
        assert!(shortened.ends_with(" DROPPED"), "{text}");
        assert_eq!(shortened.chars().count(), MAX_PAGE_CHARS);
    }

    #[test]
    fn condensed_row_shows_only_a_real_drop() {
        for event in ["drop", "deliver"] {
            for length in 1..2 * MAX_CONDENSED_CHARS {
                let text = format!("a DROPPED{}", "x".repeat(length));
                let mut row = message_row(&message(&text, event)).unwrap();

                row.condense();

                let text = row.format_message();
                let is_marked = text.trim_end_matches(": lost").ends_with("DROPPED");
                assert_eq!(is_marked, event == "drop", "{text}");
            }
        }
    }
}
