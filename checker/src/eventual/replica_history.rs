//! An index of the operations on one object's replicas, for the eventual consistency checkers.

use super::new_violation;
use crate::history::{EventKind, History, Op, Replicas};
use crate::interface::Interface;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Observations, Report};

/// The history of one replicated object, split into updates and reads. Operations are identified by
/// their indices in the history.
pub(crate) struct ReplicaHistory<'a> {
    pub(crate) history: &'a History,
    replicas: Replicas,
    /// The updates that may have taken effect, in invocation order.
    pub(crate) updates: Vec<u32>,
    /// The successful reads, in invocation order.
    pub(crate) reads: Vec<u32>,
    /// The last final read of each node that has one. A final read is made at the end of the test,
    /// when the replicas must have converged.
    pub(crate) final_reads: Vec<u32>,
}

impl<'a> ReplicaHistory<'a> {
    /// Indexes a history in `O(n)` for `n` operations.
    pub(crate) fn new(interface: Interface, history: &'a History) -> Self {
        let is_read = |op: &Op| history.is_read(interface, op);
        let replicas = Replicas::from_history(history, is_read);

        let mut updates = Vec::new();
        let mut reads = Vec::new();
        let mut final_read_by_replica = vec![None; replicas.names.len()];
        for (index, op) in history.ops.iter().enumerate() {
            if !is_read(op) {
                if op.outcome != EventKind::Fail && !op.returned_false() {
                    updates.push(index as u32);
                }
            } else if op.outcome == EventKind::Ok {
                reads.push(index as u32);
                if replicas.is_final[index] {
                    let replica = replicas.replica_by_op[index] as usize;
                    final_read_by_replica[replica] = Some(index as u32);
                }
            }
        }

        Self {
            history,
            replicas,
            updates,
            reads,
            final_reads: final_read_by_replica.into_iter().flatten().collect(),
        }
    }

    /// Returns the operation with this index.
    pub(crate) fn op(&self, op: u32) -> &Op {
        &self.history.ops[op as usize]
    }

    /// Returns the name of the node that received the request.
    pub(crate) fn node_name(&self, op: u32) -> &str {
        &self.replicas.names[self.replicas.replica_by_op[op as usize] as usize]
    }

    /// Returns whether `first` completed before `second` was invoked.
    pub(crate) fn precedes(&self, first: u32, second: u32) -> bool {
        self.op(first).ret < self.op(second).call
    }

    /// Returns whether `first` precedes `second` and both ran on the same node.
    pub(crate) fn precedes_locally(&self, first: u32, second: u32) -> bool {
        let replica = |op: u32| self.replicas.replica_by_op[op as usize];
        self.precedes(first, second) && replica(first) == replica(second)
    }

    /// Returns the last read that precedes `op` on the same node.
    pub(crate) fn previous_read(&self, op: u32) -> Option<u32> {
        let earlier_count = self.reads.partition_point(|read| *read < op);
        self.reads[..earlier_count]
            .iter()
            .copied()
            .rfind(|read| self.precedes_locally(*read, op))
    }

    /// Returns a clause that states the node and the result of a final read.
    fn describe_final_read(&self, read: u32) -> String {
        let node = self.node_name(read);
        let label = self.history.op_label(read);
        let response = self.history.values.display(self.op(read).response);
        format!("{node}'s final read ({label}) returned {response}")
    }

    /// Builds a report from `violations`, and adds a `diverged` violation if two final reads
    /// observed different states. `state` maps the index of a read to the state that it observed.
    /// `noun` names the data type in messages. `has_update` is whether the state may have changed.
    pub(crate) fn build_report<S: PartialEq>(
        &self,
        noun: &'static str,
        has_update: bool,
        mut violations: AnomalyCollector<Anomaly<u32>>,
        state: impl Fn(u32) -> S,
    ) -> Report {
        let divergence = self
            .final_reads
            .array_windows()
            .find(|[first, second]| state(*first) != state(*second));
        if let Some(&[first, second]) = divergence {
            let summary = format!(
                "{}, but {}.",
                self.describe_final_read(first),
                self.describe_final_read(second)
            );
            violations.push_with(|| new_violation(AnomalyKind::Diverged, summary, [first, second]));
        }

        let unknown_reason = "No final read succeeded, so convergence could not be checked.";
        Report {
            noun,
            object_count: 1,
            checked_ops: self.updates.len() + self.reads.len(),
            observations: Some(Observations::new(
                self.history,
                self.reads.len() as u64,
                has_update,
            )),
            unknown_reason: self
                .final_reads
                .is_empty()
                .then(|| unknown_reason.to_owned()),
            ..Report::from_violations(violations)
        }
    }
}
