//! The shrinking steps, each of which reduces one part of a plan.

use checker::{Budget, delta_debug};
use engine::plan::{Plan, PlannedFault};
use strum::{IntoStaticStr, VariantArray};
use workloads::options::Liveness;
use workloads::resolve_scenario;

use super::RunTrace;
use super::size::PlanSize;

/// One part of a plan that can be reduced. Steps are tried in the order of declaration.
///
/// Nodes come first, because almost any subset of nodes reproduces the failure while many faults
/// and operations remain. The next steps make later runs cheaper. Operations come before fault
/// durations because there are more of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "lowercase")]
pub(super) enum ShrinkStep {
    Nodes,
    Faults,
    #[strum(serialize = "time")]
    TimeLimit,
    Operations,
    #[strum(serialize = "fault duration")]
    FaultDurations,
    Network,
    #[strum(serialize = "thread switches")]
    Schedule,
}

impl ShrinkStep {
    /// Formats the size of this step's part of `plan`.
    pub(super) fn format_size(self, plan: &Plan, trace: &RunTrace) -> String {
        let size = PlanSize::new(plan, trace.operations.len());
        match self {
            Self::Faults => size.faults.to_string(),
            Self::Nodes => size.nodes.to_string(),
            Self::TimeLimit => size.format_time_limit(),
            Self::Operations => size.operations.to_string(),
            Self::FaultDurations => super::size::format_fault_duration(plan),
            Self::Network => super::size::describe_network(plan),
            Self::Schedule => match plan.options.explore {
                Some(_) => trace.switches.len().to_string(),
                None => "fair schedule".to_owned(),
            },
        }
    }
}

/// Minimum duration of the main phase. A shorter run would not be easier to understand.
const MIN_TIME_LIMIT_MS: u64 = 10;
/// The number of equal units by which the time limit is reduced.
const TIME_LIMIT_PARTS: u64 = 16;
/// The number of equal units by which the duration of a fault is reduced.
const FAULT_DURATION_PARTS: u64 = 4;

/// Simplifications of the network, starting with the most aggressive.
const NETWORK_REDUCTIONS: &[fn(&Plan) -> Plan] = &[
    |plan| plan.with_default_latency().with_reliable_network(),
    Plan::with_reliable_network,
    Plan::with_default_latency,
    Plan::with_constant_latency,
];

/// A callback that applies an edit to the best plan so far. If the edited plan still fails, it
/// becomes the best plan and the callback returns true.
type TryEdit<'a> = &'a mut dyn FnMut(&dyn Fn(&Plan) -> Plan) -> bool;

impl ShrinkStep {
    /// Minimizes this step's part of the plan, testing each candidate with `fails`.
    pub(super) fn reduce(self, plan: &Plan, trace: &RunTrace, fails: TryEdit<'_>) {
        match self {
            Self::Faults => shrink_faults(plan, trace, fails),
            Self::Nodes if !can_remove_nodes(plan) => {}
            Self::Nodes => shrink_number(1, plan.layout.ids.len() as u64, u64::MAX, |count| {
                fails(&|plan| plan.with_node_count(count as usize))
            }),
            // Tests take as long as they need.
            Self::TimeLimit if plan.layout.is_driven_by_tests() => {}
            Self::TimeLimit => {
                let limit_ms = (plan.options.time_limit * 1000.0).ceil() as u64;
                shrink_number(MIN_TIME_LIMIT_MS, limit_ms, TIME_LIMIT_PARTS, |limit_ms| {
                    fails(&|plan| plan.with_time_limit_ms(limit_ms))
                });
            }
            Self::Operations => shrink_list(&trace.operations, |operations| {
                fails(&|plan| plan.with_operations(operations))
            }),
            Self::FaultDurations => {
                for (index, fault) in plan.faults.iter().enumerate() {
                    shrink_number(1, fault.duration_ms(), FAULT_DURATION_PARTS, |length_ms| {
                        fails(&|plan| plan.with_max_fault_duration_ms(index, length_ms))
                    });
                }
            }
            Self::Network => {
                for edit in NETWORK_REDUCTIONS {
                    fails(edit);
                }
            }
            Self::Schedule => {
                let is_fair = fails(&Plan::with_fair_schedule);
                if !is_fair {
                    shrink_list(&trace.switches, |switches| {
                        fails(&|plan| plan.with_switches(switches))
                    });
                }
            }
        }
    }
}

/// Removes the faults that never started in one attempt, and then as many others as possible.
fn shrink_faults(plan: &Plan, trace: &RunTrace, fails: TryEdit<'_>) {
    let mut fails_with = |faults: &[PlannedFault]| fails(&|plan| plan.with_faults(faults.to_vec()));

    let mut started = Vec::new();
    for (index, fault) in plan.faults.iter().enumerate() {
        if !trace.idle_faults.contains(&index) {
            started.push(fault.clone());
        }
    }
    let are_enough = fails_with(&started);
    shrink_list(if are_enough { &started } else { &plan.faults }, fails_with);
}

/// Returns whether the number of nodes in `plan` may be reduced.
fn can_remove_nodes(plan: &Plan) -> bool {
    // The tables of a scenario refer to its nodes.
    let is_plain_workload =
        resolve_scenario(&plan.options).is_ok_and(|scenario| scenario.text.is_none());
    // The nodes that stay broken must remain a minority.
    let needs_majority = plan.options.liveness == Some(Liveness::Majority);
    is_plain_workload && !needs_majority
}

fn shrink_list<T: Clone>(items: &[T], fails: impl FnMut(&[T]) -> bool) {
    delta_debug(items.to_vec(), &Budget::DEFAULT, fails);
}

/// Shrinks `number` toward `floor` by delta debugging. The difference between them is divided into
/// at most `parts` equal units, which are removed for as long as `fails` returns true.
fn shrink_number(floor: u64, number: u64, parts: u64, mut fails: impl FnMut(u64) -> bool) {
    let excess = number.saturating_sub(floor);
    let parts = parts.min(excess);
    let units = vec![(); parts as usize];
    shrink_list(&units, |kept_units| {
        fails(floor + excess * kept_units.len() as u64 / parts)
    });
}
