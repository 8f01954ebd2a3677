//! Commit rules: a commit requires a majority for an entry from the leader's own term, and is
//! permanent.

use std::collections::BTreeMap;

use super::elections::ElectionChecker;
use super::membership::{Membership, Quorum};
use super::message::{LogPosition, Request};
use super::{Action, SafetyResult, SafetyViolation, Witness};
use checker::report::AnomalyKind;

/// An entry that a leader has announced as committed.
#[derive(Clone, Copy)]
struct Commit {
    entry: LogPosition,
    /// The leader's term.
    term: i64,
    witness: Witness,
}

/// The replication state of a term that has a leader.
#[derive(Default)]
struct TermState {
    /// The last entry that each follower may have acknowledged, keyed by node index.
    matched: BTreeMap<usize, (LogPosition, Witness)>,
    /// The terms of the entries that the leader has referred to but not yet committed, by index.
    uncommitted: BTreeMap<i64, i64>,
    /// The last entry that the leader is known to have.
    last: Option<LogPosition>,
}

impl TermState {
    /// Returns the followers that have the entry at `index`, each with its last acknowledged entry.
    fn replicas(&self, index: i64) -> impl Iterator<Item = (usize, LogPosition, Witness)> {
        let all = self.matched.iter();
        all.map(|(node, (last, witness))| (*node, *last, *witness))
            .filter(move |(_, last, _)| last.index >= index)
    }
}

/// Tracks committed entries and checks the commit rules.
#[derive(Default)]
pub(super) struct CommitChecker {
    terms: BTreeMap<i64, TermState>,
    /// The committed entries, by index.
    committed: BTreeMap<i64, Commit>,
}

impl CommitChecker {
    /// Returns the followers that may have acknowledged the log of the leader of `term`, each with
    /// its last acknowledged entry.
    pub(super) fn acknowledged(&self, term: i64) -> Vec<(usize, LogPosition, Witness)> {
        let term = self.terms.get(&term).into_iter();
        term.flat_map(|term| term.replicas(i64::MIN)).collect()
    }

    /// Returns the number of entries that are known to be committed.
    pub(super) fn committed_count(&self) -> usize {
        self.committed.len()
    }

    /// Records that the node of `action` may have acknowledged the leader's log up to `last`.
    pub(super) fn record_match(&mut self, action: &Action<'_>, last: LogPosition) {
        let term = self.terms.entry(action.term).or_default();
        term.last = term.last.max(Some(last));
        let old = term
            .matched
            .entry(action.node)
            .or_insert((last, action.witness));
        if old.0.index < last.index {
            *old = (last, action.witness);
        }
    }

    /// Checks an `append_entries` request against the committed entries, and records any new
    /// commits.
    pub(super) fn check_append(
        &mut self,
        action: &Action<'_>,
        request: &Request,
        elections: &ElectionChecker,
        membership: &mut Membership,
    ) -> SafetyResult {
        self.check_leader_completeness(action, elections)?;
        let candidacy = elections.candidate_last_entry(action.node, action.term);
        let last = &mut self.terms.entry(action.term).or_default().last;
        *last = Some(request.last())
            .max(*last)
            .max(candidacy.map(|one| one.0));
        for entry in request
            .positions()
            .filter(|entry| elections.is_real_entry(*entry))
        {
            let commit = self.committed.get(&entry.index);
            if let Some(commit) = commit.filter(|commit| commit.term <= action.term) {
                check_matches_commit(action, "had", entry, commit)?;
            } else {
                let uncommitted = &mut self.terms.entry(action.term).or_default().uncommitted;
                uncommitted.insert(entry.index, entry.term);
            }
        }
        let uncommitted = &mut self.terms.entry(action.term).or_default().uncommitted;
        let mut new = Vec::new();
        while let Some(first) = uncommitted.first_entry()
            && Some(*first.key()) <= request.commit
        {
            let (index, term) = first.remove_entry();
            new.push(LogPosition { term, index });
        }
        new.into_iter()
            .rev()
            .try_for_each(|entry| self.check_commit(action, entry, elections, membership))
    }

