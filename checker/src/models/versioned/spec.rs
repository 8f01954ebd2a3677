//! Models of versioned registers: last-writer-wins with timestamps, and multi-value with vector
//! clocks.

use std::hash::Hash;
use std::marker::PhantomData;

use crate::linearizability::{Model, Role};
use crate::models::versioned::mv_register::{VectorClock, insert_sibling};

/// The model of a last-writer-wins register, which keeps the value with the greatest timestamp.
#[derive(Debug, Clone, Copy, Default)]
pub struct LwwModel<V> {
    /// Marker for the value type.
    pub marker: PhantomData<V>,
}

/// A timestamp and a value. Either value may win a timestamp tie, because stores break ties
/// differently.
pub type LwwEntry<V> = (i128, V);

/// An operation on a versioned register. `V` is the type of a version, and `R` is the result of a
/// read.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum VersionedOp<V, R> {
    /// Writes a version.
    Write(V),
    /// Reads the stored versions and observes the given result.
    Read(R),
}

impl<V: Copy + Eq + Hash> Model for LwwModel<V> {
    type Op = VersionedOp<LwwEntry<V>, Option<LwwEntry<V>>>;
    type State = Option<LwwEntry<V>>;
    type Next = Vec<Option<LwwEntry<V>>>;

    fn initial(&self) -> Self::State {
        None
    }

    fn step(&self, state: &Self::State, op: &Self::Op) -> Self::Next {
        match *op {
            VersionedOp::Write(version) => {
                let (new_timestamp, new_value) = version;
                match *state {
                    Some((timestamp, _)) if timestamp > new_timestamp => vec![*state],
                    Some((timestamp, value))
                        if timestamp == new_timestamp && value != new_value =>
                    {
                        vec![*state, Some(version)]
                    }
                    _ => vec![Some(version)],
                }
            }
            VersionedOp::Read(result) if result == *state => vec![result],
            VersionedOp::Read(_) => Vec::new(),
        }
    }

    fn role(&self, op: &Self::Op) -> Role {
        match op {
            VersionedOp::Write(_) => Role::Update,
            VersionedOp::Read(_) => Role::Observer,
        }
    }
}

/// The model of a multi-value register, which keeps every value whose vector clock is not dominated
/// by another.
#[derive(Debug, Clone, Copy, Default)]
pub struct MultiValueModel<V> {
    /// Marker for the value type.
    pub marker: PhantomData<V>,
}

/// A vector clock and the value written with it.
pub type MultiValueEntry<V> = (VectorClock, V);

impl<V: Copy + Ord + Hash> Model for MultiValueModel<V> {
    type Op = VersionedOp<MultiValueEntry<V>, Vec<MultiValueEntry<V>>>;
    /// The siblings, in sorted order.
    type State = Vec<MultiValueEntry<V>>;
    type Next = Option<Vec<MultiValueEntry<V>>>;

    fn initial(&self) -> Self::State {
        Vec::new()
    }

    fn step(&self, state: &Self::State, op: &Self::Op) -> Self::Next {
        match op {
            VersionedOp::Write(version) => {
                let mut siblings = state.clone();
                insert_sibling(&mut siblings, version.clone(), |(clock, _)| clock);
                siblings.sort_unstable();
                Some(siblings)
            }
            VersionedOp::Read(result) => (result == state).then(|| state.clone()),
        }
    }

    fn role(&self, op: &Self::Op) -> Role {
        match op {
            VersionedOp::Write(_) => Role::Update,
            VersionedOp::Read(_) => Role::Observer,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn greatest_timestamp_wins() {
        let register = LwwModel::<u8>::default();
        let write = |state, version| register.step(&state, &VersionedOp::Write(version));
        let first = Some((5, 1));
        assert_eq!(write(None, (5, 1)), [first]);
        assert_eq!(write(first, (3, 2)), [first]);
        assert_eq!(write(first, (7, 2)), [Some((7, 2))]);
        let read = |result| register.step(&first, &VersionedOp::Read(result));
        assert_eq!(read(first), [first]);
        assert!(read(Some((3, 2))).is_empty());
    }

    #[test]
    fn either_value_may_win_timestamp_tie() {
        let register = LwwModel::<u8>::default();
        let tied = register.step(&Some((5, 1)), &VersionedOp::Write((5, 2)));
        assert_eq!(tied, [Some((5, 1)), Some((5, 2))]);
    }

    #[test]
    fn keeps_undominated_siblings() {
        let register = MultiValueModel::<u8>::default();
        let versions = [([1, 0], 1), ([0, 1], 2), ([2, 0], 3)];
        let mut siblings = Vec::new();
        for (clock, value) in versions {
            let write = VersionedOp::Write((VectorClock(clock.to_vec()), value));
            siblings = register
                .step(&siblings, &write)
                .expect("writes are always legal");
        }

        let values: Vec<u8> = siblings.iter().map(|(_, value)| *value).collect();
        assert_eq!(values, [2, 3]);
    }
}
