//! Operations of generated histories.

use std::fmt;

/// The argument or result of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Value {
    Null,
    Number(i64),
    Pair(i64, i64),
    Bool(bool),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Number(number) => write!(f, "{number}"),
            Self::Pair(from, to) => write!(f, "[{from},{to}]"),
            Self::Bool(value) => write!(f, "{value}"),
        }
    }
}

/// The outcome of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Ok,
    Fail,
    /// The client saw no response, but the operation took effect.
    InfoApplied,
    /// The client saw no response, and the operation never took effect.
    InfoDropped,
}

/// A generated operation. `call`, `effect` and `ret` are the times of its invocation, linearization
/// point and completion, in milliseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Op {
    pub(crate) process: usize,
    pub(crate) call: f64,
    pub(crate) effect: f64,
    pub(crate) ret: f64,
    pub(crate) function: &'static str,
    pub(crate) key: u32,
    pub(crate) argument: Value,
    pub(crate) result: Value,
    pub(crate) outcome: Outcome,
}

impl Op {
    /// Returns whether this operation succeeded and completed before `other` was invoked.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        self.outcome == Outcome::Ok && self.ret < other.call
    }
}
