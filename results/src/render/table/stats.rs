//! Statistics of a run, in a few lines.

use super::super::style::Style;
use super::super::text::{counted, milliseconds, paragraph};
use crate::document::{LatencyMs, LinkCounts, Stats};

/// The statistics of a run, headed by the name of its workload or scenario.
pub(super) fn stats_of(name: &str, stats: &Stats, style: Style) -> String {
    let lasted_s = stats.virtual_s.unwrap_or(stats.wall_s);
    let lines = match &stats.links {
        // A cluster without clients of the harness.
        Some(links) if stats.ops.invoked == 0 => link_lines(links, Some(lasted_s)),
        links => {
            let mut lines = operation_lines(stats, lasted_s);
            lines.extend(links.iter().flat_map(|links| link_lines(links, None)));
            lines
        }
    };
    let noun = if stats.links.is_some() {
        "Scenario"
    } else {
        "Workload"
    };
    let text = format!("{noun} {name}: {}", lines.join("\n"));
    paragraph(&text, 0, style.columns())
}

/// The operation counts and the dropped messages of a run, in one line.
pub(super) fn stats_line(name: &str, stats: &Stats, style: Style) -> String {
    let mut line = operation_counts(stats, stats.virtual_s.unwrap_or(stats.wall_s));
    if stats.messages.dropped > 0 {
        line += &format!(", {} dropped", counted(stats.messages.dropped, "message"));
    }
    paragraph(&format!("Workload {name}: {line}"), 0, style.columns())
}

fn operation_counts(stats: &Stats, lasted_s: f64) -> String {
    let ops = &stats.ops;
    let mut ends = vec![format!("{} ok", ops.ok)];
    let other = [(ops.fail, "failed"), (ops.info, "indeterminate")];
    ends.extend(
        other
            .iter()
            .filter(|(n, _)| *n > 0)
            .map(|(n, word)| format!("{n} {word}")),
    );
    format!(
        "{} ({}) in {lasted_s:.1} s",
        counted(ops.invoked, "op"),
        ends.join(", "),
    )
}

fn operation_lines(stats: &Stats, lasted_s: f64) -> Vec<String> {
    let mut lines = vec![operation_counts(stats, lasted_s)];
    if stats.during_faults > 0 {
        let met = counted(stats.during_faults, "op");
        lines.push(format!("{met} overlapped a fault"));
    }
    let messages = &stats.messages;
    lines.push(format!(
        "{:.1} inter-node messages per op{}",
        messages.per_op,
        match messages.dropped {
            0 => String::new(),
            n => format!(", {} dropped", counted(n, "message")),
        }
    ));
    lines.extend((stats.ops.ok > 0).then(|| latency_line(&stats.latency_ms)));
    lines
}

/// The traffic on the links of a cluster, which need not be HTTP.
fn link_lines(links: &LinkCounts, lasted_s: Option<f64>) -> Vec<String> {
    let lasted = lasted_s.map_or(String::new(), |lasted_s| format!(" in {lasted_s:.1} s"));
    if links.connections == 0 {
        return vec![format!("no connections between programs{lasted}")];
    }
    let broken = match links.broken {
        0 => String::new(),
        n => format!(" ({n} broken)"),
    };
    let connections = counted(links.connections, "connection");
    let bytes = counted(links.bytes, "byte");
    let carried = format!("{connections}{broken}, {bytes}{lasted}");
    if links.requests == 0 && links.answers == 0 {
        return vec![format!("{carried}, no HTTP traffic")];
    }
    let lost = match links.lost {
        0 => String::new(),
        n => format!(", {n} lost"),
    };
    let requests = counted(links.requests, "HTTP request");
    let answers = counted(links.answers, "response");
    vec![carried, format!("{requests}, {answers}{lost}")]
}

/// The latency of operations. In virtual time it is 0 if the network has none.
fn latency_line(latency_ms: &LatencyMs) -> String {
    const SHOWN_MS: f64 = 0.05;
    if latency_ms.max < SHOWN_MS {
        return "Latency: under 0.1 ms".to_owned();
    }
    format!(
        "Latency: p50 {}, p95 {}, max {}",
        milliseconds(latency_ms.p50),
        milliseconds(latency_ms.p95),
        milliseconds(latency_ms.max),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_tells_what_passed_over_its_links() {
        let text = |links| link_lines(&links, Some(1.5)).join("; ");
        let quiet = LinkCounts::default();
        assert_eq!(text(quiet), "no connections between programs in 1.5 s");
        let lines = LinkCounts {
            connections: 1,
            bytes: 6,
            ..quiet
        };
        assert_eq!(
            text(lines),
            "1 connection, 6 bytes in 1.5 s, no HTTP traffic"
        );
        let http = LinkCounts {
            connections: 12,
            broken: 2,
            requests: 11,
            answers: 10,
            lost: 1,
            bytes: 5310,
        };
        assert_eq!(
            text(http),
            "12 connections (2 broken), 5310 bytes in 1.5 s; 11 HTTP requests, 10 responses, 1 lost"
        );
    }

    #[test]
    fn operations_are_only_counted_where_there_are_any() {
        let mut stats = Stats {
            links: Some(LinkCounts::default()),
            wall_s: 1.25,
            ..Stats::default()
        };
        let text = |stats: &Stats| stats_of("kv", stats, Style::default());
        assert_eq!(
            text(&stats),
            "Scenario kv: no connections between programs in 1.2 s\n"
        );
        stats.ops.invoked = 2;
        assert_eq!(
            text(&stats),
            "Scenario kv: 2 ops (0 ok) in 1.2 s\n0.0 inter-node messages per op\n\
             no connections between programs\n"
        );
    }
}
