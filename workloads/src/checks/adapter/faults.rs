//! The relation between the operations of a run and its faults.

use std::collections::BTreeMap;

use checker::formatting::format_truncated_list;
use checker::history::Operation;

use crate::timeline::{FaultTimeline, FaultWindow};

/// Maximum number of faults that an anomaly lists.
const MAX_LISTED_FAULTS: usize = 3;

/// The times of the operations of a run. Uses memory linear in their number.
#[derive(Default)]
pub(super) struct OpTimes {
    /// For each node, the time of the latest fault after which one of its operations has succeeded.
    recovered_from_ns: BTreeMap<String, u64>,
    /// The start and the end of every operation, by its history index.
    op_times_ns: BTreeMap<u64, (u64, u64)>,
    pub(super) ok_during_faults: u64,
}

/// Describes a fault with its start and its end.
fn describe(fault: &FaultWindow) -> String {
    let seconds = |time_ns: u64| format!("{:.3} s", time_ns as f64 / 1e9);
    let start = seconds(fault.start_ns);
    let end = match fault.end_ns {
        Some(end_ns) => seconds(end_ns),
        None => "the end".to_owned(),
    };
    format!("\"{}\" from {start} to {end}", fault.spec)
}

impl OpTimes {
    /// Records an operation, and returns whether its node was healthy. After a fault, a node is
    /// healthy once it has served again, because a server may need time to recover.
    pub(super) fn on_complete(&mut self, op: &Operation, faults: &FaultTimeline) -> bool {
        let invocation = &op.invocation;
        self.op_times_ns.insert(
            invocation.index,
            (invocation.time_ns, op.completion.time_ns),
        );

        let Some(last_fault_ns) = faults.last_fault_ns() else {
            return true;
        };
        if last_fault_ns >= invocation.time_ns {
            if op.is_ok() {
                self.ok_during_faults += 1;
            }
            return false;
        }

        if op.is_ok() {
            self.recovered_from_ns
                .insert(invocation.node.clone(), last_fault_ns);
        }
        self.recovered_from_ns.get(&invocation.node) == Some(&last_fault_ns)
    }

    /// Describes the first faults that were active between the operations with these indices.
    pub(super) fn describe_between(&self, ops: &[u64], timeline: &FaultTimeline) -> Option<String> {
        let mut times = ops.iter().filter_map(|op| self.op_times_ns.get(op));
        let (mut from_ns, mut to_ns) = *times.next()?;
        for &(start_ns, end_ns) in times {
            from_ns = from_ns.min(start_ns);
            to_ns = to_ns.max(end_ns);
        }

        let faults: Vec<String> = timeline
            .windows()
            .iter()
            .filter(|window| window.overlaps(from_ns, to_ns))
            .map(describe)
            .collect();
        if faults.is_empty() {
            return None;
        }

        let list = format_truncated_list(faults.into_iter(), MAX_LISTED_FAULTS);
        Some(format!("Faults between these operations: {list}."))
    }
}
