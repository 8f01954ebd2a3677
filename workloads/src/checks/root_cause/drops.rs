//! Finds the dropped messages that carried missing updates.

use std::collections::BTreeSet;

use super::strategy::StrategyFit;
use super::timeline::Timeline;

/// Dropped messages that would have delivered missing updates to a node.
#[derive(Default)]
pub(super) struct DroppedMessages {
    /// The indices of the dropped messages in the timeline.
    pub(super) messages: Vec<usize>,
    /// The number of missing updates that the messages carried.
    pub(super) update_count: usize,
    /// Whether it is certain that no update was resent to the same node.
    pub(super) is_never_resent: bool,
}

impl DroppedMessages {
    /// Returns the drops on which all fitted strategies agree. `nodes` are the nodes that lack the
    /// updates.
    pub(super) fn find(
        timeline: &Timeline<'_>,
        fits: &[StrategyFit],
        missing: &BTreeSet<usize>,
        nodes: &[usize],
    ) -> Self {
        let mut messages = Vec::new();
        let mut updates = BTreeSet::new();
        // Pairs of an update and the node to which it was sent.
        let mut attempts = BTreeSet::new();
        let mut may_be_resent = false;

        for (index, message) in timeline.messages.iter().enumerate() {
            if message.drop_event().is_none() {
                // A message without a known purpose may be a retransmission that had no effect.
                let is_empty = |fit: &StrategyFit| fit.carried_updates(timeline, index).is_empty();
                let is_candidate = nodes.contains(&message.to) && !message.is_response;
                may_be_resent |= is_candidate && !attempts.is_empty() && fits.iter().all(is_empty);
                continue;
            }

            let by_fit: Vec<_> = fits
                .iter()
                .map(|fit| needed_updates(timeline, fit, index, missing, nodes))
                .collect();
            let agreed_updates = intersection(&by_fit);
            let fits_disagree = by_fit
                .iter()
                .any(|needed| needed.len() > agreed_updates.len());
            may_be_resent |= fits_disagree;

            if !agreed_updates.is_empty() {
                messages.push(index);
            }
            for update in agreed_updates {
                updates.insert(update);
                let is_first_attempt = attempts.insert((update, message.to));
                may_be_resent |= !is_first_attempt;
            }
        }

        Self {
            messages,
            update_count: updates.len(),
            is_never_resent: !may_be_resent,
        }
    }
}

/// Returns the `missing` updates that a message carried according to `fit`, and that its receiver
/// lacked. The receiver must be one of `lacking_nodes`, or be able to relay the updates.
fn needed_updates(
    timeline: &Timeline<'_>,
    fit: &StrategyFit,
    message_index: usize,
    missing: &BTreeSet<usize>,
    lacking_nodes: &[usize],
) -> BTreeSet<usize> {
    let message = &timeline.messages[message_index];
    let mut updates = BTreeSet::new();
    if !fit.relays && !lacking_nodes.contains(&message.to) {
        return updates;
    }

    for &update in fit.carried_updates(timeline, message_index) {
        // No read shows whether a message carried an update that its receiver had.
        let erased_ns = fit.erased_at_ns.get(&(message.to, update));
        let is_erased_later = erased_ns.is_some_and(|time_ns| *time_ns > message.send.time_ns);
        let is_lacking = fit.counts[message.to][update] == 0 && !is_erased_later;
        if is_lacking && missing.contains(&update) {
            updates.insert(update);
        }
    }
    updates
}

/// Returns the updates that are in all sets, or nothing if there are no sets.
fn intersection(sets: &[BTreeSet<usize>]) -> Vec<usize> {
    let Some((first, others)) = sets.split_first() else {
        return Vec::new();
    };
    first
        .iter()
        .copied()
        .filter(|update| others.iter().all(|set| set.contains(update)))
        .collect()
}
