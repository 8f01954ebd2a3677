//! Generates the successors of a search configuration.
//!
//! These reductions keep the number of successors small without changing the verdict:
//!
//! - An observer, such as a read, is linearized at the first state that matches its result. It does
//!   not affect other operations, so the search never branches on it.
//! - An overwrite, such as a write, needs no step of its own if another overwrite is linearized
//!   while it is pending. Placed just before that one, it has no visible effect. It is then
//!   *satisfied*, but can still be linearized later if its value is needed.
//! - An overwrite is therefore useful only if its value is observed: it satisfies an observer, or
//!   enables the update in the next step. An overwrite that satisfies no observer is *unobserved*,
//!   and is never directly followed by another overwrite.
//! - A returning overwrite is either already satisfied or is linearized now, after any other steps.
//!   No other overwrite is tried just to satisfy it, because that one could equally well follow it.
//! - Among identical operations, the one that returns first is linearized first.
//! - Identical indeterminate operations are counted rather than distinguished.
//!
//! Linearizing as late as possible is Lowe's just-in-time linearization (*Testing for
//! linearizability*, 2017). The reductions for overwrites are specific to this crate, and are
//! tested against a brute-force search.

use std::cell::RefCell;

use super::config::Config;
use super::linearization::build_linearization;
use super::pending_ops::PendingOps;
use super::problem::{OpId, Problem};
use super::slot_set::SlotSet;
use super::state_space::{StateSpace, UsageTable};
use super::trail::Trail;
use crate::linearizability::model::Role;

/// The number of indeterminate operations that can be tried in the time of one step.
const KINDS_PER_STEP: u64 = 4;

/// Generates the successors of configurations.
pub(crate) struct SuccessorGenerator<'a, B> {
    pub(crate) problem: &'a Problem,
    /// The state space, shared by the breadth-first and depth-first searches.
    space: &'a RefCell<StateSpace<'a>>,
    pub(crate) usages: UsageTable,
    pub(crate) trail: Trail,
    pub(crate) pending: PendingOps<B>,
    /// The slot of the returning operation, as a singleton set.
    returning: B,
    next_states: Vec<u32>,
    /// Work that has not been counted as steps yet.
    debt: u64,
    has_indeterminate_updates: bool,
}

impl<'a, B: SlotSet> SuccessorGenerator<'a, B> {
    pub(crate) fn new(
        problem: &'a Problem,
        space: &'a RefCell<StateSpace<'a>>,
        with_order: bool,
    ) -> Self {
        Self {
            space,
            usages: UsageTable::new(),
            trail: Trail::new(with_order),
            pending: PendingOps::new(problem),
            returning: B::default(),
            next_states: Vec::new(),
            debt: 0,
            has_indeterminate_updates: problem
                .indeterminate
                .iter()
                .any(|identical| problem.role(identical[0]) == Role::Update),
            problem,
        }
    }

    /// Returns the configuration before the first event.
    pub(crate) fn initial(&self) -> Config<B> {
        Config {
            state: self.space.borrow_mut().initial(),
            usage: UsageTable::EMPTY,
            linearized: B::default(),
            satisfied: B::default(),
            ends_in_unobserved_overwrite: false,
            trail: Trail::ROOT,
        }
    }

    /// Handles the invocation of an observer, which is satisfied if its result matches the current
    /// state.
    pub(crate) fn on_observer_call(&self, config: &mut Config<B>, id: OpId) {
        if self.is_enabled(config.state, id) {
            config.satisfied = config.satisfied.union(B::singleton(self.problem.slot(id)));
        }
    }

    /// Returns a copy of `config` in which the returning overwrite is unsatisfied, which forces it
    /// to be linearized now. This is the last position at which its value can be used. Returns
    /// `None` if the operation is not an overwrite or is already linearized.
    pub(crate) fn unsatisfied_alternative(
        &self,
        config: &Config<B>,
        returning: OpId,
    ) -> Option<Config<B>> {
        let bit = B::singleton(self.problem.slot(returning));
        let is_unused =
            self.problem.role(returning) == Role::Overwrite && !config.linearized.intersects(bit);
        is_unused.then(|| Config {
            satisfied: config.satisfied.difference(bit),
            ..*config
        })
    }

    /// Appends to `out` the successors of a configuration in which the operation `returning` cannot
    /// return yet. The successors that linearize `returning` itself come last, so that a
    /// depth-first search tries them first. Indeterminate operations are left out.
    pub(crate) fn expand(&mut self, config: &Config<B>, returning: OpId, out: &mut Vec<Config<B>>) {
        self.returning = B::singleton(self.problem.slot(returning));

        let candidates: Vec<usize> = self.pending.candidates(config.linearized).collect();
        let candidate_ops = candidates.iter().map(|&slot| self.pending.op_by_slot[slot]);
        self.prefetch(config.state, candidate_ops);

        let mut returning_slot = None;
        for slot in candidates {
            if config.ends_in_unobserved_overwrite && self.pending.overwrites.contains(slot) {
                continue;
            }
            if self.returning.contains(slot) {
                returning_slot = Some(slot);
            } else {
                self.linearize_slot(config, slot, out);
            }
        }
        if let Some(slot) = returning_slot {
            self.linearize_slot(config, slot, out);
        }
    }

    /// Tells the model which operations are about to be tried in `state`.
    fn prefetch(&self, state: u32, mut ids: impl Iterator<Item = OpId>) {
        self.space.borrow().system.prefetch(state, &mut ids);
    }

