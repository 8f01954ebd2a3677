//! Records the traffic on a connection as messages, which are sent and then delivered or dropped.
//!
//! | `type` | sent when | delivered when |
//! |---|---|---|
//! | `connection` | the client connects | the connection has closed normally |
//! | `request`, `response` | its last byte is sent | its last byte arrives |
//! | `data` | bytes are sent that complete no HTTP message | the first of them arrives |
//!
//! Every byte belongs to a message, so the checks that follow the flow of information see all of
//! it.

use std::collections::VecDeque;

use core::net::SocketAddr;
use hardware::socket::{End, Side};
use serde_json::{Value, json};
use workloads::event::{DropReason, MessageEventKind, MessageNote, TrafficCounts};
use workloads::http::{UNREADABLE_FIELD, decode_response};

use super::http::{ConnectionParser, DEFAULT_MAX_BODY_BYTES, HttpMessage, StartLine};
use super::requests::HttpResponse;
use super::{ConnectionEvent, Connections, Party};
use crate::context::Context;
use crate::recorder::Message;
use crate::router::Router;
use crate::router::streams::Route;

/// Number of bytes of a `data` message that the journal shows. A hash stands for the rest.
const DATA_PREVIEW_BYTES: usize = 200;

/// Number of bytes of an HTTP body that the journal shows, unless a check examines bodies.
const BODY_PREVIEW_BYTES: usize = 4096;

/// Minimum length of the printable strings that the journal shows of binary data.
const MIN_STRING_BYTES: usize = 3;

/// Number of hexadecimal digits in the hash of a `data` message.
const HASH_DIGITS: usize = 8;

/// The headers that HTTP libraries add to every response. The journal omits them.
const TRANSPORT_HEADERS: [&str; 7] = [
    "connection",
    "content-length",
    "content-type",
    "date",
    "keep-alive",
    "server",
    "transfer-encoding",
];

/// The messages of one connection. Arrays are indexed by the side that sends.
pub(super) struct Traffic {
    opening: Message,
    hosts: Route,
    /// The endpoints that own the sockets, which need not be the first processes of their hosts.
    pub(super) processes: Route,
    pub(super) parser: ConnectionParser,
    /// Number of bytes of an HTTP body that its message holds.
    max_recorded_bytes: usize,
    sent_bytes: [u64; 2],
    delivered_bytes: [u64; 2],
    in_flight: [VecDeque<InFlight>; 2],
    /// The requests that have no response yet.
    requests: VecDeque<PendingRequest>,
    /// The first bytes from the server.
    pub(super) preview: Vec<u8>,
}

/// An HTTP request that waits for its final response.
struct PendingRequest {
    message_id: u64,
    text: RequestText,
}

/// An HTTP request in the form that the `request` keys of a scenario match.
#[derive(Debug)]
pub(crate) struct RequestText {
    /// The method, the path and the body.
    pub(crate) text: String,
    /// Whether the body is complete and not compressed.
    pub(crate) is_readable: bool,
}

/// A message that has been sent and has not arrived yet.
struct InFlight {
    /// The number of delivered bytes at which the message has arrived. `None` means at EOF.
    offset: Option<u64>,
    message: Message,
    http: Option<HttpMessage>,
    /// For a final response, the text of its request.
    request: Option<RequestText>,
}

impl Traffic {
    /// Records that a connection is being opened.
    pub(super) fn open(
        cx: &mut Context<'_>,
        route: Route,
        to: SocketAddr,
        client: Party,
        examines_bodies: bool,
    ) -> Self {
        let layout = &cx.plan.layout;
        let client_process = match client {
            Party::Program(process) => process,
            Party::Harness(_) => route.from,
        };
        let server_process = layout
            .processes_on(route.to)
            .find(|&process| layout.processes[process].ports.contains(&to.port()))
            .unwrap_or(route.to);
        let processes = Route {
            from: client_process,
            to: server_process,
        };

        let body = json!({"type": "connection", "port": to.port()});
        let is_internal = matches!(client, Party::Program(_)) && !has_adapter(cx, route);
        let opening = record_traffic(cx, route, processes, &body, is_internal);

        Self {
            opening,
            hosts: route,
            processes,
            parser: match client {
                Party::Program(_) => ConnectionParser::default(),
                Party::Harness(_) => ConnectionParser::with_whole_bodies(),
            },
            max_recorded_bytes: if examines_bodies {
                DEFAULT_MAX_BODY_BYTES
            } else {
                BODY_PREVIEW_BYTES
            },
            sent_bytes: [0; 2],
            delivered_bytes: [0; 2],
            in_flight: Default::default(),
            requests: VecDeque::new(),
            preview: Vec::new(),
        }
    }

