//! The model of a register with read, write and compare-and-set operations.

use std::hash::Hash;

use crate::linearizability::{Model, Role};

/// A register that holds a single value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Register<V> {
    /// The initial value.
    pub initial: V,
}

/// An operation on a register. `V` should be a small type, such as an integer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum RegisterOp<V> {
    /// A read that returned the given value.
    Read(V),
    /// A write of the given value.
    Write(V),
    /// A compare-and-set.
    Cas {
        /// The expected value.
        from: V,
        /// The new value.
        to: V,
        /// Whether the register held the expected value, or `None` if the operation is
        /// indeterminate.
        succeeded: Option<bool>,
    },
}

impl<V: Copy + Eq + Hash> Model for Register<V> {
    type Op = RegisterOp<V>;
    type State = V;
    type Next = Option<V>;

    fn initial(&self) -> V {
        self.initial
    }

    fn step(&self, state: &V, op: &RegisterOp<V>) -> Option<V> {
        match *op {
            RegisterOp::Read(value) => (value == *state).then_some(value),
            RegisterOp::Write(value) => Some(value),
            RegisterOp::Cas {
                from,
                to,
                succeeded,
            } => {
                let is_same = from == *state;
                let is_possible = succeeded.is_none_or(|succeeded| succeeded == is_same);
                is_possible.then_some(if is_same { to } else { *state })
            }
        }
    }

    fn role(&self, op: &RegisterOp<V>) -> Role {
        match op {
            RegisterOp::Cas {
                succeeded: Some(false),
                ..
            } => Role::Observer,
            RegisterOp::Cas { from, to, .. } if from == to => Role::Observer,
            RegisterOp::Cas { .. } => Role::Update,
            // This form compiles without a branch, which the CPU would often mispredict.
            read_or_write => {
                let is_read = matches!(read_or_write, RegisterOp::Read(_));
                if is_read {
                    Role::Observer
                } else {
                    Role::Overwrite
                }
            }
        }
    }
}
