//! Builds and writes the verdict document of a run.

use checker::Verdict;
use checker::report::{Anomaly, AnomalyKind, CheckResult};
use engine::plan::Plan;
use engine::{EngineOutcome, Milestones};
use results::document::{
    Circumstances, DeterminismLevel, NodeExit, NodeReport, NodeStacks, Stats, SwitchEvidence,
    ThreadSwitch, TimeMode, UncaughtError,
};
use results::run_dir::{EvidenceQuery, RecordingSummary};
use results::{RunDir, VerdictDocument};
use workloads::Scenario;
use workloads::event::ExitStatus;

use super::clock::Reproducibility;
use super::command::{ExecutionMode, replay_command, test_command};
use super::setup;
use crate::driver;
use crate::program::diagnose::find_waiting_line;
use crate::program::{Program, Settings};

/// The results of a finished run, from which its verdict document is built.
pub(super) struct FinishedRun {
    pub(super) nodes: Vec<driver::NodeReport>,
    pub(super) outcome: EngineOutcome,
    pub(super) recording: RecordingSummary,
    pub(super) wall_s: f64,
    pub(super) warnings: Vec<String>,
    pub(super) stacks: Option<NodeStacks>,
    pub(super) switches: Vec<ThreadSwitch>,
    pub(super) circumstances: Circumstances,
    pub(super) hints: Vec<String>,
    pub(super) reproducibility: Reproducibility,
}

/// Builds the verdict document and writes it to the run directory. I/O errors are reported in the
/// document's `error` field.
pub(super) fn write_verdict(
    plan: &Plan,
    scenario: &Scenario,
    directory: &RunDir,
    program: &Program,
    run: FinishedRun,
    settings: &Settings,
) -> VerdictDocument {
    let mut report = run.outcome.report;
    if settings.trust().is_graded() {
        // The suite has chosen the options, and not the reader.
        for check in &mut report.checks {
            check.advice = None;
        }
    }
    name_waiting_line(&mut report.checks, run.stacks.as_ref());
    let mut base = base_verdict(directory, report.checks, run.recording, run.circumstances);
    base.evidence.uncaught = find_uncaught(plan, &run.nodes, &base);
    let mut warnings = run.warnings;
    warnings.extend(describe_skips(&base.checks));
    warnings.extend(run.reproducibility.warnings);
    warnings.extend(run.hints);
    if base.verdict == Verdict::Invalid {
        // It limits what a pass shows, and explains no failure.
        warnings.retain(|warning| !warning.contains(vtime::SHALLOW_EXPLORATION));
    }

    let is_complete = base.is_complete() && base.circumstances.error.is_none();
    let replayable = run.reproducibility.determinism == DeterminismLevel::Exact && is_complete;
    let has_network = plan.layout.has_network && run.reproducibility.mode == TimeMode::Real;
    let milestones = &run.outcome.milestones;
    let suffix = stop_suffix(plan, milestones, base.verdict);
    let mut document = VerdictDocument {
        summary: format!("{}{suffix}", base.summary),
        workload: workload_name(plan, scenario),
        bin: program_words(plan),
        seed: plan.seed.to_string(),
        time_mode: run.reproducibility.mode,
        determinism: run.reproducibility.determinism,
        determinism_reasons: run.reproducibility.determinism_reasons,
        warnings,
        confinement: crate::program::sandbox_policy::current_sandbox_info(has_network, settings),
        replayable,
        replay: if replayable {
            replay_command(directory.path(), settings)
        } else {
            let mode = ExecutionMode::from(run.reproducibility.mode);
            test_command(
                program,
                plan.seed,
                &plan.options,
                mode,
                directory.path(),
                settings,
            )
        },
        options: plan.options.to_fields().into(),
        stats: Stats {
            syncs: run.outcome.syncs,
            rounds: (!plan.rounds.is_empty()).then_some(milestones.rounds.len()),
            round_starts_s: round_starts_s(plan, &milestones.rounds),
            ops: report.stats.ops,
            by_f: report.stats.by_f,
            during_faults: report.stats.during_faults,
            messages: report.stats.messages,
            links: plan.layout.has_network.then_some(run.outcome.traffic),
            latency_ms: report.stats.latency_ms,
            virtual_s: run.reproducibility.virtual_s,
            wall_s: run.wall_s,
        },
        nodes: node_reports(plan, run.nodes),
        ..base
    };

    add_evidence(&mut document, run.stacks, &run.switches);
    // A line that is too long to be read must not cost the run its verdict.
    let _ = directory.add_account(&mut document);
    setup::describe(&mut document, plan, scenario, settings);
    if let Some(project) = &program.cluster_dir {
        super::source_lines::quote(&mut document, project, settings);
    }

    save_verdict(&mut document, directory);
    document
}

