//! Traverses operations in topological order and computes their vector clocks.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use rustc_hash::FxHashMap;

use super::clock::{NODE_BYTES, VectorClock};
use crate::budget::{Budget, Exhausted};
use crate::consistency::dependency_graph::{DependencyGraph, INITIAL, NONE};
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
    let mut walk = Walker::new(graph, order);
    let zero_clock = VectorClock::new(graph.chain_count());
    let mut count = 0;
    while let Some(Reverse((_, node))) = walk.ready.pop() {
        let past = walk.compute_past(node);
        let source_clock = walk
            .stored_clock(graph.node(node).source)
            .unwrap_or(&zero_clock);
        visit(&Visit {
            node,
            past: &past,
            source_clock,
        });
        walk.finish(node, past);
        count += 1;
        walk.uncharged_visits += 1;
        if count % BUDGET_CHECK_INTERVAL == 0 || walk.ready.is_empty() {
            let steps = VISIT_COST * std::mem::take(&mut walk.uncharged_visits);
            if let Some(exhausted) = budget.spend(steps, walk.memory_bytes()) {
                return Err(exhausted);
            }
        }
    }
    Ok(count as usize == graph.nodes.len())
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
    /// The clock of each visited node that has unvisited successors, and the number of those
    /// successors.
    clocks: FxHashMap<u32, (VectorClock, u32)>,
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
        let mut walk = Self {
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
        for at in 0..count as u32 {
            let node = graph.node(at);
            let mut in_degree = u32::from(!node.is_indeterminate && node.prev != NONE);
            for predecessor in predecessors(graph, order, at) {
                walk.successor_starts[predecessor as usize + 1] += 1;
                in_degree += 1;
            }
            walk.in_degree[at as usize] = in_degree;
            if in_degree == 0 {
                walk.ready.push(Reverse((node.op, at)));
            }
        }
        for at in 1..walk.successor_starts.len() {
            walk.successor_starts[at] += walk.successor_starts[at - 1];
        }
        let edge_count = walk
            .successor_starts
            .last()
            .map_or(0, |count| *count as usize);
        walk.successors = vec![0; edge_count];
        let mut ends = walk.successor_starts.clone();
        for at in 0..count as u32 {
            for predecessor in predecessors(graph, order, at) {
                walk.successors[ends[predecessor as usize] as usize] = at;
                ends[predecessor as usize] += 1;
            }
        }
        walk
    }

    fn stored_clock(&self, node: u32) -> Option<&VectorClock> {
        self.clocks.get(&node).map(|(clock, _)| clock)
    }

    /// Computes the vector clock of an operation's causal past.
    fn compute_past(&mut self, at: u32) -> VectorClock {
        let node = self.graph.node(at);
        let mut clock = VectorClock::new(self.graph.chain_count());
        if !node.is_indeterminate {
            std::mem::swap(&mut clock, &mut self.session_clocks[node.session as usize]);
        }
        // Join the latest predecessor first, because its clock usually covers the others.
        self.predecessors.clear();
        self.predecessors
            .extend(predecessors(self.graph, self.order, at));
        self.predecessors
            .sort_unstable_by_key(|predecessor| Reverse(self.graph.node(*predecessor).op));
        self.uncharged_visits += self.predecessors.len() as u64 / LOOKUPS_PER_VISIT;
        for predecessor in &self.predecessors {
            let (chain, position) = self.graph.chain_position(*predecessor);
            if clock.get(chain) < position
                && let Some((known, _)) = self.clocks.get(predecessor)
            {
                clock.join(known, &mut self.uncharged_visits);
            }
        }
        clock
    }

    /// Stores the clock of a visited operation and unblocks its successors.
    fn finish(&mut self, at: u32, mut clock: VectorClock) {
        let (chain, position) = self.graph.chain_position(at);
        clock.set(chain, position);
        for predecessor in predecessors(self.graph, self.order, at) {
            self.release_clock(predecessor);
        }
        let (start, end) = (
            self.successor_starts[at as usize],
            self.successor_starts[at as usize + 1],
        );
        if start < end {
            self.clocks.insert(at, (clock.clone(), end - start));
        }
        let node = self.graph.node(at);
        if !node.is_indeterminate && at + 1 < self.graph.session_range(node.session).1 {
            self.session_clocks[node.session as usize] = clock;
            self.unblock(at + 1);
        }
        for index in start as usize..end as usize {
            self.unblock(self.successors[index]);
        }
    }

    fn unblock(&mut self, at: u32) {
        let in_degree = &mut self.in_degree[at as usize];
        *in_degree -= 1;
        if *in_degree == 0 {
            self.ready.push(Reverse((self.graph.node(at).op, at)));
        }
    }

    fn release_clock(&mut self, at: u32) {
        if let Some((_, left)) = self.clocks.get_mut(&at) {
            *left -= 1;
            if *left == 0 {
                self.clocks.remove(&at);
            }
        }
    }

    /// Estimates the memory use in bytes, assuming that clocks share most of their nodes.
    fn memory_bytes(&self) -> usize {
        let lists =
            (self.successor_starts.len() + self.in_degree.len() + self.successors.len()) * 4;
        let clocks = self.clocks.len() + self.session_clocks.len();
        lists + clocks * (size_of::<VectorClock>() + UNSHARED_NODES_PER_CLOCK * NODE_BYTES)
    }
}

/// Estimated number of unshared nodes in a clock.
const UNSHARED_NODES_PER_CLOCK: usize = 8;

/// Returns the direct predecessors of a node. Omits the session predecessor of a determinate node,
/// which the traversal tracks separately.
fn predecessors<'a>(
    graph: &'a DependencyGraph,
    order: &'a PartialOrder<'_>,
    at: u32,
) -> impl Iterator<Item = u32> + 'a {
    let node = graph.node(at);
    let before = (node.is_indeterminate && node.prev != NONE).then_some(node.prev);
    let from = (node.source < INITIAL).then_some(node.source);
    let derived = order
        .incoming_derived_edges(at)
        .iter()
        .map(|edge| edge.from);
    before.into_iter().chain(from).chain(derived)
}
