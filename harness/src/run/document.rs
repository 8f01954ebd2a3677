//! Builds and writes the verdict document of a run.

use checker::Verdict;
use checker::report::CheckResult;
use results::document::{DeterminismLevel, Evidence, NodeReport, Stats};
use results::run_dir::EvidenceQuery;
use results::{RunDir, VerdictDocument};
use workloads::checks;

use super::clock::Reproducibility;
use super::command::{replay_command, test_command};
use super::recorder::RecordingSummary;
use crate::driver::real_time;
use crate::engine::EngineOutcome;
use crate::plan::Plan;
use crate::supervisor::{Program, StopReason};

/// The results of a finished run, from which its verdict document is built.
pub(super) struct FinishedRun {
    pub(super) nodes: Vec<real_time::NodeReport>,
    pub(super) outcome: EngineOutcome,
    pub(super) recording: RecordingSummary,
    pub(super) wall_s: f64,
    /// The reason why the run stopped early, if it did.
    pub(super) stop_reason: Option<StopReason>,
    pub(super) reproducibility: Reproducibility,
}

/// Builds the verdict document and writes it to the run directory. I/O errors are reported in the
/// document's `error` field.
pub(super) fn write_verdict(
    plan: &Plan,
    directory: &RunDir,
    program: &Program,
    run: FinishedRun,
) -> VerdictDocument {
    let EngineOutcome {
        report,
        violation_time_ns,
        exceeded_limit: limit,
    } = run.outcome;
    let limit = limit.map(StopReason::Limit);
    let cause = run.stop_reason.as_ref().or(limit.as_ref());
    let base = base_verdict(directory, report.checks, run.recording, cause);
    let is_complete = base.is_complete() && base.error.is_none();
    let replayable = run.reproducibility.level == DeterminismLevel::Exact && is_complete;
    let mut document = VerdictDocument {
        summary: base.summary.clone() + &early_stop_suffix(plan, violation_time_ns),
        workload: plan.options.workload.clone(),
        bin: plan.bin.clone(),
        seed: plan.seed.to_string(),
        time_mode: run.reproducibility.mode,
        level: run.reproducibility.level,
        level_why: run.reproducibility.level_reasons,
        remarks: run.reproducibility.warnings,
        confinement: crate::supervisor::sandbox_policy::current_sandbox_info(false),
        replayable,
        replay: if replayable {
            replay_command(directory.path())
        } else {
            test_command(program, plan.seed, &plan.options, directory.path())
        },
        options: serde_json::to_value(&plan.options).unwrap_or_default(),
        stats: build_stats(report.stats, run.wall_s, run.reproducibility.virtual_s),
        nodes: node_reports(plan, run.nodes),
        ..base
    };
    save_verdict(&mut document, directory);
    document
}

/// Builds a verdict document from check results. The fields that describe the workload, program and
/// options keep their defaults.
pub(crate) fn base_verdict(
    directory: &RunDir,
    checks: Vec<CheckResult>,
    recording: RecordingSummary,
    cause: Option<&StopReason>,
) -> VerdictDocument {
    let verdict = Verdict::merge(checks.iter().map(|check| check.verdict));
    let evidence = match recording.first_error {
        Some(error) => Err(error),
        None => directory.collect_evidence(&EvidenceQuery::from_checks(&checks)),
    };
    let (error, evidence) = match evidence {
        Ok(evidence) => (None, evidence),
        Err(trouble) => (Some(trouble.to_string()), Evidence::default()),
    };
    // A run that stopped early or was not fully recorded cannot be valid.
    let is_complete = cause.is_none() && error.is_none();
    VerdictDocument {
        schema: VerdictDocument::SCHEMA.to_owned(),
        verdict: match is_complete {
            // A failure of the host may have caused the violations.
            _ if matches!(cause, Some(StopReason::HostFailure(_))) => Verdict::Unknown,
            true => verdict,
            false => verdict.max(Verdict::Unknown),
        },
        summary: summary(&checks, verdict, cause, error.as_deref()),
        journal_hash: recording.journal_hash,
        evidence,
        interrupted: cause.is_some_and(StopReason::is_interrupt),
        limit: cause
            .filter(|c| !c.is_interrupt())
            .map(StopReason::to_string),
        machine_failed: error.is_some() || cause.is_some_and(StopReason::depends_on_machine),
        error,
        run_dir: directory.path().to_string_lossy().into_owned(),
        checks,
        ..VerdictDocument::default()
    }
}

/// Writes the verdict to the run directory. On failure, stores the error in `document` so that the
/// verdict can still be reported.
pub(crate) fn save_verdict(document: &mut VerdictDocument, directory: &RunDir) {
    if let Err(error) = directory.write_verdict(document) {
        document.error = Some(error.to_string());
    }
}

fn summary(
    checks: &[CheckResult],
    verdict: Verdict,
    cause: Option<&StopReason>,
    error: Option<&str>,
) -> String {
    let check_summary = VerdictDocument::summarize(checks);
    match (cause, error) {
        (Some(cause @ StopReason::HostFailure(_)), _) => {
            format!("the program could not be tested: {cause}")
        }
        _ if verdict == Verdict::Invalid => check_summary,
        (Some(cause), _) => format!("the run was stopped early: {cause}"),
        (None, Some(error)) => format!("the run could not be recorded: {error}"),
        (None, None) => check_summary,
    }
}

/// Returns the summary suffix for a run that stopped at its first violation, or an empty string for
/// any other run.
fn early_stop_suffix(plan: &Plan, stopped_ns: Option<u64>) -> String {
    stopped_ns.map_or_else(String::new, |ns| {
        format!(
            " (stopped at the first violation, after {:.1} of {} s)",
            ns as f64 / 1e9,
            plan.options.time_limit
        )
    })
}

fn node_reports(plan: &Plan, reports: Vec<real_time::NodeReport>) -> Vec<NodeReport> {
    let report = |(id, node): (&String, real_time::NodeReport)| NodeReport {
        id: id.clone(),
        exit: node.exit,
        starts: node.starts,
        stderr: RunDir::relative_stderr_path(id),
        stderr_truncated: node.stderr_truncated,
        stderr_tail: node.stderr_tail,
    };
    plan.node_ids.iter().zip(reports).map(report).collect()
}

/// Combines the checkers' statistics with the wall-clock and virtual durations of the run.
pub(crate) fn build_stats(stats: checks::Stats, wall_s: f64, virtual_s: Option<f64>) -> Stats {
    Stats {
        ops: stats.ops,
        by_f: stats.by_f,
        during_faults: stats.during_faults,
        messages: stats.messages,
        links: None,
        latency_ms: stats.latency_ms,
        virtual_s,
        wall_s,
    }
}
