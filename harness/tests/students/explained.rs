//! In how many lines each mistake is explained: what stands above the messages or the stderr that
//! are quoted as evidence. Students read it at midnight.

use std::sync::Mutex;

use results::VerdictDocument;
use results::render::{Style, run_report};

use super::case::Case;
use super::run::{for_each, judged};

/// Upper limit for the median length of an explanation, in lines.
const MEDIAN: usize = 15;

struct Row {
    lines: usize,
    program: &'static str,
    sentence: String,
}

/// Runs wrong programs, of which the mistake must be named, and prints the table of how; it is
/// shown by `--nocapture`.
#[expect(clippy::print_stdout, reason = "the table is there to be read")]
pub(crate) fn explain_each(cases: &[Case]) {
    let rows = Mutex::new(Vec::new());
    for_each(cases, |case| {
        let document = judged(case)?;
        let run: VerdictDocument = serde_json::from_value(document).map_err(|e| e.to_string())?;
        let row = Row {
            lines: before_the_evidence(&run_report(&run, Style::default())),
            program: case.program,
            sentence: run.summary,
        };
        rows.lock().expect("no panic").push(row);
        Ok(())
    });
    let mut rows = rows.into_inner().expect("no panic");
    rows.sort_by_key(|row| (row.lines, row.program));
    for Row {
        lines,
        program,
        sentence,
    } in &rows
    {
        println!("{lines:3}  {program}\n     {sentence}");
    }
    // Without Python there are none.
    let median = rows.get(rows.len() / 2).map_or(0, |row| row.lines);
    assert!(median <= MEDIAN, "half of the mistakes take {median} lines");
}

/// How many lines there are above the evidence, or above the table of checks where the sentence
/// itself quotes what is wrong.
fn before_the_evidence(report: &str) -> usize {
    let is_messages =
        |line: &str| line.trim_start().starts_with("op ") && line.contains("from → to");
    // The table of messages has a head and a rule.
    let begins = |(n, line): (usize, &str)| match line {
        line if is_messages(line) => Some(n + 2),
        line if line.contains("Last lines of stderr") => Some(n + 1),
        line => line.starts_with("check ").then_some(n),
    };
    let first = report.lines().enumerate().find_map(begins);
    first.unwrap_or_else(|| report.lines().count())
}
