//! Links each value written by a compare-and-set to the value that it overwrote.

use std::hash::Hash;

use super::values::{ValueClusters, expected_value};
use super::{Contradiction, NONE};

/// The predecessor and successor of each cluster. Empty if the history has no compare-and-sets.
#[derive(Debug, Default)]
pub(super) struct Chains {
    links: Vec<Link>,
}

#[derive(Debug, Clone, Copy)]
struct Link {
    /// The cluster whose value this cluster's compare-and-set overwrote, or `NONE`.
    predecessor: u32,
    /// The cluster whose compare-and-set overwrote this cluster's value, or `NONE`.
    successor: u32,
    /// Whether a compare-and-set that definitely succeeded overwrote this value.
    is_overwritten: bool,
}

const UNLINKED: Link = Link {
    predecessor: NONE,
    successor: NONE,
    is_overwritten: false,
};

impl Chains {
    /// Creates chains for the given number of clusters, all unlinked.
    pub(super) fn new(clusters: usize) -> Self {
        Self {
            links: vec![UNLINKED; clusters],
        }
    }

    /// Returns the number of clusters, or 0 if the history has no compare-and-sets.
    pub(super) fn len(&self) -> usize {
        self.links.len()
    }

    fn link(&self, id: u32) -> &Link {
        self.links.get(id as usize).unwrap_or(&UNLINKED)
    }

    /// Returns the cluster whose value was overwritten by the compare-and-set of cluster `id`, or
    /// `NONE`.
    pub(super) fn predecessor(&self, id: u32) -> u32 {
        self.link(id).predecessor
    }

    /// Returns the cluster whose compare-and-set overwrote the value of cluster `id`, or `NONE`.
    pub(super) fn successor(&self, id: u32) -> u32 {
        self.link(id).successor
    }

    /// Returns whether a compare-and-set that definitely succeeded overwrote the value of cluster
    /// `id`.
    pub(super) fn is_overwritten_by_cas(&self, id: u32) -> bool {
        self.link(id).is_overwritten
    }
}

impl<V: Copy + Eq + Hash> ValueClusters<'_, V> {
    /// Links every compare-and-set that definitely succeeded to the value that it overwrote.
    ///
    /// Fails if that value was never written, or if two compare-and-sets overwrote it.
    pub(super) fn link_chains(&mut self) -> Result<(), Contradiction> {
        let all = 0..self.chains.len() as u32;
        let mut worklist: Vec<u32> = all.filter(|id| self.is_definitely_written(*id)).collect();
        while let Some(id) = worklist.pop() {
            let Some(value) = self.writer(id).and_then(|w| expected_value(&w.op)) else {
                continue;
            };
            let Some(from) = self.cluster_id(value) else {
                let op = self.cluster(id).writer;
                return Err(Contradiction::ThinAirRead { op });
            };
            let was_present = self.is_definitely_written(from);
            self.chains.links[id as usize].predecessor = from;
            let previous = &mut self.chains.links[from as usize];
            if previous.successor != NONE {
                let clusters = [previous.successor, id];
                return Err(Contradiction::DoubleCas { clusters });
            }
            previous.successor = id;
            previous.is_overwritten = true;
            if !was_present {
                worklist.push(from);
            }
        }
        Ok(())
    }
}
