//! Which requests a node can know of: vector clocks that count the requests to each node.

use std::sync::Arc;

use rustc_hash::FxHashMap;

/// By node: the number of its requests that can be known.
type Clock = Arc<Vec<usize>>;

/// The clocks of all nodes, then that of all clients together, then those of the keys of services.
/// A message takes O(nodes).
pub(super) struct Knowledge {
    clocks: Vec<Clock>,
    /// By message: the clock of its writer. A dropped message keeps it, because a copy may come.
    in_flight: FxHashMap<u64, Clock>,
}

impl Knowledge {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            clocks: (0..=nodes).map(|_| Arc::new(vec![0; nodes])).collect(),
            in_flight: FxHashMap::default(),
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
        if let Some(carried) = self.in_flight.remove(&message) {
            self.merge(&carried, receiver);
        }
    }

    /// A message that arrives at once.
    pub(super) fn tell(&mut self, writer: usize, receiver: usize) {
        self.merge(&Arc::clone(&self.clocks[writer]), receiver);
    }

    fn merge(&mut self, carried: &[usize], receiver: usize) {
        for (node, count) in carried.iter().enumerate() {
            if *count > self.clocks[receiver][node] {
                Arc::make_mut(&mut self.clocks[receiver])[node] = *count;
            }
        }
    }
}
