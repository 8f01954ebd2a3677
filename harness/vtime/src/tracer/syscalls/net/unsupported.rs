//! Reports the use of UDP and netlink sockets, which are not simulated.
//!
//! C libraries open both kinds during an ordinary name lookup, and work without them. On a network
//! of hosts, `socket` therefore returns a stub: an unconnected Unix datagram socket. Only an
//! attempt to use the stub for another purpose is reported.

use std::net::SocketAddr;

use super::{NetResult, report_unsupported};
use crate::model::addresses::{self, SOCKADDR_IN6_BYTES};
use crate::tracer::World;
use crate::tracer::network::StubKind;
use crate::tracer::syscalls::{Syscall, SyscallAction};

/// The port to which musl connects a UDP socket to find out whether there is a route.
const MUSL_PROBE_PORT: u16 = 65_535;

/// The port of DNS servers. A query means that the program looks up an unknown name.
const DNS_PORT: u16 = 53;

/// The size of the `RTM_GETADDR` request in glibc's `getaddrinfo`.
const GLIBC_REQUEST_BYTES: u64 = 20;

/// Handles a trapped call on a stub.
pub(super) fn handle(world: &mut World, call: &Syscall, kind: StubKind) -> NetResult {
    let name = match (call.number, kind) {
        (libc::SYS_bind, StubKind::Netlink) | (libc::SYS_setsockopt, _) => {
            return Ok(SyscallAction::Return(0));
        }
        (libc::SYS_bind, _) => "bind",
        (libc::SYS_connect, StubKind::Udp { family }) => {
            let length = (call.int_arg(2) as usize).min(SOCKADDR_IN6_BYTES);
            let bytes = call.memory.read_vec(call.args[1], length);
            match bytes.and_then(|bytes| addresses::decode(&bytes, family)) {
                Some(to) if to.port() == MUSL_PROBE_PORT => return Ok(SyscallAction::Return(0)),
                Some(to) if is_route_probe(world, to) => return Err(libc::EOPNOTSUPP),
                Some(to) if !to.ip().is_unspecified() => "connect",
                // glibc sorts the wildcard addresses of both families by their routes.
                _ => return Err(libc::ENETUNREACH),
            }
        }
        (libc::SYS_connect, _) => "connect",
        (libc::SYS_sendto, StubKind::Netlink) if is_optional_request(call) => {
            return Err(libc::EOPNOTSUPP);
        }
        (libc::SYS_sendto, _) => "sendto",
        (libc::SYS_sendmsg, _) => "sendmsg",
        _ => return Ok(SyscallAction::PassThrough),
    };
    let protocol = match kind {
        StubKind::Udp { .. } => "UDP",
        StubKind::Netlink => "netlink",
    };
    report(world, call, name, protocol);
    Err(libc::EOPNOTSUPP)
}

/// Records that the system call `name` was made for a `feature` that is not simulated.
pub(super) fn report(world: &mut World, call: &Syscall, name: &str, feature: &str) {
    let description =
        format!("{name}() for {feature}, but virtual time only simulates TCP and Unix sockets");
    report_unsupported(world, call, &description);
}

/// Returns whether a UDP `connect` may only look for a route, as c-ares and gRPC do to sort the
/// results of a name lookup. If a host really serves UDP at `to`, its `bind` is reported instead.
fn is_route_probe(world: &World, to: SocketAddr) -> bool {
    let mut hosts = world.network.hosts.iter();
    to.port() != DNS_PORT && (to.ip().is_loopback() || hosts.any(|it| it.has_address(to.ip())))
}

/// Returns whether a netlink request is one that programs work without: glibc's list of addresses,
/// or the routing table, from which servers such as etcd guess a default for their own address.
fn is_optional_request(call: &Syscall) -> bool {
    let header = call.memory.read_array::<6>(call.args[1]);
    match header.map(|it| u16::from_le_bytes([it[4], it[5]])) {
        Some(libc::RTM_GETADDR) => call.args[2] == GLIBC_REQUEST_BYTES,
        kind => kind == Some(libc::RTM_GETROUTE),
    }
}
