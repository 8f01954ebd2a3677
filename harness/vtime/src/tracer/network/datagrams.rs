//! The tracer's side of UDP and netlink sockets.
//!
//! Such a socket is a `SOCK_SEQPACKET` Unix socket, so that a `write` keeps its boundaries without
//! being trapped. Incoming datagrams wait in a *mailbox*, from which the tracer serves every read.
//! The kernel has a copy of the first one, for `poll` and `FIONREAD`.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use bytes::Bytes;
use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, recv};

use super::{Action, Network, Protocol};
use crate::model::footprint::Footprint;
use crate::model::{addresses, interfaces};
use crate::socket::{Datagram, SocketEvent};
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
    delivery.as_ref().map_or(&[], |it| &it.bytes)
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

    /// Removes the first entry. The caller has consumed the kernel's copy.
    pub(crate) fn pop(&mut self) {
        self.queued_bytes -= self
            .queue
            .pop_front()
            .map_or(0, |it| payload(&it).len() + OVERHEAD_BYTES);
        self.announce();
    }

    fn announce(&self) {
        // This fails only if the program has closed its socket.
        let _ = self
            .front()
            .map(|it| send_nonblocking(self.tracer_end.as_fd(), payload(it)));
    }
}

impl Network {
    /// Sends the datagrams of untrapped writes, and removes the mailboxes of closed sockets.
    pub(crate) fn collect_datagrams(&mut self) {
        let ends = self
            .mailboxes
            .iter()
            .map(|it| (Some(it.tracer_end.as_fd()), libc::POLLIN));
        let ready = poll_all(&Vec::from_iter(ends));
        for index in (0..ready.len()).rev().filter(|it| ready[*it]) {
            loop {
                let end = &self.mailboxes[index].tracer_end;
                match recv(end.as_raw_fd(), &mut self.buffer, MsgFlags::MSG_DONTWAIT) {
                    Ok(0) if poll(end, libc::POLLRDHUP) != 0 => {
                        self.mailboxes.remove(index);
                        break;
                    }
                    // The write has already returned, so it cannot fail.
                    Ok(count) => drop(self.send_datagram(
                        index,
                        None,
                        Bytes::copy_from_slice(&self.buffer[..count]),
                    )),
                    // The program has closed its socket with unread data. Its datagrams follow.
                    Err(Errno::ECONNRESET) => {}
                    Err(_) => break,
                }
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
        if let (Protocol::Netlink(family), Some(local)) = (socket.protocol, socket.local) {
            self.answer_netlink(index, family, local, &bytes);
            return Ok(());
        }
        let (to, peer) = (to.or(socket.peer).ok_or(libc::EDESTADDRREQ)?, socket.peer);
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
        } else if !self.deliver_datagram(node, datagram)
            && peer == Some(to)
            && self.mailboxes[index].front().is_none()
        {
            self.push_to_mailbox(index, Err(libc::ECONNREFUSED));
        }
        Ok(())
    }

    fn answer_netlink(&mut self, index: usize, family: i32, to: SocketAddr, request: &[u8]) {
        let node = self.mailboxes[index].node;
        // `ss` reads `/proc/net` if its `NETLINK_SOCK_DIAG` request fails.
        let all = (family == libc::NETLINK_ROUTE).then(|| interfaces::of_host(self.host(node)));
        let answer =
            interfaces::answer_netlink(all.as_deref().unwrap_or_default(), request, to.port());
        if answer.is_err() && all.is_some() {
            let note = "made a netlink request other than listing links, addresses or routes";
            self.actions.push_back(Action::Note(node, note.to_owned()));
        }
        let from = SocketAddr::new(to.ip(), 0);
        let datagrams = answer
            .map_or_else(|error| vec![error], Vec::from)
            .into_iter();
        for bytes in datagrams.filter(|it| !it.is_empty()).map(Bytes::from) {
            self.push_to_mailbox(index, Ok(Datagram { from, to, bytes }));
        }
    }

    /// Gives a datagram to a socket on the host of `node`. Returns `false` if none accepts it.
    pub(super) fn deliver_datagram(&mut self, node: usize, datagram: Datagram) -> bool {
        let mut bound = self.bindings_near(node, Protocol::Udp);
        let is_open = |index: usize| poll(&self.mailboxes[index].tracer_end, libc::POLLRDHUP) == 0;
        bound.retain(|(index, it)| it.accepts(datagram.to) && is_open(*index));
        let choose = |peer| {
            let accepting = bound.iter().map(|it| it.0);
            let has_peer = |index: &usize| self.sockets[&self.mailboxes[*index].inode].peer == peer;
            addresses::choose_socket(&Vec::from_iter(accepting.filter(has_peer)), datagram.from)
        };
        let index = choose(Some(datagram.from)).or_else(|| choose(None));
        index
            .map(|it| self.push_to_mailbox(it, Ok(datagram)))
            .is_some()
    }

    fn push_to_mailbox(&mut self, index: usize, delivery: Delivery) {
        let mailbox = &mut self.mailboxes[index];
        if mailbox.queued_bytes < MAX_MAILBOX_BYTES {
            mailbox.queued_bytes += payload(&delivery).len() + OVERHEAD_BYTES;
            mailbox.queue.push_back(delivery);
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
