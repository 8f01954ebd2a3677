//! Tracks the traffic that the checks and faults of a scenario wait for.

use std::collections::BTreeMap;

use workloads::scenario::{Scenario, Subject, Traffic};

use crate::links::{Head, Link, LinkEvent, LinkEventKind, Side};

/// Pairs HTTP responses with their requests, and records which [`Traffic`] conditions are met.
#[derive(Default)]
pub(super) struct TrafficLog<'a> {
    /// By link and connection: the latest request, and whether its response has a 2xx status.
    pending: BTreeMap<(usize, u64), (String, bool)>,
    acknowledged: Vec<&'a Traffic>,
}

impl<'a> TrafficLog<'a> {
    /// Records an event. Returns the text of a request when its 2xx response has arrived.
    pub(super) fn on_event(&mut self, scenario: &'a Scenario, event: &LinkEvent) -> Option<String> {
        let key = (event.link, event.connection);
        match &event.kind {
            LinkEventKind::Sent(_, _, message) => match &message.head {
                Head::Request { method, path } => {
                    let body = String::from_utf8_lossy(&message.body);
                    let text = format!("{method} {path}\n{body}");
                    self.pending.insert(key, (text, false));
                }
                Head::Response { status } => {
                    self.pending.get_mut(&key)?.1 = (200..300).contains(status);
                }
            },
            LinkEventKind::Arrived(Side::Answers, _) if self.pending.get(&key)?.1 => {
                let (request, _) = self.pending.remove(&key)?;
                let link = scenario.links().nth(event.link)?;
                for traffic in conditions(scenario).filter(|traffic| traffic.includes(link)) {
                    let pattern = traffic.request.as_ref();
                    let is_match = pattern.is_some_and(|pattern| pattern.judge(&request).is_ok());
                    if is_match && !self.acknowledged.contains(&traffic) {
                        self.acknowledged.push(traffic);
                    }
                }
                return Some(request);
            }
            LinkEventKind::Closed { .. } => drop(self.pending.remove(&key)),
            LinkEventKind::Opened | LinkEventKind::Arrived(..) => {}
        }
        None
    }

    /// Returns the conditions that are met so far.
    pub(super) fn met(&self, scenario: &'a Scenario, links: &[Link]) -> Vec<&'a Traffic> {
        let has_data = |traffic: &&Traffic| {
            let mut all = scenario.links().zip(links);
            all.any(|(ends, link)| traffic.includes(ends) && link.carried_bytes() > 0)
        };
        let of_data = conditions(scenario).filter(|traffic| traffic.request.is_none());
        let acknowledged = self.acknowledged.iter().copied();
        of_data.filter(has_data).chain(acknowledged).collect()
    }
}

fn conditions(scenario: &Scenario) -> impl Iterator<Item = &Traffic> {
    scenario
        .checks
        .iter()
        .flat_map(|check| match &check.subject {
            Subject::Traffic(all) => all.as_slice(),
            _ => &[],
        })
}
