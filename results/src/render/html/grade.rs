//! The HTML report of a graded suite: the score, a row per item, and each cause of lost points with
//! its evidence.

use std::path::Path;

use checker::Verdict;
use checker::formatting::pluralize;
use checker::report::Anomaly;
use maud::{Markup, html};

use super::layout::{
    LinkBase, badge, command_block, headline, log_block, page, render_code_spans, verdict_bar,
};
use super::run::node_state;
use super::table::{Cell, Controls, table};
use crate::document::{GradeDocument, ItemResult, Mismatch, VerdictDocument};
use crate::quote::{escape_and_truncate_end, escape_control, is_message_log};
use crate::render::messages::explanation_steps;
use crate::render::terminal::{cause_number, evidence_rows, group_by_cause, stderr_title};
use crate::run_dir::{REPORT_FILE, START_DIR};

/// Maximum number of mismatched transcript lines shown for one cause.
const MAX_MISMATCHES: usize = 5;
/// Maximum number of lines of a node's stderr shown for one cause.
const MAX_STDERR_LINES: usize = 12;

/// Renders the report that a student may see. Nothing in it depends on the results of hidden items.
#[must_use]
pub fn student_grade_page(grade: &GradeDocument, links: &LinkBase) -> String {
    let notice = grade.has_hidden_items().then_some(
        "This score covers only the visible items. The suite also has hidden items, which are not \
         shown.",
    );
    grade_page(&grade.without_hidden_items(), notice, links)
}

/// Renders the report with all items.
#[must_use]
pub fn staff_grade_page(grade: &GradeDocument, links: &LinkBase) -> String {
    let notice = "This page shows hidden items. Give students report.html instead.";
    grade_page(grade, grade.has_hidden_items().then_some(notice), links)
}

fn grade_page(grade: &GradeDocument, notice: Option<&str>, links: &LinkBase) -> String {
    let score = match grade.score() {
        Some(points) => format!("{points} of {} points.", grade.max_points),
        None if grade.items.is_empty() => "No visible items.".to_owned(),
        None => "Not graded.".to_owned(),
    };
    let about = [
        grade.bin.join(" "),
        grade.suite.clone(),
        grade.title.clone(),
    ];

    let causes = group_by_cause(grade);
    let rows: Vec<_> = grade
        .items
        .iter()
        .map(|item| item_row(item, &causes, links))
        .collect();
    let head = ["item", "result", "points", "description", "runs"];

    let body = html! {
        div.text {
            (headline(&about, grade.verdict, &score))
            (points_bar(grade))
            @if let Some(notice) = notice { p.notice { (notice) } }
            (table("Items", &head, Controls::None, &rows))
            @for (number, cause) in (1..).zip(&causes) {
                (cause_section(number, cause, grade.start.as_deref(), links))
            }
            @if !grade.replay.is_empty() {
                h2 { "Run the suite again" }
                (command_block(&grade.replay))
            }
            p.soft { "Sandbox: " (grade.confinement) }
        }
    };
    page(&format!("{}: {score}", grade.suite), &body)
}

/// Renders the shares of earned, undecided and lost points.
fn points_bar(grade: &GradeDocument) -> Markup {
    let undecided: u32 = grade
        .items
        .iter()
        .filter(|item| item.verdict == Verdict::Unknown)
        .map(|item| item.max_points.saturating_sub(item.points))
        .sum();
    let lost = grade
        .max_points
        .saturating_sub(grade.points)
        .saturating_sub(undecided);
    verdict_bar([grade.points, undecided, lost].map(u64::from))
}

/// Returns the cells of an item. A failed item links to its entry in `causes`.
fn item_row(item: &ItemResult, causes: &[Vec<&ItemResult>], links: &LinkBase) -> Vec<Cell> {
    let description = html! {
        (item.title)
        @if item.hidden_until().is_some() { " " span.tag { "hidden" } }
        @if let Some(number) = cause_number(causes, item) {
            " · " a href={ "#cause-" (number) } { (item.failure_kind()) }
        } @else if !item.note.is_empty() {
            div.soft { (render_code_spans(&item.note)) }
        }
        @if !item.program.is_empty() { div.soft { code { (escape_control(&item.program)) } } }
    };
    let points = match item.decided_points() {
        Some(points) => points.to_string(),
        None => "–".to_owned(),
    };

    vec![
        Cell::new(&item.id),
        Cell::new(badge(item.verdict)),
        Cell::number(format!("{points} / {}", item.max_points), item.points),
        Cell::wide(description),
        Cell::new(run_links(item, Path::new(""), links)),
    ]
}

