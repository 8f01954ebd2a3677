//! The evidence for one failed item on the page of a grade.

use checker::report::Anomaly;
use maud::{Markup, html};

use super::layout::{log_block, render_code_spans, split_first_sentence};
use super::run::{node_state, state_title};
use super::sequence::{render_excerpt, render_whole_run};
use super::table::{Cell, Controls, table};
use crate::document::{ItemResult, Mismatch, VerdictDocument};
use crate::quote::{escape_control, is_message_log};
use crate::render::messages::{escape_and_truncate_message, explanation_steps};
use crate::render::terminal::{evidence_rows, last_lines, stderr_title, trace_excerpt};
use crate::trace::Trace;

/// Maximum number of lines of a node's stderr shown for one cause.
const MAX_STDERR_LINES: usize = 12;

/// Renders the note of an item, and the evidence from its transcript or from `run`.
pub(super) fn item_evidence(
    item: &ItemResult,
    run: Option<&VerdictDocument>,
    trace: Option<&Trace>,
) -> Markup {
    let mut stderr: Vec<String> = last_lines(&item.stderr_tail, usize::MAX).collect();
    stderr.retain(|line| !is_message_log(line));
    html! {
        p.prose { (render_code_spans(&item.note)) }
        @if let Some(error) = &item.uncaught { (log_block("Stack trace", &trace_excerpt(error))) }
        (log_block("Last requests and responses", &item.requests))
        @if let Some(mismatch) = item.mismatches.first() { (render_mismatch(mismatch)) }
        @if item.mismatches.len() > 1 {
            details {
                summary { "Later responses that are also wrong" }
                @for mismatch in &item.mismatches[1..] { (render_mismatch(mismatch)) }
            }
        }
        (log_block(stderr_title(item), &stderr))
        @if let Some(run) = run { (run_evidence(run, trace)) }
    }
}

/// Removes the sentences that refer to the logs of a run, for a reader who does not get them.
pub(super) fn remove_log_paths(items: &mut [ItemResult]) {
    for item in items {
        remove_log_sentences(&mut item.note);
        remove_log_paths(&mut item.items);
        for check in item.runs.iter_mut().flat_map(|run| &mut run.checks) {
            for steps in check.anomalies.iter_mut().map(|anomaly| &mut anomaly.steps) {
                steps.retain(|step| !names_log(&step.text));
            }
        }
    }
}

fn names_log(sentence: &str) -> bool {
    sentence.contains(".stderr.log")
}

/// Keeps the first sentence in any case, because it states the failure.
fn remove_log_sentences(text: &mut String) {
    if !names_log(text) {
        return;
    }
    let (first, mut rest) = split_first_sentence(text);
    let mut kept = vec![first];
    while !rest.is_empty() {
        let (sentence, later) = split_first_sentence(rest);
        kept.extend((!names_log(sentence)).then_some(sentence));
        rest = later;
    }
    *text = kept.join(" ");
}

/// Renders the first anomaly of the smallest run that fails like `original`, and the stderr that is
/// most likely to explain it.
fn run_evidence(original: &VerdictDocument, trace: Option<&Trace>) -> Markup {
    let run = original.reported();
    let state: Vec<String> = node_state(run).lines().map(str::to_owned).collect();
    let crashed_node = run.nodes.iter().find(|node| node.exit.is_some());

    html! {
        (log_block(state_title(run), &state))
        @if let Some(node) = crashed_node {
            (stderr_block(&node.id, &node.stderr_tail))
        } @else if let Some(excerpt) = &run.evidence.stderr {
            (stderr_block(&excerpt.node, &excerpt.lines))
        }
        @if let Some(anomaly) = run.primary_anomaly() {
            @if let Some(reduction) = &original.reduction { p.prose { (reduction.describe()) } }
            @if run.evidence.sequence.is_empty() {
                (anomaly_evidence(anomaly, run, trace))
                @if let Some(earlier) = find_earlier_anomaly(run, anomaly) {
                    p.prose { b { "Earlier in this run: " } (render_code_spans(&earlier.summary)) }
                    (anomaly_evidence(earlier, run, trace))
                }
            } @else {
                (explanation_list(anomaly))
                (render_whole_run(&run.evidence.sequence))
            }
            details {
                summary { "Typical causes of " (anomaly.kind) ", which may not be yours" }
                p.prose { (render_code_spans(anomaly.kind.meaning())) }
            }
        }
    }
}

/// Returns the first recorded anomaly of the same kind, if it precedes `primary`. A final read
/// states the damage best, but the first wrong response is closer to its cause.
fn find_earlier_anomaly<'a>(run: &'a VerdictDocument, primary: &Anomaly) -> Option<&'a Anomaly> {
    let last_op = |anomaly: &Anomaly| anomaly.ops.iter().max().copied();
    run.checks
        .iter()
        .flat_map(|check| &check.anomalies)
        .filter(|anomaly| anomaly.kind == primary.kind && !anomaly.ops.is_empty())
        .min_by_key(|anomaly| last_op(anomaly))
        .filter(|anomaly| last_op(anomaly) < last_op(primary))
}

/// Renders the last lines of a node's stderr, except those that only log a message.
fn stderr_block(node: &str, stderr: &[String]) -> Markup {
    let mut lines = stderr.to_vec();
    lines.retain(|line| !is_message_log(line));
    let tail: Vec<String> = last_lines(&lines, MAX_STDERR_LINES).collect();
    log_block(&format!("Stderr of {node}"), &tail)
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
                    code { (escape_and_truncate_message(line)) }
                } @else {
                    "no matching line"
                }
            }
            @if !mismatch.difference.is_empty() {
                dt { "Difference" }
                dd { mark { (render_code_spans(&escape_control(&mismatch.difference))) } }
            }
        }
    }
}

fn explanation_list(anomaly: &Anomaly) -> Markup {
    let steps = explanation_steps(&anomaly.steps);
    html! {
        @if !steps.is_empty() {
            ol { @for step in steps { li { (step) } } }
        }
    }
}

fn anomaly_evidence(anomaly: &Anomaly, run: &VerdictDocument, trace: Option<&Trace>) -> Markup {
    let mut rows = Vec::new();
    for row in evidence_rows(anomaly, &run.evidence) {
        let message = row.format_message();
        rows.push(vec![
            Cell::unbroken(row.format_time()),
            Cell::unbroken(&row.op),
            Cell::unbroken(&row.route),
            Cell::wide(html! { code { (escape_control(&message)) } }),
        ]);
    }

    let diagram = html! { @if let Some(trace) = trace { (render_excerpt(trace, anomaly)) } };
    html! {
        (explanation_list(anomaly))
        (diagram)
        @if !rows.is_empty() {
            details open[diagram.0.is_empty()] {
                summary { "Operations by number" }
                (table("Messages", &["time", "op", "from → to", "message"], Controls::None, &rows))
            }
        }
    }
}
