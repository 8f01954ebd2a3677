//! Recorded histories: parsed, with invocations and completions paired, and validated.
//!
//! ```text
//! bytes ──► json_lines, edn, notation ──► Event ──► HistoryBuilder ──► History
//! ```
//!
//! Checked: a process has at most one pending operation; a completion has the function of its
//! invocation. Assumed: events are in the order of real time. An invocation without a completion is
//! indeterminate. Events of the nemesis are not paired; they record when faults were active.

mod edn;
mod edn_forms;
mod faults;
mod halves;
mod history_builder;
mod json_line;
mod json_lines;
mod keys;
mod live;
mod mistake;
mod notation;
mod origin;
mod plain_line;
#[cfg(test)]
mod properties;
mod reader;
mod tuples;
mod value;

pub use edn_forms::{EdnForms, read_edn};
pub use faults::Faults;
pub use history_builder::{Event, HistoryBuilder, Problem};
pub use json_lines::{JsonLines, read_json_lines};
pub(crate) use keys::{Keys, Sorted};
pub use notation::read_notation;
pub use origin::Origin;
pub(crate) use origin::Replicas;
pub use reader::{Reader, read};
pub use tuples::NoPair;
pub use value::{Val, Values};

use crate::EventKind;
use crate::timed::NEVER;

/// Maximum length in bytes of a line or a form.
const LONGEST_BYTES: usize = 1 << 28;

/// A history: the recorded operations, in the order of their invocations.
#[derive(Debug, Clone, Default)]
pub struct History {
    pub(crate) ops: Vec<Recorded>,
    /// The operations of each key. Must agree with `ops`.
    pub(crate) keys: Keys,
    pub(crate) open: Open,
    /// The interned values.
    pub values: Values,
    /// The names of functions.
    pub functions: Vec<Box<str>>,
    /// The names of the processes.
    pub processes: Vec<Val>,
    /// When faults were active.
    pub faults: Faults,
    /// By operation, as far as recorded: shorter than the operations, or empty.
    pub(crate) origins: Vec<Origin>,
}

/// Number of pending operations, updated with each event.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Open {
    /// Number now, including indeterminate operations.
    pub(crate) now: usize,
    /// Maximum so far.
    pub(crate) most: usize,
}

impl Open {
    /// At the end of these operations.
    fn of(ops: &[Recorded]) -> Self {
        let calls = ops.iter().map(|op| (op.call, true));
        let returns = ops.iter().map(|op| (op.ret, false));
        let mut events: Vec<(u32, bool)> = calls.chain(returns).collect();
        events.retain(|(position, _)| *position != NEVER);
        events.sort_unstable();
        let mut open = Self::default();
        events.iter().for_each(|(_, begins)| open.change(*begins));
        open
    }

    /// Counts an invocation or a completion.
    pub(crate) fn change(&mut self, begins: bool) {
        if begins {
            self.now += 1;
            self.most = self.most.max(self.now);
        } else {
            self.now -= 1;
        }
    }
}

impl History {
    /// The operations, in the order of their invocations.
    #[must_use]
    pub fn ops(&self) -> &[Recorded] {
        &self.ops
    }

    /// The prefix of the history before this line. Its pending operations are indeterminate.
    #[must_use]
    pub fn before(&self, line: u32) -> Self {
        let began = |number: &u32| self.ops[*number as usize].call_line < line;
        let mut before = self.only((0..self.ops.len() as u32).filter(began));
        for op in &mut before.ops {
            if op.ret_line >= line {
                op.answer = Val::NULL;
                op.end = EventKind::Info;
                op.ret = NEVER;
                op.ret_line = 0;
            }
        }
        before.open = Open::of(&before.ops);
        before
    }

    /// A history of some of these operations, by their numbers, in this order.
    #[must_use]
    pub fn only(&self, numbers: impl IntoIterator<Item = u32>) -> Self {
        let numbers: Vec<u32> = numbers.into_iter().collect();
        let mut part = Self {
            values: self.values.clone(),
            functions: self.functions.clone(),
            processes: self.processes.clone(),
            faults: self.faults.clone(),
            ..Self::default()
        };
        part.select(self, &numbers);
        part
    }

    /// Replaces the operations of a part by others of the whole history; values are not copied.
    pub(crate) fn select(&mut self, whole: &Self, numbers: &[u32]) {
        self.ops = numbers.iter().map(|n| whole.ops[*n as usize]).collect();
        self.origins = numbers.iter().map(|n| whole.origin(*n)).collect();
        self.keys = Keys::of(self.ops.iter().map(|op| op.key));
        self.open = Open::of(&self.ops);
    }
}

/// A recorded operation.
// In this order, so that fields that are used together are adjacent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(C)]
pub struct Recorded {
    /// The key of the object, or null.
    pub key: Val,
    /// The argument.
    pub argument: Val,
    /// The answer, or null.
    pub answer: Val,
    /// The position of its invocation among all events.
    pub call: u32,
    /// The position of its completion, or [`NEVER`].
    pub ret: u32,
    /// The process: an index into [`History::processes`].
    pub process: u32,
    /// The function: an index into [`History::functions`].
    pub function: u16,
    /// The type of completion: `Ok`, `Fail` or `Info`.
    pub end: EventKind,
    /// The function, if it is a common one.
    pub(crate) common: CommonFunction,
    /// The line of its invocation.
    pub call_line: u32,
    /// The line of its completion, or 0.
    pub ret_line: u32,
    /// Time of the invocation, or 0.
    pub call_ns: u64,
    /// Time of the completion, if recorded, or else of the invocation.
    pub ret_ns: u64,
}

/// Common functions. Their names are parsed once, and not for every operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommonFunction {
    Read,
    Write,
    Cas,
    /// Another one, identified by its name.
    Other,
}

impl CommonFunction {
    fn of(function: &str) -> Self {
        match function {
            "read" | "r" => Self::Read,
            "write" | "w" => Self::Write,
            "cas" => Self::Cas,
            _ => Self::Other,
        }
    }
}

impl Recorded {
    /// Whether it is indeterminate.
    #[must_use]
    pub fn is_indeterminate(&self) -> bool {
        self.ret == NEVER
    }
}

/// An error that ended the reading of a history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadError {
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1, where that is known.
    pub column: Option<u32>,
    /// The text there, truncated if it is long.
    pub quote: String,
    /// What is wrong with it.
    pub what: String,
}

impl std::fmt::Display for ReadError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "line {}", self.line)?;
        if let Some(column) = self.column {
            write!(f, ", column {column}")?;
        }
        write!(f, ": {}", self.what)?;
        if !self.quote.is_empty() {
            write!(f, " Input: `{}`.", self.quote)?;
        }
        Ok(())
    }
}

impl std::error::Error for ReadError {}

/// The history, and the error that ended it, if there was one. Events before the error are kept.
pub type Read = (History, Option<ReadError>);
