//! Runs shrink candidates and keeps the smallest one that fails.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use engine::plan::Plan;
use results::outcome::CommandOutcome;
use results::run_dir::remove_tree;
use results::{Exit, RunDir, VerdictDocument};
use sandbox::lookup;
use workloads::Event;

use super::report::to_json;
use super::{
    FailureSignature, NoFailureError, OperationCollector, RunTrace, Shrinker, TrialOutcome,
};
use crate::driver::virtual_time::Probes;
use crate::error::FatalError;
use crate::program::{Program, Settings};
use crate::rerun::replay::runner::move_run;
use crate::rerun::{Rerun, SearchLimits};
use crate::run::recorded_run::RecordedRun;
use crate::run::report::save_html;
use crate::run::{Comparison, EventCallback, RunLocation, compare_runs, log_paths, replay_command};
use crate::supervisor::ClockMode;
use crate::workers::Executor;

/// The result of shrinking a run.
pub(crate) struct ShrunkRun {
    pub(crate) shrinker: Shrinker,
    /// The verdict of the smallest run.
    pub(crate) verdict: VerdictDocument,
    /// Whether the search finished before it reached a limit.
    pub(crate) is_complete: bool,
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
        None => claim_sibling(recorded.directory.path(), "-shrunk")?,
    };
    let started_at = now();
    let mut runner = CandidateRunner {
        deadline: started_at.checked_add(limits.timeout),
        executor,
        program,
        dirs: OutputDirs::new(out)?,
        target,
    };

    let outcome = runner.try_candidate(&recorded.plan, "original run", usize::MAX)?;
    // Leave time for the run that verifies the result.
    runner.deadline = started_at.checked_add(limits.timeout.saturating_sub(started_at.elapsed()));
    if runner.is_out_of_time() {
        runner.executor.check_signal()?;
        let timeout_s = limits.timeout.as_secs_f64();
        let text =
            format!("cannot shrink within {timeout_s} s: the runs are too slow. Raise --timeout.");
        return Err(FatalError::new(Exit::Unknown, text));
    }
    let TrialOutcome::Reproduced(trace) = outcome else {
        runner.executor.check_signal()?;
        return Err(not_reproduced_error(
            recorded,
            &runner.target,
            &executor.settings,
        ));
    };

    let mut shrinker = Shrinker::new(recorded.plan.clone(), trace).for_failure(&runner.target);
    let is_complete = runner.search(&mut shrinker, limits.max_runs)?;
    runner.deadline = None;
    let verdict = runner.dirs.finalize(&shrinker, &runner.executor.settings)?;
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
        is_reproducible: matches!(comparison, Comparison::Identical { .. }),
    })
}

#[expect(clippy::disallowed_methods, reason = "--timeout is real time")]
fn now() -> Instant {
    Instant::now()
}

/// Returns the failure that a shrunk run must reproduce.
pub(crate) fn shrink_target(recorded: &RecordedRun) -> Result<FailureSignature, FatalError> {
    let signature = match &recorded.verdict {
        Some(verdict) => FailureSignature::from_verdict(verdict),
        None => Err(NoFailureError::Stopped),
    };
    signature.map_err(|reason| {
        let run = recorded.directory.path().display();
        FatalError::new(Exit::BadData, format!("cannot shrink {run}: {reason}."))
    })
}

fn not_reproduced_error(
    recorded: &RecordedRun,
    target: &FailureSignature,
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

/// A runner that tests candidate plans for the target failure.
struct CandidateRunner<'a> {
    executor: &'a mut Executor,
    program: &'a Program,
    dirs: OutputDirs,
    target: FailureSignature,
    /// The real time at which a run in progress is stopped.
    deadline: Option<Instant>,
}

