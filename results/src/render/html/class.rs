//! The HTML report of a class: a row per submission, the distribution of scores, and the most
//! common mistakes.

use std::path::Path;

use checker::Verdict;
use checker::formatting::pluralize;
use checker::report::AnomalyKind;
use maud::{Markup, html};

use super::chart::{BLUE, bar_chart};
use super::layout::{LinkBase, VERDICTS, about_line, page, render_code_spans, verdict_bar};
use super::table::{Cell, Controls, table, table_script};
use crate::document::{ClassDocument, FailureGroup, Submission};
use crate::outcome::{STAFF_REPORT_FILE, submission_dir};
use crate::quote::escape_and_truncate_end;
use crate::run_dir::REPORT_FILE;

/// The number of equal ranges in the histogram. A perfect score has an extra bar.
const HISTOGRAM_RANGES: u64 = 10;

/// Renders the HTML report of a class. It is for the staff, so it includes hidden items.
#[must_use]
pub fn class_page(class: &ClassDocument, links: &LinkBase) -> String {
    let rows = class.submissions.iter().map(|it| submission_row(it, links));
    let head = ["submission", "points", "items", "first failure"];
    let groups = class.failure_groups();
    let body = html! {
        div.text.broad {
            (about_line(&[class.suite.clone(), pluralize(class.submissions.len(), "submission")]))
            h1 { (class.summary()) }
            div.with-aside {
                section { (table("submissions", &head, Controls::SortAndSearch, rows)) }
                aside { (histogram(class)) (pass_rates(class)) }
            }
            @if !groups.is_empty() { h2 #mistakes { "Common mistakes" } }
            div.charts { @for group in &groups { (mistake_card(class, group, links)) } }
        }
        (table_script())
    };
    page(&format!("{}: class results", class.suite), &body)
}

/// Renders the name of a submission, as a link to its complete report if that exists.
fn submission_link(submission: &Submission, links: &LinkBase) -> Markup {
    let file = match submission.grade.has_hidden_items() {
        true => STAFF_REPORT_FILE,
        false => REPORT_FILE,
    };
    let url = links.url(submission_dir(Path::new(""), submission).join(file));
    html! {
        @if submission.is_finished() { a href=(url) { (submission.name) } }
        @else { (submission.name) }
    }
}

fn submission_row(submission: &Submission, links: &LinkBase) -> Vec<Cell> {
    let grade = &submission.grade;
    let points = html! {
        span class={ "badge " (grade.verdict) } title=(grade.verdict.label()) {
            @if let Some(points) = grade.score() { b { (points) } " / " (grade.max_points) }
            @else { "not graded" }
        }
    };
    let items = html! {
        span.chips { @for (number, item) in (1..).zip(&grade.items) {
            @let (label, points) = (item.verdict.label(), (item.points, item.max_points));
            span class=(item.verdict) title=(format!("{}: {label}, {} / {}", item.id, points.0, points.1)) {
                (number)
            }
        } }
    };
    let passed = grade
        .items
        .iter()
        .filter(|item| item.verdict == Verdict::Valid);
    let note = submission.first_failure();
    let note = escape_and_truncate_end(note.trim_start_matches("not graded: "), 140);
    vec![
        Cell::new(submission_link(submission, links)),
        Cell::number(points, grade.score().map_or(-1, i64::from)),
        Cell::number(items, passed.count()),
        Cell::wide(html! { @if !note.is_empty() { span.soft { (render_code_spans(&note)) } } }),
    ]
}

fn histogram(class: &ClassDocument) -> Markup {
    let max_points = class
        .submissions
        .first()
        .map_or(0, |it| it.grade.max_points);
    let mut bars: Vec<(String, Vec<u64>)> = (0..=HISTOGRAM_RANGES)
        .map(|at| ((100 * at / HISTOGRAM_RANGES).to_string(), vec![0]))
        .collect();
    for score in class.scores() {
        let at = HISTOGRAM_RANGES * u64::from(score) / u64::from(max_points.max(1));
        bars[at.min(HISTOGRAM_RANGES) as usize].1[0] += 1;
    }
    bar_chart(
        "Scores",
        ["score (%, rounded down)", "submissions"],
        &[("", BLUE)],
        &bars,
    )
}

/// Renders the share of graded submissions that passed each item.
fn pass_rates(class: &ClassDocument) -> Markup {
    let graded = || {
        class
            .submissions
            .iter()
            .filter(|it| it.grade.score().is_some())
    };
    html! {
        h3 { "Pass rate of each item" }
        ol.rates {
            @for (at, id) in class.item_ids().enumerate() {
                @let items = || graded().filter_map(|it| it.grade.items.get(at));
                @let count = |verdict| items().filter(|it| it.verdict == verdict).count() as u64;
                @let counts = VERDICTS.map(count);
                @let percent = (100 * counts[0]).checked_div(counts.iter().sum());
                li {
                    span { span.soft { (at + 1) } " " (id) }
                    (verdict_bar(counts))
                    span.number { @if let Some(percent) = percent { (percent) "%" } }
                }
            }
        }
    }
}

fn mistake_card(class: &ClassDocument, group: &FailureGroup<'_>, links: &LinkBase) -> Markup {
    let kind = group.example.failure_kind();
    let affected = class
        .submissions
        .iter()
        .filter(|it| group.names.contains(&&*it.name));
    html! {
        section.card {
            h3 { (pluralize(group.names.len(), "submission")) ": " (kind) }
            @if let Some(kind) = AnomalyKind::from_id(kind) {
                p { (render_code_spans(kind.meaning())) }
            }
            p.soft {
                "Example from " (group.names[0]) ": "
                (render_code_spans(&escape_and_truncate_end(&group.example.note, 300)))
            }
            p.names { @for submission in affected { (submission_link(submission, links)) " " } }
        }
    }
}
