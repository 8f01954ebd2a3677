//! Renders the terminal report for a single run.

use checker::Verdict;
use checker::report::{AnomalyKind, CheckResult};

use super::blocks::render_account;
use super::grid::{Cell, Grid};
use super::stats::{render_stable_latency, render_stats, stats_line};
use super::style::{Style, Tone};
use super::text::{footer_line, format_paragraph, join_sections, verdict_paragraph};
use crate::document::{
    DeterminismLevel, SandboxInfo, SandboxLevel, UncaughtError, VerdictDocument,
};
use crate::quote::shell_quote;
use crate::render::blocks::account::output::stack_trace;
use crate::render::blocks::account::{Account, Detail, notes};

/// Renders the report for a single run.
///
/// A failing run shows the cause, the other failed checks and the replay command. A passing run
/// lists all checks and the statistics.
#[must_use]
pub fn run_report(run: &VerdictDocument, style: Style) -> String {
    match VerdictDocument::primary_failure(&run.reported().checks) {
        Some(primary) => failing_run_report(run, primary, style),
        None => passing_run_report(run, style),
    }
}

/// Renders a run in which every check passed.
fn passing_run_report(run: &VerdictDocument, style: Style) -> String {
    let details = render_stats(&run.workload, &run.stats, style)
        + &render_stable_latency(&run.checks, style)
        + &render_time_mode(run, style)
        + &render_notes(run, style)
        + &sandbox_warning(&run.confinement, run.verdict, style);

    join_sections(vec![
        render_headline(run, style),
        checks_table(run, run.checks.iter(), None, style),
        details,
        render_footer(run, style),
    ])
}

/// Renders the smallest run that fails like `original`. `primary` has its worst finding.
fn failing_run_report(original: &VerdictDocument, primary: &CheckResult, style: Style) -> String {
    let run = original.reported();
    let is_cluster = run.stats.links.is_some();

    // Each check of a cluster run earns points, so the passing ones are listed too.
    let checks = if is_cluster {
        run.checks.iter().collect()
    } else {
        let mut others = run.failed_checks();
        others.retain(|check| check.name != primary.name);
        // A shrunk run is not meant to test anything else.
        if original.reduction.is_some() {
            others.retain(|check| check.verdict() == Verdict::Invalid);
        }
        others
    };

    let mut stats = if is_cluster {
        render_stats(&run.workload, &run.stats, style)
    } else {
        stats_line(&run.workload, &run.stats, style)
    };
    if run.determinism != DeterminismLevel::Exact {
        stats += &render_time_mode(run, style);
    }

    join_sections(vec![
        render_headline(run, style),
        render_account(&Account::of_smallest(original).blocks(Detail::Short), style),
        checks_table(run, checks.into_iter(), Some(primary), style),
        stats + &render_footer(run, style),
    ])
}

/// Renders the verbose report for a run: all checks and statistics, the evidence for every failed
/// check, and the tail of the nodes' stderr.
#[must_use]
pub fn full_run_report(run: &VerdictDocument, style: Style) -> String {
    let primary = VerdictDocument::primary_failure(&run.checks);
    let mut details = render_stats(&run.workload, &run.stats, style)
        + &render_stable_latency(&run.checks, style)
        + &render_time_mode(run, style);
    if primary.is_none() {
        details += &render_notes(run, style);
    }

    join_sections(vec![
        render_headline(run, style),
        render_account(&Account::of_run(run).blocks(Detail::Full), style),
        checks_table(run, run.checks.iter(), primary, style),
        details + &render_sandbox(&run.confinement, style),
        render_full_footer(run, style),
    ])
}

/// Renders only the failed checks of a run, with its full account.
pub(in crate::render) fn failure_report(run: &VerdictDocument, style: Style) -> String {
    join_sections(vec![
        checks_table(run, run.failed_checks().into_iter(), None, style),
        render_account(&Account::of_run(run).blocks(Detail::Full), style),
    ])
}

/// Renders an uncaught error that has caused no failure.
pub(super) fn render_uncaught_warning(error: &UncaughtError, style: Style) -> String {
    format_paragraph(&format!("Warning: {error}"), 0, style.columns())
        + &render_account(stack_trace(error).as_slice(), style)
}

fn render_headline(run: &VerdictDocument, style: Style) -> String {
    let mut text = verdict_paragraph(run.verdict, &run.headline(), style);
    if !run.is_complete() {
        let stopped = "The run was stopped early. This result covers only the events recorded up \
            to that point.";
        text += &format_paragraph(stopped, 0, style.columns());
    }
    if let Some(error) = &run.circumstances.error {
        let error = format!("Harness error: {error}");
        text += &format_paragraph(&error, 0, style.columns());
    }

    let uncaught = match run.evidence.uncaught.as_ref() {
        Some(error) if run.verdict == Verdict::Valid => render_uncaught_warning(error, style),
        error => render_account(error.and_then(stack_trace).as_slice(), style),
    };
    join_sections(vec![text, uncaught])
}

