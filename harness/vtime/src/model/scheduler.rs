//! The scheduler, which picks the next thread to run.
//!
//! Under exploration, each decision is a hash of the identity of its event: the node's latest
//! input, the thread, the kind of event, and how often the thread has had that event since. An
//! additional event therefore leaves the decisions about other events as they are.

use std::collections::{BTreeMap, VecDeque};

use super::entropy::stable_hash;
use crate::command::SchedulingPolicy as Policy;

/// The kind of event for joining the run queue. The other kinds identify switch points.
const ENQUEUE_EVENT: u64 = u64::MAX;

/// The number of distinct events after which a node without input starts counting again.
const MAX_COUNTED_EVENTS: usize = 1 << 16;

/// An identity of a thread that is the same in every run.
#[derive(Clone, Copy)]
pub(crate) struct ThreadName {
    pub(crate) node: usize,
    pub(crate) virtual_tid: i32,
}

/// An entry of the run queue.
#[derive(Debug)]
struct ReadyThread<T> {
    rank: u64,
    thread: T,
}

/// The counters that identify the events of one node.
#[derive(Debug, Default)]
struct NodeEvents {
    input_count: u64,
    /// The count of each event since the last input, by the hash of the event.
    counts: BTreeMap<u64, u64>,
}

/// The run queue and its scheduling policy.
#[derive(Debug)]
pub(crate) struct Scheduler<T> {
    /// The runnable threads, ordered by their ranks.
    ready: VecDeque<ReadyThread<T>>,
    /// The rank of the thread that was picked last. New ranks start here, so no thread starves.
    current_rank: u64,
    policy: Policy,
    /// The event counters, by node.
    events: BTreeMap<usize, NodeEvents>,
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
        let events = self.events.entry(node).or_default();
        events.input_count += 1;
        events.counts.clear();
    }

    /// Adds a runnable thread to the run queue: at its end, or at a random place.
    pub(crate) fn enqueue(&mut self, thread: T, name: ThreadName) {
        // The delay is roughly exponential, so every queued thread is equally likely to be next.
        let delay = match self.draw(name, ENQUEUE_EVENT, b"") {
            Some(hash) => (u64::from(hash.leading_zeros()) << 16) | (hash & 0xffff),
            None => 0,
        };

        let rank = self.current_rank + delay;
        let index = self.ready.partition_point(|entry| entry.rank <= rank);
        self.ready.insert(index, ReadyThread { rank, thread });
    }

    /// Removes a thread from the run queue.
    pub(crate) fn remove(&mut self, thread: T) {
        self.ready.retain(|entry| entry.thread != thread);
    }

    /// Makes a queued thread the next one to run.
    pub(crate) fn move_to_front(&mut self, thread: T) {
        self.remove(thread);
        let rank = self
            .ready
            .front()
            .map_or(self.current_rank, |first| first.rank);
        self.ready.push_front(ReadyThread { rank, thread });
    }

    /// Dequeues the next thread among those that satisfy `may_run`.
    pub(crate) fn pick_next(&mut self, may_run: impl Fn(T) -> bool) -> Option<T> {
        let index = self.ready.iter().position(|entry| may_run(entry.thread))?;
        let entry = self.ready.remove(index)?;
        self.current_rank = entry.rank;
        Some(entry.thread)
    }

    /// Returns whether any queued thread satisfies `predicate`.
    pub(crate) fn any(&self, predicate: impl Fn(T) -> bool) -> bool {
        self.ready.iter().any(|entry| predicate(entry.thread))
    }

    /// Returns whether the thread is suspended at the event whose identity has this hash.
    pub(crate) fn is_switch(&self, hash: u64) -> bool {
        match self.policy {
            Policy::Fair => false,
            Policy::Explore { yield_one_in, .. } => hash.is_multiple_of(yield_one_in.max(1).into()),
        }
    }

    /// Counts an event and returns the hash of its identity, or `None` under the fair policy.
    pub(crate) fn draw(&mut self, name: ThreadName, kind: u64, detail: &[u8]) -> Option<u64> {
        let Policy::Explore { seed, .. } = self.policy else {
            return None;
        };
        Some(self.identify(seed, name, kind, detail))
    }

    /// Counts an event and returns the hash of its identity.
    pub(crate) fn identify(
        &mut self,
        seed: u64,
        name: ThreadName,
        kind: u64,
        detail: &[u8],
    ) -> u64 {
        let events = self.events.entry(name.node).or_default();
        let identity = [seed, events.input_count, name.virtual_tid as u64, kind];
        let event = stable_hash(&identity, detail);
        if events.counts.len() >= MAX_COUNTED_EVENTS {
            events.input_count += 1;
            events.counts.clear();
        }
        let count = events.counts.entry(event).or_default();
        *count += 1;
        stable_hash(&[event, *count], b"")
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

    fn name(virtual_tid: i32) -> ThreadName {
        ThreadName {
            node: 0,
            virtual_tid,
        }
    }

    fn order(policy: Policy) -> Vec<i32> {
        let mut scheduler = Scheduler::new(policy);
        for thread in 0..20 {
            scheduler.enqueue(thread, name(thread));
        }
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
            let mut yield_steps = Vec::new();
            for step in 0..100 {
                for _ in 0..extra_calls {
                    scheduler.draw(name(1), 4, b"log");
                }
                let hash = scheduler.draw(name(1), 4, b"state").unwrap();
                if scheduler.is_switch(hash) {
                    yield_steps.push(step);
                }
            }
            yield_steps
        };
        assert_eq!(yields(0), yields(3));
        assert!((15..35).contains(&yields(0).len()));
    }

    #[test]
    fn skipped_thread_keeps_its_queue_position() {
        let mut scheduler = Scheduler::new(Policy::Fair);
        for thread in 0..3 {
            scheduler.enqueue(thread, name(thread));
        }
        assert_eq!(scheduler.pick_next(|thread| thread != 0), Some(1));
        assert_eq!(scheduler.pick_next(|_| true), Some(0));
    }
}
