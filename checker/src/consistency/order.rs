//! A partial order on operations, built from session order, reads-from and derived edges.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;
use petgraph::visit::{DfsPostOrder, GraphBase, GraphRef, IntoNeighbors, VisitMap, Visitable};
use rustc_hash::{FxHashMap, FxHashSet};

use super::dependency_graph::{DependencyGraph, INITIAL, NONE};
use super::witness::{WitnessStep, push_reads_from};
use crate::budget::Budget;
use crate::report::AnomalyKind;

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

impl DerivedEdge {
    /// The estimated memory use per edge while a check runs, including copies.
    pub(super) const PEAK_BYTES: usize = 4 * size_of::<Self>();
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

/// The cost of explaining a session-order edge. One step covers any number of them.
const SESSION_EDGE_COST: u32 = 0;
/// The cost of explaining a reads-from edge.
const READS_FROM_EDGE_COST: u32 = 1;
/// The cost of explaining a derived edge.
const DERIVED_EDGE_COST: u32 = 3;

/// The cheapest known way from a node to the target of a search.
struct Route {
    cost: u32,
    /// The next node on the way.
    next: u32,
}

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
    fn includes_read(&self, id: u32) -> bool {
        let node = self.graph.node(id);
        let is_own = |reader| node.session == reader && !node.is_indeterminate;
        self.reader_session.is_none_or(is_own)
    }

    /// Returns the direct predecessors of a node as `(node, cost)`, where `cost` estimates the
    /// length of the edge's explanation. Includes only derived edges from before `round`.
    fn predecessors(&self, id: u32, round: u32) -> impl Iterator<Item = (u32, u32)> {
        let node = self.graph.node(id);
        let has_source = self.includes_read(id) && node.source < INITIAL;

        let previous = (node.prev != NONE).then_some((node.prev, SESSION_EDGE_COST));
        let source = has_source.then_some((node.source, READS_FROM_EDGE_COST));
        let derived = self
            .incoming_derived_edges(id)
            .iter()
            .filter(move |edge| edge.round < round)
            .map(|edge| (edge.from, DERIVED_EDGE_COST));
        previous.into_iter().chain(source).chain(derived)
    }

    /// Returns the path from `from` to `to` that is cheapest to explain, or a cycle if they are
    /// equal. Uses only derived edges from before `round`.
    ///
    /// Returns `None` if there is no path or the budget runs out.
    pub(super) fn shortest_path(&self, from: u32, to: u32, round: u32) -> Option<Vec<u32>> {
        // Dijkstra's algorithm, backwards, because edges are stored by target.
        let mut queue = BinaryHeap::new();
        let mut routes: FxHashMap<u32, Route> = FxHashMap::default();
        let mut done = FxHashSet::default();
        queue.push(Reverse((0, to)));

        while let Some(Reverse((node_cost, node))) = queue.pop() {
            if node == from && routes.contains_key(&from) {
                return Some(Self::reconstruct_path(&routes, from, to));
            }
            let is_new = done.insert(node);
            if !is_new {
                continue;
            }
            if !self.budget.try_spend(VISIT_COST) {
                return None;
            }

            for (predecessor, edge_cost) in self.predecessors(node, round) {
                let cost = node_cost + edge_cost;
                let is_better = routes
                    .get(&predecessor)
                    .is_none_or(|route| cost < route.cost);
                if is_better && (predecessor == from || !done.contains(&predecessor)) {
                    routes.insert(predecessor, Route { cost, next: node });
                    queue.push(Reverse((cost, predecessor)));
                }
            }
        }
        None
    }

    fn reconstruct_path(routes: &FxHashMap<u32, Route>, from: u32, to: u32) -> Vec<u32> {
        let mut path = vec![from];
        let mut node = from;
        loop {
            node = routes[&node].next;
            path.push(node);
            if node == to {
                return path;
            }
        }
    }

