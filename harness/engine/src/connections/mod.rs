//! Connects the sockets of programs and the harness's own HTTP clients to the router's streams.
//!
//! - `datagrams`: carries UDP datagrams between hosts.
//! - `http`: parses requests and responses in transit.
//! - `traffic`: records what crosses a connection as messages.
//! - `substitution`: replaces words in the traffic of a task.
//! - `requests`: sends the requests of clients and of a scenario's checks.

mod datagrams;
mod http;
mod requests;
mod substitution;
mod traffic;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use core::net::{IpAddr, SocketAddr};
use hardware::socket::{ConnectError, ConnectionId, End, Side, SocketCommand, SocketEvent};
use workloads::event::{DropReason, NodeEventKind, TrafficCounts};
use workloads::scenario::{Layout, Role, Scenario, ipv6_address};

use super::context::Context;
use super::node_state::Node;
use super::router::Router;
use super::router::streams::{Effect, Route, Step, Streams};
use super::{Output, Timer};
use crate::plan::Plan;
pub(super) use requests::{HttpError, HttpFailure, HttpResult, PartialResponse, Requester, Server};
use substitution::Substitutions;
pub(super) use traffic::RequestText;
use traffic::Traffic;

/// Something that the engine must pass on to another part.
#[derive(Debug)]
pub(super) enum ConnectionEvent {
    /// A process has started to listen on this address.
    Listening(usize, SocketAddr),
    /// A handshake has reached this host. Call [`Connections::offer_to_server`].
    Arrived(ConnectionId, usize),
    /// Bytes have crossed a route.
    DataDelivered {
        route: Route,
        /// The end of the route that sent them.
        sender: usize,
        /// Whether they hide HTTP messages that could not be parsed.
        is_malformed: bool,
    },
    /// An HTTP response has arrived. Holds the text of its request if it has a 2xx status.
    ResponseDelivered(Route, Option<RequestText>),
    /// A request of the harness has ended.
    Finished(Requester, HttpResult),
}

/// All open connections of a run.
#[derive(Default)]
pub(super) struct Connections {
    streams: Streams,
    table: BTreeMap<ConnectionId, Connection>,
    /// The number of connections that the harness has opened. They have odd IDs.
    own_count: u64,
    events: VecDeque<ConnectionEvent>,
    counts: TrafficCounts,
    /// Whether the journal needs whole bodies, because checks look into them.
    examines_bodies: bool,
    substitutions: Substitutions,
    datagrams: datagrams::DatagramQueue,
}

struct Connection {
    route: Route,
    addresses: Addresses,
    client: Party,
    /// Whether the client has sent data since the server last did, and keeps its end open.
    awaits_response: bool,
    /// The journal's view of the connection. `None` within a node.
    traffic: Option<Traffic>,
}

/// The socket addresses of a connection.
#[derive(Clone, Copy)]
struct Addresses {
    client: SocketAddr,
    server: SocketAddr,
}

/// The client of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Party {
    /// This process on the route's first node.
    Program(usize),
    /// The harness, which waits for a response unless this holds `None`.
    Harness(Option<Requester>),
}

impl Connections {
    pub(super) fn new(plan: &Plan, scenario: &Scenario) -> Self {
        Self {
            substitutions: Substitutions::new(plan, scenario),
            examines_bodies: scenario.examines_bodies(),
            ..Self::default()
        }
    }

    /// Returns the totals of the traffic so far.
    pub(super) fn counts(&self) -> TrafficCounts {
        self.counts.clone()
    }

    /// Removes and returns the oldest event. Call this until it returns `None`, because the effects
    /// that follow an event wait until it has been taken.
    pub(super) fn next_event(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
    ) -> Option<ConnectionEvent> {
        self.apply_effects(cx, router);
        self.events.pop_front()
    }

    /// Handles an event from one of the sockets of `process`.
    pub(super) fn on_socket_event(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        process: &Node,
        event: SocketEvent,
    ) {
        match event {
            SocketEvent::Listening(address) => self
                .events
                .push_back(ConnectionEvent::Listening(process.index, address)),
            SocketEvent::Connect { connection, .. } if process.has_stopped() => {
                command(cx, SocketCommand::Fail(connection, ConnectError::Refused));
            }
            SocketEvent::Connect {
                connection,
                from,
                to,
            } => {
                let host = cx.plan.layout.processes[process.index].host;
                let requested = Addresses {
                    client: from,
                    server: to,
                };
                let (route, addresses) = find_route(&cx.plan.layout, host, requested);
                let client = Party::Program(process.index);
                self.open(cx, connection, route, addresses, client);
                self.streams
                    .connect(&mut step(cx, router), connection, route);
            }
            SocketEvent::Accepted(id) => {
                if let Some(traffic) = self.traffic(End::server(id)) {
                    traffic.processes.to = process.index;
                }
                let is_wanted = self.streams.on_accepted(&mut step(cx, router), id);
                if !is_wanted {
                    command(cx, SocketCommand::Reset(End::server(id)));
                }
            }
            SocketEvent::Refused(id) => {
                self.streams
                    .on_refused(&mut step(cx, router), id, DropReason::ConnectionRefused);
            }
            SocketEvent::Data(end, bytes) => self.on_data(cx, router, end, &bytes),
            SocketEvent::Eof(end) => {
                if let Some(connection) = self.table.get_mut(&end.connection) {
                    connection.awaits_response = false;
                }
                self.record_eof(cx, end);
                self.streams.shut_down(&mut step(cx, router), end);
            }
            SocketEvent::Reset(end) => self.streams.reset(&mut step(cx, router), end),
            SocketEvent::Timeouts(end, timeouts) => {
                self.streams.set_timeouts(cx.now_ns, end, timeouts);
            }
            SocketEvent::Bound(address) => self.on_udp_bind(cx, process.index, address),
            SocketEvent::Datagram(datagram) => {
                self.send_datagram(cx, router, process.index, None, &datagram);
            }
            SocketEvent::LoopbackDatagram(peer, datagram) => {
                self.send_datagram(cx, router, process.index, Some(peer), &datagram);
            }
            SocketEvent::Unreceived(address) => self.counts.record_unreceived(address),
            SocketEvent::Congested(end, is_on) => {
                self.streams
                    .set_congested(&mut step(cx, router), end, is_on);
            }
        }
    }

