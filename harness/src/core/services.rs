//! Requests to services. They take part in latency, and in no fault but `--service-failure`.

use std::sync::Arc;

use nodes::{Failure, ServiceReply, Services};
use protocol::Service;
use workloads::event::{MessageStep, STALE};
use workloads::problem::Problem;
use workloads::random::Stream;

use super::Core;
use super::lines::{Address, quote};
use super::phases::Phase;
use super::recorder::{Details, Message};
use super::service_memory::ServiceMemory;
use crate::plan::Plan;

/// The services of a run.
pub(super) struct Hosted {
    services: Services,
    pub(super) memory: ServiceMemory,
    failures: Stream,
    /// The addresses of those that were asked, by position in [`Service::ALL`].
    asked: [Option<Arc<str>>; 4],
}

/// How a request fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mishap {
    RequestLost,
    Unavailable,
    CrashBefore,
    CrashAfter,
    ReplyLost,
}

const MISHAPS: [Mishap; 5] = [
    Mishap::RequestLost,
    Mishap::Unavailable,
    Mishap::CrashBefore,
    Mishap::CrashAfter,
    Mishap::ReplyLost,
];

/// Why a message is dropped.
const FAILED: &str = "the service failed";
const OUT_OF_MEMORY: &str = "the services reached their memory limit";

impl Hosted {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            services: Services::new(plan.seed.stream("services").bits()),
            memory: ServiceMemory::new(plan.node_ids.len()),
            failures: plan.seed.stream("services/failures"),
            asked: Default::default(),
        }
    }

    /// The address of a service, which counts as asked from now on.
    pub(super) fn address(&mut self, service: Service) -> Arc<str> {
        Arc::clone(self.asked[service as usize].get_or_insert_with(|| service.name().into()))
    }

    /// The services that were asked.
    pub(super) fn asked(&self) -> impl Iterator<Item = Service> {
        let all = Service::ALL.into_iter();
        all.filter(|service| self.asked[*service as usize].is_some())
    }

    /// The same numbers are drawn for every request.
    fn mishap(&mut self, probability: f64) -> Option<Mishap> {
        let fails = self.failures.probability(probability);
        self.failures.pick(&MISHAPS).copied().filter(|_| fails)
    }

    fn reply(&mut self, service: Service, request: &Message, how: Option<Mishap>) -> ServiceReply {
        let mut execute = || self.services.execute(service, &request.src, &request.body);
        let failure = match how {
            Some(Mishap::Unavailable) => Failure::unavailable(FAILED),
            Some(Mishap::CrashBefore) => Failure::crash(FAILED),
            Some(Mishap::CrashAfter) => {
                execute();
                Failure::crash(FAILED)
            }
            _ => return execute(),
        };
        Services::refuse(&request.body, failure)
    }
}

impl Core<'_> {
    /// Reports a request to a service in a run that allows none. The service still responds, so
    /// that this is the only failure.
    pub(super) fn forbidden_service(&mut self, writer: usize, request: &Message) {
        let what = format!(
            "Forbidden service: {} sent a request to {}, but this task allows no services.",
            self.nodes[writer].id, request.dest
        );
        let details = Details {
            message: Some(request.id),
            ..Details::default()
        };
        self.problem(writer, Problem::ForbiddenService, what, details);
    }

    /// A request that the node `writer` wrote arrives at a service, which replies at once.
    pub(super) fn serve(&mut self, service: Service, writer: usize, request: &Message) {
        let mishap = self.services.mishap(self.plan.options.service_failure);
        let mishap = mishap.filter(|_| matches!(self.phase, Phase::Main { .. }));
        if mishap == Some(Mishap::RequestLost) {
            return self.record_drop(request, FAILED);
        }
        if !self
            .services
            .memory
            .try_reserve(service, &request.src, &request.body)
        {
            self.checks.interrupted();
            self.over = Some(OUT_OF_MEMORY);
            return self.record_drop(request, OUT_OF_MEMORY);
        }
        self.record_message(MessageStep::Deliver, request, None);
        let ServiceReply { body, newest } = self.services.reply(service, request, mishap);
        let receiver = self.address(&request.src);
        let to_node = matches!(receiver, Address::Node(_));
        let reply = self
            .recorder
            .message(&request.dest, &request.src, body.into(), to_node);
        let stale = newest.map(|value| format!("{STALE}{}", quote(value.to_string().as_bytes())));
        self.record_message(MessageStep::Send, &reply, stale.map(Arc::from));
        match receiver {
            _ if mishap == Some(Mishap::ReplyLost) => self.record_drop(&reply, FAILED),
            Address::Node(node) => self.transmit(self.router.place_of(service), node, &reply),
            // The request of a client was passed on in its name.
            Address::Client(slot) => self.deliver_to_client(slot, writer, &reply),
            _ => self.record_drop(&reply, "services answer nodes and clients"),
        }
    }
}
