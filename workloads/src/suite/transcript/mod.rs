//! Transcript tests: fixed input lines and the output lines that a program must produce.
//!
//! A suite defines each test as a [`Case`]. [`Case::check`] compares a program's output with the
//! expected lines. For each missing line, it reports the closest actual line and the fields that
//! differ. This module does not run programs.

mod assign;
mod check;
mod dialogue;
mod difference;
mod duplicates;
mod expected;
mod index;
mod nearest;
mod raw;
mod render;
#[cfg(test)]
mod tests;
mod variables;
mod weakness;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use serde_json::Value;

pub use check::{MissingLine, NearestLine, TranscriptResult};
pub use difference::Difference;
use expected::ActualLine;
pub use expected::{ExpectedLine, ExpectedLineError};
pub(crate) use raw::RawCase;
pub use render::render_side_by_side;
pub use variables::VariableScope;

/// The default timeout of a case, in milliseconds.
pub const DEFAULT_TIMEOUT_MS: u64 = 5000;

/// A transcript test case: the input lines and the expected output.
#[derive(Debug, Clone, Default)]
pub struct Case {
    /// The lines to write to the program's stdin, before variables are substituted.
    pub input: Vec<String>,
    /// The lines that must appear on its stdout.
    pub expected: Vec<ExpectedLine>,
    /// Whether the `msg_id` of responses and the order of lines must match too.
    pub strict: bool,
    /// The timeout in milliseconds, measured from the start of the program.
    pub timeout_ms: u64,
    /// Lines whose number of occurrences must be within a given range. A range of only zero forbids
    /// the line.
    pub counted: Vec<CountedLine>,
    /// Whether lines that are not responses may also appear in any order.
    pub any_order: bool,
    /// The pause after each input line and its response, in milliseconds.
    pub pause_ms: u64,
    /// The names of the nodes, which can exchange messages. Empty if the case has a single process.
    pub nodes: Vec<String>,
    /// The programs to run instead of the graded one, keyed by node name.
    pub peers: BTreeMap<String, PathBuf>,
    /// Determines which strings in the case are variables and which are literals.
    pub scope: VariableScope,
}

/// An expected line with the allowed range for its number of occurrences.
#[derive(Debug, Clone)]
pub struct CountedLine {
    line: ExpectedLine,
    times: RangeInclusive<usize>,
    explanation: Option<String>,
}

impl CountedLine {
    fn is_forbidden(&self) -> bool {
        *self.times.end() == 0
    }
}

fn non_blank_lines(text: &str) -> Vec<String> {
    text.lines()
        .filter(|line| !line.trim().is_empty())
        .map(str::to_owned)
        .collect()
}

impl Case {
    /// Parses a case from the `input` and `output` strings of a suite item. Blank lines are
    /// ignored.
    ///
    /// # Errors
    ///
    /// Returns the first expected line that has an invalid regular expression or misuses a
    /// variable.
    pub fn parse(input: &str, output: &str) -> Result<Self, ExpectedLineError> {
        let input = non_blank_lines(input);
        let output = non_blank_lines(output);
        let scope = VariableScope::infer(&input, &output);

        let mut bound = BTreeSet::new();
        let mut expected = Vec::new();
        for text in &output {
            let line = ExpectedLine::parse(text, &|part| scope.is_literal(part))?;
            expected.push(line.validate(&input, &mut bound)?);
        }

        Ok(Self {
            expected,
            input,
            scope,
            timeout_ms: DEFAULT_TIMEOUT_MS,
            ..Self::default()
        })
    }

    /// Parses a counted line, which may use the variables of all expected lines.
    fn parse_counted_line(&self, line: &str) -> Result<ExpectedLine, ExpectedLineError> {
        let mut output: Vec<String> = self
            .expected
            .iter()
            .map(|expected| expected.text.clone())
            .collect();
        output.push(line.to_owned());
        let scope = VariableScope::infer(&self.input, &output);

        let parsed = ExpectedLine::parse(line, &|part| scope.is_literal(part))?;
        if parsed.text.starts_with('{') && parsed.json().is_none() {
            let reason = "is not valid JSON, so it can never match a message".to_owned();
            return Err(ExpectedLineError {
                line: parsed.text,
                reason,
            });
        }

        let mut bound = BTreeSet::new();
        for expected in &self.expected {
            for name in expected.variables() {
                bound.insert(name.into());
            }
        }
        parsed.validate(&self.input, &mut bound)
    }

    /// Returns the input line at `index` with its variables substituted. Returns `None` if `index`
    /// is out of range or `output` has not bound all of the variables yet.
    #[must_use]
    pub fn input_line<S: AsRef<str>>(&self, index: usize, output: &[S]) -> Option<String> {
        let line = self.input.get(index)?;
        let Some(template) = self.scope.template(line) else {
            return Some(line.clone());
        };

        let lines = ActualLine::parse_all(output);
        let bindings = variables::greedy_bindings(&self.expected, &lines, self.strict);
        let is_bound = template
            .variables()
            .iter()
            .all(|name| bindings.contains(name));
        is_bound.then(|| template.fill(&bindings).to_string())
    }

    /// Returns the index of the node that the `dest` of `line` names.
    #[must_use]
    pub fn receiver_index(&self, line: &str) -> Option<usize> {
        if self.nodes.is_empty() {
            return None;
        }
        let message: Value = serde_json::from_str(line).ok()?;
        self.nodes.iter().position(|node| message["dest"] == **node)
    }

    /// Returns a note to show in place of `line` if the graded program on `node` poses as another
    /// sender. It could otherwise print the lines that are expected from a peer.
    #[must_use]
    pub fn describe_forgery(&self, node: usize, line: &str) -> Option<String> {
        let name = self.nodes.get(node)?;
        if self.peers.is_empty() || self.peers.contains_key(name) {
            return None;
        }

        let message = ActualLine::new(line).json?;
        let is_forged = message.get("src")? != name;
        is_forged.then(|| format!("(ignored: {name} wrote a message whose src is not {name})"))
    }

    /// Returns whether any input line has this `src`.
    #[must_use]
    pub fn has_input_from(&self, src: &str) -> bool {
        let is_from = |line: &String| {
            serde_json::from_str::<Value>(line).is_ok_and(|message| message["src"] == src)
        };
        self.input.iter().any(is_from)
    }

    /// Returns the total time limit of the case in milliseconds, including its pauses.
    #[must_use]
    pub fn time_limit_ms(&self) -> u64 {
        // The input must be sent within half of the time limit, so the pauses count twice.
        self.timeout_ms + 2 * self.pause_ms * self.input.len() as u64
    }
}
