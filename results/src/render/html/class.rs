//! The HTML report of a class: a row per submission, the distribution of scores, and the most
//! common mistakes.

use base64::prelude::{BASE64_STANDARD, Engine};
use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::blocks::{render_blocks, render_rows};
use super::chart::{BLUE, Bar, BarChart};
use super::layout::{LinkBase, about_line, running_headline, verdict_bar};
use super::page::HtmlPage;
use super::table::{Controls, table, table_script};
use crate::document::{ClassDocument, Submission};
use crate::progress::Progress;
use crate::render::TestReport;
use crate::render::blocks::class::{
    adjustments, excused, mistakes, roster, submission_table, undecided, warnings,
};
use crate::render::blocks::{Block, Span, Table, Text};

/// The number of equal ranges in the histogram. A perfect score has an extra bar.
const HISTOGRAM_RANGES: u64 = 10;

const MAX_UNFOLDED_MISTAKES: usize = 6;
/// The number of names in a mistake. A search of the table for its title finds all.
const MAX_NAMES: usize = 20;

/// Renders the HTML report of a class. It is for the staff, so it includes hidden items.
#[must_use]
pub fn class_page(class: &ClassDocument, links: &LinkBase) -> HtmlPage {
    let csv = BASE64_STANDARD.encode(TestReport::from_class(class).to_csv());
    let header = html! {
        (about_line(&about(class)))
        h1 { (class.summary()) }
        p { a download="grades.csv" href={ "data:text/csv;base64," (csv) } { "Download as CSV" } }
    };
    let ids: Vec<&str> = class.item_ids().collect();
    render(&header, class, &submission_table(class, &ids), links)
}

/// Renders the page of a class that is being graded. Only finished submissions count.
#[must_use]
pub fn running_class_page(class: &ClassDocument, links: &LinkBase) -> HtmlPage {
    let ids: Vec<&str> = class.item_ids().collect();
    let mut scores = submission_table(class, &ids);
    for (row, submission) in scores.rows.iter_mut().zip(&class.submissions) {
        if !submission.is_finished() {
            row[1..].fill(Text::default());
            row[ids.len() + 2] = Span::running().into();
        }
    }

    let mut finished = class.clone();
    finished.submissions.retain(Submission::is_finished);
    let progress = Progress::of_class(class).to_string();
    let header = running_headline(&about(class), &progress);
    render(&header, &finished, &scores, links)
}

fn about(class: &ClassDocument) -> [String; 3] {
    [
        class.suite.clone(),
        pluralize(class.submissions.len(), "submission"),
        pluralize(class.max_points(), "point"),
    ]
}

fn render(header: &Markup, class: &ClassDocument, scores: &Table, links: &LinkBase) -> HtmlPage {
    let render = |blocks: &[Block]| render_blocks(blocks, links);
    let rows = render_rows(scores, links);
    let mistakes = mistakes(class, MAX_NAMES);
    let (common, rare) = mistakes.split_at(mistakes.len().min(MAX_UNFOLDED_MISTAKES));

    let body = html! {
        div.text.broad {
            (header)
            div #undecided { (render(&undecided(class, usize::MAX))) }
            (render(&warnings(class, usize::MAX)))
            (render(&adjustments(class, usize::MAX)))
            div.with-aside {
                section {
                    @if !mistakes.is_empty() { h2 #mistakes { "Common mistakes" } }
                    div.charts.triple { (render(common)) }
                    @if !rare.is_empty() {
                        details {
                            summary { (pluralize(rare.len(), "more mistake")) }
                            div.charts.triple { (render(rare)) }
                        }
                    }
                    (render(&roster(class, usize::MAX)))
                    (render(excused(class, usize::MAX).as_slice()))
                }
                aside { (histogram(class)) }
            }
            h2 { "Submissions" }
            div.scrolls { (table("submissions", &scores.head(), Controls::SortAndSearch, &rows)) }
            (pass_rates(class))
            @for note in class.roster_notes() { p { (note) } }
        }
        (table_script())
    };
    HtmlPage::new(format!("{}: class results", class.suite), body)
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

    let max_points = class.max_points();
    for score in class.scores() {
        let range =
            (HISTOGRAM_RANGES as f64 * f64::from(score)) as u64 / u64::from(max_points.max(1));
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
        h2 { "Pass rate of each item" }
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
            span { (id) }
            (verdict_bar(counts))
            span.number { @if let Some(percent) = percent { (percent) "%" } }
        }
    }
}
