//! Remembers the traffic of a run, for the checks with `traffic` conditions.

use std::collections::BTreeSet;

use workloads::event::{CheckFailure, Obstacle};
use workloads::scenario::{Check, CheckTarget, Role, TrafficCondition};

use super::observe::Observation;
use crate::connections::RequestText;
use crate::context::Context;
use crate::node_state::Node;
use crate::router::streams::Route;

/// The facts about the traffic so far that some condition depends on.
#[derive(Default)]
pub(crate) struct TrafficLog<'a> {
    has_conditions: bool,
    /// The routes over which data has been delivered.
    used_routes: BTreeSet<Route>,
    /// The endpoints that have sent data, other than to the probes of checks.
    senders: BTreeSet<usize>,
    /// The conditions with a request pattern that have not been met yet.
    awaited: Vec<AwaitedRequest<'a>>,
}

struct AwaitedRequest<'a> {
    condition: &'a TrafficCondition,
    /// Whether a request on its links may have been acknowledged, but could not be read in full.
    has_unreadable: bool,
}

impl<'a> TrafficLog<'a> {
    pub(super) fn new(checks: &'a [Check]) -> Self {
        let mut log = Self::default();
        for check in checks {
            let conditions: &[_] = match &check.target {
                CheckTarget::Traffic(conditions) => conditions,
                _ => &[],
            };
            for condition in conditions.iter().chain(&check.premises) {
                log.has_conditions = true;
                if condition.request.is_some() {
                    log.awaited.push(AwaitedRequest {
                        condition,
                        has_unreadable: false,
                    });
                }
            }
        }
        log
    }

    /// Records that data from `sender` has crossed a route.
    pub(crate) fn on_data_delivered(&mut self, cx: &Context<'_>, route: Route, sender: usize) {
        if self.has_conditions && route.from != cx.probe_endpoint() {
            self.used_routes.insert(route);
            self.senders.insert(sender);
        }
    }

    /// Records that a route has carried HTTP that could not be parsed.
    pub(crate) fn on_malformed(&mut self, cx: &Context<'_>, route: Route) {
        for awaited in &mut self.awaited {
            awaited.has_unreadable |= awaited
                .condition
                .includes((&cx.name(route.from), &cx.name(route.to)));
        }
    }

    /// Records that a 2xx response to `request` has been delivered on a link.
    pub(crate) fn on_acknowledged(&mut self, link: (&str, &str), request: &RequestText) {
        self.awaited.retain_mut(|awaited| {
            if !awaited.condition.includes(link) {
                return true;
            }
            awaited.has_unreadable |= !request.is_readable;
            let pattern = awaited.condition.request.as_ref();
            pattern.is_some_and(|pattern| pattern.check(&request.text).is_err())
        });
    }

    /// Observes whether all `conditions` are met. A false one outranks an unobserved one. If it
    /// would let a check pass, it `needs_senders` that were active.
    pub(super) fn observe(
        &self,
        cx: &Context<'_>,
        nodes: &[Node],
        needs_senders: bool,
        conditions: &[TrafficCondition],
    ) -> Observation {
        let mut observation = Observation::True;
        for (index, condition) in conditions.iter().enumerate() {
            let awaited = self
                .awaited
                .iter()
                .find(|awaited| awaited.condition == condition);
            if awaited.is_none() && self.has_data(cx, condition) {
                continue;
            }

            let obstacle = if awaited.is_some_and(|awaited| awaited.has_unreadable) {
                Obstacle::UnreadableBody
            } else if needs_senders && !self.has_active_sender(cx, nodes, condition) {
                Obstacle::SilentSenders
            } else {
                return Observation::False(CheckFailure::NoTraffic(index));
            };
            observation = Observation::Unobserved(obstacle);
        }
        observation
    }

    fn has_data(&self, cx: &Context<'_>, condition: &TrafficCondition) -> bool {
        self.used_routes
            .iter()
            .any(|route| condition.includes((&cx.name(route.from), &cx.name(route.to))))
    }

    /// Returns whether a sender of `condition` has taken part in the run.
    fn has_active_sender(
        &self,
        cx: &Context<'_>,
        nodes: &[Node],
        condition: &TrafficCondition,
    ) -> bool {
        let is_sender = |endpoint| condition.has_sender(&cx.name(endpoint));
        // The `progress` check notices a silent node on stdin and stdout.
        let is_on_stdio = nodes
            .iter()
            .any(|node| node.role == Role::Node && is_sender(node.index));
        is_on_stdio || self.senders.iter().copied().any(is_sender)
    }
}
