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

/// Checks a `one` rule by comparing each value with the first one in its group. Holds the variable
/// to compare, and the first message and value of each group.
pub(super) struct SameValue<'a>(
    pub(super) &'a str,
    pub(super) GroupMap<Option<(MessageMeta, Value)>>,
);

impl Property for SameValue<'_> {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let (name, sent) = (self.0, &message.sent);
        status.for_each_trigger(message, context, |status, bindings| {
            let (value, group) = (
                bindings.get_or_null(name),
                self.1.get_or_insert(0, &status.rule.per, bindings),
            );
            let (first, agreed) = &*group.get_or_insert_with(|| (*sent, value.clone()));
            if !number::json_eq(agreed, value) {
                status.record_violation(context, sent.src, [first, sent], |rule| {
                    let (group, other) = (rule.format_group(bindings), &context.names[first.src]);
                    format!("sent {name} {value}{group}, but {other} had sent {agreed}")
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

type RecentValues = VecDeque<(MessageMeta, Value)>;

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
        let (name, sent) = (self.variable, &message.sent);
        // Real-time order also counts: a response to one client precedes any later client request.
        let client_request = sent.request.filter(|_| !context.is_node(sent.dest));
        let precedes = |(earlier, _): &&(MessageMeta, Value)| {
            let precedes_request =
                !context.is_node(earlier.dest) && client_request > Some(earlier.id);
            precedes_request || context.read_clocks.precedes(earlier, sent.src)
        };
        status.for_each_trigger(message, context, |status, bindings| {
            let (value, group) = (
                bindings.get_or_null(name),
                self.last.get_or_insert(0, &status.rule.per, bindings),
            );
            let mut before = group
                .iter()
                .filter_map(|recent| recent.iter().rfind(precedes));
            let conflict = before.find(|(_, before)| match compare_values(value, before) {
                Some(Greater) => false,
                Some(Equal) => self.strictly,
                _ => true,
            });
            if let Some((earlier, before)) = conflict {
                status.record_violation(context, sent.src, [earlier, sent], |rule| {
                    format!(
                        "sent {name} {value} after {before}{}",
                        rule.format_group(bindings)
                    )
                });
            }
            let kept = if group.len() == 1 { 1 } else { MAX_RECENT };
            match group.iter_mut().find(|recent| recent[0].0.src == sent.src) {
                Some(own) => {
                    own.drain(..(own.len() + 1).saturating_sub(kept));
                    own.push_back((*sent, value.clone()));
                }
                None => group.push([(*sent, value.clone())].into()),
            }
        });
    }
}

/// Checks Lamport's clock condition. Holds the variable that carries the timestamp, and the
/// timestamps that each node has received.
pub(super) struct Lamport<'a>(
    pub(super) &'a str,
    pub(super) FxHashMap<ParticipantId, ReceivedTimestamps>,
);

/// The timestamps that were delivered to one node.
#[derive(Default)]
pub(super) struct ReceivedTimestamps {
    unread: RecentValues,
    greatest: Option<(MessageMeta, Value)>,
}

impl ReceivedTimestamps {
    fn mark_read(&mut self, until_ns: u64) {
        while let Some(read) = self
            .unread
            .pop_front_if(|(sent, _)| sent.time_ns < until_ns)
        {
            let greatest = self.greatest.as_ref();
            if greatest.is_none_or(|(_, time)| compare_values(&read.1, time) == Some(Greater)) {
                self.greatest = Some(read);
            }
        }
    }
}

impl Property for Lamport<'_> {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let (name, sent) = (self.0, &message.sent);
        status.for_each_trigger(message, context, |status, bindings| {
            let (time, received) = (
                bindings.get_or_null(name),
                self.1.entry(sent.src).or_default(),
            );
            received.mark_read(context.read_horizon_ns(sent.src));
            // A response proves that its request was read.
            let request = |id| received.unread.iter().rfind(|(other, _)| other.id == id);
            let mut read = received
                .greatest
                .iter()
                .chain(sent.request.and_then(request));
            if let Some((earlier, received_time)) =
                read.find(|(_, received_time)| compare_values(time, received_time) != Some(Greater))
            {
                status.record_violation(context, sent.src, [earlier, sent], |_| {
                    format!("sent {name} {time} after receiving {received_time}")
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
        let received = self.1.entry(message.sent.dest).or_default();
        received.mark_read(context.read_horizon_ns(message.sent.dest));
        status
            .rule
            .for_each_match(&status.rule.when, message, |_, bindings| {
                received
                    .unread
                    .push_back((message.sent, bindings.get_or_null(self.0).clone()));
            });
    }

    fn on_kill(&mut self, node: ParticipantId) {
        self.1.remove(&node);
    }
}
