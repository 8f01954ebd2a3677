//! Commitment: it needs a majority for an entry of the leader's own term, and it lasts.

use std::collections::BTreeMap;

use super::elections::Elections;
use super::message::{Position, Request};
use super::{Act, Breach, Judged, Witness, majority};

/// An entry that a leader has announced as committed.
#[derive(Clone, Copy)]
struct Commit {
    entry: Position,
    /// The leader's term.
    term: i64,
    witness: Witness,
}

/// A term that has a leader.
#[derive(Default)]
struct Term {
    /// By follower: the last entry that it may have acknowledged.
    matched: BTreeMap<usize, (Position, Witness)>,
    /// By index: the terms of the entries that the leader has named, and not yet committed.
    open: BTreeMap<i64, i64>,
}

impl Term {
    /// The followers that have the entry at this index, each with its last one.
    fn holders(&self, index: i64) -> impl Iterator<Item = (usize, Position, Witness)> {
        let all = self.matched.iter();
        all.map(|(node, (last, witness))| (*node, *last, *witness))
            .filter(move |(_, last, _)| last.index >= index)
    }
}

pub(super) struct Commits {
    node_count: usize,
    terms: BTreeMap<i64, Term>,
    /// By index.
    committed: BTreeMap<i64, Commit>,
}

impl Commits {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            node_count,
            terms: BTreeMap::new(),
            committed: BTreeMap::new(),
        }
    }

    /// The number of entries that are known to be committed.
    pub(super) fn count(&self) -> usize {
        self.committed.len()
    }

    /// Counts what may be an acknowledgement of the log up to `last`.
    pub(super) fn count_match(&mut self, act: &Act<'_>, last: Position) {
        let matched = &mut self.terms.entry(act.term).or_default().matched;
        let old = matched.entry(act.node).or_insert((last, act.witness));
        if old.0.index < last.index {
            *old = (last, act.witness);
        }
    }

    /// A leader sends `append_entries`.
    pub(super) fn leads(&mut self, act: &Act<'_>, request: &Request, all: &Elections) -> Judged {
        self.is_complete(act, all)?;
        for entry in request.positions().filter(|entry| all.is_real(*entry)) {
            let commit = self.committed.get(&entry.index);
            if let Some(commit) = commit.filter(|commit| commit.term <= act.term) {
                stays(act, "had", entry, commit)?;
            } else {
                let open = &mut self.terms.entry(act.term).or_default().open;
                open.insert(entry.index, entry.term);
            }
        }
        let open = &mut self.terms.entry(act.term).or_default().open;
        let mut new = Vec::new();
        while let Some(first) = open.first_entry()
            && Some(*first.key()) <= request.commit
        {
            let (index, term) = first.remove_entry();
            new.push(Position { term, index });
        }
        new.into_iter()
            .rev()
            .try_for_each(|entry| self.commits(act, entry))
    }

    /// Leader completeness: a leader was elected with all that earlier leaders have committed.
    fn is_complete(&self, act: &Act<'_>, all: &Elections) -> Judged {
        if let Some((_, commit)) = self.committed.last_key_value()
            && let Some((last, candidacy)) = all.last_of(act.node, act.term)
            && commit.term < act.term
            && last < commit.entry
        {
            let text = format!(
                "{} led term {} with a log that ended at {last}, but {} was already committed",
                act.name(),
                act.term,
                commit.entry
            );
            return Err(Breach::new("lost-commit", text).after([commit.witness, candidacy]));
        }
        Ok(())
    }

    fn commits(&mut self, act: &Act<'_>, entry: Position) -> Judged {
        let newest = self.committed.last_key_value().map(|(index, _)| *index);
        if newest < Some(entry.index) && !self.is_safe(entry.index) {
            return Err(self.too_early(act, entry));
        }
        let commit = self.committed.entry(entry.index).or_insert(Commit {
            entry,
            term: act.term,
            witness: act.witness,
        });
        stays(act, "committed", entry, commit)
    }

    /// Whether some leader may commit this index: it need not have said so in its own term. An
    /// entry that all nodes have is safe whatever its term (section 5.4.2 of the paper).
    fn is_safe(&self, index: i64) -> bool {
        self.terms.iter().rev().any(|(number, term)| {
            let own = term.holders(index).filter(|one| one.1.term == *number);
            1 + own.count() >= majority(self.node_count)
                || 1 + term.holders(index).count() >= self.node_count
        })
    }

    fn too_early(&self, act: &Act<'_>, entry: Position) -> Breach {
        let term = self.terms.get(&act.term).into_iter();
        let holders: Vec<_> = term.flat_map(|term| term.holders(entry.index)).collect();
        let (count, needed) = (1 + holders.len(), majority(self.node_count));
        let names = act.list(holders.iter().map(|one| one.0).chain([act.node]));
        let text = format!(
            "{}, the leader of term {}, committed {entry}",
            act.name(),
            act.term
        );
        let breach = match count < needed {
            true => Breach::new(
                "minority-commit",
                format!(
                    "{text} when that entry was on only {count} of the {needed} required \
                     replicas{names}"
                ),
            ),
            false => Breach::new(
                "old-term-commit",
                format!(
                    "{text} by counting replicas{names} before a majority had an entry from term \
                     {}. A later leader could still overwrite the committed entry",
                    act.term
                ),
            ),
        };
        breach.after(holders.iter().map(|one| one.2))
    }
}

/// What was committed stays.
fn stays(act: &Act<'_>, verb: &str, entry: Position, commit: &Commit) -> Judged {
    if commit.entry == entry {
        return Ok(());
    }
    let (name, term, committed) = (act.name(), act.term, commit.entry);
    let text = format!(
        "{name}, the leader of term {term}, {verb} {entry}, but {committed} was already committed"
    );
    Err(Breach::new("lost-commit", text).after([commit.witness]))
}
