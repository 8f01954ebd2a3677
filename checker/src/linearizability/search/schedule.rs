//! Lets the search strategies take turns.
//!
//! The two just-in-time strategies take equal numbers of steps, and usually finish in linear time.
//! Whatever work they do beyond that, the search in invocation order does too. The total is
//! therefore a constant multiple of that search's work, plus a term that is linear in the history.

use std::cell::RefCell;

use super::breadth_first::BreadthFirstSearch;
use super::call_order::CallOrderSearch;
use super::depth_first::DepthFirstSearch;
use super::problem::Problem;
use super::slot_set::SlotSet;
use super::state_space::StateSpace;
use super::{IncrementalSearch, SearchOutcome, SearchProgress, SearchResult};
use crate::budget::Budget;

/// Maximum length of a slice, which is the number of steps that each search runs between two budget
/// checks. A slice takes well under a millisecond.
const MAX_SLICE_STEPS: u64 = 256;
/// The number of steps between budget checks is halved when memory usage grows by more than
/// `memory_bytes / MEMORY_GROWTH_DIVISOR` between two checks.
const MEMORY_GROWTH_DIVISOR: usize = 64;
/// Number of budget steps charged per search step.
pub(super) const STEP_COST: u64 = 32;
/// The work of a just-in-time step apart from its transitions. See [`StateSpace::work`].
const WORK_PER_STEP: u64 = 2;
/// The work for each passed event that the search in invocation order does not match.
const HEAD_START_PER_EVENT: u64 = 64;
/// The model steps that are added to it if no operation is indeterminate. The search in invocation
/// order then rarely wins, and would only slow down a model with costly steps.
const HEAD_START_MODEL_STEPS: u64 = 4;

/// The search in invocation order, and its share of the work.
struct Fallback<'a> {
    problem: &'a Problem,
    space: &'a RefCell<StateSpace<'a>>,
    with_order: bool,
    /// The search, from its first turn on.
    search: Option<CallOrderSearch<'a>>,
    work: u64,
}

impl Fallback<'_> {
    /// Runs the search until it has done `work` in total, or has finished.
    fn catch_up(&mut self, work: u64) -> Option<SearchOutcome> {
        while self.work < work {
            let search = self.search.get_or_insert_with(|| {
                CallOrderSearch::new(self.problem, self.space, self.with_order)
            });
            let work_before = self.space.borrow().work;
            let outcome = search.advance(1);
            self.work += self.space.borrow().work - work_before;
            if outcome.is_some() {
                return outcome;
            }
        }
        None
    }
}

/// Runs all strategies until one finishes, or the budget runs out.
pub(super) fn run_interleaved<'a, B: SlotSet>(
    problem: &'a Problem,
    space: &'a RefCell<StateSpace<'a>>,
    budget: &Budget<'_>,
    with_order: bool,
) -> SearchResult {
    let mut breadth = BreadthFirstSearch::<B>::new(problem, space, with_order);
    let mut depth = DepthFirstSearch::<B>::new(problem, space, with_order);
    let mut fallback = Fallback {
        problem,
        space,
        with_order,
        search: None,
        work: 0,
    };
    let mut head_start_per_event = HEAD_START_PER_EVENT;
    if problem.indeterminate.is_empty() {
        head_start_per_event += HEAD_START_MODEL_STEPS * space.borrow().system.step_cost();
    }

    let mut step_count = 0;
    let mut slice = 1;
    let mut previous_bytes = 0;
    loop {
        if let Some(outcome) = depth.advance(slice).or_else(|| breadth.advance(slice)) {
            return outcome.into();
        }
        step_count += 2 * slice;

        let mut events = breadth.position().max(depth.position());
        let transition_work = space.borrow().work - fallback.work;
        let usage_work = breadth.usage_work() + depth.usage_work();
        let work = WORK_PER_STEP * step_count + transition_work + usage_work;
        let head_start = head_start_per_event * events as u64;
        if let Some(outcome) = fallback.catch_up(work.saturating_sub(head_start)) {
            return outcome.into();
        }

        let mut bytes =
            space.borrow().memory_bytes() + breadth.memory_bytes() + depth.memory_bytes();
        if let Some(search) = &fallback.search {
            bytes += search.memory_bytes();
            events = events.max(search.position());
        }
        report_progress(problem, events, budget);
        if let Some(exhausted) = budget.spend(2 * slice * STEP_COST, bytes) {
            return SearchResult::Undecided(SearchProgress {
                position: problem.event_position(events),
                explored_events: breadth.position(),
                total_events: problem.events.len(),
                hotspot: breadth.hotspot(),
                exhausted,
            });
        }

        // With large states, a few steps can exhaust the memory budget, so check more often.
        let growth = bytes.saturating_sub(previous_bytes);
        slice = if growth > budget.memory_bytes / MEMORY_GROWTH_DIVISOR {
            (slice / 2).max(1)
        } else {
            (slice * 2).min(MAX_SLICE_STEPS)
        };
        previous_bytes = bytes;
    }
}

/// Runs only the search in invocation order, which supports any number of pending operations.
pub(super) fn run_in_call_order<'a>(
    problem: &'a Problem,
    space: &'a RefCell<StateSpace<'a>>,
    budget: &Budget<'_>,
    with_order: bool,
) -> SearchResult {
    let mut search = CallOrderSearch::new(problem, space, with_order);
    loop {
        if let Some(outcome) = search.advance(MAX_SLICE_STEPS) {
            return outcome.into();
        }

        report_progress(problem, search.position(), budget);
        let bytes = space.borrow().memory_bytes() + search.memory_bytes();
        if let Some(exhausted) = budget.spend(MAX_SLICE_STEPS * STEP_COST, bytes) {
            return SearchResult::Undecided(SearchProgress {
                position: problem.event_position(search.position()),
                explored_events: 0,
                total_events: problem.events.len(),
                hotspot: None,
                exhausted,
            });
        }
    }
}

fn report_progress(problem: &Problem, events: usize, budget: &Budget<'_>) {
    (budget.on_progress)(format_args!(
        "explained {events} of the {} events of an object",
        problem.events.len()
    ));
}
