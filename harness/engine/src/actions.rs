//! Carries out the actions of the parts. This is the only path from one part to another.

use hardware::socket::SocketEvent;
use protocol::Service;
use workloads::event::DropReason;

use super::clients::ClientAction;
use super::connections::{ConnectionEvent, Requester, Server};
use super::final_checks::Probe;
use super::ids::{ClientId, FaultId};
use super::lines::Address;
use super::nemesis::NemesisAction;
use super::node_state::{NodeState, is_host_down};
use super::phases::Phase;
use super::recorder::Message;
use super::restarts::POLL_INTERVAL_NS;
use super::router::streams::Route;
use super::{Engine, Output, TimeNs, Timer};

impl Engine<'_> {
    /// Carries out the actions of the nemesis, in order.
    pub(super) fn apply_faults(&mut self, actions: Vec<NemesisAction>) {
        for action in actions {
            match action {
                NemesisAction::Start(fault) => self.start_fault(fault),
                NemesisAction::Stop(fault) => self.stop_fault(fault),
                NemesisAction::BreakLinks(FaultId(fault), links, effect) => {
                    self.router.links.add_fault(fault, &links, effect);
                }
                NemesisAction::BreakConnections(FaultId(fault), route, effect) => {
                    self.router.connection_faults.insert(fault, (route, effect));
                    self.connections
                        .on_faults_changed(&self.cx, &mut self.router);
                    self.handle_connection_events();
                }
                NemesisAction::Silence(FaultId(fault), hosts) => {
                    self.router.unpowered_hosts.insert(fault, hosts);
                }
                NemesisAction::Healed(FaultId(fault)) => {
                    self.router.unpowered_hosts.remove(&fault);
                    self.router.links.remove_fault(fault);
                    self.router.connection_faults.remove(&fault);
                    self.adapters.on_healed(self.cx.now_ns);
                }
                NemesisAction::Transmit(route, message) => {
                    self.transmit(route.from, route.to, &message);
                }
                NemesisAction::Kill(process) => self.kill_node(process),
                NemesisAction::Terminate(process) => self.terminate_node(process),
                NemesisAction::Wipe(host) => self.cx.outputs.push(Output::Wipe(host)),
                NemesisAction::LosePower(process) => {
                    if self.nodes[process].state == NodeState::Down {
                        self.cx.outputs.push(Output::LosePower(process));
                    }
                }
                NemesisAction::SetDiskFault(process, id, fault) => {
                    self.set_disk_fault(process, id, fault);
                }
                NemesisAction::RunTask(task) => self.run_fault_task(task),
                NemesisAction::Restart(process) => self.nodes[process].restart(&mut self.cx),
                NemesisAction::Pause(process) => self.nodes[process].pause(&mut self.cx),
                NemesisAction::Resume(process) => self.resume_node(process),
            }
        }
    }

    pub(super) fn start_fault(&mut self, fault: FaultId) {
        if self.plan.faults[fault.0].fault.is_rolling() {
            self.enqueue_rolling_step(fault);
            return;
        }
        let actions = self.nemesis.start(&mut self.cx, fault);
        self.apply_faults(actions);
    }

    pub(super) fn stop_fault(&mut self, fault: FaultId) {
        if self.awaits_exit(fault) {
            self.cx
                .schedule_in(POLL_INTERVAL_NS, Timer::FaultEnd(fault));
            return;
        }
        let actions = self.nemesis.stop(&mut self.cx, fault);
        self.apply_faults(actions);
    }

    /// Invokes a client's next main-phase operation, if the client and its adapter are free.
    pub(super) fn on_client_timer(&mut self, client: ClientId) {
        if !self.clients.can_invoke(&self.cx, client) {
            return;
        }
        let is_deferred = self
            .clients
            .postpone_scripted_op(&mut self.cx, &self.router, client)
            || self.defer_to_adapter(client);
        if !is_deferred {
            self.clients.invoke_next(&mut self.cx, &self.nodes, client);
        }
    }

    /// Carries out the queued actions of the clients, in order.
    pub(super) fn apply_client_actions(&mut self) {
        while let Some(action) = self.clients.next_action() {
            let cx = &mut self.cx;
            let router = &mut self.router;
            match action {
                ClientAction::Send(process, message) => self.nodes[process].deliver(cx, &message),
                ClientAction::Connect(client, server) => {
                    let requester = Requester::Client(client);
                    let id = self.connections.open_request(cx, requester, server);
                    let request = self.clients.on_connection_opened(cx, client, id);
                    self.connections.send_request(cx, router, id, &request);
                }
                ClientAction::Leader(node) => self.nemesis.set_leader(node),
                ClientAction::Disconnect(id) => {
                    drop(self.connections.cancel_request(cx, router, id));
                }
                ClientAction::AdapterResult(client, result) => {
                    self.on_adapter_result(client, result);
                }
            }
        }
    }

    pub(super) fn on_socket_event(&mut self, node: usize, event: SocketEvent) {
        self.nodes[node].has_used_sockets = true;
        let cx = &mut self.cx;
        if let SocketEvent::Datagram(datagram) | SocketEvent::LoopbackDatagram(_, datagram) = &event
        {
            let ops = self.clients.op_count();
            self.storm
                .check_datagram(cx, &self.router, node, datagram, ops);
        }

        let action = match event {
            _ if !self.plan.watches_events() => None,
            SocketEvent::Connect { .. } => Some("connect"),
            SocketEvent::Accepted(_) => Some("accept"),
            _ => None,
        };
        self.connections
            .on_socket_event(cx, &mut self.router, &self.nodes[node], event);
        if let Some(action) = action {
            self.on_watched_event(node, action, self.cx.now_ns);
        }
    }

    pub(super) fn on_watched_event(&mut self, node: usize, action: &str, end_ns: TimeNs) {
        let actions = self.nemesis.on_event(&mut self.cx, node, action, end_ns);
        self.apply_faults(actions);
    }

    /// Passes on the queued events of the connections, in order.
    pub(super) fn handle_connection_events(&mut self) {
        while let Some(event) = self.connections.next_event(&mut self.cx, &mut self.router) {
            self.on_connection_event(event);
            self.apply_client_actions();
        }
    }

    fn on_connection_event(&mut self, event: ConnectionEvent) {
        let cx = &mut self.cx;
        let nodes = &self.nodes[..];
        match event {
            ConnectionEvent::Listening(process, address) => self.on_listening(process, address),
            ConnectionEvent::Arrived(id, host) => {
                let is_up = !is_host_down(cx, nodes, host);
                self.connections
                    .offer_to_server(cx, &mut self.router, id, is_up);
            }
            ConnectionEvent::DataDelivered {
                route,
                sender,
                is_malformed,
            } => {
                let node_count = cx.plan.layout.node_count;
                let is_between_nodes =
                    !route.is_local() && route.from < node_count && route.to < node_count;
                if is_between_nodes {
                    self.nemesis.on_delivery(route.to);
                }
                self.nemesis.count_packet(cx, route.from);
                self.final_checks
                    .traffic
                    .on_data_delivered(cx, route, sender);
                if is_malformed {
                    self.final_checks.traffic.on_malformed(cx, route);
                }
            }
            ConnectionEvent::ResponseDelivered(route, acknowledged) => {
                let client = cx.name(route.from);
                let server = cx.name(route.to);
                let link = (&*client, &*server);
                if let Some(request) = &acknowledged {
                    self.final_checks.traffic.on_acknowledged(link, request);
                }
                let text = acknowledged.as_ref().map(|request| request.text.as_str());
                let actions = self.nemesis.count_response(link, text);
                self.apply_faults(actions);
            }
            ConnectionEvent::Finished(Requester::Client(client), result) => {
                self.clients.on_http_result(cx, nodes, client, result);
            }
            ConnectionEvent::Finished(Requester::Check(index), result) => {
                self.final_checks.on_probe_result(cx, index, &result);
            }
        }
    }

    /// Lets the `[[check]]` with this index observe its condition.
    pub(super) fn poll_check(&mut self, index: usize) {
        let cx = &mut self.cx;
        let probe = self.final_checks.poll(cx, &self.nodes, index);
        if let Some(Probe { server, request }) = probe {
            let server = Server::at_first_port(&cx.plan.layout, server);
            let id = self
                .connections
                .open_request(cx, Requester::Check(index), server);
            self.final_checks.on_probe_opened(cx, index, id);
            self.connections
                .send_request(cx, &mut self.router, id, &request);
        }
    }

    /// Sends a message between two endpoints through the router.
    pub(super) fn transmit(&mut self, from: usize, to: usize, message: &Message) {
        let immediate_copies = self.router.transmit(&mut self.cx, from, to, message);
        for _ in 0..immediate_copies {
            self.on_arrival(from, to, message);
        }
    }

    /// Delivers all messages on a link whose arrival time has been reached.
    pub(super) fn deliver_due(&mut self, from: usize, to: usize) {
        let is_between_nodes = self.router.service_at(from.max(to)).is_none();
        if is_between_nodes && let Phase::Hold { until_ns, .. } = self.cx.phase {
            self.cx
                .timers
                .schedule(until_ns.max(self.cx.now_ns) + 1, Timer::Link(from, to));
            return;
        }

        while let Some(message) = self.router.pop_due(from, to, self.cx.now_ns) {
            if is_between_nodes {
                self.storm.on_delivery(&self.cx, &self.router);
            }
            self.on_arrival(from, to, &message);
        }
    }

    /// Handles a message at the end of its link. It is dropped if the link is cut at this moment or
    /// the receiver is unreachable.
    fn on_arrival(&mut self, from: usize, to: usize, message: &Message) {
        if self.router.is_cut(from, to) {
            self.cx.record_drop(message, DropReason::LinkCut);
            return;
        }
        if let Some(service) = self.router.service_at(to) {
            self.on_service_request(service, from, message);
            return;
        }

        let node = &mut self.nodes[to];
        if node.can_receive() && self.router.service_at(from).is_some() {
            // Bypass the `init` barrier: a node may need a service to respond to `init`.
            node.write(&mut self.cx, message);
            return;
        }
        if node.can_receive() && from != to {
            self.nemesis.on_delivery(to);
            self.final_checks
                .traffic
                .on_data_delivered(&self.cx, Route { from, to }, from);
        }
        node.deliver(&mut self.cx, message);
    }

    /// Executes a service request from the node `sender`, and sends the response immediately.
    fn on_service_request(&mut self, service: Service, sender: usize, request: &Message) {
        let receiver = self.resolve_address(&request.src);
        let is_node = matches!(receiver, Address::Node(_));
        let reply = self
            .services
            .respond(&mut self.cx, service, request, is_node);
        let Some(reply) = reply else {
            return;
        };

        match receiver {
            Address::Node(node) => {
                self.transmit(self.router.service_endpoint(service), node, &reply);
            }
            // The node forwarded a client's request with the client as `src`.
            Address::Client(client) => self.deliver_to_client(client, sender, &reply),
            _ => self
                .cx
                .record_drop(&reply, DropReason::InvalidServiceClient),
        }
    }
}
