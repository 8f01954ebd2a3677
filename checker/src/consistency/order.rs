//! A partial order on operations, built from session order, reads-from and derived edges.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;
use petgraph::visit::{DfsPostOrder, GraphBase, GraphRef, IntoNeighbors, VisitMap, Visitable};
use rustc_hash::{FxHashMap, FxHashSet};

use super::dependency_graph::{DependencyGraph, INITIAL, NONE};
use super::witness::{WitnessStep, reads_from_step};
use crate::budget::Budget;

/// An ordering constraint that is inferred from other edges or assumed during a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DerivedEdge {
    pub to: u32,
    pub from: u32,
    /// The derivation round. An edge follows only from session order, reads-from and edges of
    /// earlier rounds.
    pub round: u32,
    pub reason: EdgeReason,
}

/// The justification for a derived edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EdgeReason {
    /// A write-write dependency between the writes `from` and `to`. Holds the node of a read that
    /// comes after `from` but observed `to`.
    WriteDependency(u32),
    /// A read-write dependency from the read `from` to the write `to`. Holds the node of the write
    /// that `from` observed, which comes before `to`.
    AntiDependency(u32),
    /// A tentative ordering chosen by the search.
    Assumed,
}

/// A partial order of the nodes of a dependency graph.
pub(super) struct PartialOrder<'a> {
    graph: &'a DependencyGraph,
    /// If set, only reads-from edges into this session are included.
    reader_session: Option<u32>,
    /// Derived edges, sorted by target.
    derived: Vec<DerivedEdge>,
    budget: &'a Budget<'a>,
}

/// Budget steps charged per visited node.
const VISIT_COST: u64 = 16;

impl<'a> PartialOrder<'a> {
    pub(super) fn new(
        graph: &'a DependencyGraph,
        reader_session: Option<u32>,
        mut derived: Vec<DerivedEdge>,
        budget: &'a Budget<'a>,
    ) -> Self {
        derived.sort_unstable();
        derived.dedup_by_key(|edge| (edge.to, edge.from));
        Self {
            graph,
            reader_session,
            derived,
            budget,
        }
    }

    /// Returns the derived edges, sorted by target and deduplicated.
    pub(super) fn into_derived_edges(self) -> Vec<DerivedEdge> {
        self.derived
    }

    /// Returns the derived edges that end at `node`.
    pub(super) fn incoming_derived_edges(&self, node: u32) -> &[DerivedEdge] {
        let start = self.derived.partition_point(|edge| edge.to < node);
        let length = self.derived[start..].partition_point(|edge| edge.to == node);
        &self.derived[start..start + length]
    }

    /// Returns whether the order includes the reads-from edge into a node.
    fn includes_read(&self, at: u32) -> bool {
        let node = self.graph.node(at);
        let is_own = |reader| node.session == reader && !node.is_indeterminate;
        self.reader_session.is_none_or(is_own)
    }

    /// Returns the direct predecessors of a node as `(node, cost)`, where `cost` estimates the
    /// length of the edge's explanation. Includes only derived edges from before `round`.
    fn predecessors(&self, at: u32, round: u32) -> impl Iterator<Item = (u32, u32)> {
        let node = self.graph.node(at);
        let from = (self.includes_read(at) && node.source < INITIAL).then_some((node.source, 1));
        let before = (node.prev != NONE).then_some((node.prev, 0));
        let derived = self.incoming_derived_edges(at).iter();
        let derived = derived.filter(move |edge| edge.round < round);
        before
            .into_iter()
            .chain(from)
            .chain(derived.map(|edge| (edge.from, 3)))
    }

