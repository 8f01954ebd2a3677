//! The state that all parts of the engine share: the plan, the time, the timers and the outputs.

use std::sync::Arc;

use checker::history::EndReason;
use workloads::checks::RunChecks;
use workloads::event::MessageEventKind;
use workloads::random::Seed;
use workloads::scenario::PROBE_NAME;
use workloads::timeline::DiskDamage;
use workloads::{Event, ModelLauncher, Scenario};

use super::ids::ClientId;
use super::phases::Phase;
use super::timers::{Timer, TimerQueue};
use super::{Milestones, Output, TimeNs, logging};
use crate::plan::Plan;

/// The numbers of messages that have been created.
#[derive(Debug, Default)]
pub(super) struct MessageCounts {
    /// All messages. This is also the ID of the next one.
    pub(super) total: u64,
    /// The messages between nodes, including those to and from services.
    pub(super) between_nodes: u64,
}

/// The state that every part of the engine can use. `recorder` has the methods that emit events.
pub(super) struct Context<'a> {
    pub(super) plan: &'a Plan,
    pub(super) now_ns: TimeNs,
    pub(super) phase: Phase,
    pub(super) timers: TimerQueue,
    pub(super) outputs: Vec<Output>,
    pub(super) checks: RunChecks<'a>,
    pub(super) milestones: Milestones,
    /// The reason to end the run after the current step, if there is one.
    pub(super) abort_reason: Option<EndReason>,
    pub(super) messages: MessageCounts,
    /// The names of the layout's endpoints, followed by the sender of `get` checks.
    names: Vec<Arc<str>>,
    /// The seed of the plan's [`Fork`](crate::plan::Fork), once its message has been sent.
    pub(super) fork_seed: Option<Seed>,
}

impl<'a> Context<'a> {
    pub(super) fn new(plan: &'a Plan, scenario: &'a Scenario, launcher: ModelLauncher) -> Self {
        let names = plan.layout.endpoint_names().into_iter().chain([PROBE_NAME]);
        Self {
            plan,
            now_ns: 0,
            phase: Phase::Boot,
            timers: TimerQueue::new(plan.options.explore.is_some()),
            outputs: Vec::new(),
            checks: RunChecks::with_model_launcher(scenario, &plan.options, &plan.layout, launcher),
            milestones: Milestones::default(),
            abort_reason: None,
            messages: MessageCounts::default(),
            names: names.map(Arc::from).collect(),
            fork_seed: None,
        }
    }

    /// Returns the name of an endpoint.
    pub(super) fn name(&self, endpoint: usize) -> Arc<str> {
        Arc::clone(&self.names[endpoint])
    }

    /// Returns the endpoint that sends the requests of `get` checks.
    pub(super) fn probe_endpoint(&self) -> usize {
        self.names.len() - 1
    }

    /// Returns the client whose adapter is `process`, if it is an adapter.
    pub(super) fn client_of(&self, process: usize) -> Option<ClientId> {
        self.plan.layout.client_of(process).map(ClientId)
    }

    /// Returns the damage that disk faults have done so far.
    pub(super) fn disk_damage(&self) -> &DiskDamage {
        self.checks.faults().disks()
    }

    pub(super) fn is_main_phase(&self) -> bool {
        matches!(self.phase, Phase::Main { .. })
    }

    /// Schedules `timer` to fire `delay_ns` from now.
    pub(super) fn schedule_in(&mut self, delay_ns: TimeNs, timer: Timer) {
        let at_ns = self.now_ns.saturating_add(delay_ns);
        self.timers.schedule(at_ns, timer);
    }

    /// Ends the run before its plan is complete, which the checks must not hold against a node.
    pub(super) fn cut_short(&mut self, reason: EndReason) {
        self.checks.on_interrupt();
        self.abort_reason = Some(reason);
    }

    /// Passes an event to the checks and to the driver.
    pub(super) fn emit(&mut self, event: Event) {
        // `now_ns` never decreases, so events are emitted in time order.
        debug_assert_eq!(event.time_ns(), self.now_ns, "the event has the wrong time");
        logging::log_event(&event);
        self.checks.on_event(&event);

        let ends_run =
            self.plan.options.stop_on_violation && self.milestones.violation_ns.is_none();
        if ends_run && self.checks.is_violated() {
            self.milestones.violation_ns = Some(self.now_ns);
            self.cut_short(EndReason::Violation);
        }
        self.apply_fork(&event);
        self.outputs.push(Output::Event(event));
    }

    /// Acts on the plan's fork, if it has one and `event` reaches its message or its deadline. The
    /// plan already contains the resampled faults.
    fn apply_fork(&mut self, event: &Event) {
        let Some(fork) = self.plan.fork else {
            return;
        };
        if let Event::Message(message) = event
            && message.id == fork.message
            && message.kind == MessageEventKind::Send
        {
            self.fork_seed = Some(fork.seed);
        }

        let is_past_deadline = fork.stop_ns.is_some_and(|stop_ns| self.now_ns > stop_ns);
        if is_past_deadline && self.abort_reason.is_none() {
            self.cut_short(EndReason::Deadline);
        }
    }
}

/// Tells the owner of random streams when to switch them to the seed of the plan's fork.
#[derive(Debug, Default)]
pub(super) struct ForkWatch {
    has_switched: bool,
}

impl ForkWatch {
    /// Returns the new seed on the first call after the fork. Call it before each random draw.
    pub(super) fn poll(&mut self, cx: &Context<'_>) -> Option<Seed> {
        if self.has_switched {
            return None;
        }
        let seed = cx.fork_seed?;
        self.has_switched = true;
        Some(seed)
    }
}
