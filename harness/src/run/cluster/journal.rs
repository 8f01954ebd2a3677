//! Records link and process events in the journal of a cluster run.
//!
//! Connections, requests and responses are all recorded as messages, which are sent and then either
//! delivered or dropped. A connection counts as delivered when it closes cleanly.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use results::document::LinkCounts;
use results::run_dir::{FaultRecord, JournalEvent, JournalLine, JournalWriter, RunDirError};
use serde_json::{Value, json};
use workloads::scenario::FailureMode;

use crate::driver::real_time::tcp_links::{
    AbortReason, HttpMessage, LinkEvent, LinkEventKind, Side, StartLine,
};

/// The sender and sequence number of an HTTP message on a connection, or `None` for the connection
/// itself.
type MessageSlot = Option<(Side, u64)>;

/// The journal writer of a cluster run.
pub(super) struct Journal {
    writer: JournalWriter,
    /// The names of the client and the server of each link.
    links: Vec<(String, String)>,
    /// The IDs of the messages in flight, keyed by (link index, connection number, slot).
    in_flight: BTreeMap<(usize, u64, MessageSlot), u64>,
    /// The IDs of the interim (1xx) responses in flight, which do not complete a request.
    interim_ids: BTreeSet<u64>,
    /// Index of the first link of the harness's clients. All later links are client links too.
    first_client_link: usize,
    /// The `[request, response]` message IDs of each client connection, keyed by (link index,
    /// connection number).
    client_message_ids: BTreeMap<(usize, u64), [Option<u64>; 2]>,
    next_id: u64,
    pub(super) counts: TrafficCounts,
    /// The first write error. Nothing is written after it.
    pub(super) first_error: Option<RunDirError>,
}

/// Message and connection counters of a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct TrafficCounts {
    pub(super) messages: u64,
    /// The part of `messages` that the harness's clients sent or received.
    pub(super) client_messages: u64,
    /// Totals over all links. The links count bytes themselves, so `bytes` is only set at teardown.
    pub(super) links: LinkCounts,
}

impl Journal {
    /// Creates a journal for `links`. The last `client_link_count` of them belong to the harness's
    /// clients.
    pub(super) fn new(
        writer: JournalWriter,
        links: Vec<(String, String)>,
        client_link_count: usize,
    ) -> Self {
        Self {
            writer,
            first_client_link: links.len() - client_link_count,
            links,
            in_flight: BTreeMap::new(),
            interim_ids: BTreeSet::new(),
            client_message_ids: BTreeMap::new(),
            next_id: 0,
            counts: TrafficCounts::default(),
            first_error: None,
        }
    }

    /// Records an event of a link. If the event is the delivery of a final (not 1xx) response,
    /// returns the names of the link's client and server.
    pub(super) fn on_link_event(&mut self, event: &LinkEvent) -> Option<(String, String)> {
        let key = |slot| (event.link, event.connection, slot);
        let sent = JournalEvent::Send;
        let arrived = JournalEvent::Deliver;
        match &event.kind {
            LinkEventKind::Opened => {
                self.counts.links.connections += 1;
                self.record_send(
                    event,
                    sent,
                    key(None),
                    Side::Client,
                    &json!({"type": "connection"}),
                );
            }
            LinkEventKind::Sent(side, number, message) => {
                self.counts.messages += 1;
                self.counts.client_messages += u64::from(event.link >= self.first_client_link);
                let links = &mut self.counts.links;
                match message.start_line {
                    StartLine::Request { .. } => links.requests += 1,
                    StartLine::Response { status: ..200 } => {
                        self.interim_ids.insert(self.next_id);
                    }
                    StartLine::Response { .. } => links.answers += 1,
                }
                self.record_send(
                    event,
                    sent,
                    key(Some((*side, *number))),
                    *side,
                    &message_to_json(message),
                );
            }
            LinkEventKind::Delivered(side, number) => {
                let id = self.in_flight.remove(&key(Some((*side, *number))));
                self.record_outcome(event, arrived, id, *side, None);
                let is_interim = id.is_some_and(|id| self.interim_ids.remove(&id));
                if *side == Side::Server && !is_interim {
                    return Some(self.links[event.link].clone());
                }
            }
            LinkEventKind::Closed { reason, bytes } => self.on_closed(event, *reason, *bytes),
        }
        None
    }

