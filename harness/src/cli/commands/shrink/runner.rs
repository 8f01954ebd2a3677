//! Runs shrink candidates and keeps the smallest one that fails.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

use results::run_dir::{RunDirError, remove_tree};
use results::{RunDir, VerdictDocument};

use super::super::replay::compare_journals;
use super::ShrinkArgs;
use crate::cli::CliError;
use crate::cli::trial_runner::TrialRunner;
use crate::explore::shrink::{FailureSignature, OperationCollector, Shrinker, TrialOutcome};
use crate::plan::Plan;
use crate::run::recorded_run::RecordedRun;
use crate::run::{Comparison, replay_command};

/// A runner that tests candidate plans for the target failure.
pub(super) struct CandidateRunner<'a> {
    pub(super) trial_runner: TrialRunner<'a>,
    pub(super) dirs: OutputDirs,
    pub(super) target: FailureSignature,
}

impl CandidateRunner<'_> {
    /// Runs a candidate. If it reproduces the target failure, it replaces the best run.
    pub(super) fn try_candidate(
        &mut self,
        plan: &Plan,
        label: &str,
    ) -> Result<TrialOutcome, CliError> {
        let mut issued = OperationCollector::new(plan);
        let candidate = self.dirs.candidate.clone();
        let mut on_event = |event: &workloads::Event| issued.on_event(event);
        let verdict = self
            .trial_runner
            .run(plan, &candidate, label, &mut on_event)?;
        if verdict.interrupted || !self.target.matches(&verdict.checks) {
            return Ok(TrialOutcome::NotReproduced);
        }
        self.dirs.promote_candidate()?;
        Ok(TrialOutcome::Reproduced(issued.into_operations()))
    }

    /// Runs the candidates that the shrinker proposes. Returns `false` if a limit or a signal
    /// stopped the search early.
    #[expect(clippy::disallowed_methods, reason = "--timeout is real time")]
    pub(super) fn search(
        &mut self,
        shrinker: &mut Shrinker,
        args: &ShrinkArgs,
    ) -> Result<bool, CliError> {
        let started_at = Instant::now();
        let limit = Duration::from_secs(args.timeout);
        let mut failure = Ok(());
        let is_complete = shrinker.shrink(|candidate, state| {
            if state.run_count() >= args.max_runs || started_at.elapsed() >= limit {
                return None;
            }
            let (_, size) = state.sizes();
            let label = format!(
                "attempt {} (smallest so far: {size})",
                state.run_count() + 1
            );
            let trial = self.try_candidate(candidate, &label);
            let trial = trial.map_err(|error| failure = Err(error)).ok()?;
            self.trial_runner
                .signal_exit_code()
                .is_none()
                .then_some(trial)
        });
        failure.map(|()| is_complete)
    }

    /// Reruns the smallest plan, and returns whether it produces the same journal.
    pub(super) fn verify_reproducible(&mut self, plan: &Plan) -> Result<bool, CliError> {
        let candidate = self.dirs.candidate.clone();
        self.trial_runner
            .run(plan, &candidate, "verifying", &mut |_| {})?;
        let best = RecordedRun::open(&self.dirs.best)?;
        let comparison = compare_journals(&best, &RunDir::open(&candidate)?)?;
        Ok(matches!(comparison, Comparison::Identical { .. }))
    }
}

/// The run directories of the best run so far and of the current candidate.
pub(super) struct OutputDirs {
    pub(super) best: PathBuf,
    candidate: PathBuf,
}

impl OutputDirs {
    /// Creates the directory `best`. Candidates use the same path with `~` appended.
    pub(super) fn new(best: PathBuf) -> Result<Self, CliError> {
        // Fail before the search starts if the directory cannot be created.
        RunDir::create_at(&best)?;
        let name = best.file_name().unwrap_or_default().to_string_lossy();
        let candidate = best.with_file_name(format!("{name}~"));
        Ok(Self { best, candidate })
    }

    /// Replaces the best run with the candidate.
    fn promote_candidate(&self) -> io::Result<()> {
        remove_tree(&self.best)?;
        fs::rename(&self.candidate, &self.best)
    }

    /// Points the verdict of the best run at its final directory, writes `shrink.json` there, and
    /// returns the updated verdict.
    pub(super) fn finalize(
        &self,
        shrink_json: impl FnOnce(&VerdictDocument) -> serde_json::Value,
    ) -> Result<VerdictDocument, CliError> {
        let directory = RunDir::open(&self.best)?;
        let mut verdict = directory.read_verdict()?;
        verdict.run_dir = self.best.to_string_lossy().into_owned();
        verdict.replay = replay_command(&self.best);
        directory.write_verdict(&verdict)?;
        directory.write_shrink_log(&shrink_json(&verdict))?;
        Ok(verdict)
    }
}

impl Drop for OutputDirs {
    fn drop(&mut self) {
        // Ignore errors: the candidate directory may not exist.
        let _ = remove_tree(&self.candidate);
        if !Path::new(&self.best)
            .join(results::run_dir::VERDICT_FILE)
            .exists()
        {
            let _ = fs::remove_dir(&self.best);
        }
    }
}

impl From<RunDirError> for CliError {
    fn from(error: RunDirError) -> Self {
        Self::new(error.exit_code(), error.to_string())
    }
}
