//! The definition of a rule, and matching of its patterns against messages.

use std::collections::BTreeSet;

use super::message::Message;
use crate::syntax::pattern::{Bindings, Pattern, VarName, match_all};

/// The variables that every message binds implicitly.
pub(super) const ENVELOPE_VARIABLES: [&str; 4] = ["src", "dest", "type", "message"];

/// A condition that must hold whenever a node sends a matching message.
#[derive(Debug)]
pub(crate) struct Rule {
    /// A one-sentence statement of the rule, without the final period.
    pub(crate) title: String,
    /// The patterns of the messages that trigger the rule.
    pub(super) when: Vec<MessagePattern>,
    pub(super) condition: RuleCondition,
    /// The patterns that the condition refers to, such as those of `needs`.
    pub(super) related: Vec<MessagePattern>,
    /// The variables by which messages are grouped.
    pub(crate) per: Vec<VarName>,
    /// The time window, which extends backward or forward depending on the condition.
    pub(super) within_ns: Option<u64>,
    /// Whether only the last pass of final operations counts.
    pub(crate) is_eventual: bool,
    /// Variables that are embedded in a string in some pattern. For these, `7` and `"7"` are equal.
    pub(super) interpolated_variables: BTreeSet<VarName>,
}

/// The condition that a rule imposes on matching messages.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum RuleCondition {
    /// All messages of a group have the same value.
    SameValue(VarName),
    /// The values in a group never decrease. With `strictly`, they must increase.
    Monotonic { variable: VarName, strictly: bool },
    /// The value exceeds every value that its sender has received (a Lamport clock).
    Lamport(VarName),
    /// Bounded existence: limits the number of messages or the sum of a variable, minus that of the
    /// related messages.
    AtMost { limit: u64, sum: Option<VarName> },
    /// Precedence: enough related messages happened before.
    Needs(Quorum),
    /// Absence: no related message happened before.
    NeverAfter,
    /// Response: a related message follows.
    LeadsTo,
    /// Nodes send each other only messages that match a related pattern.
    Allowed,
}

/// The number of earlier messages or nodes that a `needs` rule requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quorum {
    /// A number of messages.
    Messages(usize),
    /// A number of distinct nodes that sent or received the messages.
    Nodes(usize),
    Majority,
    All,
}

impl Quorum {
    /// Returns the required number of messages or nodes, in a cluster of `node_count` nodes.
    pub(super) fn size(self, node_count: usize) -> usize {
        match self {
            Self::Messages(count) | Self::Nodes(count) => count,
            Self::Majority => node_count / 2 + 1,
            Self::All => node_count,
        }
    }
}

/// A message pattern, split up so that messages of other types can be skipped quickly.
#[derive(Debug)]
pub(super) struct MessagePattern {
    pub(super) pattern: Pattern,
    pub(super) kind: Option<String>,
    pub(super) fields: Vec<(String, Pattern)>,
    /// The patterns for the fields of the request, if `in_reply_to` is an object pattern.
    pub(super) request: Vec<(String, Pattern)>,
    /// The variables that this pattern shares with `when`.
    pub(super) shared: Vec<VarName>,
}

impl MessagePattern {
    /// Splits a pattern into its type, its own fields and the fields of its request.
    pub(super) fn new(pattern: Pattern) -> Self {
        let mut fields = Vec::new();
        let mut request = Vec::new();
        for (name, field) in pattern.fields() {
            match name {
                "type" if field.as_str().is_some() => {}
                "in_reply_to" if matches!(field, Pattern::Map(_)) => {
                    for (request_name, request_field) in field.fields() {
                        request.push((request_name.into(), request_field.clone()));
                    }
                }
                _ => fields.push((name.into(), field.clone())),
            }
        }

        Self {
            kind: pattern.message_type().map(str::to_owned),
            pattern,
            fields,
            request,
            shared: Vec::new(),
        }
    }

    /// Returns whether a message of type `kind` can match.
    pub(super) fn matches_type(&self, kind: &str) -> bool {
        self.kind.as_ref().is_none_or(|expected| expected == kind)
    }

    /// Returns whether the pattern captures the variable `name`, or needs it as an operand.
    fn mentions(&self, name: &str) -> bool {
        let variables = self.pattern.variables();
        if variables.contains(name) {
            return true;
        }

        // With all other variables bound, only `name` can be an unbound operand.
        let mut other_variables = variables
            .into_iter()
            .chain(ENVELOPE_VARIABLES)
            .filter(|variable| *variable != name)
            .map(VarName::from)
            .collect();

        self.pattern
            .first_unbound_operand(&mut other_variables)
            .is_some()
    }
}

