//! Raft's persistent state: the term, the vote, the snapshot and the log entries. Every change is
//! persisted before any message that depends on it is sent.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;

/// A command with a unique ID, so that it is executed once even if the log contains it several
/// times.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Op {
    pub(super) id: OpId,
    pub(super) command: Value,
    /// The lowest sequence number that the accepting node was still waiting for. Only nodes that
    /// take snapshots set it, to keep the deduplication table small.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) oldest_pending: Option<u64>,
}

/// Identifies a command. Its JSON encoding is `[node, incarnation, seq]`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(from = "(String, u64, u64)")]
pub(super) struct OpId {
    /// The node that accepted the command from a client.
    pub(super) node: String,
    /// The incarnation of that node.
    pub(super) incarnation: u64,
    /// The sequence number of the command within that incarnation.
    pub(super) seq: u64,
}

impl From<(String, u64, u64)> for OpId {
    fn from((node, incarnation, seq): (String, u64, u64)) -> Self {
        Self {
            node,
            incarnation,
            seq,
        }
    }
}

impl Serialize for OpId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (&self.node, self.incarnation, self.seq).serialize(serializer)
    }
}

/// A configuration: the IDs of the voting nodes. All other nodes are learners.
pub(super) type Voters = BTreeSet<String>;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) term: u64,
    /// `None` in a configuration entry, and in the no-op entry that starts a leader's term.
    pub(super) op: Option<Op>,
    /// The new configuration, which takes effect as soon as the entry is appended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) voters: Option<Voters>,
}

/// The state after a committed prefix of the log. The default stands for the empty prefix.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Snapshot {
    pub(super) last_included_index: usize,
    pub(super) last_included_term: u64,
    pub(super) voters: Voters,
    pub(super) data: Value,
}

/// A record in storage.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Record {
    /// The current term, and the candidate that the node voted for in that term.
    Term(u64, Option<String>),
    /// An entry that replaces the log from the given index onwards.
    Entry(usize, Entry),
    /// A snapshot that replaces the entries that it covers.
    Snapshot(Snapshot),
}

/// The log, current term and vote of a node. Indexes start at 1. Index 0 denotes the empty log and
/// has term 0.
#[derive(Debug, Default)]
pub(super) struct Log {
    term: u64,
    voted_for: Option<String>,
    snapshot: Snapshot,
    /// The entries after the snapshot.
    entries: Vec<Entry>,
    /// The indexes of the configuration entries in `entries`, in ascending order.
    config_indexes: Vec<usize>,
    /// Records that are applied but not yet stored. Used only by `Bug::AckBeforeWrite`.
    unwritten: Vec<Record>,
    /// The term of the last `Term` record that recovery found in storage.
    recovered_term: u64,
    /// The index of the last `Entry` record that recovery found in storage.
    recovered_index: usize,
}

impl Log {
    /// Replays one storage record after a restart. Malformed records are ignored.
    pub(super) fn recover(&mut self, record: &str, bugs: InjectedBug) {
        let Ok(record) = serde_json::from_str(record) else {
            return;
        };

        // Note what a correct node would recover, for `is_recovery_incomplete`.
        match &record {
            Record::Term(term, _) => self.recovered_term = *term,
            Record::Entry(index, _) => self.recovered_index = *index,
            Record::Snapshot(snapshot) if !self.contains(snapshot) => self.recovered_index = 0,
            Record::Snapshot(_) => {}
        }

        match record {
            Record::Term(..) if bugs.has(Bug::ForgetTermOnRestart) => {}
            // Compaction deleted all stored entries, including those after the snapshot. The node
            // still had them in memory, so the gap appears only now.
            Record::Snapshot(_) if bugs.has(Bug::CompactPastSnapshot) => {
                self.truncate(self.snapshot_index());
                self.apply(record);
            }
            Record::Entry(index, _) if index > self.last_index() + 1 => {}
            record => self.apply(record),
        }
    }

    /// Returns whether an injected bug has lost the term or entries during recovery.
    pub(super) fn is_recovery_incomplete(&self) -> bool {
        self.term < self.recovered_term || self.last_index() < self.recovered_index
    }

    /// Sets the configuration of the empty log.
    pub(super) fn bootstrap(&mut self, voters: Voters) {
        if self.snapshot_index() == 0 {
            self.snapshot.voters = voters;
        }
    }

    fn apply(&mut self, record: Record) {
        match record {
            Record::Term(term, vote) => {
                self.term = term;
                self.voted_for = vote;
            }
            Record::Entry(index, entry) => {
                self.truncate(index - 1);
                if entry.voters.is_some() {
                    self.config_indexes.push(index);
                }
                self.entries.push(entry);
            }
            Record::Snapshot(snapshot) => {
                let index = snapshot.last_included_index;
                if self.contains(&snapshot) {
                    self.entries.drain(..index - self.snapshot_index());
                    self.config_indexes.retain(|config| *config > index);
                } else {
                    self.truncate(self.snapshot_index());
                }
                self.snapshot = snapshot;
            }
        }
    }

