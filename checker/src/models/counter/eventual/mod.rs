//! Eventual consistency of a replicated counter.
//!
//! - The last final read of each node must equal the sum of all acknowledged adds plus some subset
//!   of the indeterminate adds. All nodes must return the same value.
//! - A read must include the adds that its node acknowledged before the read started. It must not
//!   include adds that started after it completed.
//! - If nothing is subtracted, reads are monotonic. A node must return at least its previous read
//!   plus the adds it has acknowledged since. Likewise, final reads must return at least any
//!   earlier read plus the adds that any node has acknowledged since. A read can therefore prove
//!   that indeterminate adds took effect.
//!
//! A read may miss adds that *other* nodes have acknowledged, which is unavoidable during a
//! partition. Such reads are only counted, in the `stale_reads` statistic.
//!
//! Runs in `O(n log n)` for `n` operations, plus the time to compute the subset sums of the
//! indeterminate adds.

mod explain;
mod final_reads;
mod lower_bounds;
mod subset_sums;

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use serde_json::{Map, Number, Value};

use crate::eventual::{new_violation, parse_integer, unknown_function};
use crate::history::{EventKind, History, Op, Replicas, Val};
use crate::interface::{Function, Interface};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Observations, Report, UnsupportedOp};
use lower_bounds::{LowerBound, LowerBounds, ObservedRead};
use subset_sums::SubsetSums;

/// Checks a history of `add`, `inc`, `dec` and `read` for eventual consistency.
///
/// # Errors
///
/// Fails if the history contains any other function.
pub(crate) fn check(history: &History) -> Result<Report, UnsupportedOp> {
    Ok(CounterChecker::from_history(history)?.into_report())
}

/// Returns whether there is at least one final read, and all nodes' last final reads agree on a
/// possible total.
pub(crate) fn has_converged(history: &History) -> bool {
    let Ok(counter) = CounterChecker::from_history(history) else {
        return false;
    };
    let (violations, _) = counter.check_final_reads();
    violations.is_empty() && counter.final_reads().next().is_some()
}

/// The state accumulated by processing the events of a counter history in order.
struct CounterChecker<'a> {
    history: &'a History,
    replicas: Replicas,
    /// The deltas of all adds invoked so far, except those that are known to have failed.
    attempted: DeltaSum,
    acknowledged: DeltaSum,
    /// Indexed by replica.
    nodes: Vec<ReplicaState>,
    indeterminate: Vec<IndeterminateAdd>,
    /// Lower bounds from the non-final reads of all nodes. Final reads are compared with each other
    /// instead.
    lower_bounds: LowerBounds,
    /// The bounds for each read in progress, by operation index.
    pending_reads: FxHashMap<u32, ReadBounds>,
    reads: u64,
    non_integer_count: u64,
    stale_reads: u64,
    /// The largest amount by which a stale read fell short of the acknowledged adds.
    max_staleness: i128,
    out_of_bounds: AnomalyCollector<Anomaly<u32>>,
    regressions: AnomalyCollector<Anomaly<u32>>,
}

/// A sum of deltas that tracks the positive and the negative ones separately.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct DeltaSum {
    positive: i128,
    negative: i128,
}

impl DeltaSum {
    fn add(&mut self, delta: i128) {
        self.positive = self.positive.saturating_add(delta.max(0));
        self.negative = self.negative.saturating_add(delta.min(0));
    }

    fn remove(&mut self, delta: i128) {
        self.positive = self.positive.saturating_sub(delta.max(0));
        self.negative = self.negative.saturating_sub(delta.min(0));
    }

    fn sum(self) -> i128 {
        self.positive.saturating_add(self.negative)
    }
}

/// An add that may have taken effect.
#[derive(Debug, Clone)]
struct IndeterminateAdd {
    op: u32,
    delta: i128,
}

/// The acknowledged adds and observed reads of one replica.
#[derive(Debug, Default)]
struct ReplicaState {
    acknowledged: DeltaSum,
    /// Lower bounds from this replica's own reads and adds.
    lower_bounds: LowerBounds,
    /// The last final read of this replica.
    final_read: Option<FinalRead>,
}

/// The acknowledged adds and the lower bound at the time when a read was invoked.
#[derive(Debug, Clone, Copy)]
struct ReadBounds {
    /// The adds acknowledged by the node that serves the read.
    local: DeltaSum,
    /// The adds acknowledged by any node.
    global: DeltaSum,
    /// The node's greatest lower bound, and the earlier read that establishes it.
    lower_bound: Option<LowerBound>,
}

#[derive(Debug, Clone, Copy)]
struct FinalRead {
    value: i128,
    op: u32,
}

