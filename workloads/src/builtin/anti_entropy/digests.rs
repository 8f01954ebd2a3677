//! An index of the digests that nodes returned, and of the sets that they describe.

use std::collections::BTreeMap;

use super::elements::BitSet;
use super::tracker::SetBounds;

/// Maximum number of digests stored. Later digests are only compared with the stored ones.
const MAX_DIGESTS: usize = 20_000;

/// A digest that a node returned, with the bounds on its set at that time.
#[derive(Debug, Clone)]
pub(super) struct ObservedDigest {
    /// The history index of the operation's invocation.
    pub(super) op: u64,
    pub(super) node: String,
    pub(super) digest: String,
    pub(super) bounds: SetBounds,
}

/// The digests observed so far, indexed by digest and by set.
#[derive(Debug, Default)]
pub(super) struct DigestIndex {
    by_digest: BTreeMap<String, Vec<ObservedDigest>>,
    by_set: BTreeMap<BitSet, ObservedDigest>,
    count: usize,
}

impl DigestIndex {
    /// Returns `true` if any node has returned this digest.
    pub(super) fn contains(&self, digest: &str) -> bool {
        self.by_digest.contains_key(digest)
    }

    /// Finds an earlier observation of `digest` whose set cannot equal any set within `bounds`.
    pub(super) fn find_collision(
        &self,
        digest: &str,
        bounds: &SetBounds,
    ) -> Option<&ObservedDigest> {
        let observations = self.by_digest.get(digest)?;
        observations
            .iter()
            .find(|observed| observed.bounds.is_disjoint(bounds))
    }

    /// Returns the first digest that was observed for exactly this set.
    pub(super) fn get_by_set(&self, set: &BitSet) -> Option<&ObservedDigest> {
        self.by_set.get(set)
    }

    /// Stores an observation, unless it is a duplicate or the index is full.
    pub(super) fn insert(&mut self, observed: ObservedDigest) {
        if self.count >= MAX_DIGESTS {
            return;
        }

        if let Some(set) = observed.bounds.exact() {
            self.by_set
                .entry(set.clone())
                .or_insert_with(|| observed.clone());
        }

        let observations = self.by_digest.entry(observed.digest.clone()).or_default();
        let is_duplicate = observations
            .iter()
            .any(|earlier| earlier.bounds == observed.bounds);
        if !is_duplicate {
            observations.push(observed);
            self.count += 1;
        }
    }
}