    fn on_data(&mut self, cx: &mut Context<'_>, router: &mut Router, end: End, bytes: &Bytes) {
        let forwarded = match self.table.get_mut(&end.connection) {
            Some(connection) => {
                connection.awaits_response = end.side == Side::Client;
                let client = connection.route.from;
                self.substitutions.apply(cx, client, end.side, bytes)
            }
            None => bytes.clone(),
        };

        // The journal has the bytes as the server sees them.
        let recorded = match end.side {
            Side::Client => &forwarded,
            Side::Server => bytes,
        };
        self.record_sent(cx, end, recorded);
        self.streams.send(&mut step(cx, router), end, forwarded);
    }

    fn open(
        &mut self,
        cx: &mut Context<'_>,
        id: ConnectionId,
        route: Route,
        addresses: Addresses,
        client: Party,
    ) {
        let mut traffic = None;
        if !route.is_local() {
            traffic = Some(Traffic::open(
                cx,
                route,
                addresses.server,
                client,
                self.examines_bodies,
            ));
            self.counts.connections += 1;
        }

        let connection = Connection {
            route,
            addresses,
            client,
            awaits_response: false,
            traffic,
        };
        self.table.insert(id, connection);
    }

    /// Resets the connections of a host that has crashed. Its bytes in flight are lost.
    pub(super) fn crash(&mut self, cx: &mut Context<'_>, router: &mut Router, host: usize) {
        let mut ends = Vec::new();
        for (&id, connection) in &self.table {
            if connection.route.from == host {
                ends.push(End::client(id));
            }
            if connection.route.to == host {
                ends.push(End::server(id));
            }
        }

        let has_power = !router
            .unpowered_hosts
            .values()
            .any(|hosts| hosts.contains(&host));
        for end in ends {
            command(cx, SocketCommand::Reset(end));
            if has_power {
                self.streams.retransmit_close(end.connection);
            }
            self.streams.crash(&mut step(cx, router), end);
            self.apply_effects(cx, router);
        }
    }

    /// Records the connection of `process` that best explains a hang, if it has one.
    pub(super) fn record_silence(&self, cx: &mut Context<'_>, process: usize) {
        let suspect = self
            .table
            .iter()
            .filter(|(_, connection)| {
                connection.client == Party::Program(process) && !connection.route.is_local()
            })
            .max_by_key(|&(&id, connection)| {
                (self.streams.is_half_open(id), connection.awaits_response)
            });
        let Some((&id, connection)) = suspect else {
            return;
        };

        let is_half_open = self.streams.is_half_open(id);
        // Servers wait for responses all the time.
        let is_task = cx.plan.layout.processes[process].role == Role::Task;
        if is_half_open || (is_task && connection.awaits_response) {
            let peer = cx.name(connection.route.to).to_string();
            cx.record_node_event(process, NodeEventKind::SilentPeer { peer, is_half_open });
        }
    }

    /// Applies a change of the faults on connections.
    pub(super) fn on_faults_changed(&mut self, cx: &Context<'_>, router: &mut Router) {
        self.streams.on_faults_changed(&step(cx, router));
    }

    pub(super) fn on_timer(&mut self, cx: &Context<'_>, router: &mut Router, sender: End) {
        self.streams.on_timer(&mut step(cx, router), sender);
    }

    /// Lets the server accept a connection, if it has a link to the client and `is_host_up`.
    pub(super) fn offer_to_server(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        id: ConnectionId,
        is_host_up: bool,
    ) {
        let Some(connection) = self.table.get(&id) else {
            return;
        };
        let client = connection.route.from;
        let server = connection.route.to;
        let layout = &cx.plan.layout;
        let is_from_harness = client >= layout.processes.len();
        let is_to_adapter = layout.client_of(server).is_some();
        let is_linked =
            client == server || is_from_harness || is_to_adapter || layout.has_link(client, server);

        if !is_linked {
            self.streams
                .on_refused(&mut step(cx, router), id, DropReason::NoLink);
        } else if !is_host_up {
            self.streams
                .on_refused(&mut step(cx, router), id, DropReason::ConnectionRefused);
        } else {
            let open = SocketCommand::Open {
                connection: id,
                node: server,
                from: connection.addresses.client,
                to: connection.addresses.server,
            };
            command(cx, open);
        }
    }

