//! Draws the dependencies of an anomaly in Graphviz's DOT language.

use std::collections::BTreeMap;

use petgraph::dot::Dot;
use petgraph::graph::DiGraph;

use super::{Anomaly, Relation};

/// Returns a graph of the orderings that the steps of `anomalies` state. `label` describes an
/// operation, and may span several lines.
pub fn to_dot<'a>(
    anomalies: impl IntoIterator<Item = &'a Anomaly<u32>>,
    label: impl Fn(u32) -> String,
) -> String {
    let mut graph = DiGraph::<String, Relation>::new();
    let mut nodes = BTreeMap::new();
    let steps = anomalies.into_iter().flat_map(|anomaly| &anomaly.steps);
    for edge in steps.filter_map(|step| step.edge) {
        let mut node_of = |op| *nodes.entry(op).or_insert_with(|| graph.add_node(label(op)));
        let from = node_of(edge.from);
        let to = node_of(edge.to);

        let is_duplicate = graph
            .edges_connecting(from, to)
            .any(|other| *other.weight() == edge.relation);
        if !is_duplicate {
            graph.add_edge(from, to, edge.relation);
        }
    }

    let edge_attributes = |_, _| String::new();
    let node_attributes = |_, _| "shape = box ".to_owned();
    Dot::with_attr_getters(&graph, &[], &edge_attributes, &node_attributes).to_string()
}
