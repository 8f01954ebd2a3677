//! Measures the programs whose runs draw their own options.

use std::collections::BTreeMap;
use std::path::Path;

use results::Exit;
use serde::{Deserialize, Serialize};
use workloads::campaign::{Profile, Timing};
use workloads::{RunOptions, Scenario, resolve_scenario};

use super::CampaignRequest;
use crate::error::FatalError;
use crate::program::Program;
use crate::run;
use crate::supervisor::ClockMode;
use crate::workers::{Executor, Task};

/// The measurement of one program under one workload.
#[derive(Serialize, Deserialize)]
pub(crate) struct CalibrationTask {
    program: Program,
    options: RunOptions,
    clock: ClockMode,
    needs_profile: bool,
}

/// The result of a [`CalibrationTask`].
#[derive(Serialize, Deserialize)]
pub(crate) enum Measurement {
    Timing(Option<Timing>),
    Profile(Profile),
}

impl Measurement {
    fn describe(&self) -> String {
        match self {
            Self::Timing(Some(timing)) => timing.to_string(),
            Self::Timing(None) => format!(
                "no election was measured, so the runs assume {}",
                Timing::default()
            ),
            Self::Profile(profile) => profile.to_string(),
        }
    }
}

impl Task for CalibrationTask {
    const KIND: &'static str = "calibration";
    type Notice = ();
    type Output = Measurement;

    fn execute(self, _: &Path, executor: &mut Executor) -> Result<Measurement, FatalError> {
        let Self {
            program,
            options,
            clock,
            needs_profile,
        } = self;
        let result = executor.block_on(async |stop, settings| {
            if needs_profile {
                run::profile(&program, &options, stop, settings)
                    .await
                    .map(Measurement::Profile)
            } else {
                run::calibrate(&program, &options, clock, stop, settings)
                    .await
                    .map(Measurement::Timing)
            }
        });
        result.map_err(|error| FatalError::new(Exit::Internal, error.to_string()))
    }
}

/// Adds the measurements to the cells. Each program is measured once for each workload.
pub(super) fn calibrate(
    request: &mut CampaignRequest<'_>,
    dir: &Path,
    executor: &mut Executor,
) -> Result<(), FatalError> {
    let clock = request.plan.clock;
    let is_virtual = clock.is_virtual();
    let campaign = &mut request.plan.campaign;

    let mut groups: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (index, cell) in campaign.cells.iter().enumerate() {
        let has_network = resolve_scenario(&cell.options).is_ok_and(Scenario::has_network);
        let needs_timing = cell.fixed_options.is_some() && !has_network;
        if needs_timing || (cell.needs_profile() && is_virtual) {
            let key = (cell.program.name.clone(), cell.options.workload.clone());
            groups.entry(key).or_default().push(index);
        }
    }

    let tasks = groups.values().map(|cells| CalibrationTask {
        program: request.programs[cells[0]].clone(),
        options: campaign.cells[cells[0]].options.clone(),
        clock,
        needs_profile: campaign.cells[cells[0]].needs_profile(),
    });
    let Some(results) = executor.run_all(dir, tasks.collect())? else {
        return Ok(());
    };

    for (((name, _workload), cells), result) in groups.into_iter().zip(results) {
        // Without the measurement, the campaign could test a program too weakly and pass.
        let measurement =
            result.map_err(|error| FatalError::new(Exit::Internal, format!("{name}: {error}")))?;
        executor
            .reporter
            .info(&format!("{name}: {}.", measurement.describe()));

        for index in cells {
            let cell = &mut campaign.cells[index];
            match &measurement {
                Measurement::Timing(timing) => cell.timing = timing.unwrap_or_default(),
                Measurement::Profile(profile) => cell.profile = Some(profile.clone()),
            }
        }
    }
    Ok(())
}
