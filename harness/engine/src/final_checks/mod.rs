//! Evaluates the `[[check]]` tables of a scenario. Each check watches its condition on its own,
//! until that is true or its time is up. Negation applies only to the last observation, so a check
//! and its negation cannot both pass.
//!
//! - `observe`: decides whether a condition is true, false or unobserved.
//! - `traffic`: remembers the traffic that conditions ask about.

mod observe;
mod traffic;

use std::io;

use hardware::socket::ConnectionId;
use protocol::Body;
use workloads::event::{CheckEvent, CheckFailure, CheckOutcome, NodeEventKind, Obstacle};
use workloads::scenario::{Check, CheckTarget, Layout, Scenario};

use super::connections::HttpResult;
use super::context::Context;
use super::node_state::Node;
use super::phases::Phase;
use super::{NS_PER_MS, Output, TimeNs, Timer};
use observe::{Observation, PROBE_TIMEOUT_S};
use traffic::TrafficLog;

/// The shortest pause between two observations. Later pauses are a quarter of the time so far.
const MIN_PAUSE_NS: TimeNs = 50 * NS_PER_MS;

/// The time that a server gets to respond to a request that is sent at the deadline.
const LAST_RESPONSE_NS: TimeNs = 1000 * NS_PER_MS;

/// A request of a `get` check, which no fault affects. Call [`FinalChecks::on_probe_opened`] with
/// its connection.
pub(super) struct Probe {
    pub(super) server: usize,
    pub(super) request: Body,
}

/// The progress of a scenario's checks, which are identified by their indices.
pub(super) struct FinalChecks<'a> {
    watches: Vec<Watch<'a>>,
    pub(super) traffic: TrafficLog<'a>,
}

/// The progress of one check.
struct Watch<'a> {
    check: &'a Check,
    /// The process that the check is about.
    subject: usize,
    /// The connection on which the check waits for a response.
    probe: Option<ConnectionId>,
    /// The number of times that the condition was true or false.
    observed_count: u64,
    outcome: Option<CheckOutcome>,
}

impl Watch<'_> {
    fn window_ns(&self) -> TimeNs {
        match self.check.target {
            // All tasks have ended.
            CheckTarget::Exit(_) => 0,
            _ => (self.check.within_s * 1e9) as TimeNs,
        }
    }

    /// Returns the outcome for the `last` observation.
    fn conclude(&self, last: Observation) -> CheckOutcome {
        match last {
            Observation::Unobserved(obstacle) => CheckOutcome::Unobserved(obstacle),
            Observation::True if self.check.is_negated => {
                CheckOutcome::Failed(CheckFailure::Forbidden)
            }
            Observation::False(failure) if !self.check.is_negated => CheckOutcome::Failed(failure),
            Observation::True | Observation::False(_) => CheckOutcome::Passed(self.observed_count),
        }
    }

    /// Observes the exit codes of a task. The first of its copies that does not pass the check
    /// becomes the subject.
    fn observe_exit(&mut self, layout: &Layout, nodes: &[Node], code: i32) -> Observation {
        let check = self.check;
        let observe = |copy: usize| observe::exit(check, &nodes[copy], code);
        self.subject = layout
            .copies_of(self.subject)
            .find(|&copy| !matches!(self.conclude(observe(copy)), CheckOutcome::Passed(_)))
            .unwrap_or(self.subject);
        observe(self.subject)
    }
}

impl<'a> FinalChecks<'a> {
    pub(super) fn new(scenario: &'a Scenario, layout: &Layout) -> Self {
        let watches = scenario.checks.iter().map(|check| Watch {
            check,
            subject: check.subject(layout).expect("the plan has been validated"),
            probe: None,
            observed_count: 0,
            outcome: None,
        });
        Self {
            watches: watches.collect(),
            traffic: TrafficLog::new(&scenario.checks),
        }
    }

    /// Starts all checks. The timers let a response that is being delivered finish before a probe
    /// is sent.
    pub(super) fn start(&self, cx: &mut Context<'_>) {
        for index in 0..self.watches.len() {
            cx.schedule_in(0, Timer::Check(index));
        }
    }

    pub(super) fn are_decided(&self) -> bool {
        self.watches.iter().all(|watch| watch.outcome.is_some())
    }

