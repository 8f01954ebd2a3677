//! Bounded existence (`at_most`), and the allowlist of messages between nodes.

use std::collections::VecDeque;

use super::context::RuleContext;
use super::message::{Message, MessageMeta};
use super::property::{GroupMap, Property, RuleStatus};
use super::rule::Rule;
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

impl GroupTotal {
    /// Subtracts `amount` from the total, and from the excesses since the message `since_id`.
    /// Forgets the excesses that are then within `bound`.
    fn decrease(&mut self, amount: f64, since_id: u64, bound: f64) {
        self.total -= amount;

        let first = self
            .excesses
            .partition_point(|excess| excess.message.id < since_id);
        for mut excess in self.excesses.split_off(first) {
            excess.total -= amount;
            if excess.total > bound {
                self.excesses.push(excess);
            }
        }
    }

    /// Removes the messages that have left the time window. Without a window, they still count.
    fn remove_old_messages(&mut self, now_ns: u64, within_ns: Option<u64>) {
        if let Some(within_ns) = within_ns {
            while let Some((oldest, amount)) = self.window.front()
                && oldest.time_ns + within_ns < now_ns
            {
                self.total -= amount;
                self.window.pop_front();
            }
        } else if self.window.len() > MAX_WITNESS_MESSAGES {
            self.window.pop_front();
        }
    }

    /// Adds a message to the window and its amount to the total.
    fn increase(&mut self, sent: MessageMeta, amount: f64) {
        // Avoid overallocating, because most groups only ever have one message.
        if self.window.is_empty() {
            self.window.reserve_exact(1);
        }
        self.window.push_back((sent, amount));
        self.total += amount;
    }

    /// Returns the first few messages in the window that precede the newest one.
    fn earlier_messages(&self) -> Vec<MessageMeta> {
        let count = MAX_WITNESS_MESSAGES.min(self.window.len() - 1);
        self.window.range(..count).map(|(sent, _)| *sent).collect()
    }
}

impl AtMost<'_> {
    fn amount(&self, bindings: &Bindings<'_>) -> f64 {
        match self.sum {
            Some(name) => bindings.get_or_null(name).as_f64().unwrap_or_default(),
            None => 1.0,
        }
    }

    /// Returns the greatest total that is within the limit.
    fn bound(&self) -> f64 {
        self.limit as f64 + EPSILON
    }

    /// Counts a message that matches `when`.
    fn on_trigger(
        &mut self,
        sent: MessageMeta,
        bindings: &Bindings<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        if let Some(name) = self.sum
            && !bindings.get_or_null(name).is_number()
        {
            let value = bindings.get_or_null(name).to_string();
            let reason = format!("Not tested: `sum` needs numbers, but {name} was {value:.100}.");
            status.unknown_reason = Some(reason);
        }

        let rule = status.rule;
        let amount = self.amount(bindings);
        let bound = self.bound();
        let group = self.groups.get_or_insert(0, &rule.per, bindings);
        group.remove_old_messages(sent.time_ns, rule.within_ns);
        group.increase(sent, amount);

        if group.total > bound {
            let excess = Excess {
                total: group.total,
                message: sent,
                before: group.earlier_messages(),
                group: rule.format_group(bindings),
            };
            if rule.related.is_empty() {
                self.report(&excess, context, status);
            } else {
                group.excesses.push(excess);
            }
        }
    }

    fn report(&self, excess: &Excess, context: &RuleContext, status: &mut RuleStatus<'_>) {
        let witness = excess.before.iter().chain([&excess.message]);
        status.record_violation(context, excess.message.src, witness, |rule| {
            self.describe(excess, rule)
        });
    }

    /// Describes an excess in a clause that follows the name of its sender.
    fn describe(&self, excess: &Excess, rule: &Rule) -> String {
        let Excess { total, group, .. } = excess;
        if rule.forbids_messages() {
            return format!("sent a forbidden message{group}");
        }

        let quantity = match self.sum {
            Some(name) => format!("sum of {name}"),
            None => "count".to_owned(),
        };
        let within = match rule.within_ns {
            Some(within_ns) => format!(" within {} s", within_ns as f64 / 1e9),
            None => String::new(),
        };

        let limit = self.limit;
        format!("brought the {quantity} to {total}{group}{within}, but the limit is {limit}")
    }
}

impl Property for AtMost<'_> {
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    ) {
        let rule = status.rule;
        let sent = message.sent;
        let bound = self.bound();
        rule.for_each_match(&rule.related, message, |_, bindings| {
            let amount = self.amount(bindings);
            let group = self.groups.get_or_insert(0, &rule.per, bindings);
            // The decrease may have taken effect at any time since it was requested.
            group.decrease(amount, sent.request.unwrap_or(sent.id), bound);
        });

        status.for_each_trigger(message, context, |status, bindings| {
            self.on_trigger(sent, bindings, context, status);
        });
    }

    fn finish(&mut self, context: &RuleContext, status: &mut RuleStatus<'_>) {
        let mut excesses: Vec<&Excess> = Vec::new();
        for group in &self.groups.values {
            excesses.extend(&group.excesses);
        }
        excesses.sort_by_key(|excess| excess.message.id);

        for excess in excesses {
            let is_certain = context
                .first_indeterminate
                .is_none_or(|id| id > excess.message.id);
            if is_certain {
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

        let rule = status.rule;
        let mut is_allowed = !context.is_node(sent.dest);
        rule.for_each_match(&rule.related, message, |_, _| is_allowed = true);
        if !is_allowed {
            status.record_violation(context, sent.src, [sent], |_| {
                format!("sent {}", message.text)
            });
        }
    }
}
