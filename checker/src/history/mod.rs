//! Parses and validates histories, and pairs invocations with their completions.
//!
//! ```text
//! bytes ──► format (JSON Lines, EDN, diagram) ──► Event ──► HistoryBuilder ──► History
//! ```
//!
//! Validation checks that a process has at most one pending operation, and that a completion has
//! the same function as its invocation. [`TimeOrder`] says what orders the events. An invocation
//! without a completion is indeterminate. Nemesis events are not paired and only record when faults
//! were active.
//!
//! A [`History`] stores compact [`Op`]s, whose values are interned as [`Val`]s. [`TimedOp`] is an
//! operation that has been parsed for a model. [`Operation`] pairs an [`Invocation`] with its
//! [`Completion`] during a test run, and [`HistoryLine`] is the serialized form of either.

mod canonical;
mod error_name;
mod event_kind;
mod faults;
mod format;
mod handle;
mod history_builder;
mod ignored;
mod intern;
mod keys;
mod list_arena;
mod live;
mod micro_op;
mod numbering;
mod op_error;
mod operation;
mod origin;
mod other_clocks;
mod rounds;
mod surrogates;
mod time_order;
mod time_sort;
#[cfg(test)]
mod time_tests;
mod timed_op;
mod value;

use rustc_hash::FxHashMap;

use crate::interface::{Declaration, Function, Interface, Meanings};
pub use canonical::{canonical_json, json_integer};
pub use error_name::ErrorName;
pub use event_kind::EventKind;
pub use faults::FaultIntervals;
pub use format::diagram::read_diagram;
pub use format::form_reader::{FormReader, read_edn};
pub use format::json_lines::{JsonLinesReader, read_json_lines};
pub use format::reader::{HistoryError, HistoryReader, read, read_history};
pub use format::tuples::NotAPairError;
pub use handle::Val;
pub use history_builder::{Event, EventError, HistoryBuilder};
pub(crate) use intern::Interner;
pub(crate) use keys::{KeyGroups, KeyIndex};
pub(crate) use micro_op::{MicroFunction, MicroOp};
pub use numbering::Numbering;
pub use op_error::{EndReason, ErrorCause, OpError};
pub use operation::{Completion, HistoryLine, Invocation, Operation};
pub use origin::Origin;
pub(crate) use origin::Replicas;
pub use time_order::TimeOrder;
pub(crate) use timed_op::Endpoint;
pub use timed_op::{NEVER, TimedOp, assign_positions};
pub use value::ValueTable;

/// The maximum size of one event: a JSON line or an EDN form.
const MAX_EVENT_BYTES: usize = 1 << 28;

/// A sequence of recorded operations, in invocation order.
#[derive(Debug, Clone, Default)]
pub struct History {
    pub(crate) ops: Vec<Op>,
    /// An index of the operations by key. Must be kept in sync with `ops`.
    pub(crate) keys: KeyIndex,
    pub(crate) pending: PendingCount,
    /// The interned values.
    pub values: ValueTable,
    /// The distinct function names.
    pub functions: Vec<Box<str>>,
    /// The meanings of each of `functions`.
    pub(crate) meanings: Vec<Meanings>,
    /// The distinct process names.
    pub processes: Vec<Val>,
    /// The intervals in which faults were active.
    pub faults: FaultIntervals,
    /// The `index` fields of the events.
    pub numbering: Numbering,
    /// The lists that `info` completions returned, by the line of the invocation.
    pub(crate) partial_results: FxHashMap<u32, Val>,
    /// For each operation, the node that it was sent to and whether it is a final read. Trailing
    /// entries that have the default value may be omitted, so this can be shorter than `ops`.
    pub(crate) origins: Vec<Origin>,
    /// The relation between the times of the events and their order in the input.
    pub(crate) times: time_order::TimeTracker,
    /// Whether the input lists only completions, so that the real-time order is unknown.
    pub(crate) has_only_completions: bool,
    pub(crate) ignored: ignored::IgnoredFields,
    other_clocks: other_clocks::OtherClocks,
}

