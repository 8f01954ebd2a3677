//! The state that all parts of the engine share: the plan, the time, the timers and the outputs.

use std::sync::Arc;

use checker::history::EndReason;
use workloads::checks::RunChecks;
use workloads::scenario::PROBE_NAME;
use workloads::timeline::DiskDamage;
use workloads::{Event, Launcher, Scenario};

use super::ids::ClientId;
use super::phases::Phase;
use super::timers::{Timer, TimerQueue};
use super::{Milestones, Output, TimeNs, logging};
use crate::plan::{Plan, Round};

/// The number of events that are checked and recorded together in a busy run. A program evicts that
/// code from the caches of the CPU whenever it runs, so single events cost several times as much.
const BATCH_EVENTS: u64 = 256;

/// The number of events after which a run counts as busy.
const BUSY_RUN_EVENTS: u64 = 16 * BATCH_EVENTS;

/// The size of a message that ends a batch, which limits the memory of the batch.
const LARGE_MESSAGE_BYTES: usize = 32 << 10;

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
    /// The latest round, or the first one until it starts.
    pub(super) round: Round,
    pub(super) timers: TimerQueue,
    pub(super) outputs: Vec<Output>,
    pub(super) checks: RunChecks<'a>,
    /// The events that neither the checks nor the driver have seen. Empty outside the main phase.
    batch: Vec<Event>,
    /// Whether the driver can wait for the end of a batch. This does not affect the run.
    pub(super) allows_batches: bool,
    event_count: u64,
    pub(super) milestones: Milestones,
    /// The reason to end the run after the current step, if there is one.
    pub(super) abort_reason: Option<EndReason>,
    pub(super) messages: MessageCounts,
    /// The names of the layout's endpoints, followed by the sender of `get` checks.
    names: Vec<Arc<str>>,
}

impl<'a> Context<'a> {
    pub(super) fn new(plan: &'a Plan, scenario: &'a Scenario, launcher: &'a dyn Launcher) -> Self {
        let names = plan.layout.endpoint_names().into_iter().chain([PROBE_NAME]);
        Self {
            plan,
            now_ns: 0,
            phase: Phase::Boot,
            round: plan.round(0).expect("every plan has a round"),
            timers: TimerQueue::new(plan.options.explore.is_some()),
            outputs: Vec::new(),
            checks: plan.create_checks(scenario, launcher),
            batch: Vec::new(),
            allows_batches: false,
            event_count: 0,
            milestones: Milestones::default(),
            abort_reason: None,
            messages: MessageCounts::default(),
            names: names.map(Arc::from).collect(),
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
        self.flush_events();
        self.checks.on_interrupt();
        self.abort_reason = Some(reason);
    }

    /// Passes an event to the checks and to the driver.
    pub(super) fn emit(&mut self, event: Event) {
        // `now_ns` never decreases, so events are emitted in time order.
        debug_assert_eq!(event.time_ns(), self.now_ns, "the event has the wrong time");
        logging::log_event(&event);

        self.event_count += 1;
        let ends_batch = self.ends_batch(&event);
        self.batch.push(event);
        if ends_batch || !self.allows_batches {
            self.flush_events();
        }

        if ends_batch {
            self.stop_if_violated();
        }
    }

    /// Returns whether the checks must be up to date after `event`. Only then can a violation stop
    /// the run.
    fn ends_batch(&self, event: &Event) -> bool {
        let is_routine = match event {
            Event::Invoke(_) => true,
            // A response can show that a node has recovered from a disk fault.
            Event::Complete(_) => !self.disk_damage().has_damage(),
            Event::Message(message) => message.body.get().len() < LARGE_MESSAGE_BYTES,
            Event::Fault(_) | Event::Node(_) => false,
        };
        !is_routine
            || !self.is_main_phase()
            || self.event_count < BUSY_RUN_EVENTS
            || self.event_count.is_multiple_of(BATCH_EVENTS)
    }

    /// Ends the run if `stop_on_violation` has found a reason.
    pub(super) fn stop_if_violated(&mut self) {
        if self.milestones.violation_ns.is_some() && self.abort_reason != Some(EndReason::Violation)
        {
            self.cut_short(EndReason::Violation);
        }
    }

    /// Passes the current batch to the checks and to the driver.
    pub(super) fn flush_events(&mut self) {
        for event in self.batch.drain(..) {
            self.checks.on_event(&event);
            let is_watching =
                self.plan.options.stop_on_violation && self.milestones.violation_ns.is_none();
            if is_watching && self.checks.is_violated() {
                self.milestones.violation_ns = Some(event.time_ns());
            }
            self.outputs.push(Output::Event(event));
        }
    }
}
