//! Compares what the programs of two runs have printed.

use std::cmp::Reverse;

use results::RunDir;
use results::quote::escape_control;
use results::run_dir::NODES_DIR;
use results::untrusted::UntrustedDir;
use workloads::scenario::{Layout, Role};

use super::summary::{common_prefix_len, excerpt};
use crate::supervisor::NodeLimits;

/// The reason why two runs are not identical, although their journals do not diverge.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Discrepancy {
    /// The programs printed something else.
    #[error(
        "the programs' output differs: line {line} of {log} was {first} in the first run and \
         {second} in the second"
    )]
    DifferentLog {
        /// The path of the log in a run directory.
        log: String,
        /// The 1-based number of the first line that differs.
        line: u64,
        /// The quoted line of the first run, or `missing`.
        first: String,
        /// The quoted line of the second run, or `missing`.
        second: String,
    },
    /// The log with this path has reached its size limit.
    #[error("{0} is truncated, so the rest of the output could not be compared")]
    TruncatedLog(String),
    /// The log with this path was deleted or cannot be read.
    #[error("{0} is missing or unreadable, so the output could not be compared")]
    UnreadableLog(String),
    /// The first run was killed.
    #[error("the recording ends early, so the rest of the run could not be compared")]
    TruncatedJournal,
}

/// Returns the paths of the logs in a run directory, except those of builds, which are cached.
pub(crate) fn log_paths(layout: &Layout) -> Vec<String> {
    let mut paths = Vec::new();
    for (id, process) in layout.ids.iter().zip(&layout.processes) {
        // The stdout of the other processes carries messages.
        if !matches!(process.role, Role::Node | Role::Adapter(_)) {
            paths.push(format!("{NODES_DIR}/{id}.stdout.log"));
        }
        paths.push(RunDir::relative_stderr_path(id));
    }
    paths
}

/// Succeeds if all `logs` are complete and equal. A difference outranks an incomplete log.
pub(super) fn compare_logs(
    first: &RunDir,
    second: &RunDir,
    logs: &[String],
) -> Result<(), Discrepancy> {
    let moved_dirs = find_moved_dirs(first, second);
    let limit_bytes = NodeLimits::default().max_stderr_bytes;

    let mut result = Ok(());
    for log in logs {
        // The notice in a truncated log makes it longer than the limit.
        let read = |run: &RunDir| UntrustedDir::open(run.path())?.read(log, 2 * limit_bytes);
        let [Ok(first_text), Ok(second_text)] = [first, second].map(read) else {
            result = Err(Discrepancy::UnreadableLog(log.clone()));
            continue;
        };

        if first_text.len().max(second_text.len()) as u64 > limit_bytes {
            result = Err(Discrepancy::TruncatedLog(log.clone()));
        }
        compare_lines(log, &first_text, &second_text, &moved_dirs)?;
    }
    result
}

/// The real paths of a directory that the programs of both runs knew under the same name. Logs have
/// real paths, so that the user can follow a stack trace.
struct MovedDir {
    first: String,
    second: String,
}

/// Returns the directories whose real paths differ between the runs, the deepest first.
fn find_moved_dirs(first: &RunDir, second: &RunDir) -> Vec<MovedDir> {
    let [Ok(mut old), Ok(new)] = [first, second].map(RunDir::read_environment) else {
        return Vec::new();
    };

    let mut dirs = Vec::new();
    for (alias, second) in new.aliases {
        if let Some(first) = old.aliases.remove(&alias)
            && first != second
        {
            dirs.push(MovedDir { first, second });
        }
    }
    dirs.sort_by_key(|dir| Reverse(dir.first.len() + dir.second.len()));
    dirs
}

fn compare_lines(
    log: &str,
    first_text: &[u8],
    second_text: &[u8],
    moved_dirs: &[MovedDir],
) -> Result<(), Discrepancy> {
    if first_text == second_text {
        return Ok(());
    }

    let mut first_lines = first_text.split_inclusive(|byte| *byte == b'\n');
    let mut second_lines = second_text.split_inclusive(|byte| *byte == b'\n');
    let mut line = 0;
    loop {
        line += 1;
        let first = first_lines.next().unwrap_or_default();
        let second = second_lines.next().unwrap_or_default();
        if first.is_empty() && second.is_empty() {
            return Ok(());
        }

        if first != second && !is_same_after_move(first, second, moved_dirs) {
            return Err(Discrepancy::DifferentLog {
                log: log.to_owned(),
                line,
                first: quote_line(first, second),
                second: quote_line(second, first),
            });
        }
    }
}

/// Returns whether two lines differ only in the paths of `moved_dirs`.
fn is_same_after_move(mut first: &[u8], mut second: &[u8], moved_dirs: &[MovedDir]) -> bool {
    while !first.is_empty() {
        let moved_dir = moved_dirs.iter().find(|dir| {
            second.starts_with(dir.second.as_bytes()) && first.starts_with(dir.first.as_bytes())
        });

        if let Some(dir) = moved_dir {
            first = &first[dir.first.len()..];
            second = &second[dir.second.len()..];
        } else if first.first() == second.first() {
            first = &first[1..];
            second = &second[1..];
        } else {
            return false;
        }
    }
    second.is_empty()
}

/// Quotes the part of `line` in which it starts to differ from `other`.
fn quote_line(line: &[u8], other: &[u8]) -> String {
    if line.is_empty() {
        return "missing".to_owned();
    }

    let text = String::from_utf8_lossy(line.strip_suffix(b"\n").unwrap_or(line));
    let column = common_prefix_len(&text, &String::from_utf8_lossy(other));
    let (part, _) = excerpt(&text, column);
    format!("`{}`", escape_control(&part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_moved_directories_may_differ() {
        let moved_dirs = [MovedDir {
            first: "/ci".to_owned(),
            second: "/home/ada".to_owned(),
        }];

        for (second, expected_line) in [
            ("a\nin /ci/x.py\n", None),
            ("a\nin /home/ada/x.py\n", None),
            ("a\nin /home/ada/y.py\n", Some(2)),
            ("a\nin /home/bob/x.py\n", Some(2)),
            ("a\nin /ci/x.py", Some(2)),
            ("a\nin /ci/x.py\n\n", Some(3)),
            ("", Some(1)),
        ] {
            let result = compare_lines("", b"a\nin /ci/x.py\n", second.as_bytes(), &moved_dirs);
            let line = match result {
                Err(Discrepancy::DifferentLog { line, .. }) => Some(line),
                _ => None,
            };
            assert_eq!(line, expected_line, "{second:?}");
        }
    }
}
