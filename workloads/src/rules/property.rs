//! The state of one rule during a run, and what it has found.

use checker::run::{Anomaly, Findings};
use checker::{canonical, integer};
use rustc_hash::FxHashMap;
use serde_json::Value;

use super::context::Context;
use super::message::{Message, Participant, Sent};
use super::rule::Rule;
use crate::pattern::{Bindings, Name};

/// Maximum number of characters of a finding: values can be as long as messages.
const MAX_CHARS: usize = 400;

/// A fold over the messages that a rule is about.
pub(super) trait Property: Send {
    /// A node or a client sends a message.
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally);

    /// A message reaches a node for the first time.
    fn delivered(&mut self, _: &Message<'_>, _: &Context, _: &mut Tally) {}

    /// A node is killed, with all that it has in memory.
    fn killed(&mut self, _: Participant) {}

    /// Whether a message is still due.
    fn is_waiting(&self) -> bool {
        false
    }

    /// The run has come to its regular end.
    fn finish(&mut self, _: &Context, _: &mut Tally) {}
}

/// What is known about a rule so far.
pub(super) struct Tally {
    pub(super) rule: &'static Rule,
    /// Number of times that it could have been broken.
    pub(super) tested: u64,
    pub(super) findings: Findings,
    /// Why it is undecided.
    pub(super) doubt: Option<String>,
}

impl Tally {
    /// Calls `judge` for each way in which the message of a node fits `when`.
    pub(super) fn when(
        &mut self,
        message: &Message<'_>,
        context: &Context,
        mut judge: impl FnMut(&mut Self, &Bindings<'_>),
    ) {
        let rule = self.rule;
        if context.is_node(message.sent.src) {
            rule.facts(&rule.when, message, |_, facts| {
                self.tested += 1;
                judge(self, facts);
            });
        }
    }

    /// Notes a violation by a node, with the wrong message after those that it contradicts.
    pub(super) fn broken<'a>(
        &mut self,
        context: &Context,
        node: Participant,
        witness: impl IntoIterator<Item = &'a Sent>,
        what: impl FnOnce(&Rule) -> String,
    ) {
        self.findings.add(|| {
            let what: String = what(self.rule).chars().take(MAX_CHARS).collect();
            let (title, node) = (&self.rule.title, &context.names[node]);
            let mut anomaly = Anomaly::new(
                "broken-rule",
                format!("Rule \"{title}\" violated: {node} {what}."),
            );
            for sent in witness {
                anomaly
                    .messages
                    .extend(sent.request.into_iter().chain([sent.id]));
            }
            anomaly.messages.sort_unstable();
            anomaly.messages.dedup();
            anomaly.nodes.push(node.to_string());
            anomaly
        });
    }
}

/// A hash table by the values of variables. Numbers are equal by value.
#[derive(Default)]
pub(super) struct Groups<T> {
    pub(super) all: Vec<T>,
    numbers: FxHashMap<Box<[u8]>, usize>,
    key: Vec<u8>,
}

impl<T: Default> Groups<T> {
    /// The group with these values, among those of one pattern.
    pub(super) fn of(&mut self, pattern: usize, names: &[Name], facts: &Bindings<'_>) -> &mut T {
        let key = &mut self.key;
        key.clear();
        key.extend((pattern as u32).to_le_bytes());
        let mut push = |tag: u8, bytes: &[u8]| {
            key.push(tag);
            key.extend((bytes.len() as u32).to_le_bytes());
            key.extend(bytes);
        };
        for value in names.iter().map(|name| facts.value(name)) {
            match (value, integer(value)) {
                (Value::String(text), _) => push(0, text.as_bytes()),
                (_, Some(number)) => push(1, &number.to_le_bytes()),
                _ => push(2, canonical(value).as_bytes()),
            }
        }
        let number = self.numbers.get(&key[..]).copied().unwrap_or_else(|| {
            self.numbers.insert(key[..].into(), self.all.len());
            self.all.push(T::default());
            self.all.len() - 1
        });
        &mut self.all[number]
    }
}
