//! The HTML report of a run: the verdict, the checks, and the viewer opened at the point of
//! failure.

use std::collections::BTreeSet;

use checker::formatting::pluralize;
use checker::report::CheckResult;
use maud::html;

use super::layout::{badge, command_block, headline, page};
use super::viewer::render_viewer;
use crate::document::VerdictDocument;
use crate::quote::escape_and_truncate_end;
use crate::render::terminal::text::format_duration_ms;
use crate::trace::Trace;

/// Renders the HTML report of a run.
#[must_use]
pub fn run_page(run: &VerdictDocument, trace: &Trace) -> String {
    let stats = &run.stats;
    let about = [
        run.workload.clone(),
        run.bin.join(" "),
        pluralize(run.nodes.len(), "node"),
        format!("seed {}", crate::seed::display(&run.seed)),
        format!(
            "{:.1} s, determinism: {}",
            stats.virtual_s.unwrap_or(stats.wall_s),
            run.level.as_str()
        ),
        format!("sandbox: {}", run.confinement),
    ];
    let messages = match &stats.links {
        Some(links) if links.requests == 1 => ("1".to_owned(), "HTTP request"),
        Some(links) => (links.requests.to_string(), "HTTP requests"),
        None => (format!("{:.1}", stats.messages.per_op), "messages per op"),
    };
    let latency = match stats.latency_ms.p50 {
        ..0.1 => "< 0.1 ms".to_owned(),
        median_ms => format_duration_ms(median_ms),
    };
    let operations = if stats.ops.invoked == 1 {
        "operation"
    } else {
        "operations"
    };
    let metrics = [
        (stats.ops.invoked.to_string(), operations),
        (stats.during_faults.to_string(), "during faults"),
        messages,
        (latency, "median latency"),
    ];
    let mut checks: Vec<&CheckResult> = run.checks.iter().collect();
    checks.sort_by_key(|check| std::cmp::Reverse(check.verdict));
    let body = html! {
        header.split {
            div { (headline(&about, run.verdict, &run.summary)) (command_block(&run.replay)) }
            div.side {
                table.checks aria-label="Checks" {
                    @for check in checks {
                        tr {
                            th scope="row" { (check.name) }
                            td { (badge(check.verdict)) }
                            td.soft { (check_note(check)) }
                        }
                    }
                }
                p.figures { @for (figure, what) in metrics { span { b { (figure) } " " (what) } } }
            }
        }
        (render_viewer(trace))
    };
    page(
        &format!(
            "{}: {}, seed {}",
            run.verdict.label(),
            run.workload,
            crate::seed::display(&run.seed)
        ),
        &body,
    )
}

/// Returns the anomaly types of a check, or its summary if it has no anomalies. The headline
/// already shows the summary of the failure.
fn check_note(check: &CheckResult) -> String {
    let kinds: BTreeSet<&str> = check
        .anomalies
        .iter()
        .map(|anomaly| anomaly.kind.as_str())
        .collect();
    match kinds.is_empty() {
        true => escape_and_truncate_end(&check.summary, 160),
        false => Vec::from_iter(kinds).join(", "),
    }
}
