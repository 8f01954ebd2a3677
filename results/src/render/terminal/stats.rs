//! Renders the statistics of a run.

use checker::formatting::pluralize;
use checker::report::CheckResult;
use workloads::event::TrafficCounts;

use super::style::Style;
use super::text::{format_duration_ms, format_paragraph};
use crate::document::{LatencyMs, Stats};

/// Renders the statistics of a run, prefixed with the name of its workload or scenario.
pub(super) fn render_stats(name: &str, stats: &Stats, style: Style) -> String {
    let duration_s = stats.virtual_s.unwrap_or(stats.wall_s);
    let lines = match &stats.links {
        // A cluster run in which the harness's clients sent no operations.
        Some(links) if stats.ops.invoked == 0 => link_lines(links, Some(duration_s)),
        Some(links) => [operation_lines(stats, duration_s), link_lines(links, None)].concat(),
        None => operation_lines(stats, duration_s),
    };
    let noun = if stats.links.is_some() {
        "Scenario"
    } else {
        "Workload"
    };
    let text = format!("{noun} {name}: {}", lines.join("\n"));
    format_paragraph(&text, 0, style.columns())
}

/// Renders the time until a value had reached every node, if a check has measured it.
pub(super) fn render_stable_latency(checks: &[CheckResult], style: Style) -> String {
    let Some(quantiles) = checks
        .iter()
        .find_map(|check| check.stats.get("stable_latency_ms"))
    else {
        return String::new();
    };
    let [p50, p95, max] = ["p50", "p95", "max"]
        .map(|name| format_duration_ms(quantiles[name].as_f64().unwrap_or_default()));
    let text = format!("Stable latency: p50 {p50}, p95 {p95}, max {max}");
    format_paragraph(&text, 0, style.columns())
}

/// Renders a one-line summary with the operation counts and the number of dropped messages.
pub(super) fn stats_line(name: &str, stats: &Stats, style: Style) -> String {
    let mut line = operation_counts(stats, stats.virtual_s.unwrap_or(stats.wall_s));
    if stats.messages.dropped > 0 {
        line += &format!(", {} dropped", pluralize(stats.messages.dropped, "message"));
    }
    format_paragraph(&format!("Workload {name}: {line}"), 0, style.columns())
}

fn operation_counts(stats: &Stats, duration_s: f64) -> String {
    let ops = &stats.ops;
    let mut outcomes = vec![format!("{} ok", ops.ok)];
    if ops.fail > 0 {
        outcomes.push(format!("{} failed", ops.fail));
    }
    if ops.info > 0 {
        outcomes.push(format!("{} indeterminate", ops.info));
    }

    format!(
        "{} ({}) in {duration_s:.1} s",
        pluralize(ops.invoked, "op"),
        outcomes.join(", "),
    )
}

fn operation_lines(stats: &Stats, duration_s: f64) -> Vec<String> {
    let mut lines = vec![operation_counts(stats, duration_s)];
    if let Some(rounds) = stats.rounds {
        lines.push(pluralize(rounds, "round"));
    }
    if stats.during_faults > 0 {
        let overlapping = pluralize(stats.during_faults, "op");
        lines.push(format!("{overlapping} overlapped a fault"));
    }

    let messages = &stats.messages;
    let mut traffic = format!("{:.1} inter-node messages per op", messages.per_op);
    if messages.dropped > 0 {
        traffic += &format!(", {} dropped", pluralize(messages.dropped, "message"));
    }
    lines.push(traffic);

    if stats.ops.ok > 0 {
        lines.push(latency_line(&stats.latency_ms));
    }
    lines
}

/// Summarizes the traffic on the links of a cluster, which may or may not be HTTP.
fn link_lines(links: &TrafficCounts, duration_s: Option<f64>) -> Vec<String> {
    let duration = match duration_s {
        Some(seconds) => format!(" in {seconds:.1} s"),
        None => String::new(),
    };
    let mut lines = Vec::new();
    if links.connections > 0 || links.datagrams == 0 {
        lines = connection_lines(links, &duration);
    }
    if links.datagrams > 0 {
        let datagrams = pluralize(links.datagrams, "datagram");
        let suffix = if lines.is_empty() { &duration } else { "" };
        lines.push(format!(
            "{datagrams} ({} dropped){suffix}",
            links.dropped_datagrams
        ));
    }
    lines.extend(links.describe_unreceived());
    lines
}

fn connection_lines(links: &TrafficCounts, duration: &str) -> Vec<String> {
    if links.connections == 0 {
        return vec![format!("no connections between programs{duration}")];
    }

    let broken = match links.broken {
        0 => String::new(),
        count => format!(" ({count} broken)"),
    };
    let connections = pluralize(links.connections, "connection");
    let bytes = pluralize(links.bytes, "byte");
    let traffic = format!("{connections}{broken}, {bytes}{duration}");
    if links.requests == 0 && links.responses == 0 {
        return vec![format!("{traffic}, no HTTP traffic")];
    }

    let lost = match links.lost {
        0 => String::new(),
        count => format!(", {count} lost"),
    };
    let requests = pluralize(links.requests, "HTTP request");
    let responses = pluralize(links.responses, "response");
    vec![traffic, format!("{requests}, {responses}{lost}")]
}

/// Formats the operation latency. In virtual time, it is zero unless the network adds latency.
fn latency_line(latency_ms: &LatencyMs) -> String {
    const MIN_VISIBLE_MS: f64 = 0.05;
    if latency_ms.max < MIN_VISIBLE_MS {
        return "Latency: under 0.1 ms".to_owned();
    }
    format!(
        "Latency: p50 {}, p95 {}, max {}",
        format_duration_ms(latency_ms.p50),
        format_duration_ms(latency_ms.p95),
        format_duration_ms(latency_ms.max),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_stats_summarize_link_traffic() {
        let text = |links| link_lines(&links, Some(1.5)).join("; ");
        let quiet = TrafficCounts::default();
        insta::assert_snapshot!(text(quiet), @"no connections between programs in 1.5 s");

        let non_http = TrafficCounts {
            connections: 1,
            bytes: 6,
            ..TrafficCounts::default()
        };
        insta::assert_snapshot!(text(non_http), @"1 connection, 6 bytes in 1.5 s, no HTTP traffic");

        let http = TrafficCounts {
            connections: 12,
            datagrams: 0,
            dropped_datagrams: 0,
            unreceived_datagrams: Default::default(),
            broken: 2,
            requests: 11,
            responses: 10,
            lost: 1,
            bytes: 5310,
        };
        insta::assert_snapshot!(
            text(http),
            @"12 connections (2 broken), 5310 bytes in 1.5 s; 11 HTTP requests, 10 responses, 1 \
              lost"
        );
    }

    #[test]
    fn cluster_stats_omit_op_counts_without_ops() {
        let mut stats = Stats {
            links: Some(TrafficCounts::default()),
            wall_s: 1.25,
            ..Stats::default()
        };
        let text = |stats: &Stats| render_stats("kv", stats, Style::default());
        insta::assert_debug_snapshot!(
            text(&stats),
            @r#""Scenario kv: no connections between programs in 1.2 s\n""#
        );

        stats.ops.invoked = 2;
        insta::assert_debug_snapshot!(
            text(&stats),
            @"\"Scenario kv: 2 ops (0 ok) in 1.2 s\\n0.0 inter-node messages per op\\nno \
              connections between programs\\n\""
        );
    }
}
