//! Finds direct anomalies, which need no dependency graph.
//!
//! The check makes one pass over the committed transactions, with one lookup per value read. Each
//! witness has at most three transactions.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::kinds::{DIRECT_ANOMALIES, is_forbidden};
use super::micro_ops::{MicroOp, Transactions, Write};
use crate::history::{EventKind, Val};
use crate::level::Level;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind};

/// Returns the direct anomalies that `level` forbids, ordered by kind.
pub(super) fn find_anomalies(
    txns: &Transactions<'_>,
    level: Level,
) -> AnomalyCollector<Anomaly<u32>> {
    let mut scanner = Scanner {
        txns,
        level,
        anomalies: BTreeMap::new(),
        last_read_by: vec![usize::MAX; txns.micro_ops.len()],
        longest_reads: FxHashMap::default(),
        first_updaters: FxHashMap::default(),
    };
    for (op, recorded) in (0..).zip(&txns.history.ops) {
        if recorded.outcome == EventKind::Ok {
            scanner.check_transaction(op);
        }
    }
    let kinds = DIRECT_ANOMALIES.iter();
    let kinds = kinds.filter_map(|(kind, _)| scanner.anomalies.remove(kind));
    kinds.fold(AnomalyCollector::new(), AnomalyCollector::chain)
}

struct Scanner<'a> {
    txns: &'a Transactions<'a>,
    level: Level,
    anomalies: BTreeMap<AnomalyKind, AnomalyCollector<Anomaly<u32>>>,
    /// For each write, the last read that observed it, or `usize::MAX`. Both are indices into
    /// `Transactions::micro_ops`.
    last_read_by: Vec<usize>,
    /// For each key, the read that returned the longest list so far, and that list.
    longest_reads: FxHashMap<Val, (Read, &'a [Val])>,
    /// Maps `(key, value read)` to the first transaction that read that value and then wrote the
    /// key. For a list, the value is its last element.
    first_updaters: FxHashMap<(Val, Val), u32>,
}

/// A read by a committed transaction.
#[derive(Clone, Copy)]
struct Read {
    op: u32,
    position: usize,
    key: Val,
    value: Val,
}

/// The current transaction's reads and writes of one key.
#[derive(Default)]
struct KeyState<'a> {
    writes: Vec<Val>,
    /// The last read, the elements it returned, and the number of writes before it.
    last_read: Option<(Read, &'a [Val], usize)>,
}

impl<'a> Scanner<'a> {
    /// Records an anomaly if the isolation level forbids it. Calls `summary` only if the anomaly is
    /// kept for the report.
    fn report(
        &mut self,
        kind: AnomalyKind,
        key: Val,
        ops: &[u32],
        summary: impl FnOnce() -> String,
    ) {
        if !is_forbidden(kind, self.level) {
            return;
        }
        let history = self.txns.history;
        self.anomalies.entry(kind).or_default().push_with(|| {
            let mut ops = ops.to_vec();
            ops.sort_unstable();
            ops.dedup();
            Anomaly {
                witness: ops.clone(),
                ops,
                ..Anomaly::new(kind, summary())
            }
            .with_object(key, Val::NULL, history)
        });
    }

    /// Records an anomaly that involves `read` and the transactions in `others`. `reason` completes
    /// a message such as "op 7 read 1, but ...".
    fn report_read(
        &mut self,
        kind: AnomalyKind,
        read: Read,
        others: &[u32],
        reason: impl FnOnce() -> String,
    ) {
        let (txns, ops) = (self.txns, [others, &[read.op]].concat());
        self.report(kind, read.key, &ops, || {
            format!(
                "{} read {}, but {}.",
                txns.label(read.op),
                txns.format_value(read.value),
                reason()
            )
        });
    }

    fn check_transaction(&mut self, op: u32) {
        let txns = self.txns;
        if !txns.response_matches[op as usize] {
            let recorded = &txns.history.ops[op as usize];
            return self.report(AnomalyKind::AlteredTxn, Val::NULL, &[op], || {
                format!(
                    "{} requested {}, but the response was {}. A response must repeat all \
                     micro-operations in order, unchanged except for the values that were read.",
                    txns.label(op),
                    txns.format_value(recorded.argument),
                    txns.format_value(recorded.response)
                )
            });
        }
        let mut keys: FxHashMap<Val, KeyState<'a>> = FxHashMap::default();
        for position in txns.micro_op_range(op) {
            let MicroOp {
                is_write,
                key,
                value,
            } = &txns.micro_ops[position];
            let state = keys.entry(*key).or_default();
            if *is_write {
                if let (Some((read, elements, _)), []) = (state.last_read, &state.writes[..]) {
                    self.check_lost_update(read, elements);
                }
                state.writes.push(*value);
                continue;
            }
            let read = Read {
                op,
                position,
                key: *key,
                value: *value,
            };
            let Some(elements) = txns.elements(value) else {
                self.report_read(AnomalyKind::ThinAirRead, read, &[], || {
                    "that is not a list".to_owned()
                });
                continue;
            };
            self.check_writers(read, elements);
            self.check_internal(read, elements, state);
            self.check_external(read, elements, &state.writes);
            state.last_read = Some((read, elements, state.writes.len()));
        }
    }

