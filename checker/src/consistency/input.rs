//! Input types for the consistency level checks.

use crate::history::TimedOp;

/// An operation on a single register.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Access<V> {
    /// A read that returned this value.
    Read(V),
    /// A write of this value.
    Write(V),
    /// An atomic read-modify-write, that is, a successful or indeterminate compare-and-set.
    Update {
        /// The value read.
        read: V,
        /// The value written.
        written: V,
    },
    /// A write that definitely did not take effect.
    Aborted(V),
}

/// A register operation with its session, key and timing.
///
/// Session order is the order of invocations within a session. An indeterminate operation follows
/// the earlier operations of its session but does not precede the later ones, because the process
/// may have continued while it was pending.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SessionOp<V> {
    /// The session that invoked the operation.
    pub session: u32,
    /// The key of the register.
    pub key: u32,
    /// The access, with its invocation and return positions.
    pub timed: TimedOp<Access<V>>,
}

/// The error for a write that repeats a value of its key, including the initial value. Reads of
/// that value would not identify a single write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DuplicateWriteError<V> {
    /// The key of the register.
    pub key: u32,
    /// The repeated value.
    pub value: V,
    /// The indices of the two writes. The first is `None` if the second wrote the initial value.
    pub ops: [Option<u32>; 2],
}

impl<V: Copy + Eq> Access<V> {
    /// Returns the value written, if any. An update that leaves the value unchanged is not a write.
    #[must_use]
    pub fn written_value(&self) -> Option<V> {
        match *self {
            Self::Write(value) => Some(value),
            Self::Update { read, written } if read != written => Some(written),
            _ => None,
        }
    }

    /// Returns the value read, if any.
    #[must_use]
    pub fn read_value(&self) -> Option<V> {
        match *self {
            Self::Read(value) | Self::Update { read: value, .. } => Some(value),
            _ => None,
        }
    }
}
