//! Handles requests to services. Requests are subject to latency and `service_failure`, but not
//! to other faults.

use std::sync::Arc;

use checker::history::EndReason;
use nodes::{ErrorReply, ServiceReply, Services};
use protocol::{RawValue, Service};
use workloads::event::{DropReason, Excerpt, MessageEventKind, MessageNote, Problem, Symptom};
use workloads::random::RandomStream;

use super::context::Context;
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
        Service::ALL
            .into_iter()
            .filter(|service| self.used[*service as usize].is_some())
    }

    /// Samples the fault for a request, if any. Consumes the same random numbers either way.
    fn sample_fault(&mut self, probability: f64) -> Option<ServiceFault> {
        let fails = self.fault_rng.random_bool(probability);
        let fault = self.fault_rng.choose(&SERVICE_FAULTS).copied();
        if fails { fault } else { None }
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

    /// Executes a request that has arrived, and returns the response unless one of them is lost.
    /// `is_from_node` tells whether its `src` is a node.
    pub(super) fn respond(
        &mut self,
        cx: &mut Context<'_>,
        service: Service,
        request: &Message,
        is_from_node: bool,
    ) -> Option<Message> {
        let sampled_fault = self.sample_fault(cx.plan.options.service_failure);
        let fault = if cx.is_main_phase() {
            sampled_fault
        } else {
            None
        };
        if fault == Some(ServiceFault::RequestLost) {
            cx.record_drop(request, DropReason::ServiceFailed);
            return None;
        }

        let fits = self
            .memory
            .try_reserve(service, &request.src, &request.body);
        if !fits {
            cx.cut_short(EndReason::ServiceOutOfMemory);
            cx.record_drop(request, DropReason::ServiceOutOfMemory);
            return None;
        }

        cx.record_message(MessageEventKind::Deliver, request, None);
        let ServiceReply { body, newest } = self.reply(service, request, fault);

        let src = Arc::clone(&request.dest);
        let dest = Arc::clone(&request.src);
        let reply = cx.new_message(src, dest, body.into(), is_from_node);
        let current = newest.map(|value| Excerpt::new(value.to_string().as_bytes()));
        cx.record_message(
            MessageEventKind::Send,
            &reply,
            current.map(MessageNote::Stale),
        );

        if fault == Some(ServiceFault::ReplyLost) {
            cx.record_drop(&reply, DropReason::ServiceFailed);
            return None;
        }
        Some(reply)
    }
}

/// Reports a request to a service in a run that does not allow services. The service still
/// responds, so that the violation causes no follow-up failures.
pub(super) fn report_forbidden_service(cx: &mut Context<'_>, sender: usize, request: &Message) {
    let symptom = Symptom::ForbiddenService(request.dest.to_string());
    let details = ProblemDetails::message(Some(request.id));
    cx.report_problem(sender, Problem::ForbiddenService, symptom, details);
}
