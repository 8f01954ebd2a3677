//! An index of the operations on one object's replicas, for the eventual consistency checkers.

use super::{canonical_function, new_violation};
use crate::history::{EventKind, History, Op, Replicas};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Report};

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
    pub(crate) fn new(history: &'a History) -> Self {
        let is_read = |op: &Op| canonical_function(history, op) == "read";
        let replicas = Replicas::from_history(history, is_read);
        let (mut updates, mut reads) = (Vec::new(), Vec::new());
        let mut finals = vec![None; replicas.names.len()];
        for (at, op) in history.ops.iter().enumerate() {
            if !is_read(op) && op.outcome != EventKind::Fail {
                updates.push(at as u32);
            } else if op.outcome == EventKind::Ok {
                reads.push(at as u32);
                if replicas.is_final[at] {
                    finals[replicas.replica_by_op[at] as usize] = Some(at as u32);
                }
            }
        }
        Self {
            history,
            replicas,
            updates,
            reads,
            final_reads: finals.into_iter().flatten().collect(),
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

    /// Returns whether `one` completed before `other` was invoked.
    pub(crate) fn precedes(&self, one: u32, other: u32) -> bool {
        self.op(one).ret < self.op(other).call
    }

    /// Returns whether `one` precedes `other` and both ran on the same node.
    pub(crate) fn precedes_locally(&self, one: u32, other: u32) -> bool {
        self.precedes(one, other) && self.node_name(one) == self.node_name(other)
    }

    /// Returns the last read that precedes `op` on the same node.
    pub(crate) fn previous_read(&self, op: u32) -> Option<u32> {
        let earlier = &self.reads[..self.reads.partition_point(|read| *read < op)];
        let mut earlier = earlier.iter().copied();
        earlier.rfind(|read| self.precedes_locally(*read, op))
    }

    /// Builds a report from `violations`, and adds a `diverged` violation if two final reads
    /// observed different states. `state` maps the index of a read to the state that it observed.
    /// `noun` names the data type in messages.
    pub(crate) fn build_report<S: PartialEq>(
        &self,
        noun: &'static str,
        mut violations: AnomalyCollector<Anomaly<u32>>,
        state: impl Fn(u32) -> S,
    ) -> Report {
        let mut pairs = self.final_reads.windows(2);
        if let Some(&[one, other]) = pairs.find(|pair| state(pair[0]) != state(pair[1])) {
            let [first, second] = [one, other].map(|read| {
                let response = self.history.values.display(self.op(read).response);
                let (node, read) = (self.node_name(read), self.history.op_label(read));
                format!("{node}'s final read ({read}) returned {response}")
            });
            let summary = format!("{first}, but {second}.");
            violations.push_with(|| new_violation(AnomalyKind::Diverged, summary, [one, other]));
        }
        let unknown_reason = "No final read succeeded, so convergence could not be checked.";
        Report {
            noun,
            object_count: 1,
            checked_ops: self.updates.len() + self.reads.len(),
            unknown_reason: self
                .final_reads
                .is_empty()
                .then(|| unknown_reason.to_owned()),
            ..Report::from_violations(violations)
        }
    }
}
