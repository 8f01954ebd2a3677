//! The size of a plan, for reports.

use std::fmt;

use crate::plan::{Plan, PlannedFault};

/// Size of a run.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Size {
    /// Number of operations issued in the main phase.
    pub operations: usize,
    /// Number of planned faults.
    pub faults: usize,
    /// Number of nodes.
    pub nodes: usize,
    /// Length of the main phase.
    pub time_limit_s: f64,
}

impl Size {
    /// The size of a plan in whose run this number of operations was issued.
    #[must_use]
    pub fn of(plan: &Plan, operations: usize) -> Self {
        Self {
            operations,
            faults: plan.faults.len(),
            nodes: plan.node_ids.len(),
            time_limit_s: plan.options.time_limit,
        }
    }

    pub(super) fn seconds(&self) -> String {
        seconds(self.time_limit_s)
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |n: usize, noun: &str| match n {
            0 => format!("no {noun}s"),
            1 => format!("1 {noun}"),
            _ => format!("{n} {noun}s"),
        };
        write!(
            f,
            "{}, {}, {}, {}",
            count(self.operations, "operation"),
            count(self.faults, "fault"),
            count(self.nodes, "node"),
            self.seconds()
        )
    }
}

/// Total length of all faults.
pub(super) fn fault_seconds(plan: &Plan) -> String {
    let total_ms: u64 = plan.faults.iter().map(PlannedFault::length_ms).sum();
    seconds(total_ms as f64 / 1000.0)
}

/// What the network does to messages, without faults.
pub(super) fn network(plan: &Plan) -> String {
    let options = &plan.options;
    let mut words = Vec::new();
    if let Some(latency_ms) = options.latency {
        words.push(format!("{latency_ms} ms {}", options.latency_dist));
    }
    if options.loss > 0.0 {
        words.push(format!("{}% lost", options.loss * 100.0));
    }
    if options.duplicate > 0.0 {
        words.push(format!("{}% duplicated", options.duplicate * 100.0));
    }
    if words.is_empty() {
        words.push("default".to_owned());
    }
    words.join(", ")
}

/// Formats seconds with at most three decimals.
fn seconds(s: f64) -> String {
    format!("{} s", (s * 1000.0).round() / 1000.0)
}
