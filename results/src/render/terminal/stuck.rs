//! Renders the stacks and the traffic of a crashed or stuck node.

use checker::formatting::{format_seconds, pluralize};

use super::list::render_list;
use super::style::Style;
use super::text::{format_paragraph, join_sections};
use crate::document::{Evidence, NodeStacks, TrafficSummary};

/// The number of stacks, and of frames in each, that a short report shows.
pub(super) const SHORT: usize = 4;

/// Renders the stacks and the traffic summary, if there are any.
pub(in crate::render) fn render_node_state(
    evidence: &Evidence,
    limit: usize,
    style: Style,
) -> String {
    let stacks = evidence
        .stacks
        .iter()
        .map(|it| render_stacks(it, limit, style));
    join_sections(
        stacks
            .chain(evidence.traffic.iter().map(|it| render_traffic(it, style)))
            .collect(),
    )
}

/// Renders at most `limit` stacks, each with that many of the program's own frames. Without a limit
/// (`usize::MAX`), the frames of libraries follow.
#[must_use]
pub fn render_stacks(stacks: &NodeStacks, limit: usize, style: Style) -> String {
    let mut lines = vec![(
        0,
        format!(
            "Stacks of {} at {}:",
            stacks.node,
            format_seconds(stacks.time)
        ),
    )];
    let is_full = limit == usize::MAX || stacks.threads.iter().all(|it| it.frames.is_empty());
    let relevant = Vec::from_iter(
        stacks
            .threads
            .iter()
            .filter(|it| is_full || !it.frames.is_empty()),
    );
    for thread in relevant.iter().take(limit) {
        let count = (thread.count > 1).then(|| format!(" ({} times)", thread.count));
        lines.push((2, format!("{}{}:", thread.state, count.unwrap_or_default())));
        let library = thread
            .library_frames
            .iter()
            .filter(|_| is_full)
            .map(|it| format!("(library) {it}"));
        lines.extend(
            thread
                .frames
                .iter()
                .cloned()
                .chain(library)
                .take(limit)
                .map(|it| (4, it)),
        );
    }
    let more = relevant.len().saturating_sub(limit);
    lines.extend((more > 0).then(|| {
        (
            2,
            format!("verdict.json has {}.", pluralize(more, "more stack")),
        )
    }));
    lines.extend(stacks.note.clone().map(|it| (2, it)));
    lines
        .iter()
        .map(|(indent, text)| format_paragraph(text, *indent, style.columns()))
        .collect()
}

fn render_traffic(traffic: &TrafficSummary, style: Style) -> String {
    let TrafficSummary {
        node,
        since,
        peer,
        counts,
    } = traffic;
    let period = since.map_or(", which never completed an operation".to_owned(), |ns| {
        format!(" since its last success at {}", format_seconds(ns))
    });
    let other = peer
        .as_ref()
        .map_or(" (no peer did better)".to_owned(), |it| {
            format!(", and of the healthy {it}")
        });
    let titles = Vec::from_iter(
        [node]
            .into_iter()
            .chain(peer)
            .flat_map(|it| [format!("{it} received"), format!("{it} sent")]),
    );
    let header = Vec::from_iter(
        ["type"]
            .into_iter()
            .chain(titles.iter().map(String::as_str)),
    );
    let rows = counts.iter().map(|(name, counts)| {
        Vec::from_iter(
            [name.clone()].into_iter().chain(
                counts.as_flattened()[..titles.len()]
                    .iter()
                    .map(u64::to_string),
            ),
        )
    });
    format_paragraph(
        &format!("Messages of {node}{period}{other}:"),
        0,
        style.columns(),
    ) + &render_list(&header, &Vec::from_iter(rows), style)
}
