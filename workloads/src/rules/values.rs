//! Rules that compare values: `one`, `rises`, `never_falls` and `lamport`.

use std::cmp::Ordering::{Equal, Greater};
use std::collections::VecDeque;

use protocol::number;
use rustc_hash::FxHashMap;
use serde_json::Value;

use super::context::RuleContext;
use super::message::{Message, MessageMeta, ParticipantId};
use super::property::{GroupMap, Property, RuleStatus};
use crate::syntax::pattern::compare_values;

/// The value of a rule's variable in one message.
pub(super) struct Observation {
    message: MessageMeta,
    value: Value,
}

impl Observation {
    fn new(message: MessageMeta, value: &Value) -> Self {
        Self {
            message,
            value: value.clone(),
        }
    }
}

/// Checks a `one` rule by comparing each value with the first one in its group.
pub(super) struct SameValue<'a> {
    pub(super) variable: &'a str,
    /// The first value of each group.
    pub(super) first: GroupMap<Option<Observation>>,
}

impl Property for SameValue<'_> {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let name = self.variable;
        let sent = &message.sent;
        status.for_each_trigger(message, context, |status, bindings| {
            let value = bindings.get_or_null(name);
            let first = self
                .first
                .get_or_insert(0, &status.rule.per, bindings)
                .get_or_insert_with(|| Observation::new(*sent, value));

            if !number::json_eq(&first.value, value) {
                status.record_violation(context, sent.src, [&first.message, sent], |rule| {
                    let group = rule.format_group(bindings);
                    let sender = &context.names[first.message.src];
                    let expected = &first.value;
                    format!("sent {name} {value}{group}, but {sender} had sent {expected}")
                });
            }
        });
    }
}

/// Checks a `rises` or `never_falls` rule. Concurrent messages from different nodes are not
/// compared.
pub(super) struct Monotonic<'a> {
    pub(super) variable: &'a str,
    pub(super) strictly: bool,
    /// The recent values of each sender, by group.
    pub(super) last: GroupMap<Vec<RecentValues>>,
}

type RecentValues = VecDeque<Observation>;

/// The number of values to keep per sender. Older values matter because other nodes may not have
/// seen the newest.
const MAX_RECENT: usize = 64;

impl Property for Monotonic<'_> {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let name = self.variable;
        let sent = &message.sent;
        status.for_each_trigger(message, context, |status, bindings| {
            let value = bindings.get_or_null(name);
            let group = self.last.get_or_insert(0, &status.rule.per, bindings);
            let conflict = group
                .iter()
                .filter_map(|values| latest_before(values, sent, context))
                .find(|earlier| !may_follow(value, &earlier.value, self.strictly));
            if let Some(earlier) = conflict {
                status.record_violation(context, sent.src, [&earlier.message, sent], |rule| {
                    let scope = rule.format_group(bindings);
                    format!("sent {name} {value} after {}{scope}", earlier.value)
                });
            }

            remember(group, Observation::new(*sent, value));
        });
    }
}

/// Returns the latest of one sender's values that precedes the message `sent`.
fn latest_before<'a>(
    values: &'a RecentValues,
    sent: &MessageMeta,
    context: &RuleContext,
) -> Option<&'a Observation> {
    values.iter().rfind(|observation| {
        let earlier = &observation.message;
        // Real-time order also counts: a response to one client precedes any later client request.
        let are_to_clients = !context.is_node(sent.dest) && !context.is_node(earlier.dest);
        let precedes_request = are_to_clients && sent.request.is_some_and(|id| id > earlier.id);
        precedes_request || context.read_clocks.precedes(earlier, sent.src)
    })
}

/// Returns whether `value` exceeds `earlier`, or equals it and need not rise `strictly`.
fn may_follow(value: &Value, earlier: &Value, strictly: bool) -> bool {
    match compare_values(value, earlier) {
        Some(Greater) => true,
        Some(Equal) => !strictly,
        _ => false,
    }
}

/// Appends a value to the recent values of its sender.
fn remember(group: &mut Vec<RecentValues>, observation: Observation) {
    let sender = observation.message.src;
    let capacity = if group.len() == 1 { 1 } else { MAX_RECENT };
    let own_values = group
        .iter_mut()
        .find(|values| values[0].message.src == sender);
    let Some(values) = own_values else {
        group.push(VecDeque::from([observation]));
        return;
    };

    while values.len() >= capacity {
        values.pop_front();
    }
    values.push_back(observation);
}

/// Checks Lamport's clock condition.
pub(super) struct Lamport<'a> {
    /// The variable that carries the timestamp.
    pub(super) variable: &'a str,
    /// The timestamps that each node has received.
    pub(super) received: FxHashMap<ParticipantId, ReceivedTimestamps>,
    /// Whether a node has sent a timestamp after it received one.
    pub(super) has_compared: bool,
}

/// The timestamps that were delivered to one node.
#[derive(Default)]
pub(super) struct ReceivedTimestamps {
    unread: RecentValues,
    greatest: Option<Observation>,
}

impl ReceivedTimestamps {
    /// Returns a timestamp that the node had read before it sent `time`, but did not exceed.
    fn find_conflict(&self, sent: &MessageMeta, time: &Value) -> Option<&Observation> {
        let conflicts =
            |earlier: &Observation| compare_values(time, &earlier.value) != Some(Greater);
        if let Some(greatest) = &self.greatest
            && conflicts(greatest)
        {
            return Some(greatest);
        }

        // A response proves that its request was read.
        let request_id = sent.request?;
        let request = self
            .unread
            .iter()
            .rfind(|timestamp| timestamp.message.id == request_id)?;
        conflicts(request).then_some(request)
    }

    fn mark_read(&mut self, until_ns: u64) {
        let was_read = |timestamp: &mut Observation| timestamp.message.time_ns < until_ns;
        while let Some(timestamp) = self.unread.pop_front_if(was_read) {
            let is_greatest = match &self.greatest {
                Some(greatest) => {
                    compare_values(&timestamp.value, &greatest.value) == Some(Greater)
                }
                None => true,
            };
            if is_greatest {
                self.greatest = Some(timestamp);
            }
        }
    }
}

impl Property for Lamport<'_> {
    fn finish(&mut self, _: &RuleContext, status: &mut RuleStatus<'_>) {
        if status.checked_count > 0 && !self.has_compared {
            let reason = "Not tested: no node sent a timestamp after it had received one.";
            status.unknown_reason.get_or_insert(reason.to_owned());
        }
    }

    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let name = self.variable;
        let sent = &message.sent;
        status.for_each_trigger(message, context, |status, bindings| {
            let received = self.received.entry(sent.src).or_default();
            received.mark_read(context.read_horizon_ns(sent.src));
            self.has_compared |= received.greatest.is_some() || !received.unread.is_empty();

            let time = bindings.get_or_null(name);
            if let Some(earlier) = received.find_conflict(sent, time) {
                status.record_violation(context, sent.src, [&earlier.message, sent], |_| {
                    format!("sent {name} {time} after receiving {}", earlier.value)
                });
            }
        });
    }

    fn on_deliver(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let sent = message.sent;
        let received = self.received.entry(sent.dest).or_default();
        received.mark_read(context.read_horizon_ns(sent.dest));

        let rule = status.rule;
        rule.for_each_match(&rule.when, message, |_, bindings| {
            let time = bindings.get_or_null(self.variable);
            received.unread.push_back(Observation::new(sent, time));
        });
    }

    fn on_kill(&mut self, node: ParticipantId) {
        self.received.remove(&node);
    }
}
