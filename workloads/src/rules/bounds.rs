//! Bounded existence (`at_most`), and the messages that nodes may send at all.

use std::collections::VecDeque;

use super::context::Context;
use super::message::{Message, Sent};
use super::property::{Groups, Property, Tally};
use crate::pattern::{Bindings, Name};

/// Number of earlier messages that are shown beside one that is too many.
const SHOWN: usize = 3;
/// Sums of decimal fractions may be too great by this much.
const ROUNDING: f64 = 1e-6;

/// A count or a sum has a bound.
pub(super) struct AtMost {
    pub(super) most: u64,
    pub(super) sum: Option<Name>,
    pub(super) groups: Groups<Count>,
}

#[derive(Default)]
pub(super) struct Count {
    total: f64,
    /// The messages of the time window with their amounts; without one, the last few.
    counted: VecDeque<(Sent, f64)>,
    /// Totals above the bound that the answer to a pending request may still excuse.
    excesses: Vec<Excess>,
}

struct Excess {
    total: f64,
    wrong: Sent,
    before: Vec<Sent>,
    group: String,
}

impl AtMost {
    fn amount(&self, facts: &Bindings<'_>) -> f64 {
        self.sum
            .map_or(1.0, |name| facts.value(name).as_f64().unwrap_or_default())
    }

    fn report(&self, excess: &Excess, context: &Context, tally: &mut Tally) {
        let Excess {
            total,
            wrong,
            before,
            group,
        } = excess;
        tally.broken(context, wrong.src, before.iter().chain([wrong]), |rule| {
            let within = rule
                .within_ns
                .map(|ns| format!(" within {} s", ns as f64 / 1e9));
            let (within, most) = (within.unwrap_or_default(), self.most);
            match self.sum {
                Some(name) => format!(
                    "brought the sum of {name} to {total}{group}{within}, but the limit is {most}"
                ),
                None if most == 0 && rule.others.is_empty() => {
                    format!("sent a forbidden message{group}")
                }
                None => {
                    format!("brought the count to {total}{group}{within}, but the limit is {most}")
                }
            }
        });
    }
}

impl Property for AtMost {
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let (rule, sent, bound) = (tally.rule, message.sent, self.most as f64 + ROUNDING);
        rule.facts(&rule.others, message, |_, facts| {
            let amount = self.amount(facts);
            let count = self.groups.of(0, &rule.per, facts);
            count.total -= amount;
            // It may have taken effect at any time since its request.
            let since = sent.request.unwrap_or(sent.id);
            let first = count
                .excesses
                .partition_point(|excess| excess.wrong.id < since);
            for mut excess in count.excesses.split_off(first) {
                excess.total -= amount;
                count
                    .excesses
                    .extend((excess.total > bound).then_some(excess));
            }
        });
        tally.when(message, context, |tally, facts| {
            let amount = self.amount(facts);
            let count = self.groups.of(0, &rule.per, facts);
            if let Some(within_ns) = rule.within_ns {
                let is_old = |(old, _): &mut (Sent, f64)| old.time_ns + within_ns < sent.time_ns;
                while let Some((_, amount)) = count.counted.pop_front_if(is_old) {
                    count.total -= amount;
                }
            } else if count.counted.len() > SHOWN {
                count.counted.pop_front();
            }
            count.total += amount;
            let excess = (count.total > bound).then(|| Excess {
                total: count.total,
                wrong: sent,
                before: count
                    .counted
                    .iter()
                    .take(SHOWN)
                    .map(|(sent, _)| *sent)
                    .collect(),
                group: rule.group(facts),
            });
            // Most groups have one message.
            count
                .counted
                .reserve_exact(usize::from(count.counted.is_empty()));
            count.counted.push_back((sent, amount));
            match excess {
                Some(excess) if rule.others.is_empty() => self.report(&excess, context, tally),
                excess => count.excesses.extend(excess),
            }
        });
    }

    fn finish(&mut self, context: &Context, tally: &mut Tally) {
        let mut all: Vec<&Excess> = self
            .groups
            .all
            .iter()
            .flat_map(|count| &count.excesses)
            .collect();
        all.sort_by_key(|excess| excess.wrong.id);
        for excess in all {
            if context
                .first_indeterminate
                .is_none_or(|id| id > excess.wrong.id)
            {
                self.report(excess, context, tally);
            } else {
                let doubt = "The limit appears to be exceeded, but an indeterminate request may \
                             have freed capacity.";
                tally.doubt = Some(doubt.to_owned());
            }
        }
    }
}

/// Every message between nodes fits a pattern.
pub(super) struct Allowed;

impl Property for Allowed {
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let sent = &message.sent;
        if !context.is_node(sent.src) {
            return;
        }
        tally.tested += 1;
        let mut fits = !context.is_node(sent.dest);
        tally
            .rule
            .facts(&tally.rule.others, message, |_, _| fits = true);
        if !fits {
            tally.broken(context, sent.src, [sent], |_| {
                format!("sent {}", message.text)
            });
        }
    }
}
