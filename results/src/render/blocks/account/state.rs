//! The faults before a failure, and the stacks and the traffic of a crashed or stuck node.

use checker::formatting::{format_seconds, pluralize};

use super::{Detail, switches};
use crate::document::{
    FaultHistory, NodeStacks, PastFault, ThreadStack, TrafficSummary, VerdictDocument,
};
use crate::render::blocks::{Block, Column, Log, LogKind, Table, Text};

/// The number of faults, of stacks, and of frames in each, that a short account has.
const SHORT: usize = 4;

/// Returns the faults, the stacks, the traffic and the thread switches, as far as there are any.
pub(in crate::render) fn blocks(run: &VerdictDocument, detail: Detail) -> Vec<Block> {
    let evidence = &run.evidence;
    let mut blocks = Vec::new();
    if let Some(history) = &evidence.faults {
        blocks.extend(faults(history, run, detail));
    }
    blocks.extend(evidence.stacks.as_ref().map(|dump| stacks(dump, detail)));
    blocks.extend(evidence.traffic.as_ref().map(traffic));
    blocks.extend(evidence.switches.as_ref().and_then(switches::block));
    blocks
}

fn limit(detail: Detail) -> usize {
    match detail {
        Detail::Short => SHORT,
        Detail::Full => usize::MAX,
    }
}

/// Returns the faults next to the witness, unless its rows have them all, and their damage.
fn faults(history: &FaultHistory, run: &VerdictDocument, detail: Detail) -> Vec<Block> {
    let evidence = &run.evidence;
    let mut blocks = Vec::new();
    let mut remarks = Vec::new();

    let has_row = |fault: &PastFault| {
        let mut rows = evidence.sequence.iter();
        rows.any(|row| row.dests.is_empty() && row.time == fault.time)
    };
    if !history.listed.iter().all(has_row)
        && let Some(anomaly) = run.primary_anomaly()
    {
        let mut shown = history.by_suspicion(anomaly, evidence);
        shown.sort_by_key(|fault| !history.needed.contains(&fault.kind));
        shown.truncate(limit(detail));
        shown.sort_by_key(|fault| fault.time);
        if shown.len() < history.total {
            let omitted = pluralize(history.total - shown.len(), "more fault");
            remarks.push(format!("`splitbrain log` shows {omitted}."));
        }
        blocks.push(Block::Table(fault_table(&shown)));
    }

    remarks.push(history.describe_reruns());
    let remarks = remarks.join(" ");
    if !remarks.trim().is_empty() {
        blocks.push(Block::Paragraph(remarks.trim().to_owned()));
    }
    if let Some(operations) = &history.file_operations {
        let title = format!("Operations of {} on the damaged files", operations.node);
        blocks.extend(Log::block(LogKind::Facts, title, operations.lines.clone()));
    }
    blocks
}

fn fault_table(faults: &[&PastFault]) -> Table {
    let columns = [
        ("from", Column::Name),
        ("until", Column::Name),
        ("fault", Column::Sentences),
    ];
    let mut table = Table::new("Faults before the failure", &columns);
    for fault in faults {
        let mut text = fault.text.clone();
        for effect in &fault.effects {
            text += &format!(". {effect}");
        }
        let end = fault.end.map(format_seconds).unwrap_or_default();
        table.rows.push(vec![
            format_seconds(fault.time).into(),
            end.into(),
            text.into(),
        ]);
    }
    table
}

/// Returns the program's own frames of each stack. In full, the frames of libraries follow.
pub(in crate::render) fn stacks(dump: &NodeStacks, detail: Detail) -> Block {
    let limit = limit(detail);
    let has_own_frames = |thread: &&ThreadStack| !thread.frames.is_empty();
    let mut threads = Vec::from_iter(&dump.threads);
    let shows_libraries = detail == Detail::Full || !threads.iter().any(has_own_frames);
    threads.retain(|thread| shows_libraries || has_own_frames(thread));

    let mut lines = Vec::new();
    for thread in threads.iter().take(limit) {
        lines.push(match thread.count {
            1 => format!("{}:", thread.state),
            count => format!("{} ({count} times):", thread.state),
        });
        let own = thread.frames.iter().map(|frame| format!("  {frame}"));
        let library = thread.library_frames.iter().filter(|_| shows_libraries);
        let frames = own.chain(library.map(|frame| format!("  (library) {frame}")));
        lines.extend(frames.take(limit));
    }
    if threads.len() > limit {
        let omitted = pluralize(threads.len() - limit, "more stack");
        lines.push(format!("verdict.json has {omitted}."));
    }
    lines.extend(dump.note.clone());

    Block::Log(Log {
        title: format!("Stacks of {} at {}", dump.node, format_seconds(dump.time)),
        lines,
        kind: LogKind::Facts,
    })
}

fn traffic(traffic: &TrafficSummary) -> Block {
    let node = &traffic.node;
    let period = match traffic.since {
        Some(time_ns) => format!(" since its last success at {}", format_seconds(time_ns)),
        None => ", which never completed an operation".to_owned(),
    };
    let comparison = match &traffic.peer {
        Some(peer) => format!(", and of the healthy {peer}"),
        None => " (no peer did better)".to_owned(),
    };

    let title = format!("Messages of {node}{period}{comparison}");
    let mut table = Table::new(title, &[("type", Column::Name)]);
    for party in [node].into_iter().chain(&traffic.peer) {
        for direction in ["received", "sent"] {
            let name = format!("{party} {direction}");
            table.columns.push((name, Column::Number));
        }
    }
    for (message_type, counts) in &traffic.counts {
        let mut row = vec![Text::from(message_type.as_str())];
        row.extend(
            counts
                .iter()
                .flatten()
                .map(|count| count.to_string().into()),
        );
        row.truncate(table.columns.len());
        table.rows.push(row);
    }
    Block::Table(table)
}
