//! CSV and Markdown. Names and notes can contain program output, so each format escapes them.

use super::markdown::{code_block, escape_markdown, render_block};
use super::report::{ReportCase, TestReport};
use super::reproduction::reproduction_section;
use crate::document::{EvidenceMessage, Points};
use crate::quote::{escape_and_truncate_middle, escape_formula};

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

        write_csv_row(&mut writer, &self.csv_header());
        for case in &self.cases {
            let mut row = vec![
                case.name.clone(),
                format_points(case.score()),
                case.max_points.to_string(),
                case.verdict.as_str().to_owned(),
            ];
            row.extend(case.parts.iter().copied().map(format_points));
            row.push(case.note.clone());
            write_csv_row(&mut writer, &row);
        }
        let mut bytes = writer.into_inner().expect("writing to memory cannot fail");

        // Without a byte order mark, Excel does not read the names of students as UTF-8.
        if self.item_ids.is_some() && self.cases.iter().any(|case| !case.name.is_ascii()) {
            bytes.splice(..0, "\u{feff}".bytes());
        }
        bytes
    }

    /// Returns the titles of the CSV columns.
    fn csv_header(&self) -> Vec<String> {
        let name = if self.item_ids.is_some() {
            "submission"
        } else {
            "name"
        };
        let mut header = Vec::from([name, "points", "max_points", "verdict"].map(String::from));
        if let Some(ids) = &self.item_ids {
            header.extend_from_slice(ids);
        }
        header.push("note".to_owned());
        header
    }

    /// Renders the findings and tables in Markdown, followed by the first failures with sequence
    /// diagrams. Truncates the output to at most `max_bytes`.
    #[must_use]
    pub fn to_markdown(&self, max_bytes: usize) -> String {
        const TRUNCATION_NOTICE: &str = "\nOutput truncated.\n\n";
        let fits = |bytes: usize| bytes + TRUNCATION_NOTICE.len() <= max_bytes;

        let mut text = format!(
            "## {}: {}\n\n{}\n",
            escape_markdown(&self.name),
            self.verdict.label(),
            escape_markdown(&self.summary)
        );
        if !fits(text.len()) {
            return String::new();
        }

        let blocks = self
            .blocks
            .iter()
            .flat_map(|block| render_block(block, &self.dir));
        let failures = self
            .cases
            .iter()
            .filter(|case| !case.details.is_empty())
            .take(MAX_DETAILED_FAILURES)
            .map(failure_section);
        let steps = self.run.as_deref().and_then(reproduction_section);
        for part in blocks.chain(steps).chain(failures) {
            if !fits(text.len() + part.len()) {
                return text + TRUNCATION_NOTICE;
            }
            text += &part;
        }
        text + "\n"
    }
}

fn format_points(points: Option<Points>) -> String {
    points.map_or_else(String::new, |points| points.to_string())
}

/// Writes a row whose cells cannot be taken for formulas.
fn write_csv_row(writer: &mut csv::Writer<Vec<u8>>, cells: &[String]) {
    let mut escaped = vec![escape_formula(&cells[0])];
    // A spreadsheet that splits at semicolons honors only quotes that start a line.
    for cell in &cells[1..] {
        let parts: Vec<String> = cell.split(';').map(escape_formula).collect();
        escaped.push(parts.join(";"));
    }
    writer
        .write_record(escaped)
        .expect("writing to memory cannot fail");
}

fn failure_section(case: &ReportCase) -> String {
    let code = code_block(case.details.lines().chain(["", &case.replay]));
    format!(
        "\n### {}\n\n{}{code}",
        escape_markdown(&case.name),
        sequence_diagram(&case.witness)
    )
}

/// Renders the last messages of `witness` as a Mermaid sequence diagram.
fn sequence_diagram(witness: &[EvidenceMessage]) -> String {
    if witness.is_empty() {
        return String::new();
    }

    let skipped = witness.len().saturating_sub(MAX_DIAGRAM_MESSAGES);
    let mut participants = Vec::new();
    let mut arrows = String::new();
    for message in &witness[skipped..] {
        let src = intern(&mut participants, &message.src);
        let dest = intern(&mut participants, &message.dest);
        let is_dropped = message.steps.iter().any(|step| step.event == "drop");
        let arrow = if is_dropped { "--x" } else { "->>" };
        arrows += &format!(
            "  p{src}{arrow}p{dest}: {}\n",
            escape_mermaid(&message.body)
        );
    }

    let mut declarations = String::new();
    for (index, name) in participants.iter().enumerate() {
        declarations += &format!("  participant p{index} as {}\n", escape_mermaid(name));
    }
    format!("```mermaid\nsequenceDiagram\n{declarations}{arrows}```\n\n")
}

/// Returns the index of `name` in `names`, after adding it if it is new.
fn intern<'a>(names: &mut Vec<&'a str>, name: &'a str) -> usize {
    if let Some(index) = names.iter().position(|known| *known == name) {
        return index;
    }
    names.push(name);
    names.len() - 1
}

/// Truncates a label. Characters other than ASCII letters, digits and spaces become numeric
/// entities.
fn escape_mermaid(text: &str) -> String {
    const MAX_CHARS: usize = 70;

    let mut label = String::new();
    for character in escape_and_truncate_middle(text, MAX_CHARS).chars() {
        if character.is_ascii_alphanumeric() || character == ' ' {
            label.push(character);
        } else {
            label += &format!("#{};", u32::from(character));
        }
    }
    label
}
