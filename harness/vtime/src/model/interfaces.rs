//! The network interfaces of a host, `lo` and `eth0`, in the formats of rtnetlink(7), netdevice(7)
//! and `/proc/net`.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::addresses;
use crate::host::Host;

/// The size of `struct ifreq`, which consists of a name and a union.
pub(crate) const IFREQ_BYTES: usize = 40;
/// The size of `struct nlmsghdr`.
const HEADER_BYTES: usize = 16;
/// Both interfaces have a class A network.
const IPV4_PREFIX_BITS: u8 = 8;
/// `IF_OPER_UP`.
const OPERATIONAL: u8 = 6;

/// An interface with one address of each family.
pub(crate) struct Interface {
    name: &'static str,
    ipv4: Ipv4Addr,
    ipv6: Ipv6Addr,
    ipv6_prefix_bits: u8,
    flags: i32,
    hardware_type: u16,
    mac: [u8; 6],
    mtu: i32,
    scope: u8,
}

/// Returns the index of the interface that has the address `ip`.
pub(crate) fn index_of(ip: IpAddr) -> i32 {
    if ip.is_loopback() { 1 } else { 2 }
}

/// Returns the interfaces of a host.
pub(crate) fn of_host(host: Option<&Host>) -> Vec<Interface> {
    let up = libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP;
    let loopback = Interface {
        name: "lo",
        ipv4: Ipv4Addr::LOCALHOST,
        ipv6: Ipv6Addr::LOCALHOST,
        ipv6_prefix_bits: 128,
        flags: up | libc::IFF_LOOPBACK,
        hardware_type: libc::ARPHRD_LOOPBACK,
        mac: [0; 6],
        mtu: 65_536,
        scope: libc::RT_SCOPE_HOST,
    };
    let Some(host) = host else {
        return vec![loopback];
    };

    // A locally administered address that ends with the IPv4 address.
    let mut mac = [2, 0, 0, 0, 0, 0];
    mac[2..].copy_from_slice(&host.ipv4.octets());
    let ethernet = Interface {
        name: "eth0",
        ipv4: host.ipv4,
        ipv6: host.ipv6,
        ipv6_prefix_bits: 64,
        flags: up,
        hardware_type: libc::ARPHRD_ETHER,
        mac,
        mtu: 1500,
        scope: libc::RT_SCOPE_UNIVERSE,
    };
    vec![loopback, ethernet]
}

impl Interface {
    fn index(&self) -> [u8; 4] {
        index_of(self.ipv4.into()).to_le_bytes()
    }

    fn c_name(&self) -> Vec<u8> {
        [self.name.as_bytes(), &[0]].concat()
    }

    /// Returns whether the `struct ifreq` of an `ioctl` request refers to this interface.
    pub(crate) fn is_selected_by(&self, request: u64, ifreq: &[u8; IFREQ_BYTES]) -> bool {
        match request {
            libc::SIOCGIFNAME => ifreq[libc::IFNAMSIZ..].starts_with(&self.index()),
            _ => ifreq.starts_with(&self.c_name()),
        }
    }

    /// Returns the `struct ifreq` for an `ioctl` request, or `None` unless it is a known query.
    pub(crate) fn ifreq(&self, request: u64) -> Option<Vec<u8>> {
        let address = |ip: Ipv4Addr| addresses::encode((ip, 0).into(), libc::AF_INET);
        let value: Vec<u8> = match request {
            libc::SIOCGIFNAME | libc::SIOCGIFINDEX => self.index().into(),
            libc::SIOCGIFCONF | libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => address(self.ipv4),
            libc::SIOCGIFNETMASK => address(Ipv4Addr::from_bits(!(u32::MAX >> IPV4_PREFIX_BITS))),
            libc::SIOCGIFBRDADDR => address(Ipv4Addr::UNSPECIFIED),
            libc::SIOCGIFFLAGS => self.flags.to_le_bytes()[..2].into(),
            libc::SIOCGIFMTU => self.mtu.to_le_bytes().into(),
            libc::SIOCGIFHWADDR => [&self.hardware_type.to_le_bytes()[..], &self.mac].concat(),
            libc::SIOCGIFMETRIC | libc::SIOCGIFTXQLEN => Vec::new(),
            _ => return None,
        };

        let mut ifreq = self.c_name();
        ifreq.resize(libc::IFNAMSIZ, 0);
        ifreq.extend(value);
        ifreq.resize(IFREQ_BYTES, 0);
        Some(ifreq)
    }

