//! Depth-first search, which tries one order of steps at a time and backtracks.
//!
//! This is Wing and Gong's algorithm with Lowe's memoization of visited configurations. It uses the
//! same configurations as the breadth-first search, so a cache entry has a fixed size instead of
//! one bit per operation in the history. The stack is on the heap, so a long history cannot
//! overflow the call stack.

use std::cell::RefCell;

use rustc_hash::FxHashMap;

use super::config::Config;
use super::problem::{Event, Problem};
use super::slot_set::SlotSet;
use super::state_space::StateSpace;
use super::successors::SuccessorGenerator;
use super::{IncrementalSearch, SearchOutcome};
use crate::linearizability::model::Role;

/// Maximum number of visited configurations that a new one is compared with.
const MAX_COMPARISONS: usize = 32;

/// The state of a depth-first search.
pub(crate) struct DepthFirstSearch<'a, B> {
    successors: SuccessorGenerator<'a, B>,
    /// Configurations still to explore, with their positions. The flag is set if only the
    /// indeterminate operations remain to be tried, which are many and rarely needed.
    stack: Vec<(u32, bool, Config<B>)>,
    /// Visited configurations, keyed by `(position, state ID)`.
    visited: FxHashMap<(u32, u32), Vec<Config<B>>>,
    visited_count: usize,
    /// The furthest position at which an operation could not return without further steps, and the
    /// index of that operation.
    furthest: Option<(usize, u32)>,
    next: Vec<Config<B>>,
}

impl<'a, B: SlotSet> DepthFirstSearch<'a, B> {
    pub(crate) fn new(
        problem: &'a Problem,
        space: &'a RefCell<StateSpace<'a>>,
        with_order: bool,
    ) -> Self {
        let successors = SuccessorGenerator::new(problem, space, with_order);
        Self {
            stack: vec![(0, false, successors.initial())],
            visited: FxHashMap::default(),
            visited_count: 0,
            furthest: None,
            next: Vec::new(),
            successors,
        }
    }

    /// Advances to the next return event whose operation is not in `config.satisfied`, and returns
    /// that operation. Returns `None` at the end of the history.
    fn advance_to_unsatisfied(&mut self, config: &mut Config<B>) -> Option<u32> {
        let problem = self.successors.problem;
        while self.successors.pending.position < problem.events.len() {
            match problem.events[self.successors.pending.position] {
                Event::Call(id) => {
                    self.successors.pending.advance(problem);
                    let op = problem.op(id);
                    if problem.role(id) == Role::Observer && !op.is_indeterminate() {
                        self.successors.on_observer_call(config, id);
                    }
                }
                Event::Return(id) => {
                    let slot = problem.slot(id);
                    if !config.satisfied.contains(slot) {
                        return Some(id);
                    }
                    let alternative = self.successors.unsatisfied_alternative(config, id);
                    let position = self.successors.pending.position as u32;
                    self.stack
                        .extend(alternative.map(|alternative| (position, false, alternative)));
                    self.successors.pending.advance(problem);
                    config.release_slot(slot);
                    config.ends_in_unobserved_overwrite = false;
                }
            }
        }
        None
    }

    /// Returns whether a configuration visited at this position subsumes `config`. If none does,
    /// records `config` as visited. A configuration that ends in an unobserved overwrite is never
    /// cached.
    fn check_and_mark_visited(&mut self, config: &Config<B>) -> bool {
        if config.ends_in_unobserved_overwrite {
            return false;
        }
        let key = (self.successors.pending.position as u32, config.state);
        let visited = self.visited.entry(key).or_default();
        let from = visited.len().saturating_sub(MAX_COMPARISONS);
        let usages = &self.successors.usages;
        if visited[from..].iter().any(|t| t.subsumes(config, usages)) {
            return true;
        }
        if visited.len() <= MAX_COMPARISONS {
            let before = visited.len();
            visited.retain(|t| !config.subsumes(t, usages));
            self.visited_count -= before - visited.len();
        }
        visited.push(*config);
        self.visited_count += 1;
        false
    }
}

impl<B: SlotSet> IncrementalSearch for DepthFirstSearch<'_, B> {
    fn advance(&mut self, steps: u64) -> Option<SearchOutcome> {
        for _ in 0..steps {
            if self.successors.pay_debt() {
                continue;
            }
            let Some((position, is_resumed, mut config)) = self.stack.pop() else {
                return self
                    .furthest
                    .map(|(_, id)| SearchOutcome::NotLinearizable(id));
            };
            while self.successors.pending.position > position as usize {
                self.successors.pending.rewind(self.successors.problem);
            }
            let Some(returning) = self.advance_to_unsatisfied(&mut config) else {
                return Some(SearchOutcome::Linearizable(
                    self.successors.linearization(config.trail),
                ));
            };
            let position = self.successors.pending.position;
            if self
                .furthest
                .is_none_or(|(furthest, _)| position > furthest)
            {
                self.furthest = Some((position, returning));
            }
            if is_resumed {
                self.successors
                    .expand_indeterminate(&config, returning, &mut self.next);
            } else if !self.check_and_mark_visited(&config) {
                let has_more = !self.successors.problem.indeterminate.is_empty();
                self.stack
                    .extend(has_more.then_some((position as u32, true, config)));
                self.successors.expand(&config, returning, &mut self.next);
            }
            let next = self.next.drain(..).map(|c| (position as u32, false, c));
            self.stack.extend(next);
        }
        None
    }

    fn memory_bytes(&self) -> usize {
        let configs = self.stack.capacity() + self.visited_count;
        let memory = configs * size_of::<(u32, Config<B>)>() + self.visited.capacity() * 40;
        memory + self.successors.memory_bytes()
    }

    fn position(&self) -> usize {
        self.furthest.map_or(0, |(position, _)| position)
    }
}
