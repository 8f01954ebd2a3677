//! The scheduler, which picks the next thread to run.
//!
//! Under exploration, each decision is a hash of the identity of its event: the node's latest
//! input, the thread, the kind of event, and how often the thread has had that event since. An
//! additional event therefore leaves the decisions about other events as they are.

use std::collections::{BTreeMap, VecDeque};

use super::entropy::stable_hash;
use crate::command::SchedulingPolicy as Policy;

/// The node index and the virtual ID of a thread.
pub(crate) type ThreadName = (usize, i32);

/// The run queue and its scheduling policy.
#[derive(Debug)]
pub(crate) struct Scheduler<T> {
    /// The runnable threads, ordered by their ranks.
    ready: VecDeque<(u64, T)>,
    /// The rank of the thread that was picked last. New ranks start here, so no thread starves.
    current_rank: u64,
    policy: Policy,
    /// For each node, the number of its inputs, and the count of each event since the last one.
    events: BTreeMap<usize, (u64, BTreeMap<u64, u64>)>,
    /// Set after a long time slice, during which a waiting thread may have become runnable.
    needs_wakeup_check: bool,
}

impl<T: Copy + PartialEq> Scheduler<T> {
    /// Creates a scheduler with an empty run queue.
    pub(crate) fn new(policy: Policy) -> Self {
        Self {
            ready: VecDeque::new(),
            current_rank: 0,
            policy,
            events: BTreeMap::new(),
            needs_wakeup_check: false,
        }
    }

    /// Asks for the blocked threads to be checked before the next thread is picked.
    pub(crate) fn request_wakeup_check(&mut self) {
        self.needs_wakeup_check = true;
    }

    /// Returns whether such a check was requested, and clears the request.
    pub(crate) fn take_wakeup_check(&mut self) -> bool {
        std::mem::take(&mut self.needs_wakeup_check)
    }

    /// Records that a node has received a message.
    pub(crate) fn on_input(&mut self, node: usize) {
        let (inputs, counts) = self.events.entry(node).or_default();
        *inputs += 1;
        counts.clear();
    }

    /// Adds a runnable thread to the run queue: at its end, or at a random place.
    pub(crate) fn enqueue(&mut self, thread: T, name: ThreadName) {
        // The delay is roughly exponential, so every queued thread is equally likely to be next.
        let delay = self
            .draw(name, u64::MAX, b"")
            .map_or(0, |it| u64::from(it.leading_zeros()) << 16 | it & 0xffff);
        let rank = self.current_rank + delay;
        self.ready.insert(
            self.ready.partition_point(|it| it.0 <= rank),
            (rank, thread),
        );
    }

    /// Removes a thread from the run queue.
    pub(crate) fn remove(&mut self, thread: T) {
        self.ready.retain(|it| it.1 != thread);
    }

    /// Dequeues the next thread among those that satisfy `may_run`.
    pub(crate) fn pick_next(&mut self, may_run: impl Fn(T) -> bool) -> Option<T> {
        let index = self.ready.iter().position(|it| may_run(it.1))?;
        let (rank, thread) = self.ready.remove(index)?;
        self.current_rank = rank;
        Some(thread)
    }

    /// Returns whether any queued thread satisfies `predicate`.
    pub(crate) fn any(&self, predicate: impl Fn(T) -> bool) -> bool {
        self.ready.iter().any(|it| predicate(it.1))
    }

    /// Decides whether a thread yields after the system call `number`, which may have a `path`.
    pub(crate) fn draw_yield(&mut self, name: ThreadName, number: i64, path: &[u8]) -> bool {
        let Policy::Explore { yield_one_in, .. } = self.policy else {
            return false;
        };
        self.draw(name, number.cast_unsigned(), path)
            .is_some_and(|it| it.is_multiple_of(yield_one_in.max(1).into()))
    }

    fn draw(&mut self, (node, thread): ThreadName, kind: u64, detail: &[u8]) -> Option<u64> {
        let Policy::Explore { seed, .. } = self.policy else {
            return None;
        };
        let (inputs, counts) = self.events.entry(node).or_default();
        let event = stable_hash(&[seed, *inputs, thread as u64, kind], detail);
        let count = counts.entry(event).or_default();
        *count += 1;
        Some(stable_hash(&[event, *count], b""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn explore(seed: u64) -> Policy {
        Policy::Explore {
            seed,
            yield_one_in: 4,
        }
    }

    fn order(policy: Policy) -> Vec<i32> {
        let mut scheduler = Scheduler::new(policy);
        (0..20).for_each(|t| scheduler.enqueue(t, (0, t)));
        std::iter::from_fn(|| scheduler.pick_next(|_| true)).collect()
    }

    #[test]
    fn fair_policy_is_fifo() {
        assert_eq!(order(Policy::Fair), (0..20).collect::<Vec<_>>());
    }

    #[test]
    fn explore_policy_is_seeded_and_runs_every_thread() {
        let mut all = order(explore(1));
        assert_eq!(all, order(explore(1)));
        assert_ne!(all, order(explore(2)));
        all.sort_unstable();
        assert_eq!(all, (0..20).collect::<Vec<_>>());
    }

    #[test]
    fn other_calls_do_not_change_a_decision() {
        let yields = |extra_calls| {
            let mut scheduler = Scheduler::<i32>::new(explore(1));
            Vec::from_iter((0..100).filter(|_| {
                (0..extra_calls).for_each(|_| _ = scheduler.draw_yield((0, 1), 4, b"log"));
                scheduler.draw_yield((0, 1), 4, b"state")
            }))
        };
        assert_eq!(yields(0), yields(3));
        assert!((15..35).contains(&yields(0).len()));
    }

    #[test]
    fn skipped_thread_keeps_its_queue_position() {
        let mut scheduler = Scheduler::new(Policy::Fair);
        (0..3).for_each(|t| scheduler.enqueue(t, (0, t)));
        assert_eq!(scheduler.pick_next(|t| t != 0), Some(1));
        assert_eq!(scheduler.pick_next(|_| true), Some(0));
    }
}
