//! Finds fractured reads: a transaction sees one write of another transaction but misses a second.
//!
//! If T sees a write of W and reads a key that W also wrote, it must read W's version or a newer
//! one. Each such pair orders two writes, and the level holds exactly if these orders add no cycle
//! (Biswas and Enea, "On the Complexity of Checking Transactional Consistency", 2019).

use super::cycle::{Cycle, Dependency};
use super::cycle_search::stale_readers;
use super::graph::Link;
use super::order::{AssumedEdge, IncrementalOrder, NodeOrder};
use super::transactions::{INITIAL, Read, Transactions, TxnId, WriteId};
use super::view::{View, owner, start};
use crate::budget::{Budget, Exhausted};

/// A read that must observe `write` or a newer version, because its transaction saw the writer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Obligation {
    pub(super) read: Read,
    pub(super) write: WriteId,
}

/// An obligation that cannot be met.
pub(super) struct FracturedRead {
    pub(super) broken: Obligation,
    /// The path that shows that the version read is older, unless that is evident.
    pub(super) path: Vec<Dependency>,
    /// The obligations that the edges of `path` refer to.
    pub(super) obligations: Vec<Obligation>,
}

/// Searches for a fractured read in a history that is read committed. With `only_later_reads`, a
/// read is bound only by what its transaction saw before it, as in monotonic atomic view.
///
/// `view` has the write-write and write-read edges. `order` also considers the read-write edges,
/// and only those point backwards in it.
pub(super) fn find_fractured_read(
    txns: &Transactions<'_>,
    (view, order): (View<'_>, &NodeOrder),
    only_later_reads: bool,
    budget: &Budget<'_>,
) -> Result<Option<FracturedRead>, Exhausted> {
    let readers: Vec<TxnId> = match txns.is_list_append {
        true => stale_readers(view, order).map(owner).collect(),
        false => (0..txns.len()).collect(),
    };
    let (mut incremental, mut obligations) = (None, Vec::new());
    for reader in readers {
        let (found, mut steps) = obligations_of(txns, reader, only_later_reads);
        for broken in found {
            let Obligation { read, write } = broken;
            let mut result = Err(Cycle(Vec::new()));
            if !txns.is_list_append && read.version != INITIAL {
                let order =
                    incremental.get_or_insert_with(|| IncrementalOrder::new(view, order.clone()));
                result = order.add(AssumedEdge {
                    from: start(txns.write(write).txn),
                    link: Link::WriteWrite,
                    to: start(txns.write(read.version).txn),
                    assumption: obligations.len() as u32,
                });
                steps += order.take_steps();
            }
            obligations.push(broken);
            if let Err(Cycle(edges)) = result {
                let path = edges.into_iter().skip(1).collect();
                return Ok(Some(FracturedRead {
                    broken,
                    path,
                    obligations,
                }));
            }
        }
        if let Some(resource) = budget.spend(steps, 48 * obligations.len()) {
            return Err(resource);
        }
    }
    Ok(None)
}

/// Returns the obligations of a transaction's reads that are not evidently met, and the number of
/// steps that it took to find them.
fn obligations_of(
    txns: &Transactions<'_>,
    txn: TxnId,
    only_later_reads: bool,
) -> (Vec<Obligation>, u64) {
    let mut reads = txns.reads_by(txn).to_vec();
    if reads.len() < 2 {
        return (Vec::new(), 1);
    }
    // Each transaction whose write was seen, with the first step that saw it.
    let mut seen: Vec<(TxnId, u32)> = Vec::new();
    for read in &reads {
        let list = txns.lists[read.key as usize]
            .order
            .get(..txns.list_len(read.version));
        let versions = list
            .filter(|_| txns.is_list_append)
            .unwrap_or(std::slice::from_ref(&read.version));
        let writers = versions.iter().filter_map(|it| txns.committed_writer(*it));
        seen.extend(writers.map(|writer| (writer, read.step)));
    }
    seen.sort_unstable();
    seen.dedup_by_key(|(writer, _)| *writer);
    reads.sort_by_key(|read| read.key);
    let (mut obligations, mut steps) = (Vec::new(), 0);
    for (writer, step) in seen {
        for id in txns.writes_by(writer) {
            steps += 8;
            let write = txns.write(id);
            let same_key = &reads[reads.partition_point(|read| read.key < write.key)..];
            for read in same_key.iter().take_while(|read| read.key == write.key) {
                let is_met = read.version == id
                    || txns.is_list_append && (write.rank as usize) < txns.list_len(read.version);
                if write.is_final && !is_met && (step < read.step || !only_later_reads) {
                    obligations.push(Obligation {
                        read: *read,
                        write: id,
                    });
                }
            }
        }
    }
    (obligations, steps)
}
