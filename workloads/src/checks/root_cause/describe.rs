//! User-facing descriptions of dropped messages, faults and kills.

use std::collections::BTreeSet;

use checker::formatting::{format_list, format_seconds, format_truncated_list, pluralize};

use super::Explanation;
use super::drops::DroppedMessages;
use super::log::LoggedOp;
use super::timeline::{PeerMessage, Timeline};
use crate::event::DropReason;
use crate::fault::Drops;

/// Maximum number of nodes or kills listed in a sentence.
const MAX_LISTED: usize = 4;

fn was_or_were(count: usize) -> &'static str {
    if count == 1 { "was" } else { "were" }
}

/// Formats a list of at most `MAX_LISTED` entries, including the count of omitted items.
fn format_short_list(items: Vec<String>) -> String {
    let max = MAX_LISTED - usize::from(items.len() > MAX_LISTED);
    format_truncated_list(items.into_iter(), max)
}

/// Describes dropped messages in one sentence. `updates` is the phrase that refers to the updates
/// that they carried, such as "it" or "2 of them".
pub(super) fn describe_drops(
    timeline: &Timeline<'_>,
    drops: &DroppedMessages,
    updates: &str,
) -> String {
    let messages: Vec<_> = drops
        .messages
        .iter()
        .map(|at| &timeline.messages[*at])
        .collect();
    let names = |end: fn(&PeerMessage<'_>) -> usize| {
        let nodes = BTreeSet::from_iter(messages.iter().map(|message| end(message)));
        format_short_list(
            nodes
                .iter()
                .map(|node| timeline.log.nodes[*node].clone())
                .collect(),
        )
    };
    let (from, to) = (names(|message| message.from), names(|message| message.to));
    format!(
        "{} from {from} to {to} carried {updates}, but {} dropped{}{}.",
        pluralize(messages.len(), "message"),
        was_or_were(messages.len()),
        describe_active_faults(timeline, &messages),
        if drops.is_never_resent {
            " and never resent"
        } else {
            ""
        },
    )
}

/// Describes the faults that were active when `messages` were dropped and could have caused the
/// drops.
fn describe_active_faults(timeline: &Timeline<'_>, messages: &[&PeerMessage<'_>]) -> String {
    let faults = &timeline.log.faults;
    let (mut active, mut covers_all) = (BTreeSet::new(), true);
    for drop in messages.iter().filter_map(|message| message.drop_event()) {
        let is_random_loss = drop.note == Some(DropReason::RandomLoss.into());
        let is_cause = |at: &usize| {
            let (fault, end_ns) = &faults[*at];
            let applies = match fault.spec.kind.definition().drops {
                Drops::Nothing => false,
                Drops::AtRandom => is_random_loss,
                Drops::OnCutLinks => !is_random_loss,
                Drops::ToTargets => {
                    !is_random_loss && fault.spec.nodes.iter().any(|id| **id == *drop.dest)
                }
            };
            applies && (fault.time_ns..=end_ns.unwrap_or(u64::MAX)).contains(&drop.time_ns)
        };
        let causes: Vec<usize> = (0..faults.len()).filter(is_cause).collect();
        covers_all &= !causes.is_empty();
        active.extend(causes);
    }
    let active: Vec<_> = active.into_iter().map(|at| &faults[at]).collect();
    match active[..] {
        [] => String::new(),
        [(fault, Some(end_ns))] if covers_all => {
            let (begin, end) = (format_seconds(fault.time_ns), format_seconds(*end_ns));
            format!(" during the fault \"{}\" ({begin} to {end})", fault.spec)
        }
        _ => {
            let kinds =
                BTreeSet::from_iter(active.iter().map(|(fault, _)| fault.spec.kind.as_str()));
            let kinds: Vec<String> = kinds.into_iter().map(str::to_owned).collect();
            let part = if covers_all { "" } else { ", some of them" };
            format!("{part} during {} faults", format_list(&kinds))
        }
    }
}

/// Describes the dropped and duplicated messages to a node, and all kills, without claiming a
/// cause.
pub(super) fn describe_faults(timeline: &Timeline<'_>, node: usize) -> Vec<String> {
    let names = &timeline.log.nodes;
    let incoming = || {
        timeline
            .messages
            .iter()
            .filter(|message| message.to == node)
    };
    let dropped: Vec<_> = incoming()
        .filter(|message| message.drop_event().is_some())
        .collect();
    let duplicated = incoming()
        .filter(|message| message.deliveries.len() > 1)
        .count();
    let mut sentences = Vec::new();
    if names.len() > 1 && incoming().next().is_none() {
        sentences.push(format!("No node sent {} a message.", names[node]));
    }
    for (count, fate) in [
        (
            dropped.len(),
            format!("dropped{}", describe_active_faults(timeline, &dropped)),
        ),
        (duplicated, "delivered twice".to_owned()),
    ] {
        if count > 0 {
            let (messages, to) = (pluralize(count, "message"), &names[node]);
            sentences.push(format!(
                "In this run, {messages} to {to} {} {fate}.",
                was_or_were(count)
            ));
        }
    }
    let kill =
        |(node, time_ns): (usize, u64)| format!("{} at {}", names[node], format_seconds(time_ns));
    let kills: Vec<String> = timeline.kills().map(kill).collect();
    if !kills.is_empty() {
        sentences.push(format!("The nemesis killed {}.", format_short_list(kills)));
    }
    sentences
}

/// Explains two contradictory reads on one node by a kill between them, if there was one.
pub(super) fn explain_by_kill(
    timeline: &Timeline<'_>,
    first: &LoggedOp,
    second: &LoggedOp,
) -> Option<Explanation> {
    let node = timeline.node_index(&second.node)?;
    let between = first.time_ns..=second.time_ns;
    let (_, time_ns) = timeline
        .kills()
        .find(|kill| kill.0 == node && between.contains(&kill.1))?;
    let (node, time) = (&second.node, format_seconds(time_ns));
    Some(Explanation {
        sentences: vec![format!("{node} was killed at {time}, between these reads.")],
        ..Explanation::default()
    })
}
