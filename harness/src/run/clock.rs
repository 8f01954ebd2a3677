//! Selects virtual or real time for a run, based on the request and on what the machine supports.

use std::collections::BTreeMap;

use checker::formatting::format_truncated_list;
use engine::plan::Plan;
use jiff::Timestamp;
use results::document::{DeterminismLevel, TimeMode};
use vtime::{Diagnostic, Impact, Settings, World};
use workloads::Scenario;
use workloads::options::StartDate;

use super::RunError;
use crate::program::sandbox_policy::refuse_host_network;
use crate::supervisor::ClockMode;

/// The warning for a cluster in real time.
const WEAK_ISOLATION: &str = "isolation is weaker in real time, because the programs can use this \
                              machine's network to bypass faults and reach other runs";

/// Maximum number of nodes that a diagnostic names.
const MAX_LISTED_NODES: usize = 3;

/// The default date of a test command: 2027-01-01. Many projects have certificates for their tests,
/// which must have become valid. Today's date would give each seed another run every day.
const COMMAND_DATE_NS: u64 = 1_798_761_600_000_000_000;

/// The value of [`Settings::spin_after_ns`] without nodes. A node that never rests is waiting for
/// its next message, but a test may have that much work to do.
const TEST_SPIN_AFTER_NS: u64 = 10_000_000_000;

/// The clock that a run actually uses.
pub(super) enum SelectedClock {
    /// Virtual time, provided by this world.
    Virtual(Box<World>),
    /// Real time, with the reason why virtual time is not used.
    Real(String),
}

impl SelectedClock {
    /// Fails if the run would give a submission the network of the host, without consent.
    pub(super) fn check_network(
        &self,
        plan: &Plan,
        settings: &crate::program::Settings,
    ) -> Result<(), RunError> {
        if plan.layout.has_network && matches!(self, Self::Real(_)) {
            refuse_host_network(settings)?;
        }
        Ok(())
    }
}

/// The determinism level of a run, and related warnings.
#[derive(Debug, Clone)]
pub(super) struct Reproducibility {
    pub(super) mode: TimeMode,
    pub(super) determinism: DeterminismLevel,
    pub(super) determinism_reasons: Vec<String>,
    pub(super) warnings: Vec<String>,
    pub(super) virtual_s: Option<f64>,
}

/// Selects the clock for `plan`. Fails if virtual time is required but not available.
pub(super) fn select_clock(
    clock: ClockMode,
    plan: &Plan,
    scenario: &Scenario,
) -> Result<SelectedClock, RunError> {
    if clock == ClockMode::Real {
        return select_real_time("requested with --time real".to_owned(), plan, scenario);
    }

    let mut settings = Settings {
        seed: plan.environment_seed().stream("entropy").next_u64(),
        schedule: thread_schedule(plan),
        late_work_seed: plan.has_late_work().then(|| schedule_seed(plan)),
        switches: plan.switches.clone(),
        stall_budget_ns: Some(plan.stall_budget_ns()),
        max_stall_ns: plan.options.max_stall.map(|ms| u64::from(ms) * 1_000_000),
        visible_cpus: plan.visible_cpus(),
        stagger_nodes: true,
        uptime_gap_ns: (plan.options.uptime_gap.unwrap_or(0.0) * 1e9) as u64,
        start_date_ns: match plan.options.date {
            Some(StartDate::At(time)) => time.as_nanosecond() as u64,
            None if scenario.test_command().is_some() => COMMAND_DATE_NS,
            Some(StartDate::Today) | None => vtime::DEFAULT_DATE_NS,
        },
        disks: plan.simulates_disks().then_some(plan.options.file_system),
        watches_events: plan.watches_events(),
        is_precise: scenario.test_command().is_some(),
        ..Settings::default()
    };
    if plan.layout.node_count == 0 {
        settings.spin_after_ns = TEST_SPIN_AFTER_NS;
    }

    match World::new(settings, plan.layout.ids.len()) {
        Ok(world) => Ok(SelectedClock::Virtual(Box::new(world))),
        Err(error) if clock == ClockMode::Virtual => Err(RunError::Clock(error)),
        Err(error) => select_real_time(error.to_string(), plan, scenario),
    }
}