    /// Returns a `struct ifinfomsg` with its attributes.
    fn link_record(&self) -> Vec<u8> {
        let kind = (u32::from(self.hardware_type) << 16).to_le_bytes();
        record(
            &[kind, self.index(), self.flags.to_le_bytes(), [0; 4]],
            &[
                (libc::IFLA_IFNAME, &self.c_name()),
                (libc::IFLA_MTU, &self.mtu.to_le_bytes()),
                (libc::IFLA_ADDRESS, &self.mac),
                (libc::IFLA_OPERSTATE, &[OPERATIONAL]),
            ],
        )
    }

    /// Returns a `struct ifaddrmsg` with its attributes for each family.
    fn address_records(&self) -> [Vec<u8>; 2] {
        let header = |family: i32, prefix_bits: u8| {
            let flags = libc::IFA_F_PERMANENT as u8;
            [[family as u8, prefix_bits, flags, self.scope], self.index()]
        };

        let ipv4 = record(
            &header(libc::AF_INET, IPV4_PREFIX_BITS),
            &[
                (libc::IFA_ADDRESS, &self.ipv4.octets()),
                (libc::IFA_LOCAL, &self.ipv4.octets()),
                (libc::IFA_LABEL, &self.c_name()),
            ],
        );
        let ipv6 = record(
            &header(libc::AF_INET6, self.ipv6_prefix_bits),
            &[(libc::IFA_ADDRESS, &self.ipv6.octets())],
        );
        [ipv4, ipv6]
    }

    /// Returns a `struct rtmsg` with its attributes for a default route through this interface.
    fn route_record(&self) -> Vec<u8> {
        let kind = [
            libc::RT_TABLE_MAIN,
            libc::RTPROT_BOOT,
            libc::RT_SCOPE_LINK,
            libc::RTN_UNICAST,
        ];
        record(
            &[libc::AF_INET.to_le_bytes(), kind, [0; 4]],
            &[
                (libc::RTA_OIF, &self.index()),
                (libc::RTA_PREFSRC, &self.ipv4.octets()),
            ],
        )
    }

    /// Returns the line for this interface in `/proc/net/FILE`, or an empty string.
    fn proc_line(&self, file: &str) -> String {
        let name = self.name;
        match file {
            "if_inet6" => {
                let ip = self.ipv6.to_bits();
                let index = index_of(self.ipv4.into());
                let bits = self.ipv6_prefix_bits;
                let scope = if self.ipv6.is_loopback() { "10" } else { "00" };
                format!("{ip:032x} {index:02x} {bits:02x} {scope} 80 {name:>8}\n")
            }
            "dev" => format!("{name:>6}:{}\n", " 0".repeat(16)),
            "route" if !self.ipv4.is_loopback() => {
                format!("{name}\t00000000\t00000000\t0001\t0\t0\t0\t00000000\t0\t0\t0\n")
            }
            _ => String::new(),
        }
    }
}

/// Encodes a header, followed by a `struct rtattr` and a padded value for each attribute.
fn record(header: &[[u8; 4]], attributes: &[(u16, &[u8])]) -> Vec<u8> {
    let mut bytes = header.concat();
    for (kind, value) in attributes {
        let length = 4 + value.len() as u16;
        bytes.extend(length.to_le_bytes());
        bytes.extend(kind.to_le_bytes());
        bytes.extend(*value);
        bytes.resize(bytes.len().next_multiple_of(4), 0);
    }
    bytes
}

