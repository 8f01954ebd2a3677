//! What sends and polls have shown of the log of one key, and what contradicts it.

use std::collections::BTreeMap;

use checker::canonical;
use checker::run::{Anomaly, Findings, Invocation, Operation};
use protocol::number;
use rustc_hash::FxHashMap;

use crate::kafka::{Witness, wire, witnessed};

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Log {
    key: String,
    /// By message. Clients send none twice.
    sends: BTreeMap<u64, Sent>,
    /// By offset: the first message that was shown there.
    entries: BTreeMap<u64, Entry>,
    /// The ranges of offsets that polls have passed over, each up to the offset that was returned.
    gaps: BTreeMap<(u64, u64), Witness>,
    /// By process: the offset of its last acknowledged send.
    producers: FxHashMap<u64, (u64, Witness)>,
    /// The greatest offset that a poll of the final phase has returned. These begin at 0.
    final_reach: Option<(u64, Witness)>,
    /// The last poll of the final phase, if it returned nothing.
    final_blank: Option<Witness>,
}

/// What became of a message.
#[derive(Debug, Default)]
struct Sent {
    /// The first offset at which it was shown.
    place: Option<(u64, Witness)>,
    /// Its send, if that certainly failed.
    refused: Option<Witness>,
    is_polled: bool,
}

#[derive(Debug)]
struct Entry {
    message: u64,
    shown: Witness,
}

