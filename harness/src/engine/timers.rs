//! The engine's timer queue, ordered by deadline and then by insertion order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::TimeNs;

/// A scheduled event. The first field is the index of the client, link, node or fault. Timers are
/// never cancelled, so each handler checks whether its timer is still relevant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// A client may invoke its next operation.
    Client(usize),
    /// A client's request may have timed out.
    Timeout(usize),
    /// A client retries an operation that the node has not finished yet.
    Retry(usize),
    /// A client's lease expires.
    LeaseExpiry(usize),
    /// A link has a message to deliver.
    Link(usize),
    /// The time to become ready, or for a task to exit, expires for this node and incarnation.
    ReadyTimeout(usize, u32),
    /// The planned fault with this index starts.
    FaultStart(usize),
    /// The planned fault with this index starts to wait for a message.
    TriggerArmed(usize),
    /// The planned fault with this index stops waiting for a message.
    TriggerTimeout(usize),
    /// The planned fault with this index ends.
    FaultEnd(usize),
    /// A segment that this end of a connection sent may be due.
    Stream(vtime::End),
    /// This adapter receives `init` again.
    AdapterInit(usize),
    /// The adapters are asked for the leader.
    LeaderPoll,
    /// The `leader` request to a client's adapter may have timed out.
    LeaderTimeout(usize),
    /// The time in which the adapters must name the first leader expires.
    ElectionTimeout,
    /// A server restarts after an unexpected exit.
    Restart(usize),
    /// The checks of a scenario are evaluated again.
    CheckRound,
    /// The request of a `get` check on this connection may have timed out.
    Probe(vtime::ConnectionId),
    /// A transcript may have reached a deadline.
    Script,
    /// The current phase may have reached its deadline.
    Phase,
}

/// A priority queue of timers. Timers with equal deadlines fire in insertion order.
#[derive(Debug, Default)]
pub(super) struct TimerQueue {
    /// The timers, as (deadline, insertion sequence number, timer).
    heap: BinaryHeap<Reverse<(TimeNs, u64, Timer)>>,
    sequence: u64,
}

impl TimerQueue {
    /// Schedules `timer` to fire at `time_ns`.
    pub(super) fn schedule(&mut self, time_ns: TimeNs, timer: Timer) {
        self.sequence += 1;
        self.heap.push(Reverse((time_ns, self.sequence, timer)));
    }

    /// Returns the earliest deadline.
    pub(super) fn next_deadline_ns(&self) -> Option<TimeNs> {
        self.heap.peek().map(|Reverse((time_ns, ..))| *time_ns)
    }

    /// Removes and returns the earliest timer, if it is due at `now_ns`.
    pub(super) fn pop_due(&mut self, now_ns: TimeNs) -> Option<Timer> {
        if self.next_deadline_ns()? > now_ns {
            return None;
        }
        self.heap.pop().map(|Reverse((_, _, timer))| timer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_fire_by_deadline_then_insertion_order() {
        let mut timers = TimerQueue::default();
        timers.schedule(20, Timer::Client(2));
        timers.schedule(10, Timer::Client(1));
        timers.schedule(10, Timer::Client(0));
        assert_eq!(timers.next_deadline_ns(), Some(10));
        assert_eq!(timers.pop_due(15), Some(Timer::Client(1)));
        assert_eq!(timers.pop_due(15), Some(Timer::Client(0)));
        assert_eq!(timers.pop_due(15), None);
        assert_eq!(timers.pop_due(20), Some(Timer::Client(2)));
    }
}
