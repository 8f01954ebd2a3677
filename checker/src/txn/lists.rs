//! Recovers the version order of each list from its longest read.
//!
//! Every read must be a prefix of the longest one, so only the elements of that one are looked up.

use super::findings::Findings;
use super::transactions::{NONE, Read, Transactions, TxnId, WriteId};
use crate::history::{EventKind, Val};
use crate::report::{AnomalyKind, CheckResult};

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
        let at = list.iter().zip(longest).take_while(|(a, b)| a == b).count();
        let writers = [(read, list), (other, longest)].map(|(read, list)| {
            let writer = txns
                .find_write(read.key, list[at])
                .and_then(|it| txns.writer(it));
            writer
                .filter(|it| *it != read.txn)
                .or(txns.writer(read.version))
                .unwrap_or(read.txn)
        });
        let (subject, others) = (
            (AnomalyKind::IncompatibleOrder, read, at),
            [other.txn, writers[0], writers[1]],
        );
        findings.push_element(txns, subject, &others, || {
            format!(
                "{} read {}. Lists are append-only, so one result must be a prefix of the other",
                txns.label(other.txn),
                txns.format_result_near(other, at)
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
            find_lost_appends(read, txns, findings);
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
                findings.push_element(txns, (AnomalyKind::ThinAirRead, read, at), &[], || {
                    format!(
                        "no transaction wrote {} to that key",
                        txns.format_value(*element)
                    )
                });
                continue;
            };
            order.push(id);
            let is_next = self.is_next_append(txns.write(id).txn, txns.write(id).ordinal);
            txns.lists[read.key as usize].has_incompatible_reads |= !is_next;
            let write = *txns.write(id);
            let outcome = txns.op(write.txn).outcome;
            txns.is_committed[write.txn as usize] = outcome != EventKind::Fail;
            let mut report = |kind, other: Option<TxnId>, suffix: &str| {
                let others = [write.txn, other.unwrap_or(write.txn)];
                findings.push_element(txns, (kind, read, at), &others, || {
                    let (value, writer) = (txns.format_value(*element), txns.label(write.txn));
                    format!("{value} was written by {writer}{suffix}")
                });
            };
            if !is_next {
                if let Some(twin) = txns.failed_twin(id, read.txn) {
                    let suffix =
                        ", whose appends do not fit here, and by a transaction that failed";
                    report(AnomalyKind::AbortedRead, Some(twin), suffix);
                } else if list[..at].iter().rev().any(|earlier| earlier == element) {
                    report(AnomalyKind::DuplicateElement, None, " only once");
                } else {
                    let suffix = ", which made its appends in a different order";
                    report(
                        AnomalyKind::IncompatibleOrder,
                        txns.writer(read.version).filter(|_| write.txn == read.txn),
                        suffix,
                    );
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

/// Reports the acknowledged appends that the longest read lacks, although it has a later one.
fn find_lost_appends(read: Read, txns: &Transactions<'_>, findings: &mut Findings) {
    let op = |write: WriteId| txns.op(txns.write(write).txn);
    let order = txns.lists[read.key as usize].order.iter().copied();
    let seen = order.filter(|it| {
        op(*it).outcome == EventKind::Ok
            && txns.write(*it).txn != read.txn
            && txns.failed_twin(*it, read.txn).is_none()
    });
    let Some(last) = seen.clone().max_by_key(|it| op(*it).call) else {
        return;
    };
    let deadline = op(last).call.min(txns.op(read.txn).call);
    let is_lost = |it: &WriteId| {
        txns.write(*it).rank == NONE && op(*it).outcome == EventKind::Ok && op(*it).ret < deadline
    };
    for lost in txns
        .writes_to(read.key)
        .filter(is_lost)
        .take(CheckResult::MAX_ANOMALIES)
    {
        let later = seen
            .clone()
            .find(|it| op(*it).call > op(lost).ret)
            .unwrap_or(last);
        let writers = [lost, later].map(|it| txns.write(it).txn);
        let subject = (
            AnomalyKind::LostElement,
            read,
            txns.write(later).rank as usize,
        );
        findings.push_element(txns, subject, &writers, || {
            let ([one, other], [lost, later]) = (
                writers.map(|it| txns.label(it)),
                [lost, later].map(|it| txns.format_write(it)),
            );
            format!(
                "the acknowledged {lost} is missing: {one} appended {lost} and completed before \
                 {other} started to append {later}"
            )
        });
    }
}
