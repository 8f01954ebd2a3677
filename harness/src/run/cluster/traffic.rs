//! Tracks the traffic that the checks and faults of a scenario wait for.

use std::collections::BTreeMap;

use workloads::scenario::{CheckTarget, Scenario, TrafficCondition};

use crate::driver::real_time::tcp_links::{Link, LinkEvent, LinkEventKind, Side, StartLine};

/// Pairs HTTP responses with their requests, and records each [`TrafficCondition`] that is met.
#[derive(Default)]
pub(super) struct TrafficLog<'a> {
    /// Maps (link index, connection number) to the text of the latest request and, once a 2xx
    /// response has been sent, the sequence number of that response.
    pending: BTreeMap<(usize, u64), (String, Option<u64>)>,
    /// The conditions whose request pattern matched a request that got a 2xx response.
    acknowledged: Vec<&'a TrafficCondition>,
}

impl<'a> TrafficLog<'a> {
    /// Records an event. Returns the text of a request when its 2xx response has arrived.
    pub(super) fn on_event(&mut self, scenario: &'a Scenario, event: &LinkEvent) -> Option<String> {
        let key = (event.link, event.connection);
        match &event.kind {
            LinkEventKind::Sent(_, number, message) => match &message.start_line {
                StartLine::Request { method, path } => {
                    let body = String::from_utf8_lossy(&message.body);
                    let text = format!("{method} {path}\n{body}");
                    self.pending.insert(key, (text, None));
                }
                StartLine::Response { status } => {
                    self.pending.get_mut(&key)?.1 = (200..300).contains(status).then_some(*number);
                }
            },
            LinkEventKind::Delivered(Side::Server, number)
                if self.pending.get(&key)?.1 == Some(*number) =>
            {
                let (request, _) = self.pending.remove(&key)?;
                let link = scenario.links().nth(event.link)?;
                for traffic in conditions(scenario).filter(|traffic| traffic.includes(link)) {
                    let pattern = traffic.request.as_ref();
                    let is_match = pattern.is_some_and(|pattern| pattern.check(&request).is_ok());
                    if is_match && !self.acknowledged.contains(&traffic) {
                        self.acknowledged.push(traffic);
                    }
                }
                return Some(request);
            }
            LinkEventKind::Closed { .. } => drop(self.pending.remove(&key)),
            LinkEventKind::Opened | LinkEventKind::Delivered(..) => {}
        }
        None
    }

    /// Returns the conditions that are met so far.
    pub(super) fn met_conditions(
        &self,
        scenario: &'a Scenario,
        links: &[Link],
    ) -> Vec<&'a TrafficCondition> {
        let has_data = |traffic: &&TrafficCondition| {
            let mut all = scenario.links().zip(links);
            all.any(|(ends, link)| traffic.includes(ends) && link.delivered_bytes() > 0)
        };
        let data_conditions = conditions(scenario).filter(|traffic| traffic.request.is_none());
        let acknowledged = self.acknowledged.iter().copied();
        data_conditions
            .filter(has_data)
            .chain(acknowledged)
            .collect()
    }
}

fn conditions(scenario: &Scenario) -> impl Iterator<Item = &TrafficCondition> {
    scenario
        .checks
        .iter()
        .flat_map(|check| match &check.target {
            CheckTarget::Traffic(all) => all.as_slice(),
            _ => &[],
        })
}
