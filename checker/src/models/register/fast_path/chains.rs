//! Links each value written by a compare-and-set to the value that it overwrote.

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

    /// Records that the compare-and-set of cluster `id` overwrote the value of cluster `from`.
    /// Fails if another one already did.
    pub(super) fn connect(&mut self, from: u32, id: u32) -> Result<(), Contradiction> {
        self.links[id as usize].predecessor = from;
        let previous = &mut self.links[from as usize];
        if previous.successor != NONE {
            let clusters = [previous.successor, id];
            return Err(Contradiction::DoubleCas { clusters });
        }
        previous.successor = id;
        previous.is_overwritten = true;
        Ok(())
    }
}
