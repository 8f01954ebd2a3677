//! The work that a campaign sends to its workers.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use checker::Verdict;
use results::VerdictDocument;
use results::campaign::RunRecord;
use results::document::ItemCause;
use results::outcome::CommandOutcome;
use results::quote::escape_and_truncate_end;
use results::run_dir::{
    SCENARIO_FILE, VERDICT_FILE, WORKLOAD_FILE, read_verdict, remove_tree, write_verdict,
};
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use workloads::RunOptions;
use workloads::random::Seed;

use crate::error::FatalError;
use crate::program::Program;
use crate::rerun::SearchLimits;
use crate::rerun::shrink::runner::shrink;
use crate::run::recorded_run::RecordedRun;
use crate::run::report::save_html;
use crate::run::{self, ExecutionMode, RunLocation, RunRequest, test_command};
use crate::supervisor::ClockMode;
use crate::workers::{Executor, MAX_SUMMARY_CHARS, Task, WorkerError};

/// The limits for shrinking one failure of a campaign.
const SHRINK_LIMITS: SearchLimits = SearchLimits {
    max_runs: 200,
    timeout: Duration::from_secs(60),
};

/// One run of a campaign.
#[derive(Serialize, Deserialize)]
pub(crate) struct RunTask {
    /// The record of the run, without its outcome.
    pub(super) record: RunRecord,
    pub(super) program: Program,
    pub(super) options: RunOptions,
    pub(super) seed: Seed,
    pub(super) clock: ClockMode,
    /// Whether the run is expected to fail. Expected failures are not rerun or shrunk.
    pub(super) must_fail: bool,
    /// Whether to shrink the run if it fails.
    pub(super) shrinks: bool,
}

impl Task for RunTask {
    const KIND: &'static str = "run";
    type Notice = ();
    type Output = RunRecord;

    /// Executes the run. An unexpected failure is rerun once to detect flakiness.
    fn execute(self, dir: &Path, executor: &mut Executor) -> Result<RunRecord, FatalError> {
        let dir = dir.join(&self.record.id);
        let mut run = self.run_or_reuse(&dir, executor)?;
        if run.has_machine_failed() {
            run = self.run_or_reuse(&dir, executor)?;
        }

        let is_unexpected =
            run.verdict == Verdict::Invalid && !self.must_fail && !run.is_interrupted();
        let mut flaky = false;
        if is_unexpected {
            let rerun_dir = dir.with_extension("again");
            let rerun = self.run_or_reuse(&rerun_dir, executor)?;
            flaky = rerun.verdict != Verdict::Invalid && !rerun.has_machine_failed();
            remove_tree(&rerun_dir)?;
        }

        if run.verdict == Verdict::Valid {
            let mode = ExecutionMode::from(run.time_mode);
            run.replay = test_command(
                &self.program,
                self.seed,
                &self.options,
                mode,
                &dir,
                &executor.settings,
            );
            keep_only_verdict(&dir, &run)?;
        } else if !self.must_fail {
            // Best effort: `splitbrain report` can regenerate the HTML report.
            let _ = save_html(&CommandOutcome::from_run(&run), &executor.settings);
        }

        executor.check_signal()?;
        if self.shrinks
            && is_unexpected
            && !flaky
            && let Ok(recorded) = RecordedRun::open(&dir)
        {
            // A run that cannot be shrunk, such as one in real time, is kept unchanged.
            let _ = shrink(&recorded, &self.program, None, SHRINK_LIMITS, executor);
        }
        Ok(complete_record(self.record, run, flaky))
    }
}

impl RunTask {
    /// Executes the run in `dir`, or reuses the verdict of a run that finished there before the
    /// campaign was killed.
    fn run_or_reuse(
        &self,
        dir: &Path,
        executor: &mut Executor,
    ) -> Result<VerdictDocument, FatalError> {
        if !lookup::is_symlink(dir)
            && let Ok(earlier) = read_verdict(dir)
            && !earlier.is_interrupted()
            && !earlier.is_worth_retrying()
            && earlier.circumstances.error.is_none()
        {
            return Ok(earlier);
        }

        remove_tree(dir)?;
        let request = RunRequest {
            program: self.program.clone(),
            seed: self.seed,
            options: self.options.clone(),
            clock: self.clock,
            location: RunLocation::Exact(dir.to_owned()),
            verify: false,
        };
        Ok(executor.block_on(async |stop, settings| {
            run::run(&request, &mut |_| {}, stop, settings).await
        })?)
    }
}

/// Completes the record of a run whose worker returned no result.
pub(super) fn record_worker_failure(planned: RunRecord, error: &WorkerError) -> RunRecord {
    RunRecord {
        verdict: Verdict::Unknown,
        machine_failed: true,
        event: None,
        cause: ItemCause::MachineOrProgram.into(),
        summary: escape_and_truncate_end(&error.to_string(), MAX_SUMMARY_CHARS),
        ..planned
    }
}

/// Adds the outcome of `run` to its record.
fn complete_record(planned: RunRecord, run: VerdictDocument, flaky: bool) -> RunRecord {
    let shorten = |text: &str| escape_and_truncate_end(text, MAX_SUMMARY_CHARS);
    let mut anomalies = BTreeMap::new();
    for (identity, summary) in run.distinct_anomalies() {
        anomalies.insert(shorten(&identity), shorten(summary));
    }

    RunRecord {
        verdict: run.verdict,
        flaky,
        untested: run.is_untested(),
        machine_failed: run.is_worth_retrying(),
        cause: run.cause().to_owned(),
        summary: if run.verdict == Verdict::Valid {
            String::new()
        } else {
            shorten(&run.summary)
        },
        anomalies,
        assertions: workloads::checks::satisfied_assertions(&run.checks),
        event: planned
            .event
            .filter(|_| workloads::checks::has_aimed_fault(&run.checks)),
        wall_ms: (run.stats.wall_s * 1e3) as u64,
        journal_hash: if run.replayable {
            run.journal_hash
        } else {
            String::new()
        },
        ..planned
    }
}

/// Writes the verdict of a passing run, and deletes every other file that its rerun command does
/// not name.
fn keep_only_verdict(dir: &Path, run: &VerdictDocument) -> Result<(), FatalError> {
    write_verdict(dir, run)?;
    let kept = [VERDICT_FILE, WORKLOAD_FILE, SCENARIO_FILE];
    for file in dir.read_dir()?.flatten() {
        if kept.iter().all(|name| file.file_name() != *name) {
            remove_tree(&file.path())?;
        }
    }
    Ok(())
}
