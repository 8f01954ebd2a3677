//! Topological orders of a view: computed at once, or maintained while edges are added.
//!
//! These are hand-written because petgraph's `toposort` gives no order for a cyclic graph, and does
//! not stay close to real-time order. The cycle search and the solver depend on both.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use rustc_hash::FxHashMap;

use super::cycle::Cycle;
use super::graph::Link;
use super::path::PathSearch;
use super::transactions::NONE;
use super::view::{Node, View};

/// An order of all nodes in which few edges point backwards.
#[derive(Clone)]
pub(super) struct NodeOrder {
    /// The position of each node.
    pub(super) positions: Vec<u32>,
    /// The nodes that have an edge that points backwards, starting with the shortest such edge.
    pub(super) sources: Vec<Node>,
    /// Whether only read-write edges point backwards.
    pub(super) is_committed_order: bool,
}

impl NodeOrder {
    /// Sorts a view with Kahn's algorithm, in `O(m + n log n)`. Takes the oldest node that is
    /// ready. If a cycle blocks every node, takes the oldest that waits only for read-write edges,
    /// or else the oldest of all.
    pub(super) fn new(view: View<'_>) -> Self {
        let count = view.node_count() as u32;
        let mut sorter = Sorter::new(view);
        let (mut oldest, mut is_committed_order) = (0..count, true);
        for position in 0..count {
            let node = sorter.next_ready().or_else(|| sorter.next_overwriter());
            is_committed_order &= node.is_some();
            let Some(node) = node.or_else(|| oldest.find(|it| !sorter.is_placed(*it))) else {
                break;
            };
            sorter.place(node, position);
        }
        sorter.sources.sort_unstable();
        Self {
            positions: sorter.slots,
            sources: sorter.sources.into_iter().map(|(_, node)| node).collect(),
            is_committed_order,
        }
    }

    pub(super) fn is_acyclic(&self) -> bool {
        self.sources.is_empty()
    }
}

/// Marks a node that has no position yet.
const UNPLACED: u32 = 1 << 31;

/// The state of [`NodeOrder::new`].
struct Sorter<'a> {
    view: View<'a>,
    /// For each node, the number of edges from nodes without a position.
    in_degrees: Vec<u32>,
    /// For each node, its position. Until it has one, this is [`UNPLACED`] plus the part of its
    /// in-degree that is not from read-write edges.
    slots: Vec<u32>,
    /// The nodes that have not been examined yet.
    scan: Range<Node>,
    /// The nodes that became ready after the scan had passed them.
    ready: BinaryHeap<Reverse<Node>>,
    /// The nodes that wait only for read-write edges. `None` until there is a cycle.
    overwriters: Option<BinaryHeap<Reverse<Node>>>,
    /// Each node with a backward edge, after the length of the shortest one.
    sources: Vec<(u32, Node)>,
}

impl<'a> Sorter<'a> {
    fn new(view: View<'a>) -> Self {
        let count = view.node_count();
        let (mut in_degrees, mut slots) = (vec![0; count], vec![UNPLACED; count]);
        for node in 0..count as u32 {
            let is_hub = view.is_hub(node);
            view.successors(node, |next, link| {
                in_degrees[next as usize] += 1;
                slots[next as usize] += u32::from(!is_hub && link != Link::ReadWrite);
            });
        }
        let (scan, ready) = (0..count as u32, BinaryHeap::new());
        Self {
            view,
            in_degrees,
            slots,
            scan,
            ready,
            overwriters: None,
            sources: Vec::new(),
        }
    }

    fn is_placed(&self, node: Node) -> bool {
        self.slots[node as usize] < UNPLACED
    }

    fn next_ready(&mut self) -> Option<Node> {
        let is_ready =
            |it: &Node| self.in_degrees[*it as usize] == 0 && self.slots[*it as usize] >= UNPLACED;
        self.ready
            .pop()
            .map(|Reverse(node)| node)
            .or_else(|| self.scan.find(is_ready))
    }

    fn next_overwriter(&mut self) -> Option<Node> {
        let is_overwriter = |node: &Node| self.slots[*node as usize] == UNPLACED;
        let all = (0..self.slots.len() as u32)
            .filter(is_overwriter)
            .map(Reverse);
        let heap = self.overwriters.get_or_insert_with(|| all.collect());
        std::iter::from_fn(|| heap.pop())
            .map(|Reverse(node)| node)
            .find(is_overwriter)
    }

    fn place(&mut self, node: Node, position: u32) {
        self.slots[node as usize] = position;
        let (is_hub, mut shortest) = (self.view.is_hub(node), NONE);
        self.view.successors(node, |next, link| {
            let (slot, in_degree) = (
                &mut self.slots[next as usize],
                &mut self.in_degrees[next as usize],
            );
            if *slot < UNPLACED {
                shortest = shortest.min(position - *slot);
                return;
            }
            let is_committed_edge = !is_hub && link != Link::ReadWrite;
            *slot -= u32::from(is_committed_edge);
            *in_degree -= 1;
            if *in_degree == 0 {
                if next < self.scan.start || self.view.is_hub(next) {
                    self.ready.push(Reverse(next));
                }
            } else if let Some(heap) = &mut self.overwriters
                && is_committed_edge
                && *slot == UNPLACED
            {
                heap.push(Reverse(next));
            }
        });
        self.sources
            .extend((shortest != NONE).then_some((shortest, node)));
    }
}

