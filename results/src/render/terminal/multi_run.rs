//! Renders the tests that failed in the runs of a test command.

use checker::Verdict;
use checker::formatting::{pluralize, truncate};

use super::grid::Grid;
use super::style::Style;
use super::text::{footer_line, join_sections, verdict_paragraph};
use crate::document::{FailingTest, MultiRunDocument, VerdictDocument};

const MAX_DETAIL_CHARS: usize = 120;

/// Renders a row and a replay command for each failing test, followed by the verdict.
#[must_use]
pub fn multi_run_report(document: &MultiRunDocument, style: Style) -> String {
    let mut grid = Grid::new(&["#", "failed", "test"]);
    let mut rows_by_command: Vec<(&str, String)> = Vec::new();
    for (number, test) in (1..).zip(&document.tests) {
        grid.push(vec![
            format!("{number}").as_str().into(),
            format!("{} of {}", test.failures, test.runs)
                .as_str()
                .into(),
            describe_failure(test).as_str().into(),
        ]);
        match rows_by_command
            .iter_mut()
            .find(|(command, _)| *command == test.replay)
        {
            Some((_, rows)) => *rows += &format!(", {number}"),
            None => rows_by_command.push((&test.replay, format!("{number}"))),
        }
    }

    let mut commands = String::new();
    for (command, rows) in rows_by_command {
        commands += &footer_line(&format!("Replay {rows}:"), command, style);
    }

    join_sections(vec![
        grid.render(style, 0),
        commands,
        verdict_paragraph(document.verdict, &count_runs(document), style),
    ])
}

fn describe_failure(test: &FailingTest) -> String {
    let name = &test.name;
    let summary = truncate(&test.summary, name.len() + MAX_DETAIL_CHARS);
    match test.needed_stall_ms {
        Some(stall_ms) => {
            format!("{name} (failed with stalls of {stall_ms} ms, passed with shorter ones)")
        }
        None if test.fails_unexplored => format!("{name} (also fails without --explore)"),
        None if summary.starts_with(name) => summary,
        None => format!("{name}: {summary}"),
    }
}

fn count_runs(document: &MultiRunDocument) -> String {
    let count = |verdict| {
        document
            .runs
            .iter()
            .filter(|run| run.verdict == verdict)
            .count()
    };
    let total = document.runs.len() + document.not_run;
    let mut text = match document.verdict {
        Verdict::Invalid => format!("{} of {total} runs failed", count(Verdict::Invalid)),
        _ => format!("{} of {total} runs passed", count(Verdict::Valid)),
    };

    for (count, label) in [
        (count(Verdict::Unknown), "UNKNOWN"),
        (document.not_run, "not run"),
    ] {
        if count > 0 {
            text += &format!(", {count} {label}");
        }
    }
    let runs = document.runs.iter();
    let skip_counts = runs.map(|run| VerdictDocument::count_skipped_tests(&run.checks));
    if let Some(count @ 1..) = skip_counts.max() {
        text += &format!(", with {} skipped", pluralize(count, "test"));
    }
    text + "."
}
