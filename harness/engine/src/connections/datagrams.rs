//! Carries UDP datagrams between hosts, and records each as a message of the type `datagram`.

use std::collections::BTreeMap;

use core::net::SocketAddr;
use hardware::socket::{Datagram, SocketCommand};
use workloads::event::{DropReason, MessageEventKind};
use workloads::scenario::Transport;

use super::traffic::{describe_data, has_adapter, record_traffic};
use super::{ConnectionEvent, Connections, command};
use crate::context::Context;
use crate::node_state::{Node, is_host_down};
use crate::recorder::Message;
use crate::router::streams::Route;
use crate::router::{MAX_QUEUED_BYTES, Router};
use crate::{TimeNs, Timer};

/// The datagrams in flight.
#[derive(Default)]
pub(super) struct DatagramQueue {
    entries: BTreeMap<Arrival, QueuedDatagram>,
    bytes: usize,
}

/// The position of a datagram in the queue. The order of the fields is the order of delivery.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Arrival {
    at_ns: TimeNs,
    message_id: u64,
    is_duplicate: bool,
}

/// A datagram in flight, with its record in the journal.
struct QueuedDatagram {
    route: Route,
    message: Message,
    datagram: Datagram,
}

impl Connections {
    /// Counts a bound UDP port as listening, unless HTTP clients are going to connect to that port.
    pub(super) fn on_udp_bind(&mut self, cx: &Context<'_>, process: usize, address: SocketAddr) {
        let layout = &cx.plan.layout;
        let serves_http = layout.transport == Some(Transport::Http)
            && layout.workload_position(process).is_some()
            && layout.processes[process].ports.first() == Some(&address.port());
        if !serves_http {
            self.events
                .push_back(ConnectionEvent::Listening(process, address));
        }
    }

    fn drop_datagram(&mut self, cx: &mut Context<'_>, message: &Message, reason: DropReason) {
        self.counts.dropped_datagrams += 1;
        cx.record_drop(message, reason);
    }

    /// Sends a datagram from `process` to another host: that of the process `receiver`, or else the
    /// one with its address.
    pub(super) fn send_datagram(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        process: usize,
        receiver: Option<usize>,
        datagram: &Datagram,
    ) {
        let layout = &cx.plan.layout;
        let from = layout.processes[process].host;
        let to = match receiver {
            Some(receiver) => layout.processes[receiver].host,
            None => layout.host_at(datagram.to.ip()).unwrap_or(from),
        };
        let route = Route { from, to };

        self.counts.datagrams += 1;
        let mut body = describe_data(&datagram.bytes);
        body["type"] = "datagram".into();
        body["port"] = datagram.to.port().into();
        let is_internal = !has_adapter(cx, route);
        let processes = Route { from: process, to };
        let message = record_traffic(cx, route, processes, &body, is_internal);

        if !layout.has_link(from, to) && !layout.has_link(to, from) {
            self.drop_datagram(cx, &message, DropReason::NoLink);
            return;
        }
        if self.datagrams.bytes > MAX_QUEUED_BYTES {
            self.drop_datagram(cx, &message, DropReason::NetworkFull);
            return;
        }

        let arrivals = router.datagram_arrivals(route, cx.now_ns, datagram.bytes.len());
        for (copy, at_ns) in arrivals.enumerate() {
            let arrival = Arrival {
                at_ns,
                message_id: message.id,
                is_duplicate: copy > 0,
            };
            let entry = QueuedDatagram {
                route,
                message: message.clone(),
                datagram: datagram.clone(),
            };
            self.datagrams.bytes += message.size_bytes() + datagram.bytes.len();
            self.datagrams.entries.insert(arrival, entry);
            cx.timers.schedule(at_ns, Timer::Datagram);
        }
    }

    /// Delivers or drops the next datagram. Call it once for each [`Timer::Datagram`].
    pub(crate) fn deliver_datagram(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        nodes: &[Node],
    ) {
        let (_, entry) = self
            .datagrams
            .entries
            .pop_first()
            .expect("each timer has a datagram");
        let QueuedDatagram {
            route,
            message,
            datagram,
        } = entry;
        self.datagrams.bytes -= message.size_bytes() + datagram.bytes.len();

        if let Some(reason) = router.drop_datagram(route) {
            self.drop_datagram(cx, &message, reason);
            return;
        }
        if is_host_down(cx, nodes, route.to) {
            self.drop_datagram(cx, &message, DropReason::NodeDown);
            return;
        }

        cx.record_message(MessageEventKind::Deliver, &message, None);
        self.events.push_back(ConnectionEvent::DataDelivered {
            route,
            sender: route.from,
            is_malformed: false,
        });
        command(cx, SocketCommand::Deliver(route.to, datagram));
    }
}
