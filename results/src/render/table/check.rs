//! The report on a recorded history.

use checker::Verdict;

use super::super::sentences::{
    LEVEL_COLUMNS, clipped, coverage, explain_commands, finding, level_rows, located, operation,
    staleness, steps, strongest, undecided,
};
use super::super::style::{Style, Tone};
use super::super::text::{counted, footer_line, paragraph};
use super::super::timeline::picture;
use super::grid::{Cell, Grid};
use crate::document::CheckDocument;
use crate::document::check::Violation;

/// Maximum number of violations shown, one per object, and of undecided objects.
const MAX_SHOWN: usize = 5;

/// Maximum number of operations listed per violation.
const MAX_OPS: usize = 20;

/// The report on a history: violations first, then the consistency levels that hold, then coverage.
/// `in_detail` adds all levels, and the methods by which objects were decided.
#[must_use]
pub fn history_report(check: &CheckDocument, style: Style, in_detail: bool) -> String {
    let wrapped = |text: &str| paragraph(text, 0, style.columns());
    let word = check.verdict.label();
    let (finding, is_summed_up) = finding(check);
    let painted = style.paint(Tone::of(check.verdict), word);
    let mut text = wrapped(&format!("{word}: {finding}")).replacen(word, &painted, 1);
    for violation in check.violations.iter().take(MAX_SHOWN) {
        // A single violation continues below its own summary.
        text += if is_summed_up { "\n" } else { "" };
        text += &violation_of(violation, is_summed_up, style);
    }
    if check.violations.len() > MAX_SHOWN {
        let more = counted(
            (check.violations.len() - MAX_SHOWN) as u64,
            "more violation",
        );
        text += &wrapped(&format!("\nUse --format json to see {more}."));
    }
    let commands = explain_commands(&check.violations[..check.violations.len().min(MAX_SHOWN)]);
    text += if commands.is_empty() { "" } else { "\n" };
    for command in commands {
        text += &footer_line("Explain:", &command, style);
    }
    for object in check.undecided.iter().take(MAX_SHOWN) {
        text += &format!("\n{}", wrapped(&undecided(object)));
    }
    text += &format!("\n{}", meaning_of(check, is_summed_up, in_detail, style));
    text + &wrapped(&figures_of(check, in_detail))
}

/// The summary, the consistency levels that hold, and the coverage.
fn meaning_of(check: &CheckDocument, is_summed_up: bool, in_detail: bool, style: Style) -> String {
    let wrapped = |text: &str| paragraph(text, 0, style.columns());
    let mut sentences = Vec::new();
    if !is_summed_up {
        sentences.push(check.summary.clone());
    }
    if !check.levels.is_empty() {
        sentences.push(strongest(check));
        let more = "Use `-v` to see all consistency levels.".to_owned();
        sentences.extend((!in_detail && !check.strongest.is_empty()).then_some(more));
    }
    if let (Some(error), Verdict::Invalid) = (&check.broken_off, check.verdict) {
        let error = clipped(error);
        sentences.push(format!("Only part of the file was checked: {error}"));
    }
    if check.verdict == Verdict::Valid {
        sentences.push(coverage(check));
    }
    let mut text = if sentences.is_empty() {
        String::new()
    } else {
        wrapped(&sentences.join(" "))
    };
    if in_detail && !check.levels.is_empty() {
        text += &levels_of(check, style);
    }
    text
}

/// The table of consistency levels, and the staleness of reads.
fn levels_of(check: &CheckDocument, style: Style) -> String {
    let mut grid = Grid::new(&LEVEL_COLUMNS);
    for (row, why) in level_rows(check) {
        grid.push(vec![
            Cell::new(Tone::Plain, row.level.as_str()),
            Cell::new(Tone::of(row.verdict), row.verdict.label()),
            Cell::new(Tone::Plain, why),
        ]);
    }
    let text = grid.render(style, 2);
    let stale = check.staleness.as_ref().map(staleness);
    text + &stale.map_or_else(String::new, |stale| paragraph(&stale, 0, style.columns()))
}

fn violation_of(violation: &Violation, has_summary: bool, style: Style) -> String {
    let mut text = String::new();
    if has_summary {
        text += &paragraph(&located(violation), 0, style.columns());
    }
    for step in steps(violation) {
        text += &paragraph(&step, 2, style.columns());
    }
    text += &operations_of(violation, style);
    let picture = picture(&violation.ops, style.columns().saturating_sub(2));
    text += "\n";
    text.extend(
        picture
            .lines
            .lines()
            .map(|line| format!("  {line}").trim_end().to_owned() + "\n"),
    );
    if !picture.signs.is_empty() {
        text += &paragraph(&picture.signs, 2, style.columns());
    }
    text
}

fn operations_of(violation: &Violation, style: Style) -> String {
    let mut text = String::new();
    let mut grid = Grid::new(&["op", "process", "operation"]);
    let hidden = violation.ops.len().saturating_sub(MAX_OPS);
    if hidden > 0 {
        let earlier = counted(hidden as u64, "earlier operation");
        let more = format!("Use --format json to see {earlier}.");
        text += &paragraph(&more, 2, style.columns());
    }
    for op in &violation.ops[hidden..] {
        let tone = if op.is_told { Tone::Plain } else { Tone::Faint };
        grid.push(vec![
            Cell::new(tone, op.line.to_string()),
            Cell::new(tone, op.process.as_str()),
            Cell::new(tone, operation(op)),
        ]);
    }
    text + &grid.render(style, 2)
}

fn figures_of(check: &CheckDocument, in_detail: bool) -> String {
    let methods = check.methods.iter();
    let methods = methods.map(|(method, objects)| format!("{objects} by {method}"));
    let methods = methods.collect::<Vec<_>>().join(", ");
    let methods = (in_detail && !methods.is_empty()).then(|| format!(" ({methods})"));
    format!(
        "{} on {}{}, read in {:.2} s, checked in {:.3} s",
        counted(check.operations, "operation"),
        counted(check.objects, "object"),
        methods.unwrap_or_default(),
        check.read_s,
        check.check_s
    )
}
