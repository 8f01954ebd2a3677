//! Searches thoroughly for the smallest run that fails.

use std::fs;
use std::path::{Path, PathBuf};

use checker::Verdict;
use results::document::FaultFreeOutcome;
use results::outcome::CommandOutcome;
use results::run_dir::{SHRUNK_SUFFIX, outermost_run};
use results::{Exit, RunDir, VerdictDocument};
use sandbox::lookup;

use super::candidates::{CandidateLimits, CandidateRunner, OutputDirs, now};
use super::report::to_json;
use super::{Miss, Shrinker, Target};
use crate::driver::virtual_time::Probes;
use crate::error::FatalError;
use crate::program::{Program, Settings};
use crate::rerun::SearchLimits;
use crate::run::recorded_run::RecordedRun;
use crate::run::report::save_html;
use crate::run::{Comparison, compare_runs, log_paths, replay_command};
use crate::workers::Executor;

/// The result of shrinking a run.
pub(crate) struct ShrunkRun {
    pub(crate) shrinker: Shrinker,
    /// The verdict of the smallest run.
    pub(crate) verdict: VerdictDocument,
    /// Whether the search finished before it reached a limit.
    pub(crate) is_complete: bool,
    pub(crate) without_faults: Option<FaultFreeOutcome>,
    /// Whether a second run of the smallest plan had the same journal.
    pub(crate) is_reproducible: bool,
}

/// Searches for a smaller run that fails like `recorded`. Writes the smallest one to `out`, or to
/// `RUN-shrunk` by default.
pub(crate) fn shrink(
    recorded: &RecordedRun,
    program: &Program,
    out: Option<PathBuf>,
    limits: SearchLimits,
    executor: &mut Executor,
) -> Result<ShrunkRun, FatalError> {
    let target = shrink_target(recorded)?;
    executor
        .reporter
        .info(&format!("Searching for a smaller run in which {target}."));

    let out = match out {
        Some(out) => out,
        None => claim_sibling(outermost_run(recorded.directory.path()), SHRUNK_SUFFIX)?,
    };
    let candidate = claim_sibling(&out, "~")?;
    let started_at = now();
    let mut runner = CandidateRunner {
        deadline: started_at.checked_add(limits.timeout),
        executor,
        program,
        dirs: OutputDirs::new(out, candidate)?,
        target,
    };

    let original = runner.try_candidate(&recorded.plan, "original run", CandidateLimits::NONE)?;
    // Leave time for the run that verifies the result.
    runner.deadline = started_at.checked_add(limits.timeout.saturating_sub(started_at.elapsed()));
    if runner.is_out_of_time() {
        runner.executor.check_signal()?;
        let timeout_s = limits.timeout.as_secs_f64();
        let text =
            format!("cannot shrink within {timeout_s} s: the runs are too slow. Raise --timeout.");
        return Err(FatalError::new(Exit::Unknown, text));
    }
    let Ok(trace) = original.outcome else {
        runner.executor.check_signal()?;
        return Err(not_reproduced_error(
            recorded,
            &runner.target,
            &executor.settings,
        ));
    };

    let mut shrinker = Shrinker::new(recorded.plan.clone(), trace).for_failure(&runner.target);
    let is_hasty = shrinker.shorten_recovery();
    let mut is_complete = search(&mut runner, &mut shrinker, limits.max_runs)?;
    // A complete search has tried this already.
    let mut without_faults = shrinker.test_without_faults(&mut |_, _| None);
    if is_hasty && !confirm(&mut runner, &mut shrinker)? {
        is_complete = search(&mut runner, &mut shrinker, limits.max_runs)?;
        without_faults = shrinker.test_without_faults(&mut |_, _| None);
    }
    runner.deadline = None;
    let verdict = finalize(&runner.dirs.best, &shrinker, &runner.executor.settings)?;
    if let Err(error) = runner.executor.check_signal() {
        let hint = format!("The smallest run so far is in {}", verdict.run_dir);
        return Err(error.with_hint(&hint));
    }

    runner.run(
        shrinker.best(),
        "verifying",
        &mut |_| {},
        &mut Probes::default(),
    )?;
    let comparison = compare_runs(
        &RunDir::open(&runner.dirs.best)?,
        &RunDir::open(&runner.dirs.candidate)?,
        &log_paths(&shrinker.best().layout),
    )?;
    // Best effort: the run is usable without its HTML report.
    let _ = save_html(&CommandOutcome::from_run(&verdict), &executor.settings);
    Ok(ShrunkRun {
        shrinker,
        verdict,
        is_complete,
        without_faults,
        is_reproducible: matches!(comparison, Comparison::Identical { .. }),
    })
}

