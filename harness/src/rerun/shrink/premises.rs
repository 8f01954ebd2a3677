//! The parts of a plan that the failed check takes for granted.
//!
//! A scenario's `[[check]]` describes the outcome under that scenario's faults. For example, it may
//! expect a write to fail because two links are cut. Without the cuts a correct program would fail
//! it too, so a shrunk run must keep them.

use engine::plan::{Plan, PlannedFault, Until};
use workloads::resolve_scenario;
use workloads::scenario::CheckTarget;

/// The parts of a plan that must not be reduced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Premises {
    /// The check holds for every plan.
    #[default]
    None,
    /// The check may depend on the faults that never end.
    PermanentFaults,
    /// The check depends on everything that the scenario specifies.
    Scenario,
}

impl Premises {
    /// Returns the premises of the check with this name.
    pub(super) fn of_check(plan: &Plan, name: &str) -> Self {
        let Ok(scenario) = resolve_scenario(&plan.options) else {
            return Self::None;
        };
        let Some(check) = scenario.checks.iter().find(|check| check.name == name) else {
            return Self::None;
        };

        if check.is_negated || matches!(check.target, CheckTarget::Traffic(_)) {
            Self::Scenario
        } else {
            Self::PermanentFaults
        }
    }

    /// Returns whether `candidate` keeps the premises of `original`.
    pub(super) fn hold(self, original: &Plan, candidate: &Plan) -> bool {
        if self == Self::None {
            return true;
        }

        let keeps_load = candidate.omitted_ops == original.omitted_ops
            && candidate.script == original.script
            && candidate.options.time_limit >= original.options.time_limit;
        let keeps_faults = original
            .faults
            .iter()
            .filter(|fault| self.include(fault))
            .all(|fault| candidate.faults.contains(fault));
        keeps_load && keeps_faults
    }

    /// Returns whether `fault` is one of the premises.
    fn include(self, fault: &PlannedFault) -> bool {
        match self {
            Self::None => false,
            Self::PermanentFaults => fault.until == Until::RunEnds,
            Self::Scenario => fault.table.is_some(),
        }
    }
}
