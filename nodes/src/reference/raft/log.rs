//! Raft's persistent state: the term, the vote and the log entries. Every change is persisted
//! before any message that depends on it is sent.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;

/// A command with a unique ID, so that it is executed once even if the log contains it several
/// times.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Op {
    pub(super) id: OpId,
    pub(super) command: Value,
}

/// Identifies a command by the node that accepted it, that node's incarnation and a sequence
/// number.
pub(super) type OpId = (String, u64, u64);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) term: u64,
    /// `None` in the no-op entry that a leader appends at the start of its term.
    pub(super) op: Option<Op>,
}

/// A record in storage.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Record {
    /// The current term, and the candidate that the node voted for in that term.
    Term(u64, Option<String>),
    /// An entry that replaces the log from the given index onwards.
    Entry(usize, Entry),
}

/// The log, current term and vote of a node. Indexes start at 1. Index 0 denotes the empty log and
/// has term 0.
#[derive(Debug, Default)]
pub(super) struct Log {
    term: u64,
    voted_for: Option<String>,
    entries: Vec<Entry>,
}

impl Log {
    /// Replays one storage record after a restart. Malformed records are ignored.
    pub(super) fn recover(&mut self, record: &str, bugs: InjectedBug) {
        match serde_json::from_str(record) {
            Ok(Record::Term(..)) if bugs.has(Bug::ForgetsTerm) => {}
            Ok(record) => self.apply(record),
            Err(_) => {}
        }
    }

    fn apply(&mut self, record: Record) {
        match record {
            Record::Term(term, vote) => (self.term, self.voted_for) = (term, vote),
            Record::Entry(index, entry) => {
                self.entries.truncate(index - 1);
                self.entries.push(entry);
            }
        }
    }

    fn write(&mut self, ctx: &mut Context, record: Record) {
        ctx.store(&record);
        self.apply(record);
    }

    pub(super) fn term(&self) -> u64 {
        self.term
    }

    pub(super) fn voted_for(&self) -> Option<&str> {
        self.voted_for.as_deref()
    }

    /// Sets and persists the current term and the vote in that term.
    pub(super) fn set_term(&mut self, ctx: &mut Context, term: u64, vote: Option<String>) {
        self.write(ctx, Record::Term(term, vote));
    }

    /// Writes `entry` at `index`. An existing entry with a different term is removed, along with
    /// all later entries. An existing entry with the same term is identical and is kept, because
    /// the entries after it may have been acknowledged.
    pub(super) fn put(&mut self, ctx: &mut Context, index: usize, entry: Entry) {
        if self.term_at(index) != Some(entry.term) {
            self.write(ctx, Record::Entry(index, entry));
        }
    }

    pub(super) fn last_index(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn last_term(&self) -> u64 {
        self.entries.last().map_or(0, |entry| entry.term)
    }

    /// Returns the term of the entry at `index`, or `None` if the log is shorter than that.
    pub(super) fn term_at(&self, index: usize) -> Option<u64> {
        match index.checked_sub(1) {
            None => Some(0),
            Some(offset) => Some(self.entries.get(offset)?.term),
        }
    }

    /// Returns the entries after `index`.
    pub(super) fn entries_after(&self, index: usize) -> &[Entry] {
        self.entries.get(index..).unwrap_or_default()
    }

    /// Returns the `prev_log_index` that the leader should try after a mismatch at `index`. This is
    /// the last index if the log is too short, and otherwise the last index before the conflicting
    /// term.
    pub(super) fn index_before_conflict(&self, index: usize) -> usize {
        match self.term_at(index) {
            None => self.last_index(),
            Some(term) => self.entries[..index].partition_point(|entry| entry.term < term),
        }
    }
}
