//! The table rows and cards that stand for one run or one batch on the dashboard.

use std::path::Path;

use checker::Verdict;
use maud::{Markup, html};

use super::query::DashboardQuery;
use crate::document::strip_workspace;
use crate::outcome::STAFF_REPORT_FILE;
use crate::progress::Progress;
use crate::quote::{escape_and_truncate_end, escape_control};
use crate::render::html::layout::{LinkBase, badge, verdict_bar};
use crate::render::html::table::{Cell, Controls, table};
use crate::store::{IndexedBatch, IndexedRun, TIME_FORMAT, format_time};

/// Number of campaigns in a card's history.
const MAX_CARD_HISTORY: usize = 14;

fn batch_url(batch: &IndexedBatch) -> String {
    let links = LinkBase::default();
    if batch.has_staff_page {
        links.url(Path::new(&batch.path).join(STAFF_REPORT_FILE))
    } else {
        links.report_url(&batch.path)
    }
}

/// Renders the latest result of a campaign and its recent history. `history` is newest first.
pub(super) fn campaign_card(history: &[&IndexedBatch]) -> Markup {
    let latest = history[0];
    html! {
        section.card {
            h3 { (status(latest)) " " a href=(batch_url(latest)) { (latest.name) } }
            p { (latest.summary) " " span.soft { (list_anomalies(latest)) } }
            span.chips {
                @for batch in history.iter().take(MAX_CARD_HISTORY).rev() { (campaign_chip(batch)) }
            }
            p { a href=(DashboardQuery::history_url(&latest.name)) { "History" } }
        }
    }
}

/// Renders a link to a campaign as the symbol of its verdict.
fn campaign_chip(batch: &IndexedBatch) -> Markup {
    let verdict = batch.verdict.unwrap_or(Verdict::Unknown);
    let class = batch.progress.map_or(verdict.as_str(), |_| "running");
    let symbol = match verdict {
        _ if batch.progress.is_some() => "…",
        Verdict::Valid => "✓",
        Verdict::Unknown => "?",
        Verdict::Invalid => "✕",
    };
    let title = format!("{}: {}", format_time(batch.time_ms, "%F %R"), batch.summary);
    html! {
        a class=(class) href=(batch_url(batch)) title=(title) aria-label=(title) { (symbol) }
    }
}

fn list_anomalies(batch: &IndexedBatch) -> String {
    const MAX_LISTED: usize = 4;
    checker::formatting::format_truncated_list(batch.anomalies.iter().cloned(), MAX_LISTED)
}

/// Renders the verdict of a batch, or its progress if it is still running.
fn status(batch: &IndexedBatch) -> Markup {
    html! {
        @if let Some(progress) = batch.progress {
            span.badge.running {
                "running"
                @if progress != Progress::Unknown { ": " (progress) }
            }
        } @else if let Some(verdict) = batch.verdict {
            (badge(verdict))
        } @else {
            span.badge.unknown { "damaged" }
        }
    }
}

pub(super) fn batch_table<'a>(
    batches: impl Iterator<Item = &'a IndexedBatch>,
    controls: Controls<'_>,
) -> Markup {
    let head = ["name", "result", "failed", "time", "commit", "summary"];
    let rows: Vec<_> = batches.map(batch_row).collect();
    table("results", &head, controls, &rows)
}

/// Returns the cells of a campaign, a class or a grade.
fn batch_row(batch: &IndexedBatch) -> Vec<Cell> {
    const MAX_SUMMARY_CHARS: usize = 300;

    let kind: &str = batch.kind.into();
    let name = html! {
        @if batch.verdict.is_some() || batch.progress.is_some() {
            a href=(batch_url(batch)) { (batch.name) }
        } @else {
            (batch.name)
        }
        " "
        span.tag { (kind) @if let Some(shard) = &batch.shard { " " (shard) } }
    };
    let commit = html! {
        @if let Some(commit) = &batch.commit { code { (format!("{commit:.10}")) } }
    };
    let summary = html! {
        (escape_and_truncate_end(&batch.summary, MAX_SUMMARY_CHARS)) " "
        span.soft { (list_anomalies(batch)) }
    };

    let verdict = batch.verdict.unwrap_or(Verdict::Unknown);
    let failed = batch.counts[Verdict::Invalid as usize];
    vec![
        Cell::new(name),
        Cell::number(status(batch), verdict as u8),
        Cell::number(verdict_bar(batch.counts), failed),
        Cell::number(format_time(batch.time_ms, TIME_FORMAT), batch.time_ms),
        Cell::new(commit),
        Cell::wide(summary),
    ]
}

pub(super) fn run_row(run: &IndexedRun) -> Vec<Cell> {
    const MAX_SUMMARY_CHARS: usize = 110;

    let label = escape_control(&run.label()).into_owned();
    let name = html! {
        @if run.seed.is_empty() && !run.is_running { (label) }
        @else { a href=(LinkBase::default().report_url(&run.path)) { (label) } }
    };
    let result = html! {
        @if run.is_running { span.badge.running { (run.status()) } } @else { (badge(run.verdict)) }
    };
    let summary = html! {
        @if run.verdict != Verdict::Valid {
            (run.anomalies.replace(' ', ", ")) " "
            span.soft { (escape_and_truncate_end(&run.summary, MAX_SUMMARY_CHARS)) }
        }
    };
    vec![
        Cell::with_class("name", name),
        Cell::unbroken(result),
        Cell::new(html! { span.path title=(run.program) { (describe_program(run)) } }),
        Cell::unbroken(format_time(run.time_ms, TIME_FORMAT)),
        Cell::wide(summary),
    ]
}

/// Returns the command of a run. Each path keeps the one directory that tells it from its like.
fn describe_program(run: &IndexedRun) -> String {
    let shorten = |word: &'_ str| {
        let word = strip_workspace(word);
        let start = word
            .rmatch_indices('/')
            .nth(1)
            .map_or(0, |(slash, _)| slash + 1);
        escape_control(&word[start..]).into_owned()
    };
    Vec::from_iter(run.program.split(' ').map(shorten)).join(" ")
}
