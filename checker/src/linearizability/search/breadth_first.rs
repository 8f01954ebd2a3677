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
    /// The total number of steps, and the number spent on the current return event.
    steps: [u64; 2],
    /// The highest step count of any earlier position, and the hotspot at that position.
    costliest: (u64, Hotspot),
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
            steps: [0; 2],
            costliest: (0, Hotspot { pending_ops: 0 }),
            successors,
        }
    }

    /// Returns statistics on the position that took the most steps, if they are a large share of
    /// the total. In that case, the progress so far does not predict the remaining work.
    pub(crate) fn hotspot(&self) -> Option<Hotspot> {
        let (steps, hotspot) = self.current_if_costliest().unwrap_or(self.costliest);
        (HOTSPOT_DIVISOR * steps > self.steps[0]).then_some(hotspot)
    }

    /// Returns the step count and hotspot of the current position, if it is the costliest so far.
    fn current_if_costliest(&self) -> Option<(u64, Hotspot)> {
        let [_, current_steps] = self.steps;
        (self.returning.is_some() && current_steps > self.costliest.0).then(|| {
            let pending = &self.successors.pending;
            let indeterminate: u32 = pending.indeterminate_counts.iter().sum();
            let pending_ops = pending.mutators().slots().count() + indeterminate as usize;
            (current_steps, Hotspot { pending_ops })
        })
    }

    fn process_event(&mut self) {
        match self.successors.problem.events[self.successors.pending.position] {
            Event::Call(id) => {
                self.successors.pending.advance(self.successors.problem);
                let op = self.successors.problem.op(id);
                if self.successors.problem.role(id) == Role::Observer && !op.is_indeterminate() {
                    for config in &mut self.frontier {
                        self.successors.on_observer_call(config, id);
                    }
                }
            }
            Event::Return(id) => {
                let slot = self.successors.problem.slot(id);
                let all = std::mem::take(&mut self.frontier);
                let alternatives = all
                    .iter()
                    .filter_map(|c| self.successors.unsatisfied_alternative(c, id));
                self.worklist = alternatives.collect();
                for config in all {
                    if config.satisfied.contains(slot) {
                        self.frontier.push(config);
                    } else if self
                        .successors
                        .unsatisfied_alternative(&config, id)
                        .is_none()
                    {
                        self.worklist.push(config);
                    }
                }
                self.visited.clear();
                self.returning = Some(id);
                self.steps[1] = 0;
            }
        }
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
        let mut kept = start;
        for at in start..self.worklist.len() {
            let config = self.worklist[at];
            if !self.visited.insert(config) {
                continue;
            }
            if config.satisfied.contains(slot) {
                self.frontier.push(config);
            } else {
                self.worklist[kept] = config;
                kept += 1;
            }
        }
        self.worklist.truncate(kept);
    }

    fn finish_return(&mut self, returning: OpId) {
        self.costliest = self.current_if_costliest().unwrap_or(self.costliest);
        let slot = self.successors.problem.slot(returning);
        self.successors.pending.advance(self.successors.problem);
        for config in &mut self.frontier {
            config.release_slot(slot);
            config.ends_in_unobserved_overwrite = false;
        }
        remove_subsumed(&mut self.frontier, &self.successors.usages);
        self.returning = None;
    }
}

impl<B: SlotSet> IncrementalSearch for BreadthFirstSearch<'_, B> {
    fn advance(&mut self, steps: u64) -> Option<SearchOutcome> {
        for _ in 0..steps {
            let Some(returning) = self.returning else {
                if self.successors.pending.position == self.successors.problem.events.len() {
                    let trail = self.frontier.first().map_or(Trail::ROOT, |c| c.trail);
                    return Some(SearchOutcome::Linearizable(
                        self.successors.linearization(trail),
                    ));
                }
                self.process_event();
                continue;
            };
            self.steps = self.steps.map(|steps| steps + 1);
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