impl Rule {
    /// Returns the `when` patterns followed by the related patterns.
    pub(super) fn patterns(&self) -> impl Iterator<Item = &MessagePattern> {
        self.when.iter().chain(&self.related)
    }

    /// Formats all patterns for display.
    pub(super) fn format_patterns(&self) -> Vec<String> {
        self.patterns()
            .map(|message| message.pattern.to_display_string(&Bindings::default()))
            .collect()
    }

    /// Formats all patterns for display, each prefixed with its role, such as `when` or `needs`.
    pub(crate) fn format_patterns_with_roles(&self) -> Vec<String> {
        let related_role = match self.condition {
            RuleCondition::AtMost { .. } => "minus",
            RuleCondition::Needs(_) => "needs",
            RuleCondition::NeverAfter => "never after",
            RuleCondition::LeadsTo => "leads to",
            _ => "allowed",
        };

        let mut lines = Vec::new();
        for (index, pattern) in self.format_patterns().into_iter().enumerate() {
            let is_trigger = index < self.when.len();
            let role = if is_trigger { "when" } else { related_role };
            lines.push(format!("{role} {pattern}"));
        }
        lines
    }

    /// Returns whether the rule uses the variable `name`.
    pub(super) fn uses_variable(&self, name: &str) -> bool {
        let is_in_condition = match &self.condition {
            RuleCondition::SameValue(variable)
            | RuleCondition::Lamport(variable)
            | RuleCondition::AtMost {
                sum: Some(variable),
                ..
            }
            | RuleCondition::Monotonic { variable, .. } => variable == name,
            _ => false,
        };
        is_in_condition
            || self.per.iter().any(|variable| variable == name)
            || self.patterns().any(|pattern| pattern.mentions(name))
    }

    /// Returns whether every message that matches `when` violates the rule.
    pub(super) fn forbids_messages(&self) -> bool {
        match &self.condition {
            RuleCondition::AtMost { limit, sum } => {
                *limit == 0 && sum.is_none() && self.related.is_empty()
            }
            _ => false,
        }
    }

    /// Calls `on_match` with the pattern's index and the bindings for each match of `message`
    /// against `patterns`.
    pub(super) fn for_each_match(
        &self,
        patterns: &[MessagePattern],
        message: &Message<'_>,
        mut on_match: impl FnMut(usize, &Bindings<'_>),
    ) {
        for (index, pattern) in patterns.iter().enumerate() {
            if !pattern.matches_type(message.kind) {
                continue;
            }

            let request_value = |name: &str| message.request.as_ref()?.get(name);
            let request_fields = pattern
                .request
                .iter()
                .map(|(name, field)| (field, request_value(name)));
            let own_fields = pattern
                .fields
                .iter()
                .map(|(name, field)| (field, message.fields.get(name)));
            let fields = request_fields.chain(own_fields);

            let mut envelope = Bindings::from_borrowed(message.envelope.iter());
            match_all(fields, &mut envelope, &mut |bindings| {
                if self.interpolated_variables.is_empty() {
                    on_match(index, bindings);
                } else {
                    let mut bindings = bindings.clone();
                    bindings.restore_numbers(&self.interpolated_variables);
                    on_match(index, &bindings);
                }
                // Continue with the next match.
                false
            });
        }
    }

    /// Formats the related patterns, with their shared variables replaced by the values in
    /// `bindings`.
    pub(super) fn format_related(&self, bindings: &Bindings<'_>) -> String {
        let mut alternatives = Vec::new();
        for message in &self.related {
            let values = message
                .shared
                .iter()
                .map(|name| (name.as_str(), bindings.get_or_null(name)));
            let shared_bindings = Bindings::from_borrowed(values);
            alternatives.push(message.pattern.to_display_string(&shared_bindings));
        }
        alternatives.join(" or ")
    }

    /// Formats the values that identify a group, as in ` for term 3`. Returns an empty string if
    /// the rule has no `per`.
    pub(super) fn format_group(&self, bindings: &Bindings<'_>) -> String {
        if self.per.is_empty() {
            return String::new();
        }

        let values: Vec<String> = self
            .per
            .iter()
            .map(|name| format!("{name} {}", bindings.get_or_null(name)))
            .collect();
        format!(" for {}", values.join(", "))
    }
}
