//! Executes the runs of a campaign in parallel, with support for resuming and sharding.
//!
//! - `plan`: the cells of the campaign, and the hash that identifies them.
//! - `calibration`: measures the programs before the first run.
//! - `directory`: loads, merges and finalizes the results.
//! - `tasks`: the work of one worker.
//! - `shard`: detects the shard of a CI job.

mod calibration;
mod directory;
mod plan;
mod shard;
mod tasks;

use std::collections::BTreeMap;
use std::time::Duration;

use checker::Verdict;
use checker::formatting::pluralize;
use results::campaign::{
    CampaignDir, Cell, KnownFailures, Manifest, RUNS_DIR, Records, RunRecord, TimeBudget,
};
use results::outcome::CommandOutcome;
use results::run_dir::{DirLock, ResultKind};
use results::writing::Inputs;
use sandbox::lookup;
use serde_json::json;
use workloads::campaign::{CampaignScheduler, PlannedRun};

use crate::error::FatalError;
use crate::os::Deadline;
use crate::program::Program;
use crate::program::fingerprint::installed::InstalledFiles;
use crate::run::report::missing_pages;
use crate::run::store::{claim_dir, result_dir};
use crate::workers::{Batch, EventLog, Executor, ProgressLine, TaskResult, WorkerError};
pub(crate) use calibration::CalibrationTask;
pub(crate) use directory::{CampaignPaths, merge, refuse_damage};
pub(crate) use plan::CampaignPlan;
pub(crate) use shard::detect_shard;
pub(crate) use tasks::RunTask;

/// A shard of a campaign that is ready to run.
pub(crate) struct CampaignRequest<'a> {
    pub(crate) plan: CampaignPlan,
    pub(crate) manifest: Manifest,
    /// The program of each cell.
    pub(crate) programs: Vec<Program>,
    /// Whether to start no more runs after the first failure.
    pub(crate) fail_fast: bool,
    /// Receives a `run` event for each finished run.
    pub(crate) log: EventLog<'a>,
}

/// Runs a campaign, or resumes an unfinished one with the same plan. Also returns the lock on the
/// directory of the results.
pub(crate) fn run(
    mut request: CampaignRequest<'_>,
    paths: CampaignPaths,
    executor: &mut Executor,
) -> Result<(CommandOutcome, DirLock), FatalError> {
    // A plan that has overlooked a file must not be saved, because no resume would match it.
    lookup::check()?;

    let manifest = &request.manifest;
    let campaign = &request.plan.campaign;
    let end = campaign
        .time_limit_minutes
        .map(|minutes| Deadline::after(Duration::from_secs_f64(minutes * 60.0)));
    let out = paths.out.or_else(|| directory::find_unfinished(manifest));
    let path = result_dir(out, &format!("campaign-{}", manifest.name), campaign.seed)?;
    let dir = CampaignDir(&path);
    let lock = claim_dir(&path, ResultKind::Campaign)?;

    let mut installed = InstalledFiles::new(&executor.settings);
    let (mut records, inputs) = resume(dir, manifest, &mut installed, executor)?;
    records.manifest.budget = end.map(|end| TimeBudget {
        start_ms: now_ms(),
        length_s: end.remaining().as_secs_f64().round() as u64,
    });
    let previous = directory::choose_previous(dir, &records.manifest, paths.compare.as_deref())?;
    dir.write(&records)?;

    if !request.plan.clock.is_virtual() {
        executor
            .reporter
            .info("The runs use real time, so a failure may not replay.");
    }
    let runs_dir = path.join(RUNS_DIR);
    let failed_baselines = calibration::calibrate(&mut request, &runs_dir, executor)?;
    record_calibration(&request, failed_baselines, &mut records)?;
    dir.write(&records)?;
    let previous_records = previous
        .as_ref()
        .and_then(|dir| CampaignDir(dir).read().ok());
    let retests =
        previous_records.map_or_else(BTreeMap::new, |earlier| plan_retests(&request, &earlier));
    let schedule = build_schedule(&request.plan, &retests, &records);

    let mut progress = executor.reporter.progress("runs");
    progress.set_total(schedule.remaining(), end.map(Deadline::remaining));
    let mut batch = RunBatch {
        request: &request,
        dir,
        known_failures: known_failures(&records),
        has_found_failure: records
            .runs
            .values()
            .any(|run| run.is_baseline && run.verdict == Verdict::Invalid),
        records: &mut records,
        schedule,
        retests,
        progress,
        end,
        installed,
        inputs,
        are_inputs_saved: true,
    };
    executor.run_batch(&runs_dir, &mut batch)?;
    drop(batch);

    records.manifest.budget = None;
    if executor.signal_exit().is_none() {
        records.manifest.ended.insert(request.manifest.shard);
    }
    let outcome = directory::finish(dir, records, previous.as_deref(), &*executor.reporter)?;
    Ok((outcome, lock))
}