/// An edge that follows from an assumption about the version order.
#[derive(Debug, Clone, Copy)]
pub(super) struct AssumedEdge {
    pub(super) from: Node,
    pub(super) link: Link,
    pub(super) to: Node,
    /// The assumption, or [`NONE`] for a probe of a known edge.
    pub(super) assumption: u32,
}

/// A topological order of an acyclic view that follows the addition of edges (Marchetti-Spaccamela,
/// Nanni and Rohnert, "Maintaining a topological order under edge insertions", 1996).
pub(super) struct IncrementalOrder<'a> {
    view: View<'a>,
    positions: Vec<u32>,
    /// The node at each position.
    nodes: Vec<Node>,
    /// The added edges, by their target.
    added: FxHashMap<Node, Vec<AssumedEdge>>,
    search: PathSearch,
}

impl<'a> IncrementalOrder<'a> {
    pub(super) fn new(view: View<'a>, order: NodeOrder) -> Self {
        debug_assert!(order.is_acyclic() || order.is_committed_order);
        let mut nodes = vec![0; order.positions.len()];
        for (node, position) in (0..).zip(&order.positions) {
            nodes[*position as usize] = node;
        }
        Self {
            view,
            search: PathSearch::new(nodes.len()),
            positions: order.positions,
            nodes,
            added: FxHashMap::default(),
        }
    }

    pub(super) fn position(&self, node: Node) -> u32 {
        self.positions[node as usize]
    }

    /// Returns the number of steps since the last call.
    pub(super) fn take_steps(&mut self) -> u64 {
        std::mem::take(&mut self.search.steps)
    }

    /// Adds an edge, in time linear in the part of the graph between its ends.
    ///
    /// # Errors
    ///
    /// Returns the cycle that the edge would close, and does not add it.
    pub(super) fn add(&mut self, edge: AssumedEdge) -> Result<(), Cycle> {
        let (lower, upper) = (self.position(edge.to), self.position(edge.from));
        self.probe(edge)?;
        if lower < upper {
            // Move the ancestors of the source in front of the target.
            let window = &mut self.nodes[lower as usize..=upper as usize];
            let is_ancestor = |node: &Node| *node == edge.from || self.search.has_visited(*node);
            let (mut moved, others): (Vec<Node>, Vec<Node>) =
                window.iter().partition(|it| is_ancestor(it));
            moved.extend(others);
            window.copy_from_slice(&moved);
            for (position, node) in (lower..).zip(moved) {
                self.positions[node as usize] = position;
            }
            self.search.steps += u64::from(upper - lower) / 2;
        }
        if lower != upper {
            self.added.entry(edge.to).or_default().push(edge);
        }
        Ok(())
    }

    /// Returns the cycle that an edge would close, as an error.
    pub(super) fn probe(&mut self, edge: AssumedEdge) -> Result<(), Cycle> {
        let lower = self.position(edge.to);
        if lower >= self.position(edge.from) {
            return Ok(());
        }
        let predecessors = |node, visit: &mut dyn FnMut(Node, Link)| {
            let mut visit = |other: Node, link| {
                if self.positions[other as usize] >= lower {
                    visit(other, link);
                }
            };
            self.view.predecessors(node, &mut visit);
            let added = self.added.get(&node).into_iter().flatten();
            added.for_each(|added| visit(added.from, added.link));
        };
        let Some(mut path) = self
            .search
            .find(edge.from, edge.to, usize::MAX, predecessors)
        else {
            return Ok(());
        };
        path.reverse();
        Err(self.close_cycle(&path, edge))
    }

    /// Removes the edges into `node` that follow from `assumption`. The order stays valid.
    pub(super) fn remove(&mut self, node: Node, assumption: u32) {
        if let Some(edges) = self.added.get_mut(&node) {
            edges.retain(|edge| edge.assumption != assumption);
        }
    }

    fn close_cycle(&self, path: &[Node], closing: AssumedEdge) -> Cycle {
        let edge = |pair: &[Node]| {
            let known = self
                .view
                .link(pair[0], pair[1])
                .map(|link| (pair[0], link, None));
            known.or_else(|| {
                let mut added = self.added.get(&pair[1])?.iter();
                let added = added.find(|added| added.from == pair[0])?;
                Some((pair[0], added.link, Some(added.assumption)))
            })
        };
        let first = (
            closing.from,
            closing.link,
            Some(closing.assumption).filter(|it| *it != NONE),
        );
        Cycle::from_edges([first].into_iter().chain(path.windows(2).filter_map(edge)))
    }
}
