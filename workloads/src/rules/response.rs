//! The response pattern (`leads_to`): a message that is delivered to a node or sent to a client
//! must be followed by another message.
//!
//! Nodes are not blamed for faults. A deadline counts from when faults stop excusing a delay, a
//! duplicate creates no new obligation, and killing a node cancels the obligations from messages
//! that it received.

use std::collections::BTreeMap;

use super::context::RuleContext;
use super::message::{Message, MessageMeta, ParticipantId};
use super::property::{GroupMap, Property, RuleStatus};
use crate::syntax::pattern::OwnedBindings;

/// Obligations that are younger than this at the end of a run are ignored, unless the rule has its
/// own deadline.
const GRACE_NS: u64 = 2_000_000_000;

/// Checks a `leads_to` rule.
#[derive(Default)]
pub(super) struct LeadsTo {
    /// The unmet obligations by ID, each with its triggering message and bindings.
    pending: BTreeMap<u64, (MessageMeta, OwnedBindings)>,
    last_id: u64,
    /// The longest time that an obligation has taken to be met.
    max_delay_ns: u64,
    groups: GroupMap<Group>,
}

#[derive(Default)]
struct Group {
    /// The IDs of the obligations that a message in this group would meet.
    waiting: Vec<u64>,
    /// The ID of the last message in this group.
    last: Option<u64>,
}

/// Returns the node that must send the follow-up message.
fn responsible_node(sent: &MessageMeta, context: &RuleContext) -> ParticipantId {
    if context.is_node(sent.dest) {
        sent.dest
    } else {
        sent.src
    }
}

/// Counts an obligation that was met in time, or records a violation. A delay that faults excuse is
/// neither.
fn check_deadline(
    trigger: &MessageMeta,
    follow_up: &MessageMeta,
    context: &RuleContext,
    status: &mut RuleStatus<'_>,
) {
    let within_ns = status.rule.within_ns.unwrap_or(u64::MAX);
    let delay_ns = follow_up.time_ns - trigger.time_ns;
    let unexcused_ns = follow_up.time_ns.saturating_sub(context.excused_until_ns);
    if delay_ns <= within_ns {
        status.checked_count += 1;
    } else if unexcused_ns > within_ns {
        status.checked_count += 1;
        status.record_violation(context, follow_up.src, [trigger, follow_up], |_| {
            let delay_s = delay_ns as f64 / 1e9;
            format!("took {delay_s:.3} s to send the required message")
        });
    }
}

impl LeadsTo {
    fn add_obligations(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let rule = status.rule;
        let sent = message.sent;
        let cause_id = sent.request.unwrap_or(sent.id);
        let is_between_nodes = context.is_node(sent.src) && context.is_node(sent.dest);
        rule.for_each_match(&rule.when, message, |_, bindings| {
            let mut is_met = false;
            self.last_id += 1;
            for (index, pattern) in rule.related.iter().enumerate() {
                let group = self.groups.get_or_insert(index, &pattern.shared, bindings);
                group.waiting.push(self.last_id);
                // The obligation is already met if the trigger is late or duplicated, or if the
                // follow-up was sent while the request was being handled.
                let is_late = is_between_nodes && !pattern.shared.is_empty();
                is_met |= group.last.is_some_and(|last| is_late || last > cause_id);
            }

            if is_met {
                status.checked_count += 1;
            } else {
                let obligation = (sent, bindings.clone().into_owned());
                self.pending.insert(self.last_id, obligation);
            }
        });
    }
}

impl Property for LeadsTo {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let rule = status.rule;
        let sent = &message.sent;
        if !context.is_node(sent.src) {
            return;
        }
        rule.for_each_match(&rule.related, message, |index, bindings| {
            let shared = &rule.related[index].shared;
            let group = self.groups.get_or_insert(index, shared, bindings);
            group.last = Some(sent.id);

            for id in std::mem::take(&mut group.waiting) {
                if let Some((trigger, _)) = self.pending.remove(&id) {
                    self.max_delay_ns = self.max_delay_ns.max(sent.time_ns - trigger.time_ns);
                    check_deadline(&trigger, sent, context, status);
                }
            }
        });

        if !context.is_node(sent.dest) {
            self.add_obligations(message, context, status);
        }
    }

    fn on_deliver(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        self.add_obligations(message, context, status);
    }

    fn on_kill(&mut self, node: ParticipantId) {
        self.pending.retain(|_, (sent, _)| sent.dest != node);
    }

    fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    fn finish(&mut self, context: &RuleContext, status: &mut RuleStatus<'_>) {
        let within_ns = status.rule.within_ns.unwrap_or(GRACE_NS);
        for (sent, bindings) in self.pending.values() {
            if sent.time_ns + within_ns < context.now_ns {
                status.record_violation(context, responsible_node(sent, context), [sent], |rule| {
                    format!(
                        "sent or received a message that was never followed by {}",
                        rule.format_related(bindings)
                    )
                });
            } else if sent.time_ns + self.max_delay_ns + GRACE_NS < context.now_ns {
                status.unknown_reason.get_or_insert_with(|| {
                    format!(
                        "The run ended while message {} was still waiting for {}. Raise \
                         `recovery` above `within`.",
                        sent.id,
                        status.rule.format_related(bindings)
                    )
                });
            }
        }
    }
}