    /// Returns the path from `from` to `to` that is cheapest to explain, or a cycle if they are
    /// equal. Uses only derived edges from before `round`.
    ///
    /// Returns `None` if there is no path or the budget runs out.
    pub(super) fn shortest_path(&self, from: u32, to: u32, round: u32) -> Option<Vec<u32>> {
        // Dijkstra's algorithm, backwards, because edges are stored by target.
        let mut open = BinaryHeap::new();
        let mut next: FxHashMap<u32, (u32, u32)> = FxHashMap::default();
        open.push(Reverse((0, to)));
        let mut done = FxHashSet::default();
        while let Some(Reverse((cost, at))) = open.pop() {
            if at == from && next.contains_key(&from) {
                return Some(Self::reconstruct_path(&next, from, to));
            }
            if !done.insert(at) {
                continue;
            }
            if !self.budget.try_spend(VISIT_COST) {
                return None;
            }
            for (before, edge_cost) in self.predecessors(at, round) {
                let cost = cost + edge_cost;
                let is_better = next.get(&before).is_none_or(|(known, _)| cost < *known);
                if is_better && (before == from || !done.contains(&before)) {
                    next.insert(before, (cost, at));
                    open.push(Reverse((cost, before)));
                }
            }
        }
        None
    }

    fn reconstruct_path(next: &FxHashMap<u32, (u32, u32)>, from: u32, to: u32) -> Vec<u32> {
        let mut path = vec![from];
        let mut at = from;
        loop {
            at = next[&at].1;
            path.push(at);
            if at == to {
                return path;
            }
        }
    }

    /// Converts a path to witness steps, including the steps that justify its derived edges.
    pub(super) fn explain(&self, path: &[u32]) -> Vec<WitnessStep> {
        let mut steps = Vec::new();
        let mut paths = vec![path.to_vec()];
        let mut explained = FxHashSet::default();
        while let Some(path) = paths.pop() {
            let mut at = 0;
            while at + 1 < path.len() {
                let run = self.session_prefix_len(&path[at..]);
                let (first, then) = (path[at], path[at + run.max(1)]);
                if run > 0 {
                    let [first, then] = [first, then].map(|node| self.graph.node(node).op);
                    steps.push(WitnessStep::SessionOrder { first, then });
                } else if self.graph.node(then).source == first && self.includes_read(then) {
                    steps.extend(reads_from_step(self.graph, then));
                } else if explained.insert((first, then)) {
                    self.justify(first, then, &mut steps, &mut paths);
                }
                at += run.max(1);
            }
        }
        steps
    }

    /// Returns the number of consecutive session-order edges at the start of `path`.
    fn session_prefix_len(&self, path: &[u32]) -> usize {
        let is_step = |pair: &&[u32]| self.graph.node(pair[1]).prev == pair[0];
        path.windows(2).take_while(is_step).count()
    }

    fn justify(
        &self,
        first: u32,
        then: u32,
        steps: &mut Vec<WitnessStep>,
        paths: &mut Vec<Vec<u32>>,
    ) {
        let edge = self
            .incoming_derived_edges(then)
            .iter()
            .find(|edge| edge.from == first);
        let Some(edge) = edge else {
            return;
        };
        let op = |node| self.graph.node(node).op;
        let (read, start, end, step) = match edge.reason {
            EdgeReason::WriteDependency(read) => {
                let (older, newer) = (op(first), op(then));
                let step = WitnessStep::WriteDependency {
                    older,
                    newer,
                    read: op(read),
                };
                (read, first, read, step)
            }
            EdgeReason::AntiDependency(write) => {
                let (read, write_op) = (op(first), op(then));
                let step = WitnessStep::AntiDependency {
                    read,
                    write: write_op,
                };
                (first, write, then, step)
            }
            EdgeReason::Assumed => return,
        };
        steps.extend(reads_from_step(self.graph, read));
        steps.push(step);
        // The initial value comes before all others.
        if start != INITIAL {
            paths.extend(self.shortest_path(start, end, edge.round));
        }
    }

    /// Returns, for each node, whether it lies on a cycle.
    pub(super) fn cycle_membership(&self) -> Vec<bool> {
        let mut is_on_cycle = vec![false; self.graph.nodes.len()];
        let nodes = 0..is_on_cycle.len() as u32;
        let reversed = ReversedOrder {
            order: self,
            groups: None,
        };
        // Most orders are acyclic, and proving that does not require a copy of the edges.
        if !reversed.reaches_cycle(nodes.clone()) {
            return is_on_cycle;
        }
        let edges = nodes.flat_map(|node| reversed.neighbors(node).map(move |to| (node, to)));
        // `tarjan_scc` is recursive, so a long session would overflow the stack.
        let components = kosaraju_scc(&DiGraph::<(), ()>::from_edges(edges));
        for node in components.iter().filter(|nodes| nodes.len() > 1).flatten() {
            is_on_cycle[node.index()] = true;
        }
        is_on_cycle
    }

