//! Runs candidate plans, and keeps the files of the smallest one that fails.

use std::fs;
use std::path::PathBuf;
use std::time::Instant;

use engine::plan::Plan;
use results::run_dir::{VERDICT_FILE, remove_result};
use results::{RunDir, VerdictDocument};
use sandbox::lookup;

use super::{Miss, Target, TraceCollector, TrialOutcome};
use crate::driver::virtual_time::Probes;
use crate::error::FatalError;
use crate::program::Program;
use crate::rerun::Rerun;
use crate::rerun::replay::runner::move_run;
use crate::run::{EventCallback, RunLocation};
use crate::supervisor::ClockMode;
use crate::workers::Executor;

/// A runner that tests candidate plans for the target failure.
pub(super) struct CandidateRunner<'a> {
    pub(super) executor: &'a mut Executor,
    pub(super) program: &'a Program,
    pub(super) dirs: OutputDirs,
    pub(super) target: Target,
    /// The real time at which a run in progress is stopped.
    pub(super) deadline: Option<Instant>,
}

/// The size above which a candidate is of no use.
#[derive(Debug, Clone, Copy)]
pub(super) struct CandidateLimits {
    /// The operations of a run that may become the best.
    pub(super) operations: usize,
    /// The messages after which the run is abandoned.
    pub(super) messages: Option<u64>,
}

impl CandidateLimits {
    pub(super) const NONE: Self = Self {
        operations: usize::MAX,
        messages: None,
    };
}

/// The result of running a candidate.
pub(super) struct CandidateRun {
    pub(super) outcome: TrialOutcome,
    /// The verdict. It has the directory of the best run, if the candidate has become that.
    pub(super) verdict: VerdictDocument,
}

impl CandidateRunner<'_> {
    pub(super) fn run(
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

    pub(super) fn is_out_of_time(&self) -> bool {
        self.deadline.is_some_and(|deadline| now() >= deadline)
    }

    /// Runs a candidate. If it reproduces the failure and is not too large, it becomes the best.
    pub(super) fn try_candidate(
        &mut self,
        plan: &Plan,
        label: &str,
        limits: CandidateLimits,
    ) -> Result<CandidateRun, FatalError> {
        let mut collector = TraceCollector::new(plan);
        let mut probes = Probes {
            max_messages: limits.messages,
            ..Probes::default()
        };
        let mut verdict = self.run(
            plan,
            label,
            &mut |event| collector.on_event(event),
            &mut probes,
        )?;

        let messages = verdict.stats.messages.all;
        let is_abandoned = limits.messages.is_some_and(|limit| messages > limit);
        let found = if verdict.is_interrupted() || self.is_out_of_time() {
            Err(Miss::Undecided)
        } else if is_abandoned && !verdict.is_complete() {
            Err(Miss::Skipped)
        } else {
            self.target.find_in(&verdict.checks)
        };
        collector.rank_faults(&verdict);
        let mut outcome = found.map(|()| collector.finish(&verdict.checks, verdict.failed_round()));
        if let Ok(trace) = &mut outcome {
            let switches = probes.switches.iter();
            trace.switches = switches
                .map(|switch| (switch.id, switch.duration))
                .collect();
            if trace.operations.len() <= limits.operations {
                let OutputDirs { best, candidate } = &self.dirs;
                verdict = move_run(candidate, best, &self.executor.settings)?;
            }
        }
        Ok(CandidateRun { outcome, verdict })
    }
}

#[expect(clippy::disallowed_methods, reason = "a deadline is in real time")]
pub(super) fn now() -> Instant {
    Instant::now()
}

/// The run directories of the best run so far and of the current candidate.
pub(super) struct OutputDirs {
    pub(super) best: PathBuf,
    pub(super) candidate: PathBuf,
}

impl OutputDirs {
    /// Creates the directory `best`, so that a search fails before it starts if that is impossible.
    pub(super) fn new(best: PathBuf, candidate: PathBuf) -> Result<Self, FatalError> {
        RunDir::create_at(&best)?;
        Ok(Self { best, candidate })
    }
}

impl Drop for OutputDirs {
    fn drop(&mut self) {
        // Ignore errors: the candidate directory may not exist.
        let _ = remove_result(&self.candidate);
        if !lookup::exists(self.best.join(VERDICT_FILE)) {
            let _ = fs::remove_dir(&self.best);
        }
    }
}
