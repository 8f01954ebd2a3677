//! Draws a dependency cycle: a column of operations, with a labeled arrow from each to the next.

use checker::report::{Edge, Relation};
use maud::{Markup, html};

use crate::render::messages::escape_and_truncate_message;

/// The number of edges that are drawn.
const MAX_EDGES: usize = 24;

/// Returns whether the edges of an explanation lead back to their start.
pub(super) fn is_cycle(edges: impl Iterator<Item = Edge>) -> bool {
    let edges: Vec<Edge> = edges.collect();
    if edges.len() < 2 {
        return false;
    }

    let is_path = edges.windows(2).all(|pair| pair[0].to == pair[1].from);
    let is_closed = edges[edges.len() - 1].to == edges[0].from;
    is_path && is_closed
}

/// Draws the steps of an explanation whose edges form a cycle. A step without an edge adds to the
/// one before it. `describe` renders an operation.
pub(super) fn render_cycle(
    steps: &[(&str, Option<Edge>)],
    describe: &dyn Fn(u64) -> Markup,
) -> Markup {
    let mut edges: Vec<(Edge, Vec<&str>)> = Vec::new();
    for &(text, edge) in steps {
        if let Some(edge) = edge {
            edges.push((edge, vec![text]));
        } else if let Some((_, texts)) = edges.last_mut() {
            texts.push(text);
        }
    }

    html! {
        ol.cycle aria-label="Dependency cycle" {
            @for (edge, texts) in edges.iter().take(MAX_EDGES) {
                li {
                    div.txn { (describe(edge.from)) }
                    div.edge.(edge.relation) {
                        abbr title=(meaning(edge.relation)) { (edge.relation) }
                        span { @for text in texts { (escape_and_truncate_message(text)) " " } }
                    }
                }
            }
            @if edges.len() > MAX_EDGES { li.soft { (edges.len() - MAX_EDGES) " more edges" } }
        }
    }
}

fn meaning(relation: Relation) -> &'static str {
    match relation {
        Relation::WriteWrite => "write-write dependency",
        Relation::WriteRead => "write-read dependency",
        Relation::ReadWrite => "read-write dependency (anti-dependency)",
        Relation::Process => "session order",
        Relation::RealTime => "real-time order",
    }
}
