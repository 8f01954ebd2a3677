//! Reconstructs the log of one key from sends and polls, and detects contradictions.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::{Witness, with_witnesses};
use crate::formatting::truncate;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind};

/// Maximum number of characters that are shown of a message that no client sent.
pub(super) const MAX_UNEXPECTED_CHARS: usize = 60;

/// The observed state of one key's log. Keys and messages are given as canonical JSON.
#[derive(Debug, Default)]
pub struct KeyLog {
    key: String,
    /// The state of each sent message. Clients never send the same message twice.
    sends: BTreeMap<String, SendState>,
    /// The first message that was observed at each offset.
    entries: BTreeMap<u64, Entry>,
    /// The half-open ranges of offsets that polls have skipped. Each ends at an offset that the
    /// poll returned.
    gaps: BTreeMap<(u64, u64), Witness>,
    /// The offset of the last acknowledged send of each client process, keyed by process ID.
    producers: FxHashMap<u64, (u64, Witness)>,
    /// The greatest offset returned by a poll in the final phase, which reads each log from offset
    /// 0.
    max_final_offset: Option<(u64, Witness)>,
    /// The last poll of the final phase, if it returned nothing.
    empty_final_poll: Option<Witness>,
}

/// The observed state of a sent message.
#[derive(Debug, Default)]
struct SendState {
    /// The first offset at which the message was observed.
    offset: Option<(u64, Witness)>,
    /// The send operation, if it definitely failed.
    failed_send: Option<Witness>,
    is_polled: bool,
}

#[derive(Debug)]
struct Entry {
    message: String,
    witness: Witness,
}

impl KeyLog {
    /// Creates an empty log.
    #[must_use]
    pub fn new(key: &str) -> Self {
        Self {
            key: key.to_owned(),
            ..Self::default()
        }
    }

    /// Records the start of a send. Returns `false` if the message was sent before.
    pub fn on_send_invoke(&mut self, message: &str) -> bool {
        let earlier_send = self.sends.insert(message.to_owned(), SendState::default());
        earlier_send.is_none()
    }

    /// Records that a send definitely failed.
    pub fn on_send_fail(&mut self, message: &str, send: &Witness) {
        let state = self.sends.entry(message.to_owned()).or_default();
        state.failed_send = Some(send.clone());
    }

    /// Checks and records the offset that a send of `process` returned.
    pub fn on_send_ok(
        &mut self,
        process: u64,
        (offset, message): (u64, &str),
        send: &Witness,
        anomalies: &mut AnomalyCollector,
    ) {
        let has_own_offset = self.record_offset(message, offset, send, anomalies);
        let previous_send = self.producers.insert(process, (offset, send.clone()));

        if let Some((earlier_offset, earlier)) = previous_send
            && offset <= earlier_offset
            && has_own_offset
        {
            let text = format!(
                "Non-monotonic send on key {}: a client sent two messages in sequence, and got \
                 offset {earlier_offset} from {} and then offset {offset} from {}. Offsets must \
                 increase.",
                self.key, earlier.node, send.node
            );
            let anomaly = Anomaly::new(AnomalyKind::NonmonotonicSend, text);
            anomalies.push(with_witnesses(anomaly, &[&earlier, send]));
        }
    }

    /// Records that a response reported `message` at `offset`. Returns `false` and adds an anomaly
    /// if that contradicts an earlier response.
    fn record_offset(
        &mut self,
        message: &str,
        offset: u64,
        observation: &Witness,
        anomalies: &mut AnomalyCollector,
    ) -> bool {
        let key = &self.key;
        let count_before = anomalies.count();

        let entry = self.entries.entry(offset).or_insert_with(|| Entry {
            message: message.to_owned(),
            witness: observation.clone(),
        });
        if entry.message != message {
            let text = format!(
                "Inconsistent offsets on key {key}: {} reported message {} at offset {offset}, \
                 and {} reported message {message} at the same offset.",
                entry.witness.node, entry.message, observation.node
            );
            let anomaly = Anomaly::new(AnomalyKind::InconsistentOffsets, text);
            anomalies.push(with_witnesses(anomaly, &[&entry.witness, observation]));
        }

        let state = self.sends.entry(message.to_owned()).or_default();
        let (first_offset, witness) = state
            .offset
            .get_or_insert_with(|| (offset, observation.clone()));
        if *first_offset != offset {
            let text = format!(
                "Duplicate message on key {key}: message {message} was sent once, but {} \
                 reported it at offset {first_offset} and {} at offset {offset}.",
                witness.node, observation.node
            );
            let anomaly = Anomaly::new(AnomalyKind::DuplicateMessage, text);
            anomalies.push(with_witnesses(anomaly, &[witness, observation]));
        }
        anomalies.count() == count_before
    }

