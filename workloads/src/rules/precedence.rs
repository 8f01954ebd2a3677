//! Precedence (`needs`) and absence (`never_after`): conditions on the causal past of a message.
//!
//! Each group keeps the first messages on each link or, with `within_s`, all messages in the time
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
            let group = self
                .earlier
                .get_or_insert(index, &rule.related[index].shared, bindings);
            if let Some(within_ns) = rule.within_ns {
                let window_starts =
                    (0..context.node_count()).map(|node| context.window_start_ns(node, within_ns));
                let begin_ns = window_starts.min().unwrap_or(0);
                while group.pop_front_if(|old| old.time_ns < begin_ns).is_some() {}
            } else {
                let mut on_link = group
                    .iter()
                    .filter(|old| (old.src, old.dest) == (sent.src, sent.dest));
                let is_duplicate = group
                    .back()
                    .is_some_and(|last| (last.id, last.dest) == (sent.id, sent.dest));
                if is_duplicate || on_link.nth(required - 1).is_some() {
                    return;
                }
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
        let (wanted, by_nodes) = match quorum {
            Quorum::Messages(times) => (times, false),
            Quorum::Nodes(nodes) => (nodes, true),
            Quorum::Majority => (context.node_count() / 2 + 1, true),
            Quorum::All => (context.node_count(), true),
        };
        // In a single-node cluster, the node is a quorum on its own.
        if by_nodes && wanted == 1 && quorum != Quorum::Nodes(1) {
            return;
        }
        let begin_ns = status
            .rule
            .within_ns
            .map_or(0, |ns| context.window_start_ns(sent.src, ns));
        self.found.clear();
        self.counted.clear();
        for (index, other) in status.rule.related.iter().enumerate() {
            let group = self
                .earlier
                .get_or_insert(index, &other.shared, bindings)
                .iter()
                .rev();
            let recent = group.take_while(|earlier| earlier.time_ns >= begin_ns);
            for earlier in
                recent.filter(|earlier| context.delivered_clocks.precedes(earlier, sent.src))
            {
                self.found.push(*earlier);
                // The node that collects the responses also counts toward the quorum.
                let node = |end| context.is_node(end).then_some(end as u64);
                let counts = match by_nodes {
                    true => [node(earlier.src), node(earlier.dest)],
                    false => [Some(earlier.id), None],
                };
                for one in counts.into_iter().flatten() {
                    if let Err(at) = self.counted.binary_search_by(|other| one.cmp(other)) {
                        self.counted.insert(at, one);
                    }
                }
                if self.counted.len() >= wanted {
                    return;
                }
            }
        }
        status.record_violation(
            context,
            sent.src,
            self.found.iter().take(MAX_WITNESS_MESSAGES).chain([sent]),
            |rule| {
                let (needed, count) = (
                    rule.format_related(bindings) + &describe_window(rule),
                    self.counted.len(),
                );
                match (count, by_nodes) {
                    (0, _) => format!("had not observed {needed}"),
                    (_, true) => {
                        format!("had observed {needed} from {count} of the {wanted} required nodes")
                    }
                    (_, false) => {
                        format!("had observed {needed} only {count} of the required {wanted} times")
                    }
                }
            },
        );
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
        let begin_ns = status
            .rule
            .within_ns
            .map_or(0, |ns| sent.time_ns.saturating_sub(ns));
        let read_ns = context.read_horizon_ns(sent.src);
        let is_known = |earlier: &&MessageMeta| {
            let was_read = earlier.time_ns < read_ns || sent.request == Some(earlier.id);
            earlier.time_ns >= begin_ns
                && earlier.dest == sent.src
                && (was_read || earlier.src == sent.src)
        };
        let known = status
            .rule
            .related
            .iter()
            .enumerate()
            .find_map(|(number, other)| {
                self.earlier
                    .get_or_insert(number, &other.shared, bindings)
                    .iter()
                    .find(is_known)
                    .copied()
            });
        if let Some(earlier) = known {
            status.record_violation(context, sent.src, [&earlier, sent], |rule| {
                format!(
                    "had already observed {}{}",
                    rule.format_related(bindings),
                    describe_window(rule)
                )
            });
        }
    }
}

fn describe_window(rule: &Rule) -> String {
    let text = rule
        .within_ns
        .map(|ns| format!(" in the last {} s", ns as f64 / 1e9));
    text.unwrap_or_default()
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
        for group in self
            .earlier
            .values
            .iter_mut()
            .filter(|_| self.quorum.is_none())
        {
            group.retain(|earlier| earlier.dest != node || earlier.src == node);
        }
    }
}
