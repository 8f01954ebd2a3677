//! Traverses operations in topological order and computes their vector clocks.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use rustc_hash::FxHashMap;

use super::clock::{NODE_BYTES, VectorClock};
use crate::budget::{Budget, Exhausted};
use crate::consistency::dependency_graph::{
    ChainPosition, DependencyGraph, INITIAL, NONE, counts_to_starts,
};
use crate::consistency::order::PartialOrder;

/// An operation and its vector clocks, as passed to the traversal callback.
pub(in crate::consistency) struct Visit<'a> {
    pub node: u32,
    /// The vector clock of the operation's causal past, excluding the operation itself.
    pub past: &'a VectorClock,
    /// The vector clock of the write that the operation reads from, including that write. All zeros
    /// if there is no such write.
    pub source_clock: &'a VectorClock,
}

/// Budget steps charged per operation and per visited clock node.
const VISIT_COST: u64 = 24;
/// Number of clock lookups that cost as much as visiting one clock node.
const LOOKUPS_PER_VISIT: u64 = 4;
/// Number of operations between budget checks.
const BUDGET_CHECK_INTERVAL: u32 = 256;

/// Calls `visit` for each operation in topological order (Kahn's algorithm). The edges are session
/// order, reads-from and the derived edges of `order`.
///
/// Returns `false` if a cycle prevents some operations from being visited.
///
/// # Errors
///
/// Fails if the budget is exhausted.
pub(in crate::consistency) fn walk(
    graph: &DependencyGraph,
    order: &PartialOrder<'_>,
    budget: &Budget<'_>,
    mut visit: impl FnMut(&Visit<'_>),
) -> Result<bool, Exhausted> {
    let mut walker = Walker::new(graph, order);
    let zero_clock = VectorClock::new(graph.chain_count());
    let mut count = 0;

    while let Some(Reverse((_, node))) = walker.ready.pop() {
        let past = walker.compute_past(node);
        let source_clock = walker
            .stored_clock(graph.node(node).source)
            .unwrap_or(&zero_clock);
        visit(&Visit {
            node,
            past: &past,
            source_clock,
        });
        walker.finish(node, past);

        count += 1;
        walker.uncharged_visits += 1;
        if count % BUDGET_CHECK_INTERVAL == 0 || walker.ready.is_empty() {
            let steps = VISIT_COST * std::mem::take(&mut walker.uncharged_visits);
            if let Some(exhausted) = budget.spend(steps, walker.memory_bytes()) {
                return Err(exhausted);
            }
        }
    }
    Ok(count as usize == graph.nodes.len())
}

/// The clock of a node, which is kept until all its successors have been visited.
struct StoredClock {
    clock: VectorClock,
    unvisited_successors: u32,
}

struct Walker<'a> {
    graph: &'a DependencyGraph,
    order: &'a PartialOrder<'a>,
    /// The clock of each session's last visited operation.
    session_clocks: Vec<VectorClock>,
    /// The start of each node's range in `successors`, which omits the next determinate node in the
    /// same session.
    successor_starts: Vec<u32>,
    successors: Vec<u32>,
    /// The number of unvisited predecessors of each node.
    in_degree: Vec<u32>,
    /// The clock of each visited node that has unvisited successors.
    clocks: FxHashMap<u32, StoredClock>,
    /// The nodes whose predecessors have all been visited, as `(index in the history, node)`. The
    /// earliest operation is popped first.
    ready: BinaryHeap<Reverse<(u32, u32)>>,
    /// A scratch buffer for the predecessors of the current node.
    predecessors: Vec<u32>,
    /// The number of operations and clock nodes visited since the budget was last charged.
    uncharged_visits: u64,
}

impl<'a> Walker<'a> {
    fn new(graph: &'a DependencyGraph, order: &'a PartialOrder<'a>) -> Self {
        let count = graph.nodes.len();
        let mut walker = Self {
            graph,
            order,
            session_clocks: vec![
                VectorClock::new(graph.chain_count());
                graph.session_count() as usize
            ],
            successor_starts: vec![0; count + 1],
            successors: Vec::new(),
            in_degree: vec![0; count],
            clocks: FxHashMap::default(),
            ready: BinaryHeap::new(),
            predecessors: Vec::new(),
            uncharged_visits: 0,
        };

        walker.count_edges();
        walker.index_successors();
        walker
    }

    /// Counts the edges into and out of each node, and marks those without predecessors as ready.
    fn count_edges(&mut self) {
        for (id, node) in (0..).zip(&self.graph.nodes) {
            let mut in_degree = 0;
            if !node.is_indeterminate && node.prev != NONE {
                in_degree += 1;
            }
            for predecessor in predecessors(self.graph, self.order, id) {
                self.successor_starts[predecessor as usize + 1] += 1;
                in_degree += 1;
            }

            self.in_degree[id as usize] = in_degree;
            if in_degree == 0 {
                self.ready.push(Reverse((node.op, id)));
            }
        }
        counts_to_starts(&mut self.successor_starts);
    }

