//! Rules for leaders that depend on the configuration: who may lead, and when a leader may change
//! the membership.

use std::collections::BTreeMap;

use checker::report::AnomalyKind;

use super::membership::{Config, Membership, Quorum};
use super::message::{LogPosition, Request};
use super::rules::Rules;
use super::{Action, SafetyResult, SafetyViolation, Witness};

impl Rules {
    /// Checks the first request of a leader in its term. The leader must be eligible and must have
    /// won the election.
    pub(super) fn check_elected(&mut self, action: &Action<'_>, request: &Request) -> SafetyResult {
        let elections = &self.elections;
        let mut votes = elections.votes(action.node, action.term);
        let candidacy = elections.candidate_last_entry(action.node, action.term);
        let last = match candidacy {
            Some((last, _)) => last,
            // A sole voter does not request votes, so its log is unknown.
            None if self.membership.min_quorum() <= 1 && self.membership.has_changed => {
                return Ok(());
            }
            None => request.base,
        };
        let Some(config) = self.membership.config_at(last, elections) else {
            return Ok(());
        };
        if self.membership.may_hide_change(last, elections) {
            return Ok(());
        }

        // Nothing is acknowledged in this term yet, so the candidate had the same commit index.
        if let Some(position) = config.position
            && Some(position.index) <= request.commit
            && !config.voters.contains(&action.node)
            && !self.membership.is_at_commit
        {
            let text = format!(
                "{} led term {}, but was not among the voters{} as of {position}, which it knew to \
                 be committed",
                action.node_name(),
                action.term,
                action.format_nodes(config.voters.iter().copied()),
            );
            return Err(SafetyViolation::new(AnomalyKind::NonvoterLeader, text)
                .with_witnesses(candidacy.map(|(_, witness)| witness)));
        }

        if *config.voters == [action.node] {
            votes.entry(action.node).or_insert(action.witness);
        }

        let has_won = |membership: &mut Membership, quorum| {
            // A known configuration at the end of the log rules out a change that was never sent.
            let quorum = if membership.has_changed {
                Quorum::Majority
            } else {
                quorum
            };
            membership.any_config(last, last.index, elections, |config| {
                config.has_quorum(votes.keys().copied(), quorum)
            })
        };
        self.membership.require_quorum(action, has_won, |_| {
            unelected_leader_violation(action, &config, &votes)
        })
    }

    /// Checks a configuration entry that is sent for the first time. Its leader must have committed
    /// the previous change and an entry from its own term. The second condition is from Ongaro's
    /// *bug in single-server membership changes* (raft-dev mailing list, 2015).
    pub(super) fn check_change(&mut self, action: &Action<'_>, new: &Config) -> SafetyResult {
        let Some(entry) = new.position else {
            return Ok(());
        };
        let Some(before) = new.previous else {
            return Ok(());
        };

        let elections = &self.elections;
        let membership = &mut self.membership;
        let Some(old) = membership.config_at(before, elections) else {
            return Ok(());
        };

        // Some libraries repeat the current configuration in place of a no-op entry.
        if old.voters == new.voters || entry.term != action.term {
            return Ok(());
        }

        let older = old
            .previous
            .and_then(|last| membership.config_at(last, elections));
        let old_was_change = older.is_some_and(|older| older.voters != old.voters);
        let is_at_commit = membership.is_at_commit;
        let replicas = self.commits.acknowledged(action.term);
        let mut is_committed = |position: LogPosition| {
            let holders = replicas
                .iter()
                .filter(|replica| replica.last >= position)
                .map(|replica| replica.node)
                .chain([action.node]);
            membership.any_config(before, before.index, elections, |config| {
                config.has_quorum(holders.clone(), Quorum::Majority)
            })
        };

        let term = action.term;
        let start_of_term = LogPosition {
            term,
            index: i64::MIN,
        };

        let (kind, reason) = if let Some(previous) = old.position
            && old_was_change
            && previous.term == term
            && !is_committed(previous)
        {
            (
                AnomalyKind::OverlappingConfigChanges,
                format!("the previous change, {previous}"),
            )
        } else if !is_at_commit && !is_committed(start_of_term) {
            (
                AnomalyKind::EarlyConfigChange,
                format!("any entry from term {term}"),
            )
        } else {
            return Ok(());
        };

        let text = format!(
            "{} changed the voters{} in {entry} before a majority had {reason}",
            action.node_name(),
            action.format_nodes(new.voters.iter().copied()),
        );
        let witnesses = replicas.iter().map(|replica| replica.witness);
        Err(SafetyViolation::new(kind, text).with_witnesses(witnesses))
    }
}

/// Builds the violation for a leader whose `votes` are not a majority of `config`.
fn unelected_leader_violation(
    action: &Action<'_>,
    config: &Config,
    votes: &BTreeMap<usize, Witness>,
) -> SafetyViolation {
    let voters = votes.keys().copied();
    let text = format!(
        "{} acted as leader in term {} with {} of the {} required votes{}",
        action.node_name(),
        action.term,
        config.count(voters.clone()),
        Quorum::Majority.size(config.voters.len()),
        action.format_nodes(voters.filter(|node| config.voters.contains(node)))
    );
    SafetyViolation::new(AnomalyKind::UnelectedLeader, text).with_witnesses(votes.values().copied())
}
