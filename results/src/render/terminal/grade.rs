//! The terminal report of a suite: the causes of lost points, then a row per item and the total.

use checker::Verdict;
use checker::formatting::pluralize;

use super::grid::{Cell, Grid};
use super::nodes::{last_lines, render_uncaught, render_uncaught_warning};
use super::run::{
    failure_report, render_cause, render_footer, render_full_footer, render_sandbox,
    sandbox_warning,
};
use super::stuck::{SHORT, render_node_state};
use super::style::{Style, Tone};
use super::text::{
    display_width, footer_line, format_paragraph, indent_lines, join_sections, wrap,
};
use crate::document::{GradeDocument, ItemResult, VerdictDocument};
use crate::quote::escape_control;

/// The marker in the score table for a weak item, which almost any program passes.
const WEAK_MARKER: &str = "*";

/// The maximum number of causes shown with evidence. Further causes get only a one-sentence note.
const MAX_DETAILED_CAUSES: usize = 3;

/// Renders a grade, reporting each cause of lost points once. The score table comes last so that it
/// stays on screen.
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
        text += &style.paint(
            Tone::Faint,
            "Use --verbose for every failed item and more ways to debug.",
        );
        parts.push(text + "\n");
    }

    parts.push(render_warnings(grade, style));
    parts.push(render_programs(grade, style));
    parts.push(render_score_table(grade, &causes, style));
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
    parts.push(render_score_table(grade, &[], style));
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

    let points = format!(
        "{} of {} points. No items were run because of this error.",
        grade.points, grade.max_points,
    );
    // Show only the first anomaly, since the others are its consequences.
    let reason = start
        .primary_anomaly()
        .map_or(&start.summary, |anomaly| &anomaly.summary);
    let run_line = footer_line("Run:", &start.run_dir, style);
    join_sections(vec![
        render_header(grade, style),
        format_paragraph(reason, 0, style.columns()) + &indent_lines(&stderr, 2),
        render_node_state(&start.evidence, SHORT, style),
        points + "\n" + &run_line,
    ])
}

/// Items that failed for the same reason.
type ItemGroup<'a> = Vec<&'a ItemResult>;

/// Groups the failed items by cause, in the order of the suite. An item whose failure was shrunk
/// leads its group, so that reports show it.
pub(in crate::render) fn group_by_cause(grade: &GradeDocument) -> Vec<ItemGroup<'_>> {
    let mut causes: Vec<ItemGroup<'_>> = Vec::new();
    for item in &grade.items {
        if item.verdict == Verdict::Valid {
            continue;
        }
        match causes
            .iter_mut()
            .find(|cause| have_same_cause(cause[0], item))
        {
            Some(cause) => cause.push(item),
            None => causes.push(vec![item]),
        }
    }

    for cause in &mut causes {
        cause.sort_by_key(|item| item.failed_run().is_none_or(|run| run.reduction.is_none()));
    }
    causes
}

/// Returns whether two items failed for the same known reason.
fn have_same_cause(first: &ItemResult, second: &ItemResult) -> bool {
    !first.cause.is_none()
        && first.cause == second.cause
        && (first.program == second.program || first.note == second.note)
}

