//! The known part of each key's version order, as chains.
//!
//! A chain is a sequence of versions that must be adjacent. A transaction that reads a version and
//! writes the key creates the very next version, because anything else is a lost update. The chain
//! of the initial version comes first, and for a list it includes everything that was read. The
//! order of the other chains is not known, so the solver has to choose one.

use rustc_hash::FxHashMap;

use super::findings::{Findings, new_anomaly};
use super::transactions::{INITIAL, NONE, Read, Transactions, TxnId, Update, WriteId};
use crate::level::Level;
use crate::report::AnomalyKind;

/// The two ends of a chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Chain {
    pub(super) first: WriteId,
    pub(super) last: WriteId,
}

/// The chains of one key.
#[derive(Debug, Clone)]
pub(super) struct KeyChains {
    /// The chain that starts with [`INITIAL`].
    pub(super) initial: Chain,
    /// Whether the last version of the initial chain is known only from its writer's read.
    pub(super) is_extended: bool,
    pub(super) others: Vec<Chain>,
}

/// The chains of all keys.
pub(super) struct VersionOrder {
    pub(super) keys: Vec<KeyChains>,
    /// Maps a key and a version to the update that created the next version.
    successors: FxHashMap<(u32, WriteId), Update>,
    /// Whether a chain relies on a read that followed its transaction's write. Cursor stability
    /// does not protect such reads.
    pub(super) has_late_reads: bool,
}

impl VersionOrder {
    /// Builds the chains and records lost updates, in `O(n)` for n micro-operations.
    pub(super) fn new(txns: &mut Transactions<'_>, findings: &mut Findings) -> Self {
        let mut order = Self {
            keys: Vec::with_capacity(txns.keys.len()),
            successors: FxHashMap::default(),
            has_late_reads: false,
        };
        let mut updates = std::mem::take(&mut txns.updates);
        updates.sort_by_key(|update| !update.is_read_first);
        for update in updates {
            order.link(update, txns, findings);
        }
        for update in order.successors.values() {
            txns.writes[update.write as usize].chain = update.write;
        }
        for key in 0..txns.keys.len() as u32 {
            let chains = order.build_chains(key, txns);
            order.keys.push(chains);
        }
        order
    }

    /// Records that `update` created the version after the one that it read.
    fn link(&mut self, update: Update, txns: &Transactions<'_>, findings: &mut Findings) {
        let Read {
            txn, key, version, ..
        } = update.read;
        let list = &txns.lists[key as usize];
        // A read that already has the transaction's own append is not the version before it.
        if list.has_incompatible_reads
            || txns.is_list_append
                && (txns.write(update.write).rank as usize) < txns.list_len(version)
        {
            return;
        }
        let rival = match list.order.get(txns.list_len(version)) {
            Some(next) => txns.write(*next).txn,
            None => {
                self.successors
                    .entry((key, version))
                    .or_insert(update)
                    .read
                    .txn
            }
        };
        self.has_late_reads |= rival == txn && !update.is_read_first;
        if rival == txn || !txns.is_committed[rival as usize] {
            return;
        }
        let weakest = match update.is_read_first {
            true => Level::CursorStability,
            false => Level::ConsistentView,
        };
        findings.push_with(AnomalyKind::LostUpdate, weakest, || {
            let mut ops = vec![txn, rival];
            let (reader, result) = (txns.label(txn), txns.format_result(update.read));
            let first_write = txns
                .micro_ops(rival)
                .iter()
                .position(|it| !it.is_read() && it.key == txns.keys[key as usize]);
            let is_same = |read: &Read| {
                (read.key, read.version) == (key, version) && Some(read.step as usize) < first_write
            };
            let summary = match list.read {
                Some(longest)
                    if list.order.len() > txns.list_len(version)
                        && !txns.reads_by(rival).iter().any(is_same) =>
                {
                    ops.push(longest.txn);
                    format!(
                        "{reader} read {result} and appended {}, but it missed an append by {}, \
                         which came first ({} read {}).",
                        txns.format_write(update.write),
                        txns.label(rival),
                        txns.label(longest.txn),
                        txns.format_result(longest)
                    )
                }
                _ => format!(
                    "{reader} read {result}, but {} read the same version, and both wrote to the \
                     key and committed. One of them missed the other's write.",
                    txns.label(rival)
                ),
            };
            ops.extend(txns.writer(version));
            let subject = (AnomalyKind::LostUpdate, txns.keys[key as usize]);
            new_anomaly(txns, subject, &ops, summary)
        });
    }

