//! Checks that failure reports are short. Counts the lines that precede the evidence (the quoted
//! messages or stderr).

use std::sync::Mutex;

use results::VerdictDocument;
use results::render::{Style, run_report};

use super::case::TestCase;
use super::run::{assert_all_parallel, run_case};

/// The maximum median number of lines that a failure report has before its evidence.
const MAX_MEDIAN_LINES: usize = 15;

struct Row {
    lines: usize,
    program: &'static str,
    summary: String,
}

/// Runs buggy programs, asserts that each reports its expected anomaly, and checks the median
/// length of the explanations. Prints a table of the lengths, which `--nocapture` shows.
#[expect(clippy::print_stdout, reason = "prints a table for developers")]
pub(crate) fn assert_concise_reports(cases: &[TestCase]) {
    let rows = Mutex::new(Vec::new());
    assert_all_parallel(cases, |case| {
        let document = run_case(case)?;
        let run: VerdictDocument =
            serde_json::from_value(document).map_err(|error| error.to_string())?;
        let row = Row {
            lines: count_lines_before_evidence(&run_report(&run, Style::default())),
            program: case.program,
            summary: run.summary,
        };
        rows.lock().expect("no worker panicked").push(row);
        Ok(())
    });

    let mut rows = rows.into_inner().expect("no worker panicked");
    rows.sort_by_key(|row| (row.lines, row.program));
    for row in &rows {
        println!("{:3}  {}\n     {}", row.lines, row.program, row.summary);
    }

    // There are no rows if Python is not installed.
    let median = rows.get(rows.len() / 2).map_or(0, |row| row.lines);
    assert!(
        median <= MAX_MEDIAN_LINES,
        "the median explanation has {median} lines"
    );
}

/// Returns the number of lines before the evidence (the quoted messages or stderr). If the report
/// has no evidence, counts up to the table of checks.
fn count_lines_before_evidence(report: &str) -> usize {
    for (index, line) in report.lines().enumerate() {
        let is_row = line.contains(" s  ");
        if is_row {
            return index;
        }
        if line.contains("Last lines of stderr") {
            return index + 1;
        }
        if line.starts_with("check ") {
            return index;
        }
    }
    report.lines().count()
}