/// Returns the 1-based number of the cause for which `item` failed.
pub(in crate::render) fn cause_number(
    causes: &[ItemGroup<'_>],
    item: &ItemResult,
) -> Option<usize> {
    let index = causes
        .iter()
        .position(|cause| cause.iter().any(|member| member.id == item.id))?;
    Some(index + 1)
}

/// Renders the cause at the 0-based `index`, with its items and lost points. Only the first
/// `MAX_DETAILED_CAUSES` causes include evidence.
fn render_cause_section(index: usize, cause: &ItemGroup<'_>, style: Style) -> String {
    const MAX_LISTED_ITEMS: usize = 4;

    let ids: Vec<&str> = cause.iter().map(|item| item.id.as_str()).collect();
    let items = if ids.len() <= MAX_LISTED_ITEMS {
        ids.join(", ")
    } else {
        format!("{} items", ids.len())
    };

    let lost: u32 = cause.iter().map(|item| item.max_points - item.points).sum();
    let item = cause[0];
    let outcome = if item.verdict == Verdict::Unknown {
        "undecided"
    } else {
        "lost"
    };
    let title = format!(
        "{}. {} {outcome}: {items}",
        index + 1,
        pluralize(lost, "point")
    );

    let mut head = render_heading(&title, style);
    // Neither a difference from a transcript nor the traffic of a scenario says what was tested.
    let has_sockets = item
        .failed_run()
        .is_some_and(|run| run.stats.links.is_some());
    if (!item.kind.is_empty() || has_sockets) && item.title != item.id {
        head += &format_paragraph(&format!("Test: {}", item.title), 0, style.columns());
    }
    head += &format_paragraph(&item.note, 0, style.columns());
    if index >= MAX_DETAILED_CAUSES {
        return head;
    }

    let footer = item
        .failed_run()
        .map(|run| render_footer(run.reported(), style));
    join_sections(vec![
        head,
        item_details(item, style),
        footer.unwrap_or_default(),
    ])
}

/// Renders the evidence for an item: the diff of its transcript, or the cause of failure of its
/// first failed run.
pub(in crate::render) fn item_details(item: &ItemResult, style: Style) -> String {
    let cause = item.failed_run().map(|run| render_cause(run, style));
    let unreceived = item
        .failed_run()
        .and_then(|run| run.stats.links.as_ref()?.describe_unreceived())
        .map(|line| format_paragraph(&line, 0, style.columns()));
    join_sections(vec![
        render_uncaught(item.uncaught.as_ref(), style),
        render_transcript_diff(item, style),
        cause.unwrap_or_default(),
        unreceived.unwrap_or_default(),
    ])
}

/// Renders the expected and actual output of a transcript, followed by the end of stderr.
fn render_transcript_diff(item: &ItemResult, style: Style) -> String {
    // The lines are already formatted, so only escape control characters.
    let diff: Vec<String> = item
        .details
        .iter()
        .map(|line| escape_control(line).into_owned())
        .collect();
    join_sections(vec![
        indent_lines(&diff, 0),
        render_item_stderr(item, style),
    ])
}

/// Renders the `stderr_tail` of an item, or an empty string if it has none.
fn render_item_stderr(item: &ItemResult, style: Style) -> String {
    const MAX_STDERR_LINES: usize = 10;

    let mut stderr = item.stderr_tail.as_slice();
    if stderr.is_empty() {
        return String::new();
    }
    // A compiler reports the most useful error first.
    if is_build_output(item) && stderr.len() > MAX_STDERR_LINES {
        stderr = &stderr[..MAX_STDERR_LINES];
    }

    let mut text = format!("{}:\n", stderr_title(item));
    for line in last_lines(stderr, MAX_STDERR_LINES) {
        text += &format_paragraph(&line, 2, style.columns());
    }
    text
}

/// Returns whether the item's `stderr_tail` is from a build. Failed transcripts have a `kind`.
fn is_build_output(item: &ItemResult) -> bool {
    item.leaves()
        .iter()
        .all(|leaf| leaf.kind.is_empty() && leaf.mismatches.is_empty())
}

/// Returns the heading for the `stderr_tail` of an item.
pub(in crate::render) fn stderr_title(item: &ItemResult) -> &'static str {
    if is_build_output(item) {
        "Build output"
    } else {
        "Last lines of stderr"
    }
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

fn render_replay_command(grade: &GradeDocument, style: Style) -> String {
    if grade.replay.is_empty() {
        return String::new();
    }
    let label = style.paint(Tone::Faint, "To rerun the whole suite:");
    format!("{label}\n  {}\n", grade.replay)
}

fn render_header(grade: &GradeDocument, style: Style) -> String {
    let title = match grade.title.as_str() {
        "" => &grade.suite,
        title => title,
    };
    let mut text = style.paint(Tone::Strong, title);
    if !grade.bin.is_empty() {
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

/// Renders the score table with one row per item. If `causes` is not empty, each row is truncated
/// to one line and refers to its cause by number.
fn render_score_table(grade: &GradeDocument, causes: &[ItemGroup<'_>], style: Style) -> String {
    let head = ["item", "result", "points", "time", "note"];
    let mut grid = Grid::new(&head).align_right(2).align_right(3);
    if !causes.is_empty() || !grade.uncaught_warnings().is_empty() {
        grid = grid.truncate_rows();
    }

    for item in &grade.items {
        let note = match cause_number(causes, item) {
            Some(number) => format!("{number}. {}", item_note(item)),
            None => item_note(item).to_owned(),
        };
        let mark = if item.weak { WEAK_MARKER } else { "" };
        let result = format!("{}{mark}", item.verdict.label());
        grid.push(vec![
            item.id.as_str().into(),
            Cell::new(Tone::from_verdict(item.verdict), result),
            format_points(item.points, item.max_points).into(),
            format_seconds(item.time_s).into(),
            note.into(),
        ]);
    }

    let time_s: f64 = grade.items.iter().map(|item| item.time_s).sum();
    grid.push_footer(vec![
        Cell::new(Tone::Strong, "total"),
        Cell::new(Tone::from_verdict(grade.verdict), grade.verdict.label()),
        Cell::new(Tone::Strong, format_points(grade.points, grade.max_points)),
        format_seconds(time_s).into(),
        total_note(grade).into(),
    ]);

    let mut text = grid.render(style, 0);
    if grade.items.iter().any(|item| item.weak) {
        let legend = format!(
            "{WEAK_MARKER} Weak check: this item is so permissive that almost any program passes."
        );
        text += &format_paragraph(&legend, 0, style.columns());
    }
    text
}

fn format_points(earned: u32, max: u32) -> String {
    format!("{earned} / {max}")
}

fn format_seconds(time_s: f64) -> String {
    if time_s < 1.0 {
        format!("{time_s:.2} s")
    } else {
        format!("{time_s:.1} s")
    }
}

/// Returns the item's note, or its title if the note is empty.
fn item_note(item: &ItemResult) -> &str {
    match item.note.as_str() {
        "" => &item.title,
        note => note,
    }
}

fn total_note(grade: &GradeDocument) -> String {
    let passed = grade
        .items
        .iter()
        .filter(|item| item.verdict == Verdict::Valid)
        .count();
    let mut note = format!("{passed} of {} items passed", grade.items.len());
    if grade.interrupted {
        note += " (interrupted)";
    }
    note
}

fn render_failed_item(item: &ItemResult, style: Style) -> String {
    let run = item.failed_run();
    let mut parts = vec![
        render_item_header(item, run, style),
        render_uncaught(item.uncaught.as_ref(), style),
        render_transcript_diff(item, style),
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
