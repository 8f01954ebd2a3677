//! Bounded existence (`at_most`), and the allowlist of messages between nodes.

use std::collections::VecDeque;

use super::context::RuleContext;
use super::message::{Message, MessageMeta};
use super::property::{GroupMap, Property, RuleStatus};
use crate::syntax::pattern::Bindings;

/// The number of earlier messages to show with one that exceeds the limit.
const MAX_WITNESS_MESSAGES: usize = 3;
/// The tolerance for floating-point rounding errors in sums.
const EPSILON: f64 = 1e-6;

/// Checks an upper bound on the number of messages or the sum of a variable.
pub(super) struct AtMost<'a> {
    pub(super) limit: u64,
    /// The variable to sum, or `None` to count messages.
    pub(super) sum: Option<&'a str>,
    pub(super) groups: GroupMap<GroupTotal>,
}

/// The running total of one group of messages.
#[derive(Default)]
pub(super) struct GroupTotal {
    total: f64,
    /// The messages in the time window, with their amounts. Without a window, only the last few are
    /// kept.
    window: VecDeque<(MessageMeta, f64)>,
    /// Totals above the limit that the response to a pending `minus` request may still bring back
    /// within it.
    excesses: Vec<Excess>,
}

/// A message that took the total of its group above the limit.
struct Excess {
    total: f64,
    message: MessageMeta,
    before: Vec<MessageMeta>,
    group: String,
}

impl AtMost<'_> {
    fn amount(&self, bindings: &Bindings<'_>) -> f64 {
        self.sum.map_or(1.0, |name| {
            bindings.get_or_null(name).as_f64().unwrap_or_default()
        })
    }

    fn report(&self, excess: &Excess, context: &RuleContext, status: &mut RuleStatus<'_>) {
        let Excess {
            total,
            message: offending,
            before,
            group,
        } = excess;
        status.record_violation(context, offending.src, before.iter().chain([offending]), |rule| {
            let within = rule
                .within_ns
                .map(|ns| format!(" within {} s", ns as f64 / 1e9));
            let (within, limit) = (within.unwrap_or_default(), self.limit);
            match self.sum {
                Some(name) => format!(
                    "brought the sum of {name} to {total}{group}{within}, but the limit is {limit}"
                ),
                None if limit == 0 && rule.related.is_empty() => {
                    format!("sent a forbidden message{group}")
                }
                None => {
                    format!("brought the count to {total}{group}{within}, but the limit is {limit}")
                }
            }
        });
    }
}

impl Property for AtMost<'_> {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let (rule, sent, bound) = (status.rule, message.sent, self.limit as f64 + EPSILON);
        rule.for_each_match(&rule.related, message, |_, bindings| {
            let amount = self.amount(bindings);
            let count = self.groups.get_or_insert(0, &rule.per, bindings);
            count.total -= amount;
            // The decrease may have taken effect at any time since it was requested.
            let since = sent.request.unwrap_or(sent.id);
            let first = count
                .excesses
                .partition_point(|excess| excess.message.id < since);
            for mut excess in count.excesses.split_off(first) {
                excess.total -= amount;
                count
                    .excesses
                    .extend((excess.total > bound).then_some(excess));
            }
        });
        status.for_each_trigger(message, context, |status, bindings| {
            if let Some(name) = self.sum.filter(|it| !bindings.get_or_null(it).is_number()) {
                let value = bindings.get_or_null(name).to_string();
                status.unknown_reason = Some(format!(
                    "Not tested: `sum` needs numbers, but {name} was {value:.100}."
                ));
            }
            let amount = self.amount(bindings);
            let count = self.groups.get_or_insert(0, &rule.per, bindings);
            if let Some(within_ns) = rule.within_ns {
                let is_old =
                    |(old, _): &mut (MessageMeta, f64)| old.time_ns + within_ns < sent.time_ns;
                while let Some((_, amount)) = count.window.pop_front_if(is_old) {
                    count.total -= amount;
                }
            } else if count.window.len() > MAX_WITNESS_MESSAGES {
                count.window.pop_front();
            }
            count.total += amount;
            let excess = (count.total > bound).then(|| Excess {
                total: count.total,
                message: sent,
                before: count
                    .window
                    .iter()
                    .take(MAX_WITNESS_MESSAGES)
                    .map(|(sent, _)| *sent)
                    .collect(),
                group: rule.format_group(bindings),
            });
            // Avoid overallocating, because most groups only ever have one message.
            count
                .window
                .reserve_exact(usize::from(count.window.is_empty()));
            count.window.push_back((sent, amount));
            match excess {
                Some(excess) if rule.related.is_empty() => self.report(&excess, context, status),
                excess => count.excesses.extend(excess),
            }
        });
    }

    fn finish(&mut self, context: &RuleContext, status: &mut RuleStatus<'_>) {
        let mut all: Vec<&Excess> = self
            .groups
            .values
            .iter()
            .flat_map(|count| &count.excesses)
            .collect();
        all.sort_by_key(|excess| excess.message.id);
        for excess in all {
            if context
                .first_indeterminate
                .is_none_or(|id| id > excess.message.id)
            {
                self.report(excess, context, status);
            } else {
                let reason = "The limit appears to be exceeded, but an indeterminate request may \
                             have freed capacity.";
                status.unknown_reason = Some(reason.to_owned());
            }
        }
    }
}

/// Checks that every message between nodes matches one of the allowed patterns.
pub(super) struct Allowlist;

impl Property for Allowlist {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let sent = &message.sent;
        if !context.is_node(sent.src) {
            return;
        }
        status.checked_count += 1;
        let mut is_allowed = !context.is_node(sent.dest);
        status
            .rule
            .for_each_match(&status.rule.related, message, |_, _| is_allowed = true);
        if !is_allowed {
            status.record_violation(context, sent.src, [sent], |_| {
                format!("sent {}", message.text)
            });
        }
    }
}
