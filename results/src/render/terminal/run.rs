//! Renders the terminal report for a single run.

use checker::Verdict;
use checker::report::{Anomaly, AnomalyKind, CheckResult};

use super::anomaly::{render_evidence, render_first_anomaly};
use super::grid::{Cell, Grid};
use super::nodes::{render_relevant_stderr, render_stderr_tails};
use super::stats::{render_stats, stats_line};
use super::stuck::{SHORT, render_node_state};
use super::style::{Style, Tone};
use super::text::{footer_line, format_paragraph, join_sections};
use crate::document::{DeterminismLevel, SandboxInfo, SandboxLevel, VerdictDocument};
use crate::quote::shell_quote;

/// Renders the report for a single run.
///
/// A failing run shows the cause, the other failed checks and the replay command. A passing run
/// lists all checks and the statistics.
#[must_use]
pub fn run_report(run: &VerdictDocument, style: Style) -> String {
    let Some(primary) = VerdictDocument::primary_failure(&run.checks) else {
        let sandbox = sandbox_warning(&run.confinement, run.verdict, style);
        return join_sections(vec![
            render_headline(run, style),
            checks_table(run.checks.iter(), None, style),
            render_stats(&run.workload, &run.stats, style)
                + &render_time_mode(run, style)
                + &render_notes(run, style)
                + &sandbox,
            render_footer(run, style),
        ]);
    };
    // Each check of a cluster run earns points, so the passing ones are listed too.
    let (checks, mut stats) = if run.stats.links.is_some() {
        (
            run.checks.iter().collect(),
            render_stats(&run.workload, &run.stats, style),
        )
    } else {
        let mut others = run.failed_checks();
        others.retain(|check| check.name != primary.name);
        (others, stats_line(&run.workload, &run.stats, style))
    };
    if run.level != DeterminismLevel::Exact {
        stats += &render_time_mode(run, style);
    }
    join_sections(vec![
        render_headline(run, style),
        render_cause(run, style),
        checks_table(checks.into_iter(), Some(primary), style),
        stats + &render_footer(run, style),
    ])
}

/// Renders the verbose report for a run: all checks and statistics, the evidence for every failed
/// check, and the tail of the nodes' stderr.
#[must_use]
pub fn full_run_report(run: &VerdictDocument, style: Style) -> String {
    let mut parts = vec![render_headline(run, style)];
    let failed = run.failed_checks().into_iter();
    parts.extend(failed.map(|check| render_evidence(check, &run.evidence, style)));
    parts.extend([
        render_node_state(&run.evidence, usize::MAX, style),
        render_stderr_tails(run, style),
        checks_table(
            run.checks.iter(),
            VerdictDocument::primary_failure(&run.checks),
            style,
        ),
        render_stats(&run.workload, &run.stats, style)
            + &render_time_mode(run, style)
            + &render_notes(run, style)
            + &render_sandbox(&run.confinement, style),
        render_footer(run, style),
    ]);
    join_sections(parts)
}

/// Renders the first anomaly of the check that `VerdictDocument::primary_failure` selects, with its
/// messages and the relevant stderr. Returns an empty string if the run passed.
pub(super) fn render_cause(run: &VerdictDocument, style: Style) -> String {
    match VerdictDocument::primary_failure(&run.checks) {
        Some(check) => join_sections(vec![
            render_first_anomaly(check, &run.evidence, style),
            render_node_state(&run.evidence, SHORT, style),
            render_relevant_stderr(run, style),
            render_notes(run, style),
        ]),
        None => String::new(),
    }
}

/// Renders only the failed checks of a run, with their evidence and the nodes' stderr.
pub(in crate::render) fn failure_report(run: &VerdictDocument, style: Style) -> String {
    let failed = run.failed_checks();
    let mut parts = vec![checks_table(failed.iter().copied(), None, style)];
    parts.extend(
        failed
            .iter()
            .map(|check| render_evidence(check, &run.evidence, style)),
    );
    parts.extend([
        render_node_state(&run.evidence, SHORT, style),
        render_stderr_tails(run, style),
        render_notes(run, style),
    ]);
    join_sections(parts)
}

fn render_headline(run: &VerdictDocument, style: Style) -> String {
    let label = run.verdict.label();
    let text = format_paragraph(&format!("{label}: {}", run.summary), 0, style.columns());
    let painted = style.paint(Tone::from_verdict(run.verdict), label);
    let mut text = text.replacen(label, &painted, 1);
    if !run.is_complete() {
        let stopped = "The run was stopped early. This result covers only the events recorded up \
            to that point.";
        text += &format_paragraph(stopped, 0, style.columns());
    }
    if let Some(error) = &run.error {
        let error = format!("Harness error: {error}");
        text += &format_paragraph(&error, 0, style.columns());
    }
    text
}

