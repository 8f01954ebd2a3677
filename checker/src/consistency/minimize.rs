//! Shrinks a history that is not sequentially consistent, using delta debugging.

use std::hash::Hash;

use super::causal;
use super::dependency_graph::DependencyGraph;
use super::input::SessionOp;
use super::sequential::{self, SequentialResult};
use super::witness::{Witness, WitnessStep};
use crate::budget::Budget;
use crate::delta_debug::delta_debug;
use crate::report::AnomalyKind;

/// Returns a witness for a history that has no sequential order. The witness is minimal unless the
/// budget runs out.
pub(super) fn sequential_witness<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
    budget: &Budget<'_>,
) -> Witness<V> {
    let mut candidates: Vec<u32> = graph.nodes.iter().map(|node| node.op).collect();
    candidates.sort_unstable_by_key(|op| ops[*op as usize].timed.call);
    let kept_ops = delta_debug(candidates, budget, |subset| {
        budget.run_trial(|budget| has_no_order(initial, ops, subset, budget))
    });

    let count = kept_ops.len() as u32;
    Witness {
        anomaly: AnomalyKind::NoOrder,
        steps: vec![WitnessStep::NoOrder { count }],
        subhistory: kept_ops.iter().map(|op| ops[*op as usize]).collect(),
        ops: kept_ops,
    }
}

fn has_no_order<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
    kept_ops: &[u32],
    budget: &Budget<'_>,
) -> bool {
    let subhistory: Vec<SessionOp<V>> = kept_ops.iter().map(|op| ops[*op as usize]).collect();
    // Removing a write can leave reads of a value that nobody wrote. That violation is not in the
    // original history, so it does not count.
    let Ok(Ok(graph)) = DependencyGraph::new(initial, &subhistory) else {
        return false;
    };
    let Ok(analysis) = causal::check(&graph, budget) else {
        return false;
    };
    if analysis.convergence_violation.is_some() {
        return true;
    }

    let result = sequential::check(&graph, &analysis.derived_edges, budget);
    matches!(
        result,
        Ok(SequentialResult::NoOrder | SequentialResult::Contradiction(..))
    )
}
