//! The steps of shrinking: which part of a plan is reduced.

use checker::{Budget, delta_debug};

use super::Operation;
use super::size::Size;
use crate::plan::Plan;

/// One part of a plan that can be reduced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Nodes,
    Faults,
    TimeLimit,
    Operations,
    FaultLengths,
    Network,
    Schedule,
}

impl Step {
    /// Order of the steps, repeated until none reduces anything. Nodes come first: while there are
    /// many faults and operations, any nodes will do, and later the remaining ones need certain
    /// nodes. Then come steps that make later runs cheap, and operations before the lengths of
    /// faults, because there are more of them.
    pub(super) const ALL: [Self; 7] = [
        Self::Nodes,
        Self::Faults,
        Self::TimeLimit,
        Self::Operations,
        Self::FaultLengths,
        Self::Network,
        Self::Schedule,
    ];

    /// Name of the part.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Faults => "faults",
            Self::Nodes => "nodes",
            Self::TimeLimit => "time",
            Self::Operations => "operations",
            Self::FaultLengths => "fault duration",
            Self::Network => "network",
            Self::Schedule => "thread schedule",
        }
    }

    /// Size of the part.
    pub(super) fn measure(self, plan: &Plan, operations: usize) -> String {
        let size = Size::of(plan, operations);
        match self {
            Self::Faults => size.faults.to_string(),
            Self::Nodes => size.nodes.to_string(),
            Self::TimeLimit => size.seconds(),
            Self::Operations => size.operations.to_string(),
            Self::FaultLengths => super::size::fault_seconds(plan),
            Self::Network => super::size::network(plan),
            Self::Schedule => match plan.options.explore {
                Some(one_in) => format!("explored, 1 in {one_in}"),
                None => "fair".to_owned(),
            },
        }
    }
}

/// Minimum length of the main phase: a shorter one explains nothing better.
const MIN_TIME_LIMIT_MS: u64 = 10;

const NETWORK: &[fn(&Plan) -> Plan] = &[
    |plan| plan.with_small_latency().with_no_loss(),
    Plan::with_no_loss,
    Plan::with_small_latency,
    Plan::with_constant_latency,
];

/// Changes the smallest plan so far. Returns whether the result still fails, and is the smallest.
type Fails<'a> = &'a mut dyn FnMut(&dyn Fn(&Plan) -> Plan) -> bool;

impl Step {
    /// Makes this part of a plan minimal.
    pub(super) fn reduce(self, plan: &Plan, operations: &[Operation], fails: Fails<'_>) {
        match self {
            Self::Faults => shrink_list(&plan.faults, |faults| {
                fails(&|plan| plan.with_faults(faults.to_vec()))
            }),
            Self::Nodes => lower(1, plan.node_ids.len() as u64, u64::MAX, |count| {
                fails(&|plan| plan.with_nodes(count as usize))
            }),
            Self::TimeLimit => {
                let limit_ms = (plan.options.time_limit * 1000.0).ceil() as u64;
                lower(MIN_TIME_LIMIT_MS, limit_ms, 16, |limit_ms| {
                    fails(&|plan| plan.with_time_limit_ms(limit_ms))
                });
            }
            Self::Operations => shrink_list(operations, |operations| {
                fails(&|plan| plan.with_operations(operations))
            }),
            Self::FaultLengths => {
                for (index, fault) in plan.faults.iter().enumerate() {
                    lower(1, fault.length_ms(), 4, |length_ms| {
                        fails(&|plan| plan.with_fault_length_ms(index, length_ms))
                    });
                }
            }
            Self::Network => NETWORK.iter().for_each(|edit| _ = fails(edit)),
            Self::Schedule => _ = fails(&Plan::with_fair_schedule),
        }
    }
}

fn shrink_list<T: Clone>(items: &[T], fails: impl FnMut(&[T]) -> bool) {
    delta_debug(items.to_vec(), &Budget::AMPLE, fails);
}

/// Lowers a number to `floor` at least, as if it consisted of this many equal parts.
fn lower(floor: u64, number: u64, parts: u64, mut fails: impl FnMut(u64) -> bool) {
    let excess = number.saturating_sub(floor);
    let parts = parts.min(excess);
    shrink_list(&vec![(); parts as usize], |kept| {
        fails(floor + excess * kept.len() as u64 / parts)
    });
}
