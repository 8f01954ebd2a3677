//! The response pattern (`leads_to`): a message that is delivered to a node or sent to a client
//! must be followed by another message.
//!
//! Nodes are not blamed for faults. Deadlines only apply while no fault is active, a duplicate
//! creates no new obligation, and killing a node cancels the obligations from messages that it
//! received.

use std::collections::BTreeMap;

use super::context::RuleContext;
use super::message::{Message, MessageMeta, ParticipantId};
use super::property::{GroupMap, Property, RuleStatus};
use super::rule::Rule;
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

impl LeadsTo {
    fn add_obligations(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let (rule, sent): (&Rule, _) = (status.rule, message.sent);
        let is_between_nodes = context.is_node(sent.src) && context.is_node(sent.dest);
        rule.for_each_match(&rule.when, message, |_, bindings| {
            let mut is_met = false;
            self.last_id += 1;
            for (index, other) in rule.related.iter().enumerate() {
                let group = self.groups.get_or_insert(index, &other.shared, bindings);
                group.waiting.push(self.last_id);
                // The obligation is already met if the trigger is late or duplicated, or if the
                // follow-up was sent while the request was being handled.
                let is_late = is_between_nodes && !other.shared.is_empty();
                is_met |= group
                    .last
                    .is_some_and(|last| is_late || last > sent.request.unwrap_or(sent.id));
            }
            match is_met {
                true => status.checked_count += 1,
                false => {
                    _ = self
                        .pending
                        .insert(self.last_id, (sent, bindings.clone().into_owned()));
                }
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
        let (rule, sent) = (status.rule, &message.sent);
        if !context.is_node(sent.src) {
            return;
        }
        rule.for_each_match(&rule.related, message, |index, bindings| {
            let group = self
                .groups
                .get_or_insert(index, &rule.related[index].shared, bindings);
            group.last = Some(sent.id);
            let met = std::mem::take(&mut group.waiting).into_iter();
            for (cause, _) in met.filter_map(|number| self.pending.remove(&number)) {
                status.checked_count += 1;
                let after_ns = sent.time_ns - cause.time_ns;
                if rule.within_ns.is_some_and(|ns| after_ns > ns)
                    && context.is_fault_free_since(cause.time_ns)
                {
                    status.record_violation(context, sent.src, [&cause, sent], |_| {
                        format!(
                            "took {:.3} s to send the required message",
                            after_ns as f64 / 1e9
                        )
                    });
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
            }
        }
    }
}
