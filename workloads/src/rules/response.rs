//! Response (`leads_to`): a message that reaches a node, or that a client is told, is followed by
//! another one.
//!
//! Faults are not held against nodes. A deadline counts only while there is none, a message that
//! comes again obliges to nothing new, and a killed node owes nothing for what it received.

use std::collections::BTreeMap;

use super::context::Context;
use super::message::{Message, Participant, Sent};
use super::property::{Groups, Property, Tally};
use super::rule::Rule;
use crate::pattern::Known;

/// What has waited for less at the end of a run is not judged, unless the rule has a deadline.
const GRACE_NS: u64 = 2_000_000_000;

/// See the module.
#[derive(Default)]
pub(super) struct Response {
    /// Obligations by number: their messages, and the facts of these.
    open: BTreeMap<u64, (Sent, Known)>,
    count: u64,
    groups: Groups<Group>,
}

#[derive(Default)]
struct Group {
    /// The obligations that a message of this group meets.
    waiting: Vec<u64>,
    /// The number of the last such message.
    last: Option<u64>,
}

/// The node that owes what must follow.
fn debtor(sent: &Sent, context: &Context) -> Participant {
    if context.is_node(sent.dest) {
        sent.dest
    } else {
        sent.src
    }
}

impl Response {
    fn oblige(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let (rule, sent): (&Rule, _) = (tally.rule, message.sent);
        let is_between_nodes = context.is_node(sent.src) && context.is_node(sent.dest);
        rule.facts(&rule.when, message, |_, facts| {
            let mut is_met = false;
            self.count += 1;
            for (number, other) in rule.others.iter().enumerate() {
                let group = self.groups.of(number, &other.shared, facts);
                group.waiting.push(self.count);
                // It is late or repeated, or it was met while its request was being served.
                let is_late = is_between_nodes && !other.shared.is_empty();
                is_met |= group
                    .last
                    .is_some_and(|last| is_late || last > sent.request.unwrap_or(sent.id));
            }
            match is_met {
                true => tally.tested += 1,
                false => {
                    _ = self
                        .open
                        .insert(self.count, (sent, facts.clone().into_known()));
                }
            }
        });
    }
}

impl Property for Response {
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let (rule, sent) = (tally.rule, &message.sent);
        if !context.is_node(sent.src) {
            return;
        }
        rule.facts(&rule.others, message, |number, facts| {
            let group = self.groups.of(number, &rule.others[number].shared, facts);
            group.last = Some(sent.id);
            let met = std::mem::take(&mut group.waiting).into_iter();
            for (cause, _) in met.filter_map(|number| self.open.remove(&number)) {
                tally.tested += 1;
                let after_ns = sent.time_ns - cause.time_ns;
                if rule.within_ns.is_some_and(|ns| after_ns > ns)
                    && context.is_calm_since(cause.time_ns)
                {
                    tally.broken(context, sent.src, [&cause, sent], |_| {
                        format!(
                            "took {:.3} s to send the required message",
                            after_ns as f64 / 1e9
                        )
                    });
                }
            }
        });
        if !context.is_node(sent.dest) {
            self.oblige(message, context, tally);
        }
    }

    fn delivered(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        self.oblige(message, context, tally);
    }

    fn killed(&mut self, node: Participant) {
        self.open.retain(|_, (sent, _)| sent.dest != node);
    }

    fn is_waiting(&self) -> bool {
        !self.open.is_empty()
    }

    fn finish(&mut self, context: &Context, tally: &mut Tally) {
        let within_ns = tally.rule.within_ns.unwrap_or(GRACE_NS);
        for (sent, facts) in self.open.values() {
            if sent.time_ns + within_ns < context.now_ns {
                tally.broken(context, debtor(sent, context), [sent], |rule| {
                    format!(
                        "sent or received a message that was never followed by {}",
                        rule.others_for(facts)
                    )
                });
            }
        }
    }
}
