//! The terminal report of a suite: the causes of lost points, then a row per item and the total.

use checker::Verdict;

use super::blocks::render_account;
use super::grid::Grid;
use super::run::{
    failure_report, render_footer, render_full_footer, render_sandbox, render_uncaught_warning,
    sandbox_warning,
};
use super::style::{Style, Tone};
use super::text::{
    display_width, footer_line, format_paragraph, indent_lines, join_sections, verdict_paragraph,
    wrap,
};
use crate::document::{GradeDocument, ItemResult, VerdictDocument};
use crate::quote::escape_control;
use crate::render::blocks::account::output::last_lines;
use crate::render::blocks::account::{Detail, item, state};
use crate::render::blocks::grade::{
    ItemGroup, Reader, blocks, broken_rule, cause_title, describe_score, group_by_cause,
};

/// The maximum number of causes shown with evidence. Further causes get only a one-sentence note.
const MAX_DETAILED_CAUSES: usize = 3;

/// Renders a grade: the score, then each cause of lost points once. The score table comes last so
/// that it stays on screen.
#[must_use]
pub fn grade_report(grade: &GradeDocument, style: Style) -> String {
    if let Some(start) = &grade.start {
        return render_start_failure(grade, start, style);
    }

    let causes = group_by_cause(grade);
    let sandbox = sandbox_warning(&grade.confinement, grade.verdict, style);
    let mut parts = vec![render_header(grade, style) + &sandbox];
    for (index, cause) in causes.iter().enumerate() {
        parts.push(render_cause_section(index, cause, style));
    }

    if !causes.is_empty() {
        // A failed run has its own command.
        let mut text = String::new();
        if causes.iter().any(|cause| cause[0].failed_run().is_none()) {
            text = render_replay_command(grade, style);
        }
        let hint = if grade.rules.is_empty() {
            "Use --verbose for every item and more ways to debug."
        } else {
            "Use --verbose for every item. The HTML report has all rules."
        };
        text += &style.paint(Tone::Faint, hint);
        parts.push(text + "\n");
    }

    parts.push(render_warnings(grade, style));
    if !causes.is_empty() {
        parts.push(render_passed_notes(grade, style));
    }
    parts.push(render_programs(grade, style));
    parts.push(render_account(
        &blocks(grade, &causes, Reader::Command),
        style,
    ));
    join_sections(parts)
}

/// Renders a grade with the full details of every failed item.
#[must_use]
pub fn full_grade_report(grade: &GradeDocument, style: Style) -> String {
    if let Some(start) = &grade.start {
        return render_start_failure(grade, start, style);
    }
    let mut parts = vec![render_header(grade, style) + &render_sandbox(&grade.confinement, style)];
    let failed = grade
        .items
        .iter()
        .filter(|item| item.verdict != Verdict::Valid);
    parts.extend(failed.map(|item| render_failed_item(item, style)));
    parts.push(render_replay_command(grade, style));
    parts.push(render_warnings(grade, style));
    parts.push(render_programs(grade, style));
    parts.push(render_account(&blocks(grade, &[], Reader::Verbose), style));
    join_sections(parts)
}

/// Renders the report for a program that failed to start.
fn render_start_failure(grade: &GradeDocument, start: &VerdictDocument, style: Style) -> String {
    const MAX_STDERR_LINES: usize = 3;

    let mut stderr = Vec::new();
    for node in &start.nodes {
        for line in last_lines(&node.stderr_tail, MAX_STDERR_LINES) {
            let mut rows = wrap(&line, style.columns() - 2);
            rows.truncate(1);
            stderr.extend(rows);
        }
    }

    // Show only the first anomaly, since the others are its consequences.
    let reason = start
        .primary_anomaly()
        .map_or(&start.summary, |anomaly| &anomaly.summary);
    let run_line = footer_line("Run:", &start.run_dir, style);
    join_sections(vec![
        render_header(grade, style),
        format_paragraph(reason, 0, style.columns()) + &indent_lines(&stderr, 2),
        render_account(&state::blocks(start, Detail::Short), style),
        format!("No items were run because of this error.\n{run_line}"),
    ])
}

/// Renders the cause at the 0-based `index`, with its items and lost points. Only the first
/// `MAX_DETAILED_CAUSES` causes include evidence.
fn render_cause_section(index: usize, cause: &ItemGroup<'_>, style: Style) -> String {
    let item = cause[0];
    let title = format!("{}. {}", index + 1, cause_title(cause));
    let mut head = render_heading(&title, style);
    // Neither a difference from a transcript nor the traffic of a scenario says what was tested.
    let has_sockets = item
        .failed_run()
        .is_some_and(|run| run.stats.links.is_some());
    if (!item.kind.is_empty() || has_sockets) && item.title != item.id {
        head += &format_paragraph(&format!("Test: {}", item.title), 0, style.columns());
    }
    head += &format_paragraph(&item.note, 0, style.columns());
    if let Some(rule) = broken_rule(item) {
        head += &format_paragraph(&format!("Rule: {rule}"), 0, style.columns());
    }
    if index >= MAX_DETAILED_CAUSES {
        return head;
    }

    let footer = item
        .failed_run()
        .map(|run| render_footer(run.reported(), style));
    join_sections(vec![
        head,
        render_account(&item::blocks(item, item.failed_run()), style),
        footer.unwrap_or_default(),
    ])
}

