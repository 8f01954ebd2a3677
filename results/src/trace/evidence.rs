//! Traces how a written value propagated between nodes.
//!
//! The result is the message that first delivered the value to each node, plus the dropped messages
//! to nodes that never received it. Only values that were written exactly once can be traced.

use std::collections::{BTreeMap, BTreeSet};

use checker::report::Anomaly;

use super::model::{Op, Trace};
use crate::run_dir::JournalEvent;

/// Maximum number of values traced per anomaly.
const MAX_VALUES: usize = 2;
/// Maximum number of dropped messages reported per node.
const MAX_DROPPED: usize = 3;

impl Trace {
    /// Returns two lists of message IDs. The first has the anomaly's own messages and the requests
    /// and responses of its operations. The second has the messages that propagated their values.
    pub(crate) fn evidence_messages(&self, anomaly: &Anomaly) -> (Vec<u64>, Vec<u64>) {
        let lines: BTreeSet<u64> = anomaly.ops.iter().map(|index| index + 1).collect();
        let ops: Vec<&Op> = self
            .ops
            .iter()
            .filter(|op| lines.contains(&op.line))
            .collect();
        let mut messages = anomaly.messages.clone();
        messages.extend(ops.iter().flat_map(|op| op.messages).flatten());
        messages.sort_unstable();
        messages.dedup();
        let is_unique = |op: &&&Op| {
            op.values[0] != "null"
                && self
                    .ops
                    .iter()
                    .filter(|other| other.values[0] == op.values[0])
                    .nth(1)
                    .is_none()
        };
        let written = ops.iter().filter(is_unique).take(MAX_VALUES);
        let related = written
            .flat_map(|op| self.trace_propagation(&op.values[0], op.messages[0]))
            .collect();
        (messages, related)
    }

    /// Returns the IDs of the messages that first carried `value` to each node, followed by dropped
    /// ones to nodes that it never reached. `request` is the ID of the client request that wrote
    /// it.
    fn trace_propagation(&self, value: &str, request: Option<u64>) -> Vec<u64> {
        let (mut reached, mut path) = (BTreeSet::new(), Vec::new());
        let mut dropped: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
        for step in self
            .events
            .iter()
            .filter(|step| matches!(step.event, JournalEvent::Deliver | JournalEvent::Drop))
        {
            let message = &self.messages[step.subject];
            let is_unreached_node =
                message.dest < self.node_count && !reached.contains(&message.dest);
            if Some(message.id) == request {
                reached.insert(message.dest);
            } else if is_unreached_node
                && reached.contains(&message.src)
                && contains_value(&message.body, value)
            {
                if step.event == JournalEvent::Drop {
                    dropped.entry(message.dest).or_default().push(message.id);
                } else {
                    reached.insert(message.dest);
                    dropped.remove(&message.dest);
                    path.push(message.id);
                }
            }
        }
        path.extend(
            dropped
                .values()
                .flat_map(|ids| ids.iter().take(MAX_DROPPED)),
        );
        path
    }
}

/// Returns `true` if `body` contains `value` as a whole token, other than in `msg_id` or
/// `in_reply_to`.
fn contains_value(body: &str, value: &str) -> bool {
    body.match_indices(value).any(|(at, _)| {
        let (before, after) = (&body[..at], &body[at + value.len()..]);
        let is_token_char = |c: char| c.is_alphanumeric() || ".-".contains(c);
        let field = before.trim_end_matches([' ', ':', '"']);
        !(before.ends_with(is_token_char)
            || after.starts_with(is_token_char)
            || field.ends_with("msg_id")
            || field.ends_with("in_reply_to"))
    })
}
