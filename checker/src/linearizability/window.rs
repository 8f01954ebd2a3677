//! Extracts a small non-linearizable window around the operation at which a search failed.
//!
//! A window only relaxes the constraints of the full history, so if the window is not linearizable,
//! neither is the history:
//!
//! - Operations invoked after the failing operation returned are dropped.
//! - Operations before the start of the window are replaced by the set of states they could
//!   produce.
//!
//! [`minimize`](super::minimize) then shrinks the window further. It cannot start from the full
//! history, because each of its trials runs a search, and most of a long history cannot be removed
//! one piece at a time.

use crate::budget::Budget;
use crate::history::{Interner, NEVER, TimedOp};
use crate::linearizability::model::{Model, Role};
use crate::linearizability::probe::states_at;
use crate::linearizability::search::{SearchResult, search};

/// Maximum length of a history whose witness starts from the initial state of a custom model.
const MAX_WHOLE_OPS: usize = 32;
/// Maximum number of possible states at the start of a window.
const MAX_STATES: usize = 4_096;
/// Maximum number of model steps spent computing the start states.
const MAX_STEPS: usize = 1 << 20;
/// Maximum number of states generated while computing the start states, including duplicates.
const MAX_GENERATED_STATES: usize = 1 << 16;

/// A subset of a history's operations that is not linearizable.
#[derive(Debug)]
pub(super) struct Window<S, O> {
    /// The index of each operation in its object's subhistory, in invocation order.
    pub(super) op_indices: Vec<u32>,
    /// The operations themselves, parallel to `op_indices`. Those that cross a boundary of the
    /// window are made indeterminate.
    pub(super) timed_ops: Vec<TimedOp<O>>,
    /// The possible states at the start of the window. Empty means the model's initial state.
    pub(super) start_states: Vec<S>,
}

impl<S: Clone, O: Clone> Window<S, O> {
    /// Returns whether the window is linearizable from some start state, or `None` if the budget
    /// runs out.
    pub(super) fn is_linearizable<M: Model<State = S, Op = O>>(
        &self,
        model: &M,
        budget: &Budget<'_>,
    ) -> Option<bool> {
        let result = match &self.start_states[..] {
            [] => search(model, &self.timed_ops, budget, false),
            starts => search(
                &MultiStartModel { model, starts },
                &self.timed_ops,
                budget,
                false,
            ),
        };
        match result {
            SearchResult::Linearizable(_) => Some(true),
            SearchResult::NotLinearizable { .. } => Some(false),
            SearchResult::Undecided(_) => None,
        }
    }

    /// Returns a copy with only the operations whose index in the window satisfies `is_kept`.
    pub(super) fn filter(&self, is_kept: impl Fn(usize) -> bool) -> Self {
        let kept: Vec<usize> = (0..self.op_indices.len())
            .filter(|at| is_kept(*at))
            .collect();
        Self {
            op_indices: kept.iter().map(|at| self.op_indices[*at]).collect(),
            timed_ops: kept.iter().map(|at| self.timed_ops[*at].clone()).collect(),
            start_states: self.start_states.clone(),
        }
    }
}

/// Returns a window that ends when the non-linearizable operation `stuck` returns.
///
/// Doubles the window size until the window is not linearizable. Falls back to the whole prefix of
/// the history if no smaller window is found.
pub(super) fn extract<M: Model>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    stuck: u32,
    budget: &Budget<'_>,
) -> Window<M::State, M::Op> {
    let end = ops[stuck as usize].ret;
    let whole = extract_range(model, ops, 0, end);
    let Some(starts) = reachable_states(model, &whole.timed_ops) else {
        return whole;
    };
    let returns = whole.timed_ops.iter().map(|timed| timed.ret);
    let mut returns: Vec<u32> = returns.filter(|ret| *ret != NEVER).collect();
    returns.sort_unstable();
    let sizes = std::iter::successors(Some(4), |size| Some(2 * size));
    let windows = sizes
        .take_while(|size| *size < returns.len())
        .map(|size| Window {
            start_states: starts.clone(),
            ..extract_range(model, ops, returns[returns.len() - size], end)
        });
    let is_smaller = |window: &Window<_, _>| window.op_indices.len() < whole.op_indices.len();
    let mut windows = windows.take_while(is_smaller);
    let found = windows
        .find(|window| budget.run_trial(|budget| is_non_linearizable(model, window, budget)));
    found.unwrap_or(whole)
}

