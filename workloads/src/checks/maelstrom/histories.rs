//! Maelstrom's checks of histories, including their blind spots.

use std::collections::BTreeSet;

use checker::history::{History, Op, Val};
use checker::{AnomalyKind, Budget, EventKind, Guarantee, Level, Settings, Verdict};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::checks::MAX_STEPS;

/// The number of possible counter sums at which enumeration stops.
const MAX_SUMS: usize = 10_000;

/// Returns whether `op` is a read. In a set or a counter, every other operation is an add.
fn is_read(history: &History, op: &Op) -> bool {
    &*history.functions[usize::from(op.function)] == "read"
}

/// Returns whether `op` is a read that succeeded.
fn is_ok_read(history: &History, op: &Op) -> bool {
    is_read(history, op) && op.outcome == EventKind::Ok
}

/// Returns whether the history passes Jepsen's `set-full` check: no element is lost and at least
/// one is stable.
///
/// An element is stable if the last invoked read contains it. It is lost if that read lacks it
/// although it was acknowledged or read earlier.
pub(super) fn passes_set_full(history: &History) -> bool {
    let ops = history.ops();
    let Some(last_read) = ops.iter().rfind(|op| is_ok_read(history, op)) else {
        return false;
    };
    let elements = |read: &Op| history.values.list_items(read.response).unwrap_or_default();
    let precedes_last_read = |op: &Op| op.outcome == EventKind::Ok && op.ret < last_read.call;

    let stable: FxHashSet<Val> = elements(last_read).iter().copied().collect();
    let mut read_earlier: FxHashSet<Val> = FxHashSet::default();
    for op in ops {
        if is_read(history, op) && precedes_last_read(op) {
            read_earlier.extend(elements(op));
        }
    }

    let mut has_stable_element = false;
    for add in ops.iter().filter(|op| !is_read(history, op)) {
        if stable.contains(&add.argument) {
            has_stable_element = true;
        } else if precedes_last_read(add) || read_earlier.contains(&add.argument) {
            return false;
        }
    }
    has_stable_element
}

/// Returns whether the last final read of each node equals the sum of all acknowledged adds and
/// some subset of the other adds, including failed ones.
///
/// Returns `false` if there is no final read.
pub(super) fn has_valid_final_sums(history: &History) -> bool {
    let mut acknowledged_sum = 0;
    let mut optional_sums = BTreeSet::from([0]);
    for add in history.ops().iter().filter(|op| !is_read(history, op)) {
        let delta = add.argument.as_integer().unwrap_or(0);
        if add.outcome == EventKind::Ok {
            acknowledged_sum += delta;
        } else if optional_sums.len() < MAX_SUMS {
            optional_sums = optional_sums
                .iter()
                .flat_map(|sum| [*sum, sum + delta])
                .collect();
        }
    }

    let mut final_reads: FxHashMap<Val, Val> = FxHashMap::default();
    for (index, op) in history.ops().iter().enumerate() {
        if !is_ok_read(history, op) {
            continue;
        }
        let origin = history.origin(index as u32);
        if origin.is_final {
            final_reads.insert(origin.node, op.response);
        }
    }

    let is_possible = |response: &Val| {
        response
            .as_integer()
            .is_some_and(|sum| optional_sums.contains(&(sum - acknowledged_sum)))
    };
    !final_reads.is_empty() && final_reads.values().all(is_possible)
}

/// Returns whether `guarantee` holds after removing all reads that returned null.
pub(super) fn passes_without_null_reads(
    guarantee: Guarantee,
    settings: &Settings,
    history: &History,
) -> bool {
    let mut kept_ops = Vec::new();
    for (index, op) in history.ops().iter().enumerate() {
        let is_null_read = is_read(history, op) && op.response == Val::NULL;
        if !is_null_read {
            kept_ops.push(index as u32);
        }
    }

    holds(guarantee, settings, &history.subhistory(kept_ops))
}

/// Returns whether `guarantee` holds as Elle defines it. Only from read atomic upwards does it
/// require a transaction to read its own writes.
pub(super) fn passes_without_own_writes(
    guarantee: Guarantee,
    settings: &Settings,
    history: &History,
) -> bool {
    let mut settings = *settings;
    settings.allowed_anomaly = Some(AnomalyKind::Internal);
    let is_weak = guarantee.level.is_isolation() && !guarantee.level.implies(Level::ReadAtomic);
    is_weak && holds(guarantee, &settings, history)
}

fn holds(guarantee: Guarantee, settings: &Settings, history: &History) -> bool {
    let report = Budget::DEFAULT.with_step_limit(MAX_STEPS, |budget| {
        guarantee.check(settings, history, budget)
    });
    report.is_ok_and(|report| report.into_check_result("", history).verdict() == Verdict::Valid)
}
