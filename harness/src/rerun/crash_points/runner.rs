//! `splitbrain test --crash-points`: reruns one seed with power lost at each sync in turn.
//!
//! The result is a single run. If a crash point fails, it is that run. Otherwise it is the run that
//! counted the syncs, with an additional check for the sweep.

use std::path::Path;

use checker::Verdict;
use results::quote::escape_and_truncate_end;
use results::{RunDir, VerdictDocument};

use super::CrashPointSweep;
use crate::error::FatalError;
use crate::program::sandbox_policy::ScratchDir;
use crate::rerun::Rerun;
use crate::run::{self, RunRequest};
use crate::workers::{Batch, Executor, MAX_SUMMARY_CHARS, ProgressLine, TaskResult};

/// Sweeps at most `max_points` of the syncs that `baseline`, the result of `request`, has counted.
/// Returns `baseline` unchanged if it did not pass.
pub(crate) fn sweep(
    request: &RunRequest,
    baseline: VerdictDocument,
    max_points: u64,
    executor: &mut Executor,
) -> Result<VerdictDocument, FatalError> {
    if baseline.verdict != Verdict::Valid {
        return Ok(baseline);
    }

    let sync_count = baseline.stats.syncs.unwrap_or(0);
    let mut sweep = CrashPointSweep::new(sync_count, max_points);
    // The stored run must not pass if this process dies during the sweep.
    save_with_check(baseline.clone(), &sweep)?;

    let mut progress = executor.reporter.progress("crash points");
    progress.set_total(sweep.point_count() as usize, None);
    let mut batch = SweepBatch {
        request,
        sweep: &mut sweep,
        progress,
    };
    executor.run_batch(ScratchDir::create(&executor.settings)?.path(), &mut batch)?;
    drop(batch);

    let mut verdict = baseline;
    if let Some((sync, _)) = sweep.first_failure()
        && executor.signal_exit().is_none()
    {
        executor.reporter.info(&format!(
            "Losing power at sync {sync} of {sync_count} did not pass. Running it again with \
             --option power_at_sync={sync}."
        ));
        let request = with_crash_point(request, sync);
        verdict = executor.block_on(async |stop, settings| {
            run::run(&request, &mut |_| {}, stop, settings).await
        })?;
        if verdict.verdict != Verdict::Valid {
            return Ok(verdict);
        }
    }

    save_with_check(verdict, &sweep)
}

/// Adds the current result of the sweep to a run, and saves its verdict.
fn save_with_check(
    verdict: VerdictDocument,
    sweep: &CrashPointSweep,
) -> Result<VerdictDocument, FatalError> {
    let verdict = run::with_check(verdict, sweep.to_check());
    RunDir::open(Path::new(&verdict.run_dir))?.write_verdict(&verdict)?;
    Ok(verdict)
}

struct SweepBatch<'a> {
    request: &'a RunRequest,
    sweep: &'a mut CrashPointSweep,
    progress: Box<dyn ProgressLine>,
}

impl Batch for SweepBatch<'_> {
    type Task = Rerun;
    /// The number of the sync.
    type Tag = u64;

    fn next_task(&mut self, _: bool) -> Result<Option<(u64, Rerun)>, FatalError> {
        let Some(sync) = self.sweep.start_next() else {
            return Ok(None);
        };
        let plan = with_crash_point(self.request, sync).to_plan()?;
        Ok(Some((sync, Rerun::new(plan, &self.request.program))))
    }

    fn on_finish(&mut self, sync: u64, result: TaskResult<Rerun>) -> Result<(), FatalError> {
        let (verdict, summary) = match result {
            Ok(trial) => (
                trial.verdict,
                escape_and_truncate_end(&trial.summary, MAX_SUMMARY_CHARS),
            ),
            Err(error) => (Verdict::Unknown, error.to_string()),
        };
        self.progress
            .on_job_finished(&format!("sync {sync}"), verdict);
        self.sweep.record(sync, verdict, summary);
        Ok(())
    }
}

fn with_crash_point(request: &RunRequest, sync: u64) -> RunRequest {
    let mut request = request.clone();
    request.options.power_at_sync = Some(sync);
    request
}
