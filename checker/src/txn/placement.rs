//! The reads that are stale in a topological order. No other read can miss a write that it must
//! see, so the visibility levels share this work and search only from these reads.

use super::transactions::{PlacedVersion, Read, Transactions, TxnId};
use super::view::{Node, start};

/// A snapshot of a topological order, with the reads that are stale in it.
#[derive(Clone)]
pub(super) struct Placement {
    /// The position of each transaction.
    positions: Vec<u32>,
    /// The versions of each key, in ascending order of position.
    versions_by_key: Vec<Vec<PlacedVersion>>,
    /// The reads that are placed after a newer version than they observed.
    pub(super) stale_reads: Vec<Read>,
}

impl Placement {
    /// Finds the stale ones among `reads`, given the `position` of each node. Takes `O(n log n)`
    /// for n micro-operations.
    pub(super) fn new(
        txns: &Transactions<'_>,
        reads: &[Read],
        position: impl Fn(Node) -> u32,
    ) -> Self {
        let positions: Vec<_> = (0..txns.len()).map(|txn| position(start(txn))).collect();
        let versions_by_key = (0..txns.keys.len() as u32)
            .map(|key| txns.sorted_versions(key, |txn| positions[txn as usize]))
            .collect();
        let mut placement = Self {
            positions,
            versions_by_key,
            stale_reads: Vec::new(),
        };

        let is_stale = |read: &Read| {
            let next_version = placement.newer_versions(*read, txns).first();
            next_version.is_some_and(|next| next.position < placement.position(read.txn))
        };
        placement.stale_reads = reads.iter().copied().filter(is_stale).collect();
        placement
    }

    pub(super) fn position(&self, txn: TxnId) -> u32 {
        self.positions[txn as usize]
    }

    /// Returns the versions after the one that `read` observed, oldest first.
    pub(super) fn newer_versions(&self, read: Read, txns: &Transactions<'_>) -> &[PlacedVersion] {
        let versions = &self.versions_by_key[read.key as usize];
        let Some(writer) = txns.committed_writer(read.version) else {
            return versions;
        };
        let position = self.position(writer);
        let first_newer = versions.partition_point(|version| version.position <= position);
        &versions[first_newer..]
    }
}
