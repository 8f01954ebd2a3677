//! The parts of a run that only a scenario has.
//!
//! - `processes`: readiness of servers, and tasks that run one after another.
//! - `checks`: evaluates the `[[check]]` tables at the end of the run.
//! - `verdicts`: compares what a check found with what it expects.

mod checks;
mod processes;
mod verdicts;

use std::collections::BTreeSet;
use std::sync::Arc;

use workloads::event::{Problem, Symptom};
use workloads::scenario::{Check, CheckTarget, Layout, Role, Scenario, TrafficCondition};

use super::Engine;
use super::router::streams::Route;
use verdicts::Outcome;

/// The result of preparing the programs of a scenario.
#[derive(Debug, Clone, Default)]
pub enum Setup {
    /// The programs can be started.
    #[default]
    Ready,
    /// These nodes cannot be started, each with its problem and its symptom.
    Failed(Vec<(usize, Problem, Symptom)>),
    /// The run was stopped during a build.
    Stopped,
}

/// The progress of a scenario.
#[derive(Default)]
pub(super) struct ScenarioState {
    pub(super) setup: Setup,
    checks: &'static [Check],
    /// The process that each check is about.
    subjects: Vec<usize>,
    /// The tasks, in the order in which they run.
    tasks: Vec<usize>,
    /// Whether a program could not be built or did not become ready for the start of the run.
    pub(super) has_failed_to_start: bool,
    /// The routes over which data has been delivered.
    used_routes: BTreeSet<Route>,
    /// The traffic conditions with a request pattern that have not been met yet.
    awaited_traffic: Vec<&'static TrafficCondition>,
    /// The outcomes of the checks that have been evaluated in the current round.
    outcomes: Vec<Outcome>,
    /// The connection on which the current check waits for a response.
    probe: Option<vtime::ConnectionId>,
    pub(super) is_checked: bool,
}

impl ScenarioState {
    pub(super) fn new(scenario: &'static Scenario, layout: &Layout) -> Self {
        let checks = &scenario.checks[..];
        let subject = |check: &Check| check.subject(layout).expect("the plan has been validated");
        let is_task = |it: &usize| layout.processes[*it].role == Role::Task;
        let mut tasks = Vec::from_iter((0..layout.processes.len()).filter(is_task));
        tasks.sort_by_key(|it| &layout.processes[*it].table);
        let conditions = checks.iter().flat_map(|check| match &check.target {
            CheckTarget::Traffic(all) => all.as_slice(),
            _ => &[],
        });
        Self {
            subjects: checks.iter().map(subject).collect(),
            tasks,
            checks,
            awaited_traffic: conditions.filter(|it| it.request.is_some()).collect(),
            ..Self::default()
        }
    }

    pub(super) fn has_checks(&self) -> bool {
        !self.checks.is_empty()
    }
}

impl Engine<'_> {
    /// Records that data has crossed a route.
    pub(super) fn on_data_delivered(&mut self, route: Route) {
        if self.scenario.has_checks() {
            self.scenario.used_routes.insert(route);
        }
    }

    /// Handles the delivery of an HTTP response. `acknowledged` is the text of its request if it
    /// has a 2xx status.
    pub(super) fn on_response_delivered(&mut self, route: Route, acknowledged: Option<&str>) {
        let [from, to] = route.map(|endpoint| Arc::clone(&self.endpoint_names[endpoint]));
        self.scenario.awaited_traffic.retain(|condition| {
            let mut matches = condition.request.iter().zip(acknowledged);
            !condition.includes((&from, &to))
                || !matches.any(|(pattern, it)| pattern.check(it).is_ok())
        });
        self.count_response((&from, &to), acknowledged);
    }

    fn is_traffic_met(&self, condition: &TrafficCondition) -> bool {
        if condition.request.is_some() {
            return !self.scenario.awaited_traffic.contains(&condition);
        }
        let name = |endpoint: usize| &*self.endpoint_names[endpoint];
        let mut routes = self.scenario.used_routes.iter();
        routes.any(|[from, to]| condition.includes((name(*from), name(*to))))
    }
}
