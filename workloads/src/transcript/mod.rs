//! Lines in, lines expected out: the sample cases of a task.
//!
//! A [`Case`] is what stands in a suite; [`Case::judge`] compares what a program wrote with what
//! was expected and says, for everything that is missing, which line came nearest and in which
//! fields it differs. Nothing here runs a program.

mod assign;
mod difference;
mod expected;
mod judge;
mod nearest;
mod read;
mod second;
mod show;
#[cfg(test)]
mod tests;
mod variables;
mod weak;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use serde_json::Value;

pub use difference::Difference;
use expected::Actual;
pub use expected::{BadExpected, Expected};
pub use judge::{Mismatch, Nearest, TranscriptResult};
pub(crate) use read::WrittenCase;
pub use show::side_by_side;
pub use variables::Notation;

/// How long a program has when a case does not say, in milliseconds.
pub const DEFAULT_TIMEOUT_MS: u64 = 5000;

/// One case: what goes in, and what must come out.
#[derive(Debug, Clone, Default)]
pub struct Case {
    /// The lines for the program's stdin, as they stand.
    pub input: Vec<String>,
    /// The lines that must be on its stdout.
    pub expected: Vec<Expected>,
    /// Whether `msg_id` in replies and the order of lines count as well.
    pub strict: bool,
    /// How long the program has, from its start, in milliseconds.
    pub timeout_ms: u64,
    /// Lines that must come a number of times, or never.
    pub counted: Vec<Counted>,
    /// Whether lines that answer no request may come in any order, too.
    pub any_order: bool,
    /// The pause after each line of input and its answer, in milliseconds.
    pub pause_ms: u64,
    /// The names of its processes, which hear each other; empty for a single one.
    pub nodes: Vec<String>,
    /// By node: another program than the one that is graded.
    pub peers: BTreeMap<String, PathBuf>,
    /// Which of its texts are variables.
    pub notation: Notation,
}

/// A line with the number of times that it may come.
#[derive(Debug, Clone)]
pub struct Counted {
    line: Expected,
    times: RangeInclusive<usize>,
}

fn lines_of(text: &str) -> Vec<String> {
    text.lines()
        .filter(|line| !line.trim().is_empty())
        .map(str::to_owned)
        .collect()
}

impl Case {
    /// Reads a case from the texts of a suite. Empty lines mean nothing.
    ///
    /// # Errors
    /// The first expected line with a mistake in its regular expression or its variables.
    pub fn parse(input: &str, output: &str) -> Result<Self, BadExpected> {
        let (input, output) = (lines_of(input), lines_of(output));
        let (notation, mut bound) = (Notation::of(&input, &output), BTreeSet::new());
        let expected = output.iter().map(|line| {
            Expected::parse(line, &|part| notation.is_literal(part))?.check(&input, &mut bound)
        });
        Ok(Self {
            expected: expected.collect::<Result<_, _>>()?,
            input,
            notation,
            timeout_ms: DEFAULT_TIMEOUT_MS,
            ..Self::default()
        })
    }

    /// Reads a line that is counted. It knows the variables of all expected lines.
    fn counted_line(&self, line: &str) -> Result<Expected, BadExpected> {
        let mut output: Vec<String> = self.expected.iter().map(|one| one.text.clone()).collect();
        output.push(line.to_owned());
        let notation = Notation::of(&self.input, &output);
        let read = Expected::parse(line, &|part| notation.is_literal(part))?;
        if read.text.starts_with('{') && read.json().is_none() {
            let reason = "is not valid JSON, so it can never match a message".to_owned();
            return Err(BadExpected {
                line: read.text,
                reason,
            });
        }
        read.check(
            &self.input,
            &mut self.expected.iter().flat_map(Expected::variables).collect(),
        )
    }

    /// A line of the input with its variables filled in; none until the output has told them.
    #[must_use]
    pub fn input_line<S: AsRef<str>>(&self, index: usize, output: &[S]) -> Option<String> {
        let line = self.input.get(index)?;
        let Some(template) = self.notation.template(line) else {
            return Some(line.clone());
        };
        let lines: Vec<Actual> = output
            .iter()
            .map(|line| Actual::new(line.as_ref()))
            .collect();
        let known = variables::first_values(&self.expected, &lines, self.strict);
        let is_told = template.variables().iter().all(|name| known.has(name));
        is_told.then(|| template.fill(&known).to_string())
    }

    /// The number of the node that a line is for.
    #[must_use]
    pub fn receiver(&self, line: &str) -> Option<usize> {
        self.nodes.first()?;
        let message: Value = serde_json::from_str(line).ok()?;
        self.nodes.iter().position(|node| message["dest"] == **node)
    }

    /// Whether a line of the input has this `src`.
    #[must_use]
    pub fn has_input_from(&self, src: &str) -> bool {
        let is_from = |line: &String| {
            serde_json::from_str::<Value>(line).is_ok_and(|message| message["src"] == src)
        };
        self.input.iter().any(is_from)
    }

    /// How long the case may take with its pauses, in milliseconds.
    #[must_use]
    pub fn limit_ms(&self) -> u64 {
        // The input is paced within half of the time.
        self.timeout_ms + 2 * self.pause_ms * self.input.len() as u64
    }
}
