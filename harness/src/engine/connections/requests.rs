//! The harness's HTTP client, which uses one connection per request.

use core::net::SocketAddr;

use protocol::Body;
use vtime::{ConnectionId, End, Side};
pub(in crate::engine) use workloads::event::PartialResponse;
use workloads::http::encode_request;
use workloads::scenario::ipv4_address;

use super::{ConnectionEvent, Connections, Party, step};
use crate::engine::context::Context;
use crate::engine::ids::ClientId;
use crate::engine::recorder::Message;
use crate::engine::router::Router;

/// The range of source ports.
const SOURCE_PORTS: std::ops::Range<u64> = 49_152..65_536;

/// The part of the harness that waits for a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum Requester {
    /// A client of the workload.
    Client(ClientId),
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

/// A complete response to a request of the harness.
#[derive(Debug)]
pub(in crate::engine) struct HttpResponse {
    /// Its record in the journal.
    pub(in crate::engine) message: Message,
    pub(in crate::engine) status: u16,
    pub(in crate::engine) headers: Vec<(String, String)>,
    pub(in crate::engine) body: Vec<u8>,
}

/// The response to a request, or the failure with the part of the response that has arrived.
pub(in crate::engine) type HttpResult = Result<HttpResponse, (HttpFailure, PartialResponse)>;

impl Connections {
    /// Records the opening of a connection to a server's first port. Call `send_request` next.
    pub(in crate::engine) fn open_request(
        &mut self,
        cx: &mut Context<'_>,
        requester: Requester,
        server: usize,
    ) -> ConnectionId {
        let own = &mut self.own_count;
        let (id, port) = (
            2 * *own + 1,
            SOURCE_PORTS.start + *own % (SOURCE_PORTS.end - SOURCE_PORTS.start),
        );
        *own += 1;
        let endpoint = match requester {
            Requester::Client(client) => cx.plan.layout.processes.len() + client.0,
            Requester::Check => cx.probe_endpoint(),
        };
        let server_port = cx.plan.layout.processes[server].ports.first().copied();
        let server = cx.plan.layout.processes[server].host;
        let addresses = [
            SocketAddr::from((ipv4_address(endpoint), port as u16)),
            SocketAddr::from((ipv4_address(server), server_port.unwrap_or(0))),
        ];
        self.open(
            cx,
            id,
            [endpoint, server],
            addresses,
            Party::Harness(Some(requester)),
        );
        id
    }

    /// Sends a request on a connection from `open_request`. It gets the next message ID.
    pub(in crate::engine) fn send_request(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        id: ConnectionId,
        request: &Body,
    ) {
        let connection = &self.table[&id];
        let route = connection.route;
        let bytes = encode_request(request, &connection.addresses[1].to_string());
        self.record_sent(cx, End::client(id), bytes.as_bytes());
        self.streams.connect(&mut step(cx, router), id, route);
        self.streams
            .send(&mut step(cx, router), End::client(id), bytes.into());
        self.apply_effects(cx, router);
    }

    /// Resets the connection of a request that is still waiting, and returns what has arrived.
    pub(in crate::engine) fn cancel_request(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        id: ConnectionId,
    ) -> PartialResponse {
        let partial = self.partial_response(id);
        if self.take_requester(End::client(id)).is_some() {
            self.streams.crash(&mut step(cx, router), End::client(id));
            self.apply_effects(cx, router);
        }
        partial
    }

    /// Ends the request that waits at `end`, if there is one.
    pub(super) fn finish_request(
        &mut self,
        cx: &Context<'_>,
        router: &mut Router,
        end: End,
        result: HttpResult,
    ) {
        if let Some(requester) = self.take_requester(end) {
            self.streams.shut_down(&mut step(cx, router), end);
            self.events
                .push_back(ConnectionEvent::Finished(requester, result));
        }
    }

    pub(super) fn fail_request(
        &mut self,
        cx: &Context<'_>,
        router: &mut Router,
        end: End,
        failure: HttpFailure,
    ) {
        let partial = self.partial_response(end.connection);
        self.finish_request(cx, router, end, Err((failure, partial)));
    }

    fn take_requester(&mut self, end: End) -> Option<Requester> {
        match &mut self.table.get_mut(&end.connection)?.client {
            Party::Harness(requester) if end.side == Side::Client => requester.take(),
            _ => None,
        }
    }

    fn partial_response(&self, id: ConnectionId) -> PartialResponse {
        let connection = self.table.get(&id);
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