    /// Returns whether a cycle is reachable backwards from a derived edge. `groups` assigns each
    /// node to a group, and edges between groups are ignored.
    pub(super) fn has_cycle(&self, groups: &[u32]) -> bool {
        let reversed = ReversedOrder {
            order: self,
            groups: Some(groups),
        };
        reversed.reaches_cycle(self.derived.iter().map(|edge| edge.to))
    }

    /// Returns the steps of a short cycle, if there is one. If the budget runs out, the result
    /// names only one operation on a cycle.
    pub(super) fn find_cycle(&self) -> Option<Vec<WitnessStep>> {
        let is_on_cycle = self.cycle_membership();
        let is_inner =
            |edge: &&DerivedEdge| is_on_cycle[edge.from as usize] && is_on_cycle[edge.to as usize];
        let targets = self.derived.iter().filter(is_inner).map(|edge| edge.to);
        let all = (0..is_on_cycle.len() as u32).filter(|node| is_on_cycle[*node as usize]);
        let starts: Vec<u32> = targets.chain(all).take(MAX_CYCLE_CANDIDATES).collect();
        let cycles = starts.iter().filter_map(|start| {
            let path = self.shortest_path(*start, *start, NONE)?;
            let mut steps = self.explain(&path);
            steps.push(WitnessStep::Cycle {
                op: self.graph.node(*start).op,
            });
            Some(steps)
        });
        let first = || starts.first().map(|start| self.graph.node(*start).op);
        let fallback = || first().map(|op| vec![WitnessStep::Cycle { op }]);
        cycles.min_by_key(Vec::len).or_else(fallback)
    }
}

/// Maximum number of start nodes to try when looking for a short cycle.
const MAX_CYCLE_CANDIDATES: usize = 8;

/// A view of a partial order for `petgraph`, in which edges lead from a node to its predecessors.
#[derive(Clone, Copy)]
struct ReversedOrder<'a> {
    order: &'a PartialOrder<'a>,
    /// The group of each node. If set, edges between groups are omitted.
    groups: Option<&'a [u32]>,
}

impl ReversedOrder<'_> {
    /// Returns whether a depth-first search from `roots` finds a back edge.
    fn reaches_cycle(self, mut roots: impl Iterator<Item = u32>) -> bool {
        type NodeSet = <DiGraph<(), ()> as Visitable>::Map;
        let node_count = self.order.graph.nodes.len();
        let mut search = DfsPostOrder {
            stack: Vec::new(),
            discovered: NodeSet::with_capacity(node_count),
            finished: NodeSet::with_capacity(node_count),
        };
        roots.any(|root| {
            search.move_to(root);
            while let Some(node) = search.next(self) {
                // In an acyclic graph, every neighbor of a node finishes before the node does.
                if self
                    .neighbors(node)
                    .any(|to| !search.finished.is_visited(&to))
                {
                    return true;
                }
            }
            false
        })
    }
}

impl GraphBase for ReversedOrder<'_> {
    type NodeId = u32;
    type EdgeId = (u32, u32);
}

impl GraphRef for ReversedOrder<'_> {}

impl<'a> IntoNeighbors for ReversedOrder<'a> {
    type Neighbors = Box<dyn Iterator<Item = u32> + 'a>;

    fn neighbors(self, node: u32) -> Self::Neighbors {
        let group = move |node: u32| self.groups.map(|groups| groups[node as usize]);
        let predecessors = self
            .order
            .predecessors(node, NONE)
            .map(|(before, _)| before);
        Box::new(predecessors.filter(move |before| group(*before) == group(node)))
    }
}
