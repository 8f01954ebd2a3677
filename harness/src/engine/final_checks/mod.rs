//! Evaluates the `[[check]]` tables of a scenario, in rounds, until each one passes or its time is
//! up.
//!
//! - `verdicts`: compares what a check found with what it expects.

mod verdicts;

use std::collections::BTreeSet;
use std::io;

use protocol::Body;
use vtime::ConnectionId;
use workloads::event::{CheckEvent, CheckFailure, NodeEventKind};
use workloads::scenario::{Check, CheckTarget, Layout, Scenario, TrafficCondition};

use super::connections::HttpResult;
use super::context::Context;
use super::node_state::Node;
use super::phases::Phase;
use super::router::streams::Route;
use super::{NS_PER_MS, Output, TimeNs, Timer};
use verdicts::{Outcome, PROBE_TIMEOUT_S};

/// The shortest pause between two rounds. Later pauses are a quarter of the time so far.
const MIN_PAUSE_NS: TimeNs = 50 * NS_PER_MS;

/// The next step of the checks.
#[derive(Debug)]
pub(super) enum CheckAction {
    /// Send a request to this server, which no fault affects. Call
    /// [`FinalChecks::on_probe_opened`] with its connection.
    Probe(usize, Body),
    /// The outcomes are final. Call [`FinalChecks::report`].
    Report,
}

/// The progress of a scenario's checks.
#[derive(Default)]
pub(super) struct FinalChecks<'a> {
    /// Each check, with the process that it is about.
    checks: Vec<(&'a Check, usize)>,
    /// The routes over which data has been delivered.
    used_routes: BTreeSet<Route>,
    /// The traffic conditions with a request pattern that have not been met yet.
    awaited_traffic: Vec<&'a TrafficCondition>,
    /// The outcomes of the checks that have been evaluated in the current round.
    outcomes: Vec<Outcome>,
    /// The connection on which the current check waits for a response.
    probe: Option<ConnectionId>,
    is_reported: bool,
}