    /// Records the end of a connection, and drops its messages that are still in flight.
    fn on_closed(&mut self, event: &LinkEvent, failure: Option<AbortReason>, bytes: [u64; 2]) {
        let first = (event.link, event.connection, Some((Side::Client, 0)));
        let last = (event.link, event.connection, Some((Side::Server, u64::MAX)));
        let lost = self.in_flight.extract_if(first..=last, |_, _| true);
        let lost = lost.filter_map(|((.., slot), id)| Some((id, slot?.0)));
        let mut lost: Vec<(u64, Side)> = lost.collect();
        lost.sort_unstable_by_key(|(id, _)| *id);
        self.counts.links.broken += u64::from(failure.is_some());
        let reason = failure.map_or("the connection was closed", drop_reason);
        for (id, side) in lost {
            self.counts.links.lost += 1;
            self.interim_ids.remove(&id);
            self.record_outcome(
                event,
                JournalEvent::Drop,
                Some(id),
                side,
                Some(reason.to_owned()),
            );
        }
        let connection = self.in_flight.remove(&(event.link, event.connection, None));
        let transferred = format!("{} bytes there, {} back", bytes[0], bytes[1]);
        let (kind, detail) = match failure {
            None => (JournalEvent::Deliver, transferred),
            Some(broken) => (
                JournalEvent::Drop,
                format!("{}; {transferred}", drop_reason(broken)),
            ),
        };
        self.record_outcome(event, kind, connection, Side::Client, Some(detail));
    }

    fn record_send(
        &mut self,
        event: &LinkEvent,
        kind: JournalEvent,
        key: (usize, u64, MessageSlot),
        side: Side,
        body: &Value,
    ) {
        let id = self.next_id;
        self.next_id += 1;
        self.in_flight.insert(key, id);
        if let (link, connection, Some((side, _))) = key
            && link >= self.first_client_link
            && !self.interim_ids.contains(&id)
        {
            let ids = self
                .client_message_ids
                .entry((link, connection))
                .or_default();
            ids[side as usize].get_or_insert(id);
        }
        let body = serde_json::value::to_raw_value(body).unwrap_or_default();
        let (src, dest) = self.endpoints(event.link, side);
        self.write(&JournalLine {
            id: Some(id),
            src: Some(Cow::Owned(src)),
            dest: Some(Cow::Owned(dest)),
            body: Some(&body),
            ..JournalLine::new(to_nanos(event.time), kind)
        });
    }

    /// Records that a message was delivered or dropped.
    fn record_outcome(
        &mut self,
        event: &LinkEvent,
        kind: JournalEvent,
        id: Option<u64>,
        side: Side,
        reason: Option<String>,
    ) {
        let (src, dest) = self.endpoints(event.link, side);
        self.write(&JournalLine {
            id,
            src: Some(Cow::Owned(src)),
            dest: Some(Cow::Owned(dest)),
            why: reason.map(Cow::Owned),
            ..JournalLine::new(to_nanos(event.time), kind)
        });
    }

    /// Returns the source and destination of a message that `side` sends on a link.
    fn endpoints(&self, link: usize, side: Side) -> (String, String) {
        let (from, to) = self.links[link].clone();
        match side {
            Side::Client => (from, to),
            Side::Server => (to, from),
        }
    }

    /// Returns the IDs of the request and the response on a client connection.
    pub(super) fn message_ids(&self, link: usize, connection: u64) -> [Option<u64>; 2] {
        let messages = self.client_message_ids.get(&(link, connection));
        messages.copied().unwrap_or_default()
    }