impl<'a> CounterChecker<'a> {
    fn from_history(history: &'a History) -> Result<Self, UnsupportedOp> {
        let replicas =
            Replicas::from_history(history, |op| history.is_read(Interface::Counter, op));
        let mut counter = Self {
            history,
            attempted: DeltaSum::default(),
            acknowledged: DeltaSum::default(),
            nodes: replicas
                .names
                .iter()
                .map(|_| ReplicaState::default())
                .collect(),
            replicas,
            indeterminate: Vec::new(),
            lower_bounds: LowerBounds::default(),
            pending_reads: FxHashMap::default(),
            reads: 0,
            non_integer_count: 0,
            stale_reads: 0,
            max_staleness: 0,
            out_of_bounds: AnomalyCollector::new(),
            regressions: AnomalyCollector::new(),
        };

        for (index, is_completion) in history.events() {
            let op = &history.ops[index as usize];
            match history.function(Interface::Counter, op) {
                Some(Function::Add | Function::Subtract) if is_completion => {
                    counter.on_add_complete(index, op);
                }
                Some(Function::Add | Function::Subtract) => counter.on_add_invoke(index, op),
                Some(Function::Read) if is_completion => counter.on_read_complete(index, op),
                Some(Function::Read) => counter.on_read_invoke(index),
                _ => return Err(unknown_function(Interface::Counter, history, op)),
            }
        }
        Ok(counter)
    }

    fn node_index(&self, op: u32) -> u32 {
        self.replicas.replica_by_op[op as usize]
    }

    fn node_name(&self, op: u32) -> &str {
        &self.replicas.names[self.node_index(op) as usize]
    }

    fn op_label(&self, op: u32) -> String {
        self.history.op_label(op)
    }

    /// Returns the amount that an update adds, or `None` if its argument is not an integer. The
    /// argument defaults to 1.
    fn delta(&self, op: &Op) -> Option<i128> {
        let amount = match op.argument {
            Val::NULL => 1,
            argument => parse_integer(self.history, argument)?,
        };
        match self.history.function(Interface::Counter, op) {
            Some(Function::Subtract) => amount.checked_neg(),
            _ => Some(amount),
        }
    }

    fn on_add_invoke(&mut self, op: u32, recorded: &Op) {
        let Some(delta) = self.delta(recorded) else {
            self.non_integer_count += 1;
            return;
        };
        self.attempted.add(delta);
        if recorded.is_indeterminate() {
            self.indeterminate.push(IndeterminateAdd { op, delta });
        }
    }

    fn on_add_complete(&mut self, op: u32, recorded: &Op) {
        let Some(delta) = self.delta(recorded) else {
            return;
        };
        if recorded.outcome == EventKind::Fail {
            self.attempted.remove(delta);
            return;
        }

        let node = self.node_index(op);
        let replica = &mut self.nodes[node as usize];
        replica.acknowledged.add(delta);
        replica.lower_bounds.record_add(recorded.call, delta);
        self.lower_bounds.record_add(recorded.call, delta);
        self.acknowledged.add(delta);
    }

    fn on_read_invoke(&mut self, op: u32) {
        let node = &self.nodes[self.node_index(op) as usize];
        let bounds = ReadBounds {
            local: node.acknowledged,
            global: self.acknowledged,
            lower_bound: node.lower_bounds.max(),
        };
        self.pending_reads.insert(op, bounds);
    }

    fn on_read_complete(&mut self, op: u32, recorded: &Op) {
        let Some(bounds) = self.pending_reads.remove(&op) else {
            return;
        };
        if recorded.outcome != EventKind::Ok {
            return;
        }
        let Some(value) = parse_integer(self.history, recorded.response) else {
            self.non_integer_count += 1;
            return;
        };

        self.reads += 1;
        self.check_bounds(op, bounds.local, value);
        self.record_staleness(bounds.global, value);
        if let Some(bound) = bounds.lower_bound {
            self.check_monotonicity(op, bound, value);
        }

        let is_final = self.replicas.is_final[op as usize];
        let node = self.node_index(op) as usize;
        let replica = &mut self.nodes[node];
        // An impossibly high value must not become a lower bound for later reads.
        if value <= self.attempted.positive {
            let observed = ObservedRead::new(op, recorded, value);
            replica.lower_bounds.record_read(observed);
            if !is_final {
                self.lower_bounds.record_read(observed);
            }
        }
        if is_final && replica.final_read.is_none_or(|last| last.op < op) {
            replica.final_read = Some(FinalRead { value, op });
        }
    }

