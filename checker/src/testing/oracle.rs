//! Test support for the fast paths and the search: small random histories and a brute-force
//! linearizability oracle.

use std::ops::Range;

use proptest::test_runner::{Config, RngSeed};
use rand::{Rng, RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxHashSet;

use crate::history::{Endpoint, NEVER, TimedOp};
use crate::linearizability::Model;

/// The seeded random number generator for test histories.
pub(crate) type SeededRng = ChaCha8Rng;

/// These cases are cheaper than those of proptest, and some anomalies appear in only one of a few
/// thousand.
const CASES_PER_PROPTEST_CASE: u64 = 20;

/// Returns the seeds of the random cases. `PROPTEST_CASES` and `PROPTEST_RNG_SEED` control them, as
/// for the other property tests.
fn case_seeds() -> Range<u64> {
    let config = Config::default();
    let count = u64::from(config.cases) * CASES_PER_PROPTEST_CASE;
    let first = match config.rng_seed {
        RngSeed::Fixed(seed) => seed << 32,
        _ => 0,
    };
    first..first + count
}

/// Runs `test` once per case, passing the seed and a generator seeded with it.
pub(crate) fn for_each_case(test: impl FnMut(u64, &mut SeededRng)) {
    for_every_nth_case(1, test);
}

/// Like [`for_each_case`], for a test whose cases are about `step` times as expensive.
pub(crate) fn for_every_nth_case(step: usize, mut test: impl FnMut(u64, &mut SeededRng)) {
    for seed in case_seeds().step_by(step) {
        test(seed, &mut SeededRng::seed_from_u64(seed));
    }
}

/// Returns true with probability 1 / `n`.
pub(crate) fn one_in(random: &mut SeededRng, n: u32) -> bool {
    random.random_range(0..n) == 0
}

/// Returns whether `ops` is linearizable, by exhaustive search. Takes exponential time and supports
/// at most 31 operations.
pub(crate) fn is_linearizable<M: Model>(model: &M, ops: &[TimedOp<M::Op>]) -> bool {
    // A set of operations has one bit for each index.
    let bit = |index: usize| 1_u32 << index;
    let completed_ops: u32 = (0..ops.len())
        .filter(|&index| !ops[index].is_indeterminate())
        .map(bit)
        .sum();

    let mut visited = FxHashSet::default();
    let mut stack = vec![(0, model.initial())];
    while let Some((linearized_ops, state)) = stack.pop() {
        if linearized_ops & completed_ops == completed_ops {
            return true;
        }
        let is_new = visited.insert((linearized_ops, state.clone()));
        if !is_new {
            continue;
        }

        // An operation can come next if it was invoked before any remaining one returned.
        let remaining_ops = (0..ops.len()).filter(|&index| linearized_ops & bit(index) == 0);
        let first_ret = remaining_ops.clone().map(|index| ops[index].ret).min();
        for index in remaining_ops {
            if first_ret.is_some_and(|ret| ops[index].call < ret) {
                for next in model.step(&state, &ops[index].op) {
                    stack.push((linearized_ops | bit(index), next));
                }
            }
        }
    }
    false
}

/// The timing of a random history: the interval of each operation and a linearization order. Some
/// operations are indeterminate, and about half of those have no effect.
pub(crate) struct HistoryShape {
    /// The operations in linearization order.
    ops: Vec<OpShape>,
}

/// The timing of one operation.
struct OpShape {
    /// The index of the operation in the history.
    index: usize,
    call: u32,
    ret: u32,
    /// The time of the linearization point.
    effect_time: f64,
    has_effect: bool,
}

impl HistoryShape {
    /// Generates a shape with two to nine operations on up to four processes.
    pub(crate) fn generate(random: &mut SeededRng) -> Self {
        let op_count: usize = random.random_range(2..=9);
        let process_count = random.random_range(2..=4);

        let mut free_at = vec![0.0; process_count];
        let mut ops = Vec::new();
        let mut events = Vec::new();
        for index in 0..op_count {
            let process = random.random_range(0..process_count);
            let call_time: f64 = free_at[process] + random.random_range(0.0..4.0);
            let return_time = call_time + random.random_range(1.0..12.0);
            free_at[process] = return_time;
            events.push((call_time, index, Endpoint::Call));
            events.push((return_time, index, Endpoint::Return));
            ops.push(OpShape {
                index,
                call: 0,
                ret: 0,
                effect_time: random.random_range(call_time..return_time),
                has_effect: true,
            });
        }

        // The position of an event is the rank of its time.
        events.sort_by(|(left_time, ..), (right_time, ..)| left_time.total_cmp(right_time));
        for (position, (_, index, endpoint)) in (0..).zip(events) {
            match endpoint {
                Endpoint::Call => ops[index].call = position,
                Endpoint::Return => ops[index].ret = position,
            }
        }

        ops.sort_by(|left, right| left.effect_time.total_cmp(&right.effect_time));
        Self { ops }.with_indeterminate(random)
    }

    /// Makes more operations indeterminate, up to about half of them on average.
    pub(crate) fn with_many_indeterminate(mut self, random: &mut SeededRng) -> Self {
        for _ in 0..random.random_range(0..5) {
            self = self.with_indeterminate(random);
        }
        self
    }

    fn with_indeterminate(mut self, random: &mut SeededRng) -> Self {
        for op in &mut self.ops {
            if one_in(random, 8) {
                op.ret = NEVER;
                op.has_effect = one_in(random, 2);
            }
        }
        self
    }

    /// Returns `(call, ret, has_effect)` for each operation, in linearization order.
    pub(crate) fn iter_linearized(&self) -> impl Iterator<Item = (u32, u32, bool)> {
        self.ops.iter().map(|op| (op.call, op.ret, op.has_effect))
    }

    /// Builds a history with this shape by calling `generate_op` for each operation in
    /// linearization order.
    ///
    /// `generate_op` receives whether the operation completes and whether it takes effect. It is
    /// responsible for tracking the state of the object.
    pub(crate) fn build_history<O>(
        &self,
        random: &mut SeededRng,
        mut generate_op: impl FnMut(&mut SeededRng, bool, bool) -> O,
    ) -> Vec<TimedOp<O>> {
        let mut ops: Vec<Option<TimedOp<O>>> = self.ops.iter().map(|_| None).collect();
        for shape in &self.ops {
            ops[shape.index] = Some(TimedOp {
                call: shape.call,
                ret: shape.ret,
                op: generate_op(random, shape.ret != NEVER, shape.has_effect),
            });
        }
        ops.into_iter().flatten().collect()
    }
}

/// Returns a random element of `items`, or `None` if it is empty.
pub(crate) fn choose<'a, T>(random: &mut SeededRng, items: &'a [T]) -> Option<&'a T> {
    let draw = random.next_u32() as usize;
    if items.is_empty() {
        return None;
    }
    Some(&items[draw % items.len()])
}
