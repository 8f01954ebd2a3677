//! The HTML report of a class: a row per submission, the distribution of scores, and the most
//! common mistakes.

use std::path::Path;

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::chart::{BLUE, Bar, BarChart};
use super::layout::{LinkBase, about_line, page, render_code_spans, verdict_bar};
use super::table::{Cell, Controls, table, table_script};
use crate::document::{ClassDocument, FailureGroup, ItemResult, Submission};
use crate::outcome::{STAFF_REPORT_FILE, submission_dir};
use crate::quote::escape_and_truncate_end;

/// The number of equal ranges in the histogram. A perfect score has an extra bar.
const HISTOGRAM_RANGES: u64 = 10;
/// Maximum length of the first failure in the row of a submission.
const MAX_NOTE_CHARS: usize = 140;
/// Maximum length of the example of a common mistake.
const MAX_EXAMPLE_CHARS: usize = 300;

const MAX_UNFOLDED_MISTAKES: usize = 4;

/// Renders the HTML report of a class. It is for the staff, so it includes hidden items.
#[must_use]
pub fn class_page(class: &ClassDocument, links: &LinkBase) -> String {
    let rows: Vec<_> = class
        .submissions
        .iter()
        .map(|submission| submission_row(submission, links))
        .collect();
    let head = ["submission", "points", "items", "first failure"];
    let groups = class.failure_groups();
    let (common, rare) = groups.split_at(groups.len().min(MAX_UNFOLDED_MISTAKES));

    let body = html! {
        div.text.broad {
            (about_line(&[class.suite.clone(), pluralize(class.submissions.len(), "submission")]))
            h1 { (class.summary()) }
            div.with-aside {
                section {
                    (undecided_section(class, links))
                    @if !groups.is_empty() { h2 #mistakes { "Common mistakes" } }
                    div.charts { @for group in common { (mistake_card(class, group, links)) } }
                    @if !rare.is_empty() {
                        details {
                            summary { (pluralize(rare.len(), "more mistake")) }
                            @for group in rare { (mistake_card(class, group, links)) }
                        }
                    }
                    h2 { "Submissions" }
                    (table("submissions", &head, Controls::SortAndSearch, &rows))
                }
                aside { (histogram(class)) (pass_rates(class)) }
            }
            @for note in class.roster_notes() { p { (note) } }
        }
        (table_script())
    };
    page(&format!("{}: class results", class.suite), &body)
}

/// Renders the submissions that have undecided items, with the reasons and the remedies.
fn undecided_section(class: &ClassDocument, links: &LinkBase) -> Markup {
    let groups = class.undecided_by_remedy();
    html! {
        @if !groups.is_empty() { h2 #undecided { "Not fully graded" } }
        @for (remedy, submissions) in groups {
            @for submission in submissions {
                @let note = escape_and_truncate_end(&submission.first_failure(), MAX_EXAMPLE_CHARS);
                p { (submission_link(submission, links)) ": " (render_code_spans(&note)) }
            }
            p.notice { (render_code_spans(remedy)) }
        }
    }
}

/// Renders the name of a submission, as a link to its complete report if that exists.
fn submission_link(submission: &Submission, links: &LinkBase) -> Markup {
    let url = links
        .existing_url(&submission_dir(Path::new(""), submission).join(STAFF_REPORT_FILE))
        .filter(|_| submission.is_finished());
    html! {
        @if let Some(url) = url { a href=(url) { (submission.name) } }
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
        span.chips {
            @for (index, item) in grade.items.iter().enumerate() { (item_chip(index + 1, item)) }
        }
    };

    let passed_items = grade
        .items
        .iter()
        .filter(|item| item.verdict == Verdict::Valid)
        .count();
    let failure = submission.first_failure();
    let note = escape_and_truncate_end(failure.trim_start_matches("not graded: "), MAX_NOTE_CHARS);

    vec![
        Cell::new(submission_link(submission, links)),
        Cell::number(points, grade.score().map_or(-1, i64::from)),
        Cell::number(items, passed_items),
        Cell::wide(html! { @if !note.is_empty() { span.soft { (render_code_spans(&note)) } } }),
    ]
}

/// Renders the number of an item in the colour of its verdict.
fn item_chip(number: usize, item: &ItemResult) -> Markup {
    let tooltip = format!(
        "{}: {}, {} / {}",
        item.name(),
        item.verdict.label(),
        item.points,
        item.max_points
    );
    html! { span class=(item.verdict) title=(tooltip) { (number) } }
}

fn histogram(class: &ClassDocument) -> Markup {
    let mut bars = Vec::new();
    for range in 0..=HISTOGRAM_RANGES {
        let percent = 100 * range / HISTOGRAM_RANGES;
        bars.push(Bar {
            label: percent.to_string(),
            counts: vec![0],
        });
    }

    let max_points = class
        .submissions
        .first()
        .map_or(0, |submission| submission.grade.max_points);
    for score in class.scores() {
        let range = HISTOGRAM_RANGES * u64::from(score) / u64::from(max_points.max(1));
        let bar = &mut bars[range.min(HISTOGRAM_RANGES) as usize];
        bar.counts[0] += 1;
    }

    let chart = BarChart {
        title: "Scores",
        x_label: "score (%, rounded down)",
        y_label: "submissions",
        layers: &[("", BLUE)],
        bars,
    };
    chart.render()
}

/// Renders the share of graded submissions that passed each item.
fn pass_rates(class: &ClassDocument) -> Markup {
    html! {
        h3 { "Pass rate of each item" }
        ol.rates {
            @for (index, id) in class.item_ids().enumerate() { (pass_rate(class, index, id)) }
        }
    }
}

/// Renders the pass rate of the item at `index`.
fn pass_rate(class: &ClassDocument, index: usize, id: &str) -> Markup {
    let mut counts = [0_u64; 3];
    for submission in class.graded() {
        if let Some(item) = submission.grade.items.get(index) {
            counts[item.verdict as usize] += 1;
        }
    }
    let passed = counts[Verdict::Valid as usize];
    let percent = (100 * passed).checked_div(counts.iter().sum());

    html! {
        li {
            span { span.soft { (index + 1) } " " (id) }
            (verdict_bar(counts))
            span.number { @if let Some(percent) = percent { (percent) "%" } }
        }
    }
}

fn mistake_card(class: &ClassDocument, group: &FailureGroup<'_>, links: &LinkBase) -> Markup {
    let count = pluralize(group.names.len(), "submission");
    let affected = class
        .submissions
        .iter()
        .filter(|submission| group.names.contains(&submission.name.as_str()));
    let example = escape_and_truncate_end(&group.example.note, MAX_EXAMPLE_CHARS);

    html! {
        section.card {
            h3 { (count) ": " (render_code_spans(&group.title())) }
            p { "Failed items: " (group.items.join(", ")) }
            p.soft {
                "Example from " (group.names[0]) ": "
                (render_code_spans(&example))
            }
            p.names { @for submission in affected { (submission_link(submission, links)) " " } }
        }
    }
}
