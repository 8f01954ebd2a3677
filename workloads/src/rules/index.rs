//! Which rules are about a type of message, and which of its fields they need.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::message::RawFields;
use super::rule::{ENVELOPE, MessagePattern, Rule, Verb};
use crate::pattern::{Name, Pattern};

/// See the module.
pub(super) struct Index {
    by_type: FxHashMap<Name, Interest>,
    /// For types that no pattern names.
    otherwise: Interest,
    /// The fields of each pattern of a request.
    requests: Vec<Vec<Name>>,
    /// Which vector clocks are kept: see [`Context`](super::context::Context).
    pub(super) needs_delivered: bool,
    pub(super) needs_read: bool,
}

/// The rules about a type, by number, and what they look at.
#[derive(Default)]
pub(super) struct Interest {
    pub(super) on_send: Vec<usize>,
    pub(super) on_deliver: Vec<usize>,
    pub(super) fields: Vec<Name>,
    pub(super) request: Vec<Name>,
    pub(super) envelope: Vec<Name>,
}

fn names(fields: &[(Name, Pattern)]) -> impl Iterator<Item = Name> {
    fields.iter().map(|(name, _)| *name)
}

impl Index {
    pub(super) fn of(rules: &[&Rule]) -> Self {
        let patterns = || rules.iter().flat_map(|rule| rule.patterns());
        let kinds = patterns().filter_map(|pattern| pattern.kind);
        let requests = patterns().filter(|pattern| !pattern.request.is_empty());
        let in_body = |name: &Name| !["src", "dest"].contains(name);
        let compares_nodes = |rule: &&Rule| {
            let is_local = rule.per.contains(&"src") || rule.per.contains(&"message");
            matches!(rule.verb, Verb::Rises { .. }) && !is_local
        };
        Self {
            by_type: kinds
                .map(|kind| (kind, Interest::of(rules, kind)))
                .collect(),
            otherwise: Interest::of(rules, ""),
            requests: requests
                .map(|one| names(&one.request).filter(in_body).collect())
                .collect(),
            needs_delivered: rules.iter().any(|rule| matches!(rule.verb, Verb::Needs(_))),
            needs_read: rules.iter().any(compares_nodes),
        }
    }

    pub(super) fn interest(&self, kind: &str) -> &Interest {
        self.by_type.get(kind).unwrap_or(&self.otherwise)
    }

    /// Whether a pattern names a type.
    pub(super) fn names(&self, kind: &str) -> bool {
        self.by_type.contains_key(kind)
    }

    /// Whether a message has all fields that some pattern of a request names.
    pub(super) fn may_be_request(&self, raw: &RawFields<'_>) -> bool {
        let has_all = |names: &Vec<Name>| names.iter().all(|name| raw.get(name).is_some());
        self.requests.iter().any(has_all)
    }
}

impl Interest {
    fn of(rules: &[&Rule], kind: &str) -> Self {
        let mut interest = Self::default();
        let [mut fields, mut request, mut envelope] = [const { BTreeSet::new() }; 3];
        let any = |patterns: &[MessagePattern]| patterns.iter().any(|one| one.concerns(kind));
        for (number, rule) in rules.iter().enumerate() {
            if !any(&rule.when) && !any(&rule.others) && rule.verb != Verb::Allowed {
                continue;
            }
            let awaits = match rule.verb {
                Verb::Lamport(_) | Verb::LeadsTo => any(&rule.when),
                Verb::NeverAfter => any(&rule.others),
                Verb::Needs(_) => rule.within_ns.is_some() && any(&rule.others),
                _ => false,
            };
            interest.on_send.push(number);
            interest.on_deliver.extend(awaits.then_some(number));
            envelope.extend(ENVELOPE.into_iter().filter(|name| rule.uses(name)));
            for pattern in rule.patterns().filter(|pattern| pattern.concerns(kind)) {
                fields.extend(names(&pattern.fields));
                request.extend(names(&pattern.request));
            }
        }
        [interest.fields, interest.request, interest.envelope] =
            [fields, request, envelope].map(Vec::from_iter);
        interest
    }
}
