//! Handles requests to services. Requests are subject to latency and `service_failure`, but not
//! to other faults.

use std::sync::Arc;

use checker::history::EndReason;
use nodes::{ErrorReply, ServiceReply, Services};
use protocol::{RawValue, Service};
use workloads::event::{DropReason, Excerpt, MessageEventKind, MessageNote, Problem, Symptom};
use workloads::random::{RandomStream, Seed};

use super::Engine;
use super::lines::Address;
use super::phases::Phase;
use super::recorder::{Message, ProblemDetails};
use super::service_memory::ServiceMemory;
use crate::plan::Plan;

/// Hosts the built-in services of a run, such as `lin-kv`, and injects their failures.
pub(super) struct ServiceHost {
    services: Services,
    pub(super) memory: ServiceMemory,
    fault_rng: RandomStream,
    /// The addresses of the services that have been used, by position in [`Service::ALL`].
    used: [Option<Arc<str>>; 4],
}

/// A failure that is injected into a service request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ServiceFault {
    RequestLost,
    Unavailable,
    CrashBefore,
    CrashAfter,
    ReplyLost,
}

const SERVICE_FAULTS: [ServiceFault; 5] = [
    ServiceFault::RequestLost,
    ServiceFault::Unavailable,
    ServiceFault::CrashBefore,
    ServiceFault::CrashAfter,
    ServiceFault::ReplyLost,
];

impl ServiceHost {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            services: Services::new(plan.seed.stream("services").next_u64()),
            memory: ServiceMemory::new(plan.layout.ids.len()),
            fault_rng: plan.seed.stream("services/failures"),
            used: Default::default(),
        }
    }

    /// Derives all further random choices from `seed`.
    pub(super) fn reseed(&mut self, seed: Seed) {
        self.services.reseed(seed.stream("services").next_u64());
        self.fault_rng = seed.stream("services/failures");
    }

    /// Executes a request without latency or faults.
    pub(super) fn execute(&mut self, service: Service, src: &str, body: &RawValue) -> ServiceReply {
        self.services.execute(service, src, body)
    }

    /// Marks a service as used and returns its address.
    pub(super) fn mark_used(&mut self, service: Service) -> Arc<str> {
        Arc::clone(self.used[service as usize].get_or_insert_with(|| service.name().into()))
    }

    /// Iterates over the services that nodes have sent requests to.
    pub(super) fn used(&self) -> impl Iterator<Item = Service> {
        let all = Service::ALL.into_iter();
        all.filter(|service| self.used[*service as usize].is_some())
    }

    /// Samples the fault for a request, if any. Consumes the same random numbers either way.
    fn sample_fault(&mut self, probability: f64) -> Option<ServiceFault> {
        let fails = self.fault_rng.random_bool(probability);
        self.fault_rng
            .choose(&SERVICE_FAULTS)
            .copied()
            .filter(|_| fails)
    }

    fn reply(
        &mut self,
        service: Service,
        request: &Message,
        fault: Option<ServiceFault>,
    ) -> ServiceReply {
        let mut execute = || self.services.execute(service, &request.src, &request.body);
        let text = "the service failed";
        let failure = match fault {
            Some(ServiceFault::Unavailable) => ErrorReply::unavailable(text),
            Some(ServiceFault::CrashBefore) => ErrorReply::crash(text),
            Some(ServiceFault::CrashAfter) => {
                execute();
                ErrorReply::crash(text)
            }
            _ => return execute(),
        };
        Services::error_reply(&request.body, failure)
    }
}

impl Engine<'_> {
    /// Reports a request to a service in a run that does not allow services. The service still
    /// responds, so that the violation causes no follow-up failures.
    pub(super) fn report_forbidden_service(&mut self, sender: usize, request: &Message) {
        let symptom = Symptom::ForbiddenService(request.dest.to_string());
        let details = ProblemDetails::message(Some(request.id));
        self.report_problem(sender, Problem::ForbiddenService, symptom, details);
    }

    /// Executes a service request from the node `sender`, and sends the response immediately.
    pub(super) fn on_service_request(
        &mut self,
        service: Service,
        sender: usize,
        request: &Message,
    ) {
        let fault = self
            .services
            .sample_fault(self.plan.options.service_failure);
        let fault = fault.filter(|_| matches!(self.phase, Phase::Main { .. }));
        if fault == Some(ServiceFault::RequestLost) {
            return self.record_drop(request, DropReason::ServiceFailed);
        }
        if !self
            .services
            .memory
            .try_reserve(service, &request.src, &request.body)
        {
            self.checks.on_interrupt();
            self.abort_reason = Some(EndReason::ServiceOutOfMemory);
            return self.record_drop(request, DropReason::ServiceOutOfMemory);
        }
        self.record_message(MessageEventKind::Deliver, request, None);
        let ServiceReply { body, newest } = self.services.reply(service, request, fault);
        let receiver = self.resolve_address(&request.src);
        let to_node = matches!(receiver, Address::Node(_));
        let reply = self
            .recorder
            .new_message(&request.dest, &request.src, body.into(), to_node);
        let current = newest.map(|value| Excerpt::new(value.to_string().as_bytes()));
        self.record_message(
            MessageEventKind::Send,
            &reply,
            current.map(MessageNote::Stale),
        );
        match receiver {
            _ if fault == Some(ServiceFault::ReplyLost) => {
                self.record_drop(&reply, DropReason::ServiceFailed);
            }
            Address::Node(node) => {
                self.transmit(self.router.service_endpoint(service), node, &reply);
            }
            // The node forwarded a client's request with the client as `src`.
            Address::Client(slot) => self.deliver_to_client(slot, sender, &reply),
            _ => self.record_drop(&reply, DropReason::InvalidServiceClient),
        }
    }
}
