//! Reconstructs the logs from all polls and from the sends that are known to have committed.
//!
//! The polls of aborted transactions count too, because a poll must return only committed messages
//! whatever happens to its own transaction.

use std::collections::BTreeMap;
use std::ops::Range;

use rustc_hash::{FxHashMap, FxHashSet};

use super::new_anomaly;
use super::parse::{EXPECTED, Txn};
use crate::eventual::unsupported_op;
use crate::report::{AnomalyCollector, AnomalyKind, UnsupportedOp};

/// An observation of a message at an offset.
#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) key: &'a str,
    pub(super) offset: u64,
    pub(super) message: &'a str,
    pub(super) observer: &'a Txn,
}

/// The observed state of a sent message.
pub(super) struct MessageState<'a> {
    pub(super) sender: &'a Txn,
    /// The first observation of its offset.
    pub(super) entry: Option<Entry<'a>>,
    /// Whether a successful operation polled it.
    pub(super) is_delivered: bool,
    /// Whether an operation polled it and did not fail.
    pub(super) may_be_delivered: bool,
}

/// The logs of all keys.
#[derive(Default)]
pub(super) struct Logs<'a> {
    /// The sent messages, by key and value.
    messages: FxHashMap<(&'a str, &'a str), MessageState<'a>>,
    /// The first observation of each key and offset.
    entries: BTreeMap<(&'a str, u64), Entry<'a>>,
    /// A successful poll of one of its messages, by the index of an indeterminate operation.
    commit_proofs: FxHashMap<u32, &'a Txn>,
}

impl<'a> Logs<'a> {
    /// Builds the logs and reports contradictory offsets. Fails if a message was sent twice.
    pub(super) fn from_txns(
        txns: &'a [Txn],
        anomalies: &mut AnomalyCollector,
    ) -> Result<Self, UnsupportedOp> {
        let mut logs = Self::default();
        for txn in txns {
            logs.record_sends(txn)?;
        }
        for txn in txns.iter().filter(|txn| !txn.is_failed()) {
            logs.record_deliveries(txn);
        }

        let mut seen = FxHashSet::default();
        for txn in txns {
            for entry in logs.observed_entries(txn) {
                let is_new = seen.insert((entry.key, entry.offset, entry.message));
                if is_new {
                    logs.record_entry(entry, anomalies);
                }
            }
        }
        Ok(logs)
    }

    /// Returns the state of a message, unless no client sent it.
    pub(super) fn message(&self, key: &'a str, message: &'a str) -> Option<&MessageState<'a>> {
        self.messages.get(&(key, message))
    }

    /// Returns the first known message of `key` within `offsets`.
    pub(super) fn first_entry(&self, key: &'a str, offsets: Range<u64>) -> Option<Entry<'a>> {
        if offsets.is_empty() {
            return None;
        }
        let mut entries = self.entries.range((key, offsets.start)..(key, offsets.end));
        entries.next().map(|(_, entry)| *entry)
    }

    /// Returns an operation that shows that `txn` committed, which is `txn` itself if it succeeded.
    pub(super) fn commit_proof(&self, txn: &'a Txn) -> Option<&'a Txn> {
        if txn.is_ok() {
            return Some(txn);
        }
        self.commit_proofs.get(&txn.index).copied()
    }

    /// Returns the operations that a witness needs to establish `entries`.
    pub(super) fn evidence(&self, entries: &[Entry<'a>]) -> Vec<&'a Txn> {
        let mut txns = Vec::new();
        for entry in entries {
            txns.push(entry.observer);
            txns.extend(self.commit_proof(entry.observer));
            txns.extend(
                self.message(entry.key, entry.message)
                    .map(|state| state.sender),
            );
        }
        txns
    }

    fn record_sends(&mut self, sender: &'a Txn) -> Result<(), UnsupportedOp> {
        for send in &sender.sends {
            let state = MessageState {
                sender,
                entry: None,
                is_delivered: false,
                may_be_delivered: false,
            };
            let earlier = self.messages.insert((&send.key, &send.message), state);
            if earlier.is_some() {
                return Err(unsupported_op(&sender.op, EXPECTED));
            }
        }
        Ok(())
    }

    fn record_deliveries(&mut self, poll: &'a Txn) {
        for entry in polled_entries(poll) {
            let Some(state) = self.messages.get_mut(&(entry.key, entry.message)) else {
                continue;
            };
            state.may_be_delivered = true;
            state.is_delivered |= poll.is_ok();
            if poll.is_ok() && state.sender.op.is_indeterminate() {
                self.commit_proofs.entry(state.sender.index).or_insert(poll);
            }
        }
    }

    fn observed_entries(&self, txn: &'a Txn) -> Vec<Entry<'a>> {
        let mut entries: Vec<Entry<'a>> = polled_entries(txn).collect();
        if self.commit_proof(txn).is_some() {
            for send in &txn.sends {
                entries.extend(send.offset.map(|offset| Entry {
                    key: &send.key,
                    offset,
                    message: &send.message,
                    observer: txn,
                }));
            }
        }
        entries
    }

    fn record_entry(&mut self, entry: Entry<'a>, anomalies: &mut AnomalyCollector) {
        let Entry {
            key,
            offset,
            message,
            observer,
        } = entry;
        // `isolation` reports the messages that no client sent.
        let Some(state) = self.messages.get_mut(&(key, message)) else {
            return;
        };
        let same_message = *state.entry.get_or_insert(entry);
        let same_offset = *self.entries.entry((key, offset)).or_insert(entry);

        let mut report = |kind, text, first: Entry<'a>| {
            let context = self.evidence(&[first, entry]);
            anomalies.push(new_anomaly(
                kind,
                text,
                &[first.observer, observer],
                context,
            ));
        };
        if same_offset.message != message {
            let text = format!(
                "Inconsistent offsets on key {key}: {} reported message {} at offset {offset}, \
                 and {observer} reported message {message} at the same offset.",
                same_offset.observer, same_offset.message
            );
            report(AnomalyKind::InconsistentOffsets, text, same_offset);
        }
        if same_message.offset != offset {
            let text = format!(
                "Duplicate message on key {key}: message {message} was sent once, but {} \
                 reported it at offset {} and {observer} at offset {offset}.",
                same_message.observer, same_message.offset
            );
            report(AnomalyKind::DuplicateMessage, text, same_message);
        }
    }
}

/// Returns the entries that the polls of `txn` observed, in order.
pub(super) fn polled_entries(txn: &Txn) -> impl Iterator<Item = Entry<'_>> {
    txn.records().map(move |(key, record)| Entry {
        key,
        offset: record.offset,
        message: &record.message,
        observer: txn,
    })
}