/// Renders the points lost to `cause`, a non-empty group of items that failed for the same reason,
/// with the evidence of the first item. `start` is the failed startup check, if there is one.
fn cause_section(
    number: usize,
    cause: &[&ItemResult],
    start: Option<&VerdictDocument>,
    links: &LinkBase,
) -> Markup {
    let item = cause[0];
    let points: u64 = cause
        .iter()
        .map(|item| u64::from(item.max_points.saturating_sub(item.points)))
        .sum();
    let ids: Vec<&str> = cause.iter().map(|item| item.id.as_str()).collect();
    let outcome = if item.verdict == Verdict::Unknown {
        " undecided: "
    } else {
        " lost: "
    };
    let start_url = start.and_then(|_| links.existing_url(&Path::new(START_DIR).join(REPORT_FILE)));
    let mismatches = item.mismatches.iter().take(MAX_MISMATCHES);

    html! {
        section.card id={ "cause-" (number) } {
            h2 { (pluralize(points, "point")) (outcome) (item.failure_kind()) }
            p.soft { "Items: " (ids.join(", ")) }
            p { (render_code_spans(&item.note)) }
            (log_block("Last requests", &item.requests))
            @for mismatch in mismatches { (render_mismatch(mismatch)) }
            (log_block(stderr_title(item), &item.stderr_tail))
            @if let Some(run) = item.failed_run().or(start) {
                (run_evidence(run))
                (command_block(&run.replay))
            }
            p {
                @if item.failed_run().is_some() { "Runs: " }
                @if let Some(url) = start_url { a href=(url) { "Open the run" } }
                (run_links(item, Path::new(""), links))
            }
        }
    }
}

/// Renders the first anomaly of a failed run, and the stderr that is most likely to explain it.
fn run_evidence(run: &VerdictDocument) -> Markup {
    let state: Vec<String> = node_state(run).lines().map(str::to_owned).collect();
    let crashed_node = run.nodes.iter().find(|node| node.exit.is_some());

    html! {
        @if let Some(anomaly) = run.primary_anomaly() { (anomaly_evidence(anomaly, run)) }
        (log_block("Node state", &state))
        @if let Some(node) = crashed_node {
            (stderr_block(&node.id, &node.stderr_tail))
        } @else if let Some(excerpt) = &run.evidence.stderr {
            (stderr_block(&excerpt.node, &excerpt.lines))
        }
    }
}

/// Renders the last lines of a node's stderr, except those that only log a message.
fn stderr_block(node: &str, stderr: &[String]) -> Markup {
    let mut lines = stderr.to_vec();
    lines.retain(|line| !is_message_log(line));
    let skipped = lines.len().saturating_sub(MAX_STDERR_LINES);
    log_block(&format!("Stderr of {node}"), &lines[skipped..])
}

/// Renders an expected line of a transcript next to the actual one.
fn render_mismatch(mismatch: &Mismatch) -> Markup {
    html! {
        dl.diff {
            dt { "Expected" }
            dd { code { (escape_control(&mismatch.expected)) } }
            dt { "Actual" }
            dd {
                @if let Some(line) = &mismatch.actual {
                    code { (escape_control(line)) }
                } @else {
                    "no matching line"
                }
            }
            @if !mismatch.difference.is_empty() {
                dt { "Difference" }
                dd { (mismatch.difference) }
            }
        }
    }
}

fn anomaly_evidence(anomaly: &Anomaly, run: &VerdictDocument) -> Markup {
    const MAX_MESSAGE_CHARS: usize = 400;

    let mut rows = Vec::new();
    for row in evidence_rows(anomaly, &run.evidence) {
        let message = escape_and_truncate_end(&row.message, MAX_MESSAGE_CHARS);
        rows.push(vec![
            Cell::unbroken(row.format_time()),
            Cell::unbroken(&row.op),
            Cell::unbroken(&row.route),
            Cell::wide(html! { code { (message) } }),
        ]);
    }

    let steps = explanation_steps(&anomaly.steps);
    html! {
        @if !steps.is_empty() {
            ol { @for step in steps { li { (step) } } }
        }
        (table("Messages", &["time", "op", "from → to", "message"], Controls::None, &rows))
        details {
            summary { "About " (anomaly.kind) }
            p { (render_code_spans(anomaly.kind.meaning())) }
        }
    }
}

/// Renders a link to each run of an item, or of the items of a nested suite.
fn run_links(item: &ItemResult, parent: &Path, links: &LinkBase) -> Markup {
    let dir = parent.join(&item.id);
    html! {
        @if item.items.is_empty() {
            @for run in &item.runs { (run_link(run, &dir, links)) " " }
        } @else {
            @for inner in &item.items { (run_links(inner, &dir, links)) }
        }
    }
}

/// Renders a link to a run. It is stored in the item's directory, or in a subdirectory named after
/// its seed.
fn run_link(run: &VerdictDocument, item_dir: &Path, links: &LinkBase) -> Markup {
    let dir = if run.run_dir.ends_with(&format!("/{}", run.seed)) {
        item_dir.join(&run.seed)
    } else {
        item_dir.to_owned()
    };
    let class = format!("badge {}", run.verdict);
    let label = format!("seed {}", crate::seed::display(&run.seed));
    html! {
        @if let Some(url) = links.existing_url(&dir.join(REPORT_FILE)) {
            a class=(class) href=(url) title=(run.verdict.label()) { (label) }
        } @else {
            span class=(class) title="To open this run, use splitbrain report or serve" { (label) }
        }
    }
}
