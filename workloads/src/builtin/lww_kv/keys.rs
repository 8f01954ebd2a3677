//! The keys of an `lww-kv` run, grouped by their role.

use std::collections::BTreeSet;

use crate::client::values::nth_key;

/// Number of keys that only merges write.
const MERGE_ONLY_KEY_COUNT: usize = 3;
/// Number of keys whose two entries have the same timestamp.
pub(super) const TIE_KEY_COUNT: usize = 6;
/// Number of tie keys that are written in the main phase. The closing round writes the
/// others.
pub(super) const MAIN_PHASE_TIE_KEY_COUNT: usize = 3;
/// Number of keys that are never written.
const UNWRITTEN_KEY_COUNT: usize = 2;
/// Default number of keys that clients write.
const DEFAULT_KEY_COUNT: usize = 6;

/// The key names of a run, grouped by their role.
#[derive(Debug)]
pub(super) struct Keys {
    /// Keys that clients write with `write`.
    pub(super) written: Vec<String>,
    /// Keys that only merges write, with timestamps that the clients generate.
    pub(super) merge_only: Vec<String>,
    /// Keys that only merges write, each with two entries that have the same timestamp.
    pub(super) ties: Vec<String>,
    /// Keys that are never written.
    pub(super) unwritten: Vec<String>,
    /// The keys of the conflicts so far.
    pub(super) contested: BTreeSet<String>,
}

impl Keys {
    pub(super) fn new(key_count: Option<usize>) -> Self {
        let names = |prefix: &str, count: usize| -> Vec<String> {
            (0..count)
                .map(|index| format!("{prefix}{}", nth_key(index)))
                .collect()
        };

        Self {
            written: names("", key_count.unwrap_or(DEFAULT_KEY_COUNT).max(1)),
            merge_only: names("merged-", MERGE_ONLY_KEY_COUNT),
            ties: names("tie-", TIE_KEY_COUNT),
            unwritten: names("never-", UNWRITTEN_KEY_COUNT),
            contested: BTreeSet::new(),
        }
    }

    /// Iterates over the keys of all groups.
    pub(super) fn all(&self) -> impl Iterator<Item = &String> {
        self.written
            .iter()
            .chain(&self.merge_only)
            .chain(&self.ties)
            .chain(&self.unwritten)
            .chain(&self.contested)
    }
}

/// Returns `true` if `key` is one of the keys used for entries with equal timestamps.
pub(super) fn is_tie_key(key: &str) -> bool {
    key.starts_with("tie-")
}