impl CandidateRunner<'_> {
    fn run(
        &mut self,
        plan: &Plan,
        label: &str,
        on_event: EventCallback<'_>,
        probes: &mut Probes,
    ) -> Result<VerdictDocument, FatalError> {
        self.executor.stop_runs_at(self.deadline);
        let result = Rerun::new(plan.clone(), self.program).record(
            &RunLocation::Exact(self.dirs.candidate.clone()),
            ClockMode::Auto,
            label,
            on_event,
            self.executor,
            probes,
        );
        self.executor.stop_runs_at(None);
        result
    }

    fn is_out_of_time(&self) -> bool {
        self.deadline.is_some_and(|deadline| now() >= deadline)
    }

    /// Runs a candidate. If it reproduces the failure and is not too large, it becomes the best.
    fn try_candidate(
        &mut self,
        plan: &Plan,
        label: &str,
        max_operations: usize,
    ) -> Result<TrialOutcome, FatalError> {
        let mut issued = OperationCollector::new(plan);
        let mut probes = Probes::default();
        let mut idle_faults = BTreeSet::from_iter(0..plan.faults.len());
        let mut on_event = |event: &Event| {
            issued.on_event(event);
            if let Event::Fault(fault) = event {
                idle_faults.remove(&fault.id);
            }
        };
        let verdict = self.run(plan, label, &mut on_event, &mut probes)?;
        if verdict.is_interrupted()
            || self.is_out_of_time()
            || !self.target.matches(&verdict.checks)
        {
            return Ok(TrialOutcome::NotReproduced);
        }

        let operations = issued.into_operations();
        if operations.len() <= max_operations {
            move_run(
                &self.dirs.candidate,
                &self.dirs.best,
                &self.executor.settings,
            )?;
        }
        let switches = probes
            .switches
            .iter()
            .map(|switch| (switch.id, switch.duration))
            .collect();
        Ok(TrialOutcome::Reproduced(RunTrace {
            operations,
            switches,
            idle_faults,
        }))
    }

    /// Runs the candidates that the shrinker proposes. Returns `false` if a limit or a signal
    /// stopped the search early.
    fn search(&mut self, shrinker: &mut Shrinker, max_runs: u32) -> Result<bool, FatalError> {
        let mut fatal_error = None;
        let is_complete = shrinker.shrink(|candidate, state| {
            if state.run_count() >= max_runs || self.is_out_of_time() {
                return None;
            }

            let (_, size) = state.sizes();
            let label = format!(
                "attempt {} (smallest so far: {size})",
                state.run_count() + 1
            );
            match self.try_candidate(candidate, &label, state.max_operations()) {
                Ok(_) if self.executor.signal_exit().is_some() => None,
                Ok(TrialOutcome::NotReproduced) if self.is_out_of_time() => None,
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
}

/// The run directories of the best run so far and of the current candidate.
struct OutputDirs {
    best: PathBuf,
    candidate: PathBuf,
}

impl OutputDirs {
    /// Creates the directory `best`. Candidates use the same path with `~` appended.
    fn new(best: PathBuf) -> Result<Self, FatalError> {
        // Fail before the search starts if the directory cannot be created.
        RunDir::create_at(&best)?;
        let candidate = claim_sibling(&best, "~")?;
        Ok(Self { best, candidate })
    }

    /// Writes `shrink.json` to the best run, and returns its verdict.
    fn finalize(
        &self,
        shrinker: &Shrinker,
        settings: &Settings,
    ) -> Result<VerdictDocument, FatalError> {
        let directory = RunDir::open(&self.best)?;
        let mut verdict = directory.read_verdict()?;
        verdict.replay = replay_command(&self.best, settings);
        directory.write_shrink_log(&to_json(shrinker, &verdict))?;
        Ok(verdict)
    }
}

impl Drop for OutputDirs {
    fn drop(&mut self) {
        // Ignore errors: the candidate directory may not exist.
        let _ = remove_tree(&self.candidate);
        if !lookup::exists(self.best.join(results::run_dir::VERDICT_FILE)) {
            let _ = fs::remove_dir(&self.best);
        }
    }
}