    /// Fills in the successors of each node, once they have been counted.
    fn index_successors(&mut self) {
        let node_count = self.graph.nodes.len();
        let edge_count = self.successor_starts[node_count] as usize;
        self.successors = vec![0; edge_count];

        let mut next_slots = self.successor_starts.clone();
        for id in 0..node_count as u32 {
            for predecessor in predecessors(self.graph, self.order, id) {
                let slot = &mut next_slots[predecessor as usize];
                self.successors[*slot as usize] = id;
                *slot += 1;
            }
        }
    }

    fn stored_clock(&self, node: u32) -> Option<&VectorClock> {
        self.clocks.get(&node).map(|entry| &entry.clock)
    }

    /// Computes the vector clock of an operation's causal past.
    fn compute_past(&mut self, id: u32) -> VectorClock {
        let node = self.graph.node(id);
        let mut clock = VectorClock::new(self.graph.chain_count());
        if !node.is_indeterminate {
            std::mem::swap(&mut clock, &mut self.session_clocks[node.session as usize]);
        }

        // Join the latest predecessor first, because its clock usually covers the others.
        self.predecessors.clear();
        self.predecessors
            .extend(predecessors(self.graph, self.order, id));
        self.predecessors
            .sort_unstable_by_key(|predecessor| Reverse(self.graph.node(*predecessor).op));
        self.uncharged_visits += self.predecessors.len() as u64 / LOOKUPS_PER_VISIT;

        for predecessor in &self.predecessors {
            if !clock.includes(self.graph.chain_position(*predecessor))
                && let Some(entry) = self.clocks.get(predecessor)
            {
                clock.join(&entry.clock, &mut self.uncharged_visits);
            }
        }
        clock
    }

    /// Stores the clock of a visited operation and unblocks its successors.
    fn finish(&mut self, id: u32, mut clock: VectorClock) {
        let ChainPosition { chain, position } = self.graph.chain_position(id);
        clock.set(chain, position);
        for predecessor in predecessors(self.graph, self.order, id) {
            self.release_clock(predecessor);
        }

        let start = self.successor_starts[id as usize];
        let end = self.successor_starts[id as usize + 1];
        if start < end {
            let entry = StoredClock {
                clock: clock.clone(),
                unvisited_successors: end - start,
            };
            self.clocks.insert(id, entry);
        }

        let node = self.graph.node(id);
        if !node.is_indeterminate && id + 1 < self.graph.session_range(node.session).end {
            self.session_clocks[node.session as usize] = clock;
            self.unblock(id + 1);
        }
        for index in start as usize..end as usize {
            self.unblock(self.successors[index]);
        }
    }

    fn unblock(&mut self, id: u32) {
        let in_degree = &mut self.in_degree[id as usize];
        *in_degree -= 1;
        if *in_degree == 0 {
            self.ready.push(Reverse((self.graph.node(id).op, id)));
        }
    }

    fn release_clock(&mut self, id: u32) {
        if let Some(entry) = self.clocks.get_mut(&id) {
            entry.unvisited_successors -= 1;
            if entry.unvisited_successors == 0 {
                self.clocks.remove(&id);
            }
        }
    }

    /// Estimates the memory use in bytes, assuming that clocks share most of their nodes.
    fn memory_bytes(&self) -> usize {
        let index_count =
            self.successor_starts.len() + self.in_degree.len() + self.successors.len();
        let clock_count = self.clocks.len() + self.session_clocks.len();
        let clock_bytes = size_of::<VectorClock>() + UNSHARED_NODES_PER_CLOCK * NODE_BYTES;
        index_count * size_of::<u32>() + clock_count * clock_bytes
    }
}

/// Estimated number of unshared nodes in a clock.
const UNSHARED_NODES_PER_CLOCK: usize = 8;

/// Returns the direct predecessors of a node. Omits the session predecessor of a determinate node,
/// which the traversal tracks separately.
fn predecessors<'a>(
    graph: &'a DependencyGraph,
    order: &'a PartialOrder<'_>,
    id: u32,
) -> impl Iterator<Item = u32> + 'a {
    let node = graph.node(id);
    let previous = (node.is_indeterminate && node.prev != NONE).then_some(node.prev);
    let source = (node.source < INITIAL).then_some(node.source);
    let derived = order
        .incoming_derived_edges(id)
        .iter()
        .map(|edge| edge.from);
    previous.into_iter().chain(source).chain(derived)
}