    /// Records an HTTP message that arrives with the byte at `offset`, or with EOF if it is `None`.
    fn record_http(
        &mut self,
        cx: &mut Context<'_>,
        counts: &mut TrafficCounts,
        sender: Side,
        offset: Option<u64>,
        http: HttpMessage,
    ) {
        let mut answered_request = None;
        let mut body = match &http.start_line {
            StartLine::Request { method, path } => {
                let message_id = cx.messages.total;
                self.requests.push_back(PendingRequest {
                    message_id,
                    text: RequestText {
                        text: format!("{method} {path}\n{}", String::from_utf8_lossy(&http.body)),
                        is_readable: http.is_readable(),
                    },
                });
                counts.requests += 1;
                json!({"type": "request", "msg_id": message_id, "method": method, "path": path})
            }
            StartLine::Response { status } => {
                let is_final = *status >= 200;
                if is_final {
                    answered_request = self.requests.pop_front();
                    counts.responses += 1;
                }
                describe_response(*status, &http.headers, answered_request.as_ref())
            }
        };

        // Rules can then match the fields of a JSON body.
        let preview = &http.body[..http.body.len().min(self.max_recorded_bytes)];
        body["body"] = match serde_json::from_slice::<Value>(preview) {
            Ok(json) if json.is_object() || json.is_array() => json,
            _ => String::from_utf8_lossy(preview).into(),
        };
        body["bytes"] = http.body_bytes.into();
        if let Some(reason) = http.unreadable_reason(self.max_recorded_bytes) {
            body[UNREADABLE_FIELD] = reason.into();
        }

        let message = self.record_message(cx, sender, body);
        self.in_flight[sender as usize].push_back(InFlight {
            offset,
            message,
            http: Some(http),
            request: answered_request.map(|request| request.text),
        });
    }

    /// Records bytes that complete no HTTP message, and that follow `start` earlier ones.
    fn record_data(&mut self, cx: &mut Context<'_>, sender: Side, start: u64, bytes: &[u8]) {
        let mut body = describe_data(bytes);
        if self.parser.is_malformed() {
            body[UNREADABLE_FIELD] = "its HTTP framing is invalid or too long".into();
        }

        let message = self.record_message(cx, sender, body);
        self.in_flight[sender as usize].push_back(InFlight {
            offset: Some(start + 1),
            message,
            http: None,
            request: None,
        });
    }

    /// Records that `sender` sends a message on this connection.
    fn record_message(&self, cx: &mut Context<'_>, sender: Side, mut body: Value) -> Message {
        body["connection"] = self.opening.id.into();
        let hosts = self.hosts.starting_at(sender);
        let processes = self.processes.starting_at(sender);
        record_traffic(cx, hosts, processes, &body, self.opening.between_nodes)
    }

    /// Removes and returns the oldest message of `sender`, if it has arrived.
    fn pop_arrived(&mut self, sender: Side, is_eof: bool) -> Option<InFlight> {
        let side = sender as usize;
        let delivered_bytes = self.delivered_bytes[side];
        self.in_flight[side].pop_front_if(|entry| match entry.offset {
            Some(offset) => offset <= delivered_bytes,
            None => is_eof && delivered_bytes == self.sent_bytes[side],
        })
    }
}

/// Returns whether one end of a route is an adapter.
pub(super) fn has_adapter(cx: &Context<'_>, route: Route) -> bool {
    cx.client_of(route.from).is_some() || cx.client_of(route.to).is_some()
}

/// Records that a message is sent between two hosts, by and to the given processes.
pub(super) fn record_traffic(
    cx: &mut Context<'_>,
    hosts: Route,
    processes: Route,
    body: &Value,
    is_internal: bool,
) -> Message {
    let src = cx.name(hosts.from);
    let dest = cx.name(hosts.to);
    let sender = cx.name(processes.from);
    let receiver = cx.name(processes.to);
    let note = if sender == src && receiver == dest {
        None
    } else {
        Some(MessageNote::Between([sender, receiver]))
    };

    let body = serde_json::value::to_raw_value(body).expect("JSON values are serializable");
    let message = cx.new_message(src, dest, body.into(), is_internal);
    cx.record_message(MessageEventKind::Send, &message, note);
    message
}

impl Connections {
    pub(super) fn traffic(&mut self, end: End) -> Option<&mut Traffic> {
        self.table.get_mut(&end.connection)?.traffic.as_mut()
    }

    /// Records the messages that `sender` completes with `bytes`, and the remaining bytes as data.
    pub(super) fn record_sent(&mut self, cx: &mut Context<'_>, sender: End, bytes: &[u8]) {
        let Some(connection) = self.table.get_mut(&sender.connection) else {
            return;
        };
        let Some(traffic) = &mut connection.traffic else {
            return;
        };

        let start = traffic.sent_bytes[sender.side as usize];
        traffic.sent_bytes[sender.side as usize] += bytes.len() as u64;
        if sender.side == Side::Server && start == 0 {
            traffic.preview = bytes[..bytes.len().min(DATA_PREVIEW_BYTES)].to_vec();
        }

        let mut messages = Vec::new();
        let mut on_message = |message| messages.push(message);
        match sender.side {
            Side::Client => traffic.parser.feed_client(bytes, &mut on_message),
            Side::Server => traffic.parser.feed_server(bytes, &mut on_message),
        }

        let mut end = start;
        for message in messages {
            end = message.end_offset;
            traffic.record_http(cx, &mut self.counts, sender.side, Some(end), message);
        }

        let rest = &bytes[(end - start) as usize..];
        if !rest.is_empty() {
            traffic.record_data(cx, sender.side, end, rest);
        }
    }

