//! Which requests a node can know of: vector clocks that count the requests to each node.

use std::collections::VecDeque;
use std::sync::Arc;

use rustc_hash::FxHashMap;

/// By node: the number of its requests that can be known.
type Clock = Arc<Vec<usize>>;

/// Number of dropped messages that keep their clocks, because a copy may still arrive.
const DROPS_KEPT: usize = 1 << 14;

/// The clocks of all nodes, then that of all clients together, then those of the keys of services.
/// A message takes O(nodes).
pub(super) struct Knowledge {
    clocks: Vec<Clock>,
    /// By message: the clock of its writer.
    in_flight: FxHashMap<u64, Clock>,
    /// The latest messages that were dropped.
    dropped: VecDeque<u64>,
    /// The greatest number of the earlier ones, and all their clocks together. A copy that arrives
    /// that late is taken to carry this, which is too much and so accuses no right program.
    forgotten: Option<(u64, Clock)>,
}

impl Knowledge {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            clocks: (0..=nodes).map(|_| Arc::new(vec![0; nodes])).collect(),
            in_flight: FxHashMap::default(),
            dropped: VecDeque::new(),
            forgotten: None,
        }
    }

    /// Adds a participant that knows nothing, and returns its number.
    pub(super) fn add(&mut self) -> usize {
        self.clocks.push(Arc::new(vec![0; self.clocks[0].len()]));
        self.clocks.len() - 1
    }

    pub(super) fn of(&self, node: usize) -> &[usize] {
        &self.clocks[node]
    }

    /// A request is made; its number at that node, from 0.
    pub(super) fn request(&mut self, node: usize) -> usize {
        let own = &mut Arc::make_mut(&mut self.clocks[node])[node];
        *own += 1;
        *own - 1
    }

    pub(super) fn send(&mut self, message: u64, writer: usize) {
        self.in_flight
            .insert(message, Arc::clone(&self.clocks[writer]));
    }

    pub(super) fn deliver(&mut self, message: u64, receiver: usize) {
        let kept = self.in_flight.remove(&message);
        let forgotten = self.forgotten.as_ref().filter(|(last, _)| message <= *last);
        if let Some(carried) = kept.as_ref().or(forgotten.map(|(_, clock)| clock)) {
            merge(carried, &mut self.clocks[receiver]);
        }
    }

    /// One copy of a message is lost.
    pub(super) fn lose(&mut self, message: u64) {
        self.dropped.push_back(message);
        if self.dropped.len() > DROPS_KEPT
            && let Some(old) = self.dropped.pop_front()
            && let Some(carried) = self.in_flight.remove(&old)
        {
            let (last, all) = self.forgotten.get_or_insert((old, Arc::clone(&carried)));
            *last = old.max(*last);
            merge(&carried, all);
        }
    }

    /// A message that arrives at once.
    pub(super) fn tell(&mut self, writer: usize, receiver: usize) {
        merge(
            &Arc::clone(&self.clocks[writer]),
            &mut self.clocks[receiver],
        );
    }
}

/// Messages share a clock until it changes.
fn merge(carried: &[usize], into: &mut Clock) {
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
    fn lost_messages_are_forgotten_but_a_late_copy_brings_its_knowledge() {
        let (mut knowledge, count) = (Knowledge::new(2), 3 * DROPS_KEPT);
        for message in 0..count as u64 {
            knowledge.request(0);
            knowledge.send(message, 0);
            knowledge.lose(message);
        }
        assert_eq!(knowledge.in_flight.len(), DROPS_KEPT);
        knowledge.deliver(count as u64, 1);
        assert_eq!(knowledge.of(1), [0, 0]);
        knowledge.deliver(7, 1);
        assert_eq!(knowledge.of(1), [count - DROPS_KEPT, 0]);
        knowledge.deliver(count as u64 - 2, 1);
        assert_eq!(knowledge.of(1), [count - 1, 0]);
    }
}
