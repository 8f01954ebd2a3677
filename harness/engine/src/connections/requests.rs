//! The harness's HTTP client, which uses one connection per request.

use core::net::SocketAddr;
use hardware::socket::{ConnectionId, End, Side};
use protocol::Body;
pub(crate) use workloads::event::PartialResponse;
use workloads::http::encode_request;
use workloads::scenario::Layout;

use super::{Addresses, ConnectionEvent, Connections, Party, step};
use crate::context::Context;
use crate::ids::ClientId;
use crate::recorder::Message;
use crate::router::Router;
use crate::router::streams::Route;

/// The range of source ports.
const SOURCE_PORTS: std::ops::Range<u64> = 49_152..65_536;

/// The start of every HTTP/1 response.
const RESPONSE_PREFIX: &[u8] = b"HTTP/1.";

/// Number of characters that an error quotes from a response that is not HTTP.
const MAX_QUOTED_CHARS: usize = 40;

/// The part of the harness that waits for a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requester {
    /// A client of the workload.
    Client(ClientId),
    /// The `get` check with this index.
    Check(usize),
}

/// A process, and the port on which it gets a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Server {
    pub(crate) process: usize,
    pub(crate) port: u16,
}

impl Server {
    pub(crate) fn at_first_port(layout: &Layout, process: usize) -> Self {
        let port = layout.processes[process].ports.first();
        Self {
            process,
            port: port.copied().unwrap_or(0),
        }
    }
}

/// The reason why a request got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HttpFailure {
    /// The connection was not established, so nothing was sent.
    Refused,
    /// The connection was closed or reset.
    Closed,
    /// The requester gave up.
    TimedOut,
}

/// A complete response to a request of the harness.
#[derive(Debug)]
pub(crate) struct HttpResponse {
    /// Its record in the journal.
    pub(crate) message: Message,
    pub(crate) status: u16,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: Vec<u8>,
    /// Whether `body` is complete and not compressed.
    pub(crate) is_readable: bool,
}

/// The end of a request that got no complete response.
#[derive(Debug)]
pub(crate) struct HttpError {
    pub(crate) failure: HttpFailure,
    /// The part of the response that has arrived.
    pub(crate) partial: PartialResponse,
}

/// The result of a request of the harness.
pub(crate) type HttpResult = Result<HttpResponse, HttpError>;

impl Connections {
    /// Records the opening of a connection to a server. Call `send_request` next.
    pub(crate) fn open_request(
        &mut self,
        cx: &mut Context<'_>,
        requester: Requester,
        server: Server,
    ) -> ConnectionId {
        let id = 2 * self.own_count + 1;
        let port_count = SOURCE_PORTS.end - SOURCE_PORTS.start;
        let client_port = SOURCE_PORTS.start + self.own_count % port_count;
        self.own_count += 1;

        let endpoint = match requester {
            Requester::Client(client) => cx.plan.layout.processes.len() + client.0,
            Requester::Check(_) => cx.probe_endpoint(),
        };
        let route = Route {
            from: endpoint,
            to: cx.plan.layout.processes[server.process].host,
        };
        let addresses = Addresses {
            client: SocketAddr::from((cx.plan.layout.ipv4_address(route.from), client_port as u16)),
            server: SocketAddr::from((cx.plan.layout.ipv4_address(route.to), server.port)),
        };

        self.open(cx, id, route, addresses, Party::Harness(Some(requester)));
        id
    }

    /// Sends a request on a connection from `open_request`. It gets the next message ID.
    pub(crate) fn send_request(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        id: ConnectionId,
        request: &Body,
    ) {
        let connection = &self.table[&id];
        let route = connection.route;
        let bytes = encode_request(request, &connection.addresses.server.to_string());
        self.record_sent(cx, End::client(id), bytes.as_bytes());
        self.streams.connect(&mut step(cx, router), id, route);
        self.streams
            .send(&mut step(cx, router), End::client(id), bytes.into());
        self.apply_effects(cx, router);
    }

    /// Resets the connection of a request that is still waiting, and returns what has arrived.
    pub(crate) fn cancel_request(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        id: ConnectionId,
    ) -> PartialResponse {
        let partial = self.partial_response(id);
        let requester = self.take_requester(End::client(id));
        if requester.is_some() {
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
        self.finish_request(cx, router, end, Err(HttpError { failure, partial }));
    }

    fn take_requester(&mut self, end: End) -> Option<Requester> {
        match &mut self.table.get_mut(&end.connection)?.client {
            Party::Harness(requester) if end.side == Side::Client => requester.take(),
            _ => None,
        }
    }

    fn partial_response(&self, id: ConnectionId) -> PartialResponse {
        let connection = self.table.get(&id);
        let Some(traffic) = connection.and_then(|connection| connection.traffic.as_ref()) else {
            return PartialResponse::Nothing;
        };
        let preview = &traffic.preview;
        if preview.is_empty() {
            return PartialResponse::Nothing;
        }

        let may_be_http =
            preview.starts_with(RESPONSE_PREFIX) || RESPONSE_PREFIX.starts_with(preview);
        if !may_be_http {
            let text = String::from_utf8_lossy(preview);
            return PartialResponse::NotHttp(text.chars().take(MAX_QUOTED_CHARS).collect());
        }

        let Some(response) = traffic.parser.partial_response() else {
            return PartialResponse::Incomplete(None);
        };
        let content_length = response
            .headers
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case("content-length"))
            .map(|(_, value)| value.clone());
        PartialResponse::Incomplete(content_length)
    }
}
