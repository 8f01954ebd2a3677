//! How far a value got: the message that first brought it to each node, and those that were lost on
//! the way to nodes that never got it. Only a value that was written once can be followed.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{Finding, Op, Trace};
use crate::run_dir::JournalEvent;

/// Maximum number of values that are followed for one anomaly, and of losses for each node.
const MAX_VALUES: usize = 2;
const MAX_LOST: usize = 3;

impl Trace {
    /// Adds the messages of its operations, and the ways of their values.
    pub(super) fn with_evidence(&self, mut finding: Finding) -> Finding {
        let ops: Vec<&Op> = self
            .ops
            .iter()
            .filter(|op| finding.lines.contains(&op.line))
            .collect();
        finding
            .messages
            .extend(ops.iter().flat_map(|op| op.messages).flatten());
        finding.messages.sort_unstable();
        finding.messages.dedup();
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
        finding.related = written
            .flat_map(|op| self.way_of(&op.values[0], op.messages[0]))
            .collect();
        finding
    }

    fn way_of(&self, value: &str, request: Option<u64>) -> Vec<u64> {
        let (mut reached, mut way) = (BTreeSet::new(), Vec::new());
        let mut lost: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
        for step in self
            .steps
            .iter()
            .filter(|step| matches!(step.event, JournalEvent::Deliver | JournalEvent::Drop))
        {
            let message = &self.messages[step.about];
            let is_news = message.dest < self.node_count && !reached.contains(&message.dest);
            if Some(message.id) == request {
                reached.insert(message.dest);
            } else if is_news && reached.contains(&message.src) && carries(&message.body, value) {
                if step.event == JournalEvent::Drop {
                    lost.entry(message.dest).or_default().push(message.id);
                } else {
                    reached.insert(message.dest);
                    lost.remove(&message.dest);
                    way.push(message.id);
                }
            }
        }
        way.extend(lost.values().flat_map(|ids| ids.iter().take(MAX_LOST)));
        way
    }
}

/// Whether a value stands in a body as a whole, and not as the number of a message.
fn carries(body: &str, value: &str) -> bool {
    body.match_indices(value).any(|(at, _)| {
        let (before, after) = (&body[..at], &body[at + value.len()..]);
        let goes_on = |c: char| c.is_alphanumeric() || ".-".contains(c);
        let field = before.trim_end_matches([' ', ':', '"']);
        !(before.ends_with(goes_on)
            || after.starts_with(goes_on)
            || field.ends_with("msg_id")
            || field.ends_with("in_reply_to"))
    })
}
