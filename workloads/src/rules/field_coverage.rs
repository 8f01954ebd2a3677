//! Finds the fields that a rule names but no message has. Such a name is probably misspelled, and
//! would let the rule pass without ever matching.

use std::collections::BTreeSet;

use super::message::RawFields;
use super::rule::{Rule, RuleCondition};
use crate::options::similar_names;
use crate::syntax::pattern::Pattern;

/// The maximum number of actual field names to keep for a suggestion.
const MAX_NAMES: usize = 50;

/// The fields of one rule that no message has had so far.
pub(super) struct FieldCoverage(Vec<UnseenField>);

struct UnseenField {
    /// The type of the messages that should have the field, or `None` for all types.
    kind: Option<&'static str>,
    /// The names of the objects that contain the field, outermost first.
    parents: Vec<&'static str>,
    name: &'static str,
    /// The fields that those messages had in its place.
    others: BTreeSet<String>,
}

impl FieldCoverage {
    /// Lists the fields of the patterns that must match for `rule` to be violated. A misspelling in
    /// any other pattern makes the rule fail, so it cannot go unnoticed.
    pub(super) fn new(rule: &'static Rule) -> Self {
        let mut coverage = Self(Vec::new());
        let related = rule.related.iter();
        let forbidden = related.filter(|_| rule.condition == RuleCondition::NeverAfter);
        for message in rule.when.iter().chain(forbidden) {
            coverage.add_fields(&message.pattern, message.kind, &[]);
        }
        coverage
    }

    fn add_fields(
        &mut self,
        pattern: &'static Pattern,
        kind: Option<&'static str>,
        parents: &[&'static str],
    ) {
        for (name, value) in pattern.fields() {
            match (parents, name) {
                ([], "type" | "src" | "dest") => {}
                ([], "in_reply_to") => self.add_fields(value, value.message_type(), &[]),
                _ => {
                    self.0.push(UnseenField {
                        kind,
                        parents: parents.to_vec(),
                        name,
                        others: BTreeSet::new(),
                    });
                    self.add_fields(value, kind, &[parents, &[name]].concat());
                }
            }
        }
    }

    /// Records a message of the type `kind`. Takes no time once every field has occurred.
    pub(super) fn on_message(&mut self, kind: &str, fields: &RawFields<'_>) {
        self.0
            .retain_mut(|it| it.kind.is_some_and(|own| own != kind) || !it.find_in(fields, 0));
    }

    /// Describes the first field that was missing from all messages that could have had it.
    pub(super) fn describe_gap(&self) -> Option<String> {
        let field = self.0.iter().find(|it| !it.others.is_empty())?;
        let others = Vec::from_iter(field.others.iter().map(String::as_str));
        let hint = match similar_names(field.name, &others).first() {
            Some(name) => format!("Did you mean `{name}`?"),
            None => format!("The actual fields are {}.", others.join(", ")),
        };
        let kind = field.kind.unwrap_or("message");
        let path = [&field.parents[..], &[field.name]].concat().join(".");
        Some(format!(
            "Not tested: no {kind} had the field `{path}`. {hint}"
        ))
    }
}

impl UnseenField {
    /// Returns whether the field is in `object`, which is `depth` levels below the message. If not,
    /// records the other fields.
    fn find_in(&mut self, object: &RawFields<'_>, depth: usize) -> bool {
        if let Some(parent) = self.parents.get(depth) {
            let inner = object.get_raw(parent).map(RawFields::from_body);
            return inner.is_some_and(|inner| self.find_in(&inner, depth + 1));
        }
        for (name, _) in object.iter() {
            if self.others.len() < MAX_NAMES && !self.others.contains(name) {
                self.others.insert(format!("{name:.40}"));
            }
        }
        object.get(self.name).is_some()
    }
}
