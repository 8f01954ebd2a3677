//! An index from message types to the rules that apply to them and the fields that those rules
//! need.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::message::RawFields;
use super::rule::{ENVELOPE_VARIABLES, MessagePattern, Rule, RuleCondition};
use crate::syntax::pattern::Pattern;

/// Maps each message type to the rules that apply to it.
pub(super) struct RuleIndex<'a> {
    by_type: FxHashMap<&'a str, Interest<'a>>,
    /// The entry for types that no pattern mentions.
    fallback: Interest<'a>,
    /// The field names in each `in_reply_to` request pattern.
    requests: Vec<Vec<&'a str>>,
    /// Whether some rule needs `RuleContext::delivered_clocks` to be maintained.
    pub(super) needs_delivered: bool,
    /// Whether some rule needs `RuleContext::read_clocks` to be maintained.
    pub(super) needs_read: bool,
}

/// The indices of the rules that apply to a message type, and the fields that they need.
pub(super) struct Interest<'a> {
    pub(super) on_send: Vec<usize>,
    pub(super) on_deliver: Vec<usize>,
    pub(super) fields: Vec<&'a str>,
    pub(super) request: Vec<&'a str>,
    pub(super) envelope: Vec<&'a str>,
}

fn field_names(fields: &[(String, Pattern)]) -> impl Iterator<Item = &str> {
    fields.iter().map(|(name, _)| name.as_str())
}

/// Returns whether a rule compares the values that different nodes send.
fn compares_nodes(rule: &Rule) -> bool {
    let is_local = rule
        .per
        .iter()
        .any(|name| name == "src" || name == "message");
    matches!(rule.condition, RuleCondition::Monotonic { .. }) && !is_local
}

impl<'a> RuleIndex<'a> {
    pub(super) fn new(rules: &[&'a Rule]) -> Self {
        let mut by_type = FxHashMap::default();
        let mut requests = Vec::new();
        for pattern in rules.iter().flat_map(|rule| rule.patterns()) {
            if let Some(kind) = pattern.kind.as_deref() {
                by_type.insert(kind, Interest::new(rules, kind));
            }
            if !pattern.request.is_empty() {
                let body_fields = field_names(&pattern.request)
                    .filter(|name| !["src", "dest"].contains(name))
                    .collect();
                requests.push(body_fields);
            }
        }

        Self {
            by_type,
            fallback: Interest::new(rules, ""),
            requests,
            needs_delivered: rules
                .iter()
                .any(|rule| matches!(rule.condition, RuleCondition::Needs(_))),
            needs_read: rules.iter().any(|rule| compares_nodes(rule)),
        }
    }

    /// Returns the rules and fields for messages of type `kind`.
    pub(super) fn interest(&self, kind: &str) -> &Interest<'a> {
        self.by_type.get(kind).unwrap_or(&self.fallback)
    }

    /// Returns whether any pattern mentions the type `kind`.
    pub(super) fn contains_type(&self, kind: &str) -> bool {
        self.by_type.contains_key(kind)
    }

    /// Returns whether a message has all the fields of some request pattern.
    pub(super) fn may_be_request(&self, raw: &RawFields<'_>) -> bool {
        let has_all = |names: &Vec<&str>| names.iter().all(|name| raw.get(name).is_some());
        self.requests.iter().any(has_all)
    }
}

impl<'a> Interest<'a> {
    fn new(rules: &[&'a Rule], kind: &str) -> Self {
        let mut on_send = Vec::new();
        let mut on_deliver = Vec::new();
        let mut fields = BTreeSet::new();
        let mut request = BTreeSet::new();
        let mut envelope = BTreeSet::new();

        let matches_type = |pattern: &MessagePattern| pattern.matches_type(kind);
        for (rule_index, rule) in rules.iter().enumerate() {
            let is_trigger = rule.when.iter().any(matches_type);
            let is_related = rule.related.iter().any(matches_type);
            if !is_trigger && !is_related && rule.condition != RuleCondition::Allowed {
                continue;
            }

            on_send.push(rule_index);
            let needs_delivery = match rule.condition {
                RuleCondition::Lamport(_) | RuleCondition::LeadsTo => is_trigger,
                RuleCondition::NeverAfter => is_related,
                RuleCondition::Needs(_) => rule.within_ns.is_some() && is_related,
                _ => false,
            };
            if needs_delivery {
                on_deliver.push(rule_index);
            }

            for name in ENVELOPE_VARIABLES {
                if rule.uses_variable(name) {
                    envelope.insert(name);
                }
            }
            for pattern in rule.patterns().filter(|pattern| pattern.matches_type(kind)) {
                fields.extend(field_names(&pattern.fields));
                request.extend(field_names(&pattern.request));
            }
        }

        Self {
            on_send,
            on_deliver,
            fields: fields.into_iter().collect(),
            request: request.into_iter().collect(),
            envelope: envelope.into_iter().collect(),
        }
    }
}