fn workload_name(plan: &Plan, scenario: &Scenario) -> String {
    match scenario.text {
        Some(_) => scenario.name.clone(),
        None => plan.options.workload.clone(),
    }
}

fn program_words(plan: &Plan) -> Vec<String> {
    match &plan.dir {
        Some(dir) if plan.bin.is_empty() => vec![dir.to_string_lossy().into_owned()],
        _ => plan.bin.clone(),
    }
}

fn describe_skips(checks: &[CheckResult]) -> Vec<String> {
    let test_runs = checks.iter().flat_map(|check| &check.test_run);
    test_runs.flat_map(|run| run.describe_skips()).collect()
}

/// Adds the line at which a test hangs to the anomalies of its timeout.
fn name_waiting_line(checks: &mut [CheckResult], stacks: Option<&NodeStacks>) {
    let has_tests = checks.iter().any(|check| check.test_run.is_some());
    let Some(stacks) = stacks.filter(|_| has_tests) else {
        return;
    };

    let is_hang = |anomaly: &Anomaly| {
        anomaly.kind == AnomalyKind::TimedOut && anomaly.nodes.first() == Some(&stacks.node)
    };
    for check in checks {
        if let Some(index) = check.anomalies.iter().position(is_hang)
            && let Some(line) = find_waiting_line(&stacks.threads, check.anomalies[index].label())
        {
            check.add_note(index, &format!("It had reached {line}."));
        }
    }
}

/// Returns the first uncaught error, with all nodes that had it. A crash or a failed test at the
/// same line has its own report, and is more important than any other such error.
fn find_uncaught(
    plan: &Plan,
    nodes: &[driver::NodeReport],
    run: &VerdictDocument,
) -> Option<UncaughtError> {
    let site = run
        .primary_anomaly()
        .filter(|anomaly| anomaly.kind.is_crash() || anomaly.failed_test().is_some())
        .and_then(|anomaly| anomaly.site.as_ref());
    let mut first: Option<UncaughtError> = None;
    for (id, node) in plan.layout.ids.iter().zip(nodes) {
        let Some(error) = &node.uncaught else {
            continue;
        };
        if site.is_some_and(|site| site.location == error.location) {
            return None;
        }

        let first = first.get_or_insert_with(|| error.clone());
        if first.identity() == error.identity() {
            first.nodes.push(id.clone());
        }
    }
    first
}

/// Adds what the tracer has observed to a run that did not pass.
fn add_evidence(
    document: &mut VerdictDocument,
    stacks: Option<NodeStacks>,
    switches: &[ThreadSwitch],
) {
    if document.verdict != Verdict::Valid {
        document.evidence.stacks = stacks;
        document.evidence.switches = select_switches(document, switches);
    }
    if document.time_mode == TimeMode::Real
        && driver::virtual_time::find_hang(&document.checks).is_some()
    {
        document
            .warnings
            .push("only a run in virtual time shows the stacks of a node that hangs".to_owned());
    }
}

/// Returns the switches that are nearest to the first anomaly.
fn select_switches(
    document: &VerdictDocument,
    switches: &[ThreadSwitch],
) -> Option<SwitchEvidence> {
    let anomaly = document
        .checks
        .iter()
        .find_map(|check| check.anomalies.first())?;
    // The race detector names both accesses itself, wherever the threads have switched. A thread
    // may have died long before the anomaly, so the nearest switches would mislead.
    if anomaly.kind == AnomalyKind::DataRace || document.evidence.uncaught.is_some() {
        return None;
    }

    let ops: Vec<_> = anomaly
        .ops
        .iter()
        .filter_map(|&index| document.evidence.op(index))
        .collect();
    if document
        .options
        .get("explore")
        .is_some_and(|period| !period.is_null())
    {
        return SwitchEvidence::select(switches, &ops);
    }
    // Threads are late in many runs, and seldom to blame.
    let is_near = |switch: &&ThreadSwitch| ops.iter().any(|op| switch.overlaps(op));
    let near = Vec::from_iter(switches.iter().filter(is_near).cloned());
    SwitchEvidence::select(&near, &ops)
}

