//! The scheduler, which picks the next thread to run.

use std::collections::VecDeque;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::command::SchedulingPolicy as Policy;

/// The maximum number of consecutive system calls by one thread while others are runnable.
pub(crate) const MAX_CONSECUTIVE_SYSCALLS: u32 = 200;

/// The run queue and its scheduling policy.
#[derive(Debug)]
pub(crate) struct Scheduler<T> {
    ready: VecDeque<T>,
    policy: Policy,
    rng: ChaCha8Rng,
    consecutive_syscalls: u32,
}

impl<T: Copy + PartialEq> Scheduler<T> {
    /// Creates a scheduler with an empty run queue.
    pub(crate) fn new(policy: Policy) -> Self {
        let seed = match policy {
            Policy::Fair => 0,
            Policy::Explore { seed, .. } => seed,
        };
        Self {
            ready: VecDeque::new(),
            policy,
            rng: ChaCha8Rng::seed_from_u64(seed),
            consecutive_syscalls: 0,
        }
    }

    /// Appends a runnable thread to the run queue.
    pub(crate) fn enqueue(&mut self, thread: T) {
        self.ready.push_back(thread);
    }

    /// Removes a thread from the run queue.
    pub(crate) fn remove(&mut self, thread: T) {
        self.ready.retain(|t| *t != thread);
    }

    /// Dequeues the next thread among those that satisfy `may_run`, and starts a new time slice.
    pub(crate) fn pick_next(&mut self, may_run: impl Fn(T) -> bool) -> Option<T> {
        self.consecutive_syscalls = 0;
        let index = match self.policy {
            Policy::Fair => self.ready.iter().position(|t| may_run(*t))?,
            Policy::Explore { .. } => {
                let eligible: Vec<usize> = (0..self.ready.len())
                    .filter(|&i| may_run(self.ready[i]))
                    .collect();
                *eligible.get(self.rng.random_range(0..eligible.len().max(1)))?
            }
        };
        self.ready.remove(index)
    }

    /// Returns whether any queued thread satisfies `predicate`.
    pub(crate) fn any(&self, predicate: impl Fn(T) -> bool) -> bool {
        self.ready.iter().any(|t| predicate(*t))
    }

    /// Counts a system call by the running thread. If the thread should yield after this call,
    /// returns the number of calls in its time slice.
    pub(crate) fn record_syscall(&mut self) -> Option<u32> {
        self.consecutive_syscalls += 1;
        let should_yield = match self.policy {
            Policy::Fair => self.consecutive_syscalls >= MAX_CONSECUTIVE_SYSCALLS,
            Policy::Explore { yield_one_in, .. } => {
                self.consecutive_syscalls >= MAX_CONSECUTIVE_SYSCALLS
                    || self.rng.random_range(0..yield_one_in.max(1)) == 0
            }
        };
        should_yield.then_some(self.consecutive_syscalls)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(policy: Policy) -> Vec<u32> {
        let mut scheduler = Scheduler::new(policy);
        (0..20).for_each(|t| scheduler.enqueue(t));
        std::iter::from_fn(|| scheduler.pick_next(|_| true)).collect()
    }

    #[test]
    fn fair_policy_is_fifo() {
        assert_eq!(order(Policy::Fair), (0..20).collect::<Vec<_>>());
    }

    #[test]
    fn explore_policy_is_seeded_and_runs_every_thread() {
        let explore = |seed| {
            order(Policy::Explore {
                seed,
                yield_one_in: 8,
            })
        };
        assert_eq!(explore(1), explore(1));
        assert_ne!(explore(1), explore(2));
        let mut all = explore(3);
        all.sort_unstable();
        assert_eq!(all, (0..20).collect::<Vec<_>>());
    }

    #[test]
    fn skipped_thread_keeps_its_queue_position() {
        let mut scheduler = Scheduler::new(Policy::Fair);
        (0..3).for_each(|t| scheduler.enqueue(t));
        assert_eq!(scheduler.pick_next(|t| t != 0), Some(1));
        assert_eq!(scheduler.pick_next(|_| true), Some(0));
    }
}
