//! A minimal network for tests: it forwards socket events to the other end after a fixed latency.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use vtime::{
    ConnectError, End, Event, EventKind, Host, Progress, Settings, SocketCommand, SocketEvent,
    World,
};

/// The one-way latency of every connection, including those within a node.
const LATENCY_NS: u64 = 10_000_000;

/// A world in which host `i` has the name `n{i+1}` and the addresses `10.0.0.{i+1}` and
/// `fd00::{i+1}`.
pub(crate) struct Relay {
    pub(crate) world: World,
    pub(crate) events: Vec<Event>,
    hosts: Vec<Host>,
    /// Commands by arrival time.
    in_flight: BTreeMap<u64, Vec<SocketCommand>>,
    /// The ends that have sent EOF while their peers have not.
    half_closed: BTreeSet<End>,
}

impl Relay {
    /// Creates a world whose nodes have not started yet. `layout` lists the nodes of each host.
    pub(crate) fn new(settings: &Settings, layout: &[&[usize]]) -> Self {
        let mut hosts = Vec::new();
        for (number, nodes) in (1_u8..).zip(layout) {
            hosts.push(Host {
                name: format!("n{number}"),
                ipv4: Ipv4Addr::new(10, 0, 0, number),
                ipv6: Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, number.into()),
                forwarded_ports: Vec::new(),
                nodes: nodes.to_vec(),
            });
        }

        let node_count = layout.concat().len();
        let mut world = World::new(settings.clone(), node_count).expect("virtual time");
        world.set_hosts(hosts.clone());
        Self {
            world,
            events: Vec::new(),
            hosts,
            in_flight: BTreeMap::new(),
            half_closed: BTreeSet::new(),
        }
    }

    /// Runs until a node on the last host exits, or until nothing is due by `end_ns`.
    pub(crate) fn run_until(&mut self, end_ns: u64) {
        loop {
            let mut events = Vec::new();
            while self.world.run(&mut events) == Progress::Unfinished {}

            let mut has_exited = false;
            for event in &events {
                match &event.kind {
                    EventKind::Socket(socket) => self.forward(event, socket.clone()),
                    EventKind::Exited(_) => {
                        let last_host = self.hosts.last().expect("a host");
                        has_exited |= last_host.nodes.contains(&event.node);
                    }
                    _ => {}
                }
            }
            self.events.append(&mut events);
            if has_exited {
                return;
            }

            let next_ns = match self.next_event_ns() {
                Some(next_ns) if next_ns <= end_ns => next_ns,
                _ => return,
            };
            self.world.advance_to(next_ns);
            for command in self.in_flight.remove(&next_ns).unwrap_or_default() {
                self.world.execute(command);
            }
        }
    }

    /// Returns the time of the next arrival or of the world's next deadline, whichever is earlier.
    fn next_event_ns(&self) -> Option<u64> {
        let arrival_ns = self.in_flight.keys().next().copied();
        let deadline_ns = self.world.next_deadline_ns();
        match (arrival_ns, deadline_ns) {
            (Some(arrival_ns), Some(deadline_ns)) => Some(arrival_ns.min(deadline_ns)),
            _ => arrival_ns.or(deadline_ns),
        }
    }

    /// Returns the first node of the host that has `address`.
    fn node_at(&self, address: SocketAddr) -> Option<usize> {
        self.hosts
            .iter()
            .find(|host| address.ip() == host.ipv4 || address.ip() == host.ipv6)
            .map(|host| host.nodes[0])
    }

    fn forward(&mut self, event: &Event, socket: SocketEvent) {
        let commands = match socket {
            SocketEvent::Listening(_)
            | SocketEvent::Timeouts(..)
            | SocketEvent::Bound(_)
            | SocketEvent::Unreceived(_) => return,
            SocketEvent::LoopbackDatagram(node, datagram) => {
                vec![SocketCommand::Deliver(node, datagram)]
            }
            SocketEvent::Datagram(datagram) => {
                let node = self.node_at(datagram.to).unwrap_or(event.node);
                vec![SocketCommand::Deliver(node, datagram)]
            }
            SocketEvent::Connect {
                connection,
                from,
                to,
            } => {
                let node = self.node_at(to).unwrap_or(event.node);
                vec![SocketCommand::Open {
                    connection,
                    node,
                    from,
                    to,
                }]
            }
            SocketEvent::Accepted(id) => vec![SocketCommand::Establish(id)],
            SocketEvent::Refused(id) => vec![SocketCommand::Fail(id, ConnectError::Refused)],
            SocketEvent::Data(end, bytes) => vec![SocketCommand::Write(end.peer(), bytes)],
            SocketEvent::Eof(end) if self.half_closed.contains(&end.peer()) => {
                self.half_closed.remove(&end.peer());
                vec![
                    SocketCommand::Shutdown(end.peer()),
                    SocketCommand::Release(end.peer()),
                    SocketCommand::Release(end),
                ]
            }
            SocketEvent::Eof(end) => {
                self.half_closed.insert(end);
                vec![SocketCommand::Shutdown(end.peer())]
            }
            SocketEvent::Reset(end) => vec![SocketCommand::Reset(end.peer())],
            SocketEvent::Congested(end, is_on) => {
                self.world
                    .execute(SocketCommand::Throttle(end.peer(), is_on));
                return;
            }
        };

        let arrival_ns = event.time_ns + LATENCY_NS;
        self.in_flight
            .entry(arrival_ns)
            .or_default()
            .extend(commands);
    }
}
