//! Connects the real sockets of a cluster to the engine's router.
//!
//! All programs share the host's loopback address, so each directed link gets a listener of its
//! own, whose port identifies the caller. The proxy only moves bytes. It produces the same events
//! and executes the same commands as the sockets in virtual time.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use vtime::{End, SocketCommand, SocketEvent};
use workloads::scenario::Layout;

use super::ports::PortReservation;
use super::relay::Relay;
use crate::supervisor::task_output;

/// Interval between attempts to connect to a starting server, or to accept after an error.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);
/// Capacity of the channels from the proxy's tasks.
const CHANNEL_CAPACITY: usize = 256;

/// A connection that a node has opened.
struct Incoming {
    node: usize,
    /// The server's address in the plan.
    to: SocketAddr,
    stream: TcpStream,
}

/// A port in the plan, and the port on this host that stands for it.
#[derive(Clone, Copy)]
struct PortMapping {
    planned: u16,
    real: u16,
}

/// The listeners and connections of a run in real time. Dropping it closes all of them.
pub(crate) struct Proxy {
    layout: Layout,
    /// The ports of each node.
    ports: Vec<Vec<PortMapping>>,
    /// The port of the listener for each (caller, server).
    links: BTreeMap<(usize, usize), u16>,
    ends: BTreeMap<End, mpsc::UnboundedSender<SocketCommand>>,
    accepted_count: u64,
    incoming: mpsc::Receiver<Incoming>,
    events: mpsc::Receiver<(usize, SocketEvent)>,
    event_sender: mpsc::Sender<(usize, SocketEvent)>,
    port_watchers: BTreeMap<usize, AbortHandle>,
    tasks: JoinSet<()>,
    _reservation: PortReservation,
}

impl Proxy {
    /// Reserves ports for the processes, and listens on one port per link. A process with `listen`
    /// keeps its own ports.
    pub(crate) async fn open(layout: &Layout) -> io::Result<Self> {
        let port_count = layout
            .processes
            .iter()
            .map(|process| process.ports.len())
            .sum();
        let reservation = PortReservation::reserve(port_count)?;
        let ports = map_ports(layout, &reservation);

        let (incoming_sender, incoming) = mpsc::channel(CHANNEL_CAPACITY);
        let mut links = BTreeMap::new();
        let mut tasks = JoinSet::new();
        if layout.has_network {
            for node in layout.hosts() {
                for (_, peer) in layout.peers(node) {
                    let Some(port) = ports[peer].first() else {
                        continue;
                    };
                    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
                    links.insert((node, peer), listener.local_addr()?.port());
                    let to = SocketAddr::from((layout.ipv4_address(peer), port.planned));
                    tasks.spawn(accept(listener, node, to, incoming_sender.clone()));
                }
            }
        }

        let (event_sender, events) = mpsc::channel(CHANNEL_CAPACITY);
        Ok(Self {
            ports,
            links,
            ends: BTreeMap::new(),
            layout: layout.clone(),
            accepted_count: 0,
            incoming,
            events,
            event_sender,
            port_watchers: BTreeMap::new(),
            tasks,
            _reservation: reservation,
        })
    }

    /// Returns the ports on which a node must listen.
    pub(crate) fn ports(&self, node: usize) -> Vec<u16> {
        self.ports[node].iter().map(|port| port.real).collect()
    }

    /// Returns the address at which `node` reaches `peer`.
    pub(crate) fn address(&self, node: usize, peer: usize) -> SocketAddr {
        let port = self
            .links
            .get(&(node, peer))
            .expect("the plan links the node to this peer");
        SocketAddr::from((Ipv4Addr::LOCALHOST, *port))
    }

    /// Waits for the next event, and returns it with its node. Cancel-safe.
    pub(super) async fn next_event(&mut self) -> (usize, SocketEvent) {
        while let Some(joined) = self.tasks.try_join_next() {
            task_output(joined);
        }

        tokio::select! {
            Some(event) = self.events.recv() => event,
            Some(Incoming { node, to, stream }) = self.incoming.recv() => {
                let connection = 2 * self.accepted_count;
                self.accepted_count += 1;
                let port = stream.peer_addr().map_or(0, |address| address.port());
                let relay = self.add_end(node, End::client(connection));
                self.tasks.spawn(relay.run(stream));
                let from = (self.layout.ipv4_address(node), port).into();
                (node, SocketEvent::Connect { connection, from, to })
            }
        }
    }

