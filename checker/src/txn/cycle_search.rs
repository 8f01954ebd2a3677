//! Finds a shortest cycle in a view.
//!
//! In any order of the nodes, the last node of a cycle has an edge that points backwards. It is
//! therefore enough to search from such nodes, and only among the nodes before them. The order of
//! one view serves all views that it includes.

use std::iter;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;

use super::cycle::{Class, Cycle, PathEdge};
use super::graph::Link;
use super::order::NodeOrder;
use super::path::PathSearch;
use super::view::{Isolation, Node, Rules, View, owner, start, unsplit};
use crate::budget::Budget;

/// The result of a search.
pub(super) struct SearchResult {
    pub(super) cycle: Option<Cycle>,
    /// Whether the search tried every start.
    pub(super) is_exhaustive: bool,
}

/// Returns the shortest cycle of `view` whose class is `wanted`, among the shortest cycles through
/// each node. `order` belongs to a view that includes this one, and has no commit nodes.
pub(super) fn find_cycle(
    view: View<'_>,
    order: &NodeOrder,
    wanted: impl Fn(Class) -> bool,
    budget: &Budget<'_>,
) -> SearchResult {
    let successors = |_, node, visit: &mut dyn FnMut(Node, Link)| view.successors(node, visit);
    let sources = order.sources.iter().flat_map(|&node| {
        // In `order`, a start node also stands for the commit node of its transaction.
        let commit = view.commit(owner(node));
        let is_split = unsplit(commit) == node && commit != node;
        iter::once(node).chain(is_split.then_some(commit))
    });
    search(view, order, sources, successors, wanted, budget)
}

/// Returns some cycle of a cyclic view in linear time, by searching in the smallest strongly
/// connected component.
pub(super) fn find_any_cycle(view: View<'_>) -> Option<Cycle> {
    let mut graph = DiGraph::<(), ()>::default();
    for node in 0..view.node_count() as u32 {
        view.successors(node, |next, _| graph.extend_with_edges([(node, next)]));
    }

    let smallest_component = kosaraju_scc(&graph)
        .into_iter()
        .filter(|component| component.len() > 1)
        .min_by_key(Vec::len)?;
    let source = smallest_component[0].index() as Node;

    let successors = |node, visit: &mut dyn FnMut(Node, Link)| view.successors(node, visit);
    let path = PathSearch::new(view.node_count()).find(source, source, usize::MAX, successors)?;
    Some(to_cycle(view, &path))
}

/// Searches for a shortest cycle with exactly one read-write edge. `committed` is a view without
/// such edges, in whose `order` only such edges point backwards.
pub(super) fn find_g_single(
    committed: View<'_>,
    order: &NodeOrder,
    budget: &Budget<'_>,
) -> SearchResult {
    debug_assert!(order.is_committed_order && committed.rules.isolation == Isolation::Committed);
    let rules = Rules::new(Isolation::Serializable, committed.rules.precedence);
    let view = View { rules, ..committed };
    let successors = |source, node, visit: &mut dyn FnMut(Node, Link)| {
        if node == source {
            visit_overwriters(view, node, visit);
        } else {
            committed.successors(node, visit);
        }
    };

    let sources = stale_readers(view, order);
    search(view, order, sources, successors, |_| true, budget)
}

/// Returns the start nodes of the transactions that may have a read-write edge that points
/// backwards, directly or through a hub. Only they can have missed a write that they depend on.
fn stale_readers(view: View<'_>, order: &NodeOrder) -> impl Iterator<Item = Node> {
    order.sources.iter().flat_map(move |&node| {
        // A hub yields its readers, a start node yields itself, and a time node yields nothing.
        let is_hub = view.is_hub(node);
        let is_start = !is_hub && node == start(owner(node));
        let hub_readers = view
            .graph
            .neighbors(owner(node), petgraph::Incoming)
            .take_while(move |_| is_hub)
            .map(|(reader, _)| start(reader));
        hub_readers.chain(is_start.then_some(node))
    })
}

/// Visits the targets of a transaction's read-write edges, including those behind hubs.
fn visit_overwriters(view: View<'_>, node: Node, visit: &mut dyn FnMut(Node, Link)) {
    view.successors(node, |next, link| {
        if link != Link::ReadWrite {
            return;
        }
        if view.is_hub(next) {
            view.successors(next, |writer, _| visit(writer, link));
        } else {
            visit(next, link);
        }
    });
}

/// Searches from each source back to itself. `successors` takes the source and a node.
fn search(
    view: View<'_>,
    order: &NodeOrder,
    sources: impl Iterator<Item = Node>,
    successors: impl Fn(Node, Node, &mut dyn FnMut(Node, Link)),
    wanted: impl Fn(Class) -> bool,
    budget: &Budget<'_>,
) -> SearchResult {
    let position = |node: Node| order.positions[unsplit(node) as usize];
    let mut paths = PathSearch::new(view.node_count());
    let mut result = SearchResult {
        cycle: None,
        is_exhaustive: false,
    };
    let mut max_len = usize::MAX;

    for source in sources {
        let steps = 1 + std::mem::take(&mut paths.steps);
        if !budget.try_spend(steps) {
            return result;
        }

        let path = paths.find(source, source, max_len, |node, visit| {
            successors(source, node, &mut |next, link| {
                if position(next) <= position(source) {
                    visit(next, link);
                }
            });
        });
        let Some(path) = path else {
            continue;
        };
        let cycle = to_cycle(view, &path);
        if !wanted(cycle.class()) {
            continue;
        }

        let len = cycle.edges.len();
        result.cycle = Some(cycle);
        // No cycle is shorter than two edges.
        if len <= 2 {
            return result;
        }
        max_len = len - 1;
    }

    result.is_exhaustive = true;
    result
}

/// Converts a closed path to a cycle. Two nodes without an edge are connected through a hub.
fn to_cycle(view: View<'_>, path: &[Node]) -> Cycle {
    let edges = path.array_windows().map(|&[from, to]| PathEdge {
        from,
        link: view.link(from, to).unwrap_or(Link::ReadWrite),
        assumption: None,
    });
    Cycle::from_edges(edges)
}
