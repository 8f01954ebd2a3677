//! The model of a grow-only set (G-Set) whose reads return all elements.

use std::hash::Hash;
use std::marker::PhantomData;

use crate::linearizability::{Model, Role};

/// A grow-only set, initially empty.
#[derive(Debug, Clone, Copy, Default)]
pub struct GrowOnlySet<V> {
    /// Marker for the value type.
    pub marker: PhantomData<V>,
}

/// An operation on a grow-only set of values `V`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum GrowOnlySetOp<V> {
    /// Adds a value.
    Add(V),
    /// Reads the whole set. The values must be sorted and distinct.
    Read(Box<[V]>),
}

impl<V: Copy + Ord + Hash> Model for GrowOnlySet<V> {
    type Op = GrowOnlySetOp<V>;
    type State = Vec<V>;
    type Next = Option<Vec<V>>;

    fn initial(&self) -> Vec<V> {
        Vec::new()
    }

    fn step(&self, values: &Vec<V>, op: &GrowOnlySetOp<V>) -> Option<Vec<V>> {
        match op {
            GrowOnlySetOp::Add(value) => {
                let mut values = values.clone();
                if let Err(index) = values.binary_search(value) {
                    values.insert(index, *value);
                }
                Some(values)
            }
            GrowOnlySetOp::Read(result) => (**result == **values).then(|| values.clone()),
        }
    }

    fn role(&self, op: &GrowOnlySetOp<V>) -> Role {
        match op {
            GrowOnlySetOp::Add(_) => Role::Update,
            GrowOnlySetOp::Read(_) => Role::Observer,
        }
    }
}