#[expect(clippy::disallowed_methods, reason = "the dashboard shows real time")]
fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// Returns the records in `dir` that are still valid, with the inputs of their runs.
fn resume(
    dir: CampaignDir<'_>,
    manifest: &Manifest,
    installed: &mut InstalledFiles,
    executor: &Executor,
) -> Result<(Records, Inputs), FatalError> {
    let CampaignDir(path) = dir;
    let reporter = &*executor.reporter;
    let mut records = directory::load_existing_records(dir, manifest, reporter)?;
    let inputs = directory::discard_stale_runs(path, &mut records, manifest, installed, reporter)?;
    records.manifest.ended.clear();

    if !records.runs.is_empty() {
        let kept_runs = records.runs.values().filter(|run| !run.machine_failed);
        let completed = pluralize(kept_runs.count(), "run");
        let path = path.display();
        reporter.info(&format!("Resuming {path} ({completed} already completed)."));
    }
    if let Err(error) = missing_pages::save_for_campaign(path, &records, &executor.settings) {
        reporter.info(&format!("Cannot write the HTML report: {error}"));
    }
    Ok((records, inputs))
}

/// Enters the tables of roles and faults, and replaces the baselines of an earlier attempt.
fn record_calibration(
    request: &CampaignRequest<'_>,
    failed_baselines: Vec<RunRecord>,
    records: &mut Records,
) -> Result<(), FatalError> {
    let campaign = &request.plan.campaign;
    records.manifest.injections = (0..campaign.cells.len())
        .map(|cell| campaign.injections(cell))
        .collect();

    records.runs.retain(|_, run| !run.is_baseline);
    for record in failed_baselines {
        (request.log)(
            "run",
            json!({"cell": request.manifest.cells[record.cell], "run": record}),
        )?;
        records.insert(record);
    }
    Ok(())
}

/// Returns the failures of each cell.
fn known_failures(records: &Records) -> Vec<KnownFailures> {
    let mut known = vec![KnownFailures::default(); records.manifest.cells.len()];
    for run in records.runs.values() {
        known[run.cell].insert(run);
    }
    known
}

/// The failing plans of the previous campaign, by cell and number. Each replaces the run with its
/// number, from which it differs only if the seed or a measurement has changed.
type Retests = BTreeMap<(usize, u32), PlannedRun>;

/// Draws the failing runs of `previous` again, unless their options have changed.
fn plan_retests(request: &CampaignRequest<'_>, previous: &Records) -> Retests {
    let mut retests = Retests::new();
    for record in previous.failing_examples() {
        let earlier = &previous.manifest.cells[record.cell];
        let is_same = |cell: &Cell| {
            cell.control.is_none()
                && cell.program == earlier.program
                && cell.label() == earlier.label()
        };
        if let Some(cell) = request.manifest.cells.iter().position(is_same)
            && let Some(basis) = &record.basis
            && let Ok(basis) = serde_json::from_str(basis)
        {
            let run = request
                .plan
                .campaign
                .plan_run_again(cell, record.number, &basis);
            if run.plan_hash() == record.plan_hash {
                retests.insert((cell, record.number), run);
            }
        }
    }
    retests
}

/// Schedules the runs of this shard that have no record yet, or that the machine has spoiled. The
/// `retests` and their cells get priority.
fn build_schedule(plan: &CampaignPlan, retests: &Retests, records: &Records) -> CampaignScheduler {
    let manifest = &records.manifest;
    let is_due = |cell, number| {
        let record = records.runs.get(&(cell, number));
        let has_ended = records
            .runs
            .get(&(cell, 0))
            .is_some_and(|run| run.is_baseline);
        !has_ended
            && manifest.shard.contains(cell, number)
            && record.is_none_or(|run| run.machine_failed)
    };
    let has_failed_before = |cell| retests.range((cell, 0)..(cell + 1, 0)).next().is_some();
    let mut schedule = CampaignScheduler::new(&plan.campaign, is_due, has_failed_before);
    for &(cell, number) in retests.keys() {
        schedule.prioritize(cell, number);
    }
    schedule
}

