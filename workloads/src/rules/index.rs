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
#[derive(Default)]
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

impl<'a> RuleIndex<'a> {
    pub(super) fn new(rules: &[&'a Rule]) -> Self {
        let patterns = || rules.iter().flat_map(|rule| rule.patterns());
        let kinds = patterns().filter_map(|pattern| pattern.kind.as_deref());
        let requests = patterns().filter(|pattern| !pattern.request.is_empty());
        let in_body = |name: &&str| !["src", "dest"].contains(name);
        let compares_nodes = |rule: &&Rule| {
            let is_local = rule
                .per
                .iter()
                .any(|name| name == "src" || name == "message");
            matches!(rule.condition, RuleCondition::Monotonic { .. }) && !is_local
        };
        Self {
            by_type: kinds
                .map(|kind| (kind, Interest::new(rules, kind)))
                .collect(),
            fallback: Interest::new(rules, ""),
            requests: requests
                .map(|one| field_names(&one.request).filter(in_body).collect())
                .collect(),
            needs_delivered: rules
                .iter()
                .any(|rule| matches!(rule.condition, RuleCondition::Needs(_))),
            needs_read: rules.iter().any(compares_nodes),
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
        let mut interest = Self::default();
        let [mut fields, mut request, mut envelope] = [const { BTreeSet::new() }; 3];
        let any = |patterns: &[MessagePattern]| patterns.iter().any(|one| one.matches_type(kind));
        for (rule_index, rule) in rules.iter().enumerate() {
            if !any(&rule.when) && !any(&rule.related) && rule.condition != RuleCondition::Allowed {
                continue;
            }
            let needs_delivery = match rule.condition {
                RuleCondition::Lamport(_) | RuleCondition::LeadsTo => any(&rule.when),
                RuleCondition::NeverAfter => any(&rule.related),
                RuleCondition::Needs(_) => rule.within_ns.is_some() && any(&rule.related),
                _ => false,
            };
            interest.on_send.push(rule_index);
            interest
                .on_deliver
                .extend(needs_delivery.then_some(rule_index));
            envelope.extend(
                ENVELOPE_VARIABLES
                    .into_iter()
                    .filter(|name| rule.uses_variable(name)),
            );
            for pattern in rule.patterns().filter(|pattern| pattern.matches_type(kind)) {
                fields.extend(field_names(&pattern.fields));
                request.extend(field_names(&pattern.request));
            }
        }
        [interest.fields, interest.request, interest.envelope] =
            [fields, request, envelope].map(Vec::from_iter);
        interest
    }
}
