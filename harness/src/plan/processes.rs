//! The processes and clients of a cluster, and their addresses.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use serde::{Deserialize, Serialize};

use super::Plan;

/// The name under which the `get` checks of a scenario send their requests.
pub const PROBE_NAME: &str = "check";

/// The first address of nodes. Clients follow the nodes.
const FIRST_IPV4: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const FIRST_IPV6: Ipv6Addr = Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, 1);

/// The part that a process plays in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Exchanges messages over stdin and stdout.
    Node,
    /// Listens on TCP ports until the run ends.
    Server,
    /// Runs once, after the servers are ready and the previous task has exited.
    Task,
    /// Receives the requests of one client on stdin, and calls a server's driver.
    Client,
}

/// A process of a cluster. Its command is in the scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessSpec {
    /// The part that it plays.
    pub role: Role,
    /// A server is ready once it listens on all of these ports.
    pub ports: Vec<u16>,
    /// The indices of the processes that it can connect to.
    pub peers: Vec<usize>,
    /// The time in which a server must become ready, or a task must exit.
    pub timeout_ms: u64,
    /// Whether a task may be stopped at its timeout without failing the run.
    pub may_time_out: bool,
    /// The name of its `[[process]]` in a server scenario.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The process whose address and directory it shares, unless it has its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<usize>,
}

/// A client that sends HTTP requests to a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientSpec {
    /// The name in the journal.
    pub name: String,
    /// The indices of the servers that it sends requests to, in round-robin order.
    pub servers: Vec<usize>,
}

impl Plan {
    /// Returns whether the processes communicate over TCP.
    #[must_use]
    pub fn is_cluster(&self) -> bool {
        !self.processes.is_empty()
    }

    /// Returns the role of the node with this index.
    #[must_use]
    pub fn role(&self, node: usize) -> Role {
        self.processes
            .get(node)
            .map_or(Role::Node, |process| process.role)
    }

    /// Returns the names of the endpoints that link faults refer to by index: the nodes, followed
    /// by the clients of a cluster.
    #[must_use]
    pub fn endpoint_names(&self) -> Vec<&str> {
        let clients = self.clients.iter().map(|client| &client.name);
        self.node_ids
            .iter()
            .chain(clients)
            .map(String::as_str)
            .collect()
    }

    /// Returns the node that has the address `ip`.
    #[must_use]
    pub fn node_at(&self, ip: IpAddr) -> Option<usize> {
        (0..self.processes.len())
            .take(self.host_count())
            .find(|node| ip == ipv4_address(*node) || ip == ipv6_address(*node))
    }
}

/// Returns the IPv4 address of an endpoint.
#[must_use]
pub fn ipv4_address(endpoint: usize) -> Ipv4Addr {
    Ipv4Addr::from_bits(FIRST_IPV4.to_bits() + endpoint as u32)
}

/// Returns the IPv6 address of an endpoint.
#[must_use]
pub fn ipv6_address(endpoint: usize) -> Ipv6Addr {
    Ipv6Addr::from_bits(FIRST_IPV6.to_bits() + endpoint as u128)
}
