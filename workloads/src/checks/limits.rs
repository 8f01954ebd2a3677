//! The `limits` check: messages per operation and latencies must not exceed the configured limits.

use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult};
use serde_json::Value;

use super::stats::Stats;
use crate::options::RunOptions;

const NAME: &str = "limits";

/// The name of the statistic in which a check reports the time until a value reaches every node. If
/// a check reports it, the latency limits apply to it instead of the operation latency.
pub(crate) const STABLE_LATENCY_MS: &str = "stable_latency_ms";

/// A configured limit and the measured value.
struct Limit {
    anomaly: AnomalyKind,
    stat_name: &'static str,
    label: String,
    unit: &'static str,
    measured: Option<f64>,
    allowed: f64,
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
    let is_exceeded = anomalies.count() > 0;
    let mut result = anomalies.into_result(NAME, &summary);
    if !is_exceeded && limits.iter().any(|limit| limit.measured.is_none()) {
        result = CheckResult::unknown(NAME, summary);
    }
    for limit in limits {
        if let Some(measured) = limit.measured {
            result = result.with_stat(limit.stat_name, measured);
        }
    }
    Some(result.with_category(CheckCategory::Performance))
}

fn collect_limits(options: &RunOptions, stats: &Stats, checks: &[CheckResult]) -> Vec<Limit> {
    let (latency_label, median, max) = latency(stats, checks);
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
    for (allowed, statistic, stat_name, measured) in [
        (
            options.max_latency_median,
            "Median",
            "latency_ms_median",
            median,
        ),
        (options.max_latency_max, "Maximum", "latency_ms_max", max),
    ] {
        limits.extend(allowed.map(|allowed| Limit {
            anomaly: AnomalyKind::TooSlow,
            stat_name,
            label: format!("{statistic} {latency_label}"),
            unit: " ms",
            measured,
            allowed,
        }));
    }
    limits
}

/// Returns the label of the latency that the limits apply to, with its median and maximum in
/// milliseconds.
fn latency(stats: &Stats, checks: &[CheckResult]) -> (&'static str, Option<f64>, Option<f64>) {
    let stable = checks
        .iter()
        .find_map(|check| check.stats.get(STABLE_LATENCY_MS));
    if let Some(stable) = stable {
        let at = |quantile: &str| stable.get(quantile).and_then(Value::as_f64);
        return ("latency until all nodes have a value", at("p50"), at("max"));
    }
    let has_samples = stats.ops.ok > 0;
    let latency = &stats.latency_ms;
    (
        "operation latency",
        has_samples.then_some(latency.p50),
        has_samples.then_some(latency.max),
    )
}

impl Limit {
    fn is_exceeded(&self) -> bool {
        self.measured
            .is_some_and(|measured| measured > self.allowed)
    }

    fn describe(&self) -> String {
        let Self {
            label: name,
            unit,
            allowed,
            ..
        } = self;
        match self.measured {
            Some(measured) => format!("{name}: {measured:.1}{unit} (limit: {allowed}{unit})"),
            None => format!("{name}: not measured (limit: {allowed}{unit})"),
        }
    }
}
