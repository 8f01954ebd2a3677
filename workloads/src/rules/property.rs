//! The state of one rule during a run, and the violations found so far.

use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, FailureSite};
use checker::{canonical_json, json_integer};
use rustc_hash::FxHashMap;
use serde_json::Value;

use super::context::RuleContext;
use super::field_coverage::FieldCoverage;
use super::message::{Message, MessageMeta, ParticipantId};
use super::rule::Rule;
use crate::syntax::pattern::{Bindings, VarName};

/// The maximum number of characters in a violation's description. Values can be as long as whole
/// messages.
const MAX_CHARS: usize = 400;

/// The state machine that checks one rule against the messages that it applies to.
pub(super) trait Property: Send {
    /// Handles a message that a node or client sends.
    fn on_send(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        status: &mut RuleStatus<'_>,
    );

    /// Handles the first delivery of a message to a node.
    fn on_deliver(&mut self, _: &Message<'_>, _: &RuleContext, _: &mut RuleStatus<'_>) {}

    /// Handles a node being killed, which loses its in-memory state.
    fn on_kill(&mut self, _: ParticipantId) {}

    /// Returns whether a required message has yet to be sent.
    fn has_pending(&self) -> bool {
        false
    }

    /// Performs the final checks. Not called if the run was interrupted.
    fn finish(&mut self, _: &RuleContext, _: &mut RuleStatus<'_>) {}
}

/// The results of a rule so far.
pub(super) struct RuleStatus<'a> {
    pub(super) rule: &'a Rule,
    /// The number of times that the rule could have been violated.
    pub(super) checked_count: u64,
    pub(super) fields: FieldCoverage<'a>,
    pub(super) anomalies: AnomalyCollector,
    /// The reason that the result is unknown, if it is.
    pub(super) unknown_reason: Option<String>,
    /// Whether further violations are ignored, because an unreadable message may justify them.
    pub(super) is_abandoned: bool,
}

impl RuleStatus<'_> {
    /// Calls `check` for each match of `message` against the rule's `when` patterns. Ignores
    /// messages that were not sent by a node.
    pub(super) fn for_each_trigger(
        &mut self,
        message: &Message<'_>,
        context: &RuleContext,
        mut check: impl FnMut(&mut Self, &Bindings<'_>),
    ) {
        let rule = self.rule;
        if context.is_node(message.sent.src) {
            rule.for_each_match(&rule.when, message, |_, bindings| {
                self.checked_count += 1;
                check(self, bindings);
            });
        }
    }

    /// Records a violation by `node`. `witness` holds the offending message and the earlier
    /// messages that it conflicts with.
    pub(super) fn record_violation<'a>(
        &mut self,
        context: &RuleContext,
        node: ParticipantId,
        witness: impl IntoIterator<Item = &'a MessageMeta>,
        describe: impl FnOnce(&Rule) -> String,
    ) {
        if self.is_abandoned {
            return;
        }

        self.anomalies.push_with(|| {
            let description: String = describe(self.rule).chars().take(MAX_CHARS).collect();
            let title = &self.rule.title;
            let name = &context.names[node];
            let summary = format!("Rule \"{title}\" violated: {name} {description}.");

            let mut anomaly = Anomaly::new(AnomalyKind::BrokenRule, summary);
            anomaly.site = Some(Box::new(FailureSite {
                name: title.clone(),
                location: None,
            }));
            for sent in witness {
                if let Some(request) = sent.request {
                    anomaly.messages.push(request);
                }
                anomaly.messages.push(sent.id);
            }
            anomaly.messages.sort_unstable();
            anomaly.messages.dedup();
            anomaly.nodes.push(name.to_string());
            anomaly
        });
    }
}

/// A hash map keyed by the values of variables. Numbers are compared by value, so `1` equals `1.0`.
#[derive(Default)]
pub(super) struct GroupMap<T> {
    pub(super) values: Vec<T>,
    indices: FxHashMap<Box<[u8]>, usize>,
    key_buffer: Vec<u8>,
}

impl<T: Default> GroupMap<T> {
    /// Returns the group for a pattern index and the values of `names`, creating it if necessary.
    pub(super) fn get_or_insert(
        &mut self,
        pattern: usize,
        names: &[VarName],
        bindings: &Bindings<'_>,
    ) -> &mut T {
        let key = &mut self.key_buffer;
        key.clear();
        key.extend((pattern as u32).to_le_bytes());
        for name in names {
            append_to_key(key, bindings.get_or_null(name));
        }

        if let Some(&index) = self.indices.get(key.as_slice()) {
            return &mut self.values[index];
        }

        let index = self.values.len();
        self.indices.insert(key.as_slice().into(), index);
        self.values.push(T::default());
        &mut self.values[index]
    }
}

/// Appends a value to the key of a group, as a tag for its type, its length and its bytes.
fn append_to_key(key: &mut Vec<u8>, value: &Value) {
    const STRING: u8 = 0;
    const INTEGER: u8 = 1;
    const JSON: u8 = 2;

    let mut append = |tag: u8, bytes: &[u8]| {
        key.push(tag);
        key.extend((bytes.len() as u32).to_le_bytes());
        key.extend(bytes);
    };

    if let Value::String(text) = value {
        append(STRING, text.as_bytes());
    } else if let Some(number) = json_integer(value) {
        append(INTEGER, &number.to_le_bytes());
    } else {
        append(JSON, canonical_json(value).as_bytes());
    }
}
