//! Precedence (`needs`) and absence (`never_after`): conditions on the causal past of a message.
//!
//! Each group keeps the first messages on each link or, with `within`, all messages in the time
//! window.

use std::collections::VecDeque;

use super::context::RuleContext;
use super::message::{Message, MessageMeta, ParticipantId};
use super::property::{GroupMap, Property, RuleStatus};
use super::rule::{Quorum, Rule};
use crate::syntax::pattern::Bindings;

/// The maximum number of earlier messages to show when a quorum is not met.
const MAX_WITNESS_MESSAGES: usize = 5;

/// Checks a `needs` or `never_after` rule.
#[derive(Default)]
pub(super) struct Precedence {
    /// The quorum for `needs`, or `None` for `never_after`.
    quorum: Option<Quorum>,
    earlier: GroupMap<VecDeque<MessageMeta>>,
    /// Scratch buffer for the earlier messages that match the message being checked.
    found: Vec<MessageMeta>,
    /// Scratch buffer for the distinct node indices or message IDs that count toward the quorum.
    counted: Vec<u64>,
}

impl Precedence {
    pub(super) fn new(quorum: Option<Quorum>) -> Self {
        Self {
            quorum,
            ..Self::default()
        }
    }

    fn record(
        &mut self,
        rule: &Rule,
        message: &Message<'_>,
        sent: MessageMeta,
        context: &RuleContext,
    ) {
        let required = match self.quorum {
            Some(Quorum::Messages(times)) => times,
            _ => 1,
        };
        rule.for_each_match(&rule.related, message, |index, bindings| {
            let shared = &rule.related[index].shared;
            let group = self.earlier.get_or_insert(index, shared, bindings);
            if let Some(within_ns) = rule.within_ns {
                remove_expired(group, within_ns, context);
            } else if is_redundant(group, &sent, required) {
                return;
            }
            group.push_back(sent);
        });
    }

    fn check_needs(
        &mut self,
        quorum: Quorum,
        sent: &MessageMeta,
        bindings: &Bindings<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let required = quorum.size(context.node_count());
        // In a single-node cluster, the node is a quorum on its own.
        if required == 1 && matches!(quorum, Quorum::Majority | Quorum::All) {
            return;
        }

        let counts_nodes = !matches!(quorum, Quorum::Messages(_));
        let begin_ns = match status.rule.within_ns {
            Some(within_ns) => context.window_start_ns(sent.src, within_ns),
            None => 0,
        };

        self.found.clear();
        self.counted.clear();
        for (index, pattern) in status.rule.related.iter().enumerate() {
            let group = self.earlier.get_or_insert(index, &pattern.shared, bindings);
            let observed_messages = group
                .iter()
                .rev()
                .take_while(|earlier| earlier.time_ns >= begin_ns)
                .filter(|earlier| context.delivered_clocks.precedes(earlier, sent.src));
            for earlier in observed_messages {
                self.found.push(*earlier);
                if counts_nodes {
                    // The node that collects the responses also counts toward the quorum.
                    for participant in [earlier.src, earlier.dest] {
                        if context.is_node(participant) {
                            insert_descending(&mut self.counted, participant as u64);
                        }
                    }
                } else {
                    insert_descending(&mut self.counted, earlier.id);
                }

                if self.counted.len() >= required {
                    return;
                }
            }
        }

        let count = self.counted.len();
        let witness = self.found.iter().take(MAX_WITNESS_MESSAGES).chain([sent]);
        status.record_violation(context, sent.src, witness, |rule| {
            let needed = describe_related(rule, bindings);
            if count == 0 {
                format!("had not observed {needed}")
            } else if counts_nodes {
                format!("had observed {needed} from {count} of the {required} required nodes")
            } else {
                format!("had observed {needed} only {count} of the required {required} times")
            }
        });
    }

    /// Checks a `never_after` rule. Only messages that the node itself sent or read count, because
    /// an indirect causal chain may not have carried the information.
    fn check_never_after(
        &mut self,
        sent: &MessageMeta,
        bindings: &Bindings<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let begin_ns = match status.rule.within_ns {
            Some(within_ns) => sent.time_ns.saturating_sub(within_ns),
            None => 0,
        };
        let read_ns = context.read_horizon_ns(sent.src);
        let is_known = |earlier: &&MessageMeta| {
            let was_read = earlier.time_ns < read_ns || sent.request == Some(earlier.id);
            earlier.time_ns >= begin_ns
                && earlier.dest == sent.src
                && (was_read || earlier.src == sent.src)
        };

        for (index, pattern) in status.rule.related.iter().enumerate() {
            let group = self.earlier.get_or_insert(index, &pattern.shared, bindings);
            if let Some(earlier) = group.iter().find(is_known) {
                status.record_violation(context, sent.src, [earlier, sent], |rule| {
                    format!("had already observed {}", describe_related(rule, bindings))
                });
                return;
            }
        }
    }
}

/// Removes the messages that have left the time window of every node.
fn remove_expired(group: &mut VecDeque<MessageMeta>, within_ns: u64, context: &RuleContext) {
    let begin_ns = (0..context.node_count())
        .map(|node| context.window_start_ns(node, within_ns))
        .min()
        .unwrap_or(0);
    while let Some(oldest) = group.front()
        && oldest.time_ns < begin_ns
    {
        group.pop_front();
    }
}

/// Returns whether a group ends with `sent`, or already has `required` messages on its link.
fn is_redundant(group: &VecDeque<MessageMeta>, sent: &MessageMeta, required: usize) -> bool {
    if let Some(last) = group.back()
        && last.id == sent.id
        && last.dest == sent.dest
    {
        return true;
    }

    let count_on_link = group
        .iter()
        .filter(|earlier| earlier.src == sent.src && earlier.dest == sent.dest)
        .take(required)
        .count();
    count_on_link == required
}

/// Inserts `id` into a list in descending order, unless it is already there.
fn insert_descending(ids: &mut Vec<u64>, id: u64) {
    if let Err(position) = ids.binary_search_by(|other| id.cmp(other)) {
        ids.insert(position, id);
    }
}

/// Describes the related patterns of a rule, followed by its time window.
fn describe_related(rule: &Rule, bindings: &Bindings<'_>) -> String {
    let mut text = rule.format_related(bindings);
    if let Some(within_ns) = rule.within_ns {
        text += &format!(" in the last {} s", within_ns as f64 / 1e9);
    }
    text
}

impl Property for Precedence {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        status.for_each_trigger(message, context, |status, bindings| match self.quorum {
            Some(quorum) => self.check_needs(quorum, &message.sent, bindings, context, status),
            None => self.check_never_after(&message.sent, bindings, context, status),
        });
        let mut sent = message.sent;
        if self.quorum.is_none() {
            // Only the sender knows about the message until it is delivered.
            sent.dest = sent.src;
        }
        self.record(status.rule, message, sent, context);
    }

    fn on_deliver(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        self.record(status.rule, message, message.sent, context);
    }

    fn on_kill(&mut self, node: ParticipantId) {
        if self.quorum.is_some() {
            return;
        }

        // For `never_after`, a node forgets the messages that it received from others.
        for group in &mut self.earlier.values {
            group.retain(|earlier| earlier.dest != node || earlier.src == node);
        }
    }
}
