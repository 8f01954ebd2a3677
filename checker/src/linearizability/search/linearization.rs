//! Builds a linearization from the steps of a search, and verifies one against the definition.

use super::problem::{Event, OpId, Problem};
use super::state_space::StateSpace;
use super::trail::Step;
use crate::history::TimedOp;
use crate::linearizability::model::{Model, Role};

/// The reason why an order of operations is not a linearization. Each variant holds the index of
/// the offending operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VerifyError {
    /// The operation is missing, listed twice, or not in the history.
    NotPermutation(u32),
    /// The operation is placed after one that was invoked after it returned.
    RealTimeViolation(u32),
    /// The model does not allow the operation's result at this point in the order.
    IllegalResult(u32),
}

/// Verifies that `order`, a list of indices into `ops`, is a linearization. The check is
/// independent of the algorithm that found the order.
///
/// A linearization lists each completed operation exactly once, and each indeterminate operation at
/// most once. It respects real-time order and satisfies the sequential specification.
///
/// # Errors
///
/// Returns the first violation of these conditions.
pub fn verify<M: Model>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    order: &[u32],
) -> Result<(), VerifyError> {
    let mut is_listed = vec![false; ops.len()];
    let mut last_call = 0;
    let mut states = vec![model.initial()];
    for &id in order {
        let index = id as usize;
        if index >= ops.len() || is_listed[index] {
            return Err(VerifyError::NotPermutation(id));
        }
        is_listed[index] = true;

        let timed = &ops[index];
        if timed.ret < last_call {
            return Err(VerifyError::RealTimeViolation(id));
        }
        last_call = last_call.max(timed.call);

        let mut next_states = Vec::new();
        for next in states.iter().flat_map(|state| model.step(state, &timed.op)) {
            if !next_states.contains(&next) {
                next_states.push(next);
            }
        }
        if next_states.is_empty() {
            return Err(VerifyError::IllegalResult(id));
        }
        states = next_states;
    }

    for (id, timed) in (0..).zip(ops) {
        if !timed.is_indeterminate() && !is_listed[id as usize] {
            return Err(VerifyError::NotPermutation(id));
        }
    }
    Ok(())
}

/// Builds a linearization from the steps of a search, adding the operations that they leave
/// implicit. Each observer is placed at the first state that matches its result. Each overwrite
/// that has no step is placed just before one that has.
pub(super) fn build_linearization(
    problem: &Problem,
    space: &mut StateSpace<'_>,
    steps: &[Step],
) -> Vec<OpId> {
    let mut is_used = vec![false; problem.ops.len()];
    for step in steps {
        is_used[step.id as usize] = true;
    }
    let mut builder = LinearizationBuilder {
        state: space.initial(),
        order: Vec::with_capacity(problem.ops.len()),
        unplaced: Vec::new(),
        is_used,
        problem,
        space,
    };

    let mut steps = steps.iter().peekable();
    for (position, event) in (0..).zip(&problem.events) {
        while let Some(step) = steps.next_if(|step| step.position == position) {
            builder.on_step(step);
        }
        if let Event::Call(id) = *event {
            builder.on_call(id);
        }
    }
    builder.order
}

struct LinearizationBuilder<'a, 's> {
    problem: &'a Problem,
    space: &'a mut StateSpace<'s>,
    order: Vec<OpId>,
    state: u32,
    /// Pending operations that are not among the steps and have not been placed yet.
    unplaced: Vec<OpId>,
    is_used: Vec<bool>,
}

impl LinearizationBuilder<'_, '_> {
    fn on_call(&mut self, id: OpId) {
        if !self.is_used[id as usize] && !self.problem.op(id).is_indeterminate() {
            self.unplaced.push(id);
            self.place_observers();
        }
    }

    fn on_step(&mut self, step: &Step) {
        if self.problem.role(step.id) == Role::Overwrite {
            self.place_if(|builder, id| builder.problem.role(id) == Role::Overwrite);
        }
        self.order.push(step.id);
        self.state = step.state;
        self.place_observers();
    }

    fn place_observers(&mut self) {
        self.place_if(|builder, id| {
            let kind = builder.problem.kinds[id as usize];
            builder.problem.role(id) == Role::Observer
                && builder.space.is_enabled(builder.state, id, kind)
        });
    }

    fn place_if(&mut self, predicate: impl Fn(&mut Self, OpId) -> bool) {
        for id in std::mem::take(&mut self.unplaced) {
            if predicate(self, id) {
                self.order.push(id);
            } else {
                self.unplaced.push(id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::NEVER;
    use crate::models::{Register, RegisterOp};

    const REGISTER: Register<u8> = Register { initial: 0 };

    fn timed(call: u32, ret: u32, op: RegisterOp<u8>) -> TimedOp<RegisterOp<u8>> {
        TimedOp { call, ret, op }
    }

    /// Returns a write that overlaps a read, followed by an indeterminate write and a read of its
    /// value.
    fn ops() -> [TimedOp<RegisterOp<u8>>; 4] {
        [
            timed(0, 3, RegisterOp::Write(1)),
            timed(1, 2, RegisterOp::Read(0)),
            timed(4, NEVER, RegisterOp::Write(2)),
            timed(5, 6, RegisterOp::Read(2)),
        ]
    }

    fn verify_order(order: &[u32]) -> Result<(), VerifyError> {
        verify(&REGISTER, &ops(), order)
    }

    #[test]
    fn accepts_valid_linearization() {
        assert_eq!(verify_order(&[1, 0, 2, 3]), Ok(()));
        let without_read = verify(&REGISTER, &ops()[..3], &[1, 0]);
        assert_eq!(
            without_read,
            Ok(()),
            "the last write need not have happened"
        );
        let with_last_write = verify(&REGISTER, &ops()[..3], &[1, 0, 2]);
        assert_eq!(with_last_write, Ok(()));
    }

    #[test]
    fn rejects_missing_duplicate_and_unknown_ops() {
        assert_eq!(
            verify_order(&[1, 2, 3]),
            Err(VerifyError::NotPermutation(0))
        );
        assert_eq!(
            verify_order(&[1, 0, 0, 2, 3]),
            Err(VerifyError::NotPermutation(0))
        );
        assert_eq!(
            verify_order(&[1, 0, 2, 3, 4]),
            Err(VerifyError::NotPermutation(4))
        );
    }

    #[test]
    fn rejects_real_time_violations() {
        let overlapping = [
            timed(0, 1, RegisterOp::Write(1)),
            timed(2, 4, RegisterOp::Write(2)),
            timed(3, 5, RegisterOp::Write(3)),
        ];
        let verify_overlapping = |order: &[u32]| verify(&REGISTER, &overlapping, order);
        assert_eq!(verify_overlapping(&[0, 2, 1]), Ok(()));
        assert_eq!(
            verify_overlapping(&[1, 0, 2]),
            Err(VerifyError::RealTimeViolation(0))
        );
        // The latest invocation belongs to operation 2, which is not the direct predecessor of 0.
        assert_eq!(
            verify_overlapping(&[2, 1, 0]),
            Err(VerifyError::RealTimeViolation(0))
        );
    }

    #[test]
    fn rejects_illegal_results() {
        assert_eq!(
            verify_order(&[0, 1, 2, 3]),
            Err(VerifyError::IllegalResult(1))
        );
        assert_eq!(
            verify_order(&[1, 0, 3, 2]),
            Err(VerifyError::IllegalResult(3))
        );
    }
}
