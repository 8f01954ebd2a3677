//! Resolves each read to the version that it observed, and finds the anomalies that concern a
//! single transaction or a single read.

use super::findings::Findings;
use super::lists::ListScanner;
use super::transactions::{INITIAL, NONE, Read, Transactions, TxnId, Update, WriteId};
use crate::formatting::format_list;
use crate::history::{EventKind, MicroOp, Val, ValueTable};
use crate::report::AnomalyKind;

/// Fills in the reads and updates of `txns`, and records the direct anomalies. Takes one lookup per
/// micro-operation, plus one per element of each key's longest list.
pub(super) fn resolve_reads(txns: &mut Transactions<'_>, findings: &mut Findings) {
    let mut scanner = Scanner {
        values: &txns.history.values,
        lists: ListScanner::new(txns),
        states: vec![KeyState::default(); txns.keys.len()],
        txns,
        findings,
    };
    let (mut request, mut response) = (Vec::new(), Vec::new());
    for txn in 0..scanner.txns.len() {
        let op = scanner.txns.op(txn);
        if op.outcome != EventKind::Ok {
            continue;
        }
        scanner.values.read_micro_ops(op.argument, &mut request);
        let is_list = scanner.values.read_micro_ops(op.response, &mut response);
        let [requested, returned] =
            [&request, &response].map(|it| it.iter().map(|op| op.to_request()));
        // Some tools invoke a final read without saying which keys it will read.
        let is_placeholder = request.is_empty() && response.iter().all(MicroOp::is_read);
        if is_list.is_some() && (is_placeholder || requested.eq(returned)) {
            scanner.scan_transaction(txn, &response);
        } else {
            scanner.report_altered(txn);
        }
    }
    scanner.lists.finish(scanner.txns, scanner.findings);
    // An indeterminate delete may have been observed. If it was not, it can come last.
    for write in &txns.writes {
        txns.is_committed[write.txn as usize] |=
            txns.is_delete(write.value) && txns.op(write.txn).outcome == EventKind::Info;
    }
}

struct Scanner<'s, 'a> {
    values: &'a ValueTable,
    txns: &'s mut Transactions<'a>,
    findings: &'s mut Findings,
    lists: ListScanner<'a>,
    states: Vec<KeyState>,
}

/// One transaction's reads and writes of one key.
#[derive(Clone, Default)]
struct KeyState {
    txn: Option<TxnId>,
    writes: Vec<Val>,
    /// The result of the last read, and the number of writes before it.
    last_result: Option<(Val, usize)>,
    /// The last external read before the first write, or else the first one after it. The flag is
    /// set in the first case.
    base: Option<(Read, bool)>,
}

impl Scanner<'_, '_> {
    fn report_altered(&mut self, txn: TxnId) {
        let (txns, kind) = (&*self.txns, (AnomalyKind::AlteredTxn, Val::NULL));
        self.findings.push_direct(txns, kind, &[txn], || {
            format!(
                "{} requested {}, but the response was {}. A response must repeat all \
                 micro-operations in order, unchanged except for the values that were read.",
                txns.label(txn),
                txns.format_value(txns.op(txn).argument),
                txns.format_value(txns.op(txn).response)
            )
        });
    }

    fn scan_transaction(&mut self, txn: TxnId, micro_ops: &[MicroOp]) {
        let first_read = self.txns.reads.len();
        for (step, micro_op) in (0..).zip(micro_ops) {
            let key = self.txns.key_id(micro_op.key);
            let state = &mut self.states[key as usize];
            if state.txn.replace(txn) != Some(txn) {
                state.writes.clear();
                (state.last_result, state.base) = (None, None);
            }
            if micro_op.is_read() {
                let version = NONE;
                self.scan_read(
                    Read {
                        txn,
                        key,
                        step,
                        version,
                    },
                    micro_op.value,
                );
            } else {
                state.writes.push(micro_op.value);
            }
        }
        for at in first_read..self.txns.reads.len() {
            let state = &mut self.states[self.txns.reads[at].key as usize];
            let written = match self.txns.is_list_append {
                true => state.writes.first(),
                false => state.writes.last(),
            };
            if let (Some(written), Some((read, is_read_first))) = (written, state.base.take()) {
                let write = self
                    .txns
                    .find_own_write(txn, read.key, *written)
                    .unwrap_or(NONE);
                self.txns.updates.push(Update {
                    read,
                    write,
                    is_read_first,
                });
            }
        }
    }

    fn scan_read(&mut self, mut read: Read, result: Val) {
        let Some(elements) = elements(self.txns, &result) else {
            let reason = || "that is not a list".to_owned();
            return self.findings.push_read(
                self.txns,
                (AnomalyKind::ThinAirRead, read),
                &[],
                reason,
            );
        };
        self.check_internal(read, elements);
        let state = &mut self.states[read.key as usize];
        state.last_result = Some((result, state.writes.len()));
        if self.txns.is_delete(result) && self.scan_deleted(read) {
            return;
        }
        let (external_len, version) = self.skip_own_writes(read, elements);
        if self.txns.is_list_append {
            let list = self.values.collection_items(result).unwrap_or_default();
            read.version = version.unwrap_or(INITIAL);
            self.lists
                .push(read, &list[..external_len], self.txns, self.findings);
        } else if external_len < elements.len() {
            return;
        } else if version.is_none() {
            let reason = || {
                format!(
                    "no transaction wrote {} to that key",
                    self.txns.format_value(result)
                )
            };
            self.findings
                .push_read(self.txns, (AnomalyKind::ThinAirRead, read), &[], reason);
        }
        let Some(version) = version else { return };
        read.version = version;
        if version != INITIAL {
            self.check_writer(read);
        }
        self.txns.reads.push(read);
        let state = &mut self.states[read.key as usize];
        if state.writes.is_empty() || state.base.is_none() {
            state.base = Some((read, state.writes.is_empty()));
        }
    }

