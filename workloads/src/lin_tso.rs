//! `lin-tso`: timestamps that rise in real-time order.

use checker::run::{Anomaly, CheckResult, Findings, Invocation, Operation};
use protocol::number;
use rustc_hash::FxHashMap;

use crate::monitor::{Monitor, NewMonitor};

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[("lin-tso", |_| Box::<Rising>::default())];

/// A timestamp is greater than all that were answered before it was asked for. Together with
/// uniqueness, that is linearizability of a counter which may skip numbers.
#[derive(Debug, Default)]
struct Rising {
    greatest: Option<Operation>,
    /// By pending operation: the greatest timestamp at its invocation.
    floors: FxHashMap<u64, Operation>,
    compared: u64,
    findings: Findings,
}

fn exceeds(one: &Operation, other: &Operation) -> bool {
    let [one, other] = [one, other].map(|op| op.completion.value.as_number());
    one.zip(other)
        .is_some_and(|(one, other)| number::compare(one, other).is_gt())
}

impl Monitor for Rising {
    fn name(&self) -> &'static str {
        "rising"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let floor = self.greatest.clone();
        self.floors.extend(floor.map(|floor| (op.index, floor)));
    }

    fn on_complete(&mut self, op: &Operation) {
        let floor = self.floors.remove(&op.invocation.index);
        if !op.is_ok() {
            return;
        }
        self.compared += u64::from(floor.is_some());
        if let Some(floor) = floor.filter(|floor| !exceeds(op, floor)) {
            let [now, before] = [op, &floor].map(|op| {
                let (node, line) = (&op.invocation.node, op.invocation.index + 1);
                format!("op {line} on {node} returned {}", op.completion.value)
            });
            let summary = format!(
                "Timestamp did not increase: {now} after {before}. The two operations did not \
                 overlap."
            );
            let found = Anomaly::new("timestamp-regress", summary);
            self.findings.add(|| found.with_op(&floor).with_op(op));
        }
        if self.greatest.as_ref().is_none_or(|old| exceeds(op, old)) {
            self.greatest = Some(op.clone());
        }
    }

    fn is_violated(&self) -> bool {
        !self.findings.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        std::mem::take(&mut self.findings)
            .into_result(self.name(), "Timestamps increased in real-time order.")
            .if_tested(
                self.compared,
                "no timestamp request started after another had completed",
            )
    }
}