    fn build_chains(&self, key: u32, txns: &mut Transactions<'_>) -> KeyChains {
        let list = &txns.lists[key as usize];
        let last_read = list.order.last().copied().unwrap_or(INITIAL);
        let is_usable = !list.has_incompatible_reads;
        // A transaction's appends count as one version, which its first unread append stands for.
        let is_head = |id: &WriteId| {
            let write = txns.write(*id);
            let is_version = match txns.is_list_append {
                true => write.rank == NONE && write.ordinal == 0,
                false => write.is_final,
            };
            is_usable
                && is_version
                && write.chain == INITIAL
                && txns.is_committed[write.txn as usize]
        };
        let heads: Vec<WriteId> = txns.writes_to(key).filter(is_head).collect();
        let mut follow = |first, start| {
            let mut last = start;
            let mut rank = 0;
            loop {
                if let Some(write) = txns.writes.get_mut(last as usize) {
                    write.chain = first;
                    write.rank = if txns.is_list_append {
                        write.rank
                    } else {
                        rank
                    };
                }
                rank += 1;
                match self.successors.get(&(key, last)) {
                    // Only an invalid list can lead back to a version that was read.
                    Some(next) if txns.writes[next.write as usize].rank == NONE => {
                        last = next.write;
                    }
                    _ => return Chain { first, last },
                }
            }
        };
        let initial = follow(INITIAL, last_read);
        KeyChains {
            initial,
            is_extended: initial.last != last_read,
            others: heads.into_iter().map(|head| follow(head, head)).collect(),
        }
    }

    /// Returns the writer of the version after the one that `read` observed, if it is known.
    pub(super) fn next_writer(&self, read: Read, txns: &Transactions<'_>) -> Option<TxnId> {
        let list = &txns.lists[read.key as usize];
        match list.order.get(txns.list_len(read.version)) {
            Some(next) => txns.committed_writer(*next),
            None => Some(self.successors.get(&(read.key, read.version))?.read.txn),
        }
    }

    /// Returns whether the dependency graph has every edge of the only possible version order.
    pub(super) fn is_total(&self) -> bool {
        let is_total = |key: &KeyChains| key.others.len() + usize::from(key.is_extended) < 2;
        self.keys.iter().all(is_total)
    }
}

/// Returns whether a read needs edges to the writers of all chains but the initial one. The other
/// reads of a list reach those writers through write-write edges.
pub(super) fn precedes_other_chains(read: Read, txns: &Transactions<'_>) -> bool {
    if txns.is_list_append {
        return txns.list_len(read.version) == txns.lists[read.key as usize].order.len();
    }
    let version = txns.writes.get(read.version as usize);
    version.is_none_or(|write| write.chain == INITIAL && write.rank != NONE)
}

/// Returns whether `version` is known to be older than `write`, which is on the same key.
pub(super) fn is_known_older(version: WriteId, write: WriteId, txns: &Transactions<'_>) -> bool {
    let Some(older) = txns.writes.get(version as usize) else {
        return true;
    };
    let newer = txns.write(write);
    if older.rank == NONE {
        false
    } else if txns.is_list_append || older.chain == newer.chain && newer.is_final {
        older.rank < newer.rank
    } else {
        older.chain == INITIAL && newer.is_final
    }
}
