//! The verdict document of a run.

use checker::Verdict;
use checker::run::CheckResult;
use results::document::{Evidence, Level, NodeReport, Stats};
use results::run_dir::Wanted;
use results::{RunDir, VerdictDocument};
use workloads::run_checks;

use super::clock::Reproducibility;
use super::command::{replay_command, test_command};
use super::record::Finished;
use crate::core::Judged;
use crate::drive::real;
use crate::plan::Plan;
use crate::stop::Cause;
use crate::supervisor::Program;

/// How a run ended.
pub(super) struct End {
    pub(super) nodes: Vec<real::NodeReport>,
    pub(super) judged: Judged,
    pub(super) finished: Finished,
    pub(super) wall_s: f64,
    /// What ended it before its time.
    pub(super) cause: Option<Cause>,
    pub(super) trust: Reproducibility,
}

/// Makes the document and writes it. What cannot be read or written stands in it.
pub(super) fn write(
    plan: &Plan,
    directory: &RunDir,
    program: &Program,
    end: End,
) -> VerdictDocument {
    let Judged {
        judgement,
        violated_ns,
        limit,
    } = end.judged;
    let limit = limit.map(Cause::Limit);
    let cause = end.cause.as_ref().or(limit.as_ref());
    let judged = judged(directory, judgement.checks, end.finished, cause);
    let is_whole = judged.is_complete() && judged.error.is_none();
    let replayable = end.trust.level == Level::Exact && is_whole;
    let mut document = VerdictDocument {
        summary: judged.summary.clone() + &stopped(plan, violated_ns),
        workload: plan.options.workload.clone(),
        bin: plan.bin.clone(),
        seed: plan.seed.to_string(),
        time_mode: end.trust.mode,
        level: end.trust.level,
        level_why: end.trust.why_not_higher,
        remarks: end.trust.remarks,
        confinement: crate::confine::confinement(false),
        replayable,
        replay: if replayable {
            replay_command(directory.path())
        } else {
            test_command(program, plan.seed, &plan.options, directory.path())
        },
        options: serde_json::to_value(&plan.options).unwrap_or_default(),
        stats: stats(judgement.stats, end.wall_s, end.trust.virtual_s),
        nodes: nodes(plan, end.nodes),
        ..judged
    };
    save(&mut document, directory);
    document
}

/// The document of a run by its checks, without what was run.
pub(crate) fn judged(
    directory: &RunDir,
    checks: Vec<CheckResult>,
    finished: Finished,
    cause: Option<&Cause>,
) -> VerdictDocument {
    let verdict = Verdict::merge(checks.iter().map(|check| check.verdict));
    let evidence = match finished.trouble {
        Some(trouble) => Err(trouble),
        None => directory.quote(&Wanted::by(&checks)),
    };
    let (error, evidence) = match evidence {
        Ok(evidence) => (None, evidence),
        Err(trouble) => (Some(trouble.to_string()), Evidence::default()),
    };
    // What was not run to its end, or not recorded, cannot be called valid.
    let is_whole = cause.is_none() && error.is_none();
    VerdictDocument {
        schema: VerdictDocument::SCHEMA.to_owned(),
        verdict: match is_whole {
            // The failure may have caused the violations.
            _ if matches!(cause, Some(Cause::Machine(_))) => Verdict::Unknown,
            true => verdict,
            false => verdict.max(Verdict::Unknown),
        },
        summary: summary(&checks, verdict, cause, error.as_deref()),
        journal_hash: finished.journal_hash,
        evidence,
        interrupted: cause.is_some_and(Cause::is_request),
        limit: cause.filter(|c| !c.is_request()).map(Cause::to_string),
        error,
        run_dir: directory.path().to_string_lossy().into_owned(),
        checks,
        ..VerdictDocument::default()
    }
}

/// Writes a verdict. That it cannot be written is no reason to lose it: then it says so.
pub(crate) fn save(document: &mut VerdictDocument, directory: &RunDir) {
    if let Err(error) = directory.write_verdict(document) {
        document.error = Some(error.to_string());
    }
}

fn summary(
    checks: &[CheckResult],
    verdict: Verdict,
    cause: Option<&Cause>,
    error: Option<&str>,
) -> String {
    let judged = VerdictDocument::summarize(checks);
    match (cause, error) {
        (Some(why @ Cause::Machine(_)), _) => format!("the program could not be tested: {why}"),
        _ if verdict == Verdict::Invalid => judged,
        (Some(cause), _) => format!("the run was stopped early: {cause}"),
        (None, Some(error)) => format!("the run could not be recorded: {error}"),
        (None, None) => judged,
    }
}

/// That a run was ended by its first violation.
fn stopped(plan: &Plan, stopped_ns: Option<u64>) -> String {
    stopped_ns.map_or_else(String::new, |ns| {
        format!(
            " (stopped at the first violation, after {:.1} of {} s)",
            ns as f64 / 1e9,
            plan.options.time_limit
        )
    })
}

fn nodes(plan: &Plan, reports: Vec<real::NodeReport>) -> Vec<NodeReport> {
    let report = |(id, node): (&String, real::NodeReport)| NodeReport {
        id: id.clone(),
        exit: node.exit,
        starts: node.starts,
        stderr: RunDir::stderr_name(id),
        stderr_truncated: node.stderr_truncated,
        stderr_tail: node.stderr_tail,
    };
    plan.node_ids.iter().zip(reports).map(report).collect()
}

/// Statistics with the durations of the run.
pub(crate) fn stats(stats: run_checks::Stats, wall_s: f64, virtual_s: Option<f64>) -> Stats {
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