/// Renders one row per check. The row of the `explained` check says "see above" instead of
/// repeating its summary.
fn checks_table<'a>(
    checks: impl Iterator<Item = &'a CheckResult>,
    explained: Option<&CheckResult>,
    style: Style,
) -> String {
    let mut grid = Grid::new(&["check", "result", "details"]);
    for check in checks {
        let is_explained = explained.is_some_and(|explained| explained.name == check.name);
        let details = if is_explained {
            "see above"
        } else {
            &check.summary
        };
        grid.push(vec![
            check.name.as_str().into(),
            Cell::new(Tone::from_verdict(check.verdict), check.verdict.label()),
            details.into(),
        ]);
    }
    grid.render(style, 0)
}

/// Describes whether the run used real or virtual time, and whether it was deterministic.
fn render_time_mode(run: &VerdictDocument, style: Style) -> String {
    let text = match (run.level, run.stats.virtual_s) {
        (DeterminismLevel::Exact, Some(_)) => {
            format!(
                "Virtual time, deterministic (took {:.1} s)",
                run.stats.wall_s
            )
        }
        (_, Some(_)) => format!(
            "Virtual time, not fully deterministic (took {:.1} s): {}",
            run.stats.wall_s,
            run.level_reasons.join("; ")
        ),
        (_, None) if run.level_reasons.is_empty() => "Real time".to_owned(),
        (_, None) => format!("Real time: {}", run.level_reasons.join("; ")),
    };
    format_paragraph(&text, 0, style.columns())
}

/// Lists the differences from real Linux that the programs met. One of them may explain a failure.
fn render_notes(run: &VerdictDocument, style: Style) -> String {
    const MAX_NOTES: usize = 5;
    let shown = run.warnings.iter().take(MAX_NOTES).cloned();
    let more =
        (run.warnings.len() > MAX_NOTES).then(|| "verdict.json has more warnings".to_owned());
    let render = |note| format_paragraph(&format!("Note: {note}"), 0, style.columns());
    shown.chain(more).map(render).collect()
}

/// Returns a warning if the run passed without a full sandbox, because the program could have
/// cheated. Returns an empty string otherwise.
pub(super) fn sandbox_warning(confinement: &SandboxInfo, verdict: Verdict, style: Style) -> String {
    match verdict == Verdict::Valid && confinement.sandbox != SandboxLevel::Full {
        true => render_sandbox(confinement, style),
        false => String::new(),
    }
}

/// Describes the sandbox. Returns an empty string if no resource was left accessible.
pub(super) fn render_sandbox(confinement: &SandboxInfo, style: Style) -> String {
    match confinement.sandbox_open.is_empty() {
        true => String::new(),
        false => format_paragraph(&format!("Sandbox: {confinement}"), 0, style.columns()),
    }
}

/// Renders the run directory and the follow-up commands. The lines are not wrapped, so that they
/// can be copied.
pub(super) fn render_footer(run: &VerdictDocument, style: Style) -> String {
    let primary = VerdictDocument::primary_failure(&run.checks);
    let first_anomaly = primary.and_then(|check| check.anomalies.first());
    let explain = first_anomaly.map_or(String::new(), |anomaly| {
        format!("splitbrain explain {}", anomaly.kind)
    });
    let rows = [
        ("Run:", &run.run_dir),
        ("Explain:", &explain),
        ("Replay:", &run.replay),
    ];
    let steps =
        next_steps(run, first_anomaly).map(|(label, value)| footer_line(label, &value, style));
    rows.map(|(label, value)| footer_line(label, value, style))
        .concat()
        + &String::from_iter(steps)
}

/// Returns the labels and the commands that can help with a failure.
fn next_steps(
    run: &VerdictDocument,
    anomaly: Option<&Anomaly>,
) -> impl Iterator<Item = (&'static str, String)> {
    use AnomalyKind::{BuildFailed, EndlessLoop, NoProgram, StartFailed};
    let (kind, stats) = (anomaly.map(|it| it.kind), &run.stats);
    let has_run = run.verdict == Verdict::Invalid
        && !run.run_dir.is_empty()
        && !matches!(kind, Some(NoProgram | BuildFailed | StartFailed));
    // A program that never works fails in every run, and each endless loop takes seconds.
    let can_search = (stats.ops.ok > 0 || stats.messages.per_op > 0.0 || stats.links.is_some())
        && kind != Some(EndlessLoop);
    let is_virtual = stats.virtual_s.is_some();
    let steps = [
        ("Log:", true),
        ("Debug:", is_virtual),
        (
            "Shrink:",
            can_search
                && (stats.links.is_none() || is_virtual)
                && !run.run_dir.ends_with("-shrunk"),
        ),
        ("Blame:", can_search && run.replayable),
    ];
    let op = anomaly
        .and_then(|it| it.ops.iter().max())
        .map(|it| format!(" --op {}", it + 1));
    steps
        .into_iter()
        .filter(move |it| has_run && it.1)
        .map(move |(label, _)| {
            let (command, dir) = (
                label.trim_end_matches(':').to_lowercase(),
                shell_quote(&run.run_dir),
            );
            let flags = op
                .as_deref()
                .filter(|_| command == "log")
                .unwrap_or_default();
            (label, format!("splitbrain {command} {dir}{flags}"))
        })
}
