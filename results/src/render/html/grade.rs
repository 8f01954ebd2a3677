//! The HTML reports of a graded suite and of a class, with scores, failures grouped by cause, and
//! links to the runs.

use std::path::{Path, PathBuf};

use checker::formatting::pluralize;
use maud::{Markup, html};

use super::layout::{LinkBase, badge, command_block, headline, page, render_code_spans, table};
use crate::document::{ClassDocument, GradeDocument, ItemResult};
use crate::outcome::SUBMISSIONS_DIR;
use crate::render::terminal::style::Style;
use crate::render::terminal::{group_by_cause, item_details};

const STYLE: Style = Style {
    colour: false,
    width: 100,
};

/// Renders the HTML report of a graded suite.
#[must_use]
pub fn grade_page(grade: &GradeDocument, links: &LinkBase) -> String {
    let points = format!("{} of {} points.", grade.points, grade.max_points);
    let about = [
        grade.suite.clone(),
        grade.title.clone(),
        grade.bin.join(" "),
        format!("sandbox: {}", grade.confinement),
    ];
    let rows = grade.items.iter().map(|item| {
        html! {
            th scope="row" { (item.id) }
            td { (badge(item.verdict)) }
            td.number { (item.points) " / " (item.max_points) }
            td.wide { (item.title) @if item.weak { span.soft { " (" (item.note) ")" } } }
            td { (run_links(item, Path::new(""), links)) }
        }
    });
    let body = html! {
        div.text {
            (headline(&about, grade.verdict, &points))
            (command_block(&grade.replay))
            (table("Items", &["item", "result", "points", "description", "runs"], rows))
            @for cause in group_by_cause(grade) { (cause_section(&cause, links)) }
        }
    };
    page(&format!("{}: {points}", grade.suite), &body)
}

/// Renders the points lost by `cause`, a non-empty group of items that failed for the same reason,
/// with the evidence of the first item.
fn cause_section(cause: &[&ItemResult], links: &LinkBase) -> Markup {
    let points: u64 = cause
        .iter()
        .map(|item| u64::from(item.max_points.saturating_sub(item.points)))
        .sum();
    let ids: Vec<&str> = cause.iter().map(|item| item.id.as_str()).collect();
    let details = item_details(cause[0], STYLE);
    html! {
        h2 { (pluralize(points, "point")) " lost: " (ids.join(", ")) }
        p { (render_code_spans(&cause[0].note)) " " (run_links(cause[0], Path::new(""), links)) }
        @if !details.is_empty() { pre.scroll tabindex="0" { (details) } }
        @if let Some(run) = cause[0].failed_run() { (command_block(&run.replay)) }
    }
}

/// Renders a link to each run of an item. A run is stored in the item's directory, or in a
/// subdirectory named after its seed.
fn run_links(item: &ItemResult, parent: &Path, links: &LinkBase) -> Markup {
    let dir = parent.join(&item.id);
    let run_path = |run_dir: &str, seed: &str| -> PathBuf {
        if run_dir.ends_with(seed) {
            dir.join(seed)
        } else {
            dir.clone()
        }
    };
    html! {
        @for inner in &item.items { (run_links(inner, &dir, links)) }
        @for run in item.runs.iter().filter(|_| item.items.is_empty()) {
            @let url = links.report_url(run_path(&run.run_dir, &run.seed));
            a class={ "badge " (run.verdict) } href=(url) title=(run.verdict.label()) {
                "seed " (crate::seed::display(&run.seed))
            }
            " "
        }
    }
}

/// Renders the HTML report of a class, with failures grouped by cause and a row per submission.
#[must_use]
pub fn class_page(class: &ClassDocument, links: &LinkBase) -> String {
    let link = |name: &str| {
        let url = links.report_url(Path::new(SUBMISSIONS_DIR).join(name));
        html! { a href=(url) { (name) } }
    };
    let failure_rows = class.failure_groups().into_iter().map(|group| {
        html! {
            td.number { (group.names.len()) }
            th scope="row" { (group.example.failure_kind()) }
            td.wide {
                (render_code_spans(&group.example.note))
                div.names { @for name in &group.names { (link(name)) " " } }
            }
        }
    });
    let head: Vec<&str> = ["submission", "points"]
        .into_iter()
        .chain(class.item_ids())
        .chain(["first failure"])
        .collect();
    let rows = class.submissions.iter().map(|submission| {
        html! {
            th scope="row" { (link(&submission.name)) }
            td.number { b { (submission.grade.points) } " / " (submission.grade.max_points) }
            @for item in &submission.grade.items {
                @let label = item.verdict.label();
                td { span class={ "badge " (item.verdict) } title=(label) { (item.points) } }
            }
            td.wide.soft {
                (crate::quote::escape_and_truncate_end(&submission.first_failure(), 90))
            }
        }
    });
    let body = html! {
        div.text {
            p.about { span { (class.suite) } }
            h1 { (class.summary()) }
            (table("Failures by cause", &["submissions", "cause", "example"], failure_rows))
            (table("Submissions", &head, rows))
        }
    };
    page(&format!("{}: class results", class.suite), &body)
}
