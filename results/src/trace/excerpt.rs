//! Selects the few events of a run that a static diagram of an anomaly shows.

use std::collections::{BTreeMap, BTreeSet};

use checker::report::Anomaly;

use super::evidence::contains_value;
use super::model::{Message, Op, Trace, TraceEvent};
use crate::run_dir::JournalEvent;

/// Limit on the messages that the anomaly itself names.
const MAX_DIRECT: usize = 16;
/// The number of messages that are shown after the first operation.
const AFTER_FIRST_OP: usize = 4;
/// Limits on the messages to a node before the last operation, in total and of one type.
const BEFORE_LAST_OP: usize = 14;
const MAX_PER_TYPE: usize = 3;
/// The number of messages before an anomaly that names no operation.
const WITHOUT_OPS: usize = 60;
const MAX_FAULT_EVENTS: usize = 8;

/// A row of a diagram.
pub(crate) struct ExcerptRow<'a> {
    /// The sending of a message, or the start or the end of a fault.
    pub(crate) event: &'a TraceEvent,
    /// The deliveries and drops of the message.
    pub(crate) fates: Vec<&'a TraceEvent>,
    /// Whether the anomaly names the message.
    pub(crate) is_evidence: bool,
}

impl Trace {
    /// Returns the messages of `anomaly`, those around them and the latest faults, in order of
    /// time. Takes time linear in the size of the trace.
    pub(crate) fn excerpt(&self, anomaly: &Anomaly) -> Vec<ExcerptRow<'_>> {
        let evidence = self.evidence_messages(anomaly);
        let mut ids = BTreeSet::from_iter(self.context_messages(anomaly));
        ids.extend(evidence.direct.iter().take(MAX_DIRECT / 2));
        ids.extend(evidence.direct.iter().rev().take(MAX_DIRECT / 2));
        ids.extend(evidence.related.iter().take(MAX_DIRECT / 2));

        let new_row = |event, is_evidence| ExcerptRow {
            event,
            fates: Vec::new(),
            is_evidence,
        };
        let mut messages = BTreeMap::new();
        let mut rows = Vec::new();
        for event in &self.events {
            match event.event {
                JournalEvent::Send if ids.contains(&self.messages[event.subject].id) => {
                    let is_evidence = evidence.direct.contains(&self.messages[event.subject].id);
                    messages.insert(event.subject, new_row(event, is_evidence));
                }
                JournalEvent::Deliver | JournalEvent::Drop => {
                    if let Some(row) = messages.get_mut(&event.subject) {
                        row.fates.push(event);
                    }
                }
                JournalEvent::Fault => rows.push(new_row(event, false)),
                JournalEvent::Send | JournalEvent::Node => {}
            }
        }

        let end_ns = messages.values().map(|row| row.event.time_ns).max();
        rows.retain(|row| Some(row.event.time_ns) <= end_ns);
        rows.drain(..rows.len().saturating_sub(MAX_FAULT_EVENTS));
        rows.extend(messages.into_values());
        rows.sort_by_key(|row| row.event.time_ns);
        rows
    }

    /// Returns the IDs of what a node told its peers after the first operation of `anomaly`, and of
    /// what the nodes of the first and the last operation heard before the latter ended.
    fn context_messages(&self, anomaly: &Anomaly) -> Vec<u64> {
        let requests: Vec<(&Op, usize)> = self
            .ops
            .iter()
            .filter(|op| anomaly.ops.contains(&(op.line - 1)))
            .filter_map(|op| Some((op, self.message_index(op.request?)?)))
            .collect();
        let Some(&(last_op, last)) = requests.last() else {
            return self.outer_messages(anomaly);
        };

        let (_, first) = requests[0];
        let has_key = |message: &&Message| {
            matches!(last_op.key.as_str(), "" | "null")
                || contains_value(&message.body, &last_op.key)
        };
        let end = last_op
            .response
            .and_then(|id| self.message_index(id))
            .unwrap_or(last);
        let told = self.messages[..end]
            .iter()
            .skip(first)
            .filter(|message| {
                message.src == self.messages[first].dest && message.dest < self.node_count
            })
            .filter(has_key)
            .take(AFTER_FIRST_OP);
        let mut heard = Vec::new();
        for node in BTreeSet::from([first, last].map(|index| self.messages[index].dest)) {
            heard.extend(self.select_latest(self.arrivals(node, end).filter(has_key)));
        }

        let mut ids: Vec<u64> = told.chain(heard).map(|message| message.id).collect();
        for op in &self.ops {
            if op.request.is_some_and(|id| ids.contains(&id)) {
                ids.extend(op.response);
            }
        }
        ids
    }

    /// Iterates over the messages for `node` in the order of their delivery or loss, until the
    /// message with the index `end` is sent.
    fn arrivals(&self, node: usize, end: usize) -> impl Iterator<Item = &Message> {
        self.events
            .iter()
            .take_while(move |event| event.event != JournalEvent::Send || event.subject != end)
            .filter(|event| matches!(event.event, JournalEvent::Deliver | JournalEvent::Drop))
            .map(|event| &self.messages[event.subject])
            .filter(move |message| message.dest == node && message.kind != "init")
    }

    /// Returns the last few `arrivals` of each type, so that reads and acknowledgments do not
    /// displace updates.
    fn select_latest<'a>(&self, arrivals: impl Iterator<Item = &'a Message>) -> Vec<&'a Message> {
        let mut counts = BTreeMap::new();
        let mut latest = Vec::new();
        for message in Vec::from_iter(arrivals).into_iter().rev() {
            let is_from_peer = message.src < self.node_count;
            let count = counts.entry((is_from_peer, &message.kind)).or_insert(0);
            *count += 1;
            if *count <= MAX_PER_TYPE {
                latest.push(message);
            }
        }
        latest.truncate(BEFORE_LAST_OP);
        latest
    }

    /// Returns the IDs of the first messages of the run, and of the last ones before `anomaly`. The
    /// start has the writes, and a client that retries can fill the end.
    fn outer_messages(&self, anomaly: &Anomaly) -> Vec<u64> {
        let dropped: BTreeSet<u64> = self
            .events
            .iter()
            .filter(|event| event.event == JournalEvent::Drop)
            .map(|event| self.messages[event.subject].id)
            .collect();

        let end = anomaly.messages.iter().max().unwrap_or(&u64::MAX);
        let ids = self
            .messages
            .iter()
            .filter(|message| message.kind != "connection" || dropped.contains(&message.id))
            .map(|message| message.id)
            .filter(|id| id <= end);
        let last_ids = ids.clone().rev().take(WITHOUT_OPS / 2);
        ids.take(WITHOUT_OPS / 2).chain(last_ids).collect()
    }

    fn message_index(&self, id: u64) -> Option<usize> {
        self.messages
            .binary_search_by_key(&id, |message| message.id)
            .ok()
    }
}