/// Renders one row per check. The row of the `explained` check says "see above" instead of
/// repeating its summary, and that of a consequence names its cause.
fn checks_table<'a>(
    run: &VerdictDocument,
    checks: impl Iterator<Item = &'a CheckResult>,
    explained: Option<&CheckResult>,
    style: Style,
) -> String {
    let mut grid = Grid::new(&["check", "result", "details"]);
    for check in checks {
        let is_explained = explained.is_some_and(|explained| explained.name == check.name);
        let details = if is_explained {
            "see above".to_owned()
        } else if let Some(cause) = run.cause_of(check) {
            format!("follows from the failure of `{}`", cause.name)
        } else {
            check.details()
        };
        grid.push(vec![
            check.name.as_str().into(),
            Cell::new(Tone::from_verdict(check.verdict()), check.verdict().label()),
            details.into(),
        ]);
    }
    grid.render(style, 0)
}

/// Describes whether the run used real or virtual time, and whether it was deterministic.
fn render_time_mode(run: &VerdictDocument, style: Style) -> String {
    let is_virtual = run.stats.virtual_s.is_some();
    let wall_s = run.stats.wall_s;
    let reasons = run.determinism_reasons.join("; ");

    let text = if is_virtual && run.determinism == DeterminismLevel::Exact {
        format!("Virtual time, deterministic (took {wall_s:.1} s)")
    } else if is_virtual {
        format!("Virtual time, not fully deterministic (took {wall_s:.1} s): {reasons}")
    } else if run.determinism_reasons.is_empty() {
        "Real time".to_owned()
    } else {
        format!("Real time: {reasons}")
    };
    format_paragraph(&text, 0, style.columns())
}

fn render_notes(run: &VerdictDocument, style: Style) -> String {
    render_account(notes(run).as_slice(), style)
}

/// Returns a warning if the run passed without a full sandbox, because the program could have
/// cheated. Returns an empty string otherwise.
pub(super) fn sandbox_warning(confinement: &SandboxInfo, verdict: Verdict, style: Style) -> String {
    if verdict == Verdict::Valid && confinement.sandbox != SandboxLevel::Full {
        render_sandbox(confinement, style)
    } else {
        String::new()
    }
}

/// Describes the sandbox. Returns an empty string if no resource was left accessible.
pub(super) fn render_sandbox(confinement: &SandboxInfo, style: Style) -> String {
    if confinement.sandbox_open.is_empty() {
        return String::new();
    }
    format_paragraph(&format!("Sandbox: {confinement}"), 0, style.columns())
}

/// Renders at most two next steps. The lines are not wrapped, so that they can be copied.
pub(super) fn render_footer(run: &VerdictDocument, style: Style) -> String {
    let first_line = match log_command(run) {
        Some(command) => footer_line("Log:", &command, style),
        None => footer_line("Run:", &run.run_dir, style),
    };
    first_line + &footer_line("Replay:", &run.replay, style)
}

/// Renders every command that can help with a failure.
pub(super) fn render_full_footer(run: &VerdictDocument, style: Style) -> String {
    let kind = run.primary_anomaly().map(|anomaly| anomaly.kind);
    let mut text = render_footer(run, style);
    if let Some(kind) = kind {
        text += &footer_line("Explain:", &format!("splitbrain explain {kind}"), style);
    }
    if log_command(run).is_none() {
        return text;
    }

    let stats = &run.stats;
    let is_virtual = stats.virtual_s.is_some();
    let is_cluster = stats.links.is_some();
    // A program that never works fails in every run, and each endless loop takes seconds.
    let has_worked = stats.ops.ok > 0 || stats.messages.per_op > 0.0 || is_cluster;
    let can_search = has_worked && kind != Some(AnomalyKind::EndlessLoop);
    let can_shrink = can_search && (!is_cluster || is_virtual) && !run.run_dir.ends_with("-shrunk");

    let dir = shell_quote(&run.run_dir);
    if is_virtual {
        text += &footer_line("Debug:", &format!("splitbrain debug {dir}"), style);
    }
    if can_shrink {
        text += &footer_line("Shrink:", &format!("splitbrain shrink {dir}"), style);
    }
    text
}

/// Returns the command that shows what led to a violation, unless the program never started.
fn log_command(run: &VerdictDocument) -> Option<String> {
    use AnomalyKind::{BuildFailed, NoProgram, StartFailed};

    let anomaly = run.primary_anomaly();
    let kind = anomaly.map(|anomaly| anomaly.kind);
    let never_started = matches!(kind, Some(NoProgram | BuildFailed | StartFailed));
    if run.verdict != Verdict::Invalid || run.run_dir.is_empty() || never_started {
        return None;
    }

    let mut command = format!("splitbrain log {}", shell_quote(&run.run_dir));
    if let Some(last_op) = anomaly.and_then(|anomaly| anomaly.ops.iter().max()) {
        command += &format!(" --op {}", last_op + 1);
    }
    Some(command)
}
