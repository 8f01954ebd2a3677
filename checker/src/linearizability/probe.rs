//! Finds the states that an object can have at given positions of a non-linearizable history.
//!
//! This repeats the search with a probe at each position: an operation that records the state and
//! changes nothing. The search fails only after it has tried every order, so the probes see every
//! state.

use std::cell::RefCell;

use super::model::{Model, Role};
use super::search::{SearchResult, search};
use crate::budget::Budget;
use crate::history::{Interner, NEVER, TimedOp};

/// Returns the possible states just before each of `positions`, or `None` if the budget runs out.
pub(super) fn states_at<M: Model>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    positions: &[u32],
    budget: &Budget<'_>,
) -> Option<Vec<Vec<M::State>>> {
    // Spread the positions out, to make room for the invocation and return of each probe.
    let spread = |position: u32| match position {
        NEVER => Some(NEVER),
        _ => position
            .checked_mul(3)?
            .checked_add(2)
            .filter(|it| *it != NEVER),
    };
    let timed = |call, ret, op| Some(TimedOp { call, ret, op });
    let real = ops
        .iter()
        .map(|it| timed(spread(it.call)?, spread(it.ret)?, Probed::Op(it.op.clone())));
    let probes = positions.iter().enumerate();
    let probes =
        probes.map(|(index, at)| timed(spread(*at)? - 2, spread(*at)? - 1, Probed::Probe(index)));
    let ops: Vec<_> = real.chain(probes).collect::<Option<_>>()?;
    let seen = RefCell::new(positions.iter().map(|_| Interner::default()).collect());
    let probed = ProbedModel { model, seen };
    let is_complete = matches!(
        search(&probed, &ops, budget, false),
        SearchResult::NotLinearizable { .. }
    );
    is_complete.then(|| {
        probed
            .seen
            .into_inner()
            .into_iter()
            .map(Interner::into_vec)
            .collect()
    })
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum Probed<O> {
    Op(O),
    Probe(usize),
}

struct ProbedModel<'a, M: Model> {
    model: &'a M,
    /// The states that each probe has seen.
    seen: RefCell<Vec<Interner<M::State>>>,
}

impl<M: Model> Model for ProbedModel<'_, M> {
    type Op = Probed<M::Op>;
    type State = M::State;
    type Next = Vec<M::State>;

    fn initial(&self) -> M::State {
        self.model.initial()
    }

    fn step(&self, state: &M::State, op: &Self::Op) -> Vec<M::State> {
        match op {
            Probed::Op(op) => self.model.step(state, op).into_iter().collect(),
            Probed::Probe(index) => {
                self.seen.borrow_mut()[*index].intern(state.clone());
                vec![state.clone()]
            }
        }
    }

    fn role(&self, op: &Self::Op) -> Role {
        match op {
            Probed::Op(op) => self.model.role(op),
            // The search would apply an observer in only one of the possible orders.
            Probed::Probe(_) => Role::Update,
        }
    }
}
