//! Runs one transcript case on the engine, and compares the output with the expected lines.
//!
//! `note` describes the result.

mod note;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use checker::Verdict;
use checker::report::AnomalyKind;
use engine::plan::Plan;
use engine::{ScriptEnd, Setup};
use results::document::{StopReason, UncaughtError, conclude};
use results::run_dir::remove_result;
use workloads::checks::worst_self_report;
use workloads::event::{ExitStatus, StartError};
use workloads::random::Seed;
use workloads::suite::transcript::{Case, TranscriptResult};
use workloads::{RunOptions, resolve_scenario};

use super::RunError;
use super::circumstances::EndedRun;
use super::clock::select_clock;
use super::host::Host;
use crate::driver::virtual_time::Probes;
use crate::driver::{NodeReport, RunSpec, StopHandle};
use crate::prepare::scenario::StagedFiles;
use crate::program::sandbox_policy::Trust;
use crate::program::{Program, Settings};
use crate::supervisor::cancellation::Cancellation;
use crate::supervisor::{ClockMode, NodeLimits};

/// Nominal duration of a transcript, used to compute its limits. Its own timeout is shorter.
const NOMINAL_DURATION_S: f64 = 60.0;

/// The result of running one transcript case.
#[derive(Debug)]
pub struct TranscriptRun {
    /// The result of comparing the output with the expectation. Its verdict and note also reflect
    /// how the program terminated.
    pub result: TranscriptResult,
    /// The way in which the program terminated.
    pub termination: Termination,
    /// The signal, limit or failure of the machine that spoiled the case, if any.
    pub stop_reason: Option<StopReason>,
    /// The endless loop, failed assertion or sanitizer report that has failed the case.
    pub anomaly: Option<AnomalyKind>,
    /// The last lines of the program's stderr.
    pub stderr_tail: Vec<String>,
    /// The first error that has ended a thread of the program.
    pub uncaught: Option<UncaughtError>,
    /// The wall time of the case.
    pub elapsed: Duration,
}

/// The way in which a program terminated in a transcript case.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Termination {
    /// The process could not be started.
    StartFailed(StartError),
    /// The program exited without being stopped by the harness.
    Exited(ExitStatus),
    /// The program was stopped after it produced all expected output. It is not required to exit on
    /// EOF.
    Stopped,
    /// The program was stopped at the timeout.
    TimedOut,
    /// The program was stopped because it computed without a system call instead of responding.
    EndlessLoop,
    /// The program was stopped because it exceeded the output limit.
    OutputLimitExceeded,
    /// The case was cut short by a signal, a resource limit or a failure of the machine.
    Cancelled(StopReason),
}

/// Runs a transcript case. The program's files are saved in `DIR/program`, and its stderr log is
/// next to that. If the case is cut short, only a wrong response can fail it.
///
/// # Errors
///
/// Fails if the directory cannot be created, or the requested clock is not available.
#[expect(clippy::disallowed_methods, reason = "wall time is reported")]
pub async fn run_transcript(
    case: &Case,
    program: &Program,
    dir: &Path,
    clock: ClockMode,
    cancellation: &mut Cancellation,
    settings: &Settings,
) -> Result<TranscriptRun, RunError> {
    let start_time = Instant::now();
    let plan = plan_for(case)?;
    // The files of an earlier case must not be mistaken for those of this one.
    for id in &plan.layout.ids {
        remove_result(&dir.join(id))?;
    }

    let spec = spec_for(case, &plan, program, dir, cancellation, settings)?;
    cancellation.start_run(NOMINAL_DURATION_S);
    let selected_clock = select_clock(clock, &plan, spec.scenario)?;
    let mut host = Host::open(selected_clock, &plan, dir, settings).await?;
    let mut cause = None;
    let stop = StopHandle {
        cancellation,
        reason: &mut cause,
    };

    let mut probes = Probes::for_trial();
    let (nodes, mut outcome) = host.drive(&spec, &mut |_| {}, stop, &mut probes).await?;

    let (output, end) = outcome.script.take().expect("the engine ran a transcript");
    let mut result = case.check(&output.lines);
    let (termination, node) = classify_end(case, end, cause.clone(), &nodes);
    // The stack trace of a peer quotes the teacher's code.
    let is_private =
        settings.trust() == Trust::Submission && case.peers.contains_key(&plan.layout.ids[node]);
    let shown = (!is_private).then_some(&nodes[node]);
    let stderr_tail = shown.map_or_else(Vec::new, |node| node.stderr_tail.clone());
    let case_outcome = note::CaseOutcome {
        settings,
        case,
        termination: &termination,
        output: &output,
        stderr_tail: &stderr_tail,
        flush_hint: program
            .language()
            .map(|language| language.facts().flush_hint),
    };
    let report = worst_self_report(outcome.report.checks);
    outcome.report.checks = vec![case_outcome.to_check(&result)];
    let mut anomaly = (termination == Termination::EndlessLoop).then_some(AnomalyKind::EndlessLoop);
    if let Some(report) = report
        && report.verdict() > outcome.report.checks[0].verdict()
    {
        anomaly = report.anomalies.first().map(|anomaly| anomaly.kind);
        outcome.report.checks = vec![report];
    }

    let ended = EndedRun {
        host: &host,
        spec: &spec,
        nodes: &nodes,
        outcome: &outcome,
        has_begun: output.lines.iter().any(|line| line.starts_with('{')),
    };
    let circumstances = ended.circumstances(cause);
    let conclusion = conclude(outcome.report.checks, &circumstances);
    result.note = match conclusion.verdict {
        Verdict::Valid => case_outcome.format_note(&result),
        _ => conclusion.summary,
    };
    result.verdict = conclusion.verdict;

    // The files only help with debugging, so the result stands without them.
    let _ = host.close(&StagedFiles::default(), Some(dir));

    Ok(TranscriptRun {
        stop_reason: circumstances.stop_reason,
        result,
        termination,
        anomaly,
        stderr_tail,
        uncaught: shown.and_then(|node| node.uncaught.clone()),
        elapsed: start_time.elapsed(),
    })
}