/// Builds a verdict document from check results. The fields that describe the workload, program and
/// options keep their defaults.
fn base_verdict(
    directory: &RunDir,
    checks: Vec<CheckResult>,
    recording: RecordingSummary,
    circumstances: Circumstances,
) -> VerdictDocument {
    let mut document = VerdictDocument {
        schema: VerdictDocument::SCHEMA.to_owned(),
        journal_hash: recording.journal_hash,
        run_dir: directory.path().to_string_lossy().into_owned(),
        checks,
        circumstances,
        ..VerdictDocument::default()
    };

    let evidence = match recording.first_error {
        Some(error) => Err(error),
        None => directory.collect_evidence(&EvidenceQuery::from_checks(&document.checks)),
    };
    match evidence {
        Ok(evidence) => document.evidence = evidence,
        Err(error) => document.circumstances.error = Some(error.to_string()),
    }

    document.conclude();
    document
}

/// Writes the verdict to the run directory. On failure, stores the error in `document` so that the
/// verdict can still be reported.
pub(super) fn save_verdict(document: &mut VerdictDocument, directory: &RunDir) {
    if let Err(error) = directory.write_verdict(document) {
        document.circumstances.error = Some(error.to_string());
    }
}

/// Returns the summary suffix for a run that stopped at its first violation, or an empty string for
/// any other run.
fn early_stop_suffix(plan: &Plan, stopped_ns: Option<u64>) -> String {
    let Some(stopped_ns) = stopped_ns else {
        return String::new();
    };

    let seconds = stopped_ns as f64 / 1e9;
    let limit = plan.options.time_limit;
    // Startup and the final phase do not count towards the time limit.
    if seconds < limit {
        format!(" (stopped at the first violation, after {seconds:.1} of {limit} s)")
    } else {
        format!(" (stopped at the first violation, after {seconds:.1} s)")
    }
}

/// Returns the summary suffix for a run that has failed before its last round. A failure that only
/// the end of a run reveals may belong to any round.
fn round_suffix(plan: &Plan, started: usize, verdict: Verdict) -> String {
    let planned = plan.rounds.len();
    if verdict == Verdict::Invalid && (1..planned).contains(&started) {
        format!(" (stopped in round {started} of {planned})")
    } else {
        String::new()
    }
}

/// Returns the words that end the summary of a run that has stopped early.
fn stop_suffix(plan: &Plan, milestones: &Milestones, verdict: Verdict) -> String {
    if plan.rounds.is_empty() {
        // A failed start ends every run.
        early_stop_suffix(plan, milestones.main_phase_ns.and(milestones.violation_ns))
    } else {
        round_suffix(plan, milestones.rounds.len(), verdict)
    }
}

fn round_starts_s(plan: &Plan, starts_ns: &[u64]) -> Vec<f64> {
    let drawn = starts_ns.iter().take(plan.rounds.len());
    drawn.map(|&ns| ns as f64 / 1e9).collect()
}

fn node_reports(plan: &Plan, reports: Vec<driver::NodeReport>) -> Vec<NodeReport> {
    std::iter::zip(&plan.layout.ids, reports)
        .map(|(id, node)| NodeReport {
            id: id.clone(),
            exit: node.exit.map(to_node_exit),
            starts: node.starts,
            stderr: RunDir::relative_stderr_path(id),
            stderr_truncated: node.stderr_truncated,
            stderr_tail: node.stderr_tail,
        })
        .collect()
}

/// Converts an exit status to its form in the verdict document.
fn to_node_exit(status: ExitStatus) -> NodeExit {
    let (code, signal) = match status {
        ExitStatus::Code(code) => (Some(code), None),
        ExitStatus::Signal(signal) => (None, Some(signal)),
        ExitStatus::Unknown | ExitStatus::LimitExceeded(_) => (None, None),
    };
    NodeExit { code, signal }
}
