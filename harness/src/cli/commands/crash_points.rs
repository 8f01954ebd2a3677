//! `splitbrain test --crash-points`: reruns one seed with power lost at each sync in turn.
//!
//! The result is a single run. If a crash point fails, it is that run. Otherwise it is the run that
//! counted the syncs, with an additional check for the sweep.

use std::path::Path;

use checker::Verdict;
use results::campaign::RunRecord;
use results::run_dir::remove_tree;
use results::{RunDir, VerdictDocument};
use workloads::RunOptions;

use super::test::TestArgs;
use super::worker::{Job, RunTask, Task};
use crate::batch::WorkerPool;
use crate::cli::CliError;
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;
use crate::cli::output::progress::BatchProgress;
use crate::explore::crash_points::CrashPointSweep;
use crate::run::{self, RunRequest};

/// Sweeps the syncs that `baseline`, the result of `request`, has counted. Returns `baseline`
/// unchanged if it did not pass, or if `args` do not ask for a sweep.
pub(super) async fn sweep(
    args: &TestArgs,
    request: &RunRequest,
    baseline: VerdictDocument,
    interrupts: &mut InterruptListener,
    output: &Output,
) -> Result<VerdictDocument, CliError> {
    let (Some(max_points), Verdict::Valid) = (args.crash_points, baseline.verdict) else {
        return Ok(baseline);
    };
    let sync_count = baseline.stats.syncs.unwrap_or(0);
    let mut sweep = CrashPointSweep::new(sync_count, max_points.unwrap_or(u64::MAX));
    run_points(args, request, &mut sweep, interrupts, output).await?;
    let mut verdict = baseline;
    if let (Some((sync, _)), None) = (sweep.first_failure(), interrupts.exit_code()) {
        output.info(&format!(
            "Losing power at sync {sync} of {sync_count} did not pass. Running it again with \
             --option power_at_sync={sync}."
        ));
        let request = RunRequest {
            options: with_crash_point(&request.options, sync),
            ..request.clone()
        };
        verdict = run::run(&request, &mut |_| {}, &mut interrupts.cancellation).await?;
        if verdict.verdict != Verdict::Valid {
            return Ok(verdict);
        }
    }
    let verdict = run::with_check(verdict, sweep.to_check());
    RunDir::open(Path::new(&verdict.run_dir))?.write_verdict(&verdict)?;
    Ok(verdict)
}

/// Runs the crash points in worker processes, whose run directories are temporary.
async fn run_points(
    args: &TestArgs,
    request: &RunRequest,
    sweep: &mut CrashPointSweep,
    interrupts: &mut InterruptListener,
    output: &Output,
) -> Result<(), CliError> {
    let scratch = tempfile::tempdir()?;
    let run_dir = |sync: u64| scratch.path().join(sync.to_string());
    let mut pool: WorkerPool<u64, RunRecord> = WorkerPool::new(scratch.path(), None)?;
    let mut progress =
        BatchProgress::new(output, "crash points", sweep.point_count() as usize, None);
    loop {
        while let Some(sync) = pool.has_capacity().then(|| sweep.start_next()).flatten() {
            let task = RunTask {
                program: request.program.clone(),
                options: with_crash_point(&request.options, sync),
                // The caller reruns a failure, so the worker need not.
                must_fail: true,
                shrinks: false,
            };
            let job = Job {
                dir: run_dir(sync),
                seed: request.seed,
                given_seed: results::seed::cli_arg(),
                clock: request.clock,
                limits: args.program.limits.clone(),
                task: Task::Run(Box::new(task)),
            };
            pool.spawn(sync, &job)?;
        }
        let Some((sync, result)) = interrupts.wait_for_job(&mut pool).await else {
            return Ok(());
        };
        remove_tree(&run_dir(sync))?;
        let (verdict, summary) = match result {
            Ok(record) => (record.verdict, record.summary),
            Err(_) if interrupts.exit_code().is_some() => continue,
            Err(error) => (Verdict::Unknown, error),
        };
        progress.on_job_finished(&format!("sync {sync}"), verdict);
        sweep.record(sync, verdict, summary);
    }
}

fn with_crash_point(options: &RunOptions, sync: u64) -> RunOptions {
    RunOptions {
        power_at_sync: Some(sync),
        ..options.clone()
    }
}
