//! Renders excerpts of the nodes' stderr.

use std::collections::BTreeSet;

use checker::formatting::format_seconds;

use super::style::{Style, Tone};
use super::text::{format_paragraph, indent_lines, wrap};
use crate::document::{NodeReport, StderrExcerpt, VerdictDocument};
use crate::quote::is_message_log;

/// The maximum number of node groups shown. Nodes with identical stderr and exit status form one
/// group.
const MAX_GROUPS: usize = 2;

/// Maximum number of lines per group.
const MAX_LINES: usize = 10;

/// The maximum number of terminal rows that one log line of a running node may wrap to.
const MAX_ROWS_PER_LINE: usize = 2;

/// Renders the stderr that is most relevant to the first anomaly: that of a crashed node, or else
/// the lines written at the time of the anomaly. If the anomaly refers to no operation or message,
/// and so has no time, uses the last lines of a node that it names.
pub(super) fn render_relevant_stderr(run: &VerdictDocument, style: Style) -> String {
    let groups = group_nodes(run);
    let first =
        VerdictDocument::primary_failure(&run.checks).and_then(|check| check.anomalies.first());
    let has_time = first.is_some_and(|first| first.ops.len() + first.messages.len() > 0);
    let has_log = |node: &NodeReport| !node.stderr_tail.iter().all(|line| is_message_log(line));
    let crashed = groups.iter().find(|group| group[0].exit.is_some());
    let named = groups.iter().find(|group| !has_time && has_log(group[0]));
    match (crashed.or(named), &run.evidence.stderr) {
        (Some(group), _) => {
            let mut tail = group[0].stderr_tail.clone();
            tail.retain(|line| !is_message_log(line));
            render_group(group, &tail, run, style)
        }
        (None, Some(StderrExcerpt { node, time, lines })) => {
            let head = format!("Stderr of {node} at {}:\n", format_seconds(*time));
            head + &render_log_lines(lines, true, style)
        }
        (None, None) => String::new(),
    }
}

/// Renders the last stderr lines of the nodes that exited unexpectedly or are named in an anomaly.
pub(super) fn render_stderr_tails(run: &VerdictDocument, style: Style) -> String {
    let groups = group_nodes(run);
    let shown = groups.iter().take(MAX_GROUPS);
    let shown = shown.map(|group| render_group(group, &group[0].stderr_tail, run, style));
    shown.collect::<Vec<_>>().join("\n")
}

/// Groups the affected nodes by stderr and exit status. Groups with a node from the first anomaly
/// come first.
fn group_nodes(run: &VerdictDocument) -> Vec<Vec<&NodeReport>> {
    let mut groups: Vec<Vec<&NodeReport>> = Vec::new();
    for node in affected_nodes(run) {
        let same = |group: &&mut Vec<&NodeReport>| {
            group[0].stderr_tail == node.stderr_tail && group[0].exit == node.exit
        };
        match groups.iter_mut().find(same) {
            Some(group) => group.push(node),
            None => groups.push(vec![node]),
        }
    }
    let first =
        VerdictDocument::primary_failure(&run.checks).and_then(|check| check.anomalies.first());
    let is_named = |node: &&NodeReport| first.is_some_and(|first| first.nodes.contains(&node.id));
    groups.sort_by_key(|group| !group.iter().any(is_named));
    groups
}

fn affected_nodes(run: &VerdictDocument) -> impl Iterator<Item = &NodeReport> {
    let checks = run.failed_checks();
    let anomalies = checks.iter().flat_map(|check| &check.anomalies);
    let named: BTreeSet<&String> = anomalies.flat_map(|anomaly| &anomaly.nodes).collect();
    run.nodes.iter().filter(move |node| {
        let wrote = !node.stderr_tail.is_empty();
        match (node.exit, named.contains(&node.id)) {
            (None, is_named) => is_named && wrote,
            (Some(_), true) => true,
            // In a cluster, a program may exit successfully without that being a failure.
            (Some(exit), false) => wrote || exit.code != Some(0),
        }
    })
}

