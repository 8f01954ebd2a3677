//! Connects the sockets of programs and the harness's own HTTP clients to the router's streams.
//!
//! - `http`: parses requests and responses in transit.
//! - `traffic`: records what crosses a connection as messages.
//! - `requests`: sends the requests of clients and of a scenario's checks.

mod http;
mod requests;
mod traffic;

use core::net::{IpAddr, SocketAddr};
use std::collections::BTreeMap;

use vtime::{ConnectError, ConnectionId, End, Side, SocketCommand, SocketEvent};
use workloads::event::DropReason;

use super::router::streams::{Effect, Route, Step, Streams};
use super::{Engine, Output, Timer};
pub(super) use http::{HttpMessage, StartLine};
pub(super) use requests::{HttpFailure, PartialResponse, Requester};
use traffic::Traffic;
pub use traffic::TrafficCounts;
use workloads::scenario::{ipv4_address, ipv6_address};

/// All open connections of a run.
#[derive(Default)]
pub(super) struct Connections {
    streams: Streams,
    table: BTreeMap<ConnectionId, Connection>,
    /// The number of connections that the harness has opened. They have odd IDs.
    own_count: u64,
    /// Whether `apply_effects` is running.
    is_applying: bool,
    pub(super) counts: TrafficCounts,
}

struct Connection {
    route: Route,
    /// The addresses of the client and of the server.
    addresses: [SocketAddr; 2],
    client: Party,
    /// The journal's view of the connection. `None` within a node.
    traffic: Option<Traffic>,
}

/// The client of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Party {
    /// The program of the route's first node.
    Program,
    /// The harness, which waits for a response unless this holds `None`.
    Harness(Option<Requester>),
}