    fn add_end(&mut self, node: usize, end: End) -> Relay {
        let (sender, commands) = mpsc::unbounded_channel();
        self.ends.insert(end, sender);
        Relay::new(node, end, commands, self.event_sender.clone())
    }

    /// Executes a command without waiting for its result.
    pub(super) fn execute(&mut self, command: SocketCommand) {
        let (end, is_last) = match command {
            SocketCommand::Open {
                connection,
                node,
                to,
                ..
            } => {
                let real_port = self.ports[node]
                    .iter()
                    .find(|port| port.planned == to.port())
                    .map_or(0, |port| port.real);
                let address = (Ipv4Addr::LOCALHOST, real_port);
                let relay = self.add_end(node, End::server(connection));
                self.tasks.spawn(relay.connect(address.into()));
                return;
            }
            SocketCommand::Establish(connection) => (End::client(connection), false),
            SocketCommand::Fail(connection, _) => (End::client(connection), true),
            SocketCommand::Write(end, _)
            | SocketCommand::Shutdown(end)
            | SocketCommand::Throttle(end, _) => (end, false),
            SocketCommand::Reset(end) | SocketCommand::Release(end) => (end, true),
            SocketCommand::TimeOut(_) | SocketCommand::Deliver(..) => {
                unreachable!("the proxy reports neither timeouts nor datagrams")
            }
        };

        if let Some(relay) = self.ends.get(&end) {
            // Sending fails if the program has reset the connection, which is reported separately.
            let _ = relay.send(command);
        }
        if is_last {
            self.ends.remove(&end);
        }
    }

    /// Reports [`SocketEvent::Listening`] for each port of a node, once it accepts connections.
    pub(super) fn watch_ports(&mut self, node: usize) {
        let Some(ports) = self.ports.get(node).cloned() else {
            return;
        };
        let events = self.event_sender.clone();
        let address = self.layout.ipv4_address(node);
        let watcher = self.tasks.spawn(async move {
            for port in ports {
                wait_until_listening(port.real).await;
                let event = SocketEvent::Listening((address, port.planned).into());
                let _ = events.send((node, event)).await;
            }
        });
        self.port_watchers.insert(node, watcher);
    }

    /// Returns a node that never became ready, because it has opened a port only for UDP.
    pub(super) fn find_udp_server(&self) -> Option<usize> {
        let is_bound = |port: &PortMapping| {
            std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, port.real))
                .is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
        };
        self.port_watchers
            .iter()
            .filter(|(_, watcher)| !watcher.is_finished())
            .map(|(&node, _)| node)
            .find(|&node| self.ports[node].iter().any(is_bound))
    }

    /// Stops watching the ports of a node that is killed.
    pub(super) fn stop_watching(&mut self, node: usize) {
        if let Some(watcher) = self.port_watchers.remove(&node) {
            watcher.abort();
        }
    }
}

/// Assigns a reserved port to each port of each process, unless the process has fixed ports.
fn map_ports(layout: &Layout, reservation: &PortReservation) -> Vec<Vec<PortMapping>> {
    let mut free_ports = reservation.numbers.iter().copied();
    let mut ports_by_node = Vec::new();
    for process in &layout.processes {
        let mut ports = Vec::new();
        for &planned in &process.ports {
            let real = if process.has_fixed_ports {
                planned
            } else {
                free_ports.next().expect("enough ports are reserved")
            };
            ports.push(PortMapping { planned, real });
        }
        ports_by_node.push(ports);
    }
    ports_by_node
}

/// Connects to a port of this host until that succeeds.
async fn wait_until_listening(port: u16) {
    let address = (Ipv4Addr::LOCALHOST, port);
    while TcpStream::connect(address).await.is_err() {
        wait_before_retry().await;
    }
}

async fn accept(
    listener: TcpListener,
    node: usize,
    to: SocketAddr,
    sender: mpsc::Sender<Incoming>,
) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                let _ = sender.send(Incoming { node, to, stream }).await;
            }
            // For example, this process has run out of descriptors.
            Err(_) => wait_before_retry().await,
        }
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "no event reports that a port has opened"
)]
pub(super) async fn wait_before_retry() {
    tokio::time::sleep(RETRY_INTERVAL).await;
}