/// The current and peak number of pending operations.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct PendingCount {
    /// The current number, including indeterminate operations.
    pub(crate) current: usize,
    /// The highest number reached.
    pub(crate) peak: usize,
}

impl PendingCount {
    /// Computes the counts after all events of `ops`.
    fn from_ops(ops: &[Op]) -> Self {
        let calls = ops.iter().map(|op| (op.call, Endpoint::Call));
        let returns = ops.iter().map(|op| (op.ret, Endpoint::Return));
        let mut events: Vec<(u32, Endpoint)> = calls.chain(returns).collect();
        events.retain(|(position, _)| *position != NEVER);
        events.sort_unstable();

        let mut pending = Self::default();
        for (_, endpoint) in events {
            pending.record(endpoint);
        }
        pending
    }

    /// Records an invocation or a completion.
    pub(crate) fn record(&mut self, endpoint: Endpoint) {
        match endpoint {
            Endpoint::Call => {
                self.current += 1;
                self.peak = self.peak.max(self.current);
            }
            Endpoint::Return => self.current -= 1,
        }
    }
}

impl History {
    /// Returns the operations in invocation order.
    #[must_use]
    pub fn ops(&self) -> &[Op] {
        &self.ops
    }

    /// Returns whether the input shows which operations were concurrent.
    #[must_use]
    pub fn has_real_time_order(&self) -> bool {
        !self.has_only_completions
    }

    /// Returns the function name of an operation.
    #[must_use]
    pub fn function_name(&self, op: &Op) -> &str {
        &self.functions[usize::from(op.function)]
    }

    /// Returns the declaration of an operation's function, if `interface` has that function.
    #[inline]
    pub(crate) fn declaration(&self, interface: Interface, op: &Op) -> Option<Declaration> {
        self.meanings[usize::from(op.function)].get(interface)
    }

    /// Returns the function of an operation, if `interface` has it.
    #[inline]
    #[must_use]
    pub fn function(&self, interface: Interface, op: &Op) -> Option<Function> {
        Some(self.declaration(interface, op)?.function)
    }

    /// Returns whether an operation is a read of the whole state.
    #[must_use]
    pub fn is_read(&self, interface: Interface, op: &Op) -> bool {
        self.function(interface, op) == Some(Function::Read)
    }

    /// Returns whether the history mentions `function` under any of its names.
    #[must_use]
    pub fn has_function(&self, interface: Interface, function: Function) -> bool {
        self.functions
            .iter()
            .any(|name| interface.function(name) == Some(function))
    }

    /// Returns the error message for an operation whose function `interface` does not have.
    pub(crate) fn describe_unknown(&self, interface: Interface, op: &Op) -> String {
        interface.describe_unknown(self.function_name(op))
    }

    /// Returns the prefix of the history that ends just before `line`. Operations that are pending
    /// at that point become indeterminate.
    #[must_use]
    pub fn prefix(&self, line: u32) -> Self {
        self.cut(|op| op.call_line < line, |op| op.ret_line < line)
    }

    /// Like [`Self::prefix`], for a position in real-time order.
    #[must_use]
    pub fn prefix_by_position(&self, position: u32) -> Self {
        self.cut(|op| op.call < position, |op| op.ret < position)
    }

    fn cut(&self, is_invoked: impl Fn(&Op) -> bool, is_complete: impl Fn(&Op) -> bool) -> Self {
        let indices = (0..self.ops.len() as u32).filter(|&op| is_invoked(&self.ops[op as usize]));
        let mut prefix = self.subhistory(indices);
        for op in &mut prefix.ops {
            if !is_complete(op) {
                op.response = Val::NULL;
                op.outcome = EventKind::Info;
                op.ret = NEVER;
                op.ret_line = 0;
            }
        }
        prefix.pending = PendingCount::from_ops(&prefix.ops);
        prefix
    }

