//! The terminal report for a recorded history.

use checker::Verdict;
use checker::formatting::pluralize;

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};
use super::text::{footer_line, format_paragraph};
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
    let wrapped = |text: &str| format_paragraph(text, 0, style.columns());
    let label = check.verdict.label();
    let (headline, headline_is_summary) = headline_text(check);
    let painted = style.paint(Tone::from_verdict(check.verdict), label);
    let mut text = wrapped(&format!("{label}: {headline}")).replacen(label, &painted, 1);
    let shown = shown_violations(check, MAX_OBJECTS);
    for violation in shown {
        // If the headline describes the only violation, its details follow without a blank line.
        text += if headline_is_summary { "\n" } else { "" };
        text += &render_violation(violation, headline_is_summary, style);
    }
    if let Some(omitted) = describe_omitted(check, shown.len()) {
        text += &wrapped(&format!("\n{omitted}"));
    }
    let commands = explain_commands(shown);
    text += if commands.is_empty() { "" } else { "\n" };
    for command in commands {
        text += &footer_line("Explain:", &command, style);
    }
    for object in check.undecided.iter().take(MAX_OBJECTS) {
        text += &format!("\n{}", wrapped(&describe_undecided(object)));
    }
    text += &format!(
        "\n{}",
        render_summary(check, headline_is_summary, verbose, style)
    );
    text + &wrapped(&render_stats(check, verbose))
}

/// Renders the summary, the consistency levels that hold, and the coverage.
fn render_summary(
    check: &CheckDocument,
    headline_is_summary: bool,
    verbose: bool,
    style: Style,
) -> String {
    let wrapped = |text: &str| format_paragraph(text, 0, style.columns());
    let mut sentences = Vec::new();
    if !headline_is_summary {
        sentences.push(check.summary.clone());
    }
    // A history that satisfies the strongest level needs no words on the others.
    if check.levels.iter().any(|row| row.verdict != Verdict::Valid)
        || verbose && !check.levels.is_empty()
    {
        sentences.push(describe_levels(check));
        let more = "Use `-v` to see all levels.".to_owned();
        sentences.extend((!verbose && !check.strongest.is_empty()).then_some(more));
    }
    if let (Some(error), Verdict::Invalid) = (&check.broken_off, check.verdict) {
        let error = escape_and_truncate_message(error);
        sentences.push(format!("Only part of the file was checked: {error}"));
    }
    if check.verdict == Verdict::Valid {
        sentences.push(describe_coverage(check));
    }
    sentences.extend(check.notes.iter().cloned());
    let mut text = if sentences.is_empty() {
        String::new()
    } else {
        wrapped(&sentences.join(" "))
    };
    if verbose && !check.levels.is_empty() {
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
    let text = grid.render(style, 2);
    let stale = check.staleness.as_ref().map(describe_staleness);
    text + &stale.map_or_else(String::new, |stale| {
        format_paragraph(&stale, 0, style.columns())
    })
}

fn render_violation(violation: &AnomalyView, show_summary: bool, style: Style) -> String {
    let mut text = String::new();
    if show_summary {
        text += &format_paragraph(
            &escape_and_truncate_message(&violation.summary),
            0,
            style.columns(),
        );
    }
    for step in explanation_steps(&violation.steps) {
        text += &format_paragraph(&step, 2, style.columns());
    }
    text += &render_operations(violation, style);
    // Without invocations, or with all events on one line, the lines say nothing about time.
    if violation.ops.iter().any(|op| op.end_line == Some(op.line)) {
        return text;
    }
    let picture = render_ascii(&violation.ops, style.columns().saturating_sub(2));
    text += "\n";
    text.extend(
        picture
            .lines
            .lines()
            .map(|line| format!("  {line}").trim_end().to_owned() + "\n"),
    );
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
    let methods = check.methods.iter();
    let methods = methods.map(|(method, objects)| format!("{objects} by {method}"));
    let methods = methods.collect::<Vec<_>>().join(", ");
    let methods = (verbose && !methods.is_empty()).then(|| format!(" ({methods})"));
    format!(
        "{} on {}{}, read in {:.2} s, checked in {:.3} s",
        pluralize(check.operations, "operation"),
        pluralize(check.objects, "object"),
        methods.unwrap_or_default(),
        check.read_s,
        check.check_s
    )
}
