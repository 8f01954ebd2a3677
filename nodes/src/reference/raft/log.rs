//! The persistent state: term, vote and entries. Every change is stored before it is sent.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Context;
use crate::zoo::{Flaw, Flaws};

/// A command with its identity, by which it is executed once however often it is in the log.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Op {
    pub(super) id: OpId,
    pub(super) command: Value,
}

/// The node that the client asked, its incarnation, and the number of the request there.
pub(super) type OpId = (String, u64, u64);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) term: u64,
    /// None in the entry with which a leader begins its term.
    pub(super) op: Option<Op>,
}

/// A record in storage.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Record {
    Term(u64, Option<String>),
    /// Replaces all entries from this index on.
    Entry(usize, Entry),
}

/// Indexes begin at 1; index 0 is the empty log, and has term 0.
#[derive(Debug, Default)]
pub(super) struct Log {
    term: u64,
    vote: Option<String>,
    entries: Vec<Entry>,
}

impl Log {
    pub(super) fn recover(&mut self, record: &str, flaws: Flaws) {
        match serde_json::from_str(record) {
            Ok(Record::Term(..)) if flaws.has(Flaw::ForgetsTerm) => {}
            Ok(record) => self.redo(record),
            Err(_) => {}
        }
    }

    fn redo(&mut self, record: Record) {
        match record {
            Record::Term(term, vote) => (self.term, self.vote) = (term, vote),
            Record::Entry(index, entry) => {
                self.entries.truncate(index - 1);
                self.entries.push(entry);
            }
        }
    }

    fn write(&mut self, ctx: &mut Context, record: Record) {
        ctx.store(&record);
        self.redo(record);
    }

    pub(super) fn term(&self) -> u64 {
        self.term
    }

    pub(super) fn vote(&self) -> Option<&str> {
        self.vote.as_deref()
    }

    pub(super) fn set_term(&mut self, ctx: &mut Context, term: u64, vote: Option<String>) {
        self.write(ctx, Record::Term(term, vote));
    }

    /// Puts an entry at an index. One of another term there is removed, with all that follow; one
    /// of the same term is the same, and what follows it may have been acknowledged.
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

    pub(super) fn term_at(&self, index: usize) -> Option<u64> {
        match index.checked_sub(1) {
            None => Some(0),
            Some(offset) => Some(self.entries.get(offset)?.term),
        }
    }

    /// The entries after an index.
    pub(super) fn after(&self, index: usize) -> &[Entry] {
        self.entries.get(index..).unwrap_or_default()
    }

    /// The index that a leader should try after a mismatch at this one: the end of a shorter log,
    /// or else the last index before the conflicting term.
    pub(super) fn before_conflict(&self, index: usize) -> usize {
        match self.term_at(index) {
            None => self.last_index(),
            Some(term) => self.entries[..index].partition_point(|entry| entry.term < term),
        }
    }
}
