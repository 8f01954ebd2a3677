//! Renders excerpts of the nodes' stderr.

use std::collections::BTreeSet;

use checker::formatting::format_seconds;
use checker::report::TestStatus;

use super::style::{Style, Tone};
use super::text::{format_paragraph, indent_lines, wrap};
use crate::document::{NodeReport, StderrExcerpt, UncaughtError, VerdictDocument};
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
    // The end of a runner's output may be about another test.
    let has_failed_test = VerdictDocument::primary_failure(&run.checks)
        .and_then(|check| check.test_run.as_ref())
        .is_some_and(|tests| tests.tests_with(TestStatus::Failed).next().is_some());
    if has_failed_test {
        return String::new();
    }

    let has_time = run
        .primary_anomaly()
        .is_some_and(|anomaly| !anomaly.ops.is_empty() || !anomaly.messages.is_empty());
    let has_log = |node: &NodeReport| node.stderr_tail.iter().any(|line| !is_message_log(line));

    let groups = group_nodes(run);
    let mut relevant_group = groups.iter().find(|group| group[0].exit.is_some());
    if relevant_group.is_none() && run.evidence.uncaught.is_some() {
        return String::new();
    }
    if relevant_group.is_none() && !has_time {
        relevant_group = groups.iter().find(|group| has_log(group[0]));
    }

    if let Some(group) = relevant_group {
        let mut tail = group[0].stderr_tail.clone();
        tail.retain(|line| !is_message_log(line));
        render_group(group, &tail, run, style)
    } else if let Some(StderrExcerpt { node, time, lines }) = &run.evidence.stderr {
        let head = format!("Stderr of {node} at {}:\n", format_seconds(*time));
        head + &render_log_lines(lines, true, style)
    } else {
        String::new()
    }
}

/// Renders the stack trace of an uncaught error, if there is one.
pub(super) fn render_uncaught(error: Option<&UncaughtError>, style: Style) -> String {
    error.map_or_else(String::new, |error| {
        render_log_lines(&trace_excerpt(error), false, style)
    })
}

/// Renders an uncaught error that has caused no failure.
pub(super) fn render_uncaught_warning(error: &UncaughtError, style: Style) -> String {
    format_paragraph(&format!("Warning: {error}"), 0, style.columns())
        + &render_uncaught(Some(error), style)
}

/// Returns the end of a trace at which the error is, because the innermost frames are there too.
pub(in crate::render) fn trace_excerpt(error: &UncaughtError) -> Vec<String> {
    let is_error_last = error
        .trace
        .iter()
        .any(|line| line.starts_with("Traceback "));
    let mut lines = error.trace.clone();
    if !is_error_last {
        lines.truncate(MAX_LINES);
    }
    last_lines(&lines, MAX_LINES).collect()
}

/// Renders the last stderr lines of the nodes that exited unexpectedly or are named in an anomaly.
pub(super) fn render_stderr_tails(run: &VerdictDocument, style: Style) -> String {
    let sections: Vec<String> = group_nodes(run)
        .iter()
        .take(MAX_GROUPS)
        .map(|group| render_group(group, &group[0].stderr_tail, run, style))
        .collect();
    sections.join("\n")
}

/// Groups the affected nodes by stderr and exit status. Groups with a node from the first anomaly
/// come first.
fn group_nodes(run: &VerdictDocument) -> Vec<Vec<&NodeReport>> {
    let mut groups: Vec<Vec<&NodeReport>> = Vec::new();
    for node in affected_nodes(run) {
        let matching_group = groups
            .iter_mut()
            .find(|group| group[0].stderr_tail == node.stderr_tail && group[0].exit == node.exit);
        match matching_group {
            Some(group) => group.push(node),
            None => groups.push(vec![node]),
        }
    }

    let Some(anomaly) = run.primary_anomaly() else {
        return groups;
    };
    let (named, others): (Vec<_>, Vec<_>) = groups
        .into_iter()
        .partition(|group| group.iter().any(|node| anomaly.nodes.contains(&node.id)));
    [named, others].concat()
}

fn affected_nodes(run: &VerdictDocument) -> impl Iterator<Item = &NodeReport> {
    let mut named_ids = BTreeSet::new();
    for check in run.failed_checks() {
        for anomaly in &check.anomalies {
            named_ids.extend(anomaly.nodes.iter().map(String::as_str));
        }
    }

    run.nodes.iter().filter(move |node| {
        let is_named = named_ids.contains(node.id.as_str());
        let has_stderr = !node.stderr_tail.is_empty();
        match node.exit {
            None => is_named && has_stderr,
            // In a cluster, a program may exit successfully without that being a failure.
            Some(exit) => is_named || has_stderr || exit.code != Some(0),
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

    let title = match first.exit {
        Some(exit) if first.stderr_tail.is_empty() => {
            format!("{ids} {exit} and wrote nothing to stderr.")
        }
        Some(exit) => format!("{ids} {exit}. Last lines of stderr ({path}):"),
        None => format!("Last lines of stderr from {ids} ({path}):"),
    };
    let head = format_paragraph(&title, 0, style.columns());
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
        for row in indent_lines(&wrapped, 2).lines() {
            text += &style.paint(Tone::Faint, row);
            text.push('\n');
        }
    }
    text
}

/// Returns the last `max` lines of stderr. Omits stack frames of the language runtime and shortens
/// absolute paths to file names.
pub(in crate::render) fn last_lines(stderr: &[String], max: usize) -> impl Iterator<Item = String> {
    const RUNTIME_MARKERS: [&str; 4] = ["(node:", "at node:", "at java.base/", "Node.js v"];

    let mut lines: Vec<&String> = stderr
        .iter()
        .filter(|line| !RUNTIME_MARKERS.iter().any(|marker| line.contains(marker)))
        .collect();
    while lines.last().is_some_and(|line| line.trim().is_empty()) {
        lines.pop();
    }

    let skipped = lines.len().saturating_sub(max);
    lines
        .into_iter()
        .skip(skipped)
        .map(|line| strip_directories(line))
}

/// Shortens absolute paths to file names, so `File "/home/ada/node.py", line 3` becomes
/// `File "node.py", line 3`. The same directory would otherwise clutter every line.
fn strip_directories(line: &str) -> String {
    let ends_word = |character: char| character.is_whitespace() || "\"'(),".contains(character);

    let mut shortened = String::new();
    for word in line.split_inclusive(ends_word) {
        let is_path = word.starts_with('/') && word.matches('/').count() > 1;
        shortened += match word.rsplit_once('/') {
            Some((_, name)) if is_path && name.contains('.') => name,
            _ => word,
        };
    }
    shortened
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
