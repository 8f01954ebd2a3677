//! The machines of the simulated network.

use std::net::{Ipv4Addr, Ipv6Addr};

/// A machine on the simulated network. Nodes on the same host share its ports and its loopback
/// addresses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Host {
    /// The host name, which resolves to `ipv4`. `NAME.ipv6` resolves to `ipv6`.
    pub name: String,
    /// The IPv4 address.
    pub ipv4: Ipv4Addr,
    /// The IPv6 address.
    pub ipv6: Ipv6Addr,
    /// Ports on which a loopback listener also accepts connections from other hosts.
    pub forwarded_ports: Vec<u16>,
    /// The nodes that run on this host.
    pub nodes: Vec<usize>,
}
