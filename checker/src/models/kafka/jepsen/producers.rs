//! Checks that the messages of each producer appear in a log in the order in which it sent them.

use rustc_hash::FxHashMap;

use super::logs::{Entry, Logs};
use super::new_anomaly;
use super::parse::Txn;
use crate::report::{AnomalyCollector, AnomalyKind};

/// A send whose offset is known, from its own result or from a poll.
#[derive(Clone, Copy)]
struct LocatedSend<'a> {
    sender: &'a Txn,
    entry: Entry<'a>,
}

/// Reports sends that have a lower offset than the previous send of their process to that key.
pub(super) fn check<'a>(txns: &'a [Txn], logs: &Logs<'a>, anomalies: &mut AnomalyCollector) {
    let mut last_acknowledged: FxHashMap<(u32, &str), LocatedSend<'a>> = FxHashMap::default();
    for sender in txns.iter().filter(|txn| !txn.is_failed()) {
        let mut last_in_txn = FxHashMap::default();
        for send in &sender.sends {
            let state = logs.message(&send.key, &send.message);
            let Some(entry) = state.and_then(|state| state.entry) else {
                continue;
            };

            let producer = (sender.op.process, entry.key);
            let current = LocatedSend { sender, entry };
            let previous = last_in_txn.insert(entry.key, current);
            if let Some(previous) = previous.or(last_acknowledged.get(&producer).copied())
                && entry.offset < previous.entry.offset
            {
                let text = format!(
                    "Non-monotonic send on key {}: a client sent message {} in {} and then \
                     message {} in {sender}, but their offsets are {} and {}. Offsets must \
                     increase.",
                    entry.key,
                    previous.entry.message,
                    previous.sender,
                    entry.message,
                    previous.entry.offset,
                    entry.offset
                );
                let context = logs.evidence(&[previous.entry, entry]);
                let senders = [previous.sender, sender];
                anomalies.push(new_anomaly(
                    AnomalyKind::NonmonotonicSend,
                    text,
                    &senders,
                    context,
                ));
            }

            // A send that timed out may reach the broker after those of later operations.
            if sender.is_ok() || send.offset.is_some() {
                last_acknowledged.insert(producer, current);
            }
        }
    }
}
