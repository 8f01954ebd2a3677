//! Checks that every committed message is polled. A message may become visible late, so it is
//! missing only if the polls have passed it, or if the final polls have reached the end of its log.

use rustc_hash::FxHashMap;

use super::logs::{Entry, Logs, polled_entries};
use super::new_anomaly;
use super::parse::{SendStep, Txn};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind};

/// A successful operation with polls, and the `assign` or `subscribe` that chose their keys.
#[derive(Clone, Copy)]
pub(super) struct Scan<'a> {
    pub(super) poll: &'a Txn,
    /// `None` if the consumer never chose any keys, and is assumed to read all of them.
    pub(super) assignment: Option<&'a Txn>,
}

impl Scan<'_> {
    /// Returns whether the last poll returned no messages.
    pub(super) fn is_empty(self) -> bool {
        let result = self.poll.polls.last();
        result.is_some_and(|result| result.values().all(Vec::is_empty))
    }

    /// Returns whether the last poll shows that `key` has no more messages.
    fn is_at_end(self, key: &str) -> bool {
        if let Some(records) = self.poll.polls.last().and_then(|result| result.get(key)) {
            return records.is_empty();
        }
        // A poll that is filled with the messages of other keys says nothing about this one.
        self.is_empty()
            && self
                .assignment
                .is_none_or(|txn| txn.is_ok() && txn.keys.contains(key))
    }
}

/// The parts of the logs that the consumers have covered.
#[derive(Default)]
pub(super) struct Progress<'a> {
    /// The polled message with the greatest offset, by key.
    furthest: FxHashMap<&'a str, Entry<'a>>,
    /// The last poll of each consumer that took part in the final phase.
    pub(super) final_polls: Vec<Scan<'a>>,
}

impl<'a> Progress<'a> {
    /// Records that all messages before those of `poll` should have been polled.
    pub(super) fn advance(&mut self, poll: &'a Txn) {
        for entry in polled_entries(poll) {
            let furthest = self.furthest.entry(entry.key).or_insert(entry);
            if furthest.offset < entry.offset {
                *furthest = entry;
            }
        }
    }
}

/// A committed message that no consumer has received.
struct Missing<'a> {
    sender: &'a Txn,
    send: &'a SendStep,
    commit_proof: &'a Txn,
    /// The message's entry or, if that is unknown, the entry of its producer's next message.
    upper_bound: Option<Entry<'a>>,
}

/// Reports lost and unseen messages. Returns whether all committed messages were delivered.
pub(super) fn check<'a>(
    txns: &'a [Txn],
    logs: &Logs<'a>,
    progress: &Progress<'a>,
    anomalies: &mut AnomalyCollector,
) -> bool {
    let mut is_fully_polled = true;
    let mut missing = Vec::new();
    let mut upper_bounds = FxHashMap::default();
    for sender in txns.iter().rev() {
        let Some(commit_proof) = logs.commit_proof(sender) else {
            continue;
        };
        for send in sender.sends.iter().rev() {
            let state = logs
                .message(&send.key, &send.message)
                .expect("all sends are recorded");
            let producer = (sender.op.process, &send.key);
            if let Some(entry) = state.entry {
                upper_bounds.insert(producer, entry);
            } else if !sender.is_ok() {
                // Nothing shows that the client got as far as this send.
                continue;
            }

            is_fully_polled &= state.is_delivered;
            if !state.may_be_delivered {
                let upper_bound = upper_bounds.get(&producer).copied();
                missing.push(Missing {
                    sender,
                    send,
                    commit_proof,
                    upper_bound,
                });
            }
        }
    }

    for message in missing.iter().rev() {
        let lost = message.find_lost(logs, progress);
        anomalies.extend(lost.or_else(|| message.find_unseen(logs, progress)));
    }
    is_fully_polled
}

impl<'a> Missing<'a> {
    fn find_lost(&self, logs: &Logs<'a>, progress: &Progress<'a>) -> Option<Anomaly> {
        let bound = self.upper_bound?;
        let furthest = *progress.furthest.get(bound.key)?;
        if furthest.offset < bound.offset {
            return None;
        }

        let subject = if bound.message == self.send.message {
            "The message"
        } else {
            "A later message from the same client"
        };
        let text = format!(
            "{} {subject} has offset {}, and {} reached offset {}.",
            self.describe(),
            bound.offset,
            furthest.observer,
            furthest.offset
        );
        let mut context = logs.evidence(&[bound, furthest]);
        context.push(self.commit_proof);
        let culprits = [self.sender, furthest.observer];
        Some(new_anomaly(
            AnomalyKind::LostMessage,
            text,
            &culprits,
            context,
        ))
    }

    fn find_unseen(&self, logs: &Logs<'a>, progress: &Progress<'a>) -> Option<Anomaly> {
        let scan = progress.final_polls.iter().find(|scan| {
            self.commit_proof.op.ret < scan.poll.op.call && scan.is_at_end(&self.send.key)
        })?;

        let text = format!(
            "{} The final poll in {} found no more messages for this key.",
            self.describe(),
            scan.poll
        );
        let mut context = vec![self.commit_proof];
        context.extend(scan.assignment);
        if !self.sender.is_ok() {
            context.extend(logs.evidence(self.upper_bound.as_slice()));
        }
        let culprits = [self.sender, scan.poll];
        Some(new_anomaly(
            AnomalyKind::UnseenMessage,
            text,
            &culprits,
            context,
        ))
    }

    fn describe(&self) -> String {
        let SendStep { key, message, .. } = self.send;
        let outcome = if self.sender.is_ok() {
            "succeeded".to_owned()
        } else {
            format!(
                "committed ({} polled another of its messages)",
                self.commit_proof
            )
        };
        format!(
            "Lost message on key {key}: {} sent message {message} and {outcome}, but no \
             successful poll returned that message.",
            self.sender
        )
    }
}
