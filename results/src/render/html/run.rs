//! The HTML report of a run: the verdict, the checks, and the viewer opened at the point of
//! failure.

use checker::Verdict;
use checker::formatting::pluralize;
use checker::report::CheckResult;
use maud::{Markup, html};

use super::blocks::render_account;
use super::cycle::{is_cycle, render_cycle};
use super::layout::{LinkBase, badge, command_block, headline, render_code_spans};
use super::page::HtmlPage;
use super::performance::render_performance;
use super::smallest::SmallestRun;
use super::table::{Cell, Controls, table};
use super::viewer::render_viewer;
use crate::document::{UncaughtError, VerdictDocument};
use crate::quote::{escape_and_truncate_end, escape_control};
use crate::render::blocks::account::output::stack_trace;
use crate::render::blocks::account::{Account, Detail, describe_round};
use crate::run_dir::REPORT_FILE;
use crate::trace::Trace;

/// Renders the HTML report of a run. A failed run opens at its smallest run or else at its
/// evidence, and a passing one at its plots.
#[must_use]
pub fn run_page(
    run: &VerdictDocument,
    trace: &Trace,
    smallest: Option<&SmallestRun>,
    links: &LinkBase,
) -> HtmlPage {
    let smallest_url = smallest
        .and_then(|smallest| links.existing_url(&smallest.page_dir.as_ref()?.join(REPORT_FILE)));
    let own_smallest = smallest.filter(|smallest| smallest.is_own);
    let seed = format!("seed {}", crate::seed::display(&run.seed));
    let about = [
        run.workload.clone(),
        run.program(),
        pluralize(run.hosts().count(), "node"),
        seed.clone(),
        describe_round(run).unwrap_or_default(),
        pluralize(run.stats.ops.invoked, "operation"),
    ];

    let plots = render_performance(trace);
    let has_viewer = !trace.events.is_empty();
    let cycle = render_first_cycle(run, trace);
    let account = Account::of_run(run).with_summaries().blocks(Detail::Full);

    let header = html! {
        header.compact {
            (headline(&about, run.verdict, &run.headline()))
            div.actions {
                (command_block(&run.replay))
                nav aria-label="Sections" {
                    @if let Some(other) = smallest.filter(|smallest| !smallest.is_own) {
                        @if let Some(url) = &smallest_url { a href=(url) { (other.origin) } }
                    }
                    @if has_viewer { a href="#viewer" { "Messages" } }
                    @if !account.is_empty() { a href="#account" { "What happened" } }
                    @if cycle.is_some() { a href="#cycle" { "Cycle" } }
                    @if !plots.0.is_empty() { a href="#plots" { "Plots" } }
                    a href="#checks" { "Checks" }
                }
            }
        }
    };

    let details = html! {
        div.text {
            @if let Some(error) = &run.evidence.uncaught { (uncaught_notice(error)) }
            @if !account.is_empty() {
                section #account { h2 { "What happened" } (render_account(&account)) }
            }
            @if let Some(cycle) = &cycle { (cycle) }
            (plots) (render_checks(run))
        }
    };

    let body = html! {
        @if !has_viewer {
            (header)
            p.text.soft {
                "The messages of this run were not kept."
                @if !run.replay.is_empty() { " The command above repeats it." }
            }
            (details)
        } @else if let Some(smallest) = own_smallest {
            (header) (render_smallest_run(smallest, smallest_url.as_deref()))
            div.screen { (render_viewer(trace)) } (details)
        } @else if trace.anomalies.is_empty() {
            (header) (details) div.screen { (render_viewer(trace)) }
        } @else {
            div.screen { (header) (render_viewer(trace)) } (details)
        }
    };
    HtmlPage::new(
        format!("{}: {}, {seed}", run.verdict.label(), run.workload),
        body,
    )
}

