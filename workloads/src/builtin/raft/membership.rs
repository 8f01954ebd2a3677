//! Follows the configurations in the nodes' logs, and decides which sets of nodes are quorums. See
//! chapter 4 of Ongaro, *Consensus: Bridging Theory and Practice* (2014).
//!
//! By Log Matching, an entry determines the log before it, and therefore the configuration. That
//! configuration is unknown while one of the entries since the last change has never been sent.

use std::collections::hash_map::Entry;
use std::sync::Arc;

use checker::report::Anomaly;
use rustc_hash::FxHashMap;

use super::elections::ElectionChecker;
use super::message::{LogPosition, Payload, Request};
use super::table::RaftTable;
use super::{Action, SafetyResult, SafetyViolation};

/// The share of the voters that a decision needs.
#[derive(Debug, Clone, Copy)]
pub(super) enum Quorum {
    Majority,
    /// At least half. This is a majority if the leader has appended the removal of a voter, which
    /// it may act on before it sends that entry to anyone.
    Half,
}

impl Quorum {
    /// Returns the number of voters that are needed, out of `voter_count`.
    pub(super) fn size(self, voter_count: usize) -> usize {
        match self {
            Self::Majority => voter_count / 2 + 1,
            Self::Half => voter_count.div_ceil(2),
        }
    }
}

/// A set of voters.
#[derive(Debug, Clone)]
pub(super) struct Config {
    /// The node indices, in ascending order.
    pub(super) voters: Arc<[usize]>,
    /// The entry or snapshot that holds it. `None` for the initial configuration.
    pub(super) position: Option<LogPosition>,
    /// The entry before `position`. `None` unless that is an entry.
    pub(super) previous: Option<LogPosition>,
}

impl Config {
    /// Returns the number of voters among `nodes`, which must be distinct.
    pub(super) fn count(&self, nodes: impl Iterator<Item = usize>) -> usize {
        nodes.filter(|node| self.voters.contains(node)).count()
    }

    /// Returns whether `nodes`, which must be distinct, include a quorum of the voters.
    pub(super) fn has_quorum(&self, nodes: impl Iterator<Item = usize>, quorum: Quorum) -> bool {
        self.count(nodes) >= quorum.size(self.voters.len())
    }
}

/// The configurations of a run.
pub(super) struct Membership {
    initial: Config,
    configs: FxHashMap<LogPosition, Config>,
    /// Maps every other entry to an earlier entry that has the same configuration.
    parents: FxHashMap<LogPosition, LogPosition>,
    /// Whether the table describes configuration entries.
    may_change: bool,
    /// Whether a configuration entry has been sent.
    pub(super) has_changed: bool,
    /// Whether the voters of such an entry were unreadable. No quorum is checked from then on.
    is_opaque: bool,
    /// Whether nodes may use an earlier configuration than the latest one in their log.
    pub(super) is_at_commit: bool,
    /// The first decision by exactly half of the voters. It is a violation unless the program turns
    /// out to change its membership.
    pub(super) suspected: Option<Anomaly>,
}

impl Membership {
    pub(super) fn new(table: &RaftTable, names: &[String]) -> Self {
        let initial = &table.initial_voters;
        let is_voter = |node: &usize| initial.is_empty() || initial.contains(&names[*node]);
        Self {
            initial: Config {
                voters: (0..names.len()).filter(is_voter).collect(),
                position: None,
                previous: None,
            },
            configs: FxHashMap::default(),
            parents: FxHashMap::default(),
            may_change: table.config_entry.is_some(),
            has_changed: false,
            is_opaque: false,
            is_at_commit: table.is_config_at_commit,
            suspected: None,
        }
    }

    /// Records that a node has sent a configuration entry.
    pub(super) fn on_change(&mut self) {
        self.has_changed = true;
        self.suspected = None;
    }