impl Log {
    pub(super) fn new(key: &str) -> Self {
        Self {
            key: key.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn invoke_send(&mut self, op: &Invocation) {
        let message = op.value.as_u64();
        self.sends.extend(message.map(|it| (it, Sent::default())));
    }

    pub(super) fn complete_send(&mut self, op: &Operation, found: &mut Findings) {
        let (Some(message), send) = (op.invocation.value.as_u64(), Witness::of(op)) else {
            return;
        };
        let Some((key, offset, _)) = wire::sent(op) else {
            self.sends.entry(message).or_default().refused = op.is_fail().then_some(send);
            return;
        };
        let has_own_offset = self.place(message, offset, &send, found);
        let last = (offset, send.clone());
        if let Some((before, earlier)) = self.producers.insert(op.invocation.process, last)
            && offset <= before
            && has_own_offset
        {
            let text = format!(
                "Non-monotonic send on key {key:?}: a client sent two messages in sequence, and \
                 {} assigned offset {before} to the first and offset {offset} to the second. \
                 Offsets must increase.",
                send.node
            );
            let anomaly = Anomaly::new("nonmonotonic-send", text);
            found.note(witnessed(anomaly, &[&earlier, &send]));
        }
    }

    /// Records that an answer has a message at an offset; false if that contradicts another one.
    fn place(&mut self, message: u64, offset: u64, shown: &Witness, found: &mut Findings) -> bool {
        let (key, before) = (&self.key, found.count());
        let entry = self.entries.entry(offset).or_insert_with(|| Entry {
            message,
            shown: shown.clone(),
        });
        if entry.message != message {
            let text = format!(
                "Inconsistent offsets on key {key:?}: {} reported message {} at offset {offset}, \
                 and {} later reported message {message} at the same offset.",
                entry.shown.node, entry.message, shown.node
            );
            let anomaly = Anomaly::new("inconsistent-offsets", text);
            found.note(witnessed(anomaly, &[&entry.shown, shown]));
        }
        let place = &mut self.sends.entry(message).or_default().place;
        let (first, witness) = place.get_or_insert_with(|| (offset, shown.clone()));
        if *first != offset {
            let text = format!(
                "Duplicate message on key {key:?}: message {message} was sent once, but {} \
                 reported it at offset {first} and {} at offset {offset}.",
                witness.node, shown.node
            );
            let anomaly = Anomaly::new("duplicate-message", text);
            found.note(witnessed(anomaly, &[witness, shown]));
        }
        found.count() == before
    }

    /// Takes the messages of this key in the answer to a poll from an offset.
    pub(super) fn poll(&mut self, from: u64, op: &Operation, found: &mut Findings) {
        let (poll, mut before) = (Witness::of(op), None);
        for (offset, message) in wire::pairs(&op.completion.value, &self.key) {
            let next = before.map_or(from, |before: u64| before.saturating_add(1));
            // A consumer without a position may begin anywhere: what is committed may be deleted.
            if offset > next && next > 0 {
                let gap = self.gaps.entry((next, offset));
                gap.or_insert_with(|| poll.clone());
            } else if offset < next {
                found.note(self.nonmonotonic(from, before, offset, &poll));
            }
            before = Some(offset);
            let known = number::whole(message).and_then(|it| Some((it, self.sends.get_mut(&it)?)));
            if let Some((message, sent)) = known {
                sent.is_polled = true;
                self.place(message, offset, &poll, found);
            } else {
                let text = format!(
                    "Unexpected message: {} returned {} at offset {offset} of key {:?}, but no \
                     client had sent that message to this key.",
                    poll.node,
                    canonical(message).chars().take(60).collect::<String>(),
                    self.key
                );
                found.note(witnessed(Anomaly::new("phantom-value", text), &[&poll]));
            }
        }
    }

    fn nonmonotonic(&self, from: u64, before: Option<u64>, offset: u64, poll: &Witness) -> Anomaly {
        let (node, key) = (&poll.node, &self.key);
        let text = match before {
            None => format!(
                "Non-monotonic poll on key {key:?}: a client polled from offset {from}, but \
                 {node} returned the earlier offset {offset}. The client would process that \
                 message twice."
            ),
            Some(before) => format!(
                "Non-monotonic poll on key {key:?}: {node} returned offset {offset} after offset \
                 {before} in the same response. Offsets must increase."
            ),
        };
        witnessed(Anomaly::new("nonmonotonic-poll", text), &[poll])
    }

    pub(super) fn poll_finally(&mut self, op: &Operation) {
        let last = wire::pairs(&op.completion.value, &self.key).last();
        self.final_blank = last.is_none().then(|| Witness::of(op));
        if let Some((last, _)) = last
            && self.final_reach.as_ref().is_none_or(|reach| reach.0 < last)
        {
            self.final_reach = Some((last, Witness::of(op)));
        }
    }

    /// Finds what a later answer may turn into an anomaly.
    pub(super) fn find_aborted_and_skipped(&self, found: &mut Findings) {
        let key = &self.key;
        for (message, sent) in &self.sends {
            if let (Some(send), Some((offset, poll))) = (&sent.refused, &sent.place) {
                let text = format!(
                    "Aborted read on key {key:?}: {} returned message {message} at offset \
                     {offset}, although its send had failed with a definite error.",
                    poll.node
                );
                found.note(witnessed(Anomaly::new("aborted-read", text), &[send, poll]));
            }
        }
        for ((next, returned), poll) in &self.gaps {
            if let Some((offset, entry)) = self.entries.range(next..returned).next() {
                let text = format!(
                    "Skipped message on key {key:?}: {} returned offset {returned} without message \
                     {} at the earlier offset {offset}. The client continues from the later offset \
                     and never receives that message.",
                    poll.node, entry.message
                );
                let anomaly = Anomaly::new("poll-skip", text);
                found.note(witnessed(anomaly, &[&entry.shown, poll]));
            }
        }
    }

    /// The acknowledged messages that no poll has returned, with their offsets and sends.
    fn unpolled(&self) -> impl Iterator<Item = (u64, &(u64, Witness))> {
        let unpolled = self.sends.iter().filter(|(_, sent)| !sent.is_polled);
        unpolled.filter_map(|(message, sent)| Some((*message, sent.place.as_ref()?)))
    }

    pub(super) fn is_all_polled(&self) -> bool {
        self.unpolled().next().is_none()
    }

    /// Finds the acknowledged messages that are missing although final polls asked for them.
    pub(super) fn find_unpolled(&self, found: &mut Findings) {
        for (message, (offset, send)) in self.unpolled() {
            let text = format!(
                "Lost message on key {:?}: {} acknowledged message {message} at offset {offset}, \
                 but no poll ever returned it, although the final polls",
                self.key, send.node
            );
            if let Some((last, poll)) = self.final_reach.as_ref().filter(|it| it.0 > *offset) {
                let anomaly =
                    Anomaly::new("lost-message", format!("{text} reached offset {last}."));
                found.note(witnessed(anomaly, &[send, poll]));
            } else if let Some(poll) = &self.final_blank {
                let anomaly =
                    Anomaly::new("unseen-message", format!("{text} requested it repeatedly."));
                found.note(witnessed(anomaly, &[send, poll]));
            }
        }
    }
}
