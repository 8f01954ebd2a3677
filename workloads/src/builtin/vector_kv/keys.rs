//! The keys of a run, the clients that write them, and the clients' knowledge of their clocks.

use std::collections::{BTreeMap, BTreeSet};

use checker::models::{VectorClock, insert_sibling};

use crate::client::values::nth_key;

/// Number of keys per client that only that client writes.
const PRIVATE_KEY_COUNT: usize = 3;
/// Number of keys that clients of all nodes write.
const SHARED_KEY_COUNT: usize = 3;

/// The shared key whose clients know only what their own node has returned. Its resolves may
/// therefore be concurrent with other writes. The task does not say what becomes of such a sibling,
/// but all nodes must agree on it.
pub(super) const CONTESTED_KEY: &str = "shared-contested";

/// The key names of a run: private to a client, local to a node, or shared.
#[derive(Debug)]
pub(super) struct KeySpace {
    keys_per_node: usize,
}

impl KeySpace {
    /// Creates a key space with about one key per client on each node, and at least two. This keeps
    /// the number of concurrent operations on a key small.
    pub(super) fn new(clients: usize, nodes: usize) -> Self {
        Self {
            keys_per_node: clients.div_ceil(nodes.max(1)).max(2),
        }
    }

    /// Returns the keys that only the client in `slot` uses.
    pub(super) fn private(slot: usize) -> Vec<String> {
        (0..PRIVATE_KEY_COUNT)
            .map(|index| format!("p{slot}-{}", nth_key(index)))
            .collect()
    }

    /// Returns the keys that only the clients of `node` use.
    pub(super) fn node_local(&self, node: usize) -> Vec<String> {
        (0..self.keys_per_node)
            .map(|index| format!("n{node}-{}", nth_key(index)))
            .collect()
    }

    /// Returns the keys that all clients use.
    pub(super) fn shared() -> Vec<String> {
        (0..SHARED_KEY_COUNT)
            .map(|index| format!("shared-{}", nth_key(index)))
            .collect()
    }
}

/// Returns whether clients of several nodes may write this key. That includes the keys of a script.
pub(super) fn is_shared(key: &str) -> bool {
    // Private and node-local keys start with their owner, as in `p0-a` and `n1-a`.
    let Some(rest) = key.strip_prefix(['p', 'n']) else {
        return true;
    };
    let Some((owner, _)) = rest.split_once('-') else {
        return true;
    };
    owner.parse::<usize>().is_err()
}

/// The clients' knowledge of the clocks of one key.
#[derive(Debug, Default)]
pub(super) struct KeyState {
    /// The clocks that are probably stored.
    pub(super) stored: Vec<VectorClock>,
    /// The join of all clocks that were sent or observed.
    pub(super) upper_bound: Option<VectorClock>,
    /// The numbers that each client has used for its own clock entry, keyed by slot.
    pub(super) used: BTreeMap<usize, BTreeSet<u64>>,
}

impl KeyState {
    /// Records that a write with this clock is being sent.
    pub(super) fn record_attempt(&mut self, clock: &VectorClock) {
        match &mut self.upper_bound {
            Some(upper_bound) => upper_bound.join(clock),
            None => self.upper_bound = Some(clock.clone()),
        }
    }

    /// Records a clock that was observed or is probably stored.
    pub(super) fn record_stored(&mut self, clock: &VectorClock) {
        insert_sibling(&mut self.stored, clock.clone(), |stored| stored);
        self.record_attempt(clock);
    }
}
