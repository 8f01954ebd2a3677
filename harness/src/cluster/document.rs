//! The verdict document of a cluster.

use checker::Verdict;
use checker::run::CheckResult;
use results::document::{MessageCounts, NodeReport, Stats};
use results::run_dir::SCENARIO;
use results::{RunDir, VerdictDocument};

use super::journal::Counts;
use super::members::{Member, State};
use super::request::ClusterRequest;
use crate::drive::real::exit_of;
use crate::run::{Finished, again_command, judged, program_words, quoted, save};
use crate::stop::Cause;

/// The check that is there when faults never began.
pub(super) const FAULTS: &str = "faults";
/// The figure that marks a check without which a run earns no points.
pub(super) const REQUIRED: &str = "required";

/// How a run of a cluster ended.
pub(super) struct End {
    pub(super) checks: Vec<CheckResult>,
    pub(super) nodes: Vec<NodeReport>,
    pub(super) finished: Finished,
    pub(super) counts: Counts,
    /// What clients of the harness did.
    pub(super) stats: Stats,
    /// What ended it before its time.
    pub(super) cause: Option<Cause>,
    pub(super) wall_s: f64,
}

/// Makes the document and writes it. What cannot be read or written stands in it.
pub(super) fn write(request: &ClusterRequest<'_>, directory: &RunDir, end: End) -> VerdictDocument {
    let mut document = VerdictDocument {
        workload: request.scenario.name.clone(),
        bin: subject(request),
        seed: request.seed.to_string(),
        level_why: vec!["TCP clusters do not support virtual time".to_owned()],
        confinement: crate::confine::confinement(true),
        replay: cluster_command(request, directory),
        stats: Stats {
            messages: messages(&end.counts, end.stats.ops.invoked),
            links: Some(end.counts.links),
            wall_s: end.wall_s,
            ..end.stats
        },
        nodes: end.nodes,
        ..judged(directory, end.checks, end.finished, end.cause.as_ref())
    };
    save(&mut document, directory);
    document
}

/// What was tested: the program, or where the programs are.
fn subject(request: &ClusterRequest<'_>) -> Vec<String> {
    match (&request.program, &request.dir) {
        (Some(program), _) => program_words(program),
        (None, dir) => dir.iter().map(|dir| dir.to_string_lossy().into()).collect(),
    }
}

fn messages(counts: &Counts, ops: u64) -> MessageCounts {
    let servers = counts.messages - counts.of_clients;
    MessageCounts {
        all: counts.messages,
        clients: counts.of_clients,
        servers,
        dropped: counts.links.lost,
        per_op: match ops {
            0 => 0.0,
            ops => servers as f64 / ops as f64,
        },
    }
}

/// `splitbrain cluster ...` with the same seed, and with the scenario as it was: a suite may have
/// added to it.
fn cluster_command(request: &ClusterRequest<'_>, directory: &RunDir) -> String {
    let scenario = directory.path().join(SCENARIO);
    let scenario = scenario.to_string_lossy();
    again_command(
        ("cluster", &quoted(&scenario)),
        request.program.as_ref(),
        request.dir.as_deref(),
        request.seed,
    )
}

/// What became of a program.
pub(super) fn report(member: &Member<'_>) -> NodeReport {
    let (stderr_tail, stderr_truncated) = member.stderr();
    let exit = match member.state {
        State::Ended(exit) if !exit.by_harness => Some(exit_of(exit.status)),
        _ => None,
    };
    NodeReport {
        id: member.process.name.clone(),
        exit,
        starts: member.starts,
        stderr: RunDir::stderr_name(&member.process.name),
        stderr_truncated,
        stderr_tail,
    }
}

/// The points of a run, and those that could be reached. There are none for a run in which a
/// planned fault never began, or in which a required check did not pass.
#[must_use]
pub fn points_of(document: &VerdictDocument) -> (u32, u32) {
    let sum = |name: &str| {
        let figures = document
            .checks
            .iter()
            .filter_map(|check| check.figures.get(name)?.as_u64());
        u32::try_from(figures.sum::<u64>()).unwrap_or(u32::MAX)
    };
    let is_void = document.checks.iter().any(|check| {
        let is_required = check.figures.contains_key(REQUIRED);
        check.name == FAULTS || (is_required && check.verdict != Verdict::Valid)
    });
    let points = if is_void { 0 } else { sum("points") };
    (points, sum("max_points"))
}
