//! Breadth-first search, which computes all reachable configurations one event at a time.
//!
//! This is Lowe's just-in-time linearization (*Testing for linearizability*, 2017). Operations are
//! linearized only when some operation must return. Only the current frontier is kept in memory.

use std::cell::RefCell;

use rustc_hash::FxHashSet;

use super::config::{Config, remove_subsumed};
use super::problem::{Event, OpId, Problem};
use super::slot_set::SlotSet;
use super::state_space::StateSpace;
use super::successors::SuccessorGenerator;
use super::trail::Trail;
use super::{Hotspot, IncrementalSearch, SearchOutcome};
use crate::linearizability::model::Role;

/// A position is a hotspot if it took more than 1 / `HOTSPOT_DIVISOR` of all steps.
const HOTSPOT_DIVISOR: u64 = 8;

/// The state of a breadth-first search.
pub(crate) struct BreadthFirstSearch<'a, B> {
    successors: SuccessorGenerator<'a, B>,
    /// The reachable configurations, except those in `worklist`.
    frontier: Vec<Config<B>>,
    /// Configurations in which the returning operation cannot return yet, so that more operations
    /// must be linearized first.
    worklist: Vec<Config<B>>,
    visited: FxHashSet<Config<B>>,
    /// The operation whose return event is being processed.
    returning: Option<OpId>,
    /// The number of steps spent on all return events.
    total_steps: u64,
    /// The number of steps spent on the current return event.
    current_steps: u64,
    /// The earlier position with the highest step count.
    costliest_earlier: PositionCost,
}

/// The work that one return event took.
#[derive(Clone, Copy, Default)]
struct PositionCost {
    steps: u64,
    /// See [`Hotspot::pending_ops`].
    pending_ops: usize,
}

impl<'a, B: SlotSet> BreadthFirstSearch<'a, B> {
    pub(crate) fn new(
        problem: &'a Problem,
        space: &'a RefCell<StateSpace<'a>>,
        with_order: bool,
    ) -> Self {
        let successors = SuccessorGenerator::new(problem, space, with_order);
        Self {
            frontier: vec![successors.initial()],
            worklist: Vec::new(),
            visited: FxHashSet::default(),
            returning: None,
            total_steps: 0,
            current_steps: 0,
            costliest_earlier: PositionCost::default(),
            successors,
        }
    }

    /// Returns the work that was spent on counting indeterminate operations.
    pub(crate) fn usage_work(&self) -> u64 {
        self.successors.usages.work()
    }

    /// Returns statistics on the position that took the most steps, if they are a large share of
    /// the total. In that case, the progress so far does not predict the remaining work.
    pub(crate) fn hotspot(&self) -> Option<Hotspot> {
        let PositionCost { steps, pending_ops } = self.costliest_position();
        let is_hotspot = HOTSPOT_DIVISOR * steps > self.total_steps;
        is_hotspot.then_some(Hotspot { pending_ops })
    }

    /// Returns the highest cost of any position so far, including the current one.
    fn costliest_position(&self) -> PositionCost {
        if self.returning.is_none() || self.current_steps <= self.costliest_earlier.steps {
            return self.costliest_earlier;
        }

        let pending = &self.successors.pending;
        let indeterminate: u32 = pending.indeterminate_counts.iter().sum();
        PositionCost {
            steps: self.current_steps,
            pending_ops: pending.mutators().slots().count() + indeterminate as usize,
        }
    }

    /// Moves past the invocation of an operation.
    fn on_call(&mut self, id: OpId) {
        let problem = self.successors.problem;
        self.successors.pending.advance(problem);
        if problem.role(id) == Role::Observer && !problem.op(id).is_indeterminate() {
            for config in &mut self.frontier {
                self.successors.on_observer_call(config, id);
            }
        }
    }

    /// Fills the worklist with the configurations in which an operation cannot return yet.
    fn start_return(&mut self, id: OpId) {
        let slot = self.successors.problem.slot(id);
        let configs = std::mem::take(&mut self.frontier);
        let alternative = |config: &Config<B>| self.successors.unsatisfied_alternative(config, id);
        self.worklist = configs.iter().filter_map(alternative).collect();
        for config in configs {
            if config.satisfied.contains(slot) {
                self.frontier.push(config);
            } else if alternative(&config).is_none() {
                self.worklist.push(config);
            }
        }

        self.visited.clear();
        self.returning = Some(id);
        self.current_steps = 0;
    }

    /// Expands one configuration from the worklist.
    fn expand(&mut self, returning: OpId) {
        let slot = self.successors.problem.slot(returning);
        let Some(config) = self.worklist.pop() else {
            return;
        };
        let start = self.worklist.len();
        self.successors
            .expand_indeterminate(&config, returning, &mut self.worklist);
        self.successors
            .expand(&config, returning, &mut self.worklist);

        // Keep only the new successors in which the operation still cannot return.
        let mut new_len = start;
        for index in start..self.worklist.len() {
            let successor = self.worklist[index];
            let is_new = self.visited.insert(successor);
            if !is_new {
                continue;
            }
            if successor.satisfied.contains(slot) {
                self.frontier.push(successor);
            } else {
                self.worklist[new_len] = successor;
                new_len += 1;
            }
        }
        self.worklist.truncate(new_len);
    }

    fn finish_return(&mut self, returning: OpId) {
        self.costliest_earlier = self.costliest_position();

        let slot = self.successors.problem.slot(returning);
        self.successors.pending.advance(self.successors.problem);
        for config in &mut self.frontier {
            config.release_slot(slot);
            config.ends_in_unobserved_overwrite = false;
        }
        remove_subsumed(&mut self.frontier, &self.successors.usages);
        self.returning = None;
    }

    /// Builds the linearization of a configuration in the frontier.
    fn linearization(&self) -> Vec<OpId> {
        let trail = self
            .frontier
            .first()
            .map_or(Trail::ROOT, |config| config.trail);
        self.successors.linearization(trail)
    }
}

impl<B: SlotSet> IncrementalSearch for BreadthFirstSearch<'_, B> {
    fn advance(&mut self, steps: u64) -> Option<SearchOutcome> {
        for _ in 0..steps {
            let Some(returning) = self.returning else {
                match self.successors.problem.events.get(self.position()) {
                    Some(&Event::Call(id)) => self.on_call(id),
                    Some(&Event::Return(id)) => self.start_return(id),
                    None => return Some(SearchOutcome::Linearizable(self.linearization())),
                }
                continue;
            };

            self.total_steps += 1;
            self.current_steps += 1;
            if self.successors.pay_debt() {
                continue;
            }
            if !self.worklist.is_empty() {
                self.expand(returning);
            } else if self.frontier.is_empty() {
                return Some(SearchOutcome::NotLinearizable(returning));
            } else {
                self.finish_return(returning);
            }
        }
        None
    }

    fn memory_bytes(&self) -> usize {
        let configs = self.frontier.capacity() + self.worklist.capacity() + self.visited.capacity();
        configs * size_of::<Config<B>>() + self.successors.memory_bytes()
    }

    fn position(&self) -> usize {
        self.successors.pending.position
    }
}
