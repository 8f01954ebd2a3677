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
use crate::linearizability::by_key::{OpsByKey, parse_parts};
use crate::linearizability::engine::find_violation;
use crate::linearizability::is_linearizable::is_linearizable;
use crate::linearizability::object::{Object, ObjectOp};
use crate::linearizability::subhistory::Subhistory;
use crate::linearizability::{Model, Role};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Report, UnsupportedOp};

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
    let is_read = |op: &Op| matches!(super::canonical_function(history, op), "read" | "contains");
    let views = NodeViews {
        object,
        visibility,
        history,
        replicas: Replicas::from_history(history, is_read),
    };
    let (mut anomalies, mut undecided) = (AnomalyCollector::new(), Vec::new());
    let (mut objects, mut checked) = (0, 0);
    for key_ops in OpsByKey::new(history).groups() {
        for part in parse_parts(object, history, key_ops)?.all {
            objects += 1;
            checked += part.ops.len();
            if let Some(divergence) = views.find_divergence(&part) {
                anomalies.push_with(|| divergence);
            }
            for (node, name) in (0..).zip(&views.replicas.names) {
                let view = views.build(&part, node);
                if is_linearizable(object, &view.ops, budget) == Some(true) {
                    continue;
                }
                match find_violation(object, history, &view, budget) {
                    Some(found) => anomalies.push_with(|| found),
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
        object_count: objects,
        checked_ops: checked,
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
        let numbers = part.op_indices.iter().map(|number| *number as usize);
        let finals = numbers
            .filter(|n| self.replicas.is_final[*n] && self.replicas.replica_by_op[*n] == node);
        finals.map(|n| self.history.ops[n].call).max()
    }

    /// Builds the view of `node`, which contains all updates but only that node's reads.
    fn build(&self, part: &Subhistory<ObjectOp<O>>, node: u32) -> Subhistory<ObjectOp<O>> {
        let last_call = self.last_final_read_call(part, node);
        let (mut timed, mut numbers) = (Vec::new(), Vec::new());
        for (op, number) in part.ops.iter().zip(&part.op_indices) {
            let is_local = self.replicas.replica_by_op[*number as usize] == node;
            let observes = self.is_read(&op.op);
            if observes && !is_local {
                continue;
            }
            let is_late = !(observes || is_local && self.visibility == LocalVisibility::Immediate);
            let ret = match op.ret {
                NEVER => None,
                // A delayed update must take effect before the last final read starts.
                _ if is_late => last_call.map(|call| (2 * u64::from(call)).saturating_sub(1)),
                ret => Some(2 * u64::from(ret)),
            };
            timed.push((2 * u64::from(op.call), ret, op.op.clone()));
            numbers.push(*number);
        }
        Subhistory {
            key: part.key,
            element: part.element,
            ops: assign_positions(timed),
            op_indices: numbers,
            failed: Vec::new(),
        }
    }

    /// Returns a violation if the last final reads of two nodes differ.
    fn find_divergence(&self, part: &Subhistory<ObjectOp<O>>) -> Option<Anomaly<u32>> {
        let mut last: Vec<Option<usize>> = vec![None; self.replicas.names.len()];
        for (at, number) in part.op_indices.iter().enumerate() {
            let number = *number as usize;
            if self.is_read(&part.ops[at].op) && self.replicas.is_final[number] {
                last[self.replicas.replica_by_op[number] as usize] = Some(at);
            }
        }
        let last: Vec<usize> = last.into_iter().flatten().collect();
        let mut pairs = last.windows(2);
        let pair = pairs.find(|pair| part.ops[pair[0]].op != part.ops[pair[1]].op)?;
        let numbers = [part.op_indices[pair[0]], part.op_indices[pair[1]]];
        let [one, other] = [0, 1].map(|at| {
            let node = self.replicas.replica_by_op[numbers[at] as usize] as usize;
            let description = self
                .object
                .describe_op(&part.ops[pair[at]].op, &self.history.values);
            format!("{} {description}", self.replicas.names[node])
        });
        let text = format!("in the final reads, {one}, but {other}.");
        let anomaly = super::new_violation(AnomalyKind::Diverged, text, numbers);
        Some(anomaly.with_object(part.key, part.element, self.history))
    }
}
