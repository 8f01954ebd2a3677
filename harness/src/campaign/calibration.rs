//! Measures the programs before their first run, and checks that a scenario passes without faults.

use std::collections::BTreeMap;
use std::path::Path;

use checker::Verdict;
use results::campaign::RunRecord;
use results::outcome::CommandOutcome;
use results::run_dir::remove_run;
use results::{Exit, VerdictDocument};
use serde::{Deserialize, Serialize};
use workloads::campaign::{Profile, Timing};
use workloads::{RunOptions, Scenario, resolve_scenario};

use super::{CampaignRequest, RunTask};
use crate::error::FatalError;
use crate::program::Program;
use crate::run::report::save_html;
use crate::run::{self, RunLocation};
use crate::supervisor::ClockMode;
use crate::workers::{Executor, Task};

/// The measurement of one program.
#[derive(Serialize, Deserialize)]
pub(crate) enum CalibrationTask {
    Timing {
        program: Box<Program>,
        options: Box<RunOptions>,
        clock: ClockMode,
    },
    /// A run without random faults. With `must_pass`, its failure ends the cell.
    Baseline { task: Box<RunTask>, must_pass: bool },
}

/// The result of a [`CalibrationTask`].
#[derive(Serialize, Deserialize)]
pub(crate) enum Measurement {
    Timing(Option<Timing>),
    Profile(Profile),
    FailedBaseline(Box<RunRecord>),
}

impl Measurement {
    /// Returns `None` for a program that showed no leader.
    fn describe(&self) -> Option<String> {
        match self {
            Self::Timing(timing) => timing.as_ref().map(Timing::to_string),
            Self::Profile(profile) => Some(profile.to_string()),
            Self::FailedBaseline(_) => Some("the run without faults did not pass".to_owned()),
        }
    }
}

impl Task for CalibrationTask {
    const KIND: &'static str = "calibration";
    type Notice = ();
    type Output = Measurement;

    fn execute(self, dir: &Path, executor: &mut Executor) -> Result<Measurement, FatalError> {
        match self {
            Self::Timing {
                program,
                options,
                clock,
            } => executor
                .block_on(async |stop, settings| {
                    run::calibrate(&program, &options, clock, stop, settings).await
                })
                .map(Measurement::Timing)
                .map_err(|error| FatalError::new(Exit::Internal, error.to_string())),
            Self::Baseline { task, must_pass } => run_baseline(&task, must_pass, dir, executor),
        }
    }
}

fn run_baseline(
    task: &RunTask,
    must_pass: bool,
    dir: &Path,
    executor: &mut Executor,
) -> Result<Measurement, FatalError> {
    let dir = dir.join(&task.record.id);
    let request = task.to_request(RunLocation::Unabridged(dir.clone()));
    let mut measure = |watches_events| -> Result<_, FatalError> {
        remove_run(&dir)?;
        let measured = executor
            .block_on(async |stop, settings| {
                run::profile(&request, watches_events, stop, settings).await
            })
            .map_err(|error| FatalError::new(Exit::Internal, error.to_string()))?;
        executor.check_signal()?;
        Ok(measured)
    };
    // Some rules have nothing to examine until there are faults.
    let is_usable =
        |run: &VerdictDocument| !must_pass || run.verdict == Verdict::Valid || run.is_untested();

    let (mut run, mut profile) = measure(true)?;
    // Most runs simulate no disks, so their tests can end much sooner.
    if is_usable(&run) && request.to_plan()?.layout.is_driven_by_tests() {
        let (fast_run, fast_profile) = measure(false)?;
        run = fast_run;
        profile.fast_work_s = Some(fast_profile.work_s);
    }
    if is_usable(&run) {
        remove_run(&dir)?;
        return Ok(Measurement::Profile(profile));
    }

    // Best effort: `splitbrain report` can regenerate the HTML report.
    let _ = save_html(&CommandOutcome::from_run(&run), &executor.settings);
    let record = RunRecord {
        is_baseline: true,
        ..task.to_record(&run)
    };
    Ok(Measurement::FailedBaseline(Box::new(record)))
}

/// Adds the measurements to the cells. Returns the records of the baselines that did not pass.
pub(super) fn calibrate(
    request: &mut CampaignRequest<'_>,
    dir: &Path,
    executor: &mut Executor,
) -> Result<Vec<RunRecord>, FatalError> {
    let groups = group_cells(request);
    let tasks = groups.iter().map(|cells| to_task(request, cells[0]));
    let results = executor.run_all(dir, tasks.collect())?.unwrap_or_default();

    let mut failures = Vec::new();
    for (cells, result) in groups.into_iter().zip(results) {
        let name = &request.manifest.cells[cells[0]].program;
        // Without the measurement, the campaign could test a program too weakly and pass.
        let measurement =
            result.map_err(|error| FatalError::new(Exit::Internal, format!("{name}: {error}")))?;
        if let Some(description) = measurement.describe() {
            executor.reporter.info(&format!("{name}: {description}."));
        }

        for index in cells {
            let cell = &mut request.plan.campaign.cells[index];
            match &measurement {
                Measurement::Timing(timing) => cell.timing = timing.unwrap_or_default(),
                Measurement::Profile(profile) => cell.profile = Some(profile.clone()),
                Measurement::FailedBaseline(record) => failures.push(RunRecord::clone(record)),
            }
        }
    }
    Ok(failures)
}

/// Returns the cells that share each measurement. A timing holds for all options of a workload.
fn group_cells(request: &CampaignRequest<'_>) -> Vec<Vec<usize>> {
    let is_virtual = request.plan.clock.is_virtual();
    let mut groups = Vec::new();
    let mut timings: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (index, cell) in request.plan.campaign.cells.iter().enumerate() {
        let has_network = resolve_scenario(&cell.options).is_ok_and(Scenario::has_network);
        if cell.needs_profile() {
            groups.extend(is_virtual.then(|| vec![index]));
        } else if cell.fixed_options.is_some() && !has_network {
            timings
                .entry((&cell.program.name, &cell.options.workload))
                .or_default()
                .push(index);
        }
    }
    groups.extend(timings.into_values());
    groups
}

fn to_task(request: &CampaignRequest<'_>, index: usize) -> CalibrationTask {
    let campaign = &request.plan.campaign;
    let cell = &campaign.cells[index];
    if cell.needs_profile() {
        let may_fail = cell.guidance.accepted.iter().any(Vec::is_empty);
        return CalibrationTask::Baseline {
            task: Box::new(RunTask::new(
                request,
                index,
                0,
                campaign.plan_baseline(index),
            )),
            must_pass: cell.control.is_none()
                && !may_fail
                && cell.program.max_failure_rate.is_none_or(|rate| rate == 0.0),
        };
    }
    CalibrationTask::Timing {
        program: Box::new(request.programs[index].clone()),
        options: Box::new(cell.options.clone()),
        clock: request.plan.clock,
    }
}
