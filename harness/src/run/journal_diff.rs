//! Compares two journals line by line, and finds the first difference and its context.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use results::run_dir::{JournalLine, JournalReader, RunDirError};
use workloads::Event;

use super::describe::DescribedLine;

/// Number of context lines that are kept for each node or client.
const CONTEXT_LINES: usize = 10;

/// Result of comparing two journals.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Comparison {
    /// The journals are byte-for-byte identical.
    Identical {
        /// Number of lines.
        lines: u64,
        /// Hash of all lines, `blake3:...`.
        hash: String,
        /// Whether the first journal was truncated, so that only its lines were compared.
        truncated: bool,
    },
    /// The journals differ.
    Diverged(Box<Divergence>),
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

/// Compares two journals line by line, keeping a bounded number of lines in memory.
///
/// If the first journal was truncated, only the lines that it contains are compared.
///
/// # Errors
///
/// Fails if a journal cannot be read.
pub fn compare_journals(
    first: &mut JournalReader,
    second: &mut JournalReader,
) -> Result<Comparison, RunDirError> {
    let mut hasher = blake3::Hasher::new();
    let mut recent = RecentLines::default();
    for number in 1.. {
        let (ended, same) = match (first.next_line()?, second.next_line()?) {
            (Some(a), Some(b)) if a == b => {
                hasher.update(a).update(b"\n");
                recent.push(number, a);
                (false, true)
            }
            (None, None) => (true, true),
            (None, Some(_)) => (true, false),
            (a, b) => return Ok(divergence_at(number, a, b, &recent)),
        };
        if !ended {
            continue;
        }
        let truncated = first.is_truncated();
        if same || truncated {
            let hash = format!("blake3:{}", hasher.finalize().to_hex());
            let lines = number - 1;
            return Ok(Comparison::Identical {
                lines,
                hash,
                truncated,
            });
        }
        // The second journal is longer. Its extra line is still in the reader's buffer.
        return Ok(divergence_at(number, None, second.last_line(), &recent));
    }
    unreachable!("a journal is finite")
}

fn divergence_at(
    number: u64,
    a: Option<&[u8]>,
    b: Option<&[u8]>,
    recent: &RecentLines,
) -> Comparison {
    let parse = |line: Option<&[u8]>| {
        line.and_then(|l| {
            JournalLine::parse(l).ok().map(|p| {
                (
                    p.event.time_ns(),
                    Vec::from_iter(event_endpoints(&p.event).map(str::to_owned)),
                )
            })
        })
    };
    let (parsed_a, parsed_b) = (parse(a), parse(b));
    let times = [&parsed_a, &parsed_b].into_iter().flatten().map(|p| p.0);
    let mut endpoints: Vec<String> = Vec::new();
    for name in [&parsed_a, &parsed_b]
        .into_iter()
        .flatten()
        .flat_map(|p| &p.1)
    {
        if !endpoints.contains(name) {
            endpoints.push(name.clone());
        }
    }
    let (mut first, mut second) = (a.map(DescribedLine::new), b.map(DescribedLine::new));
    if first == second {
        // The descriptions hide the difference, so show the raw lines.
        (first, second) = (a.map(DescribedLine::raw), b.map(DescribedLine::raw));
    }
    Comparison::Diverged(Box::new(Divergence {
        line: number,
        time_ns: times.min().unwrap_or_default(),
        first,
        second,
        context: recent.context_for(&endpoints),
        endpoints,
    }))
}

/// Returns the nodes and clients that an event involves: the sender and receiver, or a single node.
fn event_endpoints(event: &Event) -> impl Iterator<Item = &str> {
    let names = match event {
        Event::Message(message) => [Some(&*message.src), Some(&*message.dest)],
        Event::Node(event) => [Some(&*event.node), None],
        _ => [None, None],
    };
    names.into_iter().flatten()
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
        let shared: Rc<[u8]> = line.into();
        for name in event_endpoints(&parsed.event) {
            if !self.by_endpoint.contains_key(name) {
                if self.by_endpoint.len() >= MAX_ENDPOINTS {
                    continue;
                }
                self.by_endpoint.insert(name.to_owned(), VecDeque::new());
            }
            if let Some(lines) = self.by_endpoint.get_mut(name) {
                if lines.len() == CONTEXT_LINES {
                    lines.pop_front();
                }
                lines.push_back((number, Rc::clone(&shared)));
            }
        }
    }

    /// Describes the most recent lines that involve any of `names`, in journal order.
    fn context_for(&self, names: &[String]) -> Vec<String> {
        let lines = names
            .iter()
            .filter_map(|name| self.by_endpoint.get(name))
            .flatten();
        let by_number: BTreeMap<u64, &Rc<[u8]>> =
            lines.map(|(number, line)| (*number, line)).collect();
        let last = by_number.len().saturating_sub(CONTEXT_LINES);
        by_number
            .values()
            .skip(last)
            .map(|line| DescribedLine::new(line).to_string())
            .collect()
    }
}
