//! Checks regularity: a read must not return a value that was overwritten before the read started.
//!
//! A read of write w violates regularity if it returned before w was invoked, or if another write
//! lies between w and the read in real time. Otherwise a valid order exists: the other writes that
//! returned before the read started, then w, then the read. Any write that must precede w has
//! either returned by then or can be placed before w.
//!
//! Takes `O(n log n)` time for n operations.

use super::dependency_graph::{DependencyGraph, INITIAL, NONE, counts_to_starts};
use super::input::SessionOp;
use super::witness::{Witness, WitnessStep, build_witness, push_reads_from};
use crate::history::TimedOp;
use crate::report::AnomalyKind;

/// Returns a witness for the earliest read that violates regularity, if any.
pub(super) fn find_violation<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
) -> Option<Witness<V>> {
    let writes = CompletedWrites::new(ops, graph);
    let timed = |node: u32| &ops[graph.node(node).op as usize].timed;
    let mut reads: Vec<u32> = (0..graph.determinate_count() as u32)
        .filter(|node| graph.node(*node).is_read())
        .collect();
    reads.sort_unstable_by_key(|read| timed(*read).call);

    for read in reads {
        let node = graph.node(read);
        let source = node.source;
        if source != INITIAL && timed(read).precedes(timed(source)) {
            let mut steps = Vec::new();
            push_reads_from(&mut steps, graph, read);
            steps.push(WitnessStep::RealTimeOrder {
                first: node.op,
                then: graph.node(source).op,
            });
            return Some(build_witness(ops, graph, AnomalyKind::FutureRead, steps));
        }

        let Some(latest) = writes.latest_before(node.key, timed(read).call) else {
            continue;
        };
        if source == INITIAL || timed(source).precedes(timed(latest)) {
            let steps = explain_stale_read(graph, read, latest);
            return Some(build_witness(ops, graph, AnomalyKind::StaleRead, steps));
        }
    }
    None
}

fn explain_stale_read(graph: &DependencyGraph, read: u32, newer: u32) -> Vec<WitnessStep> {
    let source = graph.node(read).source;
    let read_op = graph.node(read).op;
    let newer_op = graph.node(newer).op;

    let mut steps = Vec::new();
    if source != INITIAL {
        steps.push(WitnessStep::RealTimeOrder {
            first: graph.node(source).op,
            then: newer_op,
        });
    }
    steps.push(WitnessStep::RealTimeOrder {
        first: newer_op,
        then: read_op,
    });
    push_reads_from(&mut steps, graph, read);
    steps.push(WitnessStep::StaleRead {
        read: read_op,
        newer: newer_op,
    });
    steps
}

/// The completed writes of each key, sorted by return position.
pub(super) struct CompletedWrites {
    key_starts: Vec<u32>,
    completions: Vec<Completion>,
}

/// The completion of a write.
struct Completion {
    /// The return position.
    ret: u32,
    /// The node of the last-invoked write to the same key among those that had returned by then.
    latest: u32,
}

impl CompletedWrites {
    pub(super) fn new<V>(ops: &[SessionOp<V>], graph: &DependencyGraph) -> Self {
        let timed = |node: u32| -> &TimedOp<_> { &ops[graph.node(node).op as usize].timed };
        let is_write = |node: &u32| graph.node(*node).is_write;
        let mut order: Vec<u32> = (0..graph.determinate_count() as u32)
            .filter(is_write)
            .collect();
        order.sort_unstable_by_key(|node| (graph.node(*node).key, timed(*node).ret));

        let mut key_starts = vec![0; graph.key_count as usize + 1];
        for &node in &order {
            key_starts[graph.node(node).key as usize + 1] += 1;
        }
        counts_to_starts(&mut key_starts);

        let mut completions = Vec::with_capacity(order.len());
        let mut latest = NONE;
        for node in order {
            let is_same_key = latest != NONE && graph.node(latest).key == graph.node(node).key;
            if !is_same_key || timed(node).call > timed(latest).call {
                latest = node;
            }
            completions.push(Completion {
                ret: timed(node).ret,
                latest,
            });
        }
        Self {
            key_starts,
            completions,
        }
    }

    /// Returns the last-invoked write to `key` among those that returned before `position`.
    pub(super) fn latest_before(&self, key: u32, position: u32) -> Option<u32> {
        let start = self.key_starts[key as usize] as usize;
        let end = self.key_starts[key as usize + 1] as usize;
        let completions = &self.completions[start..end];

        let earlier_count = completions.partition_point(|completion| completion.ret < position);
        let last = completions[..earlier_count].last()?;
        Some(last.latest)
    }
}
