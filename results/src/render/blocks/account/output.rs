//! The excerpts of stderr that may explain a failure.

use std::collections::BTreeSet;

use checker::formatting::format_seconds;
use checker::report::TestStatus;

use super::Detail;
use crate::document::{NodeReport, StderrExcerpt, UncaughtError, VerdictDocument};
use crate::quote::is_message_log;
use crate::render::blocks::{Block, Log, LogKind};

/// The number of groups in a full account. Nodes with the same stderr and exit status form one.
const MAX_GROUPS: usize = 2;
/// Maximum number of lines per group.
pub(super) const MAX_LINES: usize = 10;

/// Returns the most relevant stderr, or in full that of the nodes that exited or have an anomaly.
pub(super) fn stderr(run: &VerdictDocument, detail: Detail) -> Vec<Block> {
    let groups = group_nodes(run);
    if detail == Detail::Short {
        return Vec::from_iter(relevant_stderr(run, &groups));
    }

    let tails = groups.iter().take(MAX_GROUPS);
    let tails = tails.map(|group| group_block(group, &group[0].stderr_tail));
    excerpt(run).into_iter().chain(tails).collect()
}

/// Returns the stderr of a crashed node, or else the lines written at the time of the anomaly. If
/// that refers to no operation or message, and so has no time, uses a node that it names.
fn relevant_stderr(run: &VerdictDocument, groups: &[Vec<&NodeReport>]) -> Option<Block> {
    // The end of a runner's output may be about another test.
    let has_failed_test = VerdictDocument::primary_failure(&run.checks)
        .and_then(|check| check.test_run.as_ref())
        .is_some_and(|tests| tests.tests_with(TestStatus::Failed).next().is_some());
    if has_failed_test {
        return None;
    }

    let has_time = run
        .primary_anomaly()
        .is_some_and(|anomaly| !anomaly.ops.is_empty() || !anomaly.messages.is_empty());
    let has_log = |node: &NodeReport| node.stderr_tail.iter().any(|line| !is_message_log(line));

    let mut relevant_group = groups.iter().find(|group| group[0].exit.is_some());
    if relevant_group.is_none() && run.evidence.uncaught.is_some() {
        return None;
    }
    if relevant_group.is_none() && !has_time {
        relevant_group = groups.iter().find(|group| has_log(group[0]));
    }

    let Some(group) = relevant_group else {
        return excerpt(run);
    };
    let mut tail = group[0].stderr_tail.clone();
    tail.retain(|line| !is_message_log(line));
    Some(group_block(group, &tail))
}

fn excerpt(run: &VerdictDocument) -> Option<Block> {
    let StderrExcerpt { node, time, lines } = run.evidence.stderr.as_ref()?;
    let title = format!("Stderr of {node} at {}", format_seconds(*time));
    Log::block(
        LogKind::Routine,
        title,
        last_lines(lines, MAX_LINES).collect(),
    )
}

/// Returns the end of a stack trace at which the error is, because the innermost frames are there
/// too.
pub(in crate::render) fn stack_trace(error: &UncaughtError) -> Option<Block> {
    let is_error_last = error
        .trace
        .iter()
        .any(|line| line.starts_with("Traceback "));
    let mut lines = error.trace.clone();
    if !is_error_last {
        lines.truncate(MAX_LINES);
    }
    Log::block(LogKind::Error, "", last_lines(&lines, MAX_LINES).collect())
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

fn group_block(group: &[&NodeReport], tail: &[String]) -> Block {
    let first = group[0];
    let ids = Vec::from_iter(group.iter().map(|node| node.id.as_str())).join(", ");
    let (title, kind) = match first.exit {
        Some(exit) if first.stderr_tail.is_empty() => {
            return Block::Paragraph(format!("{ids} {exit} and wrote nothing to stderr."));
        }
        Some(exit) => (
            format!("{ids} {exit}. Last lines of stderr"),
            LogKind::Error,
        ),
        None => (format!("Last lines of stderr from {ids}"), LogKind::Routine),
    };
    let lines = last_lines(tail, MAX_LINES).collect();
    Block::Log(Log { title, lines, kind })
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