    /// Observes the condition of a check, or asks for the file or the response that it needs.
    pub(super) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        index: usize,
    ) -> Option<Probe> {
        let watch = &mut self.watches[index];
        match self.traffic.observe(cx, nodes, true, &watch.check.premises) {
            Observation::True => {}
            Observation::False(_) => {
                watch.outcome = Some(CheckOutcome::Passed(1));
                return None;
            }
            Observation::Unobserved(obstacle) => {
                watch.outcome = Some(CheckOutcome::Unobserved(obstacle));
                return None;
            }
        }

        let observation = match &watch.check.target {
            CheckTarget::File { path, .. } => {
                let host = cx.plan.layout.processes[watch.subject].host;
                cx.outputs.push(Output::ReadFile {
                    check: index,
                    host,
                    path: path.clone(),
                });
                return None;
            }
            CheckTarget::Http { path, .. } => {
                let mut request = Body::new();
                request.insert("method".to_owned(), "GET".into());
                request.insert("path".to_owned(), path.as_str().into());
                return Some(Probe {
                    server: watch.subject,
                    request,
                });
            }
            CheckTarget::Exit(code) => watch.observe_exit(&cx.plan.layout, nodes, *code),
            CheckTarget::Traffic(conditions) => {
                self.traffic
                    .observe(cx, nodes, watch.check.is_negated, conditions)
            }
        };

        self.on_observation(cx, index, observation);
        None
    }

    /// Handles the contents of the file that a check asked for.
    pub(super) fn on_file(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        index: usize,
        contents: &io::Result<Vec<u8>>,
    ) {
        let Watch { check, subject, .. } = self.watches[index];
        let observation = observe::file(check, &cx.plan.layout, nodes, subject, contents);
        self.on_observation(cx, index, observation);
    }

    pub(super) fn on_probe_opened(
        &mut self,
        cx: &mut Context<'_>,
        index: usize,
        connection: ConnectionId,
    ) {
        self.watches[index].probe = Some(connection);
        cx.schedule_in(
            PROBE_TIMEOUT_S * 1_000 * NS_PER_MS,
            Timer::Probe(connection),
        );
    }

    /// Returns the check that waits for a response on `connection`.
    pub(super) fn waiting_on(&self, connection: ConnectionId) -> Option<usize> {
        self.watches
            .iter()
            .position(|watch| watch.probe == Some(connection))
    }

    /// Handles the response that a check asked for, or its absence.
    pub(super) fn on_probe_result(
        &mut self,
        cx: &mut Context<'_>,
        index: usize,
        result: &HttpResult,
    ) {
        let watch = &mut self.watches[index];
        watch.probe = None;
        let observation = observe::response(watch.check, result);
        self.on_observation(cx, index, observation);
    }

    /// Decides a check, or schedules its next observation.
    fn on_observation(&mut self, cx: &mut Context<'_>, index: usize, observation: Observation) {
        let Phase::Checks { start_ns, can_wait } = cx.phase else {
            return;
        };
        let watch = &mut self.watches[index];
        if !matches!(observation, Observation::Unobserved(_)) {
            watch.observed_count += 1;
        }

        let elapsed_ns = cx.now_ns - start_ns;
        let window_ns = watch.window_ns();
        let is_true = matches!(observation, Observation::True);
        if !is_true && can_wait && elapsed_ns < window_ns {
            let pause_ns = MIN_PAUSE_NS.max(elapsed_ns / 4);
            cx.schedule_in(pause_ns.min(window_ns - elapsed_ns), Timer::Check(index));
            return;
        }

        // A window of 0 asks for a single observation, and sets no deadline.
        let is_late = window_ns > 0 && elapsed_ns > window_ns + LAST_RESPONSE_NS;
        watch.outcome = Some(if is_true && is_late && !watch.check.is_negated {
            CheckOutcome::Unobserved(Obstacle::Late { elapsed_ns })
        } else {
            watch.conclude(observation)
        });
    }

    /// Records the outcomes, once all checks [are decided](Self::are_decided).
    pub(super) fn report(&self, cx: &mut Context<'_>) {
        for (index, watch) in self.watches.iter().enumerate() {
            let event = CheckEvent {
                index,
                name: watch.check.name.clone(),
                outcome: watch.outcome.clone().expect("every check is decided"),
            };
            cx.record_node_event(watch.subject, NodeEventKind::Checked(Box::new(event)));
        }
    }
}
