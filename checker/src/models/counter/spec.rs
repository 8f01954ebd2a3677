//! The model of a counter with add and read operations.

use crate::linearizability::{Model, Role};

/// A counter, initially 0.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counter;

/// An operation on a counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum CounterOp {
    /// Adds a number, which may be negative.
    Add(i64),
    /// Reads the counter and observes the given value.
    Read(i64),
}

impl Model for Counter {
    type Op = CounterOp;
    // Wide enough that 2^32 additions of any `i64` cannot overflow.
    type State = i128;
    type Next = Option<i128>;

    fn initial(&self) -> i128 {
        0
    }

    fn step(&self, sum: &i128, op: &CounterOp) -> Option<i128> {
        match *op {
            CounterOp::Add(number) => Some(sum + i128::from(number)),
            CounterOp::Read(value) => (i128::from(value) == *sum).then_some(*sum),
        }
    }

    fn role(&self, op: &CounterOp) -> Role {
        match op {
            CounterOp::Add(0) | CounterOp::Read(_) => Role::Observer,
            CounterOp::Add(_) => Role::Update,
        }
    }
}