fn render_warnings(grade: &GradeDocument, style: Style) -> String {
    let errors = grade
        .uncaught_warnings()
        .into_iter()
        .take(MAX_DETAILED_CAUSES);
    join_sections(
        errors
            .map(|error| render_uncaught_warning(error, style))
            .collect(),
    )
}

/// Renders the warnings and measurements of passed items, of which the table has only the start.
fn render_passed_notes(grade: &GradeDocument, style: Style) -> String {
    let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
    for item in &grade.items {
        let is_explained = item.weak || item.uncaught.is_some();
        if item.verdict != Verdict::Valid || item.note.is_empty() || is_explained {
            continue;
        }
        match groups.iter_mut().find(|(note, _)| *note == item.note) {
            Some((_, ids)) => ids.push(&item.id),
            None => groups.push((&item.note, vec![&item.id])),
        }
    }

    let paragraphs = groups.iter().map(|(note, ids)| {
        let text = format!("{} passed. {note}", ids.join(", "));
        format_paragraph(&text, 0, style.columns())
    });
    join_sections(paragraphs.collect())
}

fn render_replay_command(grade: &GradeDocument, style: Style) -> String {
    if grade.replay.is_empty() {
        return String::new();
    }
    let label = style.paint(Tone::Faint, "To grade again:");
    format!("{label}\n  {}\n", grade.replay)
}

fn render_header(grade: &GradeDocument, style: Style) -> String {
    let title = match grade.title.as_str() {
        "" => &grade.suite,
        title => title,
    };
    let mut text = verdict_paragraph(grade.verdict, &describe_score(grade), style);
    text += &style.paint(Tone::Strong, title);
    if !grade.bin.is_empty() && grade.bin != ["."] {
        text += &format!(": {}", grade.bin.join(" "));
    }
    text + "\n"
}

/// Renders the program of each item, if the items have their own.
fn render_programs(grade: &GradeDocument, style: Style) -> String {
    let mut items = grade.leaves();
    items.retain(|item| !item.program.is_empty());
    if items.is_empty() {
        return String::new();
    }
    let mut grid = Grid::new(&["items", "program"]);
    for group in items.chunk_by(|item, next| item.program == next.program) {
        let ids: Vec<&str> = group.iter().map(|item| item.id.as_str()).collect();
        grid.push(vec![
            ids.join(", ").into(),
            escape_control(&group[0].program).into(),
        ]);
    }
    grid.render(style, 0)
}

fn render_failed_item(item: &ItemResult, style: Style) -> String {
    let run = item.failed_run();
    let mut parts = vec![
        render_item_header(item, run, style),
        render_account(&item::own_blocks(item), style),
    ];
    if let Some(run) = run {
        parts.push(failure_report(run, style));
        parts.push(render_full_footer(run, style));
    }
    join_sections(parts)
}

/// Renders an item's title, the reason for its failure, and the number of runs that passed.
fn render_item_header(item: &ItemResult, run: Option<&VerdictDocument>, style: Style) -> String {
    let title = match item.title.as_str() {
        "" => item.id.clone(),
        title => format!("{}: {title}", item.id),
    };
    let mut head = render_heading(&title, style);

    // The summary of a run is already in the table of its checks.
    if !item.note.is_empty() && run.is_none_or(|run| run.summary != item.note) {
        head += &format_paragraph(&item.note, 0, style.columns());
    }
    if let Some(run) = run
        && item.runs.len() > 1
    {
        head += &describe_pass_count(&item.runs, run);
    }
    head
}

/// Renders a title followed by a horizontal rule that extends to the right margin.
fn render_heading(title: &str, style: Style) -> String {
    let lines = wrap(title, style.columns() - 4);
    let last_width = lines.last().map_or(0, |line| display_width(line));
    let rule = "─".repeat(style.columns().saturating_sub(last_width + 1));
    format!(
        "{} {}\n",
        style.paint(Tone::Strong, &lines.join("\n")),
        style.paint(Tone::Faint, &rule)
    )
}

/// Describes how many runs passed, and names the seed of the run whose details follow.
fn describe_pass_count(runs: &[VerdictDocument], shown: &VerdictDocument) -> String {
    let passed = runs
        .iter()
        .filter(|run| run.verdict == Verdict::Valid)
        .count();
    let total = runs.len();
    let seed = crate::seed::display(&shown.seed);
    format!("{passed} of {total} runs passed. The details below are for seed {seed}.\n")
}
