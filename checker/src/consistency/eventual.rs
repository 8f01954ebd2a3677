//! Checks eventual consistency: sessions must converge once writes stop.
//!
//! A key is quiescent once all its writes have returned, so a key with an indeterminate write is
//! never quiescent. The check takes each session's last read of a key, if it was invoked after the
//! key became quiescent. All these reads must return the same value. This adapts the definition in
//! Vogels (*Eventually consistent*, 2009) to finite histories.
//!
//! Takes `O(n log n)` time for n operations.

use rustc_hash::FxHashMap;

use super::dependency_graph::DependencyGraph;
use super::input::SessionOp;
use super::witness::{Witness, WitnessStep, build_witness, reads_from_step};
use crate::history::NEVER;
use crate::report::AnomalyKind;

/// The result of comparing the sessions' last reads of quiescent keys.
pub(super) enum Convergence<V> {
    /// At least two sessions read the same quiescent key, and all sessions agree on every quiescent
    /// key.
    Converged,
    /// No quiescent key was read by two sessions.
    InsufficientReads,
    /// The last reads of two sessions differ.
    Diverged(Witness<V>),
}

/// Compares the sessions' last reads of each quiescent key.
pub(super) fn check<V: Copy + Eq>(ops: &[SessionOp<V>], graph: &DependencyGraph) -> Convergence<V> {
    // The latest return position among the writes to each key. It is `NEVER` if one of them is
    // indeterminate.
    let mut last_write_ret: Vec<Option<u32>> = vec![None; graph.key_count as usize];
    for node in graph.nodes.iter().filter(|node| node.is_write) {
        let ret = ops[node.op as usize].timed.ret;
        let known = &mut last_write_ret[node.key as usize];
        *known = Some(known.map_or(ret, |known| known.max(ret)));
    }
    let mut first: Vec<Option<u32>> = vec![None; graph.key_count as usize];
    let mut has_compared = false;
    for session in 0..graph.session_count() {
        let (start, end) = graph.session_range(session);
        let mut last: FxHashMap<u32, u32> = FxHashMap::default();
        for at in start..end {
            let node = graph.node(at);
            let call = ops[node.op as usize].timed.call;
            let is_quiescent =
                last_write_ret[node.key as usize].is_none_or(|ret| ret != NEVER && ret < call);
            if node.is_read() && is_quiescent {
                last.insert(node.key, at);
            }
        }
        let mut last: Vec<(u32, u32)> = last.into_iter().collect();
        last.sort_unstable();
        for (key, read) in last {
            let Some(other) = first[key as usize] else {
                first[key as usize] = Some(read);
                continue;
            };
            has_compared = true;
            if graph.node(other).source != graph.node(read).source {
                return Convergence::Diverged(divergence_witness(ops, graph, other, read));
            }
        }
    }
    if has_compared {
        Convergence::Converged
    } else {
        Convergence::InsufficientReads
    }
}

fn divergence_witness<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
    one: u32,
    other: u32,
) -> Witness<V> {
    let mut steps: Vec<WitnessStep> = [one, other]
        .iter()
        .filter_map(|at| reads_from_step(graph, *at))
        .collect();
    steps.push(WitnessStep::Disagreement {
        one: graph.node(one).op,
        other: graph.node(other).op,
    });
    build_witness(ops, graph, AnomalyKind::Disagreement, steps)
}
