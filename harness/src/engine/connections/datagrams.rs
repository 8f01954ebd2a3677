//! Carries UDP datagrams between hosts, and records each as a message of the type `datagram`.

use std::collections::BTreeMap;

use vtime::{Datagram, SocketCommand};
use workloads::event::{DropReason, MessageEventKind};

use super::traffic::{describe_data, has_adapter, record_traffic};
use super::{ConnectionEvent, Connections, command};
use crate::engine::context::Context;
use crate::engine::node_state::{Node, is_host_down};
use crate::engine::recorder::Message;
use crate::engine::router::streams::Route;
use crate::engine::router::{MAX_QUEUED_BYTES, Router};
use crate::engine::{TimeNs, Timer};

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
    /// Sends a datagram from `process` to another host.
    pub(super) fn send_datagram(
        &mut self,
        cx: &mut Context<'_>,
        router: &mut Router,
        process: usize,
        datagram: &Datagram,
    ) {
        let layout = &cx.plan.layout;
        let from = layout.processes[process].host;
        let to = layout.host_at(datagram.to.ip()).unwrap_or(from);
        let route = Route { from, to };

        let mut body = describe_data(&datagram.bytes);
        body["type"] = "datagram".into();
        body["port"] = datagram.to.port().into();
        let is_internal = !has_adapter(cx, route);
        let processes = Route { from: process, to };
        let message = record_traffic(cx, route, processes, &body, is_internal);

        if !layout.has_link(from, to) && !layout.has_link(to, from) {
            cx.record_drop(&message, DropReason::NoLink);
            return;
        }
        if self.datagrams.bytes > MAX_QUEUED_BYTES {
            cx.record_drop(&message, DropReason::NetworkFull);
            return;
        }

        router.follow_fork(cx);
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
    pub(in crate::engine) fn deliver_datagram(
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

        router.follow_fork(cx);
        if let Some(reason) = router.drop_datagram(route) {
            cx.record_drop(&message, reason);
            return;
        }
        if is_host_down(cx, nodes, route.to) {
            cx.record_drop(&message, DropReason::NodeDown);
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
