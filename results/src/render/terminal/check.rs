//! The terminal report for a recorded history.

use checker::Verdict;
use checker::formatting::pluralize;

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};
use super::text::{footer_line, format_paragraph, verdict_paragraph, wrap_to_terminal};
use super::timeline::render_ascii;
use crate::document::CheckDocument;
use crate::document::check::AnomalyView;
use crate::render::messages::{
    LEVEL_COLUMNS, describe_coverage, describe_levels, describe_omitted, describe_operation,
    describe_staleness, describe_undecided, escape_and_truncate_message, explain_commands,
    explanation_steps, headline_text, level_rows, select_ops, shown_violations,
};

/// The maximum number of violations to show, and likewise of undecided objects.
const MAX_OBJECTS: usize = 5;

/// Maximum number of operations listed per violation.
const MAX_OPS: usize = 20;

/// Renders the result of checking a history: the violations, the consistency levels that hold, and
/// the coverage. `verbose` adds a table of all levels and the checking methods that were used.
#[must_use]
pub fn history_report(check: &CheckDocument, style: Style, verbose: bool) -> String {
    let headline = headline_text(check);
    let mut text = verdict_paragraph(check.verdict, &headline.text, style);

    let violations = shown_violations(check, MAX_OBJECTS);
    for violation in violations {
        // If the headline describes the only violation, its details follow without a blank line.
        if headline.is_summary {
            text.push('\n');
            text += &wrap_to_terminal(&escape_and_truncate_message(&violation.summary), style);
        }
        text += &render_violation(violation, style);
    }
    if let Some(omitted) = describe_omitted(check, violations.len()) {
        text += &wrap_to_terminal(&format!("\n{omitted}"), style);
    }

    let commands = explain_commands(violations);
    if !commands.is_empty() {
        text.push('\n');
    }
    for command in commands {
        text += &footer_line("Explain:", &command, style);
    }

    for object in check.undecided.iter().take(MAX_OBJECTS) {
        text.push('\n');
        text += &wrap_to_terminal(&describe_undecided(object), style);
    }

    text.push('\n');
    text += &render_summary(check, headline.is_summary, verbose, style);
    text + &wrap_to_terminal(&render_stats(check, verbose), style)
}

/// Renders the summary, the consistency levels that hold, and the coverage.
fn render_summary(
    check: &CheckDocument,
    headline_is_summary: bool,
    verbose: bool,
    style: Style,
) -> String {
    let shows_level_table = verbose && !check.levels.is_empty();
    let all_levels_hold = check
        .levels
        .iter()
        .all(|level| level.verdict == Verdict::Valid);

    let mut sentences = Vec::new();
    if !headline_is_summary {
        sentences.push(check.summary.clone());
    }
    // A history that satisfies the strongest level needs no words on the others.
    if !all_levels_hold || shows_level_table {
        sentences.push(describe_levels(check));
        if !verbose && !check.strongest.is_empty() {
            sentences.push("Use `-v` to see all levels.".to_owned());
        }
    }
    if check.verdict == Verdict::Invalid
        && let Some(error) = &check.broken_off
    {
        let error = escape_and_truncate_message(error);
        sentences.push(format!("Only part of the file was checked: {error}"));
    }
    if check.verdict == Verdict::Valid {
        sentences.push(describe_coverage(check));
    }
    sentences.extend(check.notes.iter().cloned());

    let mut text = String::new();
    if !sentences.is_empty() {
        text += &wrap_to_terminal(&sentences.join(" "), style);
    }
    if shows_level_table {
        text += &render_levels(check, style);
    }
    text
}

/// Renders the table of consistency levels and the staleness statistics.
fn render_levels(check: &CheckDocument, style: Style) -> String {
    let mut grid = Grid::new(&LEVEL_COLUMNS);
    for (row, details) in level_rows(check) {
        grid.push(vec![
            Cell::new(Tone::Plain, row.level.as_str()),
            Cell::new(Tone::from_verdict(row.verdict), row.verdict.label()),
            Cell::new(Tone::Plain, details),
        ]);
    }

    let mut text = grid.render(style, 2);
    if let Some(staleness) = &check.staleness {
        text += &wrap_to_terminal(&describe_staleness(staleness), style);
    }
    text
}

fn render_violation(violation: &AnomalyView, style: Style) -> String {
    let mut text = String::new();
    for step in explanation_steps(&violation.steps) {
        text += &format_paragraph(&step, 2, style.columns());
    }
    text += &render_operations(violation, style);

    if violation.ops.iter().any(|op| op.positions.is_empty()) {
        return text;
    }

    let picture = render_ascii(&violation.ops, style.columns().saturating_sub(2));
    text += "\n";
    for line in picture.lines.lines() {
        text += format!("  {line}").trim_end();
        text.push('\n');
    }
    if !picture.legend.is_empty() {
        text += &format_paragraph(&picture.legend, 2, style.columns());
    }
    text
}

fn render_operations(violation: &AnomalyView, style: Style) -> String {
    let mut text = String::new();
    let mut grid = Grid::new(&["op", "process", "operation"]);
    let hidden = violation.ops.len().saturating_sub(MAX_OPS);
    if hidden > 0 {
        let earlier = pluralize(hidden, "more operation");
        let more = format!("Use --format json to see {earlier}.");
        text += &format_paragraph(&more, 2, style.columns());
    }

    for op in select_ops(&violation.ops, MAX_OPS) {
        let tone = if op.is_told { Tone::Plain } else { Tone::Faint };
        grid.push(vec![
            Cell::new(tone, op.line.to_string()),
            Cell::new(tone, op.process.as_str()),
            Cell::new(tone, describe_operation(op)),
        ]);
    }
    text + &grid.render(style, 2)
}

fn render_stats(check: &CheckDocument, verbose: bool) -> String {
    let operations = pluralize(check.operations, "operation");
    let mut objects = pluralize(check.objects, "object");
    if verbose && !check.methods.is_empty() {
        let methods: Vec<String> = check
            .methods
            .iter()
            .map(|(method, count)| format!("{count} by {method}"))
            .collect();
        objects += &format!(" ({})", methods.join(", "));
    }

    format!(
        "{operations} on {objects}, read in {:.2} s, checked in {:.3} s",
        check.read_s, check.check_s
    )
}