    /// Records a response whose end is marked by the server closing the connection.
    pub(super) fn record_eof(&mut self, cx: &mut Context<'_>, sender: End) {
        if sender.side == Side::Server
            && let Some(connection) = self.table.get_mut(&sender.connection)
            && let Some(traffic) = &mut connection.traffic
            && let Some(response) = traffic.parser.on_server_eof()
        {
            traffic.record_http(cx, &mut self.counts, Side::Server, None, response);
        }
    }

    /// Records that `receiver` got `count` more bytes, or EOF if it is `None`.
    pub(super) fn record_delivered(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        receiver: End,
        count: Option<u64>,
    ) {
        let Some(traffic) = self.traffic(receiver) else {
            return;
        };
        let route = traffic.hosts;
        let sender = receiver.peer().side;
        if let Some(count) = count {
            traffic.delivered_bytes[sender as usize] += count;
            let is_malformed = traffic.parser.is_malformed();
            self.counts.bytes += count;
            self.events.push_back(ConnectionEvent::DataDelivered {
                route,
                sender: route.starting_at(sender).from,
                is_malformed,
            });
        }

        let is_eof = count.is_none();
        while let Some(traffic) = self.traffic(receiver)
            && let Some(entry) = traffic.pop_arrived(sender, is_eof)
        {
            cx.record_message(MessageEventKind::Deliver, &entry.message, None);
            if let Some(http) = entry.http
                && let StartLine::Response { status } = http.start_line
                && status >= 200
            {
                let response = HttpResponse {
                    message: entry.message,
                    status,
                    is_readable: http.is_readable(),
                    headers: http.headers,
                    body: http.body,
                };
                self.finish_request(cx, router, receiver, Ok(response));

                let acknowledged = if status < 300 { entry.request } else { None };
                self.events
                    .push_back(ConnectionEvent::ResponseDelivered(route, acknowledged));
            }
        }
    }

    /// Records the end of a connection, and drops its messages that are still in flight.
    pub(super) fn record_closed(
        &mut self,
        cx: &mut Context<'_>,
        traffic: Traffic,
        reason: Option<DropReason>,
    ) {
        let mut lost: Vec<InFlight> = traffic.in_flight.into_iter().flatten().collect();
        lost.sort_unstable_by_key(|entry| entry.message.id);
        for entry in lost {
            if entry.http.is_some() {
                self.counts.lost += 1;
            }
            cx.record_drop(&entry.message, reason.unwrap_or(DropReason::ResetByPeer));
        }

        let note = MessageNote::Closed {
            reason,
            bytes: traffic.delivered_bytes,
        };
        if reason.is_some() {
            self.counts.broken += 1;
            cx.record_message(MessageEventKind::Drop, &traffic.opening, Some(note));
        } else {
            cx.record_message(MessageEventKind::Deliver, &traffic.opening, Some(note));
        }
    }
}

/// Returns the fields of a `response` message that come from its status line and its headers.
fn describe_response(
    status: u16,
    headers: &[(String, String)],
    request: Option<&PendingRequest>,
) -> Value {
    let mut body = json!({"type": "response", "status": status});
    if let Some(request) = request {
        body["in_reply_to"] = request.message_id.into();
    }

    let mut headers = headers.to_vec();
    headers.retain(|(name, _)| !is_transport_header(name));
    if !headers.is_empty() {
        let mut response = decode_response(status, &headers, &[]);
        body["headers"] = response["headers"].take();
    }
    body
}

fn is_transport_header(name: &str) -> bool {
    TRANSPORT_HEADERS
        .iter()
        .any(|header| name.eq_ignore_ascii_case(header))
}

/// Returns whether a character stands for invalid UTF-8, or is a control character that text lacks.
fn is_binary(character: char) -> bool {
    let is_whitespace = matches!(character, '\r' | '\n' | '\t');
    character == char::REPLACEMENT_CHARACTER || (character.is_control() && !is_whitespace)
}

/// Returns the body of a `data` message. Of binary data, it has the text that `strings` would show.
pub(super) fn describe_data(bytes: &[u8]) -> Value {
    let preview = String::from_utf8_lossy(&bytes[..bytes.len().min(DATA_PREVIEW_BYTES)]);
    let text = if preview.contains(is_binary) {
        let strings: Vec<&str> = preview
            .split(is_binary)
            .map(str::trim)
            .filter(|string| string.len() >= MIN_STRING_BYTES)
            .collect();
        strings.join(" ")
    } else {
        preview.into_owned()
    };

    let mut body = json!({"type": "data", "bytes": bytes.len(), "text": text});
    if text.as_bytes() != bytes {
        body["hash"] = blake3::hash(bytes).to_hex()[..HASH_DIGITS].into();
    }
    body
}
