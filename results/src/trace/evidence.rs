//! Traces how a written value propagated between nodes.
//!
//! The result is the message that first delivered the value to each node, plus the dropped messages
//! to nodes that never received it. Only values that were written exactly once can be traced. For
//! other updates, such as those of a counter, it is the messages that were lost right after them.

use std::collections::{BTreeMap, BTreeSet};

use checker::report::Anomaly;

use super::model::{Op, Trace};
use crate::run_dir::JournalEvent;

/// Maximum number of values traced per anomaly.
const MAX_VALUES: usize = 2;
/// Maximum number of dropped messages reported per node.
const MAX_DROPPED: usize = 3;
/// Maximum number of lost messages for updates that cannot be traced by their value.
const MAX_LOSSES: usize = 4;

/// The IDs of the messages that explain an anomaly.
pub(crate) struct EvidenceMessages {
    /// The anomaly's own messages, and the requests and responses of its operations.
    pub(crate) direct: Vec<u64>,
    /// The messages that propagated the values of its operations.
    pub(crate) related: Vec<u64>,
}

impl Trace {
    /// Returns the messages that explain `anomaly`.
    pub(crate) fn evidence_messages(&self, anomaly: &Anomaly) -> EvidenceMessages {
        let mut lines = BTreeSet::new();
        for index in &anomaly.ops {
            lines.insert(index + 1);
        }
        let ops: Vec<&Op> = self
            .ops
            .iter()
            .filter(|op| lines.contains(&op.line))
            .collect();

        let mut direct = anomaly.messages.clone();
        direct.extend(ops.iter().filter_map(|op| op.request));
        direct.extend(ops.iter().filter_map(|op| op.response));
        direct.sort_unstable();
        direct.dedup();

        let mut related = Vec::new();
        let traceable_ops = ops.iter().filter(|op| self.has_unique_argument(op));
        for op in traceable_ops.take(MAX_VALUES) {
            related.extend(self.trace_propagation(&op.argument, op.request));
        }

        if related.is_empty() && !ops.is_empty() {
            related = self.find_losses(anomaly, &direct);
        }

        EvidenceMessages { direct, related }
    }

    /// Returns the IDs of the last messages that were dropped before the `direct` ones ended, each
    /// with the request of the update that preceded it. Prefers those to the nodes that were asked.
    fn find_losses(&self, anomaly: &Anomaly, direct: &[u64]) -> Vec<u64> {
        let witness = BTreeSet::from_iter(anomaly.witness.iter().map(|index| index + 1));
        let updates: BTreeSet<u64> = self
            .ops
            .iter()
            .filter(|op| op.argument != "null")
            .filter(|op| witness.is_empty() || witness.contains(&op.line))
            .filter_map(|op| op.request)
            .collect();

        // The last update on each node, and the receivers to which it has lost a message since.
        let mut latest: BTreeMap<usize, (u64, BTreeSet<usize>)> = BTreeMap::new();
        let mut asked = BTreeSet::new();
        let mut losses = Vec::new();
        for step in &self.events {
            if !matches!(step.event, JournalEvent::Send | JournalEvent::Drop) {
                continue;
            }
            let message = &self.messages[step.subject];
            if Some(&message.id) > direct.last() {
                continue;
            }

            if step.event == JournalEvent::Drop {
                if let Some((request, receivers)) = latest.get_mut(&message.src)
                    && *request < message.id
                    && receivers.insert(message.dest)
                {
                    losses.push((message.dest, [*request, message.id]));
                }
            } else if direct.contains(&message.id) {
                asked.insert(message.dest);
            }
            if step.event == JournalEvent::Send && updates.contains(&message.id) {
                latest.insert(message.dest, (message.id, BTreeSet::new()));
            }
        }

        if losses.iter().any(|(dest, _)| asked.contains(dest)) {
            losses.retain(|(dest, _)| asked.contains(dest));
        }
        let earlier = losses.len().saturating_sub(MAX_LOSSES);
        losses.drain(earlier..).flat_map(|(_, ids)| ids).collect()
    }

    /// Returns whether `op` has an argument that no other operation has.
    fn has_unique_argument(&self, op: &Op) -> bool {
        if op.argument == "null" {
            return false;
        }
        let second_use = self
            .ops
            .iter()
            .filter(|other| other.argument == op.argument)
            .nth(1);
        second_use.is_none()
    }

    /// Returns the IDs of the messages that first carried `value` to each node, followed by dropped
    /// ones to nodes that it never reached. `request` is the ID of the client request that wrote
    /// it.
    fn trace_propagation(&self, value: &str, request: Option<u64>) -> Vec<u64> {
        let mut reached = BTreeSet::new();
        let mut path = Vec::new();
        let mut dropped: BTreeMap<usize, Vec<u64>> = BTreeMap::new();

        for step in &self.events {
            if !matches!(step.event, JournalEvent::Deliver | JournalEvent::Drop) {
                continue;
            }
            let message = &self.messages[step.subject];
            if Some(message.id) == request {
                reached.insert(message.dest);
                continue;
            }

            let is_to_unreached_node =
                message.dest < self.node_count && !reached.contains(&message.dest);
            let spreads_value = is_to_unreached_node
                && reached.contains(&message.src)
                && contains_value(&message.body, value);
            if !spreads_value {
                continue;
            }

            if step.event == JournalEvent::Drop {
                dropped.entry(message.dest).or_default().push(message.id);
            } else {
                reached.insert(message.dest);
                dropped.remove(&message.dest);
                path.push(message.id);
            }
        }

        for ids in dropped.values() {
            path.extend(ids.iter().take(MAX_DROPPED));
        }
        path
    }
}

/// Returns `true` if `body` contains `value` as a whole token, other than in `msg_id` or
/// `in_reply_to`.
pub(super) fn contains_value(body: &str, value: &str) -> bool {
    let is_token_char = |character: char| character.is_alphanumeric() || ".-".contains(character);

    body.match_indices(value).any(|(offset, _)| {
        let before = &body[..offset];
        let after = &body[offset + value.len()..];
        let is_whole_token = !before.ends_with(is_token_char) && !after.starts_with(is_token_char);

        let field = before.trim_end_matches([' ', ':', '"']);
        let is_message_id = field.ends_with("msg_id") || field.ends_with("in_reply_to");
        is_whole_token && !is_message_id
    })
}
