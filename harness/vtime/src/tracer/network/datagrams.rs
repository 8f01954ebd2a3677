//! The tracer's side of UDP and netlink sockets.
//!
//! Such a socket is a `SOCK_SEQPACKET` Unix socket, so that a `write` keeps its boundaries without
//! being trapped. Incoming datagrams wait in a *mailbox*, from which the tracer serves every read.
//! The kernel has a copy of the first one, for `poll` and `FIONREAD`.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use bytes::Bytes;
use hardware::socket::{Datagram, SocketEvent};
use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, recv};

use super::{Action, Network, Protocol};
use crate::model::footprint::Footprint;
use crate::model::{addresses, interfaces};
use crate::sys::fd::{poll, poll_all, send_nonblocking};

/// The capacity of a mailbox. Further datagrams are dropped, as by a full receive buffer.
const MAX_MAILBOX_BYTES: usize = 2 << 20;
/// The capacity that a datagram uses in addition to its payload.
const OVERHEAD_BYTES: usize = 768;

/// The result of one read: a datagram or an errno.
type Delivery = Result<Datagram, i32>;

/// The receive queue of a UDP or netlink socket.
pub(crate) struct Mailbox {
    pub(crate) node: usize,
    pub(crate) inode: u64,
    tracer_end: OwnedFd,
    queue: VecDeque<Delivery>,
    queued_bytes: usize,
}

fn payload(delivery: &Delivery) -> &[u8] {
    match delivery {
        Ok(datagram) => &datagram.bytes,
        Err(_) => &[],
    }
}

impl Mailbox {
    pub(crate) fn new(node: usize, inode: u64, tracer_end: OwnedFd) -> Self {
        Self {
            node,
            inode,
            tracer_end,
            queue: VecDeque::new(),
            queued_bytes: 0,
        }
    }

    pub(crate) fn front(&self) -> Option<&Delivery> {
        self.queue.front()
    }

    /// Returns the errno that the next call must report.
    pub(crate) fn error(&self) -> Option<i32> {
        self.front()?.as_ref().err().copied()
    }

    /// Removes the first entry. The caller has consumed the kernel's copy.
    pub(crate) fn pop(&mut self) {
        if let Some(delivery) = self.queue.pop_front() {
            self.queued_bytes -= payload(&delivery).len() + OVERHEAD_BYTES;
        }
        self.announce();
    }

    /// Gives the kernel a copy of the first entry, which makes the program's socket readable.
    fn announce(&self) {
        if let Some(delivery) = self.front() {
            // This fails only if the program has closed its socket.
            let _ = send_nonblocking(self.tracer_end.as_fd(), payload(delivery));
        }
    }

    /// Returns whether the program has closed its socket.
    fn is_closed(&self) -> bool {
        poll(&self.tracer_end, libc::POLLRDHUP) != 0
    }
}

impl Network {
    /// Sends the datagrams of untrapped writes, and removes the mailboxes of closed sockets.
    pub(crate) fn collect_datagrams(&mut self) {
        let ends: Vec<_> = self
            .mailboxes
            .iter()
            .map(|mailbox| (Some(mailbox.tracer_end.as_fd()), libc::POLLIN))
            .collect();
        let is_ready = poll_all(&ends);

        // Removing a mailbox shifts the later ones.
        for index in (0..is_ready.len()).rev() {
            if is_ready[index] {
                self.collect_from_socket(index);
            }
        }
    }

    /// Sends what was written to the socket of a mailbox. Removes the mailbox if that is closed.
    fn collect_from_socket(&mut self, index: usize) {
        loop {
            let mailbox = &self.mailboxes[index];
            let fd = mailbox.tracer_end.as_raw_fd();
            match recv(fd, &mut self.buffer, MsgFlags::MSG_DONTWAIT) {
                Ok(0) if mailbox.is_closed() => {
                    self.mailboxes.remove(index);
                    return;
                }
                Ok(count) => {
                    let bytes = Bytes::copy_from_slice(&self.buffer[..count]);
                    // The write has already returned, so it cannot fail.
                    let _ = self.send_datagram(index, None, bytes);
                }
                // The program has closed its socket with unread data. Its datagrams follow.
                Err(Errno::ECONNRESET) => {}
                Err(_) => return,
            }
        }
    }

    /// Sends from the socket of mailbox `index` to an address, or else to its peer. Fails with an
    /// errno.
    pub(crate) fn send_datagram(
        &mut self,
        index: usize,
        to: Option<SocketAddr>,
        bytes: Bytes,
    ) -> Result<(), i32> {
        let Mailbox { node, inode, .. } = self.mailboxes[index];
        let mut socket = self.sockets[&inode].clone();
        if let Protocol::Netlink(family) = socket.protocol
            && let Some(local) = socket.local
        {
            self.answer_netlink(index, family, local, &bytes);
            return Ok(());
        }

        if socket.local.is_none() {
            // Linux binds the socket even if it then refuses the datagram.
            self.choose_source(node, &mut socket, Ipv4Addr::LOCALHOST.into());
            self.sockets.insert(inode, socket.clone());
        }
        let peer = socket.peer;
        let to = to.or(peer).ok_or(libc::EDESTADDRREQ)?;
        if !self.has_route(to.ip()) {
            let note = format!(
                "sent a datagram to {}, which is not a host of the simulated network",
                to.ip()
            );
            self.actions.push_back(Action::Note(node, note));
            return Err(libc::ENETUNREACH);
        }

        let from = self.choose_source(node, &mut socket, to.ip());
        self.sockets.insert(inode, socket);
        let datagram = Datagram { from, to, bytes };
        if !self.is_local(node, to.ip()) {
            self.report(node, SocketEvent::Datagram(datagram));
            return Ok(());
        }

        if let Some(receiver) = self.find_peer_on_localhost(node, to) {
            self.report(node, SocketEvent::LoopbackDatagram(receiver, datagram));
            return Ok(());
        }

        let is_delivered = self.deliver_datagram(node, datagram);
        if !is_delivered && peer == Some(to) && self.mailboxes[index].error().is_none() {
            self.push_to_mailbox(index, Err(libc::ECONNREFUSED));
        }
        Ok(())
    }

