//! Explains an element that is missing from final reads.

use std::collections::BTreeSet;

use checker::formatting::format_seconds;

use super::contents::MessagesByUpdate;
use super::drops::DroppedMessages;
use super::log::LoggedOp;
use super::strategy::StrategyFit;
use super::timeline::{PeerMessage, Timeline};
use super::{Explanation, describe};

/// Explains why the element of `add` is missing from `reads`, using the messages that carried it to
/// the nodes that served them.
pub(super) fn explain(
    timeline: &Timeline<'_>,
    fits: &[StrategyFit],
    contents: &MessagesByUpdate,
    add: &LoggedOp,
    reads: &[&LoggedOp],
) -> Option<Explanation> {
    let update = timeline.update_index(add.index)?;
    let lacking_nodes: Vec<usize> = reads
        .iter()
        .filter_map(|read| timeline.node_index(&read.node))
        .collect();
    let mut explanation = Explanation::default();
    let drops = match contents.get(&update) {
        Some(carriers) => trace_deliveries(timeline, carriers, &lacking_nodes, &mut explanation),
        None => infer_drops(timeline, fits, update, &lacking_nodes),
    };

    if !drops.messages.is_empty() {
        let sentence = describe::describe_drops(timeline, &drops, "it");
        explanation.sentences.push(sentence);
        explanation
            .messages
            .extend(timeline.message_ids(&drops.messages));
    }

    if let Some(origin) = timeline.node_index(&add.node)
        && lacking_nodes.contains(&origin)
        && let Some(kill_ns) = next_kill_ns(timeline, origin, add.time_ns)
    {
        let time = format_seconds(kill_ns);
        let sentence = format!("{} was killed at {time}, after the add.", add.node);
        explanation.sentences.push(sentence);
    }

    if explanation.sentences.is_empty() {
        explanation.sentences = describe::describe_faults(timeline, *lacking_nodes.first()?);
    }
    Some(explanation)
}

/// Returns the drops that kept an update from the nodes that never had it, according to all fits.
fn infer_drops(
    timeline: &Timeline<'_>,
    fits: &[StrategyFit],
    update: usize,
    lacking_nodes: &[usize],
) -> DroppedMessages {
    let never_had = |fit: &StrategyFit, node: usize| {
        fit.counts[node][update] == 0 && !fit.erased_at_ns.contains_key(&(node, update))
    };
    let mut nodes = lacking_nodes.to_vec();
    nodes.retain(|node| fits.iter().all(|fit| never_had(fit, *node)));
    if nodes.is_empty() {
        return DroppedMessages::default();
    }

    DroppedMessages::find(timeline, fits, &BTreeSet::from([update]), &nodes)
}

/// Explains the first delivery of an element to a node whose final read lacks it. Returns the
/// dropped messages that were addressed to nodes that never received it.
fn trace_deliveries(
    timeline: &Timeline<'_>,
    carriers: &[usize],
    lacking_nodes: &[usize],
    explanation: &mut Explanation,
) -> DroppedMessages {
    let delivered: Vec<&PeerMessage<'_>> = carriers
        .iter()
        .map(|index| &timeline.messages[*index])
        .filter(|message| lacking_nodes.contains(&message.to) && !message.deliveries.is_empty())
        .collect();
    if let Some(message) = delivered.first() {
        explanation
            .sentences
            .push(describe_delivery(timeline, message));
        explanation.messages.push(message.send.id);
    }

    // A node that received the element did not lose it through a drop.
    let mut unreached_nodes = lacking_nodes.to_vec();
    unreached_nodes.retain(|node| delivered.iter().all(|message| message.to != *node));

    let mut drops = DroppedMessages {
        messages: Vec::new(),
        update_count: 1,
        is_never_resent: true,
    };
    let mut links = BTreeSet::new();
    for &index in carriers {
        let message = &timeline.messages[index];
        if !unreached_nodes.contains(&message.to) {
            continue;
        }

        let is_first_on_link = links.insert((message.from, message.to));
        drops.is_never_resent &= is_first_on_link;
        if message.drop_event().is_some() {
            drops.messages.push(index);
        }
    }
    drops
}

/// Describes the first delivery of a message, and the next kill of its receiver.
fn describe_delivery(timeline: &Timeline<'_>, message: &PeerMessage<'_>) -> String {
    let time_ns = message.deliveries[0];
    let mut text = format!(
        "{} received the element from {} at {}",
        message.send.dest,
        message.send.src,
        format_seconds(time_ns)
    );

    if let Some(kill_ns) = next_kill_ns(timeline, message.to, time_ns) {
        text += &format!(" and was killed at {}", format_seconds(kill_ns));
    }
    text + "."
}

fn next_kill_ns(timeline: &Timeline<'_>, node: usize, after_ns: u64) -> Option<u64> {
    timeline
        .kills()
        .find(|kill| kill.node == node && kill.time_ns >= after_ns)
        .map(|kill| kill.time_ns)
}
