//! The `limits` check: messages per operation and latencies must not exceed the configured limits.

use checker::report::{
    Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult, Evidence,
};
use serde_json::Value;

use super::stats::Stats;
use crate::options::RunOptions;

const NAME: &str = "limits";

/// The name of the statistic in which a check reports the time until a value reaches every node. If
/// a check reports it, the latency limits apply to it instead of the operation latency.
pub(crate) const STABLE_LATENCY_MS: &str = "stable_latency_ms";

/// How many times the messages that its planned operations allow a run may send before it is
/// decided. No run invokes that many more operations, and a near miss gets its complete figures.
const DECISIVE_EXCESS: f64 = 3.0;
/// The operations of a client that count in addition to the planned ones, such as final reads.
const SPARE_OPS_PER_CLIENT: f64 = 10.0;

/// Returns the number of messages after which a run cannot meet `max_msgs_per_op` any more.
pub(super) fn decisive_messages(
    options: &RunOptions,
    planned_ops: f64,
    clients: usize,
) -> Option<u64> {
    let ops = planned_ops + SPARE_OPS_PER_CLIENT * clients as f64;
    let allowed = options.max_msgs_per_op?;
    Some((allowed * ops * DECISIVE_EXCESS) as u64)
}

/// A configured limit and the measured value.
struct Limit {
    anomaly: AnomalyKind,
    stat_name: &'static str,
    label: String,
    unit: &'static str,
    measured: Option<f64>,
    allowed: f64,
}

/// The latency that the limits apply to.
struct Latency {
    label: &'static str,
    median_ms: Option<f64>,
    max_ms: Option<f64>,
}

/// Checks the configured limits. Returns `None` if there are none.
pub(super) fn check(
    options: &RunOptions,
    stats: &Stats,
    checks: &[CheckResult],
) -> Option<CheckResult> {
    let limits = collect_limits(options, stats, checks);
    if limits.is_empty() {
        return None;
    }

    let descriptions: Vec<String> = limits.iter().map(Limit::describe).collect();
    let summary = format!("{}.", descriptions.join(". "));
    let mut anomalies = AnomalyCollector::new();
    for limit in limits.iter().filter(|limit| limit.is_exceeded()) {
        anomalies.push_with(|| Anomaly::new(limit.anomaly, format!("{}.", limit.describe())));
    }

    let lacks_measurement = limits.iter().any(|limit| limit.measured.is_none());
    let mut result = if anomalies.count() == 0 && lacks_measurement {
        CheckResult::unknown(NAME, summary)
    } else {
        let evidence = Evidence::new(stats.ops.ok, "operation").ok_or("no operation succeeded");
        anomalies.into_result(NAME, &summary, evidence)
    };

    for limit in limits {
        if let Some(measured) = limit.measured {
            result = result.with_stat(limit.stat_name, measured);
        }
    }
    Some(result.with_category(CheckCategory::Performance))
}

fn collect_limits(options: &RunOptions, stats: &Stats, checks: &[CheckResult]) -> Vec<Limit> {
    let mut limits = Vec::new();
    if let Some(allowed) = options.max_msgs_per_op {
        limits.push(Limit {
            anomaly: AnomalyKind::TooManyMessages,
            stat_name: "messages_per_op",
            label: "Inter-node messages per operation".to_owned(),
            unit: "",
            measured: (stats.ops.invoked > 0).then_some(stats.messages.per_op),
            allowed,
        });
    }

    let latency = measure_latency(stats, checks);
    if let Some(allowed) = options.max_latency_median {
        limits.push(Limit {
            anomaly: AnomalyKind::TooSlow,
            stat_name: "latency_ms_median",
            label: format!("Median {}", latency.label),
            unit: " ms",
            measured: latency.median_ms,
            allowed,
        });
    }

    if let Some(allowed) = options.max_latency_max {
        limits.push(Limit {
            anomaly: AnomalyKind::TooSlow,
            stat_name: "latency_ms_max",
            label: format!("Maximum {}", latency.label),
            unit: " ms",
            measured: latency.max_ms,
            allowed,
        });
    }
    limits
}

/// Returns the stable latency if a check reports it, or else the latency of operations.
fn measure_latency(stats: &Stats, checks: &[CheckResult]) -> Latency {
    let stable_latency = checks
        .iter()
        .find_map(|check| check.stats.get(STABLE_LATENCY_MS));
    if let Some(quantiles) = stable_latency {
        return Latency {
            label: "stable latency",
            median_ms: quantiles.get("p50").and_then(Value::as_f64),
            max_ms: quantiles.get("max").and_then(Value::as_f64),
        };
    }

    let has_samples = stats.ops.ok > 0;
    Latency {
        label: "operation latency",
        median_ms: has_samples.then_some(stats.latency_ms.p50),
        max_ms: has_samples.then_some(stats.latency_ms.max),
    }
}

impl Limit {
    fn is_exceeded(&self) -> bool {
        self.measured
            .is_some_and(|measured| measured > self.allowed)
    }

    fn describe(&self) -> String {
        let Self {
            label,
            unit,
            allowed,
            ..
        } = self;
        match self.measured {
            Some(measured) => format!("{label}: {measured:.1}{unit} (limit: {allowed}{unit})"),
            None => format!("{label}: not measured (limit: {allowed}{unit})"),
        }
    }
}
