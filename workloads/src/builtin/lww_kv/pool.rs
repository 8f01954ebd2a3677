//! Entries that clients have seen in responses and can merge into other nodes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::Body;

use super::entry::Entry;
use crate::random::RandomStream;

/// Maximum number of entries that are remembered for merges.
const CAPACITY: usize = 256;
/// The number of most recent entries that sampling favors.
const RECENT_COUNT: usize = 16;

/// An entry and the index of the node that returned it.
#[derive(Debug, Clone)]
pub(super) struct ObservedEntry {
    pub(super) key: String,
    pub(super) entry: Entry,
    pub(super) node: usize,
}

/// Number of reads after which extra fields that never varied are assumed not to identify the
/// writer of an entry.
const MIN_READS_FOR_CONSTANT_EXTRAS: usize = 30;

/// The entries that clients have observed in responses.
#[derive(Debug, Default)]
pub(super) struct EntryPool {
    seen: VecDeque<ObservedEntry>,
    /// The newest entries of each key. There are several if their timestamps are tied.
    newest: BTreeMap<String, Vec<Entry>>,
    /// The fields that each node returns in addition to `value` and `ts`.
    extras: BTreeMap<usize, Body>,
    /// Number of reads whose extra fields were recorded.
    reads: usize,
    /// Whether the extra fields ever differed between reads.
    have_extras_varied: bool,
}

impl EntryPool {
    /// Records that `node` returned `entry` for `key`.
    pub(super) fn record(&mut self, node: usize, key: &str, entry: &Entry) {
        let newest = self.newest.entry(key.to_owned()).or_default();
        if newest.first().is_some_and(|best| best.ts < entry.ts) {
            newest.clear();
        }

        let is_newest = newest.first().is_none_or(|best| best.ts == entry.ts);
        if is_newest && !newest.iter().any(|known| known.is_same_write(entry)) {
            newest.push(entry.clone());
        }

        let is_duplicate = self
            .seen
            .iter()
            .any(|seen| seen.node == node && seen.key == key && seen.entry.is_same_write(entry));
        if is_duplicate {
            return;
        }

        let seen = ObservedEntry {
            key: key.to_owned(),
            entry: entry.clone(),
            node,
        };

        if self.seen.len() == CAPACITY {
            self.seen.pop_front();
        }
        self.seen.push_back(seen);
    }

    /// Records the fields other than `value` and `ts` in a read response from `node`.
    pub(super) fn record_extra_fields(&mut self, node: usize, fields: &Body) {
        let mut extras = fields.clone();
        extras.remove("value");
        extras.remove("ts");
        self.reads += 1;
        self.have_extras_varied |= self.extras.values().any(|other| *other != extras);
        self.extras.insert(node, extras);
    }

    /// Returns the newest entries of `key`. There is more than one if their timestamps are tied.
    pub(super) fn newest(&self, key: &str) -> &[Entry] {
        self.newest.get(key).map_or(&[], Vec::as_slice)
    }

    /// Samples an entry to merge into node `to`. The entry comes from another node if `from_others`
    /// is set, and from `to` itself otherwise.
    pub(super) fn sample(
        &self,
        to: usize,
        from_others: bool,
        random: &mut RandomStream,
    ) -> Option<&ObservedEntry> {
        let is_candidate = |seen: &&ObservedEntry| {
            if from_others {
                seen.node != to
            } else {
                seen.node == to
            }
        };
        let mut candidates: Vec<&ObservedEntry> = self.seen.iter().filter(is_candidate).collect();

        let prefers_recent = random.random_ratio(1, 2);
        if prefers_recent && candidates.len() > RECENT_COUNT {
            candidates.drain(..candidates.len() - RECENT_COUNT);
        }
        random.choose(&candidates).copied()
    }

    /// Returns the extra fields for two entries that should appear to come from different nodes.
    ///
    /// Returns `None` if too few nodes have responded, or if the fields vary but do not identify a
    /// node.
    pub(super) fn extra_fields_for_two_writers(&self, nodes: usize) -> Option<[Body; 2]> {
        if self.extras.len() < nodes.min(2) {
            return None;
        }

        let per_node: Vec<&Body> = self.extras.values().collect();
        let is_constant =
            nodes > 1 && self.reads >= MIN_READS_FOR_CONSTANT_EXTRAS && !self.have_extras_varied;
        if is_constant || per_node.iter().all(|extras| extras.is_empty()) {
            let extras = *per_node.first()?;
            return Some([extras.clone(), extras.clone()]);
        }

        let distinct: BTreeSet<String> = per_node
            .iter()
            .filter_map(|extras| serde_json::to_string(extras).ok())
            .collect();
        match per_node.as_slice() {
            [first, second, ..] if distinct.len() == per_node.len() => {
                Some([(*first).clone(), (*second).clone()])
            }
            _ => None,
        }
    }
}