    /// Checks that a read includes the `local` adds, which its node had acknowledged, and only
    /// adds that have started.
    fn check_bounds(&mut self, op: u32, local: DeltaSum, value: i128) {
        let low = local.positive.saturating_add(self.attempted.negative);
        let high = self.attempted.positive.saturating_add(local.negative);

        let kind = self.classify_total(value, value < low);
        if value < low {
            let summary = format!(
                "{}, expected at least {low} given the adds that this node had already \
                 acknowledged.",
                self.describe_read(op, value)
            );
            self.out_of_bounds
                .push_with(|| new_violation(kind, summary, [op]));
        } else if value > high {
            let summary = format!(
                "{}, expected at most {high} given the adds that had started by then.",
                self.describe_read(op, value)
            );
            self.out_of_bounds
                .push_with(|| new_violation(kind, summary, [op]));
        }
    }

    /// Describes a read, as in "op 9 read 2 on n0".
    fn describe_read(&self, op: u32, value: i128) -> String {
        format!(
            "{} read {value} on {}",
            self.op_label(op),
            self.node_name(op)
        )
    }

    /// Counts a read as stale if it misses some of the `global` adds, which any node had
    /// acknowledged.
    fn record_staleness(&mut self, global: DeltaSum, value: i128) {
        let expected = global.positive.saturating_add(self.attempted.negative);
        if value < expected {
            self.stale_reads += 1;
            self.max_staleness = self.max_staleness.max(expected.saturating_sub(value));
        }
    }

    /// Checks that a read returns at least an earlier read of its node plus the adds that the node
    /// has acknowledged since. Applies only if nothing has been subtracted.
    fn check_monotonicity(&mut self, op: u32, bound: LowerBound, value: i128) {
        let only_grows = self.attempted.negative == 0;
        let floor = bound.total;
        if !only_grows || value >= floor {
            return;
        }

        let clause = self.describe_read(op, value);
        let earlier_read = self.op_label(bound.read.op);
        let earlier_value = bound.read.value;
        let ops = [bound.read.op, op];
        if value < earlier_value {
            let summary = format!(
                "{clause}, after {earlier_read} had read {earlier_value} on the same node. Nothing \
                 had been subtracted."
            );
            self.regressions
                .push_with(|| new_violation(AnomalyKind::CounterRegress, summary, ops));
        } else {
            let summary = format!(
                "{clause}, expected at least {floor}. The node had returned {earlier_value} \
                 ({earlier_read}) and then acknowledged adds totaling {}.",
                floor.saturating_sub(earlier_value)
            );
            self.out_of_bounds
                .push_with(|| new_violation(AnomalyKind::LostAdd, summary, ops));
        }
    }

    fn into_report(mut self) -> Report {
        let (finals, undecided) = self.check_final_reads();
        let out_of_bounds = std::mem::take(&mut self.out_of_bounds);
        let regressions = std::mem::take(&mut self.regressions);
        let violations = finals.chain(out_of_bounds).chain(regressions);

        let unknown_reason = if self.non_integer_count > 0 {
            Some("Some values are not integers, so the total could not be checked.")
        } else if self.final_reads().next().is_none() {
            Some("No final read succeeded, so lost updates could not be checked.")
        } else if undecided > 0 {
            Some(
                "Could not check for lost updates: indeterminate adds leave too many possible \
                 totals.",
            )
        } else if self.acknowledged == DeltaSum::default() {
            Some("Not tested: nothing was added.")
        } else {
            None
        };

        let has_update = self.attempted != DeltaSum::default();
        let mut observations = Observations::new(self.history, self.reads, has_update);
        if self.acknowledged == DeltaSum::default() {
            observations = observations.without_results("nothing was added");
        }
        let sum = self.acknowledged.sum();
        Report {
            noun: "counter",
            object_count: 1,
            checked_ops: self.history.ops.len(),
            observations: (self.non_integer_count == 0).then_some(observations),
            unknown_reason: unknown_reason.map(str::to_owned),
            valid_summary: Some(format!(
                "All nodes converged on a correct total (acknowledged adds sum to {sum})."
            )),
            stats: self.stats(),
            ..Report::from_violations(violations)
        }
    }

    fn stats(&self) -> BTreeMap<&'static str, Value> {
        let mut final_values = Map::new();
        for read in self.final_reads() {
            let node = self.node_name(read.op).to_owned();
            final_values.insert(node, to_json_number(read.value));
        }
        [
            ("acknowledged_sum", to_json_number(self.acknowledged.sum())),
            ("unknown_adds", self.indeterminate.len().into()),
            ("final_values", final_values.into()),
            ("reads", self.reads.into()),
            ("stale_reads", self.stale_reads.into()),
            ("stale_worst", to_json_number(self.max_staleness)),
        ]
        .into()
    }
}

fn to_json_number(integer: i128) -> Value {
    Number::from_i128(integer).map_or(Value::Null, Value::Number)
}

#[cfg(test)]
mod oracle;
#[cfg(test)]
mod tests;
