//! Finds the listening TCP sockets of processes through `/proc`. Works only on Linux.
//!
//! A program that never becomes ready is often listening on the wrong port or address.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use nix::unistd::Pid;

/// Returns the addresses on which any of the processes listens, or `None` if they cannot be
/// determined.
pub(super) fn listen_addrs(processes: &[Pid]) -> Option<BTreeSet<SocketAddr>> {
    let first = processes.first()?;
    // The socket tables are per network namespace. All the processes share one, so read those of
    // the first.
    let mut sockets = BTreeMap::new();
    for table in ["tcp", "tcp6"] {
        let table = fs::read_to_string(format!("/proc/{first}/net/{table}")).ok()?;
        sockets.extend(table.lines().filter_map(parse_listener));
    }
    let own = processes.iter().flat_map(|pid| socket_inodes(*pid));
    let own = own.filter_map(|socket| sockets.get(&socket).copied());
    Some(own.collect())
}

/// Returns the inode numbers of the sockets that a process has open.
fn socket_inodes(pid: Pid) -> Vec<u64> {
    let open = fs::read_dir(format!("/proc/{pid}/fd"));
    let open = open.into_iter().flatten().flatten();
    let sockets = open.filter_map(|entry| {
        let target = fs::read_link(entry.path()).ok()?;
        let inode = target.to_str()?.strip_prefix("socket:[")?;
        inode.strip_suffix(']')?.parse().ok()
    });
    sockets.collect()
}

/// Parses a line of `/proc/net/tcp` or `tcp6`. Returns the inode and local address if the socket is
/// listening.
fn parse_listener(line: &str) -> Option<(u64, SocketAddr)> {
    const TCP_LISTEN: &str = "0A";
    let fields: Vec<&str> = line.split_ascii_whitespace().collect();
    let [_, local, _, TCP_LISTEN, _, _, _, _, _, socket, ..] = fields[..] else {
        return None;
    };
    let (address, port) = local.split_once(':')?;
    let port = u16::from_str_radix(port, 16).ok()?;
    Some((
        socket.parse().ok()?,
        SocketAddr::new(parse_ip(address)?, port),
    ))
}

/// Parses an IP address that is written as hexadecimal 32-bit words in native byte order.
fn parse_ip(text: &str) -> Option<IpAddr> {
    let mut bytes = Vec::new();
    for word in text.as_bytes().chunks(8) {
        let word = u32::from_str_radix(std::str::from_utf8(word).ok()?, 16).ok()?;
        bytes.extend(word.to_ne_bytes());
    }
    if let Ok(v4) = <[u8; 4]>::try_from(&bytes[..]) {
        return Some(Ipv4Addr::from(v4).into());
    }
    let v6 = <[u8; 16]>::try_from(&bytes[..]).ok()?;
    Some(Ipv6Addr::from(v6).to_canonical())
}

/// Returns whether a socket bound to `addr` accepts connections to 127.0.0.1.
fn accepts_loopback(addr: &SocketAddr) -> bool {
    addr.ip().is_unspecified() || addr.ip() == Ipv4Addr::LOCALHOST
}

/// Returns the first of `ports` that has no listener reachable through 127.0.0.1.
pub(super) fn first_closed_port(ports: &[u16], addrs: &BTreeSet<SocketAddr>) -> Option<u16> {
    let is_open = |port: u16| {
        addrs
            .iter()
            .any(|addr| addr.port() == port && accepts_loopback(addr))
    };
    ports.iter().copied().find(|port| !is_open(*port))
}

/// Returns a hint for a program that should listen on `port`, one of its assigned `ports`, but
/// listens on `addrs`.
pub(super) fn listen_hint(port: u16, ports: &[u16], addrs: &BTreeSet<SocketAddr>) -> String {
    let mut wrong_addrs = addrs
        .iter()
        .filter(|addr| addr.port() == port && !accepts_loopback(addr));
    if let Some(addr) = wrong_addrs.next() {
        let ip = addr.ip();
        return format!(
            "It listens on this port, but only on the address {ip}: it has to listen on 127.0.0.1."
        );
    }
    let others: BTreeSet<u16> = addrs.iter().map(SocketAddr::port).collect();
    let others = others.into_iter().filter(|other| !ports.contains(other));
    let others: Vec<String> = others.map(|other| other.to_string()).collect();
    match &others[..] {
        [] => "It has to listen on the port in the variable PORT.".to_owned(),
        others => format!(
            "It listens on {}: does it read PORT from its environment?",
            others.join(" and ")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn parses_proc_net_tcp_lines() {
        let rest =
            "00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 4711 1 0";
        let parse = |local: &str| parse_listener(&format!("   0: {local} {rest}"));
        let listening_on = |text: &str| Some((4711, text.parse().expect("valid address")));
        assert_eq!(parse("0100007F:1B58"), listening_on("127.0.0.1:7000"));
        assert_eq!(parse("00000000:0050"), listening_on("0.0.0.0:80"));
        let parse_v6 = |words: &str| parse(&format!("{words}:1B58"));
        assert_eq!(
            parse_v6("00000000000000000000000001000000"),
            listening_on("[::1]:7000")
        );
        assert_eq!(
            parse_v6("00000000000000000000000000000000"),
            listening_on("[::]:7000")
        );
        assert_eq!(
            parse_v6("0000000000000000FFFF00000100007F"),
            listening_on("127.0.0.1:7000")
        );
        let connected = "1: 0100007F:1B58 0100007F:9999 01 0:0 00:0 0 1000 0 4711 1";
        assert_eq!(parse_listener(connected), None);
        assert_eq!(
            parse_listener("  sl  local_address rem_address   st tx_queue"),
            None
        );
    }

    #[test]
    fn finds_own_listening_socket() {
        if !crate::supervisor::os::IS_LINUX {
            return crate::supervisor::tests::skip::report("only Linux lists a process's sockets");
        }
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("port is available");
        let address = listener.local_addr().expect("valid address");
        let found = listen_addrs(&[Pid::this()]).expect("/proc is readable");
        assert!(found.contains(&address), "{found:?}");
        drop(listener);
        let found = listen_addrs(&[Pid::this()]).expect("/proc is readable");
        assert!(!found.contains(&address), "{found:?}");
    }

    #[test]
    fn hint_names_wrong_port_or_address() {
        let parse_addrs = |texts: &[&str]| {
            let addresses = texts
                .iter()
                .map(|text| text.parse().expect("valid address"));
            addresses.collect::<BTreeSet<SocketAddr>>()
        };
        let hint_for = |texts: &[&str]| listen_hint(34567, &[34567, 34568], &parse_addrs(texts));
        insta::assert_snapshot!(
            hint_for(&[
                "0.0.0.0:7000",
                "[::]:7000",
                "127.0.0.1:34568",
                "127.0.0.1:7001"
            ]),
            @"It listens on 7000 and 7001: does it read PORT from its environment?"
        );
        insta::assert_snapshot!(
            hint_for(&["[::1]:34567"]),
            @"It listens on this port, but only on the address ::1: it has to listen on 127.0.0.1."
        );
        insta::assert_snapshot!(
            hint_for(&["127.0.0.1:34568"]),
            @"It has to listen on the port in the variable PORT."
        );
        assert_eq!(hint_for(&[]), hint_for(&["127.0.0.1:34568"]));
        let both = parse_addrs(&["0.0.0.0:1", "[::1]:2", "127.0.0.2:3", "[::]:4"]);
        let missing = [1, 2, 3, 4, 5].map(|port| first_closed_port(&[port], &both));
        assert_eq!(missing, [None, Some(2), Some(3), None, Some(5)]);
    }
}
