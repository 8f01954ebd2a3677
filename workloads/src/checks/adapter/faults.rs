//! The faults that a run injected, and their relation to its operations.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::format_truncated_list;
use checker::history::Operation;

use crate::event::FaultEvent;

/// Maximum number of faults that an anomaly lists.
const MAX_LISTED_FAULTS: usize = 3;

/// The faults of a run. Uses memory linear in the number of faults and operations.
#[derive(Default)]
pub(super) struct FaultLog {
    windows: Vec<FaultWindow>,
    active: usize,
    /// The time at which the last fault was healed.
    healed_ns: Option<u64>,
    /// The nodes at which an operation has succeeded since then.
    recovered: BTreeSet<String>,
    /// The start and the end of every operation, by its history index.
    op_times_ns: BTreeMap<u64, (u64, u64)>,
    pub(super) ok_during_faults: u64,
}

struct FaultWindow {
    start: FaultEvent,
    end_ns: Option<u64>,
}

impl FaultWindow {
    /// Returns whether the fault was active at any time in this closed interval.
    fn overlaps(&self, from_ns: u64, to_ns: u64) -> bool {
        self.start.time_ns <= to_ns && self.end_ns.is_none_or(|end_ns| end_ns >= from_ns)
    }

    /// Describes the fault with its start and its end.
    fn describe(&self) -> String {
        let seconds = |time_ns: u64| format!("{:.3} s", time_ns as f64 / 1e9);
        let start = seconds(self.start.time_ns);
        let end = match self.end_ns {
            Some(end_ns) => seconds(end_ns),
            None => "the end".to_owned(),
        };
        format!("\"{}\" from {start} to {end}", self.start.spec)
    }
}

impl FaultLog {
    pub(super) fn on_fault(&mut self, fault: &FaultEvent) {
        if fault.is_start {
            self.active += 1;
            self.windows.push(FaultWindow {
                start: fault.clone(),
                end_ns: None,
            });
            return;
        }

        // A node may stop at any time after its disk has failed.
        if !fault.spec.kind.damages_disk() {
            self.active = self.active.saturating_sub(1);
        }
        self.healed_ns = Some(fault.time_ns);
        self.recovered.clear();

        let open_window = self
            .windows
            .iter_mut()
            .rfind(|window| window.end_ns.is_none() && window.start.id == fault.id);
        if let Some(window) = open_window {
            window.end_ns = Some(fault.time_ns);
        }
    }

    /// Records an operation, and returns whether its node was healthy. After a fault, a node is
    /// healthy once it has served again, because a server may need time to recover.
    pub(super) fn on_complete(&mut self, op: &Operation) -> bool {
        let invocation = &op.invocation;
        self.op_times_ns.insert(
            invocation.index,
            (invocation.time_ns, op.completion.time_ns),
        );

        let overlaps_fault = self.active > 0 || self.healed_ns > Some(invocation.time_ns);
        if overlaps_fault {
            if op.is_ok() {
                self.ok_during_faults += 1;
            }
            return false;
        }

        if op.is_ok() {
            self.recovered.insert(invocation.node.clone());
        }
        self.healed_ns.is_none() || self.recovered.contains(&invocation.node)
    }

    /// Describes the first faults that were active between the operations with these indices.
    pub(super) fn describe_between(&self, ops: &[u64]) -> Option<String> {
        let mut times = ops.iter().filter_map(|op| self.op_times_ns.get(op));
        let (mut from_ns, mut to_ns) = *times.next()?;
        for &(start_ns, end_ns) in times {
            from_ns = from_ns.min(start_ns);
            to_ns = to_ns.max(end_ns);
        }

        let faults: Vec<String> = self
            .windows
            .iter()
            .filter(|window| window.overlaps(from_ns, to_ns))
            .map(FaultWindow::describe)
            .collect();
        if faults.is_empty() {
            return None;
        }

        let list = format_truncated_list(faults.into_iter(), MAX_LISTED_FAULTS);
        Some(format!("Faults between these operations: {list}."))
    }
}