/// Returns the failure that a shrunk run must reproduce.
pub(crate) fn shrink_target(recorded: &RecordedRun) -> Result<Target, FatalError> {
    let reason = match &recorded.verdict {
        None => "the run was stopped before it reached a verdict".to_owned(),
        Some(run) if let Some(target) = Target::from_checks(&run.checks) => return Ok(target),
        Some(run) if run.verdict == Verdict::Unknown => format!(
            "its result is UNKNOWN ({}), and only a failed run can be shrunk",
            run.summary
        ),
        Some(run) => format!(
            "its result is {}, and only a failed run can be shrunk",
            run.verdict.label()
        ),
    };
    let run = recorded.directory.path().display();
    let message = format!("cannot shrink {run}: {reason}.");
    Err(FatalError::new(Exit::BadData, message))
}

fn not_reproduced_error(
    recorded: &RecordedRun,
    target: &Target,
    settings: &Settings,
) -> FatalError {
    let run = recorded.directory.path().display();
    let text = if recorded.is_real_time() {
        format!(
            "cannot shrink {run}: it was recorded in real time, and a rerun did not reproduce the \
             failure ({target}). Find a seed that fails in virtual time with `splitbrain test \
             --time virtual --seeds 100 ...`, then shrink that run."
        )
    } else {
        format!(
            "cannot shrink {run}: a rerun did not reproduce the failure ({target}). Run \
             `{}` to see where it diverges and what has changed.",
            replay_command(recorded.directory.path(), settings)
        )
    };
    FatalError::new(Exit::Unknown, text)
}

/// Returns `dir` with a suffix. Removes a symbolic link of that name, which may have come with the
/// run and would redirect the output.
fn claim_sibling(dir: &Path, suffix: &str) -> std::io::Result<PathBuf> {
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let sibling = dir.with_file_name(format!("{name}{suffix}"));
    if lookup::is_symlink(&sibling) {
        fs::remove_file(&sibling)?;
    }
    Ok(sibling)
}

/// Runs the candidates that the shrinker proposes. Returns `false` if a limit or a signal stopped
/// the search early.
fn search(
    runner: &mut CandidateRunner<'_>,
    shrinker: &mut Shrinker,
    max_runs: u32,
) -> Result<bool, FatalError> {
    let mut fatal_error = None;
    let is_complete = shrinker.shrink(&mut |candidate, state| {
        let is_interrupted = runner.executor.signal_exit().is_some();
        if state.run_count() >= max_runs || runner.is_out_of_time() || is_interrupted {
            return None;
        }

        let (_, size) = state.sizes();
        let label = format!(
            "attempt {} (smallest so far: {size})",
            state.run_count() + 1
        );
        let limits = CandidateLimits {
            operations: state.max_operations(),
            ..CandidateLimits::NONE
        };
        let result = runner.try_candidate(candidate, &label, limits);
        match result.map(|run| run.outcome) {
            Ok(Err(Miss::Undecided)) if runner.is_out_of_time() => None,
            Ok(Err(_)) if runner.executor.signal_exit().is_some() => None,
            Ok(outcome) => Some(outcome),
            Err(error) => {
                fatal_error = Some(error);
                None
            }
        }
    });

    match fatal_error {
        Some(error) => Err(error),
        None => Ok(is_complete),
    }
}

/// Runs the smallest plan with its original recovery, whatever the time. If that does not fail,
/// returns false, and the original run is the best one again.
fn confirm(runner: &mut CandidateRunner<'_>, shrinker: &mut Shrinker) -> Result<bool, FatalError> {
    let deadline = runner.deadline.take();
    let mut fatal_error = None;
    let is_confirmed = shrinker.restore_recovery(&mut |plan, _| {
        let run = runner.try_candidate(plan, "full recovery", CandidateLimits::NONE);
        Some(run.map_err(|error| fatal_error = Some(error)).ok()?.outcome)
    });
    if let Some(error) = fatal_error {
        return Err(error);
    }
    if !is_confirmed {
        runner.executor.check_signal()?;
        runner.try_candidate(shrinker.best(), "original run", CandidateLimits::NONE)?;
    }
    runner.deadline = deadline;
    Ok(is_confirmed)
}

/// Writes `shrink.json` to the best run, and returns its verdict.
fn finalize(
    best: &Path,
    shrinker: &Shrinker,
    settings: &Settings,
) -> Result<VerdictDocument, FatalError> {
    let directory = RunDir::open(best)?;
    let mut verdict = directory.read_verdict()?;
    verdict.replay = replay_command(best, settings);
    directory.write_shrink_log(&to_json(shrinker, &verdict))?;
    Ok(verdict)
}