    /// Returns whether a read of the initial value may have observed a delete, and records that.
    fn scan_deleted(&mut self, read: Read) -> bool {
        let state = &mut self.states[read.key as usize];
        let is_own = state.writes.contains(&self.txns.initial);
        let is_ambiguous = !is_own && self.txns.possible_deletes(read).next().is_some();
        if is_ambiguous {
            state.base.take_if(|_| state.writes.is_empty());
            self.txns.ambiguous_reads.push(read);
        }
        is_own || is_ambiguous
    }

    /// Returns the number of elements before the reader's own trailing writes, and the version that
    /// they form. The version is `None` if nobody wrote it.
    ///
    /// At weak isolation levels, other appends may commit ahead of the reader's own, so its own say
    /// nothing about the version order.
    fn skip_own_writes(&mut self, read: Read, mut elements: &[Val]) -> (usize, Option<WriteId>) {
        let txns = &*self.txns;
        while let [before @ .., last] = elements {
            let write = txns.find_write(read.key, *last);
            let Some(own) = write
                .map(|it| txns.write(it))
                .filter(|it| it.txn == read.txn)
            else {
                return (elements.len(), write);
            };
            let value = || txns.format_value(*last);
            if own.ordinal as usize >= self.states[read.key as usize].writes.len() {
                let reason = || format!("it did not write {} until after that read", value());
                self.findings
                    .push_read(txns, (AnomalyKind::OwnFutureRead, read), &[], reason);
            } else if before.contains(last) {
                let reason = || format!("it wrote {} only once", value());
                self.findings
                    .push_read(txns, (AnomalyKind::DuplicateElement, read), &[], reason);
            }
            elements = before;
        }
        (0, Some(INITIAL))
    }

    /// Checks that the version that a read observed had been written, and is a final write of a
    /// transaction that did not fail.
    fn check_writer(&mut self, read: Read) {
        let mut write = *self.txns.write(read.version);
        if self.txns.op(write.txn).call > self.txns.op(read.txn).ret {
            write.txn = self
                .txns
                .failed_twin(read.version, read.txn)
                .unwrap_or(write.txn);
        }
        let writer = self.txns.op(write.txn);
        self.txns.is_committed[write.txn as usize] = writer.outcome != EventKind::Fail;
        let (kind, problem) = if writer.call > self.txns.op(read.txn).ret {
            (AnomalyKind::FutureRead, "started later")
        } else if writer.outcome == EventKind::Fail {
            (AnomalyKind::AbortedRead, "failed (G1a)")
        } else if !write.is_final {
            let problem = "then wrote to that key again, so this state was never committed (G1b)";
            (AnomalyKind::IntermediateRead, problem)
        } else {
            return;
        };
        let txns = &*self.txns;
        self.findings
            .push_read(txns, (kind, read), &[write.txn], || {
                let (value, writer) = (txns.format_value(write.value), txns.label(write.txn));
                format!("{value} was written by {writer}, which {problem}")
            });
    }

    /// Checks internal consistency: a read must match the transaction's previous read of the key,
    /// plus its own writes since then.
    fn check_internal(&mut self, read: Read, returned: &[Val]) {
        let (txns, state) = (&*self.txns, &self.states[read.key as usize]);
        let new_writes = &state.writes[state.last_result.map_or(0, |(_, writes)| writes)..];
        let (matches_writes, rest) = match (txns.is_list_append, new_writes.last()) {
            (true, _) => (
                returned.ends_with(new_writes),
                returned.strip_suffix(new_writes),
            ),
            (false, Some(last)) => (Some(returned) == elements(txns, last), None),
            (false, None) => (true, Some(returned)),
        };
        let subject = (AnomalyKind::Internal, read);
        if !matches_writes {
            self.findings.push_read(txns, subject, &[], || {
                let own: Vec<_> = new_writes.iter().map(|it| txns.format_value(*it)).collect();
                format!(
                    "the same transaction had just written {}",
                    format_list(&own)
                )
            });
        } else if let (Some((earlier, _)), Some(rest)) = (&state.last_result, rest)
            && Some(rest) != elements(txns, earlier)
        {
            self.findings.push_read(txns, subject, &[], || {
                format!(
                    "the same transaction had previously read {}, and its own writes do not \
                     explain the change",
                    txns.format_value(*earlier)
                )
            });
        }
    }
}

/// Returns the written values that the result of a read contains. Returns `None` if a list is
/// expected and the result is something else.
fn elements<'v>(txns: &Transactions<'v>, result: &'v Val) -> Option<&'v [Val]> {
    match txns.is_list_append {
        true => txns.history.values.collection_items(*result),
        false if *result == txns.initial => Some(&[]),
        false => Some(std::slice::from_ref(result)),
    }
}
