//! Commit rules: a commit requires a majority for an entry from the leader's own term, and is
//! permanent.

use std::collections::BTreeMap;

use checker::report::AnomalyKind;

use super::elections::ElectionChecker;
use super::membership::{Config, Membership, Quorum};
use super::message::{LogPosition, Request};
use super::{Action, SafetyResult, SafetyViolation, Witness};

/// A follower, with the last entry that it may have acknowledged.
#[derive(Clone, Copy)]
pub(super) struct Replica {
    pub(super) node: usize,
    pub(super) last: LogPosition,
    pub(super) witness: Witness,
}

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
    matched: BTreeMap<usize, Replica>,
    /// The terms of the entries that the leader has referred to but not yet committed, by index.
    uncommitted: BTreeMap<i64, i64>,
    /// The last entry that the leader is known to have.
    last: Option<LogPosition>,
}

impl TermState {
    /// Returns the followers that have the entry at `index`.
    fn replicas(&self, index: i64) -> impl Iterator<Item = &Replica> {
        self.matched
            .values()
            .filter(move |replica| replica.last.index >= index)
    }

    /// Removes the uncommitted entries up to `commit_index`, and returns them in log order.
    fn take_committed(&mut self, commit_index: i64) -> Vec<LogPosition> {
        let mut entries = Vec::new();
        while let Some(first) = self.uncommitted.first_entry()
            && *first.key() <= commit_index
        {
            let (index, term) = first.remove_entry();
            entries.push(LogPosition { term, index });
        }
        entries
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
    pub(super) fn acknowledged(&self, term: i64) -> Vec<Replica> {
        match self.terms.get(&term) {
            Some(state) => state.matched.values().copied().collect(),
            None => Vec::new(),
        }
    }

    /// Returns the number of entries that are known to be committed.
    pub(super) fn committed_count(&self) -> usize {
        self.committed.len()
    }

    /// Records that the node of `action` may have acknowledged the leader's log up to `last`.
    pub(super) fn record_match(&mut self, action: &Action<'_>, last: LogPosition) {
        let state = self.terms.entry(action.term).or_default();
        state.last = state.last.max(Some(last));

        let replica = Replica {
            node: action.node,
            last,
            witness: action.witness,
        };

        let known = state.matched.entry(action.node).or_insert(replica);
        if known.last.index < last.index {
            *known = replica;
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

        let state = self.terms.entry(action.term).or_default();
        state.last = state.last.max(Some(request.last()));
        if let Some((last, _)) = elections.candidate_last_entry(action.node, action.term) {
            state.last = state.last.max(Some(last));
        }

        for entry in request.positions() {
            if !elections.is_real_entry(entry) {
                continue;
            }
            if let Some(commit) = self.committed.get(&entry.index)
                && commit.term <= action.term
            {
                check_matches_commit(action, "had", entry, commit)?;
            } else {
                state.uncommitted.insert(entry.index, entry.term);
            }
        }

        if let Some(commit_index) = request.commit {
            let new_commits = state.take_committed(commit_index);
            for entry in new_commits.into_iter().rev() {
                self.check_commit(action, entry, elections, membership)?;
            }
        }
        Ok(())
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
        for (&term, state) in self.terms.iter().rev() {
            let last = match state.last {
                Some(last) if last.index >= index => last,
                _ => continue,
            };
            let leader = elections.leader(term);

            let allows_commit = |config: &Config| {
                let holders = state.replicas(index).map(|replica| replica.node);
                let own_term_holders = state
                    .replicas(index)
                    .filter(|replica| replica.last.term == term)
                    .map(|replica| replica.node);
                config.has_quorum(own_term_holders.chain(leader), quorum)
                    || config.count(holders.chain(leader)) == config.voters.len()
            };
            if membership.any_config(last, index, elections, allows_commit) {
                return true;
            }
        }
        false
    }

    fn premature_commit_violation(
        &self,
        action: &Action<'_>,
        entry: LogPosition,
        voters: &[usize],
    ) -> SafetyViolation {
        let mut replicas = self.acknowledged(action.term);
        replicas.retain(|replica| replica.last.index >= entry.index);
        let nodes = replicas
            .iter()
            .map(|replica| replica.node)
            .chain([action.node])
            .filter(|node| voters.contains(node));
        let count = nodes.clone().count();
        let needed = Quorum::Majority.size(voters.len());

        let names = action.format_nodes(nodes);
        let text = format!(
            "{}, the leader of term {}, committed {entry}",
            action.node_name(),
            action.term
        );
        let violation = if count < needed {
            SafetyViolation::new(
                AnomalyKind::MinorityCommit,
                format!(
                    "{text} when that entry was on only {count} of the {needed} required \
                     replicas{names}"
                ),
            )
        } else {
            SafetyViolation::new(
                AnomalyKind::OldTermCommit,
                format!(
                    "{text} by counting replicas{names} before a majority had an entry from term \
                     {}. A later leader could still overwrite the committed entry",
                    action.term
                ),
            )
        };
        violation.with_witnesses(replicas.iter().map(|replica| replica.witness))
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

    let name = action.node_name();
    let term = action.term;
    let committed = commit.entry;
    let text = format!(
        "{name}, the leader of term {term}, {verb} {entry}, but {committed} was already committed"
    );
    Err(SafetyViolation::new(AnomalyKind::LostCommit, text).with_witnesses([commit.witness]))
}
