//! Sentences about drops, faults and kills.

use std::collections::BTreeSet;

use checker::listed;

use super::Explanation;
use super::drops::Drops;
use super::log::Op;
use super::timeline::{Message, Timeline};
use crate::event::LOST;
use crate::options::Fault;
use crate::words::counted;

/// Maximum number of nodes or kills listed in a sentence.
const MAX_LISTED: usize = 4;

pub(super) fn seconds(time_ns: u64) -> String {
    format!(
        "{}.{:03} s",
        time_ns / 1_000_000_000,
        time_ns / 1_000_000 % 1000
    )
}

fn was(count: usize) -> &'static str {
    if count == 1 { "was" } else { "were" }
}

fn abridged(mut items: Vec<String>) -> String {
    if items.len() > MAX_LISTED {
        let more = items.split_off(MAX_LISTED - 1).len();
        items.push(format!("{more} more"));
    }
    listed(&items)
}

/// Describes the dropped messages that carried `updates`, which is a pronoun such as "it".
pub(super) fn dropped(timeline: &Timeline<'_>, drops: &Drops, updates: &str) -> String {
    let messages: Vec<_> = drops
        .messages
        .iter()
        .map(|at| &timeline.messages[*at])
        .collect();
    let names = |end: fn(&Message<'_>) -> usize| {
        let nodes = BTreeSet::from_iter(messages.iter().map(|message| end(message)));
        abridged(
            nodes
                .iter()
                .map(|node| timeline.log.nodes[*node].clone())
                .collect(),
        )
    };
    let (from, to) = (names(|message| message.from), names(|message| message.to));
    format!(
        "{} from {from} to {to} carried {updates}, but {} dropped{}{}.",
        counted(messages.len(), "message"),
        was(messages.len()),
        active_faults(timeline, &messages),
        if drops.is_never_resent {
            " and never resent"
        } else {
            ""
        },
    )
}

/// Names the faults that were active when messages were dropped, and can have dropped them.
fn active_faults(timeline: &Timeline<'_>, messages: &[&Message<'_>]) -> String {
    let faults = &timeline.log.faults;
    let (mut active, mut covers_all) = (BTreeSet::new(), true);
    for drop in messages.iter().filter_map(|message| message.dropped()) {
        let is_random_loss = drop.why.as_deref() == Some(LOST);
        let is_cause = |at: &usize| {
            let (fault, end_ns) = &faults[*at];
            let applies = match fault.fault {
                Fault::Loss => is_random_loss,
                Fault::Partition | Fault::Oneway | Fault::Isolate => !is_random_loss,
                Fault::Kill => !is_random_loss && fault.nodes.iter().any(|id| **id == *drop.dest),
                _ => false,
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
            let (begin, end) = (seconds(fault.time_ns), seconds(*end_ns));
            format!(
                " during the fault \"{}\" ({begin} to {end})",
                checker::run::display_text(&fault.what)
            )
        }
        _ => {
            let kinds = BTreeSet::from_iter(active.iter().map(|(fault, _)| fault.fault.word()));
            let kinds: Vec<String> = kinds.into_iter().map(str::to_owned).collect();
            let part = if covers_all { "" } else { ", some of them" };
            format!("{part} during {} faults", listed(&kinds))
        }
    }
}

/// Lists the drops and duplicates on the way to a node, and all kills, without naming a cause.
pub(super) fn faults_at(timeline: &Timeline<'_>, node: usize) -> Vec<String> {
    let names = &timeline.log.nodes;
    let incoming = || {
        timeline
            .messages
            .iter()
            .filter(|message| message.to == node)
    };
    let dropped: Vec<_> = incoming()
        .filter(|message| message.dropped().is_some())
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
            format!("dropped{}", active_faults(timeline, &dropped)),
        ),
        (duplicated, "delivered twice".to_owned()),
    ] {
        if count > 0 {
            let (messages, to) = (counted(count, "message"), &names[node]);
            sentences.push(format!(
                "In this run, {messages} to {to} {} {fate}.",
                was(count)
            ));
        }
    }
    let kill = |(node, time_ns): (usize, u64)| format!("{} at {}", names[node], seconds(time_ns));
    let kills: Vec<String> = timeline.kills().map(kill).collect();
    if !kills.is_empty() {
        sentences.push(format!("The nemesis killed {}.", abridged(kills)));
    }
    sentences
}

/// Explains two contradicting reads of one node by a kill between them, if there was one.
pub(super) fn kill_between(
    timeline: &Timeline<'_>,
    first: &Op,
    second: &Op,
) -> Option<Explanation> {
    let node = timeline.node(&second.node)?;
    let between = first.time_ns..=second.time_ns;
    let (_, time_ns) = timeline
        .kills()
        .find(|kill| kill.0 == node && between.contains(&kill.1))?;
    let (node, time) = (&second.node, seconds(time_ns));
    Some(Explanation {
        sentences: vec![format!("{node} was killed at {time}, between these reads.")],
        ..Explanation::default()
    })
}
