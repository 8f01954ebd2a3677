//! Test support for the fast paths and the search: small random histories and a brute-force
//! linearizability oracle.

use rand::{Rng, RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxHashSet;

use crate::history::{NEVER, TimedOp};
use crate::linearizability::Model;

/// The seeded random number generator for test histories.
pub(crate) type SeededRng = ChaCha8Rng;

/// Returns the number of random cases per test: 5,000, or the value of the `CASES` environment
/// variable at compile time.
pub(crate) fn case_count() -> u64 {
    let cases = option_env!("CASES").and_then(|n| n.parse().ok());
    cases.unwrap_or(5_000)
}

/// Runs `test` once per case, passing the seed and a generator seeded with it.
pub(crate) fn for_each_case(test: impl Fn(u64, &mut SeededRng)) {
    for_every_nth_case(1, test);
}

/// Like [`for_each_case`], for a test whose cases are about `step` times as expensive.
pub(crate) fn for_every_nth_case(step: usize, test: impl Fn(u64, &mut SeededRng)) {
    for seed in (0..case_count()).step_by(step) {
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
    let all: u32 = (1 << ops.len()) - 1;
    let completed = (0..ops.len()).filter(|i| !ops[*i].is_indeterminate());
    let completed: u32 = completed.map(|i| 1 << i).sum();
    let mut visited = FxHashSet::default();
    let mut stack = vec![(0, model.initial())];
    while let Some((done, state)) = stack.pop() {
        if done & completed == completed {
            return true;
        }
        if !visited.insert((done, state.clone())) {
            continue;
        }
        let is_remaining = |i: &usize| (all & !done) >> i & 1 == 1;
        let first_ret = (0..ops.len())
            .filter(is_remaining)
            .map(|i| ops[i].ret)
            .min();
        for i in (0..ops.len()).filter(is_remaining) {
            if first_ret.is_some_and(|ret| ops[i].call < ret) {
                let next = model.step(&state, &ops[i].op);
                stack.extend(next.into_iter().map(|state| (done | 1 << i, state)));
            }
        }
    }
    false
}

/// The timing of a random history: the interval of each operation and a linearization order. Some
/// operations are indeterminate, and about half of those have no effect.
pub(crate) struct HistoryShape {
    /// The `(invocation, return)` positions of each operation.
    spans: Vec<(u32, u32)>,
    /// Operation indices in linearization order, each with whether the operation takes effect.
    order: Vec<(usize, bool)>,
}

impl HistoryShape {
    /// Generates a shape with two to nine operations on up to four processes.
    pub(crate) fn generate(random: &mut SeededRng) -> Self {
        let (count, processes) = (random.random_range(2..=9), random.random_range(2..=4));
        let mut free_at = vec![0.0; processes];
        let mut spans: Vec<(f64, f64, f64)> = Vec::new();
        for _ in 0..count {
            let process = random.random_range(0..processes);
            let call: f64 = free_at[process] + random.random_range(0.0..4.0);
            let ret = call + random.random_range(1.0..12.0);
            free_at[process] = ret;
            spans.push((call, ret, random.random_range(call..ret)));
        }
        let mut events: Vec<(f64, usize, bool)> = Vec::new();
        for (i, (call, ret, _)) in spans.iter().enumerate() {
            events.extend([(*call, i, false), (*ret, i, true)]);
        }
        events.sort_by(|a, b| a.0.total_cmp(&b.0));
        let mut ranked = vec![(0, 0); count];
        for (position, (_, i, is_return)) in (0u32..).zip(events) {
            let span: &mut (u32, u32) = &mut ranked[i];
            *(if is_return { &mut span.1 } else { &mut span.0 }) = position;
        }
        let mut order: Vec<usize> = (0..count).collect();
        order.sort_by(|a, b| spans[*a].2.total_cmp(&spans[*b].2));
        let order = order.into_iter().map(|i| (i, true)).collect();
        Self {
            spans: ranked,
            order,
        }
        .with_indeterminate(random)
    }

    /// Makes more operations indeterminate, up to about half of them on average.
    pub(crate) fn with_many_indeterminate(mut self, random: &mut SeededRng) -> Self {
        for _ in 0..random.random_range(0..5) {
            self = self.with_indeterminate(random);
        }
        self
    }

    fn with_indeterminate(mut self, random: &mut SeededRng) -> Self {
        for (i, has_effect) in &mut self.order {
            if one_in(random, 8) {
                self.spans[*i].1 = NEVER;
                *has_effect = one_in(random, 2);
            }
        }
        self
    }

    /// Returns `(call, ret, has_effect)` for each operation, in linearization order.
    pub(crate) fn iter_linearized(&self) -> impl Iterator<Item = (u32, u32, bool)> {
        let spans = self
            .order
            .iter()
            .map(|(i, has_effect)| (self.spans[*i], *has_effect));
        spans.map(|((call, ret), has_effect)| (call, ret, has_effect))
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
        let mut ops: Vec<Option<TimedOp<O>>> = self.spans.iter().map(|_| None).collect();
        for (i, has_effect) in &self.order {
            let (call, ret) = self.spans[*i];
            let op = generate_op(random, ret != NEVER, *has_effect);
            ops[*i] = Some(TimedOp { call, ret, op });
        }
        ops.into_iter().flatten().collect()
    }
}

/// Returns a random element of `items`, or `None` if it is empty.
pub(crate) fn choose<'a, T>(random: &mut SeededRng, items: &'a [T]) -> Option<&'a T> {
    let at = random.next_u32() as usize;
    (!items.is_empty()).then(|| &items[at % items.len()])
}