    fn linearize_slot(&mut self, config: &Config<B>, slot: usize, out: &mut Vec<Config<B>>) {
        let id = self.pending.op_by_slot[slot];
        let bit = B::singleton(slot);
        let mut base = *config;
        base.linearized = base.linearized.union(bit);
        base.satisfied = base.satisfied.union(bit);
        self.push_successors(&base, config.state, id, id, out);
    }

    /// Returns whether the next step must be skipped, to pay for earlier work.
    pub(crate) fn pay_debt(&mut self) -> bool {
        if self.debt == 0 {
            return false;
        }
        self.debt -= 1;
        true
    }

    /// Like [`Self::expand`], for the indeterminate operations.
    pub(crate) fn expand_indeterminate(
        &mut self,
        config: &Config<B>,
        returning: OpId,
        out: &mut Vec<Config<B>>,
    ) {
        self.returning = B::singleton(self.problem.slot(returning));

        // Kinds are numbered in order of their first invocation.
        let invoked_counts = &self.pending.indeterminate_counts;
        let kind_count = invoked_counts.partition_point(|&count| count > 0) as u32;
        self.debt += u64::from(kind_count) / KINDS_PER_STEP;

        let next_of_each_kind = (0..kind_count).filter_map(|kind| {
            let used_count = self.usages.count(config.usage, kind);
            let identical = &self.problem.indeterminate[kind as usize];
            identical.get(used_count as usize).copied()
        });
        self.prefetch(config.state, next_of_each_kind.chain([returning]));

        for kind in 0..kind_count {
            let used_count = self.usages.count(config.usage, kind);
            if used_count == self.pending.indeterminate_counts[kind as usize] {
                continue;
            }
            let identical = &self.problem.indeterminate[kind as usize];
            let id = identical[0];
            let instance_id = identical[used_count as usize];
            let is_overwrite = self.problem.role(id) == Role::Overwrite;
            if is_overwrite && config.ends_in_unobserved_overwrite {
                continue;
            }

            let start = out.len();
            self.push_successors(config, config.state, id, instance_id, out);
            for next in &mut out[start..] {
                next.usage = self.usages.increment(config.usage, kind);
            }
        }
    }

    /// Appends one successor for each state that `id` can produce from `before`. `base` must
    /// already count a pending operation as linearized. `trail_id` is the operation to record in
    /// the trail.
    fn push_successors(
        &mut self,
        base: &Config<B>,
        before: u32,
        id: OpId,
        trail_id: OpId,
        out: &mut Vec<Config<B>>,
    ) {
        let is_overwrite = self.problem.role(id) == Role::Overwrite;
        let mut next = std::mem::take(&mut self.next_states);
        next.clear();
        let kind = self.problem.kinds[id as usize];
        self.space.borrow_mut().step(before, id, kind, &mut next);

        for &state in &next {
            let is_indeterminate = self.problem.op(id).is_indeterminate();
            if is_indeterminate && state == before && !is_overwrite {
                continue;
            }

            let mut config = *base;
            config.state = state;
            if is_overwrite {
                // The other pending overwrites can be placed just before this one, so they may now
                // return. The returning one is excluded, because `unsatisfied_alternative` decides
                // whether it gets a step of its own.
                let other_overwrites = self.pending.overwrites.difference(self.returning);
                config.satisfied = config.satisfied.union(other_overwrites);
            }

            // Observers that match the previous state are already satisfied.
            let newly_satisfied = if state == before {
                B::default()
            } else {
                self.newly_satisfied(&config)
            };
            config.satisfied = config.satisfied.union(newly_satisfied);
            config.ends_in_unobserved_overwrite = is_overwrite && newly_satisfied == B::default();
            if self.is_dead_end(&config) {
                continue;
            }

            let position = self.pending.position;
            config.trail = self.trail.push(base.trail, trail_id, position, state);
            out.push(config);
        }
        self.next_states = next;
    }

    /// Returns whether `config` ends in an unobserved overwrite that nothing can follow. Only an
    /// update can follow one, unless the overwrite lets an operation return.
    fn is_dead_end(&self, config: &Config<B>) -> bool {
        config.ends_in_unobserved_overwrite
            && !config.satisfied.intersects(self.returning)
            && !self.has_indeterminate_updates
            && self.pending.updates.is_subset(config.linearized)
    }

    /// Returns the unsatisfied pending observers whose results match the state of `config`.
    fn newly_satisfied(&self, config: &Config<B>) -> B {
        let mut newly_satisfied = B::default();
        for slot in self.pending.observers.difference(config.satisfied).slots() {
            let id = self.pending.op_by_slot[slot];
            if self.is_enabled(config.state, id) {
                newly_satisfied = newly_satisfied.union(B::singleton(slot));
            }
        }
        newly_satisfied
    }

    fn is_enabled(&self, state: u32, id: OpId) -> bool {
        let kind = self.problem.kinds[id as usize];
        self.space.borrow_mut().is_enabled(state, id, kind)
    }

    /// Builds the linearization that ends at this trail index. It is empty if the trail is
    /// disabled.
    pub(crate) fn linearization(&self, trail: u32) -> Vec<OpId> {
        match self.trail.path(trail) {
            Some(steps) => build_linearization(self.problem, &mut self.space.borrow_mut(), &steps),
            None => Vec::new(),
        }
    }

    /// Returns the approximate memory usage in bytes, excluding the shared state space.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.usages.memory_bytes() + self.trail.memory_bytes()
    }
}