/// The runs that are due. Each one that starts gets a record, unless a signal or an error leaves
/// the whole campaign unfinished.
struct RunBatch<'a> {
    request: &'a CampaignRequest<'a>,
    dir: CampaignDir<'a>,
    records: &'a mut Records,
    schedule: CampaignScheduler,
    retests: Retests,
    progress: Box<dyn ProgressLine>,
    /// The end of the time budget.
    end: Option<Deadline>,
    has_found_failure: bool,
    known_failures: Vec<KnownFailures>,
    installed: InstalledFiles,
    /// The installed files that any run has read.
    inputs: Inputs,
    are_inputs_saved: bool,
}

/// A run that a worker is executing.
struct StartedRun {
    /// The record without an outcome.
    planned: RunRecord,
    /// The real time since the start of the batch.
    started_at: Duration,
}

impl Batch for RunBatch<'_> {
    type Task = RunTask;
    type Tag = StartedRun;

    fn next_task(&mut self, _: bool) -> Result<Option<(StartedRun, RunTask)>, FatalError> {
        let plan = &self.request.plan;
        let elapsed = self.progress.elapsed();
        let is_past_deadline = self.end.is_some_and(Deadline::has_passed)
            || (self.request.fail_fast && self.has_found_failure);
        let Some((cell, number)) = self.schedule.start_next(is_past_deadline) else {
            return Ok(None);
        };

        let retest = self.retests.remove(&(cell, number));
        let run = retest.unwrap_or_else(|| plan.campaign.plan_run(cell, number));
        let mut task = RunTask::new(self.request, cell, number, run);
        task.end = self.end;
        task.known_failures.clone_from(&self.known_failures[cell]);
        let tag = StartedRun {
            planned: task.record.clone(),
            started_at: elapsed,
        };
        Ok(Some((tag, task)))
    }

    fn on_notice(&mut self, tag: &StartedRun, _: tasks::FailureFound) {
        let cell = &self.request.manifest.cells[tag.planned.cell];
        self.has_found_failure |= cell.control.is_none();
    }

    fn on_installed_files(&mut self, _: &StartedRun, paths: Vec<String>) {
        // A resume reuses the verdict of a run even if its record is missing, so this cannot wait.
        if self.installed.record(&mut self.inputs.installed, paths) {
            self.are_inputs_saved = self.inputs.write(self.dir.0).is_ok();
        }
    }

    fn on_finish(
        &mut self,
        tag: StartedRun,
        result: TaskResult<RunTask>,
    ) -> Result<(), FatalError> {
        let StartedRun {
            planned,
            started_at,
        } = tag;
        let cell = &self.request.manifest.cells[planned.cell];
        let has_failed = matches!(&result, Ok(run) if run.verdict == Verdict::Invalid);
        let elapsed = self.progress.elapsed().saturating_sub(started_at);
        self.schedule
            .finish_run(planned.cell, has_failed, elapsed.as_millis() as u64);

        let seed = results::seed::display(&planned.seed);
        let name = format!("{}, {}, seed {seed}", cell.program, cell.label());
        let mut record = match result {
            Ok(record) => record,
            // The other runs would not start either.
            Err(WorkerError::Io(error)) => return Err(error.into()),
            Err(error) => {
                self.progress
                    .println(&format!("Could not run {name}: {error}"));
                tasks::record_worker_failure(planned, &error)
            }
        };

        record.end_ms = Some(now_ms());

        if !self.are_inputs_saved {
            self.inputs.write(self.dir.0)?;
            self.are_inputs_saved = true;
        }
        self.dir.append(&record)?;
        (self.request.log)("run", json!({"cell": cell, "run": record}))?;
        let verdict = if cell.control.is_some() {
            Verdict::Valid
        } else {
            record.verdict
        };
        self.progress.on_job_finished(&name, verdict);
        self.known_failures[record.cell].insert(&record);
        self.records.insert(record);
        Ok(())
    }
}