/// The start of a netlink request: its `struct nlmsghdr`, and the address family after that.
struct NetlinkRequest {
    header: [u8; HEADER_BYTES],
    family: u8,
    /// The ID of the socket that sent the request.
    port: u16,
}

impl NetlinkRequest {
    /// Parses a request. Missing bytes count as zeros.
    fn parse(bytes: &[u8], port: u16) -> Self {
        let byte_at = |index: usize| bytes.get(index).copied().unwrap_or(0);
        Self {
            header: std::array::from_fn(byte_at),
            family: byte_at(HEADER_BYTES),
            port,
        }
    }

    fn kind(&self) -> u16 {
        u16::from_le_bytes([self.header[4], self.header[5]])
    }

    fn is_dump(&self) -> bool {
        let flags = u16::from_le_bytes([self.header[6], self.header[7]]);
        i32::from(flags) & libc::NLM_F_DUMP != 0
    }

    /// Returns whether the request covers an address family. `AF_UNSPEC` (0) matches any other.
    fn covers_family(&self, family: u8) -> bool {
        family == 0 || self.family == 0 || family == self.family
    }

    /// Encodes one message of the response.
    fn response(&self, kind: i32, payload: &[u8]) -> Vec<u8> {
        let length = HEADER_BYTES + payload.len();
        let sequence_number = &self.header[8..12];

        let mut message = Vec::with_capacity(length);
        message.extend((length as u32).to_le_bytes());
        message.extend((kind as u16).to_le_bytes());
        message.extend((libc::NLM_F_MULTI as u16).to_le_bytes());
        message.extend_from_slice(sequence_number);
        message.extend(u32::from(self.port).to_le_bytes());
        message.extend_from_slice(payload);
        message
    }
}

/// Returns the datagrams that answer a `request` from the netlink socket with the ID `port`.
///
/// # Errors
///
/// Returns a message with `EOPNOTSUPP` unless the request lists links, addresses or routes.
pub(crate) fn answer_netlink(
    interfaces: &[Interface],
    request: &[u8],
    port: u16,
) -> Result<[Vec<u8>; 2], Vec<u8>> {
    let request = NetlinkRequest::parse(request, port);
    let is_dump = request.is_dump() && !interfaces.is_empty();

    let mut records = Vec::new();
    let response_kind = match request.kind() {
        libc::RTM_GETLINK if is_dump => {
            records.extend(interfaces.iter().map(Interface::link_record));
            libc::RTM_NEWLINK
        }
        libc::RTM_GETADDR if is_dump => {
            records.extend(interfaces.iter().flat_map(Interface::address_records));
            libc::RTM_NEWADDR
        }
        libc::RTM_GETROUTE if is_dump => {
            // The loopback interface comes first, and has no route.
            records.extend(interfaces[1..].iter().map(Interface::route_record));
            libc::RTM_NEWROUTE
        }
        _ => {
            let mut error = (-libc::EOPNOTSUPP).to_le_bytes().to_vec();
            error.extend(request.header);
            return Err(request.response(libc::NLMSG_ERROR, &error));
        }
    };

    // Every record starts with its address family.
    records.retain(|record| request.covers_family(record[0]));
    records.sort_by_key(|record| record[0]);

    let mut messages = Vec::new();
    for record in &records {
        messages.extend(request.response(response_kind.into(), record));
    }
    Ok([messages, request.response(libc::NLMSG_DONE, &[0; 4])])
}

/// Returns the contents of a file in `/proc/net`, which is empty unless it describes interfaces.
pub(crate) fn proc_file(interfaces: &[Interface], name: &str) -> String {
    let header = match name {
        "dev" => {
            "Inter-| Receive | Transmit\n face |bytes packets errs drop fifo frame compressed \
             multicast|bytes packets errs drop fifo colls carrier compressed\n"
        }
        "route" => {
            "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT\n"
        }
        _ => "",
    };

    let mut text = header.to_owned();
    for interface in interfaces {
        text += &interface.proc_line(name);
    }
    text
}