/// Like [`extract`], but each window starts from the states that the earlier operations really lead
/// to. This needs no enumeration of states, but repeats the search once.
pub(super) fn extract_by_probing<M: Model>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    stuck: u32,
    budget: &Budget<'_>,
) -> Window<M::State, M::Op> {
    let end = ops[stuck as usize].ret;
    let whole = extract_range(model, ops, 0, end);
    if whole.op_indices.len() <= MAX_WHOLE_OPS {
        return whole;
    }
    let mut returns: Vec<u32> = whole.timed_ops.iter().map(|timed| timed.ret).collect();
    returns.retain(|ret| *ret != NEVER);
    returns.sort_unstable();
    let sizes = std::iter::successors(Some(4), |size| Some(2 * size));
    let cuts = sizes.map_while(|size| Some(returns[returns.len().checked_sub(size + 1)?] + 1));
    let cuts: Vec<u32> = cuts.collect();
    let states = states_at(model, &whole.timed_ops, &cuts, budget).unwrap_or_default();
    let mut windows = cuts.iter().zip(states).map(|(from, start_states)| Window {
        start_states,
        ..extract_range(model, ops, *from, end)
    });
    let found = windows
        .find(|window| budget.run_trial(|budget| is_non_linearizable(model, window, budget)));
    found.unwrap_or(whole)
}

/// Returns the operations that overlap the positions `from` to `end`. An operation that crosses
/// either boundary becomes indeterminate, because it may take effect outside the window.
fn extract_range<M: Model>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    from: u32,
    end: u32,
) -> Window<M::State, M::Op> {
    let is_inside = |(_, timed): &(u32, &TimedOp<_>)| timed.call < end && timed.ret >= from;
    let inside = (0..).zip(ops).filter(is_inside).map(|(op, timed)| {
        let mut timed = timed.clone();
        if timed.call < from || timed.ret > end {
            timed.ret = NEVER;
        }
        (op, timed)
    });
    let is_indeterminate_read =
        |timed: &TimedOp<_>| timed.is_indeterminate() && model.role(&timed.op) == Role::Observer;
    let (ops, witness) = inside
        .filter(|(_, timed)| !is_indeterminate_read(timed))
        .unzip();
    Window {
        op_indices: ops,
        timed_ops: witness,
        start_states: Vec::new(),
    }
}

/// Returns `true` if the window is not linearizable from any of its start states. Returns `false`
/// if it is linearizable or the budget runs out.
pub(super) fn is_non_linearizable<M: Model>(
    model: &M,
    window: &Window<M::State, M::Op>,
    budget: &Budget<'_>,
) -> bool {
    window.is_linearizable(model, budget) == Some(false)
}

/// Returns a superset of the states that `ops` can produce, or `None` if there are too many.
fn reachable_states<M: Model>(model: &M, ops: &[TimedOp<M::Op>]) -> Option<Vec<M::State>> {
    let (mut states, mut distinct) = (Interner::default(), Interner::default());
    states.intern(model.initial());
    let (mut changes, mut change_count) = (Vec::new(), 0);
    for op in ops.iter().map(|timed| &timed.op) {
        let role = model.role(op);
        change_count += usize::from(role == Role::Update);
        let next_id = distinct.as_slice().len();
        if (distinct.intern(op) as usize) < next_id {
            continue;
        }
        match role {
            Role::Observer => {}
            Role::Overwrite => {
                let next = model.step(&states.as_slice()[0], op).into_iter();
                next.for_each(|state| _ = states.intern(state));
            }
            Role::Update => changes.push(op),
        }
    }
    let (mut at, mut generated) = (0, 0);
    // Each update takes effect at most once, so the number of updates bounds the search depth.
    for _ in 0..change_count {
        let reached = states.as_slice().len();
        while at < reached {
            let count = states.as_slice().len();
            if count > MAX_STATES
                || at * changes.len() > MAX_STEPS
                || generated > MAX_GENERATED_STATES
            {
                return None;
            }
            for op in &changes {
                for state in model.step(&states.as_slice()[at], op) {
                    generated += 1;
                    states.intern(state);
                }
            }
            at += 1;
        }
    }
    let states = states.into_vec();
    (states.len() <= MAX_STATES).then_some(states)
}