    /// Records the entries that a leader sends, and returns the configurations that are new.
    pub(super) fn record_entries(
        &mut self,
        action: &Action<'_>,
        request: &Request,
        payloads: &[Payload<'_>],
        elections: &ElectionChecker,
    ) -> Vec<Config> {
        let mut new_configs = Vec::new();
        for ((entry, previous), payload) in request.entries_with_previous().zip(payloads) {
            if !self.may_change || !elections.is_real_entry(entry) {
                continue;
            }
            let Some(json) = payload.voters else {
                self.parents.entry(entry).or_insert(previous);
                continue;
            };
            let Some(voters) = parse_voters(json, action.names) else {
                self.is_opaque = true;
                continue;
            };

            if let Entry::Vacant(slot) = self.configs.entry(entry) {
                let config = Config {
                    voters,
                    position: Some(entry),
                    previous: Some(previous),
                };
                slot.insert(config.clone());
                new_configs.push(config);
            }
        }
        new_configs
    }

    /// Records the voters of a snapshot that ends at `last`, unless the entries reveal them.
    pub(super) fn record_snapshot(
        &mut self,
        action: &Action<'_>,
        last: LogPosition,
        voters: &str,
        elections: &ElectionChecker,
    ) {
        if let Some(voters) = parse_voters(voters, action.names)
            && self.may_change
        {
            if voters != self.initial.voters {
                self.on_change();
            }
            if self.has_changed && self.config_at(last, elections).is_none() {
                let config = Config {
                    voters,
                    position: Some(last),
                    previous: None,
                };
                self.configs.insert(last, config);
            }
        }
    }

    /// Returns whether `entry` may be a configuration that no message has shown.
    pub(super) fn may_hide_change(&self, entry: LogPosition, elections: &ElectionChecker) -> bool {
        let is_known = self.parents.contains_key(&entry) || self.configs.contains_key(&entry);
        self.may_change && elections.is_real_entry(entry) && !is_known
    }

    /// Returns the latest configuration in a log that ends with `last`, if it is known. Takes
    /// amortized logarithmic time because of path compression.
    pub(super) fn config_at(
        &mut self,
        last: LogPosition,
        elections: &ElectionChecker,
    ) -> Option<Config> {
        if !self.has_changed {
            return Some(self.initial.clone());
        }

        let mut root = last;
        let mut path = Vec::new();
        while !self.configs.contains_key(&root)
            && let Some(&parent) = self.parents.get(&root)
            && parent.index < root.index
        {
            path.push(root);
            root = parent;
        }
        for entry in path {
            self.parents.insert(entry, root);
        }

        if self.is_opaque {
            return None;
        }

        match self.configs.get(&root) {
            Some(config) => Some(config.clone()),
            None if elections.is_real_entry(root) => None,
            None => Some(self.initial.clone()),
        }
    }

    /// Returns whether `test` holds for a configuration that a node may have used while its log
    /// grew from `index` to `last`. An unknown configuration passes every test.
    pub(super) fn any_config(
        &mut self,
        mut last: LogPosition,
        index: i64,
        elections: &ElectionChecker,
        test: impl Fn(&Config) -> bool,
    ) -> bool {
        while let Some(config) = self.config_at(last, elections) {
            if test(&config) {
                return true;
            }

            let is_oldest = config
                .position
                .is_none_or(|position| position.index <= index && !self.is_at_commit);
            if is_oldest {
                return false;
            }
            match config.previous {
                Some(previous) => last = previous,
                None => break,
            }
        }
        true
    }

    /// Fails with `violation` unless `has_quorum` holds for a quorum that may justify `action`.
    pub(super) fn require_quorum(
        &mut self,
        action: &Action<'_>,
        has_quorum: impl Fn(&mut Self, Quorum) -> bool,
        violation: impl FnOnce(&mut Self) -> SafetyViolation,
    ) -> SafetyResult {
        if self.is_opaque || has_quorum(self, Quorum::Majority) {
            return Ok(());
        }
        if !self.may_change || !has_quorum(self, Quorum::Half) {
            return Err(violation(self));
        }

        if !self.has_changed && self.suspected.is_none() {
            let SafetyViolation(mut anomaly) = violation(self).with_witnesses([action.witness]);
            anomaly.nodes.push(action.node_name().to_owned());
            self.suspected = Some(*anomaly);
        }
        Ok(())
    }

    /// Returns the size of the smallest quorum that any leader of the run may have used.
    pub(super) fn min_quorum(&self) -> usize {
        if self.is_opaque {
            return 0;
        }

        let mut smallest = self.initial.voters.len();
        for config in self.configs.values() {
            smallest = smallest.min(config.voters.len());
        }

        if self.has_changed {
            Quorum::Half.size(smallest)
        } else {
            Quorum::Majority.size(smallest)
        }
    }

    /// Returns a sentence about the rules that were skipped, or an empty string.
    pub(super) fn skipped_rules_note(&self) -> &'static str {
        if !self.is_opaque {
            return "";
        }
        " The voters of a configuration entry are unknown, so the rules that need a majority were \
         skipped (winning an election, committing an entry, acknowledging a write and changing the \
         membership)."
    }
}

/// Parses a non-empty JSON list of node names into sorted node indices.
fn parse_voters(json: &str, names: &[String]) -> Option<Arc<[usize]>> {
    let voters: Vec<String> = serde_json::from_str(json).ok()?;
    let indices: Arc<[usize]> = (0..names.len())
        .filter(|&node| voters.contains(&names[node]))
        .collect();
    let is_valid = !voters.is_empty() && indices.len() == voters.len();
    is_valid.then_some(indices)
}
