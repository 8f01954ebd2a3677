//! The engine's timer queue, ordered by deadline and then by insertion order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::TimeNs;
use super::ids::{ClientId, FaultId};

/// The interval at which batched requests and messages arrive.
const BATCH_INTERVAL_NS: TimeNs = 100_000;

/// A scheduled event. Timers are never cancelled, so each handler checks whether its timer is
/// still relevant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// A client may invoke its next operation.
    Client(ClientId),
    /// A client's request may have timed out.
    Timeout(ClientId),
    /// A client retries an operation that the node has not finished yet.
    Retry(ClientId),
    /// A client's lease expires.
    LeaseExpiry(ClientId),
    /// The link between these endpoints has a message to deliver.
    Link(usize, usize),
    /// The time to become ready, or for a task to exit, expires for this node and incarnation.
    ReadyTimeout(usize, u32),
    /// This node gets messages, even if other nodes have yet to respond to `init`.
    BarrierEnd(usize),
    /// A fault starts.
    FaultStart(FaultId),
    /// A fault starts to wait for a message.
    TriggerArmed(FaultId),
    /// A fault stops waiting for a message.
    TriggerTimeout(FaultId),
    /// A fault ends.
    FaultEnd(FaultId),
    /// A segment that this end of a connection sent may be due.
    Stream(hardware::socket::End),
    /// A datagram is due.
    Datagram,
    /// This adapter receives `init` again.
    AdapterInit(usize),
    /// The adapters are asked for the leader.
    LeaderPoll,
    /// The `leader` request to a client's adapter may have timed out.
    LeaderTimeout(ClientId),
    /// The time in which the adapters must name the first leader expires.
    ElectionTimeout,
    /// A server restarts after an unexpected exit.
    Restart(usize),
    /// This process is asked to exit.
    Sigterm(usize),
    /// This process has had its time to exit.
    Sigkill(usize),
    /// This process and incarnation has had its time to exit for a restart.
    GraceEnd(usize, u32),
    /// This step of a rolling restart is complete.
    RolloutSettled(FaultId),
    /// The node of this step may have returned.
    RolloutPoll(FaultId),
    /// The `[[check]]` with this index observes its condition.
    Check(usize),
    /// The request of a `get` check on this connection may have timed out.
    Probe(hardware::socket::ConnectionId),
    /// A transcript may have reached a deadline.
    Script,
    /// The current phase may have reached its deadline.
    Phase,
}

/// A timer in the queue. The order of the fields is the order in which timers fire.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    deadline_ns: TimeNs,
    sequence: u64,
    timer: Timer,
}

/// A priority queue of timers. Timers with equal deadlines fire in insertion order.
#[derive(Debug, Default)]
pub(super) struct TimerQueue {
    heap: BinaryHeap<Reverse<Entry>>,
    sequence: u64,
    is_batching: bool,
}

impl TimerQueue {
    /// Creates an empty queue. With `is_batching`, inputs that are due at nearly the same time
    /// arrive together. Handlers take no virtual time, so they would otherwise never overlap.
    pub(super) fn new(is_batching: bool) -> Self {
        Self {
            is_batching,
            ..Self::default()
        }
    }

    /// Schedules `timer` to fire at `time_ns`, or with the next batch.
    pub(super) fn schedule(&mut self, mut time_ns: TimeNs, timer: Timer) {
        let is_input = matches!(
            timer,
            Timer::Client(_) | Timer::Link(..) | Timer::Stream(_) | Timer::Datagram
        );
        if self.is_batching && is_input {
            time_ns = time_ns
                .checked_next_multiple_of(BATCH_INTERVAL_NS)
                .unwrap_or(time_ns);
        }

        self.sequence += 1;
        self.heap.push(Reverse(Entry {
            deadline_ns: time_ns,
            sequence: self.sequence,
            timer,
        }));
    }

    /// Moves the selected timers that are due before `until_ns` to `now_ns`, in linear time.
    pub(super) fn advance(
        &mut self,
        now_ns: TimeNs,
        until_ns: TimeNs,
        is_selected: impl Fn(Timer) -> bool,
    ) {
        let mut entries = std::mem::take(&mut self.heap).into_vec();
        for Reverse(entry) in &mut entries {
            if entry.deadline_ns < until_ns && is_selected(entry.timer) {
                entry.deadline_ns = entry.deadline_ns.min(now_ns);
            }
        }
        self.heap = entries.into();
    }

    /// Returns the earliest deadline.
    pub(super) fn next_deadline_ns(&self) -> Option<TimeNs> {
        self.heap.peek().map(|Reverse(entry)| entry.deadline_ns)
    }

    /// Removes and returns the earliest timer, if it is due at `now_ns`.
    pub(super) fn pop_due(&mut self, now_ns: TimeNs) -> Option<Timer> {
        if self.next_deadline_ns()? > now_ns {
            return None;
        }
        self.heap.pop().map(|Reverse(entry)| entry.timer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_fire_by_deadline_then_insertion_order() {
        let mut timers = TimerQueue::default();
        timers.schedule(20, Timer::Restart(2));
        timers.schedule(10, Timer::Restart(1));
        timers.schedule(10, Timer::Restart(0));

        assert_eq!(timers.next_deadline_ns(), Some(10));
        assert_eq!(timers.pop_due(15), Some(Timer::Restart(1)));
        assert_eq!(timers.pop_due(15), Some(Timer::Restart(0)));
        assert_eq!(timers.pop_due(15), None);
        assert_eq!(timers.pop_due(20), Some(Timer::Restart(2)));
    }
}