/// Returns a plan with the processes of a case, and without clients or faults.
fn plan_for(case: &Case) -> Result<Plan, RunError> {
    let options = RunOptions {
        workload: "echo".to_owned(),
        node_count: case.nodes.len().max(1),
        rate: 0.0,
        timeout: case.time_limit_ms().max(RunOptions::default().timeout),
        ..RunOptions::default()
    };
    let mut plan = Plan::generate(Vec::new(), Seed(0), options)?;
    plan.layout.ids = if case.nodes.is_empty() {
        vec!["program".to_owned()]
    } else {
        case.nodes.clone()
    };
    Ok(plan)
}

fn spec_for<'a>(
    case: &'a Case,
    plan: &'a Plan,
    program: &Program,
    dir: &'a Path,
    cancellation: &Cancellation,
    settings: &'a Settings,
) -> Result<RunSpec<'a>, RunError> {
    Ok(RunSpec {
        settings,
        plan,
        scenario: resolve_scenario(&plan.options)?,
        programs: programs_for(case, plan, program),
        nodes_dir: dir,
        limits: NodeLimits {
            max_cpu_time: cancellation.limits.cpu_limit(NOMINAL_DURATION_S),
            ..NodeLimits::default()
        },
        script: Some(case),
        host_dirs: Vec::new(),
        upgrades: BTreeMap::new(),
        layers: Vec::new(),
        setup: Setup::Ready,
    })
}

/// Returns the program of each node: a peer that the case names, or the program under test.
fn programs_for(case: &Case, plan: &Plan, program: &Program) -> Vec<Program> {
    plan.layout
        .ids
        .iter()
        .map(|id| match case.peers.get(id) {
            Some(bin) => Program::new(bin, &[]),
            None => program.clone(),
        })
        .collect()
}

/// Returns how a case ended, and the node whose stderr explains it.
fn classify_end(
    case: &Case,
    end: Option<ScriptEnd>,
    cause: Option<StopReason>,
    nodes: &[NodeReport],
) -> (Termination, usize) {
    let tested_node = case
        .nodes
        .iter()
        .position(|node| !case.peers.contains_key(node))
        .unwrap_or(0);
    if let Some(cause) = cause {
        return (Termination::Cancelled(cause), tested_node);
    }

    match end {
        Some(ScriptEnd::StartFailed(node, error)) => (Termination::StartFailed(error), node),
        Some(ScriptEnd::Exited(node)) => {
            let status = nodes[node].exit.unwrap_or(ExitStatus::Unknown);
            (Termination::Exited(status), node)
        }
        Some(ScriptEnd::EndlessLoop(node)) => (Termination::EndlessLoop, node),
        Some(ScriptEnd::Complete) => (Termination::Stopped, tested_node),
        Some(ScriptEnd::OutputLimitExceeded) => (Termination::OutputLimitExceeded, tested_node),
        // The engine itself ends a case early only for a message storm.
        Some(ScriptEnd::TimedOut) | None => (Termination::TimedOut, tested_node),
    }
}
