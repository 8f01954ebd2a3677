//! Explains an element that is missing from final reads.

use std::collections::BTreeSet;

use super::Explanation;
use super::contents::Contents;
use super::drops::Drops;
use super::log::Op;
use super::sentences::{self, seconds};
use super::strategy::Fit;
use super::timeline::Timeline;

/// Explains the element of `add` by the messages that carried it to the nodes of `reads`.
pub(super) fn explain(
    timeline: &Timeline<'_>,
    fits: &[Fit],
    contents: &Contents,
    add: &Op,
    reads: &[&Op],
) -> Option<Explanation> {
    let update = timeline.update_of(add.index)?;
    let lacking: Vec<usize> = reads
        .iter()
        .filter_map(|read| timeline.node(&read.node))
        .collect();
    let mut explanation = Explanation::default();
    let drops = match contents.get(&update) {
        Some(carriers) => follow(timeline, carriers, &lacking, &mut explanation),
        None => {
            let never_had = |fit: &Fit, node: usize| {
                fit.counts[node][update] == 0 && !fit.forgotten.contains_key(&(node, update))
            };
            let mut nodes = lacking.clone();
            nodes.retain(|node| fits.iter().all(|fit| never_had(fit, *node)));
            match nodes.is_empty() {
                true => Drops::default(),
                false => Drops::find(timeline, fits, &[update].into(), &nodes),
            }
        }
    };
    if !drops.messages.is_empty() {
        explanation
            .sentences
            .push(sentences::dropped(timeline, &drops, "it"));
        explanation.messages.extend(timeline.ids(&drops.messages));
    }
    let origin = timeline
        .node(&add.node)
        .filter(|node| lacking.contains(node));
    if let Some(kill_ns) = origin.and_then(|node| next_kill(timeline, node, add.time_ns)) {
        let (node, time) = (&add.node, seconds(kill_ns));
        explanation
            .sentences
            .push(format!("{node} was killed at {time}, after the add."));
    }
    if explanation.sentences.is_empty() {
        explanation.sentences = sentences::faults_at(timeline, *lacking.first()?);
    }
    Some(explanation)
}

/// Explains the first delivery of an element to a node that lacks it in the end. Returns the drops
/// on the way to the nodes that never received it.
fn follow(
    timeline: &Timeline<'_>,
    carriers: &[usize],
    lacking: &[usize],
    explanation: &mut Explanation,
) -> Drops {
    let carriers = carriers.iter().map(|at| (*at, &timeline.messages[*at]));
    let carriers = carriers.filter(|(_, message)| lacking.contains(&message.to));
    let (delivered, mut undelivered): (Vec<_>, Vec<_>) =
        carriers.partition(|(_, message)| !message.deliveries.is_empty());
    if let Some((_, message)) = delivered.first() {
        let (send, time_ns) = (message.send, message.deliveries[0]);
        let killed = next_kill(timeline, message.to, time_ns);
        let killed = killed.map(|kill_ns| format!(" and was killed at {}", seconds(kill_ns)));
        explanation.sentences.push(format!(
            "{} received the element from {} at {}{}.",
            send.dest,
            send.src,
            seconds(time_ns),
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
    undelivered.retain(|(_, message)| message.dropped().is_some());
    Drops {
        messages: undelivered.iter().map(|(at, _)| *at).collect(),
        updates: 1,
        is_never_resent,
    }
}

fn next_kill(timeline: &Timeline<'_>, node: usize, after_ns: u64) -> Option<u64> {
    let mut kills = timeline.kills();
    let kill = kills.find(|(killed, time_ns)| *killed == node && *time_ns >= after_ns);
    kill.map(|(_, time_ns)| time_ns)
}
