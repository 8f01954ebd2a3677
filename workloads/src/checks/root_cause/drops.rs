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
        let mut drops = Self::default();
        // Pairs of an update and the node to which it was sent.
        let mut attempts = BTreeSet::new();
        let mut may_be_resent = false;
        for (at, message) in timeline.messages.iter().enumerate() {
            let is_to_lacking_node = nodes.contains(&message.to);
            let needed = |fit: &StrategyFit| -> BTreeSet<usize> {
                let lacks = |update: &usize| {
                    // No read shows whether a message carried an update that its receiver had.
                    let erased_ns = fit.erased_at_ns.get(&(message.to, *update));
                    fit.counts[message.to][*update] == 0
                        && erased_ns.is_none_or(|erased_ns| *erased_ns <= message.send.time_ns)
                };
                let carried = fit.carried_updates(timeline, at).iter().copied();
                let carried = carried.filter(|_| fit.relays || is_to_lacking_node);
                carried
                    .filter(lacks)
                    .filter(|update| missing.contains(update))
                    .collect()
            };
            if message.drop_event().is_none() {
                // A message without a known purpose may be a retransmission that had no effect.
                let is_empty = |fit: &StrategyFit| fit.carried_updates(timeline, at).is_empty();
                let is_candidate = is_to_lacking_node && !message.is_response;
                may_be_resent |= is_candidate && !attempts.is_empty() && fits.iter().all(is_empty);
                continue;
            }
            let by_fit: Vec<_> = fits.iter().map(needed).collect();
            let is_agreed = |update: &&usize| by_fit.iter().all(|all| all.contains(update));
            let agreed: Vec<_> = by_fit.iter().take(1).flatten().filter(is_agreed).collect();
            may_be_resent |= by_fit.iter().any(|all| all.len() > agreed.len());
            drops.messages.extend((!agreed.is_empty()).then_some(at));
            for update in agreed {
                may_be_resent |= !attempts.insert((*update, message.to));
            }
        }
        drops.is_never_resent = !may_be_resent;
        drops.update_count = BTreeSet::from_iter(attempts.iter().map(|(update, _)| update)).len();
        drops
    }
}