/// Returns the thread scheduling policy for virtual time.
fn thread_schedule(plan: &Plan) -> vtime::SchedulingPolicy {
    match plan.options.explore {
        None => vtime::SchedulingPolicy::Fair,
        Some(yield_one_in) => vtime::SchedulingPolicy::Explore {
            seed: schedule_seed(plan),
            yield_one_in,
        },
    }
}

fn schedule_seed(plan: &Plan) -> u64 {
    plan.variation_seed().stream("schedule").next_u64()
}

/// Returns the next full minute, at which everything that exists now is in the past.
#[expect(clippy::disallowed_methods, reason = "the plan records the date")]
pub(super) fn today() -> StartDate {
    let minutes = Timestamp::now().as_second() / 60 + 1;
    StartDate::At(Timestamp::from_second(minutes * 60).expect("the clock is in range"))
}

fn select_real_time(
    reason: String,
    plan: &Plan,
    scenario: &Scenario,
) -> Result<SelectedClock, RunError> {
    plan.validate_for_real_time(scenario, &reason)?;
    Ok(SelectedClock::Real(reason))
}

impl Reproducibility {
    /// Describes a real-time run. `reason` explains why virtual time is not used.
    pub(super) fn for_real_time(reason: String, plan: &Plan) -> Self {
        let mut warnings = Vec::new();
        if plan.layout.has_network {
            warnings.push(WEAK_ISOLATION.to_owned());
        }

        Self {
            mode: TimeMode::Real,
            determinism: DeterminismLevel::Real,
            determinism_reasons: vec![reason],
            warnings,
            virtual_s: None,
        }
    }

    /// Describes a virtual-time run, using the diagnostics that `world` collected.
    pub(super) fn for_virtual_time(world: &World, plan: &Plan) -> Self {
        let describe = |impact| describe_diagnostics(world, plan, impact);
        Self {
            mode: TimeMode::Virtual,
            determinism: match world.determinism() {
                vtime::Determinism::Exact => DeterminismLevel::Exact,
                vtime::Determinism::Virtual => DeterminismLevel::Virtual,
                vtime::Determinism::Real => DeterminismLevel::Real,
            },
            determinism_reasons: describe(Impact::Nondeterminism),
            warnings: [Impact::Refusal, Impact::Difference].map(describe).concat(),
            virtual_s: Some(world.now_ns() as f64 / 1e9),
        }
    }

    /// Adds sources of nondeterminism from before the run.
    pub(super) fn with_reasons(mut self, reasons: impl IntoIterator<Item = String>) -> Self {
        self.determinism_reasons.extend(reasons);
        if self.determinism == DeterminismLevel::Exact && !self.determinism_reasons.is_empty() {
            self.determinism = DeterminismLevel::Virtual;
        }
        self
    }
}

/// Formats each distinct diagnostic of this impact once, with the nodes that it applies to.
pub(super) fn describe_diagnostics(world: &World, plan: &Plan, impact: Impact) -> Vec<String> {
    describe_selected(world, plan, |diagnostic| diagnostic.impact == impact)
}

/// Like [`describe_diagnostics`], for any selection.
pub(super) fn describe_selected(
    world: &World,
    plan: &Plan,
    is_selected: impl Fn(&Diagnostic) -> bool,
) -> Vec<String> {
    let mut nodes_by_message: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for diagnostic in world.diagnostics().iter() {
        if !is_selected(&diagnostic) || plan.harmless_refusals.contains(&diagnostic.message) {
            continue;
        }

        let nodes = nodes_by_message.entry(diagnostic.message).or_default();
        if let Some(node) = diagnostic.node
            && let Some(id) = plan.layout.ids.get(node)
        {
            nodes.push(id.clone());
        }
    }

    let mut descriptions = Vec::new();
    for (message, nodes) in nodes_by_message {
        if nodes.is_empty() {
            descriptions.push(message);
        } else {
            let names = format_truncated_list(nodes.into_iter(), MAX_LISTED_NODES);
            descriptions.push(format!("{names}: {message}"));
        }
    }
    descriptions
}