impl Engine<'_> {
    /// Handles an event from one of a node's sockets.
    pub(super) fn on_socket_event(&mut self, node: usize, event: SocketEvent) {
        match event {
            SocketEvent::Listening(address) => self.on_listening(node, address),
            SocketEvent::Connect {
                connection,
                from,
                to,
            } => self.on_connect(node, connection, [from, to]),
            SocketEvent::Accepted(id) => {
                if !self.with_streams(|streams, step| streams.on_accepted(step, id)) {
                    self.command(SocketCommand::Reset(End::server(id)));
                }
            }
            SocketEvent::Refused(id) => self.refuse(id, DropReason::ConnectionRefused),
            SocketEvent::Data(end, bytes) => {
                self.record_sent(end, &bytes);
                self.with_streams(|streams, step| streams.send(step, end, bytes));
            }
            SocketEvent::Eof(end) => {
                self.record_eof(end);
                self.with_streams(|streams, step| streams.shut_down(step, end));
            }
            SocketEvent::Reset(end) => self.with_streams(|streams, step| streams.reset(step, end)),
            SocketEvent::Congested(end, is_on) => {
                self.with_streams(|streams, step| streams.set_congested(step, end, is_on));
            }
        }
    }

    fn on_connect(&mut self, node: usize, id: ConnectionId, [mut from, mut to]: [SocketAddr; 2]) {
        if self.nodes[node].has_stopped() {
            return self.command(SocketCommand::Fail(id, ConnectError::Refused));
        }
        let node = self.plan.layout.processes[node].host;
        if let Some(peer) = self.find_peer_on_localhost(node, to) {
            let address = |node| match to.ip() {
                IpAddr::V4(_) => IpAddr::from(ipv4_address(node)),
                IpAddr::V6(_) => IpAddr::from(ipv6_address(node)),
            };
            (from, to) = (
                (address(node), from.port()).into(),
                (address(peer), to.port()).into(),
            );
        }
        let server = self.plan.layout.host_at(to.ip()).unwrap_or(node);
        self.open_connection(id, [node, server], [from, to], Party::Program);
        self.with_streams(|streams, step| streams.connect(step, id, [node, server]));
    }

    /// Returns the peer that a node means by a loopback address. Many programs take the port of a
    /// peer from their environment, but not its host.
    fn find_peer_on_localhost(&self, node: usize, to: SocketAddr) -> Option<usize> {
        let layout = &self.plan.layout;
        let has_port = |host: &usize| layout.ports_on(*host).any(|port| port == to.port());
        let mut candidates = layout
            .hosts()
            .filter(|it| has_port(it) && layout.has_link(node, *it));
        // A node of an installed server may probe a port on which only it is expected to listen.
        let is_local = !to.ip().is_loopback() || has_port(&node) || layout.has_adapters();
        let peer = candidates.next().filter(|_| !is_local)?;
        candidates.next().is_none().then_some(peer)
    }

    fn open_connection(
        &mut self,
        id: ConnectionId,
        route: Route,
        addresses: [SocketAddr; 2],
        client: Party,
    ) {
        let traffic = (route[0] != route[1]).then(|| self.record_open(route, addresses[1], client));
        let connection = Connection {
            route,
            addresses,
            client,
            traffic,
        };
        self.connections.table.insert(id, connection);
    }

    fn refuse(&mut self, id: ConnectionId, reason: DropReason) {
        self.with_streams(|streams, step| streams.on_refused(step, id, reason));
    }

    /// Resets the connections of a node that was killed. Its bytes in flight are lost.
    pub(super) fn crash_connections(&mut self, node: usize) {
        let ends = self.connections.table.iter().flat_map(|(id, connection)| {
            let ends = [End::client(*id), End::server(*id)].into_iter();
            ends.filter(move |end| connection.route[end.side as usize] == node)
        });
        for end in ends.collect::<Vec<_>>() {
            self.command(SocketCommand::Reset(end));
            self.with_streams(|streams, step| streams.crash(step, end));
        }
    }

    /// Applies a change of the faults on connections.
    pub(super) fn on_connection_faults_changed(&mut self) {
        self.with_streams(|streams, step| streams.on_faults_changed(step));
    }

    pub(super) fn on_stream_timer(&mut self, sender: End) {
        self.with_streams(|streams, step| streams.on_timer(step, sender));
    }

    /// Changes the streams, and applies the resulting effects.
    fn with_streams<T>(&mut self, change: impl FnOnce(&mut Streams, &mut Step<'_>) -> T) -> T {
        let mut step = Step {
            now_ns: self.now_ns,
            links: &mut self.router,
        };
        let result = change(&mut self.connections.streams, &mut step);
        // An effect can cause further changes. The outermost call applies all effects in order.
        if !std::mem::replace(&mut self.connections.is_applying, true) {
            while let Some(effect) = self.connections.streams.effects.pop_front() {
                self.apply_effect(effect);
            }
            self.connections.is_applying = false;
        }
        result
    }

    fn apply_effect(&mut self, effect: Effect) {
        match effect {
            Effect::Arrived(id) => self.offer_to_server(id),
            Effect::Established(id) => {
                self.command_end(End::client(id), SocketCommand::Establish(id));
            }
            Effect::Failed(id, error) => {
                self.command_end(End::client(id), SocketCommand::Fail(id, error));
                self.fail_request(End::client(id), HttpFailure::Refused);
            }
            Effect::Data(end, bytes) => {
                let count = bytes.len() as u64;
                self.command_end(end, SocketCommand::Write(end, bytes));
                self.record_delivered(end, Some(count));
            }
            Effect::Eof(end) => {
                self.command_end(end, SocketCommand::Shutdown(end));
                self.record_delivered(end, None);
                self.fail_request(end, HttpFailure::Closed);
            }
            Effect::Reset(end) => {
                self.command_end(end, SocketCommand::Reset(end));
                self.fail_request(end, HttpFailure::Closed);
            }
            Effect::Throttle(end, is_on) => {
                self.command_end(end, SocketCommand::Throttle(end, is_on));
            }
            Effect::Timer(sender, at_ns) => self.timers.schedule(at_ns, Timer::Stream(sender)),
            Effect::Closed(id, reason) => {
                for end in [End::client(id), End::server(id)] {
                    self.command_end(end, SocketCommand::Release(end));
                }
                let traffic = self.connections.table.remove(&id).and_then(|it| it.traffic);
                traffic
                    .into_iter()
                    .for_each(|traffic| self.record_closed(traffic, reason));
            }
        }
    }

    fn offer_to_server(&mut self, id: ConnectionId) {
        let Some(&Connection {
            route: [client, node],
            addresses: [from, to],
            ..
        }) = self.connections.table.get(&id)
        else {
            return;
        };
        let layout = &self.plan.layout;
        let is_linked = client >= layout.processes.len()
            || layout.has_link(client, node)
            || layout.client_of(node).is_some();
        if client != node && !is_linked {
            self.refuse(id, DropReason::NoLink);
        } else if self
            .plan
            .layout
            .processes_on(node)
            .all(|it| self.nodes[it].has_stopped())
        {
            self.refuse(id, DropReason::ConnectionRefused);
        } else {
            self.command(SocketCommand::Open {
                connection: id,
                node,
                from,
                to,
            });
        }
    }

    /// Issues a command for `end`, unless that end belongs to the harness.
    fn command_end(&mut self, end: End, command: SocketCommand) {
        let client = self
            .connections
            .table
            .get(&end.connection)
            .map(|it| it.client);
        if end.side == Side::Server || client == Some(Party::Program) {
            self.command(command);
        }
    }

    fn command(&mut self, command: SocketCommand) {
        self.outputs.push(Output::Socket(command));
    }
}