fn render_group(
    group: &[&NodeReport],
    tail: &[String],
    run: &VerdictDocument,
    style: Style,
) -> String {
    let first = group[0];
    let ids: Vec<&str> = group.iter().map(|node| node.id.as_str()).collect();
    let ids = ids.join(", ");
    let path = format!("{}/{}", run.run_dir, first.stderr);
    let head = match (first.exit, first.stderr_tail.is_empty()) {
        (Some(exit), true) => format!("{ids} {exit} and wrote nothing to stderr."),
        (Some(exit), false) => format!("{ids} {exit}. Last lines of stderr ({path}):"),
        (None, _) => format!("Last lines of stderr from {ids} ({path}):"),
    };
    let head = format_paragraph(&head, 0, style.columns());
    head + &render_log_lines(tail, first.exit.is_none(), style)
}

fn render_log_lines(lines: &[String], is_running: bool, style: Style) -> String {
    let mut text = String::new();
    for line in last_lines(lines, MAX_LINES) {
        let mut wrapped = wrap(&line, style.columns() - 2);
        // A running node's stderr is a log rather than a stack trace, and many libraries log every
        // message, so truncate long lines.
        if is_running && wrapped.len() > MAX_ROWS_PER_LINE {
            wrapped = wrap(&line, style.columns() - 6);
            wrapped.truncate(MAX_ROWS_PER_LINE);
            wrapped[MAX_ROWS_PER_LINE - 1].push_str(" ...");
        }
        for line in indent_lines(&wrapped, 2).lines() {
            text += &style.paint(Tone::Faint, line);
            text.push('\n');
        }
    }
    text
}

/// Returns the last `max` lines of stderr. Omits stack frames of the language runtime and shortens
/// absolute paths to file names.
pub(super) fn last_lines(stderr: &[String], max: usize) -> impl Iterator<Item = String> {
    const RUNTIME_MARKERS: [&str; 4] = ["(node:", "at node:", "at java.base/", "Node.js v"];
    let is_user_line = |line: &&String| !RUNTIME_MARKERS.iter().any(|words| line.contains(words));
    let user_lines: Vec<&String> = stderr.iter().filter(is_user_line).collect();
    let is_text = |line: &&String| !line.trim().is_empty();
    let end = user_lines
        .iter()
        .rposition(is_text)
        .map_or(0, |last| last + 1);
    let lines = user_lines.into_iter().take(end);
    lines
        .skip(end.saturating_sub(max))
        .map(|line| strip_directories(line))
}

/// Shortens absolute paths to file names, so `File "/home/ada/node.py", line 3` becomes
/// `File "node.py", line 3`. The same directory would otherwise clutter every line.
fn strip_directories(line: &str) -> String {
    let is_end = |c: char| c.is_whitespace() || "\"'(),".contains(c);
    let words = line.split_inclusive(is_end).map(|word| {
        let is_path = word.starts_with('/') && word.matches('/').count() > 1;
        match word.rsplit_once('/') {
            Some((_, name)) if is_path && name.contains('.') => name,
            _ => word,
        }
    });
    words.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omits_runtime_frames_and_directories() {
        let stderr = [
            "TypeError: no '/a/b' in /kv/x",
            "    at handle (/home/ada/node.js:1:40)",
            "    at Socket.emit (node:events:524:28)",
            "",
            "Node.js v20.20.2",
        ];
        let stderr = stderr.map(str::to_owned);
        let shown: Vec<String> = last_lines(&stderr, 5).collect();
        let expected = [
            "TypeError: no '/a/b' in /kv/x",
            "    at handle (node.js:1:40)",
        ];
        assert_eq!(shown, expected);
        assert_eq!(last_lines(&stderr, 1).count(), 1);
        assert_eq!(last_lines(&[], 5).count(), 0);
    }
}
