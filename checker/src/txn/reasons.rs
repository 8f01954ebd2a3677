//! States the reason for a dependency in words.
//!
//! The graph stores only the kind of each edge, so this looks for the reads and writes behind it.

use super::cycle::Dependency;
use super::graph::Link;
use super::transactions::{INITIAL, NONE, Read, Transactions, TxnId, WriteId};
use super::versions::is_known_older;
use crate::history::Val;

/// The reason why one transaction must precede another.
pub(super) struct Reason {
    /// A clause that starts in lowercase.
    pub(super) clause: String,
    /// Further transactions that the clause relies on.
    pub(super) evidence: Vec<TxnId>,
}

impl Reason {
    fn new(clause: String, evidence: impl IntoIterator<Item = TxnId>) -> Self {
        let evidence = evidence.into_iter().collect();
        Self { clause, evidence }
    }
}

impl Transactions<'_> {
    /// Returns the reason for a dependency that holds for every version order. Also accepts
    /// dependencies between versions that are not adjacent. Returns `None` if there is no reason.
    pub(super) fn find_reason(&self, edge: Dependency) -> Option<Reason> {
        let Dependency { from, to, .. } = edge;
        let (first, second) = (self.op(from), self.op(to));
        let order = |text: &str| {
            let clause = text
                .replace("{1}", &self.label(from))
                .replace("{2}", &self.label(to));
            Reason::new(clause, None)
        };
        match edge.link {
            Link::WriteRead => self
                .find_access(to, from, |read, write| self.has_seen(read, write))
                .map(|(read, write)| self.describe_write_read(read, write)),
            Link::ReadWrite => self
                .find_access(from, to, |read, write| self.has_missed(read, write))
                .map(|(read, write)| self.describe_read_write(read, write)),
            Link::WriteWrite | Link::WriteWriteIfCommitted => self.find_write_order(from, to),
            Link::Process => (first.process == second.process && from < to)
                .then(|| order("{1} came before {2} in the same process")),
            Link::RealTime => {
                (first.ret < second.call).then(|| order("{1} completed before {2} started"))
            }
            Link::Auxiliary => None,
        }
    }

    fn has_seen(&self, read: Read, write: WriteId) -> bool {
        read.version == write
            || self.is_list_append
                && read.version != INITIAL
                && is_known_older(write, read.version, self)
    }

    fn has_missed(&self, read: Read, write: WriteId) -> bool {
        let is_same = |other: &Read| (other.key, other.version) == (read.key, read.version);
        is_known_older(read.version, write, self)
            || self.reads_by(self.write(write).txn).iter().any(is_same)
    }

    /// Finds a read of `reader` and a write of `writer` on the same key that satisfy `is_related`.
    fn find_access(
        &self,
        reader: TxnId,
        writer: TxnId,
        is_related: impl Fn(Read, WriteId) -> bool,
    ) -> Option<(Read, WriteId)> {
        let mut writes = self.writes_by(writer);
        writes.retain(|id| {
            self.is_list_append
                || self.write(*id).is_final
                || self.reads_by(reader).iter().any(|it| it.version == *id)
        });
        writes.sort_by_key(|id| self.write(*id).key);
        self.reads_by(reader).iter().find_map(|read| {
            let same_key = &writes[writes.partition_point(|id| self.write(*id).key < read.key)..];
            let mut same_key = same_key
                .iter()
                .take_while(|id| self.write(**id).key == read.key);
            Some((*read, *same_key.find(|id| is_related(*read, **id))?))
        })
    }

    fn find_write_order(&self, from: TxnId, to: TxnId) -> Option<Reason> {
        let mut later = self.writes_by(to);
        later.sort_by_key(|id| self.write(*id).key);
        let mut pairs = self.writes_by(from).into_iter().flat_map(|older| {
            let key = self.write(older).key;
            let same_key = &later[later.partition_point(|id| self.write(*id).key < key)..];
            let same_key = same_key
                .iter()
                .take_while(move |id| self.write(**id).key == key);
            same_key.map(move |newer| (older, *newer))
        });
        if !self.is_list_append {
            let [before, after] = [from, to].map(|txn| self.history.origin(txn).commit_ts);
            let (older, newer) = pairs
                .next()
                .filter(|_| before != Val::NULL && after != Val::NULL && before < after)?;
            let [before, after] = [before, after].map(|time| self.format_value(time));
            let order = self.describe_write_write(older, newer);
            return Some(Reason::new(
                format!("{order} (commit timestamps {before} and {after})"),
                None,
            ));
        }
        let (older, newer) = pairs.find(|(older, newer)| is_known_older(*older, *newer, self))?;
        let read = self.find_shortest_read(if self.write(newer).rank == NONE {
            older
        } else {
            newer
        })?;
        let clause = format!(
            "{} ({} read {})",
            self.describe_write_write(older, newer),
            self.label(read.txn),
            self.format_result(read)
        );
        Some(Reason::new(clause, [read.txn]))
    }

    /// Returns a read that contains an append. Prefers one that closely followed it, and so is
    /// short.
    fn find_shortest_read(&self, id: WriteId) -> Option<Read> {
        const MAX_CANDIDATES: usize = 256;
        let write = self.write(id);
        let later = &self.reads[self.reads.partition_point(|read| read.txn < write.txn)..];
        let mut nearby = later.iter().take(MAX_CANDIDATES).copied();
        let found = nearby.find(|read| read.key == write.key && self.has_seen(*read, id));
        found.or(self.lists[write.key as usize].read)
    }

    fn write_verb(&self) -> &'static str {
        if self.is_list_append {
            "appended"
        } else {
            "wrote"
        }
    }

    /// States that one write precedes another, without a reason.
    pub(super) fn describe_write_write(&self, older: WriteId, newer: WriteId) -> String {
        format!(
            "{} {verb} {} to {} before {} {verb} {}",
            self.label(self.write(older).txn),
            self.format_write(older),
            self.format_key(self.write(older).key),
            self.label(self.write(newer).txn),
            self.format_write(newer),
            verb = self.write_verb()
        )
    }

    fn describe_read(&self, read: Read) -> String {
        let (reader, result) = (self.label(read.txn), self.format_result(read));
        format!("{reader} read {result} from {}", self.format_key(read.key))
    }

    fn describe_write_read(&self, read: Read, write: WriteId) -> Reason {
        let (read, writer) = (self.describe_read(read), self.label(self.write(write).txn));
        let clause = match self.is_list_append {
            true => format!(
                "{read}, with the {} that {writer} appended",
                self.format_write(write)
            ),
            false => format!("{read}, which {writer} wrote"),
        };
        Reason::new(clause, None)
    }

    /// States that a read missed a later write.
    pub(super) fn describe_read_write(&self, read: Read, write: WriteId) -> Reason {
        let (writer, value) = (self.label(self.write(write).txn), self.format_write(write));
        let start = self.describe_read(read);
        let clause = match (self.is_list_append, read.version) {
            (true, _) => format!("{start}, without the {value} that {writer} appended"),
            (false, INITIAL) => format!("{start}, before {writer} wrote {value}"),
            (false, _) => format!("{start}, before {writer} overwrote it with {value}"),
        };
        Reason::new(clause, self.committed_writer(read.version))
    }
}