    /// Converts a path to witness steps, including the steps that justify its derived edges.
    pub(super) fn explain(&self, path: &[u32]) -> Vec<WitnessStep> {
        let mut steps = Vec::new();
        let mut paths = vec![path.to_vec()];
        let mut justified_edges = FxHashSet::default();

        while let Some(path) = paths.pop() {
            let mut rest = &path[..];
            while let [first, second, ..] = *rest {
                let session_len = self.session_prefix_len(rest);
                if session_len > 0 {
                    steps.push(WitnessStep::SessionOrder {
                        first: self.graph.node(first).op,
                        then: self.graph.node(rest[session_len]).op,
                    });
                    rest = &rest[session_len..];
                    continue;
                }

                if self.graph.node(second).source == first && self.includes_read(second) {
                    push_reads_from(&mut steps, self.graph, second);
                } else {
                    let is_new = justified_edges.insert((first, second));
                    if is_new {
                        self.justify(first, second, &mut steps, &mut paths);
                    }
                }
                rest = &rest[1..];
            }
        }
        steps
    }

    /// Returns the number of consecutive session-order edges at the start of `path`.
    fn session_prefix_len(&self, path: &[u32]) -> usize {
        path.array_windows()
            .take_while(|[node, next]| self.graph.node(*next).prev == *node)
            .count()
    }

    /// Adds the steps for a derived edge to `steps`, and the path that they rely on to `paths`.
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
        let (start, end) = match edge.reason {
            EdgeReason::WriteDependency(read) => {
                push_reads_from(steps, self.graph, read);
                steps.push(WitnessStep::WriteDependency {
                    older: op(first),
                    newer: op(then),
                    read: op(read),
                });
                (first, read)
            }
            EdgeReason::AntiDependency(source) => {
                push_reads_from(steps, self.graph, first);
                steps.push(WitnessStep::AntiDependency {
                    read: op(first),
                    write: op(then),
                });
                (source, then)
            }
            EdgeReason::Assumed => return,
        };

        // The initial value comes before all others.
        if start != INITIAL
            && let Some(path) = self.shortest_path(start, end, edge.round)
        {
            paths.push(path);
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
        let targets = self
            .derived
            .iter()
            .filter(|edge| is_on_cycle[edge.from as usize] && is_on_cycle[edge.to as usize])
            .map(|edge| edge.to);
        let cycle_nodes = (0..is_on_cycle.len() as u32).filter(|node| is_on_cycle[*node as usize]);
        let starts: Vec<u32> = targets
            .chain(cycle_nodes)
            .take(MAX_CYCLE_CANDIDATES)
            .collect();

        let shortest = starts
            .iter()
            .filter_map(|start| self.explain_cycle_through(*start))
            .min_by_key(Vec::len);
        if shortest.is_some() {
            return shortest;
        }

        let start = *starts.first()?;
        let op = self.graph.node(start).op;
        Some(vec![WitnessStep::Cycle { op }])
    }

    /// Like [`Self::find_cycle`], but also returns the kind of the anomaly.
    pub(super) fn find_cycle_violation(&self) -> Option<(AnomalyKind, Vec<WitnessStep>)> {
        let steps = self.find_cycle()?;
        Some((AnomalyKind::OrderCycle, steps))
    }

    /// Returns the steps of the cycle through `node` that is cheapest to explain.
    fn explain_cycle_through(&self, node: u32) -> Option<Vec<WitnessStep>> {
        let path = self.shortest_path(node, node, NONE)?;
        let mut steps = self.explain(&path);
        steps.push(WitnessStep::Cycle {
            op: self.graph.node(node).op,
        });
        Some(steps)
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
    fn reaches_cycle(self, roots: impl Iterator<Item = u32>) -> bool {
        type NodeSet = <DiGraph<(), ()> as Visitable>::Map;
        let node_count = self.order.graph.nodes.len();
        let mut search = DfsPostOrder {
            stack: Vec::new(),
            discovered: NodeSet::with_capacity(node_count),
            finished: NodeSet::with_capacity(node_count),
        };

        for root in roots {
            search.move_to(root);
            while let Some(node) = search.next(self) {
                // In an acyclic graph, every neighbor of a node finishes before the node does.
                let has_back_edge = self
                    .neighbors(node)
                    .any(|neighbor| !search.finished.is_visited(&neighbor));
                if has_back_edge {
                    return true;
                }
            }
        }
        false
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
            .map(|(predecessor, _)| predecessor)
            .filter(move |predecessor| group(*predecessor) == group(node));
        Box::new(predecessors)
    }
}
