//! The report of one run.

use checker::Verdict;
use checker::run::CheckResult;

use super::super::style::{Style, Tone};
use super::super::text::{footer_line, paragraph};
use super::anomaly::{evidence_of, proof_of};
use super::grid::{Cell, Grid};
use super::nodes::{relevant_stderr, stderr_of};
use super::stats::{stats_line, stats_of};
use crate::document::{Confinement, Level, SandboxLevel, VerdictDocument};

/// The report of one run. A failure shows its cause, the other failed checks, and the command for
/// a replay. A pass lists the checks and the statistics.
#[must_use]
pub fn run_report(run: &VerdictDocument, style: Style) -> String {
    let Some(explained) = VerdictDocument::at_fault(&run.checks) else {
        let sandbox = sandbox_warning(&run.confinement, run.verdict, style);
        return join(vec![
            headline_of(run, style),
            checks_table(run.checks.iter(), None, style),
            stats_of(&run.workload, &run.stats, style) + &time_of(run, style) + &sandbox,
            footer_of(run, style),
        ]);
    };
    // The checks of a cluster earn points, so the passing ones matter too.
    let (checks, mut stats) = if run.stats.links.is_some() {
        (
            run.checks.iter().collect(),
            stats_of(&run.workload, &run.stats, style),
        )
    } else {
        let mut others = run.failed_checks();
        others.retain(|check| check.name != explained.name);
        (others, stats_line(&run.workload, &run.stats, style))
    };
    if run.level != Level::Exact {
        stats += &time_of(run, style);
    }
    join(vec![
        headline_of(run, style),
        cause_of(run, style),
        checks_table(checks.into_iter(), Some(explained), style),
        stats + &footer_of(run, style),
    ])
}

/// The report of one run with all checks and statistics, more evidence, and the end of stderr.
#[must_use]
pub fn full_run_report(run: &VerdictDocument, style: Style) -> String {
    let mut parts = vec![headline_of(run, style)];
    let failed = run.failed_checks().into_iter();
    parts.extend(failed.map(|check| evidence_of(check, &run.evidence, style)));
    parts.extend([
        stderr_of(run, style),
        checks_table(
            run.checks.iter(),
            VerdictDocument::at_fault(&run.checks),
            style,
        ),
        stats_of(&run.workload, &run.stats, style)
            + &time_of(run, style)
            + &sandbox_of(&run.confinement, style),
        footer_of(run, style),
    ]);
    join(parts)
}

/// The evidence for the summary of a run that is not valid: messages and stderr.
pub(super) fn cause_of(run: &VerdictDocument, style: Style) -> String {
    match VerdictDocument::at_fault(&run.checks) {
        Some(check) => join(vec![
            proof_of(check, &run.evidence, style),
            relevant_stderr(run, style),
        ]),
        None => String::new(),
    }
}

/// Only what failed in a run: the checks, their evidence, stderr.
pub(in super::super) fn failure_report(run: &VerdictDocument, style: Style) -> String {
    let failed = run.failed_checks();
    let mut parts = vec![checks_table(failed.iter().copied(), None, style)];
    parts.extend(
        failed
            .iter()
            .map(|check| evidence_of(check, &run.evidence, style)),
    );
    parts.push(stderr_of(run, style));
    join(parts)
}

/// Paragraphs with a blank line between them; empty ones are left out.
pub(super) fn join(parts: Vec<String>) -> String {
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    parts.join("\n")
}

fn headline_of(run: &VerdictDocument, style: Style) -> String {
    let word = run.verdict.label();
    let text = paragraph(&format!("{word}: {}", run.summary), 0, style.columns());
    let painted = style.paint(Tone::of(run.verdict), word);
    let mut text = text.replacen(word, &painted, 1);
    if !run.is_complete() {
        let stopped = "The run was stopped early. This result covers only the events recorded up \
            to that point.";
        text += &paragraph(stopped, 0, style.columns());
    }
    if let Some(error) = &run.error {
        let error = format!("Harness error: {error}");
        text += &paragraph(&error, 0, style.columns());
    }
    text
}

/// One row per check. The check that is already explained above the table gets only a reference.
fn checks_table<'a>(
    checks: impl Iterator<Item = &'a CheckResult>,
    explained: Option<&CheckResult>,
    style: Style,
) -> String {
    let mut grid = Grid::new(&["check", "result", "details"]);
    for check in checks {
        let is_same = explained.is_some_and(|explained| explained.name == check.name);
        let what = if is_same { "see above" } else { &check.summary };
        grid.push(vec![
            check.name.as_str().into(),
            Cell::new(Tone::of(check.verdict), check.verdict.label()),
            what.into(),
        ]);
    }
    grid.render(style, 0)
}

/// The clock of the run, and whether it is reproducible.
fn time_of(run: &VerdictDocument, style: Style) -> String {
    let text = match (run.level, run.stats.virtual_s) {
        (Level::Exact, Some(_)) => {
            format!(
                "Virtual time, deterministic (took {:.1} s)",
                run.stats.wall_s
            )
        }
        (_, Some(_)) => format!(
            "Virtual time, not fully deterministic (took {:.1} s): {}",
            run.stats.wall_s,
            run.level_why.join("; ")
        ),
        (_, None) if run.level_why.is_empty() => "Real time".to_owned(),
        (_, None) => format!("Real time: {}", run.level_why.join("; ")),
    };
    paragraph(&text, 0, style.columns())
}

/// The sandbox, if it qualifies the verdict: without a full sandbox a program can cheat to pass.
pub(super) fn sandbox_warning(confinement: &Confinement, verdict: Verdict, style: Style) -> String {
    match verdict == Verdict::Valid && confinement.sandbox != SandboxLevel::Full {
        true => sandbox_of(confinement, style),
        false => String::new(),
    }
}

/// The sandbox; nothing for the documents of earlier versions.
pub(super) fn sandbox_of(confinement: &Confinement, style: Style) -> String {
    match confinement.sandbox_open.is_empty() {
        true => String::new(),
        false => paragraph(&format!("Sandbox: {confinement}"), 0, style.columns()),
    }
}

/// The run directory and the commands for it, which are not wrapped, so that they can be copied.
pub(super) fn footer_of(run: &VerdictDocument, style: Style) -> String {
    let at_fault = VerdictDocument::at_fault(&run.checks);
    let kind = at_fault.and_then(|check| check.anomalies.first());
    let explain = kind.map_or(String::new(), |anomaly| {
        format!("splitbrain explain {}", anomaly.kind)
    });
    let rows = [
        ("Run:", &run.run_dir),
        ("Explain:", &explain),
        ("Replay:", &run.replay),
        ("Shrink:", &shrink_command(run).unwrap_or_default()),
    ];
    rows.map(|(label, value)| footer_line(label, value, style))
        .concat()
}

/// Returns the command that shrinks a failed run. Cluster runs cannot be shrunk, and the output of
/// `shrink` does not need to be.
fn shrink_command(run: &VerdictDocument) -> Option<String> {
    let dir = &run.run_dir;
    let is_shrinkable = run.verdict == Verdict::Invalid && run.stats.links.is_none();
    if !is_shrinkable || dir.is_empty() || dir.ends_with("-shrunk") {
        return None;
    }
    let is_plain = |c: char| c.is_alphanumeric() || "-_./=:,+@%".contains(c);
    Some(match dir.chars().all(is_plain) {
        true => format!("splitbrain shrink {dir}"),
        false => format!("splitbrain shrink '{}'", dir.replace('\'', r"'\''")),
    })
}
