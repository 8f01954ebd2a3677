//! A partial order on operations, built from session order, reads-from and derived edges.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::dependency_graph::{DependencyGraph, INITIAL, NONE};
use super::witness::{Step, reads_from_step};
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
    /// A write-write dependency. The given read comes after the source write but observed the
    /// target write.
    WriteDependency(u32),
    /// A read-write dependency. The source read observed the given write, which comes before the
    /// target write.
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

    /// Returns the direct predecessors of a node, each with the cost of explaining its edge.
    /// Includes only derived edges from before `round`.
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
    pub(super) fn explain(&self, path: &[u32]) -> Vec<Step> {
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
                    steps.push(Step::SessionOrder { first, then });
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

    fn justify(&self, first: u32, then: u32, steps: &mut Vec<Step>, paths: &mut Vec<Vec<u32>>) {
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
                let step = Step::WriteDependency {
                    older,
                    newer,
                    read: op(read),
                };
                (read, first, read, step)
            }
            EdgeReason::AntiDependency(write) => {
                let (read, write_op) = (op(first), op(then));
                let step = Step::AntiDependency {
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
        for part in self.strongly_connected_components(0..is_on_cycle.len() as u32, None) {
            part.iter()
                .for_each(|node| is_on_cycle[*node as usize] = true);
        }
        is_on_cycle
    }

    /// Returns whether a cycle is reachable backwards from a derived edge. `groups` assigns each
    /// node to a group, and edges between groups are ignored.
    pub(super) fn has_cycle(&self, groups: &[u32]) -> bool {
        let roots = self.derived.iter().map(|edge| edge.to);
        !self
            .strongly_connected_components(roots, Some(groups))
            .is_empty()
    }

    /// Returns the strongly connected components with more than one node, using an iterative
    /// version of Tarjan's algorithm (1972).
    fn strongly_connected_components(
        &self,
        roots: impl Iterator<Item = u32>,
        groups: Option<&[u32]>,
    ) -> Vec<Vec<u32>> {
        let count = self.graph.nodes.len();
        let mut index = vec![0u32; count];
        let mut low = vec![0u32; count];
        let mut is_on_stack = vec![false; count];
        let (mut stack, mut components) = (Vec::new(), Vec::new());
        let mut next_index = 0;
        let is_same_group = |one: u32, other: u32| {
            groups.is_none_or(|groups| groups[one as usize] == groups[other as usize])
        };
        for root in roots {
            if index[root as usize] != 0 {
                continue;
            }
            // The DFS stack holds each node and the number of its edges followed so far.
            let mut calls = vec![(root, 0)];
            while let Some((node, followed)) = calls.pop() {
                let at = node as usize;
                if followed == 0 {
                    next_index += 1;
                    (index[at], low[at]) = (next_index, next_index);
                    is_on_stack[at] = true;
                    stack.push(node);
                }
                let Some(before) = self.nth_predecessor(node, followed) else {
                    if low[at] == index[at] {
                        components.extend(pop_component(&mut stack, node, &mut is_on_stack));
                    }
                    if let Some((caller, _)) = calls.last() {
                        let caller = *caller as usize;
                        low[caller] = low[caller].min(low[at]);
                    }
                    continue;
                };
                calls.push((node, followed + 1));
                if before == NONE || !is_same_group(before, node) {
                    continue;
                }
                let b = before as usize;
                if index[b] == 0 {
                    calls.push((before, 0));
                } else if is_on_stack[b] {
                    low[at] = low[at].min(index[b]);
                }
            }
        }
        components
    }

    /// Returns the predecessor in an edge slot. Slot 0 is session order, slot 1 is reads-from, and
    /// the rest are derived edges. Returns [`NONE`] for an empty slot and `None` past the last
    /// slot.
    fn nth_predecessor(&self, at: u32, slot: usize) -> Option<u32> {
        let node = self.graph.node(at);
        match slot {
            0 => Some(node.prev),
            1 if self.includes_read(at) && node.source < INITIAL => Some(node.source),
            1 => Some(NONE),
            slot => self
                .incoming_derived_edges(at)
                .get(slot - 2)
                .map(|edge| edge.from),
        }
    }

    /// Returns the steps of a short cycle, if there is one. If the budget runs out, the result
    /// names only one operation on a cycle.
    pub(super) fn find_cycle(&self) -> Option<Vec<Step>> {
        let is_on_cycle = self.cycle_membership();
        let is_inner =
            |edge: &&DerivedEdge| is_on_cycle[edge.from as usize] && is_on_cycle[edge.to as usize];
        let targets = self.derived.iter().filter(is_inner).map(|edge| edge.to);
        let all = (0..is_on_cycle.len() as u32).filter(|node| is_on_cycle[*node as usize]);
        let starts: Vec<u32> = targets.chain(all).take(MAX_CYCLE_CANDIDATES).collect();
        let cycles = starts.iter().filter_map(|start| {
            let path = self.shortest_path(*start, *start, NONE)?;
            let mut steps = self.explain(&path);
            steps.push(Step::Cycle {
                op: self.graph.node(*start).op,
            });
            Some(steps)
        });
        let first = || starts.first().map(|start| self.graph.node(*start).op);
        let fallback = || first().map(|op| vec![Step::Cycle { op }]);
        cycles.min_by_key(Vec::len).or_else(fallback)
    }
}

/// Maximum number of start nodes to try when looking for a short cycle.
const MAX_CYCLE_CANDIDATES: usize = 8;

/// Pops the component of `root` from the stack. Returns `None` if it has only one node.
fn pop_component(stack: &mut Vec<u32>, root: u32, is_on_stack: &mut [bool]) -> Option<Vec<u32>> {
    let start = stack.iter().rposition(|node| *node == root)?;
    let part = stack.split_off(start);
    part.iter()
        .for_each(|node| is_on_stack[*node as usize] = false);
    (part.len() > 1).then_some(part)
}
