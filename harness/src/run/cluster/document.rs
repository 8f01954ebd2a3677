//! Builds the verdict document of a cluster run.

use checker::Verdict;
use checker::report::CheckResult;
use results::document::{MessageCounts, NodeReport, Stats};
use results::quote::shell_quote;
use results::run_dir::SCENARIO_FILE;
use results::{RunDir, VerdictDocument};

use super::journal::TrafficCounts;
use super::members::{Member, MemberState};
use super::request::ClusterRequest;
use crate::driver::real_time::to_node_exit;
use crate::run::{RecordingSummary, base_verdict, rerun_command, save_verdict};
use crate::supervisor::{StopReason, program_argv};

/// Name of the check that is added when a planned fault never started.
pub(super) const FAULTS_CHECK: &str = "faults";
/// Key of the statistic that marks a check as required. A run earns no points unless all required
/// checks pass.
pub(super) const REQUIRED_KEY: &str = "required";

/// The results that are collected when a cluster shuts down.
pub(super) struct ClusterOutcome {
    pub(super) checks: Vec<CheckResult>,
    pub(super) nodes: Vec<NodeReport>,
    pub(super) recording: RecordingSummary,
    pub(super) counts: TrafficCounts,
    /// Statistics of the harness's clients.
    pub(super) stats: Stats,
    /// The reason why the run stopped early, if it did.
    pub(super) stop_reason: Option<StopReason>,
    pub(super) wall_s: f64,
}

/// Builds the verdict document and saves it. I/O errors are recorded in the document.
pub(super) fn write_verdict(
    request: &ClusterRequest<'_>,
    directory: &RunDir,
    outcome: ClusterOutcome,
) -> VerdictDocument {
    let mut document = VerdictDocument {
        workload: request.scenario.name.clone(),
        bin: describe_target(request),
        seed: request.seed.to_string(),
        level_why: vec!["TCP clusters do not support virtual time".to_owned()],
        confinement: crate::supervisor::sandbox_policy::current_sandbox_info(true),
        replay: cluster_command(request, directory),
        stats: Stats {
            messages: message_counts(&outcome.counts, outcome.stats.ops.invoked),
            links: Some(outcome.counts.links),
            wall_s: outcome.wall_s,
            ..outcome.stats
        },
        nodes: outcome.nodes,
        ..base_verdict(
            directory,
            outcome.checks,
            outcome.recording,
            outcome.stop_reason.as_ref(),
        )
    };
    save_verdict(&mut document, directory);
    document
}

/// Returns the command line of the program under test, or else the directory of the programs.
fn describe_target(request: &ClusterRequest<'_>) -> Vec<String> {
    match (&request.program, &request.dir) {
        (Some(program), _) => program_argv(program.as_given()),
        (None, dir) => dir.iter().map(|dir| dir.to_string_lossy().into()).collect(),
    }
}

fn message_counts(counts: &TrafficCounts, ops: u64) -> MessageCounts {
    let servers = counts.messages - counts.client_messages;
    MessageCounts {
        all: counts.messages,
        clients: counts.client_messages,
        servers,
        dropped: counts.links.lost,
        per_op: match ops {
            0 => 0.0,
            ops => servers as f64 / ops as f64,
        },
    }
}

/// Returns the `splitbrain cluster` command that reruns with the same seed. Refers to the saved
/// copy of the scenario, because a suite may have extended the original.
fn cluster_command(request: &ClusterRequest<'_>, directory: &RunDir) -> String {
    let scenario = directory.path().join(SCENARIO_FILE);
    let scenario = scenario.to_string_lossy();
    rerun_command(
        ("cluster", &shell_quote(&scenario)),
        request.program.as_ref(),
        request.dir.as_deref(),
        request.seed,
    )
}

/// Returns the exit status, start count and stderr of a program.
pub(super) fn node_report(member: &Member<'_>) -> NodeReport {
    let (stderr_tail, stderr_truncated) = member.stderr_tail();
    let exit = match member.state {
        MemberState::Exited(exit) if !exit.killed_by_harness => Some(to_node_exit(exit.status)),
        _ => None,
    };
    NodeReport {
        id: member.process.name.clone(),
        exit,
        starts: member.starts,
        stderr: RunDir::relative_stderr_path(&member.process.name),
        stderr_truncated,
        stderr_tail,
    }
}

/// Returns the points that a cluster run earned, and the maximum possible.
///
/// The run earns no points if a planned fault never started or a required check did not pass.
#[must_use]
pub fn cluster_score(document: &VerdictDocument) -> (u32, u32) {
    let sum = |name: &str| {
        let values = document
            .checks
            .iter()
            .filter_map(|check| check.figures.get(name)?.as_u64());
        u32::try_from(values.sum::<u64>()).unwrap_or(u32::MAX)
    };
    let is_void = document.checks.iter().any(|check| {
        let is_required = check.figures.contains_key(REQUIRED_KEY);
        check.name == FAULTS_CHECK || (is_required && check.verdict != Verdict::Valid)
    });
    let points = if is_void { 0 } else { sum("points") };
    (points, sum("max_points"))
}
