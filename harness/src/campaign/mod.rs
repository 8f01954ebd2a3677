//! Executes the runs of a campaign in parallel, with support for resuming and sharding.
//!
//! - `plan`: the cells of the campaign, and the hash that identifies them.
//! - `calibration`: measures the programs before the first run.
//! - `continuation`: takes over from the previous campaign.
//! - `budget`: decides which runs fit into the time that is left.
//! - `directory`: loads, merges and finalizes the results.
//! - `tasks`: the work of one worker.
//! - `shard`: detects the shard of a CI job.

mod budget;
mod calibration;
mod continuation;
mod directory;
mod plan;
mod shard;
mod tasks;

use std::time::Duration;

use checker::Verdict;
use checker::formatting::pluralize;
use results::campaign::{
    CampaignDir, KnownFailures, Manifest, RUNS_DIR, Records, RunRecord, TimeBudget,
};
use results::outcome::CommandOutcome;
use results::run_dir::{DirLock, ResultKind};
use results::writing::Inputs;
use sandbox::lookup;
use serde_json::json;
use workloads::campaign::{CampaignScheduler, RunSize};

use crate::error::FatalError;
use crate::os::Deadline;
use crate::program::Program;
use crate::program::fingerprint::installed::InstalledFiles;
use crate::run::report::missing_pages;
use crate::run::store::{claim_dir, result_dir};
use crate::workers::{Batch, EventLog, Executor, ProgressLine, Reporter, TaskResult, WorkerError};
use budget::{Admission, Budget};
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
    mut paths: CampaignPaths,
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
    paths.out = Some(path.clone());
    let dir = CampaignDir(&path);
    let lock = claim_dir(&path, ResultKind::Campaign)?;

    let mut installed = InstalledFiles::new(&executor.settings);
    let (mut records, inputs) = resume(dir, manifest, &mut installed, executor)?;
    records.manifest.budget = end.map(|end| TimeBudget {
        start_ms: now_ms(),
        length_s: end.remaining().as_secs_f64().round() as u64,
    });
    let previous = continuation::recall(&records.manifest, &paths)?;
    if records.runs.is_empty() {
        request
            .plan
            .attach(previous.as_ref(), &mut records.manifest, &paths);
    }
    request.plan.follow(&mut records.manifest);
    dir.write(&records)?;
    announce(&request.plan, &records.manifest, &*executor.reporter);

    let runs_dir = path.join(RUNS_DIR);
    let failed_baselines = calibration::calibrate(&mut request, &runs_dir, executor)?;
    record_calibration(&request, failed_baselines, &mut records)?;
    dir.write(&records)?;
    let schedule = build_schedule(&request.plan, &records);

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
        budget: end.map(|end| Budget::new(end, records.manifest.cells.len())),
        records: &mut records,
        schedule,
        progress,
        end,
        installed,
        inputs,
        are_inputs_saved: true,
    };
    executor.run_batch(&runs_dir, &mut batch)?;
    batch.report_oversized_runs();

    records.manifest.budget = None;
    if executor.signal_exit().is_none() {
        records.manifest.ended.insert(request.manifest.shard);
    }
    let outcome = directory::finish(dir, records, previous.as_ref(), &*executor.reporter)?;
    Ok((outcome, lock))
}

/// Says why the runs may differ from those of the same command before.
fn announce(plan: &CampaignPlan, manifest: &Manifest, reporter: &dyn Reporter) {
    if let Some(memory) = &manifest.memory
        && !plan.has_own_seed
    {
        reporter.info(&format!(
            "Continuing the campaign of {}, from seed {}.",
            memory.origin,
            results::seed::display(&manifest.seed)
        ));
    }
    if !plan.clock.is_virtual() {
        reporter.info("The runs use real time, so a failure may not replay.");
    }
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
        known[run.cell].insert(run, records);
    }
    known
}

/// Schedules the runs of this shard that have no record yet, or that the machine has spoiled. The
/// retests and their cells get priority.
fn build_schedule(plan: &CampaignPlan, records: &Records) -> CampaignScheduler {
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
    CampaignScheduler::new(
        &plan.campaign,
        is_due,
        &plan.retests.keys().copied().collect(),
    )
}

