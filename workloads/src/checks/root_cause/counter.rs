//! Explains the wrong final value of a counter.

use std::collections::BTreeSet;

use checker::EventKind;
use checker::formatting::{format_seconds, format_truncated_list, pluralize};

use super::drops::DroppedMessages;
use super::log::{Action, LoggedOp};
use super::strategy::StrategyFit;
use super::timeline::Timeline;
use super::{Explanation, describe};

/// Maximum number of adds listed in a sentence.
const MAX_LISTED: usize = 3;

/// Explains a wrong final read by naming the adds that its node lacks or double-counts, if all
/// fitted strategies agree on them. Otherwise, lists the faults that may have had an effect.
pub(super) fn explain(
    timeline: &Timeline<'_>,
    fits: &[StrategyFit],
    read: &LoggedOp,
) -> Explanation {
    let mut explanation = Explanation::default();
    let Some(node) = timeline.node_index(&read.node) else {
        return explanation;
    };

    let replica = Replica {
        timeline,
        fits,
        node,
    };
    let Miscount { lost, repeated } = replica.agreed_miscount(read).unwrap_or_default();
    if !lost.is_empty() {
        replica.explain_lost(&lost, &mut explanation);
    }
    if !repeated.is_empty() {
        replica.explain_repeated(&repeated, &mut explanation);
    }

    let adds = lost.iter().chain(&repeated);
    explanation.ops = adds.map(|add| timeline.updates[*add].op.index).collect();
    if explanation.ops.is_empty() {
        let unknown = "The messages do not show which adds are affected.".to_owned();
        explanation.sentences.push(unknown);
        explanation
            .sentences
            .extend(describe::describe_faults(timeline, node));
    }
    explanation
}

/// Returns the acknowledged adds that can change a sum.
fn acknowledged_adds(timeline: &Timeline<'_>) -> impl Iterator<Item = usize> {
    (0..timeline.updates.len()).filter(|index| {
        let update = &timeline.updates[*index];
        update.op.outcome == EventKind::Ok && update.amount != 0
    })
}

/// The acknowledged adds that a node does not count exactly once, in ascending order.
#[derive(Default, PartialEq)]
struct Miscount {
    /// The adds that the node lacks.
    lost: Vec<usize>,
    /// The adds that it counts more than once.
    repeated: Vec<usize>,
}

/// A node with a wrong sum.
struct Replica<'a> {
    timeline: &'a Timeline<'a>,
    fits: &'a [StrategyFit],
    node: usize,
}

impl Replica<'_> {
    /// Returns the adds that the node miscounts according to one strategy.
    fn miscount(&self, fit: &StrategyFit) -> Miscount {
        let mut miscount = Miscount::default();
        for add in acknowledged_adds(self.timeline) {
            match fit.counts[self.node][add] {
                0 => miscount.lost.push(add),
                1 => {}
                _ => miscount.repeated.push(add),
            }
        }
        miscount
    }

    /// Returns the miscounted adds, if all strategies agree on them and end with the sum in `read`.
    fn agreed_miscount(&self, read: &LoggedOp) -> Option<Miscount> {
        let Action::Read(total) = read.action else {
            return None;
        };
        if self.fits.iter().any(|fit| fit.totals[self.node] != total) {
            return None;
        }

        let (first, others) = self.fits.split_first()?;
        let miscount = self.miscount(first);
        let all_agree = others.iter().all(|fit| self.miscount(fit) == miscount);
        all_agree.then_some(miscount)
    }

    /// Returns the time of the kill that erased an add from the node, if all strategies agree.
    fn erased_at_ns(&self, add: usize) -> Option<u64> {
        let key = (self.node, add);
        let (first, others) = self.fits.split_first()?;
        let time_ns = first.erased_at_ns.get(&key)?;
        let all_agree = others
            .iter()
            .all(|fit| fit.erased_at_ns.get(&key) == Some(time_ns));
        all_agree.then_some(*time_ns)
    }

    fn explain_lost(&self, lost: &[usize], explanation: &mut Explanation) {
        let timeline = self.timeline;
        let name = &timeline.log.nodes[self.node];
        let sentences = &mut explanation.sentences;

        let foreign_adds =
            acknowledged_adds(timeline).filter(|add| timeline.updates[*add].op.node != *name);
        let lacks = if lost.len() > 1 && foreign_adds.eq(lost.iter().copied()) {
            "counted only its own adds and is missing"
        } else {
            "is missing"
        };
        sentences.push(format!("{name} {lacks} {}.", self.format_adds(lost)));

        let mut kills_ns = Vec::new();
        let mut never_received = BTreeSet::new();
        for &add in lost {
            if let Some(time_ns) = self.erased_at_ns(add) {
                kills_ns.push(time_ns);
            } else {
                never_received.insert(add);
            }
        }

        if let Some(last_ns) = kills_ns.iter().max() {
            let them = format_pronoun(kills_ns.len(), lost.len());
            let last = format_seconds(*last_ns);
            sentences.push(format!("{name} had {them} before it was killed at {last}."));
        }

        let drops = DroppedMessages::find(timeline, self.fits, &never_received, &[self.node]);
        if !drops.messages.is_empty() {
            let them = format_pronoun(drops.update_count, lost.len());
            sentences.push(describe::describe_drops(timeline, &drops, &them));
            explanation.messages = timeline.message_ids(&drops.messages);
        } else if !never_received.is_empty() {
            sentences.extend(describe::describe_faults(timeline, self.node));
        }
    }

    fn explain_repeated(&self, repeated: &[usize], explanation: &mut Explanation) {
        for (index, message) in self.timeline.messages.iter().enumerate() {
            let has_arrived = message.to == self.node && !message.deliveries.is_empty();
            let carries_repeated_add = |fit: &StrategyFit| {
                fit.carried_updates(self.timeline, index)
                    .iter()
                    .any(|add| repeated.binary_search(add).is_ok())
            };
            if has_arrived && self.fits.iter().all(carries_repeated_add) {
                explanation.messages.push(message.send.id);
            }
        }

        let name = &self.timeline.log.nodes[self.node];
        let sentence = format!("{name} double-counted {}.", self.format_adds(repeated));
        explanation.sentences.push(sentence);
    }

    /// Formats adds as "2 adds: op 5 (+4 on n0) and op 9 (+1 on n1)".
    fn format_adds(&self, adds: &[usize]) -> String {
        let items = adds.iter().map(|index| {
            let add = &self.timeline.updates[*index];
            let number = add.op.index + 1;
            format!("op {number} ({:+} on {})", add.amount, add.op.node)
        });
        let list = format_truncated_list(items, MAX_LISTED);
        format!("{}: {list}", pluralize(adds.len(), "add"))
    }
}

fn format_pronoun(count: usize, total: usize) -> String {
    if total == 1 {
        "it".to_owned()
    } else if count == total {
        "them".to_owned()
    } else {
        format!("{count} of them")
    }
}
