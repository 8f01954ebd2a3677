//! Explains the wrong final value of a counter.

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
    let is_read = |total| matches!(read.action, Action::Read(read) if read == total);
    let mut all = fits.iter().map(|fit| miscounted_adds(timeline, fit, node));
    let agreed = all.next().filter(|first| all.all(|other| other == *first));
    let agreed = agreed.filter(|_| fits.iter().all(|fit| is_read(fit.totals[node])));
    let (lost, repeated) = agreed.unwrap_or_default();
    let replica = Replica {
        timeline,
        fits,
        node,
    };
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
    (0..timeline.updates.len()).filter(|at| {
        let update = &timeline.updates[*at];
        update.op.outcome == EventKind::Ok && update.amount != 0
    })
}

/// Returns the adds that a node lacks, and those that it counts more than once.
fn miscounted_adds(
    timeline: &Timeline<'_>,
    fit: &StrategyFit,
    node: usize,
) -> (Vec<usize>, Vec<usize>) {
    let counts = &fit.counts[node];
    let wrong = acknowledged_adds(timeline).filter(|add| counts[*add] != 1);
    wrong.partition(|add| counts[*add] == 0)
}

/// A node with a wrong sum.
struct Replica<'a> {
    timeline: &'a Timeline<'a>,
    fits: &'a [StrategyFit],
    node: usize,
}

impl Replica<'_> {
    fn explain_lost(&self, lost: &[usize], explanation: &mut Explanation) {
        let Self {
            timeline,
            fits,
            node,
        } = *self;
        let name = &timeline.log.nodes[node];
        let foreign =
            acknowledged_adds(timeline).filter(|add| timeline.updates[*add].op.node != *name);
        let lacks = match lost.len() > 1 && foreign.eq(lost.iter().copied()) {
            true => "counted only its own adds and is missing",
            false => "is missing",
        };
        let sentences = &mut explanation.sentences;
        sentences.push(format!("{name} {lacks} {}.", self.format_adds(lost)));
        let erased_at = |add: &usize| {
            let mut times = fits
                .iter()
                .map(|fit| fit.erased_at_ns.get(&(node, *add)).copied());
            times
                .next()?
                .filter(|first| times.all(|other| other == Some(*first)))
        };
        let kills: Vec<u64> = lost.iter().filter_map(erased_at).collect();
        if let Some(last_ns) = kills.iter().max() {
            let them = format_pronoun(kills.len(), lost.len());
            let last = format_seconds(*last_ns);
            sentences.push(format!("{name} had {them} before it was killed at {last}."));
        }
        let never_had = lost.iter().copied().filter(|add| erased_at(add).is_none());
        let drops = DroppedMessages::find(timeline, fits, &never_had.collect(), &[node]);
        if !drops.messages.is_empty() {
            let them = format_pronoun(drops.update_count, lost.len());
            sentences.push(describe::describe_drops(timeline, &drops, &them));
            explanation.messages = timeline.message_ids(&drops.messages);
        } else if kills.len() < lost.len() {
            sentences.extend(describe::describe_faults(timeline, node));
        }
    }

    fn explain_repeated(&self, repeated: &[usize], explanation: &mut Explanation) {
        let Self {
            timeline,
            fits,
            node,
        } = *self;
        let name = &timeline.log.nodes[node];
        let is_carrier = |at: &usize| {
            let message = &timeline.messages[*at];
            let carries = |fit: &StrategyFit| {
                let mut carried = fit.carried_updates(timeline, *at).iter();
                carried.any(|add| repeated.binary_search(add).is_ok())
            };
            message.to == node && !message.deliveries.is_empty() && fits.iter().all(carries)
        };
        let carriers: Vec<usize> = (0..timeline.messages.len()).filter(is_carrier).collect();
        explanation.messages.extend(timeline.message_ids(&carriers));
        explanation.sentences.push(format!(
            "{name} double-counted {}.",
            self.format_adds(repeated)
        ));
    }

    /// Formats adds as "2 adds: op 5 (+4 on n0) and op 9 (+1 on n1)".
    fn format_adds(&self, adds: &[usize]) -> String {
        let updates = adds.iter().map(|add| &self.timeline.updates[*add]);
        let items = updates.map(|add| {
            format!(
                "op {} ({:+} on {})",
                add.op.index + 1,
                add.amount,
                add.op.node
            )
        });
        let list = format_truncated_list(items, MAX_LISTED);
        format!("{}: {list}", pluralize(adds.len(), "add"))
    }
}

fn format_pronoun(some: usize, all: usize) -> String {
    match all {
        1 => "it".to_owned(),
        _ if some == all => "them".to_owned(),
        _ => format!("{some} of them"),
    }
}
