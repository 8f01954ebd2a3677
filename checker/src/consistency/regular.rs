//! Checks regularity: a read must not return a value that was overwritten before the read started.
//!
//! A read of write w violates regularity if it returned before w was invoked, or if another write
//! lies between w and the read in real time. Otherwise a valid order exists: the other writes that
//! returned before the read started, then w, then the read. Any write that must precede w has
//! either returned by then or can be placed before w.
//!
//! Takes `O(n log n)` time for n operations.

use super::dependency_graph::{DependencyGraph, INITIAL, NONE};
use super::input::SessionOp;
use super::witness::{Witness, WitnessStep, build_witness, reads_from_step};
use crate::history::TimedOp;
use crate::report::AnomalyKind;

/// Returns a witness for the earliest read that violates regularity, if any.
pub(super) fn find_violation<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
) -> Option<Witness<V>> {
    let completed = CompletedWrites::new(ops, graph);
    let timed = |node: u32| &ops[graph.node(node).op as usize].timed;
    let mut reads: Vec<u32> = (0..graph.determinate_count() as u32)
        .filter(|node| graph.node(*node).is_read())
        .collect();
    reads.sort_unstable_by_key(|read| timed(*read).call);
    reads.into_iter().find_map(|read| {
        let node = graph.node(read);
        let write = (node.source != INITIAL).then_some(node.source);
        if let Some(write) = write.filter(|write| timed(read).precedes(timed(*write))) {
            let (first, then) = (node.op, graph.node(write).op);
            let steps = reads_from_step(graph, read)
                .into_iter()
                .chain([WitnessStep::RealTimeOrder { first, then }]);
            return Some(build_witness(
                ops,
                graph,
                AnomalyKind::FutureRead,
                steps.collect(),
            ));
        }
        let newer = completed.latest_before(node.key, timed(read).call);
        let is_overwritten_by =
            |newer: u32| write.is_none_or(|write| timed(write).precedes(timed(newer)));
        (newer != NONE && is_overwritten_by(newer)).then(|| {
            build_witness(
                ops,
                graph,
                AnomalyKind::StaleRead,
                explain_stale_read(graph, read, newer),
            )
        })
    })
}

fn explain_stale_read(graph: &DependencyGraph, read: u32, newer: u32) -> Vec<WitnessStep> {
    let (from, read_op, newer) = (
        graph.node(read).source,
        graph.node(read).op,
        graph.node(newer).op,
    );
    let mut steps = Vec::new();
    if from != INITIAL {
        steps.push(WitnessStep::RealTimeOrder {
            first: graph.node(from).op,
            then: newer,
        });
    }
    steps.push(WitnessStep::RealTimeOrder {
        first: newer,
        then: read_op,
    });
    steps.extend(reads_from_step(graph, read));
    steps.push(WitnessStep::StaleRead {
        read: read_op,
        newer,
    });
    steps
}

/// The completed writes of each key, sorted by return position.
pub(super) struct CompletedWrites {
    key_starts: Vec<u32>,
    /// For each write, its return position and the node of the last-invoked write to the same key
    /// among those that had returned by then.
    writes: Vec<(u32, u32)>,
}

impl CompletedWrites {
    pub(super) fn new<V>(ops: &[SessionOp<V>], graph: &DependencyGraph) -> Self {
        let timed = |node: u32| -> &TimedOp<_> { &ops[graph.node(node).op as usize].timed };
        let is_write = |node: &u32| graph.node(*node).is_write;
        let mut order: Vec<u32> = (0..graph.determinate_count() as u32)
            .filter(is_write)
            .collect();
        order.sort_unstable_by_key(|node| (graph.node(*node).key, timed(*node).ret));
        let mut key_starts = vec![0u32; graph.key_count as usize + 1];
        order
            .iter()
            .for_each(|node| key_starts[graph.node(*node).key as usize + 1] += 1);
        for at in 1..key_starts.len() {
            key_starts[at] += key_starts[at - 1];
        }
        let mut writes: Vec<(u32, u32)> = Vec::with_capacity(order.len());
        let mut last = NONE;
        for node in order {
            let is_same_key = last != NONE && graph.node(last).key == graph.node(node).key;
            if !is_same_key || timed(node).call > timed(last).call {
                last = node;
            }
            writes.push((timed(node).ret, last));
        }
        Self { key_starts, writes }
    }

    /// Returns the last-invoked write to `key` among those that returned before `position`, or
    /// `NONE`.
    pub(super) fn latest_before(&self, key: u32, position: u32) -> u32 {
        let (start, end) = (
            self.key_starts[key as usize],
            self.key_starts[key as usize + 1],
        );
        let writes = &self.writes[start as usize..end as usize];
        let completed = writes.partition_point(|(ret, _)| *ret < position);
        completed.checked_sub(1).map_or(NONE, |at| writes[at].1)
    }
}
