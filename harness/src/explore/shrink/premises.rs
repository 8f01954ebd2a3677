//! The parts of a plan that the failed check takes for granted.
//!
//! A scenario's `[[check]]` describes the outcome under that scenario's faults. For example, it may
//! expect a write to fail because two links are cut. Without the cuts a correct program would fail
//! it too, so a shrunk run must keep them.

use workloads::resolve_scenario;
use workloads::scenario::CheckTarget;

use crate::plan::{Plan, PlannedFault, Until};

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
        let scenario = resolve_scenario(&plan.options).ok();
        match scenario.and_then(|it| it.checks.iter().find(|check| check.name == name)) {
            None => Self::None,
            Some(check) if check.is_negated || matches!(check.target, CheckTarget::Traffic(_)) => {
                Self::Scenario
            }
            Some(_) => Self::PermanentFaults,
        }
    }

    /// Returns whether `candidate` keeps the premises of `original`.
    pub(super) fn hold(self, original: &Plan, candidate: &Plan) -> bool {
        let keeps = |is_premise: fn(&PlannedFault) -> bool| {
            let mut premises = original.faults.iter().filter(|fault| is_premise(fault));
            premises.all(|fault| candidate.faults.contains(fault))
        };
        let keeps_load = candidate.omitted_ops == original.omitted_ops
            && candidate.options.time_limit >= original.options.time_limit;
        match self {
            Self::None => true,
            Self::PermanentFaults => keeps_load && keeps(|fault| fault.until == Until::RunEnds),
            Self::Scenario => keeps_load && keeps(|fault| fault.is_scheduled),
        }
    }
}
