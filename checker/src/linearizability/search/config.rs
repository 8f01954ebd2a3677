//! Search configurations, and the pruning of those that others subsume.

use std::hash::{Hash, Hasher};

use rustc_hash::FxHashMap;

use super::slot_set::SlotSet;
use super::state_space::UsageTable;

/// A search configuration: a model state and the set of pending operations that are linearized.
///
/// Operations that have returned are not stored, so the size depends on the concurrency of the
/// history and not on its length.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Config<B> {
    pub(crate) state: u32,
    /// The `UsageTable` ID of the per-kind counts of linearized indeterminate operations.
    pub(crate) usage: u32,
    /// Pending operations that are linearized.
    pub(crate) linearized: B,
    /// Pending operations that may return without further steps:
    ///
    /// - linearized operations
    /// - observers whose result matched some state while they were pending
    /// - overwrites that were pending when another overwrite was linearized, and so can be placed
    ///   just before it
    pub(crate) satisfied: B,
    /// Whether the last step was an overwrite whose value no pending observer needed. Such a step
    /// is never directly followed by another overwrite. See the `successors` module.
    pub(crate) ends_in_unobserved_overwrite: bool,
    /// The trail index of the last step that led to this configuration.
    pub(crate) trail: u32,
}

impl<B: SlotSet> Config<B> {
    /// Returns whether every continuation of `other` is also possible from this configuration.
    ///
    /// An operation that is linearized in neither can still be linearized in both. An operation
    /// that is linearized only in `other` is already satisfied here, and remains available for
    /// later use. An update is satisfied only if it is linearized, so both have linearized the same
    /// updates.
    pub(crate) fn subsumes(&self, other: &Self, usages: &UsageTable) -> bool {
        self.state == other.state
            && other.satisfied.is_subset(self.satisfied)
            && self.linearized.is_subset(other.linearized)
            && usages.is_subset(self.usage, other.usage)
    }

    /// Frees the slot of an operation that has returned.
    pub(crate) fn release_slot(&mut self, slot: usize) {
        self.linearized = self.linearized.difference(B::singleton(slot));
        self.satisfied = self.satisfied.difference(B::singleton(slot));
    }
}

/// Compares all fields but `trail`.
impl<B: SlotSet> PartialEq for Config<B> {
    fn eq(&self, other: &Self) -> bool {
        self.state == other.state
            && self.usage == other.usage
            && self.linearized == other.linearized
            && self.satisfied == other.satisfied
            && self.ends_in_unobserved_overwrite == other.ends_in_unobserved_overwrite
    }
}

impl<B: SlotSet> Eq for Config<B> {}

impl<B: SlotSet> Hash for Config<B> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.state.hash(hasher);
        self.usage.hash(hasher);
        self.linearized.hash(hasher);
        self.satisfied.hash(hasher);
        self.ends_in_unobserved_overwrite.hash(hasher);
    }
}

/// Maximum number of configurations with the same state that a new one is compared with.
const MAX_COMPARISONS: usize = 64;

/// Removes duplicates and configurations that another one subsumes. The number of comparisons is
/// bounded, so some subsumed configurations may remain.
pub(crate) fn remove_subsumed<B: SlotSet>(configs: &mut Vec<Config<B>>, usages: &UsageTable) {
    if configs.len() < 2 {
        return;
    }

    let mut by_state: FxHashMap<u32, Vec<Config<B>>> = FxHashMap::default();
    for config in configs.drain(..) {
        let kept = by_state.entry(config.state).or_default();
        let recent = &kept[kept.len().saturating_sub(MAX_COMPARISONS)..];
        if recent.iter().any(|other| other.subsumes(&config, usages)) {
            continue;
        }
        if kept.len() <= MAX_COMPARISONS {
            kept.retain(|other| !config.subsumes(other, usages));
        }
        kept.push(config);
    }

    configs.extend(by_state.into_values().flatten());
    configs.sort_unstable_by_key(|config| {
        (
            config.state,
            config.usage,
            config.linearized,
            config.satisfied,
        )
    });
    configs.dedup();
}
