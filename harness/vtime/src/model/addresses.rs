//! Socket addresses: their binary form, the rules for binding, and the files that resolve names.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::entropy::stable_hash;
use crate::host::Host;

/// Size of `struct sockaddr_in`.
const SOCKADDR_IN_BYTES: usize = 16;
/// Size of `struct sockaddr_in6`.
pub(crate) const SOCKADDR_IN6_BYTES: usize = 28;
/// Size of `sin6_flowinfo`, which precedes the IPv6 address.
const FLOW_INFO_BYTES: usize = 4;

/// Decodes a `sockaddr_in` or `sockaddr_in6`. An IPv4-mapped address becomes an IPv4 address.
/// Returns `None` unless the address is complete and of the given `family`.
pub(crate) fn decode(bytes: &[u8], family: i32) -> Option<SocketAddr> {
    let (header, rest) = bytes.split_first_chunk::<4>()?;
    let actual_family = u16::from_le_bytes([header[0], header[1]]);
    let port = u16::from_be_bytes([header[2], header[3]]);
    if i32::from(actual_family) != family {
        return None;
    }

    let ip = match family {
        libc::AF_NETLINK => IpAddr::from(Ipv4Addr::UNSPECIFIED),
        libc::AF_INET => IpAddr::from(*rest.first_chunk::<4>()?),
        _ => {
            let after_flow_info = rest.get(FLOW_INFO_BYTES..)?;
            IpAddr::from(*after_flow_info.first_chunk::<16>()?)
        }
    };
    Some(SocketAddr::new(ip.to_canonical(), port))
}

/// Encodes an address for a socket of the given `family`. A netlink address has only the port.
pub(crate) fn encode(address: SocketAddr, family: i32) -> Vec<u8> {
    if family == libc::AF_NETLINK {
        return [family, address.port().into(), 0]
            .map(i32::to_le_bytes)
            .concat();
    }

    let mut bytes = Vec::with_capacity(SOCKADDR_IN6_BYTES);
    bytes.extend((family as u16).to_le_bytes());
    bytes.extend(address.port().to_be_bytes());

    if family == libc::AF_INET {
        let ip = match address.ip() {
            IpAddr::V4(ip) => ip,
            // A forwarded port can bring an IPv6 client to an IPv4 listener.
            IpAddr::V6(_) => Ipv4Addr::LOCALHOST,
        };
        bytes.extend(ip.octets());
        bytes.resize(SOCKADDR_IN_BYTES, 0);
    } else {
        let ip = match address.ip() {
            IpAddr::V4(ip) => ip.to_ipv6_mapped(),
            IpAddr::V6(ip) => ip,
        };
        bytes.extend([0; FLOW_INFO_BYTES]);
        bytes.extend(ip.octets());
        bytes.resize(SOCKADDR_IN6_BYTES, 0);
    }
    bytes
}

/// Returns the wildcard address of a family, with port 0.
pub(crate) fn unspecified(family: i32) -> SocketAddr {
    match family {
        libc::AF_INET => (Ipv4Addr::UNSPECIFIED, 0).into(),
        _ => (Ipv6Addr::UNSPECIFIED, 0).into(),
    }
}

/// Returns the loopback address of the same family as `ip`.
pub(crate) fn loopback_like(ip: IpAddr) -> IpAddr {
    match ip {
        IpAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
    }
}

/// The local address of a socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Binding {
    pub(crate) address: SocketAddr,
    /// Whether `IPV6_V6ONLY` is set.
    pub(crate) is_v6_only: bool,
    /// Whether `SO_REUSEADDR` is set, and the socket does not listen.
    pub(crate) reuses_address: bool,
    /// Whether `SO_REUSEPORT` is set.
    pub(crate) reuses_port: bool,
}

impl Binding {
    /// Returns whether the listener accepts connections to `to`.
    pub(crate) fn accepts(self, to: SocketAddr) -> bool {
        let is_covered = match self.address.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => to.is_ipv4(),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => to.is_ipv6() || !self.is_v6_only,
            ip => ip == to.ip(),
        };
        is_covered && self.address.port() == to.port()
    }

    /// Returns whether some address would reach both sockets, which is `EADDRINUSE`.
    pub(crate) fn conflicts_with(self, other: Self) -> bool {
        let overlaps = self.accepts(other.address) || other.accepts(self.address);
        let may_share = (self.reuses_address && other.reuses_address)
            || (self.reuses_port && other.reuses_port);
        overlaps && !may_share
    }
}

/// Chooses among the sockets that share a port. As on Linux, a hash of the sender decides.
pub(crate) fn choose_socket(indices: &[usize], from: SocketAddr) -> Option<usize> {
    if indices.len() <= 1 {
        return indices.first().copied();
    }
    let hash = stable_hash(&[], from.to_string().as_bytes());
    Some(indices[hash as usize % indices.len()])
}

impl Host {
    /// Returns whether `ip` is one of the host's two addresses.
    pub(crate) fn has_address(&self, ip: IpAddr) -> bool {
        ip == self.ipv4 || ip == self.ipv6
    }
}

/// Returns the contents that programs on a network of `hosts` see at `path`, if it is one of the
/// files that configure name resolution.
///
/// Every name has a single address, which spares resolvers the sorting of several.
pub(crate) fn resolver_file(path: &[u8], hosts: &[Host]) -> Option<String> {
    if hosts.is_empty() {
        return None;
    }
    match path {
        b"/etc/hosts" => Some(hosts_file(hosts)),
        b"/etc/nsswitch.conf" => {
            Some("passwd: files\ngroup: files\nservices: files\nhosts: files dns\n".to_owned())
        }
        b"/etc/resolv.conf" => Some(String::new()),
        _ => None,
    }
}

/// Generates `/etc/hosts`.
fn hosts_file(hosts: &[Host]) -> String {
    let mut text = "127.0.0.1 localhost\n::1 ip6-localhost\n".to_owned();
    for host in hosts {
        text += &format!("{} {}\n", host.ipv4, host.name);
        text += &format!("{} {}.ipv6\n", host.ipv6, host.name);
    }
    text
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn binding(address: &str, is_v6_only: bool) -> Binding {
        let address = address.parse().unwrap();
        Binding {
            address,
            is_v6_only,
            reuses_address: false,
            reuses_port: false,
        }
    }

    #[test]
    fn dual_stack_wildcard_conflicts_with_ipv4_unless_v6_only() {
        let ipv4 = binding("0.0.0.0:80", false);
        assert!(ipv4.conflicts_with(binding("[::]:80", false)));
        assert!(!ipv4.conflicts_with(binding("[::]:80", true)));
        assert!(ipv4.conflicts_with(binding("127.0.0.1:80", false)));
        assert!(!ipv4.conflicts_with(binding("0.0.0.0:81", false)));
        assert!(!binding("10.0.0.1:80", false).conflicts_with(binding("127.0.0.1:80", false)));
    }

    proptest! {
        #[test]
        fn decode_inverts_encode(ip: IpAddr, port: u16) {
            let address = SocketAddr::new(ip.to_canonical(), port);
            let bytes = encode(address, libc::AF_INET6);
            prop_assert_eq!(decode(&bytes, libc::AF_INET6), Some(address));
            prop_assert_eq!(decode(&bytes, libc::AF_INET), None);
            if address.is_ipv4() {
                let bytes = encode(address, libc::AF_INET);
                prop_assert_eq!(decode(&bytes, libc::AF_INET), Some(address));
            }
        }
    }
}
