//! The HTML report on a recorded history.

use checker::Verdict;
use maud::{Markup, html};

use super::frame::{badge, coded, headline, page};
use super::viewer::viewer;
use crate::document::CheckDocument;
use crate::document::check::Violation;
use crate::quote::shorten;
use crate::render::sentences::{
    LEVEL_COLUMNS, clipped, coverage, explain_commands, finding, level_rows, of_key, operation,
    staleness, steps, strongest, undecided,
};
use crate::render::text::counted;
use crate::render::timeline::svg;
use crate::trace::Trace;

/// Maximum number of violations shown, one per object, and of undecided objects.
const MAX_SHOWN: usize = 3;
/// Size of a page in bytes above which it shows only one violation.
const MAX_BYTES: usize = 150_000;
/// Maximum number of operations listed per violation.
const MAX_OPS: usize = 24;
/// Maximum length of the file name in the title, in characters.
const MAX_CHARS: usize = 160;

/// The page of a history: the viewer of its operations, and each violation in steps. The text has
/// at most 200 kB, however long the history or its values are.
#[must_use]
pub fn history_page(check: &CheckDocument, trace: Option<&Trace>) -> String {
    // An escaped quote takes six bytes, and a text may consist of nothing else.
    let whole = Some(explanation(check, MAX_SHOWN)).filter(|text| text.0.len() <= MAX_BYTES);
    let about = [
        check.file.clone(),
        format!("model: {}", check.model),
        counted(check.operations, "operation"),
        counted(check.objects, "object"),
    ];
    let body = html! {
        header.text { (headline(&about, check.verdict, &finding(check).0)) }
        @if let Some(trace) = trace { (viewer(trace)) }
        div.text { (whole.unwrap_or_else(|| explanation(check, 1))) }
    };
    page(
        &format!(
            "{}: {}",
            check.verdict.label(),
            shorten(&check.file, MAX_CHARS)
        ),
        &body,
    )
}

/// At most this number of violations, and the levels.
fn explanation(check: &CheckDocument, shown: usize) -> Markup {
    let more = check.violations.len().saturating_sub(shown);
    let shown = &check.violations[..check.violations.len() - more];
    let (_, is_summed_up) = finding(check);
    html! {
        @if !is_summed_up { p { (check.summary) } }
        @if let (Some(error), Verdict::Invalid) = (&check.broken_off, check.verdict) {
            p { "Only part of the file was checked: " (coded(&clipped(error))) }
        }
        @for violation in shown { (violation_of(violation, is_summed_up)) }
        @if more > 0 { (omitted(more, "more violation")) }
        @for command in explain_commands(shown) {
            p { "For common causes, run " code { (command) } "." }
        }
        @for object in check.undecided.iter().take(MAX_SHOWN) { p { (coded(&undecided(object))) } }
        @if !check.levels.is_empty() { (levels_of(check)) }
        @if check.verdict == Verdict::Valid { p.soft { (coverage(check)) } }
    }
}

fn omitted(count: usize, noun: &str) -> Markup {
    let rest = counted(count as u64, noun);
    html! { p.soft { "Use " code { "--format json" } " to see " (rest) "." } }
}

fn levels_of(check: &CheckDocument) -> Markup {
    html! {
        section {
            h2 { "Consistency levels" }
            p { (strongest(check)) }
            details {
                summary { "Show all consistency levels" }
                table {
                    tr { @for title in LEVEL_COLUMNS { th { (title) } } }
                    @for (row, why) in level_rows(check) {
                        tr { td { (row.level) } td { (badge(row.verdict)) } td { (why) } }
                    }
                }
                @if let Some(stale) = &check.staleness { p { (staleness(stale)) } }
            }
        }
    }
}

fn violation_of(violation: &Violation, has_summary: bool) -> Markup {
    html! {
        section {
            h2 { (violation.kind) (of_key(violation.key.as_ref())) }
            @if has_summary { p { (clipped(&violation.summary)) } }
            ol { @for step in steps(violation) { li { (step) } } }
            div.scroll { (svg(&violation.ops)) }
            div.scroll { (table(violation)) }
        }
    }
}

fn table(violation: &Violation) -> Markup {
    let hidden = violation.ops.len().saturating_sub(MAX_OPS);
    html! {
        @if hidden > 0 { (omitted(hidden, "earlier operation")) }
        table {
            tr { th { "op" } th { "process" } th { "operation" } }
            @for op in &violation.ops[hidden..] {
                tr class=(if op.is_told { "told" } else { "" }) {
                    td { (op.line) }
                    td { (op.process) }
                    td { (operation(op)) }
                }
            }
        }
    }
}
