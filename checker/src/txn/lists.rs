//! Recovers the version order of each list from its longest read.
//!
//! Every read must be a prefix of the longest one, so only the elements of that one are looked up.

use super::findings::Findings;
use super::transactions::{NONE, Read, Transactions, TxnId, WriteId};
use crate::history::{EventKind, Val};
use crate::report::AnomalyKind;

/// Compares the reads of lists with each other.
pub(super) struct ListScanner<'a> {
    /// For each key, the longest read so far, without the reader's own appends.
    longest: Vec<&'a [Val]>,
    /// For each transaction, the number of the last list in which it was seen, and how many of its
    /// appends that list has had so far.
    seen: Vec<(u32, u32)>,
    /// The number of lists whose elements were checked.
    list_count: u32,
}

impl<'a> ListScanner<'a> {
    pub(super) fn new(txns: &Transactions<'a>) -> Self {
        Self {
            longest: vec![&[]; txns.keys.len()],
            seen: vec![(0, 0); txns.len() as usize],
            list_count: 0,
        }
    }

    /// Records that `read` observed `list`.
    pub(super) fn push(
        &mut self,
        read: Read,
        list: &'a [Val],
        txns: &mut Transactions<'a>,
        findings: &mut Findings,
    ) {
        let longest = self.longest[read.key as usize];
        let common = list.len().min(longest.len());
        // Interned lists that extend each other usually share their storage.
        if list.as_ptr() == longest.as_ptr() || list[..common] == longest[..common] {
            if list.len() > longest.len() {
                self.longest[read.key as usize] = list;
                txns.lists[read.key as usize].read = Some(read);
            }
            return;
        }
        self.check_elements(read, list, txns, findings);
        let known = &mut txns.lists[read.key as usize];
        known.has_incompatible_reads = true;
        let other = known.read.unwrap_or(read);
        findings.push_read(txns, (AnomalyKind::IncompatibleOrder, read), &[other.txn], || {
            format!(
                "{} read {}. Lists are append-only, so one result must be a prefix of the other",
                txns.label(other.txn),
                txns.format_result(other)
            )
        });
    }

    /// Checks the longest list of each key, and stores the order of its writes.
    pub(super) fn finish(mut self, txns: &mut Transactions<'a>, findings: &mut Findings) {
        for key in 0..txns.keys.len() {
            let Some(read) = txns.lists[key].read else {
                continue;
            };
            let order = self.check_elements(read, self.longest[key], txns, findings);
            if txns.lists[key].has_incompatible_reads {
                continue;
            }
            for write in order {
                let rank = &mut txns.writes[write as usize].rank;
                if *rank == NONE {
                    *rank = txns.lists[key].order.len() as u32;
                    txns.lists[key].order.push(write);
                }
            }
        }
    }

    /// Checks that each element of a list was appended once, in its transaction's order, by a
    /// transaction that did not fail. Returns the writes of the elements.
    fn check_elements(
        &mut self,
        read: Read,
        list: &[Val],
        txns: &mut Transactions<'a>,
        findings: &mut Findings,
    ) -> Vec<WriteId> {
        self.list_count += 1;
        let (mut order, mut aborted) = (Vec::with_capacity(list.len()), None);
        for (at, element) in list.iter().enumerate() {
            let Some(id) = txns.find_write(read.key, *element) else {
                findings.push_read(txns, (AnomalyKind::ThinAirRead, read), &[], || {
                    format!(
                        "no transaction wrote {} to that key",
                        txns.format_value(*element)
                    )
                });
                continue;
            };
            order.push(id);
            let write = *txns.write(id);
            let outcome = txns.op(write.txn).outcome;
            txns.is_committed[write.txn as usize] = outcome != EventKind::Fail;
            let mut report = |kind, other: Option<TxnId>, suffix: &str| {
                let others = [write.txn, other.unwrap_or(write.txn)];
                findings.push_read(txns, (kind, read), &others, || {
                    let (value, writer) = (txns.format_value(*element), txns.label(write.txn));
                    format!("{value} was written by {writer}{suffix}")
                });
            };
            if !self.is_next_append(write.txn, write.ordinal) {
                if list[..at].iter().rev().any(|earlier| earlier == element) {
                    report(AnomalyKind::DuplicateElement, None, " only once");
                } else {
                    let suffix = ", which made its appends in a different order";
                    report(AnomalyKind::IncompatibleOrder, None, suffix);
                }
            } else if outcome == EventKind::Fail {
                // `direct` reports a read whose last element was aborted.
                if at + 1 < list.len() {
                    report(AnomalyKind::AbortedRead, None, ", which failed (G1a)");
                }
                aborted = Some(write.txn);
            } else if let Some(failed) = aborted.take_if(|_| outcome == EventKind::Ok) {
                let suffix = format!(" on top of a write by {}, which failed", txns.label(failed));
                report(AnomalyKind::DirtyUpdate, Some(failed), &suffix);
            }
        }
        order
    }

    /// Records an append in the current list, and returns whether it directly follows the previous
    /// append of its transaction there.
    fn is_next_append(&mut self, txn: TxnId, ordinal: u32) -> bool {
        let (list, count) = &mut self.seen[txn as usize];
        if std::mem::replace(list, self.list_count) != self.list_count {
            *count = 0;
        }
        let is_next = *count == ordinal;
        *count = (*count).max(ordinal + 1);
        is_next
    }
}
