//! CSV and Markdown. Names and notes can contain program output, so each format escapes them.

use std::path::Path;

use super::markdown::{code_block, escape_markdown, render_block};
use super::report::{ReportCase, TestReport};
use super::reproduction::reproduction_section;
use crate::document::Points;
use crate::quote::escape_formula;

/// The maximum number of failures whose evidence is included in Markdown.
const MAX_DETAILED_FAILURES: usize = 10;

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

    /// Renders the findings and tables in Markdown, followed by the accounts of the first
    /// failures. Truncates the output to at most `max_bytes`.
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
        let steps = self.run.as_deref().and_then(reproduction_section);
        let failures = self
            .cases
            .iter()
            .filter(|case| !case.account.is_empty() && !case.is_consequence)
            .take(MAX_DETAILED_FAILURES)
            .map(|case| failure_section(case, &self.dir));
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

fn failure_section(case: &ReportCase, dir: &Path) -> String {
    let mut text = format!("\n### {}\n", escape_markdown(&case.name));
    text.extend(
        case.account
            .iter()
            .flat_map(|block| render_block(block, dir)),
    );
    if !case.replay.is_empty() {
        text += &format!(
            "\nTo replay it with Splitbrain:\n\n{}",
            code_block([&*case.replay])
        );
    }
    text
}