    /// Records that a UDP port belongs to the host of `node`, even while its socket is closed.
    pub(crate) fn on_udp_bind(&mut self, node: usize, port: u16) {
        self.udp_ports.insert((self.host_index(node), port));
    }

    /// Returns the node that a program for a single machine means by a loopback address: the only
    /// one with a socket there, if the port does not belong to the sender's own host.
    fn find_peer_on_localhost(&self, node: usize, to: SocketAddr) -> Option<usize> {
        let own_host = self.host_index(node);
        let is_own_port = self.host(node)?.forwarded_ports.contains(&to.port())
            || self.udp_ports.contains(&(own_host, to.port()));
        if !to.ip().is_loopback() || is_own_port {
            return None;
        }

        let mut receivers = self.mailboxes.iter().filter(|mailbox| {
            let socket = &self.sockets[&mailbox.inode];
            socket.protocol == Protocol::Udp
                && socket
                    .local
                    .is_some_and(|local| socket.binding(local).accepts(to))
        });
        let receiver = receivers.next()?.node;
        let host = self.host_index(receiver);
        let is_unique = receivers.all(|mailbox| self.host_index(mailbox.node) == host);
        (is_unique && host != own_host).then_some(receiver)
    }

    fn answer_netlink(&mut self, index: usize, family: i32, to: SocketAddr, request: &[u8]) {
        let node = self.mailboxes[index].node;
        // `ss` reads `/proc/net` if its `NETLINK_SOCK_DIAG` request fails.
        let is_routing = family == libc::NETLINK_ROUTE;
        let links = if is_routing {
            interfaces::of_host(self.host(node))
        } else {
            Vec::new()
        };

        let answer = interfaces::answer_netlink(&links, request, to.port());
        if answer.is_err() && is_routing {
            let note = "made a netlink request other than listing links, addresses or routes";
            self.actions.push_back(Action::Note(node, note.to_owned()));
        }

        let responses = match answer {
            Ok(responses) => Vec::from(responses),
            Err(error) => vec![error],
        };

        let from = SocketAddr::new(to.ip(), 0);
        for response in responses {
            if !response.is_empty() {
                let bytes = Bytes::from(response);
                self.push_to_mailbox(index, Ok(Datagram { from, to, bytes }));
            }
        }
    }

    /// Gives a datagram to a socket on the host of `node`. Returns `false` if none accepts it.
    pub(super) fn deliver_datagram(&mut self, node: usize, datagram: Datagram) -> bool {
        // A forwarded port also reaches a socket on a loopback address.
        let port = datagram.to.port();
        let is_forwarded = self
            .host(node)
            .is_some_and(|host| host.forwarded_ports.contains(&port));
        let on_loopback = SocketAddr::new(addresses::loopback_like(datagram.to.ip()), port);

        let mut connected = Vec::new();
        let mut unconnected = Vec::new();
        for (index, binding) in self.bindings_near(node, Protocol::Udp) {
            let mailbox = &self.mailboxes[index];
            let accepts =
                binding.accepts(datagram.to) || (is_forwarded && binding.accepts(on_loopback));
            if !accepts || mailbox.is_closed() {
                continue;
            }
            match self.sockets[&mailbox.inode].peer {
                Some(peer) if peer == datagram.from => connected.push(index),
                Some(_) => {}
                None => unconnected.push(index),
            }
        }

        // A socket that is connected to the sender takes precedence.
        let candidates = if connected.is_empty() {
            unconnected
        } else {
            connected
        };

        let Some(index) = addresses::choose_socket(&candidates, datagram.from) else {
            self.report(node, SocketEvent::Unreceived(datagram.to));
            return false;
        };
        self.push_to_mailbox(index, Ok(datagram));
        true
    }

    fn push_to_mailbox(&mut self, index: usize, delivery: Delivery) {
        let mailbox = &mut self.mailboxes[index];
        if mailbox.queued_bytes < MAX_MAILBOX_BYTES {
            mailbox.queued_bytes += payload(&delivery).len() + OVERHEAD_BYTES;
            // An error overtakes the datagrams.
            let position = if delivery.is_ok() {
                mailbox.queue.len()
            } else {
                0
            };
            mailbox.queue.insert(position, delivery);
        }
        if mailbox.queue.len() == 1 {
            mailbox.announce();
        }
        self.actions.push_back(Action::Wake(mailbox.node));
        self.has_pending_work = true;
    }
}

impl Footprint for Mailbox {
    fn footprint_bytes(&self) -> usize {
        self.queued_bytes
    }
}
