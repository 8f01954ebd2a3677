//! The size of a plan, for reports.

use std::fmt;

use checker::formatting::pluralize;
use engine::plan::{Plan, PlannedFault};

/// The size of a plan in each of the main dimensions that shrinking reduces.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct PlanSize {
    /// Number of operations issued in the main phase.
    pub operations: usize,
    /// Number of planned faults.
    pub faults: usize,
    /// Number of nodes.
    pub nodes: usize,
    /// Duration of the main phase, in seconds.
    pub time_limit_s: f64,
}

impl PlanSize {
    /// Measures `plan`, whose run issued `operations` operations.
    #[must_use]
    pub fn new(plan: &Plan, operations: usize) -> Self {
        Self {
            operations,
            faults: plan.faults.len(),
            nodes: plan.options.node_count,
            time_limit_s: plan.options.time_limit,
        }
    }

    /// Formats the duration of the main phase, such as `1.5 s`.
    pub(super) fn format_time_limit(&self) -> String {
        format_seconds(self.time_limit_s)
    }
}

impl fmt::Display for PlanSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |number: usize, noun: &str| match number {
            0 => format!("no {noun}s"),
            _ => pluralize(number, noun),
        };
        write!(
            f,
            "{}, {}, {}, {}",
            count(self.operations, "operation"),
            count(self.faults, "fault"),
            count(self.nodes, "node"),
            self.format_time_limit()
        )
    }
}

/// Formats the total duration of all faults in `plan`.
pub(super) fn format_fault_duration(plan: &Plan) -> String {
    let total_ms: u64 = plan.faults.iter().map(PlannedFault::duration_ms).sum();
    format_seconds(total_ms as f64 / 1000.0)
}

/// Describes the network's baseline latency, loss and duplication, excluding injected faults.
pub(super) fn describe_network(plan: &Plan) -> String {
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
fn format_seconds(seconds: f64) -> String {
    format!("{} s", (seconds * 1000.0).round() / 1000.0)
}