/// Adapts a model to start from any of several states. The state `None` represents all of them,
/// until the first operation is applied.
struct MultiStartModel<'a, M: Model> {
    model: &'a M,
    starts: &'a [M::State],
}

impl<M: Model> Model for MultiStartModel<'_, M> {
    type Op = M::Op;
    type State = Option<M::State>;
    type Next = Vec<Option<M::State>>;

    fn initial(&self) -> Self::State {
        None
    }

    fn step(&self, state: &Self::State, op: &M::Op) -> Vec<Self::State> {
        let starts = match state {
            Some(state) => std::slice::from_ref(state),
            None if self.model.role(op) == Role::Overwrite => &self.starts[..1],
            None => self.starts,
        };
        let after = |state| self.model.step(state, op).into_iter().map(Some);
        if let [state] = starts {
            return after(state).collect();
        }
        let mut next = Interner::default();
        for state in starts.iter().flat_map(after) {
            next.intern(state);
        }
        next.into_vec()
    }

    fn role(&self, op: &M::Op) -> Role {
        match self.model.role(op) {
            // A read can rule out start states, which changes the state of this model.
            Role::Observer => Role::Update,
            role => role,
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;
    use crate::models::{Container, ContainerOp as Op, Discipline, Register, RegisterOp};
    use crate::testing::oracle::{HistoryShape, for_each_case, is_linearizable, one_in};

    /// Generates a register history with few distinct values, so that most cases need the search.
    fn generate_history(
        random: &mut crate::testing::oracle::SeededRng,
    ) -> Vec<TimedOp<RegisterOp<u8>>> {
        let shape = HistoryShape::generate(random);
        let mut held = 0;
        let mut ops = shape.build_history(random, |random, is_known, has_effect| {
            let (from, to) = (random.random_range(0..3), random.random_range(0..3));
            let is_wrong = one_in(random, 5);
            match random.random_range(0..3) {
                0 => RegisterOp::Read(if is_wrong { from } else { held }),
                1 => {
                    held = if has_effect { to } else { held };
                    RegisterOp::Write(to)
                }
                _ => {
                    let succeeded = is_known.then_some((from == held) != is_wrong);
                    held = if has_effect && from == held { to } else { held };
                    RegisterOp::Cas {
                        from,
                        to,
                        succeeded,
                    }
                }
            }
        });
        ops.sort_by_key(|timed| timed.call);
        ops
    }

    #[test]
    fn reachable_states_are_bounded_by_operation_count() {
        let container = Container::new(Discipline::Unordered);
        let inputs = [Op::Put(1), Op::Put(1), Op::TakeUnknown];
        let ops: Vec<TimedOp<Op<u8>>> = (0..)
            .zip(inputs)
            .map(|(call, op)| TimedOp {
                call,
                ret: NEVER,
                op,
            })
            .collect();
        let states =
            reachable_states(&container, &ops).expect("the state count is within the limit");
        assert_eq!(states, [vec![], vec![1], vec![1, 1], vec![1, 1, 1]]);
    }

    #[test]
    fn windows_are_not_linearizable() {
        let model = Register { initial: 0 };
        let (found, smaller) = (std::cell::Cell::new(0), std::cell::Cell::new(0));
        for_each_case(|seed, random| {
            let ops = generate_history(random);
            let SearchResult::NotLinearizable { op: stuck, .. } =
                search(&model, &ops, &Budget::DEFAULT, false)
            else {
                return;
            };
            let window = extract(&model, &ops, stuck, &Budget::DEFAULT);
            assert!(window.op_indices.contains(&stuck), "seed {seed}");
            let has_linearization = if window.start_states.is_empty() {
                is_linearizable(&model, &window.timed_ops)
            } else {
                let mut models = window
                    .start_states
                    .iter()
                    .map(|start| Register { initial: *start });
                models.any(|model| is_linearizable(&model, &window.timed_ops))
            };
            assert!(!has_linearization, "seed {seed}: {ops:?}");
            found.set(found.get() + 1);
            smaller.set(smaller.get() + u32::from(window.op_indices.len() < ops.len()));
        });
        assert!(found.get() > 1000, "{found:?}");
        assert!(smaller.get() * 2 > found.get(), "{smaller:?} of {found:?}");
    }
}