impl<'a> FinalChecks<'a> {
    pub(super) fn new(scenario: &'a Scenario, layout: &Layout) -> Self {
        let mut checks = Vec::new();
        let mut awaited_traffic = Vec::new();
        for check in &scenario.checks {
            let subject = check.subject(layout).expect("the plan has been validated");
            checks.push((check, subject));

            if let CheckTarget::Traffic(conditions) = &check.target {
                let with_pattern = conditions
                    .iter()
                    .filter(|condition| condition.request.is_some());
                awaited_traffic.extend(with_pattern);
            }
        }

        Self {
            checks,
            awaited_traffic,
            ..Self::default()
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.checks.is_empty()
    }

    pub(super) fn is_reported(&self) -> bool {
        self.is_reported
    }

    /// Records that data has crossed a route.
    pub(super) fn on_data_delivered(&mut self, route: Route) {
        if !self.is_empty() {
            self.used_routes.insert(route);
        }
    }

    /// Records the delivery of an HTTP response on a link. `acknowledged` is the text of its
    /// request if it has a 2xx status.
    pub(super) fn on_response_delivered(&mut self, link: (&str, &str), acknowledged: Option<&str>) {
        let Some(request) = acknowledged else {
            return;
        };
        self.awaited_traffic.retain(|condition| {
            let Some(pattern) = &condition.request else {
                return true;
            };
            let is_met = condition.includes(link) && pattern.check(request).is_ok();
            !is_met
        });
    }

    fn is_traffic_met(&self, cx: &Context<'_>, condition: &TrafficCondition) -> bool {
        if condition.request.is_some() {
            return !self.awaited_traffic.contains(&condition);
        }
        self.used_routes
            .iter()
            .any(|route| condition.includes((&cx.name(route.from), &cx.name(route.to))))
    }

    /// Starts a round of checks.
    pub(super) fn start_round(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
    ) -> Option<CheckAction> {
        self.outcomes.clear();
        self.evaluate(cx, nodes)
    }

    /// Evaluates checks until one has to wait for a file or a response.
    fn evaluate(&mut self, cx: &mut Context<'_>, nodes: &[Node]) -> Option<CheckAction> {
        while let Some(&(check, subject)) = self.checks.get(self.outcomes.len()) {
            let outcome = match &check.target {
                CheckTarget::File { path, .. } => {
                    let host = cx.plan.layout.processes[subject].host;
                    cx.outputs.push(Output::ReadFile(host, path.clone()));
                    return None;
                }
                CheckTarget::Http { path, .. } => {
                    let mut request = Body::new();
                    request.insert("method".to_owned(), "GET".into());
                    request.insert("path".to_owned(), path.as_str().into());
                    return Some(CheckAction::Probe(subject, request));
                }
                CheckTarget::Exit(code) => {
                    // The first copy of the task that fails the check becomes its subject.
                    let layout = &cx.plan.layout;
                    let must_match = !check.is_negated;
                    let new_subject = layout
                        .copies_of(subject)
                        .find(|&copy| nodes[copy].has_exited_with(*code) != must_match)
                        .unwrap_or(subject);
                    self.checks[self.outcomes.len()] = (check, new_subject);
                    verdicts::check_exit(&nodes[new_subject], *code)
                }
                CheckTarget::Traffic(conditions) => {
                    let first_unmet = conditions
                        .iter()
                        .position(|condition| !self.is_traffic_met(cx, condition));
                    match first_unmet {
                        Some(index) => Err(CheckFailure::NoTraffic(index)),
                        None => Ok(()),
                    }
                }
            };
            self.outcomes.push(verdicts::conclude(check, outcome));
        }
        self.finish_round(cx)
    }

    /// Handles the contents of the file that the current check asked for.
    pub(super) fn on_file(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        contents: &io::Result<Vec<u8>>,
    ) -> Option<CheckAction> {
        let &(check, owner) = self.checks.get(self.outcomes.len())?;
        let outcome = verdicts::check_file(check, &nodes[owner], contents);
        self.outcomes.push(verdicts::conclude(check, outcome));
        self.evaluate(cx, nodes)
    }

    pub(super) fn on_probe_opened(&mut self, cx: &mut Context<'_>, connection: ConnectionId) {
        self.probe = Some(connection);
        cx.schedule_in(
            PROBE_TIMEOUT_S * 1_000 * NS_PER_MS,
            Timer::Probe(connection),
        );
    }

    /// Returns whether the current check waits for a response on `connection`.
    pub(super) fn is_waiting_on(&self, connection: ConnectionId) -> bool {
        self.probe == Some(connection)
    }

    /// Handles the response that the current check asked for, or its absence.
    pub(super) fn on_probe_result(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        result: &HttpResult,
    ) -> Option<CheckAction> {
        self.probe = None;
        let &(check, _) = self.checks.get(self.outcomes.len())?;
        let outcome = verdicts::check_response(check, result);
        self.outcomes.push(verdicts::conclude(check, outcome));
        self.evaluate(cx, nodes)
    }

    /// Schedules another round if a failing check still has time.
    fn finish_round(&self, cx: &mut Context<'_>) -> Option<CheckAction> {
        let Phase::Checks { start_ns, can_wait } = cx.phase else {
            return None;
        };

        let mut deadline_ns = 0;
        for ((check, _), outcome) in self.checks.iter().zip(&self.outcomes) {
            if outcome.is_err() {
                let within_ns = (check.within_s * 1e9) as TimeNs;
                deadline_ns = deadline_ns.max(start_ns + within_ns);
            }
        }
        if !can_wait || deadline_ns <= cx.now_ns {
            return Some(CheckAction::Report);
        }

        let pause_ns = MIN_PAUSE_NS.max((cx.now_ns - start_ns) / 4);
        cx.schedule_in(pause_ns.min(deadline_ns - cx.now_ns), Timer::CheckRound);
        None
    }

    /// Records the outcomes of the last round.
    pub(super) fn report(&mut self, cx: &mut Context<'_>) {
        let outcomes = self.checks.iter().zip(self.outcomes.drain(..));
        for (index, ((check, subject), outcome)) in outcomes.enumerate() {
            let event = CheckEvent {
                index,
                name: check.name.clone(),
                failure: outcome.err(),
            };
            cx.record_node_event(*subject, NodeEventKind::Checked(Box::new(event)));
        }
        self.is_reported = true;
    }
}
