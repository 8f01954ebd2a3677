//! Finds shortest paths in a view. Auxiliary edges do not count towards the length.
//!
//! This is hand-written because a check runs thousands of searches that each visit a few nodes of a
//! large graph. petgraph's searches allocate a map of all nodes each time.

use super::graph::Link;
use super::view::Node;

/// A reusable breadth-first search.
pub(super) struct PathSearch {
    /// For each node, the number of the last search that visited it, and its parent there. Unlike a
    /// struct, a tuple lets `vec!` use zeroed pages, most of which are never touched.
    visits: Vec<(u32, Node)>,
    number: u32,
    /// The number of edges that were examined.
    pub(super) steps: u64,
}

impl PathSearch {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            visits: vec![(0, 0); node_count],
            number: 0,
            steps: 0,
        }
    }

    /// Returns whether the last search reached `node` through at least one edge.
    pub(super) fn has_visited(&self, node: Node) -> bool {
        let (last_search, _) = self.visits[node as usize];
        last_search == self.number
    }

    /// Returns the nodes of a shortest path from `source` to `target` that has from 1 to `max_len`
    /// edges. The two may be the same node. `neighbors` enumerates the edges of a node.
    pub(super) fn find(
        &mut self,
        source: Node,
        target: Node,
        max_len: usize,
        neighbors: impl Fn(Node, &mut dyn FnMut(Node, Link)),
    ) -> Option<Vec<Node>> {
        self.number += 1;
        // The nodes at the distance `len`, and the edges that lead one step further.
        let mut frontier = vec![source];
        let mut edges = Vec::new();

        for len in 0.. {
            while let Some(node) = frontier.pop() {
                if self.has_visited(target) {
                    break;
                }
                neighbors(node, &mut |next, link| {
                    self.steps += 1;
                    if self.has_visited(next) {
                        return;
                    }
                    if link == Link::Auxiliary {
                        self.visit(node, next);
                        frontier.push(next);
                    } else {
                        edges.push((node, next));
                    }
                });
            }

            if self.has_visited(target) {
                return Some(self.path(source, target));
            }
            if edges.is_empty() || len == max_len {
                break;
            }

            for (node, next) in edges.drain(..) {
                if !self.has_visited(next) {
                    self.visit(node, next);
                    frontier.push(next);
                }
            }
        }
        None
    }

    /// Records the visit of `node` from `parent`.
    fn visit(&mut self, parent: Node, node: Node) {
        self.visits[node as usize] = (self.number, parent);
    }

    fn path(&self, source: Node, target: Node) -> Vec<Node> {
        let mut path = vec![target];
        let mut node = target;
        loop {
            let (_, parent) = self.visits[node as usize];
            path.push(parent);
            if parent == source {
                path.reverse();
                return path;
            }
            node = parent;
        }
    }
}
