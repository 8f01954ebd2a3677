//! The HTML report for a recorded history.

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::cycle::{is_cycle, render_cycle};
use super::layout::{badge, headline, render_code_spans, split_first_sentence};
use super::page::HtmlPage;
use super::performance::render_performance;
use super::table::{Cell, Controls, table};
use super::viewer::render_viewer;
use crate::document::CheckDocument;
use crate::document::check::AnomalyView;
use crate::quote::escape_and_truncate_middle;
use crate::render::messages::{
    LEVEL_COLUMNS, describe_coverage, describe_levels, describe_omitted, describe_operation,
    describe_staleness, describe_undecided, escape_and_truncate_message, explain_commands,
    explanation_steps, headline_text, key_suffix, level_rows, select_ops, shown_violations,
};
use crate::trace::Trace;

/// The maximum number of violations to show, and likewise of undecided objects.
const MAX_OBJECTS: usize = 3;
/// The size in bytes of the rendered explanation above which only one violation is shown.
const MAX_EXPLANATION_BYTES: usize = 150_000;
/// Maximum number of operations listed per violation.
const MAX_OPS: usize = 24;
/// Maximum length of the file name in the title, in characters.
const MAX_TITLE_CHARS: usize = 160;
/// Maximum length of the sentences that follow the headline.
const MAX_INTRO_CHARS: usize = 400;

/// Renders the HTML report for a history, with a step-by-step explanation of the violations and, if
/// `trace` is given, the interactive viewer and the plots. Apart from those, the page is at most
/// 200 kB regardless of the size of the history or its values.
#[must_use]
pub fn history_page(check: &CheckDocument, trace: Option<&Trace>) -> HtmlPage {
    // Limit the size after escaping, which can expand a string sixfold (`"` becomes `&quot;`).
    let mut explanation = render_explanation(check, MAX_OBJECTS);
    if explanation.0.len() > MAX_EXPLANATION_BYTES {
        explanation = render_explanation(check, 1);
    }

    let about = [
        check.file.clone(),
        format!("model: {}", check.model),
        pluralize(check.operations, "operation"),
        pluralize(check.objects, "object"),
    ];
    let text = headline_text(check).text;
    let (_, later_sentences) = split_first_sentence(&text);
    let intro = escape_and_truncate_middle(later_sentences, MAX_INTRO_CHARS);

    let body = html! {
        div.screen[trace.is_some()].short {
            header.compact { (headline(&about, check.verdict, &text)) }
            @if let Some(trace) = trace { (render_viewer(trace)) }
        }
        div.text {
            @if !intro.is_empty() { p { (render_code_spans(&intro)) } }
            (explanation)
            @if let Some(trace) = trace { (render_performance(trace)) }
        }
    };
    let file = escape_and_truncate_middle(&check.file, MAX_TITLE_CHARS);
    HtmlPage::new(format!("{}: {file}", check.verdict.label()), body)
}

/// Renders at most `limit` violations, followed by the undecided objects and the consistency
/// levels.
fn render_explanation(check: &CheckDocument, limit: usize) -> Markup {
    let shown = shown_violations(check, limit);
    let headline_is_summary = headline_text(check).is_summary;
    html! {
        @if !headline_is_summary { p { (check.summary) } }
        @if check.verdict == Verdict::Invalid {
            @if let Some(error) = &check.broken_off {
                p {
                    "Only part of the file was checked: "
                    (render_code_spans(&escape_and_truncate_message(error)))
                }
            }
        }
        @for violation in shown { (render_violation(violation, headline_is_summary)) }
        @if let Some(omitted) = describe_omitted(check, shown.len()) { p.soft { (omitted) } }
        @for command in explain_commands(shown) {
            p { "For common causes, run " code { (command) } "." }
        }
        @for object in check.undecided.iter().take(MAX_OBJECTS) {
            p { (render_code_spans(&describe_undecided(object))) }
        }
        @if !check.levels.is_empty() { (render_levels(check)) }
        @for note in &check.notes { p.soft { (note) } }
        @if check.verdict == Verdict::Valid { p.soft { (describe_coverage(check)) } }
    }
}

fn omission_note(count: usize, noun: &str) -> Markup {
    let rest = pluralize(count, noun);
    html! { p.soft { "Use " code { "--format json" } " to see " (rest) "." } }
}

fn render_levels(check: &CheckDocument) -> Markup {
    let mut rows = Vec::new();
    for (result, details) in level_rows(check) {
        rows.push(vec![
            Cell::new(&result.level),
            Cell::new(badge(result.verdict)),
            Cell::wide(details),
        ]);
    }

    html! {
        section {
            h2 { "Consistency levels" }
            p { (describe_levels(check)) }
            details {
                summary { "Show all consistency levels" }
                (table("Consistency levels", &LEVEL_COLUMNS, Controls::None, &rows))
                @if let Some(stale) = &check.staleness { p { (describe_staleness(stale)) } }
            }
        }
    }
}

fn render_violation(violation: &AnomalyView, show_summary: bool) -> Markup {
    let steps: Vec<_> = violation
        .steps
        .iter()
        .map(String::as_str)
        .zip(violation.edges.iter().copied())
        .collect();
    let describe = |line| {
        let op = violation.ops.iter().find(|op| u64::from(op.line) == line);
        html! { b { "op " (line) } " " (op.map(describe_operation).unwrap_or_default()) }
    };
    html! {
        section {
            h2 { (violation.kind) (key_suffix(violation.key.as_ref())) }
            @if show_summary { p { (escape_and_truncate_message(&violation.summary)) } }
            @if is_cycle(violation.edges.iter().flatten().copied()) {
                (render_cycle(&steps, &describe))
            } @else {
                ol { @for step in explanation_steps(&violation.steps) { li { (step) } } }
            }
            (operations_table(violation))
        }
    }
}

fn operations_table(violation: &AnomalyView) -> Markup {
    let hidden = violation.ops.len().saturating_sub(MAX_OPS);
    let mut rows = Vec::new();
    for op in select_ops(&violation.ops, MAX_OPS) {
        let text = describe_operation(op);
        rows.push(vec![
            Cell::number(format!("op {}", op.line), op.line),
            Cell::new(&op.process),
            Cell::wide(html! { @if op.is_told { b { (text) } } @else { (text) } }),
        ]);
    }

    html! {
        @if hidden > 0 { (omission_note(hidden, "other operation")) }
        (table("Operations", &["op", "process", "operation"], Controls::None, &rows))
    }
}
