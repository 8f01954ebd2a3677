//! The model of an append-only log that can be read in full or at one offset.

use std::hash::Hash;
use std::marker::PhantomData;

use crate::linearizability::{Model, Role};

/// A log, initially empty.
#[derive(Debug, Clone, Copy, Default)]
pub struct Log<V> {
    /// Marker for the value type.
    pub marker: PhantomData<V>,
}

/// An operation on a log of values `V`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum LogOp<V> {
    /// Appends a value.
    Append {
        /// The appended value.
        value: V,
        /// The zero-based offset of the value, if the response included it.
        offset: Option<u32>,
    },
    /// Reads all values in order.
    Read(Box<[V]>),
    /// Reads the value at an offset.
    Poll {
        /// The zero-based offset to read.
        offset: u32,
        /// The observed value, or `None` if the offset was past the end of the log.
        value: Option<V>,
    },
}

impl<V: Copy> LogOp<V> {
    /// Returns the offset and the value of an append or a poll, if it shows both.
    pub(super) fn observed_entry(&self) -> Option<(u32, V)> {
        match *self {
            Self::Append { value, offset } => Some((offset?, value)),
            Self::Poll { offset, value } => Some((offset, value?)),
            Self::Read(_) => None,
        }
    }
}

impl<V: Copy + Eq + Hash> Model for Log<V> {
    type Op = LogOp<V>;
    type State = Vec<V>;
    type Next = Option<Vec<V>>;

    fn initial(&self) -> Vec<V> {
        Vec::new()
    }

    fn step(&self, values: &Vec<V>, op: &LogOp<V>) -> Option<Vec<V>> {
        match op {
            LogOp::Append { value, offset } => {
                let is_possible = offset.is_none_or(|offset| offset as usize == values.len());
                is_possible.then(|| [&values[..], &[*value]].concat())
            }
            LogOp::Read(result) => (**result == **values).then(|| values.clone()),
            LogOp::Poll { offset, value } => {
                let actual = values.get(*offset as usize);
                (actual == value.as_ref()).then(|| values.clone())
            }
        }
    }

    fn role(&self, op: &LogOp<V>) -> Role {
        match op {
            LogOp::Append { .. } => Role::Update,
            LogOp::Read(_) | LogOp::Poll { .. } => Role::Observer,
        }
    }
}
