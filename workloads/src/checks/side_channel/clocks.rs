//! Vector clocks that track which client requests each participant can know of.

use std::collections::VecDeque;
use std::sync::Arc;

use rustc_hash::FxHashMap;

/// For each node, the number of its client requests that a participant can know of.
type VectorClock = Arc<Vec<usize>>;

/// Maximum number of dropped messages whose clocks are kept, because a duplicate may still arrive.
const MAX_KEPT_DROPS: usize = 1 << 14;

/// The vector clocks of all participants: first the nodes, then one shared by all clients, then one
/// for each service key.
///
/// Processing a message takes O(nodes) time.
pub(super) struct ClockTracker {
    clocks: Vec<VectorClock>,
    /// The sender's clock at the time of sending, keyed by message ID.
    in_flight: FxHashMap<u64, VectorClock>,
    /// The IDs of the most recently dropped messages.
    dropped: VecDeque<u64>,
    /// The highest ID among the dropped messages that were evicted, and the join of their clocks. A
    /// duplicate that arrives after eviction is assumed to carry this clock. That overestimates its
    /// knowledge, so it cannot cause a false positive.
    evicted: Option<(u64, VectorClock)>,
}

impl ClockTracker {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            clocks: (0..=nodes).map(|_| Arc::new(vec![0; nodes])).collect(),
            in_flight: FxHashMap::default(),
            dropped: VecDeque::new(),
            evicted: None,
        }
    }

    /// Adds a participant with a zero clock, and returns its index.
    pub(super) fn add_participant(&mut self) -> usize {
        self.clocks.push(Arc::new(vec![0; self.clocks[0].len()]));
        self.clocks.len() - 1
    }

    /// Returns the vector clock of the participant with this index.
    pub(super) fn clock(&self, participant: usize) -> &[usize] {
        &self.clocks[participant]
    }

    /// Records a client request to `node`, and returns its zero-based index among that node's
    /// requests.
    pub(super) fn record_request(&mut self, node: usize) -> usize {
        let own = &mut Arc::make_mut(&mut self.clocks[node])[node];
        *own += 1;
        *own - 1
    }

    pub(super) fn on_send(&mut self, message: u64, writer: usize) {
        self.in_flight
            .insert(message, Arc::clone(&self.clocks[writer]));
    }

    pub(super) fn on_deliver(&mut self, message: u64, receiver: usize) {
        if let Some(clock) = self.in_flight.remove(&message) {
            merge(&clock, &mut self.clocks[receiver]);
        } else if let Some((highest_id, joined_clock)) = &self.evicted
            && message <= *highest_id
        {
            merge(joined_clock, &mut self.clocks[receiver]);
        }
    }

    /// Records that one copy of a message was dropped.
    pub(super) fn on_drop(&mut self, message: u64) {
        self.dropped.push_back(message);
        if self.dropped.len() <= MAX_KEPT_DROPS {
            return;
        }

        let Some(oldest) = self.dropped.pop_front() else {
            return;
        };
        let Some(clock) = self.in_flight.remove(&oldest) else {
            return;
        };

        match &mut self.evicted {
            Some((highest_id, joined_clock)) => {
                *highest_id = oldest.max(*highest_id);
                merge(&clock, joined_clock);
            }
            None => self.evicted = Some((oldest, clock)),
        }
    }

    /// Merges the clock of `writer` into that of `receiver`, as for a message that is delivered
    /// immediately.
    pub(super) fn propagate(&mut self, writer: usize, receiver: usize) {
        let clock = Arc::clone(&self.clocks[writer]);
        merge(&clock, &mut self.clocks[receiver]);
    }
}

/// Sets `into` to the element-wise maximum of both clocks. In-flight messages share the clock, so
/// it is copied only if it changes.
fn merge(carried: &[usize], into: &mut VectorClock) {
    if carried.iter().zip(into.iter()).any(|(new, old)| new > old) {
        for (new, old) in carried.iter().zip(Arc::make_mut(into)) {
            *old = *new.max(old);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_duplicate_of_evicted_message_carries_joined_clock() {
        let mut tracker = ClockTracker::new(2);
        let count = 3 * MAX_KEPT_DROPS;
        for message in 0..count as u64 {
            tracker.record_request(0);
            tracker.on_send(message, 0);
            tracker.on_drop(message);
        }

        assert_eq!(tracker.in_flight.len(), MAX_KEPT_DROPS);
        tracker.on_deliver(count as u64, 1);
        assert_eq!(tracker.clock(1), [0, 0]);
        tracker.on_deliver(7, 1);
        assert_eq!(tracker.clock(1), [count - MAX_KEPT_DROPS, 0]);
        tracker.on_deliver(count as u64 - 2, 1);
        assert_eq!(tracker.clock(1), [count - 1, 0]);
    }
}
