//! Depth-first search, which tries one order of steps at a time and backtracks.
//!
//! This is Wing and Gong's algorithm with Lowe's memoization of visited configurations. It uses the
//! same configurations as the breadth-first search, so a cache entry has a fixed size instead of
//! one bit per operation in the history. The stack is on the heap, so a long history cannot
//! overflow the call stack.

use std::cell::RefCell;

use rustc_hash::FxHashMap;

use super::config::Config;
use super::problem::{Event, OpId, Problem};
use super::slot_set::SlotSet;
use super::state_space::StateSpace;
use super::successors::SuccessorGenerator;
use super::{IncrementalSearch, SearchOutcome};
use crate::linearizability::model::Role;

/// Maximum number of visited configurations that a new one is compared with.
const MAX_COMPARISONS: usize = 32;
/// The approximate size of an entry in the table of visited configurations, without its list.
const VISITED_ENTRY_BYTES: usize = 40;

/// A configuration that is still to be explored.
struct Frame<B> {
    /// The number of events passed.
    position: u32,
    /// Whether only the indeterminate operations remain to be tried. They are many and rarely
    /// needed.
    is_resumed: bool,
    config: Config<B>,
}

impl<B> Frame<B> {
    /// Creates the frame for the first visit of a configuration.
    fn new(position: usize, config: Config<B>) -> Self {
        Self {
            position: position as u32,
            is_resumed: false,
            config,
        }
    }
}

/// A return event whose operation could not return without further steps.
#[derive(Clone, Copy)]
struct BlockedReturn {
    position: usize,
    op: OpId,
}

/// The state of a depth-first search.
pub(crate) struct DepthFirstSearch<'a, B> {
    successors: SuccessorGenerator<'a, B>,
    stack: Vec<Frame<B>>,
    /// Visited configurations, keyed by `(position, state ID)`.
    visited: FxHashMap<(u32, u32), Vec<Config<B>>>,
    visited_count: usize,
    /// The latest event at which the search was blocked.
    furthest: Option<BlockedReturn>,
    /// A reusable buffer for successors.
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
            stack: vec![Frame::new(0, successors.initial())],
            visited: FxHashMap::default(),
            visited_count: 0,
            furthest: None,
            next: Vec::new(),
            successors,
        }
    }

    /// Returns the work that was spent on counting indeterminate operations.
    pub(crate) fn usage_work(&self) -> u64 {
        self.successors.usages.work()
    }

    /// Advances to the next return event whose operation is not in `config.satisfied`, and returns
    /// that operation. Returns `None` at the end of the history.
    fn advance_to_unsatisfied(&mut self, config: &mut Config<B>) -> Option<OpId> {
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

                    if let Some(alternative) = self.successors.unsatisfied_alternative(config, id) {
                        let position = self.successors.pending.position;
                        self.stack.push(Frame::new(position, alternative));
                    }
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
        let recent = &visited[visited.len().saturating_sub(MAX_COMPARISONS)..];
        let usages = &self.successors.usages;
        if recent.iter().any(|other| other.subsumes(config, usages)) {
            return true;
        }

        if visited.len() <= MAX_COMPARISONS {
            let before = visited.len();
            visited.retain(|other| !config.subsumes(other, usages));
            self.visited_count -= before - visited.len();
        }
        visited.push(*config);
        self.visited_count += 1;
        false
    }

    /// Pushes the successors of a frame in which the operation `returning` cannot return yet.
    fn expand(&mut self, frame: &Frame<B>, returning: OpId) {
        let position = self.successors.pending.position;
        let config = &frame.config;
        if frame.is_resumed {
            self.successors
                .expand_indeterminate(config, returning, &mut self.next);
        } else {
            let is_subsumed = self.check_and_mark_visited(config);
            if is_subsumed {
                return;
            }
            if !self.successors.problem.indeterminate.is_empty() {
                self.stack.push(Frame {
                    is_resumed: true,
                    ..Frame::new(position, *config)
                });
            }
            self.successors.expand(config, returning, &mut self.next);
        }

        let frames = self.next.drain(..).map(|next| Frame::new(position, next));
        self.stack.extend(frames);
    }
}

impl<B: SlotSet> IncrementalSearch for DepthFirstSearch<'_, B> {
    fn advance(&mut self, steps: u64) -> Option<SearchOutcome> {
        for _ in 0..steps {
            if self.successors.pay_debt() {
                continue;
            }
            let Some(mut frame) = self.stack.pop() else {
                return self
                    .furthest
                    .map(|furthest| SearchOutcome::NotLinearizable(furthest.op));
            };

            while self.successors.pending.position > frame.position as usize {
                self.successors.pending.rewind(self.successors.problem);
            }
            let Some(returning) = self.advance_to_unsatisfied(&mut frame.config) else {
                let order = self.successors.linearization(frame.config.trail);
                return Some(SearchOutcome::Linearizable(order));
            };

            let position = self.successors.pending.position;
            if self
                .furthest
                .is_none_or(|furthest| position > furthest.position)
            {
                self.furthest = Some(BlockedReturn {
                    position,
                    op: returning,
                });
            }
            self.expand(&frame, returning);
        }
        None
    }

    fn memory_bytes(&self) -> usize {
        let configs = self.stack.capacity() + self.visited_count;
        let config_bytes = configs * size_of::<(u32, Config<B>)>();
        let table_bytes = self.visited.capacity() * VISITED_ENTRY_BYTES;
        config_bytes + table_bytes + self.successors.memory_bytes()
    }

    fn position(&self) -> usize {
        self.furthest.map_or(0, |furthest| furthest.position)
    }
}
