//! Checks eventual consistency of any object directly from the definition.
//!
//! Each node must behave like a single object that may apply an update late, at any time before the
//! node's last final read. For each node, the checker builds a view of the history that extends
//! updates until that read and omits the reads of other nodes. Every view must be linearizable, and
//! the final reads of all nodes must agree. This is replication-aware linearizability (Wang et al.,
//! 2019) without causality.
//!
//! Runs one linearizability check per object and node.

use crate::budget::Budget;
use crate::formatting::format_list;
use crate::history::{History, NEVER, Op, Replicas, assign_positions};
use crate::interface::{Function, Interface};
use crate::linearizability::by_key::{OpsByKey, parse_parts};
use crate::linearizability::engine::find_violation;
use crate::linearizability::is_linearizable::is_linearizable;
use crate::linearizability::object::{Object, ObjectOp};
use crate::linearizability::subhistory::Subhistory;
use crate::linearizability::{Model, Role};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Observations, Report, UnsupportedOp};

/// The point at which a node's own acknowledged updates must be visible on that node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LocalVisibility {
    /// As soon as the update is acknowledged.
    Immediate,
    /// By the node's last final read.
    Eventual,
}

/// Checks that each node's view of each object is linearizable and that the final reads agree.
///
/// # Errors
///
/// Fails if `object` does not support an operation in the history.
pub(crate) fn check_node_views<O: Object>(
    object: &O,
    visibility: LocalVisibility,
    history: &History,
    budget: &Budget<'_>,
) -> Result<Report, UnsupportedOp> {
    let is_read = |op: &Op| {
        matches!(
            history.function(Interface::Set, op),
            Some(Function::Read | Function::Contains)
        )
    };
    let views = NodeViews {
        object,
        visibility,
        history,
        replicas: Replicas::from_history(history, is_read),
    };

    let mut anomalies = AnomalyCollector::new();
    let mut undecided = Vec::new();
    let mut object_count = 0;
    let mut checked_ops = 0;
    let mut observation_count = 0;
    for key_ops in OpsByKey::new(history).groups() {
        for part in parse_parts(object, history, key_ops)?.all {
            object_count += 1;
            checked_ops += part.ops.len();
            observation_count += part.observation_count;
            if let Some(divergence) = views.find_divergence(&part) {
                anomalies.push_with(|| divergence);
            }
            for (node, name) in (0..).zip(&views.replicas.names) {
                let view = views.build(&part, node);
                if is_linearizable(object, &view.ops, budget) == Some(true) {
                    continue;
                }
                match find_violation(object, history, &view, budget) {
                    Some(violation) => anomalies.push_with(|| violation),
                    None if undecided.contains(name) => {}
                    None => undecided.push(name.clone()),
                }
            }
        }
    }

    let unknown_reason = if !undecided.is_empty() {
        let nodes = format_list(&undecided);
        Some(format!(
            "Could not determine whether all reads on {nodes} are valid."
        ))
    } else if !views.replicas.is_final.contains(&true) {
        Some("No final read succeeded, so convergence could not be checked.".to_owned())
    } else {
        None
    };
    Ok(Report {
        noun: object.type_name(),
        object_count,
        checked_ops,
        observations: Some(Observations::new(history, observation_count, true)),
        unknown_reason,
        ..Report::from_violations(anomalies)
    })
}

struct NodeViews<'a, O> {
    object: &'a O,
    visibility: LocalVisibility,
    history: &'a History,
    replicas: Replicas,
}

impl<O: Object> NodeViews<'_, O> {
    fn is_read(&self, op: &ObjectOp<O>) -> bool {
        self.object.model().role(op) == Role::Observer
    }

    /// Returns the invocation position of the last final read on `node`.
    fn last_final_read_call(&self, part: &Subhistory<ObjectOp<O>>, node: u32) -> Option<u32> {
        part.op_indices
            .iter()
            .map(|&op| op as usize)
            .filter(|&op| self.replicas.is_final[op] && self.replicas.replica_by_op[op] == node)
            .map(|op| self.history.ops[op].call)
            .max()
    }

    /// Builds the view of `node`, which contains all updates but only that node's reads.
    fn build(&self, part: &Subhistory<ObjectOp<O>>, node: u32) -> Subhistory<ObjectOp<O>> {
        let last_call = self.last_final_read_call(part, node);
        // Doubling the positions leaves room for a completion just before an invocation.
        let time = |position: u32| 2 * u64::from(position);

        let mut intervals = Vec::new();
        let mut op_indices = Vec::new();
        for (op, &op_index) in part.ops.iter().zip(&part.op_indices) {
            let is_local = self.replicas.replica_by_op[op_index as usize] == node;
            let is_read = self.is_read(&op.op);
            if is_read && !is_local {
                continue;
            }

            let is_immediate = is_local && self.visibility == LocalVisibility::Immediate;
            let ret = if op.ret == NEVER {
                None
            } else if is_read || is_immediate {
                Some(time(op.ret))
            } else {
                // A delayed update must take effect before the last final read starts.
                last_call.map(|call| time(call).saturating_sub(1))
            };
            intervals.push((time(op.call), ret, op.op.clone()));
            op_indices.push(op_index);
        }

        Subhistory {
            key: part.key,
            element: part.element,
            ops: assign_positions(intervals),
            op_indices,
            failed: Vec::new(),
            observation_count: 0,
        }
    }

    /// Returns a violation if the last final reads of two nodes differ.
    fn find_divergence(&self, part: &Subhistory<ObjectOp<O>>) -> Option<Anomaly<u32>> {
        let node_of =
            |index: usize| self.replicas.replica_by_op[part.op_indices[index] as usize] as usize;
        let mut final_read_by_node = vec![None; self.replicas.names.len()];
        for (index, &op_index) in part.op_indices.iter().enumerate() {
            if self.is_read(&part.ops[index].op) && self.replicas.is_final[op_index as usize] {
                final_read_by_node[node_of(index)] = Some(index);
            }
        }

        let final_reads: Vec<usize> = final_read_by_node.into_iter().flatten().collect();
        let &[first, second] = final_reads
            .array_windows()
            .find(|[first, second]| part.ops[*first].op != part.ops[*second].op)?;

        let describe = |index: usize| {
            let action = self
                .object
                .describe_op(&part.ops[index].op, &self.history.values);
            format!("{} {action}", self.replicas.names[node_of(index)])
        };
        let summary = format!(
            "in the final reads, {}, but {}.",
            describe(first),
            describe(second)
        );
        let ops = [part.op_indices[first], part.op_indices[second]];
        let anomaly = super::new_violation(AnomalyKind::Diverged, summary, ops);
        Some(anomaly.with_object(part.key, part.element, self.history))
    }
}
