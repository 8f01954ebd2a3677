//! States the reason for a dependency in words.
//!
//! The graph stores only the kind of each edge, so this looks for the reads and writes behind it.

use super::cycle::Dependency;
use super::graph::Link;
use super::transactions::{INITIAL, NONE, Read, Transactions, TxnId, WriteId};
use super::versions::{Chain, is_known_older};
use crate::history::Val;

/// The reason why one transaction must precede another.
pub(super) struct Reason {
    /// A clause that starts in lowercase.
    pub(super) clause: String,
    /// Further transactions that the clause relies on.
    pub(super) evidence: Vec<TxnId>,
    pub(super) key: Option<u32>,
    /// The versions that must be adjacent for the clause to hold.
    pub(super) chain: Option<Chain>,
}

impl Reason {
    fn new(clause: String, key: Option<u32>, evidence: impl IntoIterator<Item = TxnId>) -> Self {
        let evidence = evidence.into_iter().collect();
        Self {
            clause,
            evidence,
            key,
            chain: None,
        }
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
            Reason::new(clause, None, None)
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
        let is_seen =
            self.lists[read.key as usize].has_incompatible_reads || self.has_seen(read, write);
        is_known_older(read.version, write, self)
            || !is_seen && self.reads_by(self.write(write).txn).iter().any(is_same)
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
            let mut reason = self.describe_write_write(older, newer);
            reason.clause += &format!(" (commit timestamps {before} and {after})");
            return Some(reason);
        }
        let (older, newer) = pairs.find(|(older, newer)| is_known_older(*older, *newer, self))?;
        let read = self.find_shortest_read(if self.write(newer).rank == NONE {
            older
        } else {
            newer
        })?;
        let mut reason = self.describe_write_write(older, newer);
        let result = self.format_result_near(read, self.write(older).rank as usize);
        let missing = (self.write(newer).rank == NONE && self.write(newer).txn != read.txn)
            .then(|| format!(", without {}", self.format_write(newer)));
        reason.clause += &format!(
            " ({} read {result}{})",
            self.label(read.txn),
            missing.unwrap_or_default()
        );
        reason.evidence.push(read.txn);
        // A read orders its own appends only if another one follows them.
        reason.evidence.extend(
            self.writer(read.version)
                .filter(|_| [from, to].contains(&read.txn)),
        );
        Some(reason)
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
    pub(super) fn describe_write_write(&self, older: WriteId, newer: WriteId) -> Reason {
        let clause = format!(
            "{} {verb} {} to {} before {} {verb} {}",
            self.label(self.write(older).txn),
            self.format_write(older),
            self.format_key(self.write(older).key),
            self.label(self.write(newer).txn),
            self.format_write(newer),
            verb = self.write_verb()
        );
        Reason::new(clause, Some(self.write(older).key), None)
    }

    fn describe_read(&self, read: Read, write: WriteId) -> String {
        let (reader, result) = (
            self.label(read.txn),
            self.format_result_near(read, self.write(write).rank as usize),
        );
        format!("{reader} read {result} from {}", self.format_key(read.key))
    }

    pub(super) fn describe_write_read(&self, read: Read, write: WriteId) -> Reason {
        let (key, read, writer) = (
            read.key,
            self.describe_read(read, write),
            self.label(self.write(write).txn),
        );
        let clause = match self.is_list_append {
            true => format!(
                "{read}, with the {} that {writer} appended",
                self.format_write(write)
            ),
            false => format!("{read}, which {writer} wrote"),
        };
        Reason::new(clause, Some(key), None)
    }

    /// States that a read missed a later write.
    pub(super) fn describe_read_write(&self, read: Read, write: WriteId) -> Reason {
        let (writer, value) = (self.label(self.write(write).txn), self.format_write(write));
        let start = self.describe_read(read, write);
        let clause = match (self.is_list_append, read.version) {
            (true, _) => format!("{start}, without the {value} that {writer} appended"),
            (false, INITIAL) => format!("{start}, before {writer} wrote {value}"),
            (false, _) => format!("{start}, before {writer} overwrote it with {value}"),
        };
        let mut reason = Reason::new(clause, Some(read.key), self.writer(read.version));
        let is_direct = self
            .reads_by(self.write(write).txn)
            .iter()
            .any(|it| it.version == read.version);
        if !self.is_list_append
            && read.version != INITIAL
            && !is_direct
            && is_known_older(read.version, write, self)
        {
            let is_same_chain = self.write(write).chain == self.write(read.version).chain;
            let (first, last) = if is_same_chain {
                (read.version, write)
            } else {
                (INITIAL, read.version)
            };
            reason.chain = Some(Chain { first, last });
        }
        reason
    }

    /// Returns the transactions whose reads tie the versions of a chain together.
    pub(super) fn chain_writers(&self, chain: Chain) -> impl Iterator<Item = TxnId> {
        let previous = move |id: &WriteId| {
            let write = self
                .writes
                .get(*id as usize)
                .filter(|_| *id != chain.first)?;
            let is_previous = |it: &WriteId| {
                self.writes.get(*it as usize).is_some_and(|it| {
                    (it.key, it.chain) == (write.key, write.chain)
                        && match self.is_list_append {
                            true => write.rank == NONE,
                            false => it.rank.checked_add(1) == Some(write.rank),
                        }
                })
            };
            self.reads_by(write.txn)
                .iter()
                .map(|it| it.version)
                .find(is_previous)
        };
        std::iter::successors(Some(chain.last), previous).filter_map(|it| self.committed_writer(it))
    }
}
