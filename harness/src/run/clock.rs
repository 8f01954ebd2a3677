//! Selects virtual or real time for a run, based on the request and on what the machine supports.

use clap::ValueEnum;
use results::document::{DeterminismLevel, TimeMode};
use serde::{Deserialize, Serialize};
use vtime::{Settings, World};
use workloads::Scenario;

use super::RunError;
use crate::plan::Plan;

/// The warning for a cluster in real time.
const WEAK_ISOLATION: &str = "isolation is weaker in real time, because the programs can use this \
                              machine's network to bypass faults and reach other runs";

/// The requested clock for a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
pub enum ClockMode {
    /// Virtual time if this machine supports it, and real time otherwise.
    #[default]
    Auto,
    /// Simulated clock: deterministic, skips idle time. The run fails if it is not supported.
    Virtual,
    /// The system clock.
    Real,
}

/// The clock that a run actually uses.
pub(super) enum SelectedClock {
    /// Virtual time, provided by this world.
    Virtual(Box<World>),
    /// Real time, with the reason why virtual time is not used.
    Real(String),
}

/// The determinism level of a run, and related warnings.
#[derive(Debug, Clone)]
pub(super) struct Reproducibility {
    pub(super) mode: TimeMode,
    pub(super) level: DeterminismLevel,
    pub(super) level_reasons: Vec<String>,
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
    let settings = Settings {
        seed: plan.seed.stream("entropy").next_u64(),
        schedule: plan.thread_schedule(),
        stagger_nodes: true,
        simulates_disks: plan.can_lose_power(),
        ..Settings::default()
    };
    match World::new(settings, plan.layout.ids.len()) {
        Ok(world) => Ok(SelectedClock::Virtual(Box::new(world))),
        Err(error) if clock == ClockMode::Virtual => Err(RunError::Clock(error)),
        Err(error) => select_real_time(error.to_string(), plan, scenario),
    }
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
        Self {
            mode: TimeMode::Real,
            level: DeterminismLevel::Real,
            level_reasons: vec![reason],
            warnings: Vec::from_iter(plan.layout.has_network.then(|| WEAK_ISOLATION.to_owned())),
            virtual_s: None,
        }
    }

    /// Describes a virtual-time run, using the diagnostics that `world` collected.
    pub(super) fn for_virtual_time(world: &World, plan: &Plan) -> Self {
        let (nondeterministic, others): (Vec<_>, Vec<_>) = world
            .diagnostics()
            .iter()
            .partition(|diagnostic| diagnostic.is_nondeterministic);
        let describe = |diagnostic: &vtime::Diagnostic| {
            let node_id = diagnostic.node.and_then(|node| plan.layout.ids.get(node));
            let times = match diagnostic.count {
                1 => String::new(),
                n => format!(" ({n} times)"),
            };
            match node_id {
                Some(id) => format!("{id}: {}{times}", diagnostic.message),
                None => format!("{}{times}", diagnostic.message),
            }
        };
        Self {
            mode: TimeMode::Virtual,
            level: match world.determinism() {
                vtime::Determinism::Exact => DeterminismLevel::Exact,
                vtime::Determinism::Virtual => DeterminismLevel::Virtual,
                vtime::Determinism::Real => DeterminismLevel::Real,
            },
            level_reasons: nondeterministic.iter().map(describe).collect(),
            warnings: others.iter().map(describe).collect(),
            virtual_s: Some(world.now_ns() as f64 / 1e9),
        }
    }
}
