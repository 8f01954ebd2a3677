//! Finds a shortest cycle in a view.
//!
//! In any order of the nodes, the last node of a cycle has an edge that points backwards. It is
//! therefore enough to search from such nodes, and only among the nodes before them. The order of
//! one view serves all views that it includes.

use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;

use super::cycle::{Class, Cycle};
use super::graph::Link;
use super::order::NodeOrder;
use super::path::PathSearch;
use super::view::{Isolation, Node, Rules, View, owner, start, unsplit};
use crate::budget::Budget;

/// The result of a search.
pub(super) struct Found {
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
) -> Found {
    let successors = |_, node, visit: &mut dyn FnMut(Node, Link)| view.successors(node, visit);
    let sources = order.sources.iter().flat_map(|&node| {
        let commit = view.commit(owner(node));
        [
            Some(node),
            (unsplit(commit) == node && commit != node).then_some(commit),
        ]
    });
    search(view, order, sources.flatten(), successors, wanted, budget)
}

/// Returns some cycle of a cyclic view in linear time, by searching in the smallest strongly
/// connected component.
pub(super) fn find_any_cycle(view: View<'_>) -> Option<Cycle> {
    let mut graph = DiGraph::<(), ()>::default();
    for node in 0..view.node_count() as u32 {
        view.successors(node, |next, _| graph.extend_with_edges([(node, next)]));
    }
    let components = kosaraju_scc(&graph).into_iter().filter(|it| it.len() > 1);
    let source = components.min_by_key(Vec::len)?[0].index() as Node;
    let successors = |node, visit: &mut dyn FnMut(Node, Link)| view.successors(node, visit);
    let path = PathSearch::new(view.node_count()).find(source, source, usize::MAX, successors)?;
    Some(to_cycle(view, &path))
}

/// Searches for a shortest cycle with exactly one read-write edge. `committed` is a view without
/// such edges, in whose `order` only such edges point backwards.
pub(super) fn find_g_single(committed: View<'_>, order: &NodeOrder, budget: &Budget<'_>) -> Found {
    debug_assert!(order.is_committed_order && committed.rules.0 == Isolation::Committed);
    let rules = Rules(Isolation::Serializable, committed.rules.1);
    let view = View { rules, ..committed };
    let successors = |source, node, visit: &mut dyn FnMut(Node, Link)| match node == source {
        true => visit_overwriters(view, node, visit),
        false => committed.successors(node, visit),
    };
    search(
        view,
        order,
        stale_readers(view, order),
        successors,
        |_| true,
        budget,
    )
}

/// Returns the start nodes of the transactions that may have a read-write edge that points
/// backwards, directly or through a hub. Only they can have missed a write that they depend on.
fn stale_readers(view: View<'_>, order: &NodeOrder) -> impl Iterator<Item = Node> {
    order.sources.iter().flat_map(move |&node| {
        let is_hub = view.is_hub(node);
        let readers = view
            .graph
            .neighbors(owner(node), petgraph::Incoming)
            .take_while(move |_| is_hub);
        let own = (!is_hub && node == start(owner(node))).then_some(node);
        readers.map(|(txn, _)| start(txn)).chain(own)
    })
}

/// Visits the targets of a transaction's read-write edges, including those behind hubs.
fn visit_overwriters(view: View<'_>, node: Node, visit: &mut dyn FnMut(Node, Link)) {
    view.successors(node, |next, link| match link {
        Link::ReadWrite if view.is_hub(next) => view.successors(next, |it, _| visit(it, link)),
        Link::ReadWrite => visit(next, link),
        _ => {}
    });
}

/// Searches from each source back to itself. `successors` takes the source and a node.
fn search(
    view: View<'_>,
    order: &NodeOrder,
    mut sources: impl Iterator<Item = Node>,
    successors: impl Fn(Node, Node, &mut dyn FnMut(Node, Link)),
    wanted: impl Fn(Class) -> bool,
    budget: &Budget<'_>,
) -> Found {
    let (mut paths, mut best) = (PathSearch::new(view.node_count()), None::<Cycle>);
    let position = |node: Node| order.positions[unsplit(node) as usize];
    let is_exhaustive = sources.all(|source| {
        if !budget.try_spend(1 + std::mem::take(&mut paths.steps)) {
            return false;
        }
        let max_len = best.as_ref().map_or(usize::MAX, |best| best.0.len() - 1);
        let path = paths.find(source, source, max_len, |node, visit| {
            successors(source, node, &mut |next, link| {
                if position(next) <= position(source) {
                    visit(next, link);
                }
            });
        });
        let cycle = path.map(|path| to_cycle(view, &path));
        best = cycle.filter(|it| wanted(it.class())).or(best.take());
        // No cycle is shorter than two edges.
        best.as_ref().is_none_or(|best| best.0.len() > 2)
    });
    Found {
        cycle: best,
        is_exhaustive,
    }
}

/// Converts a closed path to a cycle. Two nodes without an edge are connected through a hub.
fn to_cycle(view: View<'_>, path: &[Node]) -> Cycle {
    Cycle::from_edges(path.windows(2).map(|pair| {
        let link = view.link(pair[0], pair[1]);
        (pair[0], link.unwrap_or(Link::ReadWrite), None)
    }))
}