    /// Returns a history that contains only the operations at `indices`, in that order.
    ///
    /// # Panics
    ///
    /// Panics if an index is out of bounds.
    #[must_use]
    pub fn subhistory(&self, indices: impl IntoIterator<Item = u32>) -> Self {
        let indices: Vec<u32> = indices.into_iter().collect();
        let mut part = Self {
            values: self.values.clone(),
            functions: self.functions.clone(),
            meanings: self.meanings.clone(),
            processes: self.processes.clone(),
            faults: self.faults.clone(),
            numbering: self.numbering.clone(),
            partial_results: self.partial_results.clone(),
            times: self.times,
            has_only_completions: self.has_only_completions,
            ignored: self.ignored.clone(),
            ..Self::default()
        };
        part.copy_ops_from(self, &indices);
        part
    }

    /// Replaces the operations with those of `source` at `indices`. The interned values are not
    /// copied, so `self` must already be a subhistory of `source`.
    pub(crate) fn copy_ops_from(&mut self, source: &Self, indices: &[u32]) {
        self.ops = indices.iter().map(|&op| source.ops[op as usize]).collect();
        self.origins = indices.iter().map(|&op| source.origin(op)).collect();
        self.keys = KeyIndex::from_keys(self.ops.iter().map(|op| op.key));
        self.pending = PendingCount::from_ops(&self.ops);
    }
}

/// A recorded operation: an invocation paired with its completion, if any.
// `repr(C)` keeps fields that are accessed together adjacent in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[repr(C)]
#[non_exhaustive]
pub struct Op {
    /// The key of the object, or null.
    pub key: Val,
    /// The value of the invocation.
    pub argument: Val,
    /// The value of the completion, or null if the operation is indeterminate.
    pub response: Val,
    /// The position of its invocation among all events.
    pub call: u32,
    /// The position of its completion, or [`NEVER`].
    pub ret: u32,
    /// The process: an index into [`History::processes`].
    pub process: u32,
    /// The function: an index into [`History::functions`].
    pub function: u16,
    /// The type of completion: `Ok`, `Fail` or `Info`.
    pub outcome: EventKind,
    /// The 1-based input line of the invocation.
    pub call_line: u32,
    /// The 1-based input line of the completion, or 0 if there is none.
    pub ret_line: u32,
    /// The invocation time in nanoseconds, or 0 if it was not recorded.
    pub call_ns: u64,
    /// The completion time in nanoseconds, or the invocation time if it was not recorded.
    pub ret_ns: u64,
}

impl Op {
    /// Returns whether the outcome is unknown, because the operation completed with `info` or never
    /// completed.
    #[must_use]
    pub fn is_indeterminate(&self) -> bool {
        self.ret == NEVER
    }

    /// Returns whether the operation returned `false`, other than as an echo of its argument.
    pub(crate) fn returned_false(&self) -> bool {
        self.response == Val::FALSE && self.argument != Val::FALSE
    }
}

/// A syntax or validation error in a history file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadError {
    /// The 1-based line number.
    pub line: u32,
    /// The 1-based column, if known.
    pub column: Option<u32>,
    /// The offending input, truncated if it is long. May be empty.
    pub excerpt: String,
    /// A description of the error.
    pub message: String,
}

impl std::fmt::Display for ReadError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "line {}", self.line)?;
        if let Some(column) = self.column {
            write!(f, ", column {column}")?;
        }
        write!(f, ": {}", self.message)?;
        if !self.excerpt.is_empty() {
            write!(f, " Input: `{}`.", self.excerpt)?;
        }
        Ok(())
    }
}

impl std::error::Error for ReadError {}

/// A parsed history and the error that stopped parsing, if any. The history contains all events
/// before the error.
pub type ParsedHistory = (History, Option<ReadError>);
