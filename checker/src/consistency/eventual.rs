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
use super::witness::{Witness, WitnessStep, build_witness, push_reads_from};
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
        let key = node.key as usize;
        last_write_ret[key] = last_write_ret[key].max(Some(ret));
    }

    // For each key, the read of the first session, with which the others must agree.
    let mut reference_reads: Vec<Option<u32>> = vec![None; graph.key_count as usize];
    let mut has_compared = false;
    for session in 0..graph.session_count() {
        let mut last_read_by_key: FxHashMap<u32, u32> = FxHashMap::default();
        for id in graph.session_range(session) {
            let node = graph.node(id);
            let call = ops[node.op as usize].timed.call;
            let is_quiescent =
                last_write_ret[node.key as usize].is_none_or(|ret| ret != NEVER && ret < call);
            if node.is_read() && is_quiescent {
                last_read_by_key.insert(node.key, id);
            }
        }

        let mut last_reads: Vec<(u32, u32)> = last_read_by_key.into_iter().collect();
        last_reads.sort_unstable();
        for (key, read) in last_reads {
            let Some(other) = reference_reads[key as usize] else {
                reference_reads[key as usize] = Some(read);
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
    first_read: u32,
    second_read: u32,
) -> Witness<V> {
    let mut steps = Vec::new();
    push_reads_from(&mut steps, graph, first_read);
    push_reads_from(&mut steps, graph, second_read);
    steps.push(WitnessStep::Disagreement {
        one: graph.node(first_read).op,
        other: graph.node(second_read).op,
    });
    build_witness(ops, graph, AnomalyKind::Disagreement, steps)
}
