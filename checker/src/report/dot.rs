//! Draws the dependencies of an anomaly in Graphviz's DOT language.

use std::collections::BTreeMap;

use petgraph::dot::{Config, Dot};
use petgraph::graph::DiGraph;

use super::{Anomaly, Relation};

/// Returns a graph of the orderings that the steps of `anomalies` state. `label` describes an
/// operation, and may span several lines.
pub fn to_dot<'a>(
    anomalies: impl IntoIterator<Item = &'a Anomaly<u32>>,
    label: impl Fn(u32) -> String,
) -> String {
    let (mut graph, mut nodes) = (DiGraph::<String, Relation>::new(), BTreeMap::new());
    let steps = anomalies.into_iter().flat_map(|anomaly| &anomaly.steps);
    for edge in steps.filter_map(|step| step.edge) {
        let [from, to] = [edge.from, edge.to]
            .map(|op| *nodes.entry(op).or_insert_with(|| graph.add_node(label(op))));
        if graph
            .edges_connecting(from, to)
            .all(|known| *known.weight() != edge.relation)
        {
            graph.add_edge(from, to, edge.relation);
        }
    }
    let dot = Dot::with_attr_getters(&graph, &[] as &[Config], &|_, _| String::new(), &|_, _| {
        "shape = box ".to_owned()
    });
    dot.to_string()
}
