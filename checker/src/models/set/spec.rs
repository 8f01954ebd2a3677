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
        let (required_state, next_state) = match *op {
            SetOp::Add { was_new } => (was_new.map(|was_new| !was_new), true),
            SetOp::Remove { was_present } => (was_present, false),
            SetOp::Contains(result) => (Some(result), result),
        };
        let is_possible = required_state.is_none_or(|required_state| required_state == *is_present);
        is_possible.then_some(next_state)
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

        let add = |was_new| SetOp::Add { was_new };
        assert_eq!(step(false, add(None)), Some(true));
        assert_eq!(step(true, add(None)), Some(true));
        assert_eq!(step(false, add(Some(true))), Some(true));
        assert_eq!(step(true, add(Some(true))), None);
        assert_eq!(step(false, add(Some(false))), None);
        assert_eq!(step(true, add(Some(false))), Some(true));

        let remove = |was_present| SetOp::Remove { was_present };
        assert_eq!(step(true, remove(None)), Some(false));
        assert_eq!(step(false, remove(None)), Some(false));
        assert_eq!(step(true, remove(Some(true))), Some(false));
        assert_eq!(step(false, remove(Some(true))), None);
        assert_eq!(step(true, remove(Some(false))), None);
        assert_eq!(step(false, remove(Some(false))), Some(false));

        assert_eq!(step(true, SetOp::Contains(true)), Some(true));
        assert_eq!(step(true, SetOp::Contains(false)), None);
    }
}
