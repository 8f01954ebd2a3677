//! The builds that belong to a run. An exploring run prefers those with a race detector.

use std::collections::BTreeSet;

use checker::report::CheckResult;
use engine::plan::Plan;
use results::document::StopReason;
use workloads::Scenario;

use super::{RunError, nominal_duration_s};
use crate::prepare::scenario::{NOMINAL_DURATION_S, Preparation, has_go_build};
use crate::prepare::{NoRaceDetector, check_go_detector, with_race_detector};
use crate::program::{Program, Settings};
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::Cancellation;

/// The name of the check that a graded program allows the race detector.
pub(super) const DETECTOR_CHECK_NAME: &str = "race-detector";

/// The programs that a run starts.
pub(super) struct Builds<'a> {
    pub(super) program: Program,
    pub(super) scenario: Option<Preparation<'a>>,
    pub(super) warnings: Vec<String>,
    /// A check that keeps the run from passing.
    pub(super) check: Option<CheckResult>,
    /// The reason why a build was stopped, if one was.
    pub(super) stop_reason: Option<StopReason>,
}

impl<'a> Builds<'a> {
    /// Returns the reasons why the builds may have another result on another machine.
    pub(super) fn determinism_reasons(&self) -> BTreeSet<String> {
        self.scenario
            .as_ref()
            .map(Preparation::determinism_reasons)
            .unwrap_or_default()
    }

    /// Runs the builds whose results are not in the cache, and starts the run's wall limit.
    pub(super) async fn run(
        plan: &'a Plan,
        scenario: &'a Scenario,
        program: &Program,
        clock: ClockMode,
        stop: &mut Cancellation,
        settings: &'a Settings,
    ) -> Result<Self, RunError> {
        let mut builds = Self {
            program: program.clone(),
            scenario: None,
            warnings: Vec::new(),
            check: None,
            stop_reason: None,
        };
        let mut detects_races = plan.options.explore.is_some() && clock.is_virtual();
        if detects_races {
            // A short run has no time for compiling the standard library of Go.
            stop.start_run(NOMINAL_DURATION_S);
            let instrument = async {
                match with_race_detector(program, settings).await {
                    Ok(instrumented) => builds.program = instrumented,
                    Err(reason) => builds.on_no_detector(reason, plan, settings).await,
                }
                if has_go_build(scenario, program.has_bin())
                    && let Err(reason) = check_go_detector(settings).await
                {
                    detects_races = false;
                    builds.on_no_detector(reason, plan, settings).await;
                }
            };
            tokio::select! {
                biased;
                () = instrument => {}
                reason = stop.cancelled() => builds.stop_reason = Some(reason),
            }
        }

        stop.start_run(nominal_duration_s(plan));
        if scenario.text.is_none() && !plan.layout.has_network {
            return Ok(builds);
        }

        let layout = &plan.layout;
        let program = &builds.program;
        let mut prepared = Preparation::run(
            scenario,
            layout,
            program,
            clock,
            detects_races,
            stop,
            settings,
        )
        .await?;
        if detects_races && prepared.has_failed() {
            // This releases its entry in the cache.
            drop(prepared);
            prepared =
                Preparation::run(scenario, layout, program, clock, false, stop, settings).await?;
            if !prepared.has_failed() {
                tokio::select! {
                    biased;
                    () = builds.on_no_detector(NoRaceDetector::ScenarioBuild, plan, settings) => {}
                    reason = stop.cancelled() => builds.stop_reason = Some(reason),
                }
            }
        }

        builds.stop_reason = builds.stop_reason.or(prepared.stop_reason());
        builds.scenario = Some(prepared);
        Ok(builds)
    }

    /// Records why there is no race detector. A graded program must gain nothing by preventing it.
    async fn on_no_detector(&mut self, reason: NoRaceDetector, plan: &Plan, settings: &Settings) {
        let message = format!("the race detector was not used: {reason}");
        let is_required = settings.trust().is_graded() && !plan.options.lenient;
        if is_required && reason.is_due_to(&self.program, settings).await {
            let summary = format!(
                "Not tested for data races, because {message}. It works for other programs here."
            );
            self.check = Some(CheckResult::unknown(DETECTOR_CHECK_NAME, summary));
        } else if !self.warnings.contains(&message) {
            self.warnings.push(message);
        }
    }
}
