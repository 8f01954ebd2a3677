//! Virtual process and thread IDs.
//!
//! Real IDs differ between runs, and programs use them to seed random number generators. Each node
//! has its own range, so one node's activity does not shift the IDs of another.

use std::collections::BTreeMap;

/// The size of each node's ID range, and also the first ID of node 0.
const RANGE_SIZE: i32 = 10_000;

/// The mapping between virtual and real IDs.
#[derive(Debug)]
pub(crate) struct PidMap {
    /// The next candidate ID for each node. The last entry serves nodes whose range is full.
    next: Vec<i32>,
    to_real: BTreeMap<i32, i32>,
    to_virtual: BTreeMap<i32, i32>,
    /// The ID in its node's PID namespace for each real ID.
    namespace_ids: BTreeMap<i32, NamespaceId>,
}

/// An ID in the PID namespace of a node. The kernel expects it in that node's system calls.
#[derive(Debug)]
struct NamespaceId {
    node: usize,
    id: i32,
}

impl PidMap {
    /// Creates an empty mapping for `nodes` nodes.
    pub(crate) fn new(nodes: usize) -> Self {
        Self {
            next: (0..=nodes).map(range_start).collect(),
            to_real: BTreeMap::new(),
            to_virtual: BTreeMap::new(),
            namespace_ids: BTreeMap::new(),
        }
    }

    /// Returns the node's next unused ID, wrapping around at the end of its range. If the range is
    /// full, returns an ID above all ranges.
    pub(crate) fn allocate(&mut self, node: usize) -> i32 {
        let first = range_start(node);
        let end = range_start(node + 1);
        for _ in first..end {
            let id = self.next[node];
            self.next[node] = if id + 1 < end { id + 1 } else { first };
            if !self.to_real.contains_key(&id) {
                return id;
            }
        }

        let overflow = self.next.len() - 1;
        let mut id = self.next[overflow];
        while self.to_real.contains_key(&id) {
            id += 1;
        }
        self.next[overflow] = id + 1;
        id
    }

    /// Maps `virtual_id` to `real`, replacing any previous mapping of `real`.
    pub(crate) fn bind(&mut self, virtual_id: i32, real: i32) {
        self.release(real);
        self.to_real.insert(virtual_id, real);
        self.to_virtual.insert(real, virtual_id);
    }

    /// Records the node that owns a real ID, and the corresponding ID in its PID namespace.
    pub(crate) fn set_namespace_id(&mut self, real: i32, node: usize, id: i32) {
        self.namespace_ids.insert(real, NamespaceId { node, id });
    }

    /// Translates a real ID into its node's PID namespace. Unknown IDs are returned unchanged.
    pub(crate) fn to_namespace_id(&self, real: i32) -> i32 {
        self.namespace_ids.get(&real).map_or(real, |entry| entry.id)
    }

    /// Returns the real ID for a virtual ID, or `None` if the ID does not belong to `node`.
    pub(crate) fn resolve_in_node(&self, node: usize, virtual_id: i32) -> Option<i32> {
        let real = self.to_real(virtual_id)?;
        let owner = self.namespace_ids.get(&real)?.node;
        (owner == node).then_some(real)
    }

    /// Returns the virtual ID for an ID in the PID namespace of `node`.
    pub(crate) fn namespace_to_virtual(&self, node: usize, namespace_id: i32) -> Option<i32> {
        let (real, _) = self
            .namespace_ids
            .iter()
            .find(|(_, entry)| entry.node == node && entry.id == namespace_id)?;
        self.to_virtual(*real)
    }

    /// Removes all mappings of a real ID.
    pub(crate) fn release(&mut self, real: i32) {
        self.namespace_ids.remove(&real);
        if let Some(virtual_id) = self.to_virtual.remove(&real) {
            self.to_real.remove(&virtual_id);
        }
    }

    /// Returns the real ID for a virtual ID.
    pub(crate) fn to_real(&self, virtual_id: i32) -> Option<i32> {
        self.to_real.get(&virtual_id).copied()
    }

    /// Returns the virtual ID for a real ID.
    pub(crate) fn to_virtual(&self, real: i32) -> Option<i32> {
        self.to_virtual.get(&real).copied()
    }
}

fn range_start(node: usize) -> i32 {
    let index = i32::try_from(node).unwrap_or(i32::MAX);
    RANGE_SIZE.saturating_mul(index.saturating_add(1))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn each_node_allocates_from_its_own_range() {
        let mut ids = PidMap::new(3);
        assert_eq!(ids.allocate(0), 10_000);
        assert_eq!(ids.allocate(0), 10_001);
        assert_eq!(ids.allocate(2), 30_000);
    }

    #[test]
    fn maps_both_directions_until_released() {
        let mut ids = PidMap::new(1);
        ids.bind(10_000, 77);
        assert_eq!(ids.to_real(10_000), Some(77));
        assert_eq!(ids.to_virtual(77), Some(10_000));

        ids.release(77);
        ids.release(77);
        assert_eq!(ids.to_real(10_000), None);
        assert_eq!(ids.to_virtual(77), None);
    }

    #[test]
    fn rebinding_replaces_previous_mapping() {
        let mut ids = PidMap::new(1);
        ids.bind(10_000, 77);
        ids.bind(10_001, 77);
        assert_eq!(ids.to_real(10_000), None);
        assert_eq!(ids.to_real(10_001), Some(77));
    }

    #[test]
    fn wraparound_skips_ids_in_use() {
        let mut ids = PidMap::new(2);
        for real in 0..RANGE_SIZE {
            let virtual_id = ids.allocate(0);
            assert_eq!(virtual_id, 10_000 + real);
            if real % 5_000 == 0 {
                ids.bind(virtual_id, real);
            }
        }
        assert_eq!(ids.allocate(0), 10_001);
        assert_eq!(ids.allocate(0), 10_002);
        assert_eq!(ids.allocate(1), 20_000);
    }

    #[test]
    fn full_range_overflows_above_all_ranges() {
        let mut ids = PidMap::new(2);
        for real in 0..RANGE_SIZE {
            let virtual_id = ids.allocate(0);
            ids.bind(virtual_id, real);
        }
        let virtual_id = ids.allocate(0);
        ids.bind(virtual_id, RANGE_SIZE);
        assert_eq!(virtual_id, 30_000);
        assert_eq!(ids.allocate(0), 30_001);
        assert_eq!(ids.allocate(1), 20_000);
    }

    proptest! {
        #[test]
        fn allocated_ids_are_unique(actions in prop::collection::vec(0usize..4, 0..200)) {
            let mut ids = PidMap::new(3);
            let mut live = BTreeSet::new();
            // Start near the end of each range to exercise wraparound.
            for (node, next) in ids.next.iter_mut().enumerate().take(3) {
                *next = range_start(node + 1) - 5;
            }

            // An action is the node that allocates an ID, or 3 to release one.
            for (real, action) in (1..).zip(actions) {
                if action < 3 {
                    let node = action;
                    let virtual_id = ids.allocate(node);
                    prop_assert!((range_start(node)..range_start(node + 1)).contains(&virtual_id));
                    prop_assert!(live.insert(virtual_id), "{} is in use", virtual_id);
                    ids.bind(virtual_id, real);
                } else if let Some(virtual_id) = live.pop_first() {
                    let real = ids.to_real(virtual_id).expect("the ID is bound");
                    ids.release(real);
                }
            }
        }
    }
}