    /// Checks that each element of a read appears once and comes from a write that did not fail or
    /// start after the read.
    fn check_writers(&mut self, read: Read, elements: &[Val]) {
        let (txns, mut aborted) = (self.txns, None);
        for element in elements {
            let format_element = || txns.format_value(*element);
            let Some(&Write { op, position, .. }) = txns.writes.get(&(read.key, *element)) else {
                let reason = || format!("no transaction wrote {} to that key", format_element());
                self.report_read(AnomalyKind::ThinAirRead, read, &[], reason);
                continue;
            };
            let [writer, reader] = [op, read.op].map(|op| &txns.history.ops[op as usize]);
            let written_by = |suffix: &str| {
                format!(
                    "{} was written by {}{suffix}",
                    format_element(),
                    txns.label(op)
                )
            };
            if std::mem::replace(&mut self.last_read_by[position], read.position) == read.position {
                self.report_read(AnomalyKind::DuplicateElement, read, &[op], || {
                    written_by(" only once")
                });
            } else if writer.call > reader.ret {
                self.report_read(AnomalyKind::FutureRead, read, &[op], || {
                    written_by(", which started later")
                });
            } else if op == read.op && position > read.position {
                let reason = || {
                    format!(
                        "it did not write {} until after that read",
                        format_element()
                    )
                };
                self.report_read(AnomalyKind::OwnFutureRead, read, &[], reason);
            } else if writer.outcome == EventKind::Fail {
                self.report_read(AnomalyKind::AbortedRead, read, &[op], || {
                    written_by(", which failed (G1a)")
                });
                aborted = Some(op);
            } else if let Some(failed) = aborted.take_if(|_| writer.outcome == EventKind::Ok) {
                let suffix =
                    || format!(" on top of a write by {}, which failed", txns.label(failed));
                self.report_read(AnomalyKind::DirtyUpdate, read, &[failed, op], || {
                    written_by(&suffix())
                });
            }
        }
    }

    /// Checks internal consistency: a read must match the transaction's previous read of the key,
    /// plus its own writes since then.
    fn check_internal(&mut self, read: Read, elements: &[Val], state: &KeyState<'_>) {
        let txns = self.txns;
        let new_writes = &state.writes[state.last_read.map_or(0, |(_, _, writes)| writes)..];
        let (matches_writes, rest) = match (txns.is_list_append, new_writes.last()) {
            (true, _) => (
                elements.ends_with(new_writes),
                elements.strip_suffix(new_writes),
            ),
            (false, Some(last)) => (elements == [*last], None),
            (false, None) => (true, Some(elements)),
        };
        if !matches_writes {
            self.report_read(AnomalyKind::Internal, read, &[], || {
                let own: Vec<String> = new_writes
                    .iter()
                    .map(|value| txns.format_value(*value))
                    .collect();
                format!(
                    "the same transaction had just written {}",
                    crate::formatting::format_list(&own)
                )
            });
        } else if let (Some((earlier, before, _)), Some(rest)) = (state.last_read, rest)
            && rest != before
        {
            self.report_read(AnomalyKind::Internal, read, &[], || {
                let earlier = txns.format_value(earlier.value);
                format!(
                    "the same transaction had previously read {earlier}, and its own writes do not \
                     explain the change"
                )
            });
        }
    }

    /// Checks that a read does not observe another transaction's intermediate write (G1b), and that
    /// all lists read from a key are prefixes of one another.
    fn check_external(&mut self, read: Read, elements: &'a [Val], written: &[Val]) {
        let txns = self.txns;
        let others = elements.strip_suffix(written).unwrap_or(elements);
        if let Some(last) = others.last()
            && let Some(write) = txns.writes.get(&(read.key, *last))
            && write.is_intermediate
            && write.op != read.op
        {
            self.report_read(AnomalyKind::IntermediateRead, read, &[write.op], || {
                format!(
                    "{} wrote to that key again after writing {}, so this state was never \
                     committed (G1b)",
                    txns.label(write.op),
                    txns.format_value(*last)
                )
            });
        }
        if !txns.is_list_append {
            return;
        }
        // At weak isolation levels, other appends may commit ahead of this transaction's own
        // appends, so leave its own appends out of the prefix comparison.
        let is_isolated = [AnomalyKind::Internal, AnomalyKind::LostUpdate]
            .map(|kind| is_forbidden(kind, self.level));
        let list = if is_isolated == [true; 2] {
            elements
        } else {
            others
        };
        let (other, longest) = *self.longest_reads.entry(read.key).or_insert((read, list));
        if list.starts_with(longest) {
            self.longest_reads.insert(read.key, (read, list));
        } else if !longest.starts_with(list) {
            self.report_read(AnomalyKind::IncompatibleOrder, read, &[other.op], || {
                format!(
                    "{} read {}. Lists are append-only, so one result must be a prefix of the \
                     other",
                    txns.label(other.op),
                    txns.format_value(other.value)
                )
            });
        }
    }

    /// Checks for a lost update when a transaction first writes a key after reading it.
    fn check_lost_update(&mut self, read: Read, elements: &[Val]) {
        let (txns, version) = (self.txns, elements.last().copied().unwrap_or_default());
        let first = *self
            .first_updaters
            .entry((read.key, version))
            .or_insert(read.op);
        if first != read.op {
            self.report_read(AnomalyKind::LostUpdate, read, &[first], || {
                format!(
                    "{} read the same value, and both then wrote to the key and committed. One of \
                     them missed the other's write",
                    txns.label(first)
                )
            });
        }
    }
}
