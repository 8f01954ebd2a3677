//! Renders the terminal report for `check-suite`.

use checker::Verdict;

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};
use super::text::{footer_line, join_sections, wrap_to_terminal};
use crate::document::{SuiteCheckDocument, VariantOutcome, VariantResult};

/// Renders a row for each variant with the items that it fails, followed by the problems found in
/// the suite.
#[must_use]
pub fn suite_check_report(check: &SuiteCheckDocument, style: Style) -> String {
    let mut grid = Grid::new(&["variant", "result", "failed items or reason"]);
    for variant in &check.variants {
        let result = Cell::new(
            Tone::from_verdict(variant.outcome.verdict()),
            variant.outcome.label(),
        );
        let name = variant.name.as_str();
        grid.push(vec![name.into(), result, details(variant).into()]);
    }

    let findings = findings(check)
        .iter()
        .map(|line| wrap_to_terminal(line, style))
        .collect();
    let run_line = footer_line("Run:", &check.record, style);
    join_sections(vec![
        grid.render(style, 0),
        render_stability(check, style),
        findings,
        run_line,
    ])
}

/// Renders a row for each item and variant whose points depend on the seed.
fn render_stability(check: &SuiteCheckDocument, style: Style) -> String {
    let [first, .., last] = &check.seeds[..] else {
        return String::new();
    };

    let seeds = format!("seeds {first} to {last}");
    let is_stable = check
        .variants
        .iter()
        .all(|variant| variant.unstable.is_empty());
    if is_stable {
        return format!("Stable: no variant's points varied with {seeds}.\n");
    }

    let mut grid = Grid::new(&["unstable item", "variant", &format!("points with {seeds}")]);
    for item in &check.items {
        for variant in &check.variants {
            for unstable in &variant.unstable {
                if unstable.id != item.id {
                    continue;
                }
                let points: Vec<String> = unstable.points.iter().map(ToString::to_string).collect();
                grid.push(vec![
                    item.id.as_str().into(),
                    variant.name.as_str().into(),
                    points.join(" ").into(),
                ]);
            }
        }
    }

    let advice = "Warning: these points depend on luck. Script the decisive situation with \
                  [[item.fault]] and [[item.request]], or list the item's `seeds`.";
    join_sections(vec![grid.render(style, 0), wrap_to_terminal(advice, style)])
}

fn details(variant: &VariantResult) -> String {
    let items = variant.items.join(", ");
    match variant.outcome {
        VariantOutcome::Caught => items,
        VariantOutcome::Survived if !variant.unstable.is_empty() => {
            "No item catches it with every seed.".to_owned()
        }
        _ if items.is_empty() => variant.reason.clone(),
        _ => format!("{items}: {}", variant.reason),
    }
}

fn findings(check: &SuiteCheckDocument) -> Vec<String> {
    let mut lines = Vec::new();
    for item in &check.items {
        let id = &item.id;
        if item.right != Verdict::Valid {
            let note = &item.note;
            lines.push(format!("The correct program does not pass {id}: {note}"));
        } else if check.exhaustive && item.catches.is_empty() {
            let mut warning = format!("Warning: item {id} catches no broken variant.");
            if let Some(blind_spots) = &item.blind_spots {
                warning += &format!(" The item {blind_spots}.");
            }
            lines.push(warning);
        }
    }

    let problems = [
        (
            VariantOutcome::Survived,
            "Broken variants that earn full points",
            "For each variant, add an item that catches it or set `allowed = \"REASON\"` in \
             [variant.NAME].",
        ),
        (
            VariantOutcome::Failed,
            "Correct variants that lose points",
            "Make the failing items less strict, or set `forbidden = \"REASON\"` in \
             [variant.NAME].",
        ),
    ];
    for (outcome, label, advice) in problems {
        let names: Vec<&str> = check
            .variants
            .iter()
            .filter(|variant| variant.outcome == outcome)
            .map(|variant| variant.name.as_str())
            .collect();
        if !names.is_empty() {
            lines.push(format!("{label}: {}. {advice}", names.join(", ")));
        }
    }

    let is_applicable = |variant: &VariantResult| variant.outcome != VariantOutcome::NotApplicable;
    if !check.variants.iter().any(is_applicable) {
        lines.push("The suite was not checked, because no variant applies to it.".to_owned());
    }
    if check.verdict == Verdict::Valid {
        lines.push(
            "PASS: every variant has the expected result or a documented exception.".to_owned(),
        );
    }
    lines
}
