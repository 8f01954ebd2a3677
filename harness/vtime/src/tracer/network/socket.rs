//! A socket as its program sees it: addresses, state and options.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use hardware::socket::{End, Timeouts};
use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};

use crate::command::TimeNs;
use crate::model::addresses::Binding;
use crate::model::footprint::{ENTRY_BYTES, Footprint};

/// The protocol of a simulated socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    Tcp,
    Udp,
    /// Holds the netlink family, such as `NETLINK_ROUTE`.
    Netlink(i32),
}

/// A simulated socket.
#[derive(Debug, Clone)]
pub(crate) struct Socket {
    /// `AF_INET`, `AF_INET6` or `AF_NETLINK`.
    pub(crate) family: i32,
    pub(crate) protocol: Protocol,
    /// The node that has created it.
    pub(crate) node: usize,
    /// The address from `bind`. `connect` makes `local` more specific.
    pub(crate) bound: Option<SocketAddr>,
    pub(crate) local: Option<SocketAddr>,
    pub(crate) peer: Option<SocketAddr>,
    pub(crate) state: SocketState,
    /// The errno that the program has yet to see.
    pub(crate) error: Option<i32>,
    pub(crate) end: Option<End>,
    /// The time until which it keeps its port, if it has sent the first FIN.
    pub(crate) time_wait_end_ns: Option<TimeNs>,
    /// The options that the program has set, by level and name. `SO_LINGER` is 1 if it makes
    /// `close` send a reset.
    pub(crate) options: BTreeMap<(i32, i32), i32>,
}

/// The state of a socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SocketState {
    /// Neither connected nor listening.
    Fresh,
    Listening,
    Connecting,
    /// Connected, but no `connect` call has returned that yet.
    JustConnected,
    Connected,
    /// `connect` has failed, and no further `connect` call has returned that yet.
    Failed,
    /// The connection was established, and then was reset or timed out.
    Aborted,
}

impl SocketState {
    /// Returns the number of the state in `/proc/net/tcp` and `TCP_INFO`.
    pub(crate) fn kernel_number(self) -> u8 {
        match self {
            Self::JustConnected | Self::Connected => 1,
            Self::Connecting => 2,
            Self::Fresh | Self::Failed | Self::Aborted => 7,
            Self::Listening => 10,
        }
    }
}

impl Socket {
    pub(crate) fn new(node: usize, family: i32, protocol: Protocol) -> Self {
        Self {
            family,
            protocol,
            node,
            error: None,
            bound: None,
            local: None,
            peer: None,
            state: SocketState::Fresh,
            end: None,
            time_wait_end_ns: None,
            options: BTreeMap::new(),
        }
    }

    /// Returns the value of an option, or its default on an Ethernet link.
    pub(crate) fn option(&self, level: i32, name: i32) -> i32 {
        if let Some(&value) = self.options.get(&(level, name)) {
            return value;
        }

        match (level, name) {
            (IPPROTO_TCP, libc::TCP_NODELAY) => 1,
            (IPPROTO_TCP, libc::TCP_MAXSEG) => 1448,
            (IPPROTO_TCP, libc::TCP_KEEPIDLE) => 7200,
            (IPPROTO_TCP, libc::TCP_KEEPINTVL) => 75,
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => 9,
            (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => 64,
            (IPPROTO_IP, libc::IP_MTU) | (IPPROTO_IPV6, libc::IPV6_MTU) => 1500,
            _ => 0,
        }
    }

    pub(crate) fn has_option(&self, level: i32, name: i32) -> bool {
        self.option(level, name) != 0
    }

    /// Returns the binding that the socket has at `address`.
    pub(crate) fn binding(&self, address: SocketAddr) -> Binding {
        let is_listening = self.state == SocketState::Listening;
        Binding {
            address,
            is_v6_only: self.has_option(IPPROTO_IPV6, libc::IPV6_V6ONLY),
            reuses_address: self.has_option(SOL_SOCKET, libc::SO_REUSEADDR) && !is_listening,
            reuses_port: self.has_option(SOL_SOCKET, libc::SO_REUSEPORT),
        }
    }

    pub(super) fn timeouts(&self) -> Timeouts {
        let option = |name| u64::from(self.option(IPPROTO_TCP, name).unsigned_abs());
        let user_timeout_ns = match option(libc::TCP_USER_TIMEOUT) {
            0 => None,
            timeout_ms => Some(timeout_ms * 1_000_000),
        };
        if !self.has_option(SOL_SOCKET, libc::SO_KEEPALIVE) {
            return Timeouts {
                user_timeout_ns,
                ..Timeouts::default()
            };
        }

        Timeouts {
            idle_ns: Some(option(libc::TCP_KEEPIDLE) * 1_000_000_000),
            interval_ns: option(libc::TCP_KEEPINTVL) * 1_000_000_000,
            probe_count: option(libc::TCP_KEEPCNT),
            user_timeout_ns,
        }
    }
}

impl Footprint for Socket {
    fn footprint_bytes(&self) -> usize {
        const OPTION_BYTES: usize = 32;
        ENTRY_BYTES + OPTION_BYTES * self.options.len()
    }
}
