//! Precedence (`needs`) and absence (`never_after`): what happened before a message.
//!
//! A group remembers the first messages of each link, or with `within_s` those of that time.

use std::collections::VecDeque;

use super::context::Context;
use super::message::{Message, Participant, Sent};
use super::property::{Groups, Property, Tally};
use super::rule::{Quorum, Rule};
use crate::pattern::Bindings;

/// Maximum number of messages that are shown where there were too few.
const SHOWN: usize = 5;

/// See the module.
#[derive(Default)]
pub(super) struct Precedence {
    /// How much is needed; none if nothing may have happened before.
    quorum: Option<Quorum>,
    earlier: Groups<VecDeque<Sent>>,
    /// What was found for the present message, and the nodes or messages that count.
    found: Vec<Sent>,
    counted: Vec<u64>,
}

impl Precedence {
    pub(super) fn new(quorum: Option<Quorum>) -> Self {
        Self {
            quorum,
            ..Self::default()
        }
    }

    fn remember(&mut self, rule: &Rule, message: &Message<'_>, sent: Sent, context: &Context) {
        let enough = match self.quorum {
            Some(Quorum::Times(times)) => times,
            _ => 1,
        };
        rule.facts(&rule.others, message, |number, facts| {
            let group = self.earlier.of(number, &rule.others[number].shared, facts);
            if let Some(within_ns) = rule.within_ns {
                let begins = (0..context.node_count()).map(|node| context.ago_ns(node, within_ns));
                let begin_ns = begins.min().unwrap_or(0);
                while group.pop_front_if(|old| old.time_ns < begin_ns).is_some() {}
            } else {
                let mut on_link = group
                    .iter()
                    .filter(|old| (old.src, old.dest) == (sent.src, sent.dest));
                let is_again = group
                    .back()
                    .is_some_and(|last| (last.id, last.dest) == (sent.id, sent.dest));
                if is_again || on_link.nth(enough - 1).is_some() {
                    return;
                }
            }
            group.push_back(sent);
        });
    }

    fn needs(
        &mut self,
        quorum: Quorum,
        sent: &Sent,
        facts: &Bindings<'_>,
        context: &Context,
        tally: &mut Tally,
    ) {
        let (wanted, by_nodes) = match quorum {
            Quorum::Times(times) => (times, false),
            Quorum::Nodes(nodes) => (nodes, true),
            Quorum::Majority => (context.node_count() / 2 + 1, true),
            Quorum::All => (context.node_count(), true),
        };
        // A node is a quorum of one by itself.
        if by_nodes && wanted == 1 && quorum != Quorum::Nodes(1) {
            return;
        }
        let begin_ns = tally
            .rule
            .within_ns
            .map_or(0, |ns| context.ago_ns(sent.src, ns));
        self.found.clear();
        self.counted.clear();
        for (number, other) in tally.rule.others.iter().enumerate() {
            let group = self.earlier.of(number, &other.shared, facts).iter().rev();
            let recent = group.take_while(|earlier| earlier.time_ns >= begin_ns);
            for earlier in recent.filter(|earlier| context.delivered.precedes(earlier, sent.src)) {
                self.found.push(*earlier);
                // The node that collects the answers counts as well.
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
        tally.broken(
            context,
            sent.src,
            self.found.iter().take(SHOWN).chain([sent]),
            |rule| {
                let (needed, count) = (rule.others_for(facts) + &lately(rule), self.counted.len());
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

    /// Only what a node itself has said or read accuses it: a chain of other messages need not have
    /// told it anything.
    fn never_after(
        &mut self,
        sent: &Sent,
        facts: &Bindings<'_>,
        context: &Context,
        tally: &mut Tally,
    ) {
        let begin_ns = tally
            .rule
            .within_ns
            .map_or(0, |ns| sent.time_ns.saturating_sub(ns));
        let read_ns = context.read_until_ns(sent.src);
        let is_known = |earlier: &&Sent| {
            let was_read = earlier.time_ns < read_ns || sent.request == Some(earlier.id);
            earlier.time_ns >= begin_ns
                && earlier.dest == sent.src
                && (was_read || earlier.src == sent.src)
        };
        let known = tally
            .rule
            .others
            .iter()
            .enumerate()
            .find_map(|(number, other)| {
                self.earlier
                    .of(number, &other.shared, facts)
                    .iter()
                    .find(is_known)
                    .copied()
            });
        if let Some(earlier) = known {
            tally.broken(context, sent.src, [&earlier, sent], |rule| {
                format!(
                    "had already observed {}{}",
                    rule.others_for(facts),
                    lately(rule)
                )
            });
        }
    }
}

fn lately(rule: &Rule) -> String {
    let text = rule
        .within_ns
        .map(|ns| format!(" in the last {} s", ns as f64 / 1e9));
    text.unwrap_or_default()
}

impl Property for Precedence {
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        tally.when(message, context, |tally, facts| match self.quorum {
            Some(quorum) => self.needs(quorum, &message.sent, facts, context, tally),
            None => self.never_after(&message.sent, facts, context, tally),
        });
        let mut sent = message.sent;
        if self.quorum.is_none() {
            // Until it is delivered, only its sender knows it.
            sent.dest = sent.src;
        }
        self.remember(tally.rule, message, sent, context);
    }

    fn delivered(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        self.remember(tally.rule, message, message.sent, context);
    }

    fn killed(&mut self, node: Participant) {
        for group in self
            .earlier
            .all
            .iter_mut()
            .filter(|_| self.quorum.is_none())
        {
            group.retain(|earlier| earlier.dest != node || earlier.src == node);
        }
    }
}