/// Draws the run to which the failure was shrunk. `url` leads to its own page.
fn render_smallest_run(smallest: &SmallestRun, url: Option<&str>) -> Markup {
    let account = Account::of_smallest(&smallest.original);
    let run = smallest.original.reported();
    html! {
        section #smallest.text {
            h2 { "Smallest run" }
            (render_account(&account.with_summaries().blocks(Detail::Short)))
            (command_block(&run.replay))
            @if let Some(url) = url { p { a href=(url) { "Open the smallest run" } } }
            h2 { "Original run" }
        }
    }
}

/// Renders an uncaught error with its stack trace.
pub(super) fn uncaught_notice(error: &UncaughtError) -> Markup {
    html! {
        p.notice { "Warning: " (escape_control(&error.to_string())) }
        (render_account(stack_trace(error).as_slice()))
    }
}

/// Draws the first anomaly that is a dependency cycle.
fn render_first_cycle(run: &VerdictDocument, trace: &Trace) -> Option<Markup> {
    let anomaly = run
        .checks
        .iter()
        .flat_map(|check| &check.anomalies)
        .find(|anomaly| is_cycle(anomaly.steps.iter().filter_map(|step| step.edge)))?;
    let steps: Vec<_> = anomaly
        .steps
        .iter()
        .map(|step| (step.text.as_str(), step.edge))
        .collect();

    Some(html! {
        section #cycle {
            h2 { "Dependency cycle: " (anomaly.kind) }
            (render_cycle(&steps, &|index| render_transaction(trace, index)))
        }
    })
}

/// Renders the operation at a history index, with its result or else its argument.
fn render_transaction(trace: &Trace, index: u64) -> Markup {
    let line = index + 1;
    let value = match trace.ops.iter().find(|op| op.line == line) {
        Some(op) if op.result.is_empty() => &op.argument,
        Some(op) => &op.result,
        None => "",
    };
    html! { b { "op " (line) } " " (value) }
}

/// Renders the result of each check, followed by the statistics of the run.
fn render_checks(run: &VerdictDocument) -> Markup {
    let stats = &run.stats;
    let messages = match &stats.links {
        Some(links) => pluralize(links.requests, "HTTP request"),
        None => format!("{:.1} messages per operation", stats.messages.per_op),
    };
    let facts = [
        format!("{:.1} s", stats.virtual_s.unwrap_or(stats.wall_s)),
        format!(
            "{} during faults",
            pluralize(stats.during_faults, "operation")
        ),
        messages,
        format!("determinism: {}", run.determinism.as_str()),
        format!("sandbox: {}", run.confinement),
    ];

    let mut rows = Vec::new();
    for verdict in [Verdict::Invalid, Verdict::Unknown, Verdict::Valid] {
        let checks = run.checks.iter().filter(|check| check.verdict() == verdict);
        rows.extend(checks.map(check_row));
    }

    html! {
        section #checks {
            h2 { "Checks" }
            (table("Checks", &["check", "result", "summary"], Controls::None, &rows))
            @for warning in run.warnings.iter().filter(|_| run.failed_checks().is_empty()) {
                p { "Note: " (escape_and_truncate_end(warning, 400)) }
            }
            p.soft { (facts.join(" · ")) }
        }
    }
}

/// Returns the distinct kinds of anomalies that a check found.
fn anomaly_kinds(check: &CheckResult) -> String {
    let mut kinds: Vec<&str> = check
        .anomalies
        .iter()
        .map(|anomaly| anomaly.kind.as_str())
        .collect();
    kinds.sort_unstable();
    kinds.dedup();
    kinds.join(", ")
}

/// Returns the cells of a check.
fn check_row(check: &CheckResult) -> Vec<Cell> {
    const MAX_SUMMARY_CHARS: usize = 1000;

    let summary = escape_and_truncate_end(&check.details(), MAX_SUMMARY_CHARS);
    let details = html! { b { (anomaly_kinds(check)) } " " (render_code_spans(&summary)) };
    vec![
        Cell::new(&check.name),
        Cell::new(badge(check.verdict())),
        Cell::wide(details),
    ]
}