/// The runs that are due. Each one that starts gets a record, unless it overruns the budget, or a
/// signal or an error leaves the whole campaign unfinished.
struct RunBatch<'a> {
    request: &'a CampaignRequest<'a>,
    dir: CampaignDir<'a>,
    records: &'a mut Records,
    schedule: CampaignScheduler,
    budget: Option<Budget>,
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
    size: RunSize,
}

impl RunBatch<'_> {
    /// Returns the next run that fits into the budget.
    fn admit_next(&mut self) -> Option<(RunTask, RunSize)> {
        let plan = &self.request.plan;
        loop {
            let is_over = self.end.is_some_and(Deadline::has_passed)
                || (self.request.fail_fast && self.has_found_failure);
            let (cell, number) = self.schedule.start_next(is_over)?;
            let run = plan.plan_run(cell, number);
            let size = RunSize::new(&run.options);

            let admission = match &mut self.budget {
                Some(budget) if plan.campaign.cells[cell].control.is_none() => {
                    budget.admit(cell, size)
                }
                _ => Admission::Start(None),
            };
            match admission {
                Admission::Start(cutoff) => {
                    let mut task = RunTask::new(self.request, cell, number, run);
                    task.cutoff = cutoff;
                    return Some((task, size));
                }
                Admission::Omit => self.known_failures[cell].omit(number),
                Admission::CloseCell => self.schedule.close(cell),
            }
            self.schedule.finish_run(cell, false, 0);
        }
    }

    fn report_oversized_runs(self) {
        if let Some(count @ 1..) = self.budget.map(|budget| budget.oversized_runs) {
            let runs = pluralize(count, "run");
            self.progress.println(&format!(
                "Left out {runs} that would take longer than the whole budget."
            ));
        }
    }
}

impl Batch for RunBatch<'_> {
    type Task = RunTask;
    type Tag = StartedRun;

    fn next_task(&mut self, _: bool) -> Result<Option<(StartedRun, RunTask)>, FatalError> {
        let Some((mut task, size)) = self.admit_next() else {
            return Ok(None);
        };
        task.end = self.end;
        task.known_failures
            .clone_from(&self.known_failures[task.record.cell]);
        let tag = StartedRun {
            planned: task.record.clone(),
            started_at: self.progress.elapsed(),
            size,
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
            size,
        } = tag;
        let cell = &self.request.manifest.cells[planned.cell];
        let accepted = self.request.manifest.accepted_in(cell);
        let has_failed = matches!(&result, Ok(Some(run)) if run.has_new_failure(&accepted));
        self.has_found_failure |= has_failed && cell.control.is_none();
        let elapsed = self.progress.elapsed().saturating_sub(started_at);
        self.schedule
            .finish_run(planned.cell, has_failed, elapsed.as_millis() as u64);

        let seed = results::seed::display(&planned.seed);
        let name = format!("{}, {}, seed {seed}", cell.program, cell.label());
        let mut record = match result {
            Ok(Some(record)) => record,
            Ok(None) => return Ok(()),
            // The other runs would not start either.
            Err(WorkerError::Io(error)) => return Err(error.into()),
            Err(error) => {
                self.progress
                    .println(&format!("Could not run {name}: {error}"));
                tasks::record_worker_failure(planned, &error)
            }
        };

        record.end_ms = Some(now_ms());
        if let Some(budget) = &mut self.budget
            && record.verdict == Verdict::Valid
        {
            budget.record(record.cell, size, record.wall_ms);
        }

        if !self.are_inputs_saved {
            self.inputs.write(self.dir.0)?;
            self.are_inputs_saved = true;
        }
        self.dir.append(&record)?;
        (self.request.log)("run", json!({"cell": cell, "run": record}))?;
        let verdict =
            if cell.control.is_some() || (record.verdict == Verdict::Invalid && !has_failed) {
                Verdict::Valid
            } else {
                record.verdict
            };
        self.progress.on_job_finished(&name, verdict);
        self.records.insert(record.clone());
        self.known_failures[record.cell].insert(&record, self.records);
        Ok(())
    }
}