    /// Records an event of the program `name`, such as a crash.
    pub(super) fn record_node_event(&mut self, time: Duration, name: &str, description: &str) {
        self.write(&JournalLine {
            src: Some(Cow::Borrowed(name)),
            why: Some(Cow::Borrowed(description)),
            ..JournalLine::new(to_nanos(time), JournalEvent::Node)
        });
    }

    /// Records the start or end of a fault.
    pub(super) fn record_fault(&mut self, time: Duration, description: &str, is_start: bool) {
        self.write(&JournalLine {
            why: Some(Cow::Owned(FaultRecord::format_why(description, is_start))),
            ..JournalLine::new(to_nanos(time), JournalEvent::Fault)
        });
        // Flush, so that the journal shows the fault even if the run is killed later.
        if self.first_error.is_none() {
            self.first_error = self.writer.flush().err();
        }
    }

    fn write(&mut self, line: &JournalLine<'_>) {
        if self.first_error.is_none() {
            self.first_error = self.writer.write(line).err();
        }
    }

    /// Closes the journal. Returns its hash (empty if closing fails) and the first write error.
    pub(super) fn finish(self) -> (String, Option<RunDirError>) {
        match self.writer.finish() {
            Ok(hash) => (hash, self.first_error),
            Err(error) => (String::new(), self.first_error.or(Some(error))),
        }
    }
}

fn to_nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

fn message_to_json(message: &HttpMessage) -> Value {
    let text = String::from_utf8_lossy(&message.body);
    match &message.start_line {
        StartLine::Request { method, path } => json!({
            "type": "request", "method": method, "path": path,
            "body": text, "bytes": message.body_bytes,
        }),
        StartLine::Response { status } => json!({
            "type": "response", "status": status, "body": text, "bytes": message.body_bytes,
        }),
    }
}

fn drop_reason(reason: AbortReason) -> &'static str {
    match reason {
        AbortReason::Fault(FailureMode::Reset) => "reset: the link is cut or lost it",
        AbortReason::Fault(FailureMode::BlackHole) => "nobody answered: the link lost it",
        AbortReason::Fault(FailureMode::Close) => "closed too early: the link is cut or lost it",
        AbortReason::Refused => "refused: nobody listens at the other end",
        AbortReason::PeerReset => "one side broke it off",
    }
}

#[cfg(test)]
mod tests {
    use results::RunDir;
    use workloads::scenario;

    use super::super::traffic::TrafficLog;
    use super::*;

    #[test]
    fn interim_response_does_not_complete_request() {
        let temp = tempfile::tempdir().expect("a directory");
        let writer = RunDir::create_at(temp.path()).and_then(|dir| dir.create_journal());
        let link = ("c1".to_owned(), "n0".to_owned());
        let mut journal = Journal::new(writer.expect("a journal"), vec![link.clone()], 1);
        let scenarios = scenario::BUILT_IN
            .iter()
            .flat_map(|built_in| built_in.parse());
        let mut scenarios = scenarios.filter(|scenario| scenario.links().next().is_some());
        let scenario = scenarios.next().expect("a scenario with a link");
        let mut traffic = TrafficLog::default();
        let mut record = |kind| {
            let event = LinkEvent {
                link: 0,
                connection: 0,
                time: Duration::ZERO,
                kind,
            };
            (
                journal.on_link_event(&event),
                traffic.on_event(&scenario, &event),
            )
        };
        let (method, path) = ("PUT".to_owned(), "/a".to_owned());
        for (side, number, start_line) in [
            (Side::Client, 0, StartLine::Request { method, path }),
            (Side::Server, 0, StartLine::Response { status: 100 }),
            (Side::Server, 1, StartLine::Response { status: 200 }),
        ] {
            record(LinkEventKind::Sent(
                side,
                number,
                HttpMessage::new(start_line),
            ));
        }
        assert_eq!(
            record(LinkEventKind::Delivered(Side::Server, 0)),
            (None, None)
        );
        assert_eq!(
            record(LinkEventKind::Delivered(Side::Server, 1)),
            (Some(link), Some("PUT /a\n".to_owned()))
        );
        assert_eq!(journal.message_ids(0, 0), [Some(0), Some(2)]);
    }
}
