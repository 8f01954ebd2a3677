//! The last lines of nodes on stderr.

use std::collections::BTreeSet;

use super::super::style::{Style, Tone};
use super::super::text::{indented, moment, paragraph, wrap};
use crate::document::{NodeReport, StderrExcerpt, VerdictDocument};
use crate::quote::is_message_log;

/// Maximum number of groups of nodes with the same stderr that are shown.
const MAX_GROUPS: usize = 2;

/// Maximum number of lines per group.
const MAX_LINES: usize = 10;

/// Maximum number of rows for a line of a log.
const LOG_ROWS: usize = 2;

/// The stderr that bears on the first anomaly: that of a crash, or the lines from the moment of the
/// anomaly. If the anomaly has no such moment, the last lines of a node that it names.
pub(super) fn relevant_stderr(run: &VerdictDocument, style: Style) -> String {
    let groups = groups_of(run);
    let first = VerdictDocument::at_fault(&run.checks).and_then(|check| check.anomalies.first());
    let has_moment = first.is_some_and(|first| first.ops.len() + first.messages.len() > 0);
    let has_log = |node: &NodeReport| !node.stderr_tail.iter().all(|line| is_message_log(line));
    let crashed = groups.iter().find(|group| group[0].exit.is_some());
    let named = groups.iter().find(|group| !has_moment && has_log(group[0]));
    match (crashed.or(named), &run.evidence.stderr) {
        (Some(group), _) => {
            let mut tail = group[0].stderr_tail.clone();
            tail.retain(|line| !is_message_log(line));
            group_report(group, &tail, run, style)
        }
        (None, Some(StderrExcerpt { node, time, lines })) => {
            let head = format!("Stderr of {node} at {}:\n", moment(*time));
            head + &log_lines(lines, true, style)
        }
        (None, None) => String::new(),
    }
}

/// The last stderr lines of nodes that ended by themselves, except normally, or are named in an
/// anomaly.
pub(super) fn stderr_of(run: &VerdictDocument, style: Style) -> String {
    let groups = groups_of(run);
    let shown = groups.iter().take(MAX_GROUPS);
    let shown = shown.map(|group| group_report(group, &group[0].stderr_tail, run, style));
    shown.collect::<Vec<_>>().join("\n")
}

/// Groups the nodes concerned by their stderr. The nodes of the first anomaly come first.
fn groups_of(run: &VerdictDocument) -> Vec<Vec<&NodeReport>> {
    let mut groups: Vec<Vec<&NodeReport>> = Vec::new();
    for node in concerned(run) {
        let same = |group: &&mut Vec<&NodeReport>| {
            group[0].stderr_tail == node.stderr_tail && group[0].exit == node.exit
        };
        match groups.iter_mut().find(same) {
            Some(group) => group.push(node),
            None => groups.push(vec![node]),
        }
    }
    let first = VerdictDocument::at_fault(&run.checks).and_then(|check| check.anomalies.first());
    let is_named = |node: &&NodeReport| first.is_some_and(|first| first.nodes.contains(&node.id));
    groups.sort_by_key(|group| !group.iter().any(is_named));
    groups
}

fn concerned(run: &VerdictDocument) -> impl Iterator<Item = &NodeReport> {
    let checks = run.failed_checks();
    let anomalies = checks.iter().flat_map(|check| &check.anomalies);
    let named: BTreeSet<&String> = anomalies.flat_map(|anomaly| &anomaly.nodes).collect();
    run.nodes.iter().filter(move |node| {
        let wrote = !node.stderr_tail.is_empty();
        match (node.exit, named.contains(&node.id)) {
            (None, is_named) => is_named && wrote,
            (Some(_), true) => true,
            // A program of a cluster may end normally.
            (Some(exit), false) => wrote || exit.code != Some(0),
        }
    })
}

fn group_report(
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
    let head = paragraph(&head, 0, style.columns());
    head + &log_lines(tail, first.exit.is_none(), style)
}

fn log_lines(lines: &[String], is_running: bool, style: Style) -> String {
    let mut text = String::new();
    for line in last_lines(lines, MAX_LINES) {
        let mut wrapped = wrap(&line, style.columns() - 2);
        // A node that still runs has a log and no error, and many libraries log every message.
        if is_running && wrapped.len() > LOG_ROWS {
            wrapped = wrap(&line, style.columns() - 6);
            wrapped.truncate(LOG_ROWS);
            wrapped[LOG_ROWS - 1].push_str(" ...");
        }
        for line in indented(&wrapped, 2).lines() {
            text += &style.paint(Tone::Faint, line);
            text.push('\n');
        }
    }
    text
}

/// The last stderr lines, without those of the language runtime and with file names instead of
/// paths.
pub(super) fn last_lines(stderr: &[String], max: usize) -> impl Iterator<Item = String> {
    const RUNTIME: [&str; 4] = ["(node:", "at node:", "at java.base/", "Node.js v"];
    let is_own = |line: &&String| !RUNTIME.iter().any(|words| line.contains(words));
    let own: Vec<&String> = stderr.iter().filter(is_own).collect();
    let is_text = |line: &&String| !line.trim().is_empty();
    let end = own.iter().rposition(is_text).map_or(0, |last| last + 1);
    let lines = own.into_iter().take(end);
    lines
        .skip(end.saturating_sub(max))
        .map(|line| without_directories(line))
}

/// `File "/home/ada/node.py", line 3` becomes `File "node.py", line 3`: the same path would fill
/// every line.
fn without_directories(line: &str) -> String {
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
    fn lines_of_the_runtime_and_directories_are_left_out() {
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
