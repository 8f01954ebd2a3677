//! Explains an element that is missing from final reads.

use std::collections::BTreeSet;

use checker::formatting::format_seconds;

use super::contents::MessagesByUpdate;
use super::drops::DroppedMessages;
use super::log::LoggedOp;
use super::strategy::StrategyFit;
use super::timeline::Timeline;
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
        None => {
            let never_had = |fit: &StrategyFit, node: usize| {
                fit.counts[node][update] == 0 && !fit.erased_at_ns.contains_key(&(node, update))
            };
            let mut nodes = lacking_nodes.clone();
            nodes.retain(|node| fits.iter().all(|fit| never_had(fit, *node)));
            match nodes.is_empty() {
                true => DroppedMessages::default(),
                false => DroppedMessages::find(timeline, fits, &[update].into(), &nodes),
            }
        }
    };
    if !drops.messages.is_empty() {
        explanation
            .sentences
            .push(describe::describe_drops(timeline, &drops, "it"));
        explanation
            .messages
            .extend(timeline.message_ids(&drops.messages));
    }
    let origin = timeline
        .node_index(&add.node)
        .filter(|node| lacking_nodes.contains(node));
    if let Some(kill_ns) = origin.and_then(|node| next_kill_ns(timeline, node, add.time_ns)) {
        let (node, time) = (&add.node, format_seconds(kill_ns));
        explanation
            .sentences
            .push(format!("{node} was killed at {time}, after the add."));
    }
    if explanation.sentences.is_empty() {
        explanation.sentences = describe::describe_faults(timeline, *lacking_nodes.first()?);
    }
    Some(explanation)
}

/// Explains the first delivery of an element to a node whose final read lacks it. Returns the
/// dropped messages that were addressed to nodes that never received it.
fn trace_deliveries(
    timeline: &Timeline<'_>,
    carriers: &[usize],
    lacking_nodes: &[usize],
    explanation: &mut Explanation,
) -> DroppedMessages {
    let carriers = carriers.iter().map(|at| (*at, &timeline.messages[*at]));
    let carriers = carriers.filter(|(_, message)| lacking_nodes.contains(&message.to));
    let (delivered, mut undelivered): (Vec<_>, Vec<_>) =
        carriers.partition(|(_, message)| !message.deliveries.is_empty());
    if let Some((_, message)) = delivered.first() {
        let (send, time_ns) = (message.send, message.deliveries[0]);
        let killed = next_kill_ns(timeline, message.to, time_ns);
        let killed =
            killed.map(|kill_ns| format!(" and was killed at {}", format_seconds(kill_ns)));
        explanation.sentences.push(format!(
            "{} received the element from {} at {}{}.",
            send.dest,
            send.src,
            format_seconds(time_ns),
            killed.unwrap_or_default()
        ));
        explanation.messages.push(send.id);
    }
    // A node that received the element did not lose it through a drop.
    let reached: BTreeSet<usize> = delivered.iter().map(|(_, message)| message.to).collect();
    undelivered.retain(|(_, message)| !reached.contains(&message.to));
    let links = undelivered
        .iter()
        .map(|(_, message)| (message.from, message.to));
    let is_never_resent = BTreeSet::from_iter(links).len() == undelivered.len();
    undelivered.retain(|(_, message)| message.drop_event().is_some());
    DroppedMessages {
        messages: undelivered.iter().map(|(at, _)| *at).collect(),
        update_count: 1,
        is_never_resent,
    }
}

fn next_kill_ns(timeline: &Timeline<'_>, node: usize, after_ns: u64) -> Option<u64> {
    let mut kills = timeline.kills();
    let kill = kills.find(|(killed, time_ns)| *killed == node && *time_ns >= after_ns);
    kill.map(|(_, time_ns)| time_ns)
}
