//! CSV and Markdown. Names and notes can contain program output, so each format escapes them.

use super::report::{ReportCase, TestReport};
use crate::document::EvidenceMessage;
use crate::quote::{escape_and_truncate_middle, escape_control};

/// The maximum number of failures whose evidence is included in Markdown.
const MAX_DETAILED_FAILURES: usize = 10;
/// The maximum number of messages in a sequence diagram.
const MAX_DIAGRAM_MESSAGES: usize = 24;

impl TestReport {
    /// Renders the report as CSV with one row per case. For a class, there is also one column per
    /// item.
    #[must_use]
    pub fn to_csv(&self) -> Vec<u8> {
        // The writer quotes cells that contain the comment character. Some spreadsheets split
        // unquoted cells at semicolons.
        let mut writer = csv::WriterBuilder::new()
            .comment(Some(b';'))
            .flexible(true)
            .from_writer(Vec::new());
        let mut write = |first: [&str; 4], rest: Vec<String>| {
            let cells = first.into_iter().chain(rest.iter().map(String::as_str));
            let cells = cells.enumerate().map(|(column, cell)| match column {
                0 => escape_formula(cell),
                // A spreadsheet that splits at semicolons honors only quotes that start a line.
                _ => Vec::from_iter(cell.split(';').map(escape_formula)).join(";"),
            });
            writer
                .write_record(cells)
                .expect("writing to memory cannot fail");
        };
        let name = if self.item_ids.is_some() {
            "submission"
        } else {
            "name"
        };
        write(
            [name, "points", "max_points", "verdict"],
            [
                self.item_ids.clone().unwrap_or_default(),
                vec!["note".to_owned()],
            ]
            .concat(),
        );
        for case in &self.cases {
            let parts = case.parts.iter().map(|points| format_points(*points));
            let rest = parts.chain([case.note.clone()]).collect();
            write(
                [
                    &case.name,
                    &format_points((!case.not_graded).then_some(case.points)),
                    &case.max_points.to_string(),
                    case.verdict.as_str(),
                ],
                rest,
            );
        }
        writer.into_inner().expect("writing to memory cannot fail")
    }

    /// Renders a Markdown table of the cases, followed by the first failures with sequence
    /// diagrams. Truncates the output to at most `max_bytes`.
    #[must_use]
    pub fn to_markdown(&self, max_bytes: usize) -> String {
        const TRUNCATION_NOTICE: &str = "\nOutput truncated.\n\n";
        let (name, summary) = (escape_markdown(&self.name), escape_markdown(&self.summary));
        let head = format!(
            "## {name}: {}\n\n{summary}\n\n| name | result | points | note |\n|---|---|--:|---|\n",
            self.verdict.label()
        );
        let rows = self.cases.iter().map(|case| {
            let (verdict, max_points) = (case.verdict, case.max_points);
            let points = format_points((!case.not_graded).then_some(case.points));
            format!(
                "| {} | {} | {points} / {max_points} | {} |\n",
                escape_markdown(&case.name),
                verdict.label(),
                escape_markdown(&case.note)
            )
        });
        let failures = self
            .cases
            .iter()
            .filter(|case| !case.details.is_empty())
            .take(MAX_DETAILED_FAILURES);
        let mut text = String::new();
        for part in [head]
            .into_iter()
            .chain(rows)
            .chain(failures.map(failure_section))
        {
            if text.len() + part.len() + TRUNCATION_NOTICE.len() > max_bytes {
                return if text.is_empty() {
                    text
                } else {
                    text + TRUNCATION_NOTICE
                };
            }
            text += &part;
        }
        text + "\n"
    }
}

fn format_points(points: Option<u32>) -> String {
    points.map_or_else(String::new, |points| points.to_string())
}

/// Prevents CSV injection: spreadsheets evaluate a cell that starts like a formula.
fn escape_formula(cell: &str) -> String {
    match cell
        .trim_start_matches([' ', '\t', '"'])
        .starts_with(['=', '+', '-', '@'])
    {
        true => format!("'{}", escape_control(cell)),
        false => escape_control(cell).into_owned(),
    }
}

/// Truncates `text` to a single line and escapes Markdown syntax.
fn escape_markdown(text: &str) -> String {
    let mut line = String::new();
    for c in escape_and_truncate_middle(text, 400).chars() {
        line.extend("\\`*_[]<>|~&#$@!".contains(c).then_some('\\'));
        line.push(c);
    }
    line
}

fn failure_section(case: &ReportCase) -> String {
    // Use an indented code block, because its content cannot close it the way it could close a
    // fence.
    let lines = case.details.lines().chain(["", &case.replay]);
    let code: String = lines
        .map(|line| format!("    {}\n", escape_control(line)))
        .collect();
    format!(
        "\n### {}\n\n{}{code}",
        escape_markdown(&case.name),
        sequence_diagram(&case.witness)
    )
}

/// Renders messages as a Mermaid sequence diagram. Characters other than ASCII letters, digits and
/// spaces become numeric entities.
fn sequence_diagram(witness: &[EvidenceMessage]) -> String {
    let escape = |text: &str| -> String {
        let escape_char = |c: char| {
            if c.is_ascii_alphanumeric() || c == ' ' {
                c.to_string()
            } else {
                format!("#{};", u32::from(c))
            }
        };
        escape_and_truncate_middle(text, 70)
            .chars()
            .map(escape_char)
            .collect()
    };
    let (mut names, mut head, mut arrows) = (Vec::new(), String::new(), String::new());
    for message in &witness[witness.len().saturating_sub(MAX_DIAGRAM_MESSAGES)..] {
        let [src, dest] = [&message.src, &message.dest].map(|name| {
            names
                .iter()
                .position(|known| *known == name)
                .unwrap_or_else(|| {
                    head += &format!("  participant p{} as {}\n", names.len(), escape(name));
                    names.push(name);
                    names.len() - 1
                })
        });
        let arrow = if message.steps.iter().any(|step| step.event == "drop") {
            "--x"
        } else {
            "->>"
        };
        arrows += &format!("  p{src}{arrow}p{dest}: {}\n", escape(&message.body));
    }
    match witness {
        [] => String::new(),
        _ => format!("```mermaid\nsequenceDiagram\n{head}{arrows}```\n\n"),
    }
}
