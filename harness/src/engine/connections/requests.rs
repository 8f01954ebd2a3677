//! The harness's HTTP client, which uses one connection per request.

use core::net::SocketAddr;

use protocol::Body;
use vtime::{ConnectionId, End, Side};
pub(in crate::engine) use workloads::event::PartialResponse;
use workloads::http::encode_request;

use super::Party;
use super::http::HttpMessage;
use crate::engine::Engine;
use crate::engine::recorder::Message;
use workloads::scenario::ipv4_address;

/// The range of source ports.
const SOURCE_PORTS: std::ops::Range<u64> = 49_152..65_536;

/// The part of the harness that waits for a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum Requester {
    /// The client in this slot.
    Client(usize),
    /// The current `get` check of the scenario.
    Check,
}

/// The reason why a request got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum HttpFailure {
    /// The connection was not established, so nothing was sent.
    Refused,
    /// The connection was closed or reset.
    Closed,
    /// The requester gave up.
    TimedOut,
}

impl Engine<'_> {
    /// Records the opening of a connection to a server's first port. Call `send_request` next.
    pub(in crate::engine) fn open_request(
        &mut self,
        requester: Requester,
        server: usize,
    ) -> ConnectionId {
        let own = &mut self.connections.own_count;
        let (id, port) = (
            2 * *own + 1,
            SOURCE_PORTS.start + *own % (SOURCE_PORTS.end - SOURCE_PORTS.start),
        );
        *own += 1;
        let endpoint = match requester {
            Requester::Client(slot) => self.nodes.len() + slot,
            Requester::Check => self.endpoint_names.len() - 1,
        };
        let server_port = self.plan.layout.processes[server].ports.first().copied();
        let server = self.plan.layout.processes[server].host;
        let addresses = [
            SocketAddr::from((ipv4_address(endpoint), port as u16)),
            SocketAddr::from((ipv4_address(server), server_port.unwrap_or(0))),
        ];
        self.open_connection(
            id,
            [endpoint, server],
            addresses,
            Party::Harness(Some(requester)),
        );
        id
    }

    /// Sends a request on a connection from `open_request`. It gets the next message ID.
    pub(in crate::engine) fn send_request(&mut self, id: ConnectionId, request: &Body) {
        let connection = &self.connections.table[&id];
        let route = connection.route;
        let bytes = encode_request(request, &connection.addresses[1].to_string());
        self.record_sent(End::client(id), bytes.as_bytes());
        self.with_streams(|streams, step| {
            streams.connect(step, id, route);
            streams.send(step, End::client(id), bytes.into());
        });
    }

    /// Resets the connection of a request that is still waiting, and returns what has arrived.
    pub(in crate::engine) fn cancel_request(&mut self, id: ConnectionId) -> PartialResponse {
        let partial = self.partial_response(id);
        if self.take_requester(End::client(id)).is_some() {
            self.with_streams(|streams, step| streams.crash(step, End::client(id)));
        }
        partial
    }

    /// Passes a response to the requester that waits at `receiver`, if there is one.
    pub(super) fn complete_request(
        &mut self,
        receiver: End,
        message: &Message,
        response: &HttpMessage,
    ) {
        let Some(requester) = self.take_requester(receiver) else {
            return;
        };
        self.with_streams(|streams, step| streams.shut_down(step, receiver));
        match requester {
            Requester::Client(slot) => self.on_http_response(slot, message, response),
            Requester::Check => self.on_probe_response(response),
        }
    }

    /// Reports a failure to the requester that waits at `end`, if there is one.
    pub(super) fn fail_request(&mut self, end: End, failure: HttpFailure) {
        let Some(requester) = self.take_requester(end) else {
            return;
        };
        let partial = self.partial_response(end.connection);
        self.with_streams(|streams, step| streams.shut_down(step, end));
        match requester {
            Requester::Client(slot) => self.on_http_failure(slot, failure, &partial),
            Requester::Check => self.on_probe_failure(failure, &partial),
        }
    }

    fn take_requester(&mut self, end: End) -> Option<Requester> {
        match &mut self.connections.table.get_mut(&end.connection)?.client {
            Party::Harness(requester) if end.side == Side::Client => requester.take(),
            _ => None,
        }
    }

    fn partial_response(&self, id: ConnectionId) -> PartialResponse {
        let connection = self.connections.table.get(&id);
        let Some(traffic) = connection.and_then(|it| it.traffic.as_ref()) else {
            return PartialResponse::Nothing;
        };
        let headers = traffic
            .parser
            .partial_response()
            .into_iter()
            .flat_map(|it| &it.headers);
        let mut lengths = headers.filter(|(name, _)| name.eq_ignore_ascii_case("content-length"));
        match &traffic.preview[..] {
            [] => PartialResponse::Nothing,
            bytes if bytes.iter().zip(b"HTTP/1.").all(|(a, b)| a == b) => {
                PartialResponse::Incomplete(lengths.next().map(|(_, length)| length.clone()))
            }
            bytes => {
                PartialResponse::NotHttp(String::from_utf8_lossy(bytes).chars().take(40).collect())
            }
        }
    }
}