    /// Applies the effects of the streams in order, until one causes an event.
    fn apply_effects(&mut self, cx: &mut Context<'_>, router: &mut Router) {
        while self.events.is_empty()
            && let Some(effect) = self.streams.effects.pop_front()
        {
            self.apply_effect(cx, router, effect);
        }
    }

    fn apply_effect(&mut self, cx: &mut Context<'_>, router: &mut Router, effect: Effect) {
        match effect {
            Effect::Arrived(id) => {
                if let Some(connection) = self.table.get(&id) {
                    self.events
                        .push_back(ConnectionEvent::Arrived(id, connection.route.to));
                }
            }
            Effect::Established(id) => {
                self.command_end(cx, End::client(id), SocketCommand::Establish(id));
            }
            Effect::Failed(id, error) => {
                self.command_end(cx, End::client(id), SocketCommand::Fail(id, error));
                self.fail_request(cx, router, End::client(id), HttpFailure::Refused);
            }
            Effect::Data(end, bytes) => {
                let count = bytes.len() as u64;
                self.command_end(cx, end, SocketCommand::Write(end, bytes));
                self.record_delivered(cx, router, end, Some(count));
            }
            Effect::Eof(end) => {
                self.command_end(cx, end, SocketCommand::Shutdown(end));
                self.record_delivered(cx, router, end, None);
                self.fail_request(cx, router, end, HttpFailure::Closed);
            }
            Effect::Reset(end) => {
                self.command_end(cx, end, SocketCommand::Reset(end));
                self.fail_request(cx, router, end, HttpFailure::Closed);
            }
            Effect::TimedOut(end) => self.command_end(cx, end, SocketCommand::TimeOut(end)),
            Effect::Throttle(end, is_on) => {
                self.command_end(cx, end, SocketCommand::Throttle(end, is_on));
            }
            Effect::Timer(sender, at_ns) => cx.timers.schedule(at_ns, Timer::Stream(sender)),
            Effect::Closed(id, reason) => {
                for end in [End::client(id), End::server(id)] {
                    self.command_end(cx, end, SocketCommand::Release(end));
                }
                if let Some(connection) = self.table.remove(&id)
                    && let Some(traffic) = connection.traffic
                {
                    self.record_closed(cx, traffic, reason);
                }
            }
        }
    }

    /// Issues a command for `end`, unless that end belongs to the harness.
    fn command_end(&self, cx: &mut Context<'_>, end: End, socket_command: SocketCommand) {
        let client = self
            .table
            .get(&end.connection)
            .map(|connection| connection.client);
        if end.side == Side::Server || matches!(client, Some(Party::Program(_))) {
            command(cx, socket_command);
        }
    }
}

fn command(cx: &mut Context<'_>, command: SocketCommand) {
    cx.outputs.push(Output::Socket(command));
}

/// Returns the time and the network for a change to the streams.
fn step<'r>(cx: &Context<'_>, router: &'r mut Router) -> Step<'r> {
    Step {
        now_ns: cx.now_ns,
        links: router,
    }
}

/// Returns the route and the addresses of a connection that `host` opens between two addresses.
fn find_route(layout: &Layout, host: usize, requested: Addresses) -> (Route, Addresses) {
    let server_ip = requested.server.ip();
    let Some(peer) = find_peer_on_localhost(layout, host, requested.server) else {
        let to = layout.host_at(server_ip).unwrap_or(host);
        return (Route { from: host, to }, requested);
    };

    let address_of = |endpoint, port| match server_ip {
        IpAddr::V4(_) => SocketAddr::from((layout.ipv4_address(endpoint), port)),
        IpAddr::V6(_) => SocketAddr::from((ipv6_address(endpoint), port)),
    };
    let route = Route {
        from: host,
        to: peer,
    };
    let addresses = Addresses {
        client: address_of(host, requested.client.port()),
        server: address_of(peer, requested.server.port()),
    };
    (route, addresses)
}

/// Returns the peer that a node means by a loopback address. Many programs take the port of a peer
/// from their environment, but not its host.
fn find_peer_on_localhost(layout: &Layout, node: usize, to: SocketAddr) -> Option<usize> {
    let has_port = |host| layout.ports_on(host).any(|port| port == to.port());
    // A node of an installed server may probe a port on which only it is expected to listen.
    if !to.ip().is_loopback() || has_port(node) || layout.has_adapters() {
        return None;
    }

    let mut candidates = layout
        .hosts()
        .filter(|&host| has_port(host) && layout.has_link(node, host));
    let peer = candidates.next()?;
    let is_unique = candidates.next().is_none();
    is_unique.then_some(peer)
}