    /// Checks Leader Completeness: a leader's log must contain all entries committed in earlier
    /// terms.
    fn check_leader_completeness(
        &self,
        action: &Action<'_>,
        elections: &ElectionChecker,
    ) -> SafetyResult {
        if let Some((_, commit)) = self.committed.last_key_value()
            && let Some((last, candidacy)) =
                elections.candidate_last_entry(action.node, action.term)
            && commit.term < action.term
            && last < commit.entry
        {
            let text = format!(
                "{} led term {} with a log that ended at {last}, but {} was already committed",
                action.node_name(),
                action.term,
                commit.entry
            );
            return Err(SafetyViolation::new(AnomalyKind::LostCommit, text)
                .with_witnesses([commit.witness, candidacy]));
        }
        Ok(())
    }

    fn check_commit(
        &mut self,
        action: &Action<'_>,
        entry: LogPosition,
        elections: &ElectionChecker,
        membership: &mut Membership,
    ) -> SafetyResult {
        let newest = self.committed.last_key_value().map(|(index, _)| *index);
        if newest < Some(entry.index) {
            membership.require_quorum(
                action,
                |membership, quorum| {
                    self.is_committable(entry.index, elections, membership, quorum)
                },
                |membership| {
                    let config = membership.config_at(entry, elections);
                    let voters = config.map(|config| config.voters).unwrap_or_default();
                    self.premature_commit_violation(action, entry, &voters)
                },
            )?;
        }
        let commit = self.committed.entry(entry.index).or_insert(Commit {
            entry,
            term: action.term,
            witness: action.witness,
        });
        check_matches_commit(action, "committed", entry, commit)
    }

    /// Returns whether the leader of any term could have committed `index`, even if it never
    /// announced the commit. An entry on all voters is safe regardless of its term (section 5.4.2
    /// of the paper).
    fn is_committable(
        &self,
        index: i64,
        elections: &ElectionChecker,
        membership: &mut Membership,
        quorum: Quorum,
    ) -> bool {
        self.terms.iter().rev().any(|(number, term)| {
            let Some(last) = term.last.filter(|last| last.index >= index) else {
                return false;
            };
            let leader = elections.leader(*number);
            let own = || term.replicas(index).filter(|one| one.1.term == *number);
            let all = || term.replicas(index).map(|one| one.0).chain(leader);
            membership.any_config(last, index, elections, |config| {
                config.has_quorum(own().map(|one| one.0).chain(leader), quorum)
                    || config.count(all()) == config.voters.len()
            })
        })
    }

    fn premature_commit_violation(
        &self,
        action: &Action<'_>,
        entry: LogPosition,
        voters: &[usize],
    ) -> SafetyViolation {
        let mut replicas = self.acknowledged(action.term);
        replicas.retain(|one| one.1.index >= entry.index);
        let nodes = replicas.iter().map(|one| one.0).chain([action.node]);
        let nodes = nodes.filter(|node| voters.contains(node));
        let (count, needed) = (nodes.clone().count(), Quorum::Majority.size(voters.len()));
        let names = action.format_nodes(nodes);
        let text = format!(
            "{}, the leader of term {}, committed {entry}",
            action.node_name(),
            action.term
        );
        let violation = match count < needed {
            true => SafetyViolation::new(
                AnomalyKind::MinorityCommit,
                format!(
                    "{text} when that entry was on only {count} of the {needed} required \
                     replicas{names}"
                ),
            ),
            false => SafetyViolation::new(
                AnomalyKind::OldTermCommit,
                format!(
                    "{text} by counting replicas{names} before a majority had an entry from term \
                     {}. A later leader could still overwrite the committed entry",
                    action.term
                ),
            ),
        };
        violation.with_witnesses(replicas.iter().map(|one| one.2))
    }
}

/// Checks that `entry` is the entry already committed at its index.
fn check_matches_commit(
    action: &Action<'_>,
    verb: &str,
    entry: LogPosition,
    commit: &Commit,
) -> SafetyResult {
    if commit.entry == entry {
        return Ok(());
    }
    let (name, term, committed) = (action.node_name(), action.term, commit.entry);
    let text = format!(
        "{name}, the leader of term {term}, {verb} {entry}, but {committed} was already committed"
    );
    Err(SafetyViolation::new(AnomalyKind::LostCommit, text).with_witnesses([commit.witness]))
}
