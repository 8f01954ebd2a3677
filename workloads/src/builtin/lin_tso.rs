//! The `lin-tso` workload: a timestamp oracle whose timestamps must increase in real-time order.

use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::number;
use rustc_hash::FxHashMap;
use serde_json::Value;

use crate::monitor::{Monitor, MonitorFactory};

/// The monitors of this workload, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] =
    &[("lin-tso", |_| Box::<MonotonicityCheck>::default())];

/// Checks that each timestamp is greater than all those returned before its request was invoked.
/// Together with uniqueness, this is linearizability for a counter that may skip values.
#[derive(Debug, Default)]
struct MonotonicityCheck {
    greatest: Option<Operation>,
    /// Maps the history index of each pending operation to the operation that had returned the
    /// greatest timestamp at the time of its invocation.
    lower_bounds: FxHashMap<u64, Operation>,
    compared: u64,
    anomalies: AnomalyCollector,
}

fn has_greater_timestamp(op: &Operation, other: &Operation) -> bool {
    match (&op.completion.value, &other.completion.value) {
        (Value::Number(ts), Value::Number(other_ts)) => number::compare(ts, other_ts).is_gt(),
        _ => false,
    }
}

fn describe(op: &Operation) -> String {
    let node = &op.invocation.node;
    let line = op.invocation.index + 1;
    format!("op {line} on {node} returned {}", op.completion.value)
}

/// Builds the anomaly for an `op` whose timestamp is not greater than that of an `earlier` one.
fn regress_anomaly(op: &Operation, earlier: &Operation) -> Anomaly {
    let summary = format!(
        "Timestamp did not increase: {} after {}. The two operations did not overlap.",
        describe(op),
        describe(earlier)
    );
    Anomaly::new(AnomalyKind::TimestampRegress, summary)
        .with_op(earlier)
        .with_op(op)
}

impl Monitor for MonotonicityCheck {
    fn name(&self) -> &'static str {
        "rising"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        if let Some(greatest) = &self.greatest {
            self.lower_bounds.insert(op.index, greatest.clone());
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let lower_bound = self.lower_bounds.remove(&op.invocation.index);
        if !op.is_ok() {
            return;
        }

        if let Some(earlier) = lower_bound {
            self.compared += 1;
            if !has_greater_timestamp(op, &earlier) {
                self.anomalies.push_with(|| regress_anomaly(op, &earlier));
            }
        }

        let is_greatest = self
            .greatest
            .as_ref()
            .is_none_or(|greatest| has_greater_timestamp(op, greatest));
        if is_greatest {
            self.greatest = Some(op.clone());
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let evidence = Evidence::new(self.compared, "timestamp")
            .ok_or("no timestamp request started after another had completed");
        std::mem::take(&mut self.anomalies).into_result(
            self.name(),
            "Timestamps increased in real-time order.",
            evidence,
        )
    }
}
