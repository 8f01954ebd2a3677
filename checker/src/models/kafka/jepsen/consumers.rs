//! Follows the position of each consumer, which must neither skip messages nor go back.

use std::collections::BTreeMap;

use super::delivery::{Progress, Scan};
use super::logs::{Entry, Logs, polled_entries};
use super::new_anomaly;
use super::parse::Txn;
use crate::interface::Function;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind};

/// The position of a consumer in one log.
#[derive(Clone, Copy)]
struct Cursor<'a> {
    /// The last message that was certainly consumed.
    last: Entry<'a>,
    /// The greatest offset that may have been consumed, including by indeterminate operations.
    max_offset: u64,
}

#[derive(Default)]
struct Consumer<'a> {
    /// The last `assign` or `subscribe` that did not fail.
    assignment: Option<&'a Txn>,
    /// Whether the broker may move the consumer between two operations, as in a rebalance.
    is_subscribed: bool,
    /// Whether the history lists all that the consumer has received since a seek to the beginning.
    is_from_beginning: bool,
    /// Whether the last operation is indeterminate, after which Jepsen closes the client.
    has_crashed: bool,
    /// The known positions, by key.
    cursors: BTreeMap<&'a str, Cursor<'a>>,
    /// The last successful poll, if it belongs to the final phase.
    final_poll: Option<Scan<'a>>,
}

/// Reports skips and non-monotonic polls, and returns how far the consumers have read.
///
/// Jepsen does not mark its final polls. In a history that `is_complete`, they are those that
/// follow a seek to the beginning after the last send.
pub(super) fn check<'a>(
    txns: &'a [Txn],
    logs: &Logs<'a>,
    is_complete: bool,
    anomalies: &mut AnomalyCollector,
) -> Progress<'a> {
    let last_send = txns.iter().rfind(|txn| !txn.sends.is_empty());
    let follows_sends = |txn: &Txn| last_send.is_some_and(|send| send.index < txn.index);
    let first_unrecorded = txns.iter().find(|txn| txn.has_unrecorded_poll);

    let mut progress = Progress::default();
    let mut consumers: BTreeMap<u32, Consumer<'a>> = BTreeMap::new();
    for txn in txns {
        let consumer = consumers.entry(txn.op.process).or_default();
        consumer.apply(txn, logs, anomalies);
        if !txn.is_ok() || txn.polls.is_empty() {
            continue;
        }

        let scan = Scan {
            poll: txn,
            assignment: consumer.assignment,
        };
        let is_rereading = consumer.is_from_beginning && scan.assignment.is_some_and(follows_sends);
        let is_final = txn.origin.is_final || (is_complete && is_rereading);
        consumer.final_poll = is_final.then_some(scan);

        // A poll may resume after the messages that an unrecorded poll has consumed.
        let may_resume = first_unrecorded.is_some_and(|other| other.op.call < txn.op.ret);
        if is_final || consumer.is_from_beginning || !may_resume {
            progress.advance(txn);
        }
    }

    // Any member of the consumer group may own a key, so all of them must have finished.
    let is_group_finished = consumers
        .values()
        .filter(|consumer| consumer.is_subscribed && !consumer.has_crashed)
        .all(|consumer| consumer.final_poll.is_some_and(Scan::is_empty));
    for consumer in consumers.values() {
        if is_group_finished || !consumer.is_subscribed {
            progress.final_polls.extend(consumer.final_poll);
        }
    }
    progress
}

impl<'a> Consumer<'a> {
    fn apply(&mut self, txn: &'a Txn, logs: &Logs<'a>, anomalies: &mut AnomalyCollector) {
        self.has_crashed = txn.op.is_indeterminate();
        for key in &txn.rebalanced_keys {
            self.cursors.remove(key.as_str());
        }

        match txn.function {
            Function::Assign | Function::Subscribe if txn.is_failed() => {}
            Function::Assign | Function::Subscribe => self.reassign(txn),
            Function::Reset => {
                self.cursors.clear();
                self.is_from_beginning = false;
            }
            _ => self.poll(txn, logs, anomalies),
        }

        if self.is_subscribed {
            self.cursors.clear();
        }
    }

    fn reassign(&mut self, txn: &'a Txn) {
        if txn.function == Function::Subscribe {
            self.is_subscribed = true;
        } else if txn.is_ok() {
            self.is_subscribed = false;
        }

        let seeks = txn.origin.seeks_to_beginning;
        self.cursors
            .retain(|key, _| !seeks && txn.keys.contains(*key));
        self.is_from_beginning = seeks && txn.is_ok() && !self.is_subscribed;
        self.assignment = Some(txn);
    }

    fn poll(&mut self, txn: &'a Txn, logs: &Logs<'a>, anomalies: &mut AnomalyCollector) {
        if txn.has_unrecorded_poll {
            self.is_from_beginning = false;
        }

        let mut advanced: BTreeMap<&str, Cursor<'a>> = BTreeMap::new();
        for entry in polled_entries(txn) {
            if txn.rebalanced_keys.contains(entry.key) {
                continue;
            }
            if let Some(cursor) = advanced.get(entry.key).or(self.cursors.get(entry.key)) {
                anomalies.extend(cursor.check_next(entry, logs));
            }
            let cursor = Cursor {
                last: entry,
                max_offset: entry.offset,
            };
            advanced.insert(entry.key, cursor);
        }

        // An abort restores the earlier positions.
        if txn.is_ok() {
            self.cursors.extend(advanced);
        } else if txn.op.is_indeterminate() {
            for (key, cursor) in &mut self.cursors {
                if txn.has_unrecorded_poll {
                    cursor.max_offset = u64::MAX;
                } else if let Some(next) = advanced.get(key) {
                    cursor.max_offset = cursor.max_offset.max(next.max_offset);
                }
            }
        }
    }
}

impl<'a> Cursor<'a> {
    /// Returns an anomaly if a consumer at this position must not receive `next`.
    fn check_next(&self, next: Entry<'a>, logs: &Logs<'a>) -> Option<Anomaly> {
        let key = next.key;
        let polls = [self.last.observer, next.observer];
        if next.offset <= self.last.offset {
            let text = format!(
                "Non-monotonic poll on key {key}: {}. Offsets must increase.",
                self.describe_move(next)
            );
            let context = logs.evidence(&[self.last, next]);
            return Some(new_anomaly(
                AnomalyKind::NonmonotonicPoll,
                text,
                &polls,
                context,
            ));
        }

        let skipped = logs.first_entry(key, self.max_offset.saturating_add(1)..next.offset)?;
        let text = format!(
            "Skipped message on key {key}: {}, but {} reported message {} at offset {}.",
            self.describe_move(next),
            skipped.observer,
            skipped.message,
            skipped.offset
        );
        let context = logs.evidence(&[self.last, skipped, next]);
        Some(new_anomaly(AnomalyKind::PollSkip, text, &polls, context))
    }

    fn describe_move(&self, next: Entry<'a>) -> String {
        let last = self.last;
        if last.observer.index == next.observer.index {
            return format!(
                "{} returned offset {} directly after offset {}",
                next.observer, next.offset, last.offset
            );
        }
        format!(
            "a client consumed up to offset {} in {} and continued with offset {} in {}",
            last.offset, last.observer, next.offset, next.observer
        )
    }
}
