//! User-facing descriptions of dropped messages, faults and kills.

use std::collections::BTreeSet;

use checker::formatting::{format_list, format_seconds, format_truncated_list, pluralize};

use super::Explanation;
use super::drops::DroppedMessages;
use super::log::LoggedOp;
use super::timeline::{PeerMessage, Timeline};
use crate::event::{DropReason, MessageEvent};
use crate::fault::Drops;
use crate::timeline::FaultWindow;

/// Maximum number of nodes or kills listed in a sentence.
const MAX_LISTED: usize = 4;

fn was_or_were(count: usize) -> &'static str {
    if count == 1 { "was" } else { "were" }
}

/// Formats a list of at most `MAX_LISTED` entries, including the count of omitted items.
fn format_short_list(items: Vec<String>) -> String {
    if items.len() <= MAX_LISTED {
        format_list(&items)
    } else {
        format_truncated_list(items.into_iter(), MAX_LISTED - 1)
    }
}

/// Formats the names of nodes as a short list.
fn format_nodes(timeline: &Timeline<'_>, nodes: &BTreeSet<usize>) -> String {
    let names = &timeline.log.nodes;
    format_short_list(nodes.iter().map(|node| names[*node].clone()).collect())
}

/// Describes dropped messages in one sentence. `updates` is the phrase that refers to the updates
/// that they carried, such as "it" or "2 of them".
pub(super) fn describe_drops(
    timeline: &Timeline<'_>,
    drops: &DroppedMessages,
    updates: &str,
) -> String {
    let mut messages = Vec::new();
    let mut senders = BTreeSet::new();
    let mut receivers = BTreeSet::new();
    for &index in &drops.messages {
        let message = &timeline.messages[index];
        messages.push(message);
        senders.insert(message.from);
        receivers.insert(message.to);
    }

    let from = format_nodes(timeline, &senders);
    let to = format_nodes(timeline, &receivers);
    let faults = describe_active_faults(timeline, &messages);
    let never_resent = if drops.is_never_resent {
        " and never resent"
    } else {
        ""
    };

    format!(
        "{} from {from} to {to} carried {updates}, but {} dropped{faults}{never_resent}.",
        pluralize(messages.len(), "message"),
        was_or_were(messages.len()),
    )
}

/// Returns whether a fault was active at the time of a drop, and drops such messages.
fn could_cause(fault: &FaultWindow, drop: &MessageEvent) -> bool {
    let spec = &fault.spec;
    let is_random_loss = drop.note == Some(DropReason::RandomLoss.into());
    let applies = match spec.kind.definition().drops {
        Drops::Nothing => false,
        Drops::AtRandom => is_random_loss,
        Drops::OnCutLinks => !is_random_loss,
        Drops::ToTargets => !is_random_loss && spec.nodes.iter().any(|id| **id == *drop.dest),
    };

    let window_ns = fault.start_ns..=fault.end_ns.unwrap_or(u64::MAX);
    applies && window_ns.contains(&drop.time_ns)
}

/// Describes the faults that were active when `messages` were dropped and could have caused the
/// drops.
fn describe_active_faults(timeline: &Timeline<'_>, messages: &[&PeerMessage<'_>]) -> String {
    let faults = timeline.faults;
    let drops: Vec<&MessageEvent> = messages
        .iter()
        .filter_map(|message| message.drop_event())
        .collect();
    let causes: Vec<&FaultWindow> = faults
        .iter()
        .filter(|fault| drops.iter().any(|drop| could_cause(fault, drop)))
        .collect();

    if causes.is_empty() {
        return String::new();
    }

    let covers_all = drops
        .iter()
        .all(|drop| causes.iter().any(|fault| could_cause(fault, drop)));
    if covers_all
        && let [fault] = causes[..]
        && let Some(end_ns) = fault.end_ns
    {
        let spec = &fault.spec;
        let start = format_seconds(fault.start_ns);
        let end = format_seconds(end_ns);
        return format!(" during the fault \"{spec}\" ({start} to {end})");
    }

    let mut kinds: Vec<String> = causes
        .iter()
        .map(|fault| fault.spec.kind.as_str().to_owned())
        .collect();
    kinds.sort();
    kinds.dedup();
    let part = if covers_all { "" } else { ", some of them" };
    format!("{part} during {} faults", format_list(&kinds))
}

/// Describes the dropped and duplicated messages to a node, and all kills, without claiming a
/// cause.
pub(super) fn describe_faults(timeline: &Timeline<'_>, node: usize) -> Vec<String> {
    let mut has_incoming = false;
    let mut dropped = Vec::new();
    let mut duplicate_count = 0;
    for message in &timeline.messages {
        if message.to != node {
            continue;
        }
        has_incoming = true;
        if message.drop_event().is_some() {
            dropped.push(message);
        }
        if message.deliveries.len() > 1 {
            duplicate_count += 1;
        }
    }

    let names = &timeline.log.nodes;
    let name = &names[node];
    let mut sentences = Vec::new();
    if names.len() > 1 && !has_incoming {
        sentences.push(format!("No node sent {name} a message."));
    }
    if !dropped.is_empty() {
        let fate = format!("dropped{}", describe_active_faults(timeline, &dropped));
        sentences.push(describe_fate(dropped.len(), name, &fate));
    }
    if duplicate_count > 0 {
        sentences.push(describe_fate(duplicate_count, name, "delivered twice"));
    }

    let kills: Vec<String> = timeline
        .kills()
        .map(|kill| format!("{} at {}", names[kill.node], format_seconds(kill.time_ns)))
        .collect();
    if !kills.is_empty() {
        sentences.push(format!("The nemesis killed {}.", format_short_list(kills)));
    }
    sentences
}

/// Returns a sentence such as "In this run, 2 messages to n0 were dropped."
fn describe_fate(count: usize, node: &str, fate: &str) -> String {
    let messages = pluralize(count, "message");
    let were = was_or_were(count);
    format!("In this run, {messages} to {node} {were} {fate}.")
}

/// Explains two contradictory reads on one node by a kill between them, if there was one.
pub(super) fn explain_by_kill(
    timeline: &Timeline<'_>,
    first: &LoggedOp,
    second: &LoggedOp,
) -> Option<Explanation> {
    let node = timeline.node_index(&second.node)?;
    let between = first.time_ns..=second.time_ns;
    let kill = timeline
        .kills()
        .find(|kill| kill.node == node && between.contains(&kill.time_ns))?;

    let name = &second.node;
    let time = format_seconds(kill.time_ns);
    Some(Explanation {
        sentences: vec![format!("{name} was killed at {time}, between these reads.")],
        ..Explanation::default()
    })
}