    /// Returns whether the log has the last entry that `snapshot` covers.
    fn contains(&self, snapshot: &Snapshot) -> bool {
        self.term_at(snapshot.last_included_index) == Some(snapshot.last_included_term)
    }

    /// Removes the entries after `index`, which reverts their configurations.
    fn truncate(&mut self, index: usize) {
        self.entries.truncate(index - self.snapshot_index());
        let kept = self
            .config_indexes
            .partition_point(|config| *config <= index);
        self.config_indexes.truncate(kept);
    }

    fn write(&mut self, ctx: &mut Context, record: Record) {
        self.flush(ctx);
        ctx.store(&record);
        self.apply(record);
    }

    /// Stores the records that [`Log::put_unwritten`] has buffered.
    pub(super) fn flush(&mut self, ctx: &mut Context) {
        for record in self.unwritten.drain(..) {
            ctx.store(&record);
        }
    }

    pub(super) fn has_unwritten(&self) -> bool {
        !self.unwritten.is_empty()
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
        if self.is_new(index, &entry) {
            self.write(ctx, Record::Entry(index, entry));
        }
    }

    /// Like [`Log::put`], but stores the entry only with the next write or [`Log::flush`].
    pub(super) fn put_unwritten(&mut self, index: usize, entry: Entry) {
        if self.is_new(index, &entry) {
            self.unwritten.push(Record::Entry(index, entry.clone()));
            self.apply(Record::Entry(index, entry));
        }
    }

    fn is_new(&self, index: usize, entry: &Entry) -> bool {
        index > self.snapshot_index() && self.term_at(index) != Some(entry.term)
    }

    pub(super) fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    pub(super) fn snapshot_index(&self) -> usize {
        self.snapshot.last_included_index
    }

    /// Persists a newer snapshot and discards the entries that it covers. Later entries are kept,
    /// unless the log conflicts with the snapshot (figure 13 of the paper).
    pub(super) fn set_snapshot(&mut self, ctx: &mut Context, snapshot: Snapshot) {
        debug_assert!(snapshot.last_included_index > self.snapshot_index());
        self.write(ctx, Record::Snapshot(snapshot));
    }

    /// Returns the index of the latest configuration entry, or 0 if none follows the snapshot.
    pub(super) fn config_index(&self) -> usize {
        self.config_indexes.last().copied().unwrap_or(0)
    }

    /// Returns the configuration as of `index`, which must not precede the snapshot.
    pub(super) fn voters_at(&self, index: usize) -> &Voters {
        let latest_config = self.config_indexes.iter().rfind(|config| **config <= index);
        let Some(config_index) = latest_config else {
            return &self.snapshot.voters;
        };

        let entry = &self.entries_after(config_index - 1)[0];
        entry.voters.as_ref().unwrap_or(&self.snapshot.voters)
    }

    /// Returns the latest configuration, whether or not it is committed.
    pub(super) fn voters(&self) -> &Voters {
        self.voters_at(self.last_index())
    }

    /// Returns the size of the smallest majority of the voters.
    pub(super) fn majority(&self) -> usize {
        self.voters().len() / 2 + 1
    }

    pub(super) fn last_index(&self) -> usize {
        self.snapshot_index() + self.entries.len()
    }

    pub(super) fn last_term(&self) -> u64 {
        match self.entries.last() {
            Some(entry) => entry.term,
            None => self.snapshot.last_included_term,
        }
    }

    /// Returns the term of the entry at `index`, or `None` if the log is shorter than that or the
    /// index precedes the snapshot.
    pub(super) fn term_at(&self, index: usize) -> Option<u64> {
        match index.checked_sub(self.snapshot_index())? {
            0 => Some(self.snapshot.last_included_term),
            offset => self.entries.get(offset - 1).map(|entry| entry.term),
        }
    }

    /// Returns the entries after `index`, or no entries if `index` precedes the snapshot.
    pub(super) fn entries_after(&self, index: usize) -> &[Entry] {
        let Some(offset) = index.checked_sub(self.snapshot_index()) else {
            return &[];
        };
        self.entries.get(offset..).unwrap_or_default()
    }

    /// Returns the `prev_log_index` that the leader should try after a mismatch at `index`. This is
    /// the last index if the log is too short, and otherwise the last index before the conflicting
    /// term.
    pub(super) fn index_before_conflict(&self, index: usize) -> usize {
        let Some(term) = self.term_at(index) else {
            return self.last_index();
        };
        let entries = &self.entries[..index - self.snapshot_index()];
        self.snapshot_index() + entries.partition_point(|entry| entry.term < term)
    }
}