    /// Checks and records this key's messages in the response to a poll that started at offset
    /// `from`.
    pub fn on_poll(
        &mut self,
        from: u64,
        messages: &[(u64, String)],
        poll: &Witness,
        anomalies: &mut AnomalyCollector,
    ) {
        let mut previous = None;
        for &(offset, ref message) in messages {
            let next = previous.map_or(from, |previous: u64| previous.saturating_add(1));
            // A poll from offset 0 may start anywhere, because committed messages may have been
            // deleted.
            if offset > next && next > 0 {
                self.gaps
                    .entry((next, offset))
                    .or_insert_with(|| poll.clone());
            } else if offset < next {
                anomalies.push(self.nonmonotonic_poll_anomaly(from, previous, offset, poll));
            }
            previous = Some(offset);

            if let Some(state) = self.sends.get_mut(message) {
                state.is_polled = true;
                self.record_offset(message, offset, poll, anomalies);
            } else {
                anomalies.push(self.unexpected_message_anomaly(message, offset, poll));
            }
        }
    }

    /// Builds the anomaly for a polled message that no client sent.
    fn unexpected_message_anomaly(&self, message: &str, offset: u64, poll: &Witness) -> Anomaly {
        let text = format!(
            "Unexpected message: {} returned {} at offset {offset} of key {}, but no client had \
             sent that message to this key.",
            poll.node,
            truncate(message, MAX_UNEXPECTED_CHARS),
            self.key
        );
        with_witnesses(Anomaly::new(AnomalyKind::PhantomValue, text), &[poll])
    }

    fn nonmonotonic_poll_anomaly(
        &self,
        from: u64,
        previous: Option<u64>,
        offset: u64,
        poll: &Witness,
    ) -> Anomaly {
        let node = &poll.node;
        let key = &self.key;
        let text = match previous {
            None => format!(
                "Non-monotonic poll on key {key}: a client polled from offset {from}, but \
                 {node} returned the earlier offset {offset}. The client would process that \
                 message twice."
            ),
            Some(previous) => format!(
                "Non-monotonic poll on key {key}: {node} returned offset {offset} after offset \
                 {previous} in the same response. Offsets must increase."
            ),
        };
        with_witnesses(Anomaly::new(AnomalyKind::NonmonotonicPoll, text), &[poll])
    }

    /// Records the `last` offset that a poll returned, after all earlier ones had been requested.
    pub fn on_final_poll(&mut self, last: Option<u64>, poll: &Witness) {
        let Some(last) = last else {
            self.empty_final_poll = Some(poll.clone());
            return;
        };

        self.empty_final_poll = None;
        let is_greatest = self
            .max_final_offset
            .as_ref()
            .is_none_or(|(max_offset, _)| *max_offset < last);
        if is_greatest {
            self.max_final_offset = Some((last, poll.clone()));
        }
    }

    /// Reports aborted reads and skipped messages. These are checked at the end, because they can
    /// depend on later responses.
    pub fn find_aborted_and_skipped(&self, anomalies: &mut AnomalyCollector) {
        let key = &self.key;
        for (message, state) in &self.sends {
            if let Some(send) = &state.failed_send
                && let Some((offset, poll)) = &state.offset
            {
                let text = format!(
                    "Aborted read on key {key}: {} returned message {message} at offset \
                     {offset}, although its send had failed with a definite error.",
                    poll.node
                );
                anomalies.push(with_witnesses(
                    Anomaly::new(AnomalyKind::AbortedRead, text),
                    &[send, poll],
                ));
            }
        }

        for ((next, returned), poll) in &self.gaps {
            if let Some((offset, entry)) = self.entries.range(next..returned).next() {
                let text = format!(
                    "Skipped message on key {key}: {} returned offset {returned} without message \
                     {} at the earlier offset {offset}. The client continues from the later offset \
                     and never receives that message.",
                    poll.node, entry.message
                );
                let anomaly = Anomaly::new(AnomalyKind::PollSkip, text);
                anomalies.push(with_witnesses(anomaly, &[&entry.witness, poll]));
            }
        }
    }

    /// Returns the acknowledged messages that no poll has returned, each with its offset and its
    /// send operation.
    fn unpolled_messages(&self) -> impl Iterator<Item = (&String, &(u64, Witness))> {
        self.sends
            .iter()
            .filter_map(|(message, state)| match &state.offset {
                Some(offset) if !state.is_polled => Some((message, offset)),
                _ => None,
            })
    }

    /// Returns whether every acknowledged message was polled.
    #[must_use]
    pub fn is_fully_polled(&self) -> bool {
        self.unpolled_messages().next().is_none()
    }

    /// Reports the acknowledged messages that were never returned, although the final polls covered
    /// their offsets.
    pub fn find_unpolled(&self, anomalies: &mut AnomalyCollector) {
        for (message, (offset, send)) in self.unpolled_messages() {
            let text = format!(
                "Lost message on key {}: {} acknowledged message {message} at offset {offset}, \
                 but no successful poll returned it, although",
                self.key, send.node
            );
            if let Some((last, poll)) = &self.max_final_offset
                && last > offset
            {
                let anomaly = Anomaly::new(
                    AnomalyKind::LostMessage,
                    format!("{text} polls reached offset {last}."),
                );
                anomalies.push(with_witnesses(anomaly, &[send, poll]));
            } else if let Some(poll) = &self.empty_final_poll {
                let anomaly = Anomaly::new(
                    AnomalyKind::UnseenMessage,
                    format!("{text} the final polls requested it repeatedly."),
                );
                anomalies.push(with_witnesses(anomaly, &[send, poll]));
            }
        }
    }
}
