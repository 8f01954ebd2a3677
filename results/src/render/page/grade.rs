//! The pages of a grading and of a class: points, each cause once, and links into the runs.

use std::path::{Path, PathBuf};

use maud::{Markup, html};

use super::frame::{Links, badge, coded, command, headline, page, table};
use crate::document::{ClassDocument, GradeDocument, ItemResult};
use crate::outcome::SUBMISSIONS;
use crate::render::style::Style;
use crate::render::table::{causes_of, item_details};
use crate::render::text::counted;

const STYLE: Style = Style {
    colour: false,
    width: 100,
};

/// The page of a grading.
#[must_use]
pub fn grade_page(grade: &GradeDocument, links: &Links) -> String {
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
            td { (runs(item, Path::new(""), links)) }
        }
    });
    let body = html! {
        div.text {
            (headline(&about, grade.verdict, &points))
            (command(&grade.replay))
            (table("Items", &["item", "result", "points", "description", "runs"], rows))
            @for cause in causes_of(grade) { (lost(&cause, links)) }
        }
    };
    page(&format!("{}: {points}", grade.suite), &body)
}

fn lost(cause: &[&ItemResult], links: &Links) -> Markup {
    let points: u64 = cause
        .iter()
        .map(|item| u64::from(item.max_points.saturating_sub(item.points)))
        .sum();
    let ids: Vec<&str> = cause.iter().map(|item| item.id.as_str()).collect();
    let details = item_details(cause[0], STYLE);
    html! {
        h2 { (counted(points, "point")) " lost: " (ids.join(", ")) }
        p { (coded(&cause[0].note)) " " (runs(cause[0], Path::new(""), links)) }
        @if !details.is_empty() { pre.scroll tabindex="0" { (details) } }
        @if let Some(run) = cause[0].failed_run() { (command(&run.replay)) }
    }
}

/// A link for each run of an item, which lies in the item's directory or below it by its seed.
fn runs(item: &ItemResult, below: &Path, links: &Links) -> Markup {
    let dir = below.join(&item.id);
    let place = |run_dir: &str, seed: &str| -> PathBuf {
        if run_dir.ends_with(seed) {
            dir.join(seed)
        } else {
            dir.clone()
        }
    };
    html! {
        @for inner in &item.items { (runs(inner, &dir, links)) }
        @for run in item.runs.iter().filter(|_| item.items.is_empty()) {
            @let address = links.to(place(&run.run_dir, &run.seed));
            a class={ "badge " (run.verdict) } href=(address) title=(run.verdict.label()) {
                "seed " (crate::seed::display(&run.seed))
            }
            " "
        }
    }
}

/// The page of a class.
#[must_use]
pub fn class_page(class: &ClassDocument, links: &Links) -> String {
    let link =
        |name: &str| html! { a href=(links.to(Path::new(SUBMISSIONS).join(name))) { (name) } };
    let mistakes = class.mistakes().into_iter().map(|mistake| {
        html! {
            td.number { (mistake.names.len()) }
            th scope="row" { (mistake.example.kind_of_failure()) }
            td.wide {
                (coded(&mistake.example.note))
                div.names { @for name in &mistake.names { (link(name)) " " } }
            }
        }
    });
    let head: Vec<&str> = ["submission", "points"]
        .into_iter()
        .chain(class.item_ids())
        .chain(["first failure"])
        .collect();
    let rows = class.submissions.iter().map(|one| {
        html! {
            th scope="row" { (link(&one.name)) }
            td.number { b { (one.grade.points) } " / " (one.grade.max_points) }
            @for item in &one.grade.items {
                @let label = item.verdict.label();
                td { span class={ "badge " (item.verdict) } title=(label) { (item.points) } }
            }
            td.wide.soft { (crate::quote::beginning(&one.first_failure(), 90)) }
        }
    });
    let body = html! {
        div.text {
            p.about { span { (class.suite) } }
            h1 { (class.summary()) }
            (table("Failures by cause", &["submissions", "cause", "example"], mistakes))
            (table("Submissions", &head, rows))
        }
    };
    page(&format!("{}: class results", class.suite), &body)
}
