//! Renders the stacks and the traffic of a crashed or stuck node.

use checker::formatting::{format_seconds, pluralize};

use super::faults::render_faults;
use super::list::render_list;
use super::style::Style;
use super::switches::render_switches;
use super::text::{format_paragraph, join_sections};
use crate::document::{Evidence, NodeStacks, ThreadStack, TrafficSummary};

/// The number of stacks, and of frames in each, that a short report shows.
pub(super) const SHORT: usize = 4;

/// Renders the faults, the stacks, the traffic summary and the thread switches, if there are any.
pub(in crate::render) fn render_node_state(
    evidence: &Evidence,
    limit: usize,
    style: Style,
) -> String {
    let mut sections = Vec::new();
    if let Some(faults) = &evidence.faults {
        sections.push(render_faults(faults, limit.saturating_mul(2), style));
    }
    if let Some(stacks) = &evidence.stacks {
        sections.push(render_stacks(stacks, limit, style));
    }
    if let Some(traffic) = &evidence.traffic {
        sections.push(render_traffic(traffic, style));
    }
    if let Some(switches) = &evidence.switches {
        sections.push(render_switches(switches, style));
    }
    join_sections(sections)
}

/// Renders at most `limit` stacks, each with that many of the program's own frames. Without a limit
/// (`usize::MAX`), the frames of libraries follow.
#[must_use]
pub fn render_stacks(stacks: &NodeStacks, limit: usize, style: Style) -> String {
    let has_own_frames = |thread: &ThreadStack| !thread.frames.is_empty();
    let shows_libraries = limit == usize::MAX || !stacks.threads.iter().any(has_own_frames);
    let threads: Vec<&ThreadStack> = stacks
        .threads
        .iter()
        .filter(|thread| shows_libraries || has_own_frames(thread))
        .collect();

    let title = format!(
        "Stacks of {} at {}:",
        stacks.node,
        format_seconds(stacks.time)
    );
    let mut text = format_paragraph(&title, 0, style.columns());
    for thread in threads.iter().take(limit) {
        text += &render_thread(thread, shows_libraries, limit, style);
    }

    if threads.len() > limit {
        let omitted = pluralize(threads.len() - limit, "more stack");
        text += &format_paragraph(&format!("verdict.json has {omitted}."), 2, style.columns());
    }
    if let Some(note) = &stacks.note {
        text += &format_paragraph(note, 2, style.columns());
    }
    text
}

/// Renders the state of a thread and its first frames.
fn render_thread(
    thread: &ThreadStack,
    shows_libraries: bool,
    max_frames: usize,
    style: Style,
) -> String {
    let title = if thread.count > 1 {
        format!("{} ({} times):", thread.state, thread.count)
    } else {
        format!("{}:", thread.state)
    };

    let mut frames = thread.frames.clone();
    if shows_libraries {
        for frame in &thread.library_frames {
            frames.push(format!("(library) {frame}"));
        }
    }

    let mut text = format_paragraph(&title, 2, style.columns());
    for frame in frames.iter().take(max_frames) {
        text += &format_paragraph(frame, 4, style.columns());
    }
    text
}

fn render_traffic(traffic: &TrafficSummary, style: Style) -> String {
    let node = &traffic.node;
    let period = match traffic.since {
        Some(time_ns) => format!(" since its last success at {}", format_seconds(time_ns)),
        None => ", which never completed an operation".to_owned(),
    };
    let comparison = match &traffic.peer {
        Some(peer) => format!(", and of the healthy {peer}"),
        None => " (no peer did better)".to_owned(),
    };
    let title = format!("Messages of {node}{period}{comparison}:");

    let mut columns = vec![
        "type".to_owned(),
        format!("{node} received"),
        format!("{node} sent"),
    ];
    if let Some(peer) = &traffic.peer {
        columns.push(format!("{peer} received"));
        columns.push(format!("{peer} sent"));
    }
    let header: Vec<&str> = columns.iter().map(String::as_str).collect();

    let mut rows = Vec::new();
    for (message_type, [node_counts, peer_counts]) in &traffic.counts {
        let mut row = vec![message_type.clone()];
        row.extend(node_counts.iter().map(u64::to_string));
        if traffic.peer.is_some() {
            row.extend(peer_counts.iter().map(u64::to_string));
        }
        rows.push(row);
    }

    format_paragraph(&title, 0, style.columns()) + &render_list(&header, &rows, style)
}
