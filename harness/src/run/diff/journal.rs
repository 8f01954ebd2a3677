//! Compares two runs line by line, and finds the first difference and its context.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use results::RunDir;
use results::run_dir::{JournalLine, JournalReader, RunDirError};
use workloads::Event;

use super::logs::{Discrepancy, compare_logs};
use crate::run::describe::DescribedLine;

/// Number of context lines that are kept for each node or client.
const CONTEXT_LINES: usize = 10;

/// Result of comparing two runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Comparison {
    /// The journals and the logs are complete and identical.
    Identical {
        /// Number of journal lines.
        lines: u64,
        /// Hash of all lines, `blake3:...`.
        hash: String,
    },
    /// The journals match, but the logs differ or something could not be compared.
    Unconfirmed {
        /// Number of journal lines.
        lines: u64,
        /// The reason why the runs are not identical.
        discrepancy: Discrepancy,
    },
    /// The journals differ.
    Diverged(Box<Divergence>),
}

impl Comparison {
    /// Returns whether a difference was observed, as opposed to a gap in a recording.
    pub(crate) fn has_difference(&self) -> bool {
        match self {
            Self::Identical { .. } => false,
            Self::Unconfirmed { discrepancy, .. } => {
                matches!(discrepancy, Discrepancy::DifferentLog { .. })
            }
            Self::Diverged(_) => true,
        }
    }
}

/// The first difference between two journals.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Divergence {
    /// The 1-based line number.
    pub line: u64,
    /// Time of the earlier of the two lines, in nanoseconds.
    pub time_ns: u64,
    /// Description of the line in the first journal; `None` if that journal ended.
    pub first: Option<DescribedLine>,
    /// Description of the line in the second journal; `None` if that journal ended.
    pub second: Option<DescribedLine>,
    /// Nodes and clients named in the two lines.
    pub endpoints: Vec<String>,
    /// The most recent preceding lines that involve any of `endpoints`. These lines are identical
    /// in both journals.
    pub context: Vec<String>,
}

/// Compares the journals of two runs, and then the `logs` with these relative paths.
///
/// # Errors
///
/// Fails if a journal cannot be read.
pub fn compare_runs(
    first: &RunDir,
    second: &RunDir,
    logs: &[String],
) -> Result<Comparison, RunDirError> {
    let comparison = compare_journals(&mut first.read_journal()?, &mut second.read_journal()?)?;
    if let Comparison::Identical { lines, .. } = comparison
        && let Err(discrepancy) = compare_logs(first, second, logs)
    {
        return Ok(Comparison::Unconfirmed { lines, discrepancy });
    }
    Ok(comparison)
}

/// Compares two journals line by line, keeping a bounded number of lines in memory.
///
/// If the first journal was truncated, only the lines that it contains are compared.
fn compare_journals(
    first: &mut JournalReader,
    second: &mut JournalReader,
) -> Result<Comparison, RunDirError> {
    let mut hasher = blake3::Hasher::new();
    let mut recent = RecentLines::default();
    let mut lines = 0;
    let is_second_longer = loop {
        let first_line = first.next_line()?;
        let second_line = second.next_line()?;
        let Some(line) = first_line else {
            break second_line.is_some();
        };

        lines += 1;
        if first_line != second_line {
            return Ok(divergence_at(lines, first_line, second_line, &recent));
        }
        hasher.update(line).update(b"\n");
        recent.push(lines, line);
    };

    if first.is_truncated() {
        let discrepancy = Discrepancy::TruncatedJournal;
        return Ok(Comparison::Unconfirmed { lines, discrepancy });
    }
    if is_second_longer {
        // The extra line is still in the reader's buffer.
        return Ok(divergence_at(lines + 1, None, second.last_line(), &recent));
    }

    let hash = format!("blake3:{}", hasher.finalize().to_hex());
    Ok(Comparison::Identical { lines, hash })
}

fn divergence_at(
    number: u64,
    first_line: Option<&[u8]>,
    second_line: Option<&[u8]>,
    recent: &RecentLines,
) -> Comparison {
    let mut times_ns = Vec::new();
    let mut endpoints: Vec<String> = Vec::new();
    for line in [first_line, second_line] {
        let Some(Ok(JournalLine { event, .. })) = line.map(JournalLine::parse) else {
            continue;
        };
        times_ns.push(event.time_ns());
        for_each_endpoint(&event, |name| {
            if !endpoints.iter().any(|endpoint| endpoint == name) {
                endpoints.push(name.to_owned());
            }
        });
    }

    let mut first = first_line.map(DescribedLine::new);
    let mut second = second_line.map(DescribedLine::new);
    if first == second {
        // The descriptions hide the difference, so show the raw lines.
        first = first_line.map(DescribedLine::raw);
        second = second_line.map(DescribedLine::raw);
    }

    Comparison::Diverged(Box::new(Divergence {
        line: number,
        time_ns: times_ns.into_iter().min().unwrap_or_default(),
        first,
        second,
        context: recent.context_for(&endpoints),
        endpoints,
    }))
}

/// Visits the nodes and clients that an event involves: the sender and receiver, or a single node.
fn for_each_endpoint(event: &Event, mut visit: impl FnMut(&str)) {
    match event {
        Event::Message(message) => {
            visit(&message.src);
            visit(&message.dest);
        }
        Event::Node(event) => visit(&event.node),
        _ => {}
    }
}

/// The most recent journal lines for each node and client.
#[derive(Debug, Default)]
struct RecentLines {
    by_endpoint: BTreeMap<String, VecDeque<NumberedLine>>,
}

/// A line with its number.
type NumberedLine = (u64, Rc<[u8]>);

/// Maximum number of endpoints to track. A program can send to arbitrary names, so the number must
/// be bounded.
const MAX_ENDPOINTS: usize = 1000;

impl RecentLines {
    fn push(&mut self, number: u64, line: &[u8]) {
        let Ok(parsed) = JournalLine::parse(line) else {
            return;
        };
        let line: Rc<[u8]> = line.into();
        for_each_endpoint(&parsed.event, |name| self.push_for(name, number, &line));
    }

    /// Adds a line to those of the endpoint `name`, unless there are too many endpoints.
    fn push_for(&mut self, name: &str, number: u64, line: &Rc<[u8]>) {
        if !self.by_endpoint.contains_key(name) && self.by_endpoint.len() < MAX_ENDPOINTS {
            self.by_endpoint.insert(name.to_owned(), VecDeque::new());
        }

        let Some(lines) = self.by_endpoint.get_mut(name) else {
            return;
        };

        if lines.len() == CONTEXT_LINES {
            lines.pop_front();
        }
        lines.push_back((number, Rc::clone(line)));
    }

    /// Describes the most recent lines that involve any of `names`, in journal order.
    fn context_for(&self, names: &[String]) -> Vec<String> {
        let mut lines: Vec<&NumberedLine> = Vec::new();
        for name in names {
            if let Some(endpoint_lines) = self.by_endpoint.get(name) {
                lines.extend(endpoint_lines);
            }
        }

        lines.sort_unstable();
        lines.dedup();

        let start = lines.len().saturating_sub(CONTEXT_LINES);
        lines[start..]
            .iter()
            .map(|(_, line)| DescribedLine::new(line).to_string())
            .collect()
    }
}
