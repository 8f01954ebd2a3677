//! The `lin-tso` workload: a timestamp oracle whose timestamps must increase in real-time order.

use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use protocol::number;
use rustc_hash::FxHashMap;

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

fn has_greater_timestamp(one: &Operation, other: &Operation) -> bool {
    let [one, other] = [one, other].map(|op| op.completion.value.as_number());
    one.zip(other)
        .is_some_and(|(one, other)| number::compare(one, other).is_gt())
}

impl Monitor for MonotonicityCheck {
    fn name(&self) -> &'static str {
        "rising"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let floor = self.greatest.clone();
        self.lower_bounds
            .extend(floor.map(|floor| (op.index, floor)));
    }

    fn on_complete(&mut self, op: &Operation) {
        let floor = self.lower_bounds.remove(&op.invocation.index);
        if !op.is_ok() {
            return;
        }
        self.compared += u64::from(floor.is_some());
        if let Some(floor) = floor.filter(|floor| !has_greater_timestamp(op, floor)) {
            let [now, before] = [op, &floor].map(|op| {
                let (node, line) = (&op.invocation.node, op.invocation.index + 1);
                format!("op {line} on {node} returned {}", op.completion.value)
            });
            let summary = format!(
                "Timestamp did not increase: {now} after {before}. The two operations did not \
                 overlap."
            );
            let anomaly = Anomaly::new(AnomalyKind::TimestampRegress, summary);
            self.anomalies
                .push_with(|| anomaly.with_op(&floor).with_op(op));
        }
        if self
            .greatest
            .as_ref()
            .is_none_or(|old| has_greater_timestamp(op, old))
        {
            self.greatest = Some(op.clone());
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        std::mem::take(&mut self.anomalies)
            .into_result(self.name(), "Timestamps increased in real-time order.")
            .require_coverage(
                self.compared,
                "no timestamp request started after another had completed",
            )
    }
}
