//! The model of a set whose operations each access a single element.

use crate::linearizability::{Model, Role};

/// The model of one set element, which is initially absent. Operations on different elements are
/// independent, so each element is checked separately.
#[derive(Debug, Clone, Copy, Default)]
pub struct SetElement;

/// An operation on one element of a set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SetOp {
    /// Adds the element.
    Add {
        /// Whether the element was absent before, if the response included that.
        was_new: Option<bool>,
    },
    /// Removes the element.
    Remove {
        /// Whether the element was present before, if the response included that.
        was_present: Option<bool>,
    },
    /// A membership query with the given result.
    Contains(bool),
}

impl Model for SetElement {
    type Op = SetOp;
    type State = bool;
    type Next = Option<bool>;

    fn initial(&self) -> bool {
        false
    }

    fn step(&self, is_present: &bool, op: &SetOp) -> Option<bool> {
        let (required, next) = match *op {
            SetOp::Add { was_new } => (was_new.map(|was_new| !was_new), true),
            SetOp::Remove {
                was_present: was_there,
            } => (was_there, false),
            SetOp::Contains(found) => (Some(found), found),
        };
        let is_possible = required.is_none_or(|required| required == *is_present);
        is_possible.then_some(next)
    }

    fn role(&self, op: &SetOp) -> Role {
        match op {
            SetOp::Contains(_)
            | SetOp::Add {
                was_new: Some(false),
            }
            | SetOp::Remove {
                was_present: Some(false),
            } => Role::Observer,
            SetOp::Add { was_new: None } | SetOp::Remove { was_present: None } => Role::Overwrite,
            SetOp::Add { .. } | SetOp::Remove { .. } => Role::Update,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_reflect_prior_membership() {
        let step = |is_present, op| SetElement.step(&is_present, &op);
        for (was_new, from_absent, from_present) in [
            (None, Some(true), Some(true)),
            (Some(true), Some(true), None),
            (Some(false), None, Some(true)),
        ] {
            assert_eq!(step(false, SetOp::Add { was_new }), from_absent);
            assert_eq!(step(true, SetOp::Add { was_new }), from_present);
            let was_present = was_new;
            let removed = |before: Option<bool>| before.map(|_| false);
            assert_eq!(
                step(true, SetOp::Remove { was_present }),
                removed(from_absent)
            );
            assert_eq!(
                step(false, SetOp::Remove { was_present }),
                removed(from_present)
            );
        }
        assert_eq!(step(true, SetOp::Contains(true)), Some(true));
        assert_eq!(step(true, SetOp::Contains(false)), None);
    }
}
