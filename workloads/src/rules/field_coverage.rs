//! Finds the fields, values, types and nodes that a rule names but no message has. A misspelled
//! name would let the rule pass without ever matching.

use std::collections::BTreeSet;

use super::message::RawFields;
use super::rule::{MessagePattern, Rule, RuleCondition};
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
    /// The JSON of the value, if the pattern has a literal.
    literal: Option<String>,
    /// Whether the field has occurred, with another value than `literal`.
    has_occurred: bool,
    /// A value that differed from `literal` only in quotes or case.
    near_miss: Option<String>,
}

impl FieldCoverage {
    /// Lists the fields of the rule's triggers.
    pub(super) fn new(rule: &'static Rule) -> Self {
        let mut coverage = Self(Vec::new());
        for message in triggers(rule) {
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
                        literal: match value {
                            Pattern::Literal(it) => Some(it.to_string()),
                            _ => None,
                        },
                        has_occurred: false,
                        near_miss: None,
                    });
                    self.add_fields(value, kind, &[parents, &[name]].concat());
                }
            }
        }
    }

    /// Records a message of the type `kind`. Takes no time once everything has occurred.
    pub(super) fn on_message(&mut self, kind: &str, fields: &RawFields<'_>) {
        self.0
            .retain_mut(|it| it.kind.is_some_and(|own| own != kind) || !it.find_in(fields, 0));
    }

    /// Describes the first field or value that no message had, although some could have.
    pub(super) fn describe_gap(&self) -> Option<String> {
        let field = self
            .0
            .iter()
            .find(|it| it.near_miss.is_some() || !it.has_occurred && !it.others.is_empty())?;
        let kind = field.kind.unwrap_or("message");
        let path = [&field.parents[..], &[field.name]].concat().join(".");
        if let (Some(literal), Some(actual)) = (&field.literal, &field.near_miss) {
            return Some(format!(
                "Not tested: no {kind} had `{path}` = {literal}. Did you mean {actual}?"
            ));
        }
        let others = Vec::from_iter(field.others.iter().map(String::as_str));
        let hint = match similar_names(field.name, &others).first() {
            Some(name) => format!("Did you mean `{name}`?"),
            None => format!("The actual fields are {}.", others.join(", ")),
        };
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
        if let Some(actual) = object.get(self.name) {
            self.has_occurred = true;
            let Some(literal) = self.literal.as_ref().filter(|it| *it != actual) else {
                return true;
            };
            if literal
                .trim_matches('"')
                .eq_ignore_ascii_case(actual.trim_matches('"'))
            {
                self.near_miss = Some(actual.to_owned());
            }
            return false;
        }
        for (name, _) in object.iter() {
            if self.others.len() < MAX_NAMES && !self.others.contains(name) {
                self.others.insert(format!("{name:.40}"));
            }
        }
        false
    }
}

/// Returns the patterns that must match for `rule` to be violated. A misspelling in any other
/// pattern makes the rule fail, so it cannot go unnoticed.
fn triggers(rule: &Rule) -> impl Iterator<Item = &MessagePattern> {
    let forbidden = rule
        .related
        .iter()
        .filter(|_| rule.condition == RuleCondition::NeverAfter);
    rule.when.iter().chain(forbidden)
}

/// Describes a type of the rule that is one edit away from one of the `sent` types, apart from case
/// and punctuation. Any other absent type may be one that the rule forbids.
pub(super) fn describe_misspelled_type(rule: &Rule, sent: &BTreeSet<String>) -> Option<String> {
    let letters = |name: &str| name.to_lowercase().replace(['_', '-'], "");
    let is_named = |name: &str| rule.patterns().any(|it| it.kind == Some(name));
    let mut absent = triggers(rule)
        .filter_map(|it| it.kind)
        .filter(|it| it.len() > 2 && !sent.contains(*it));
    absent.find_map(|kind| {
        let is_near = |it: &str| strsim::osa_distance(&letters(kind), &letters(it)) <= 1;
        let actual = sent.iter().find(|it| is_near(it) && !is_named(it))?;
        Some(format!(
            "Not tested: no node sent the type `{kind}`. Did you mean `{actual}`?"
        ))
    })
}

/// Describes a `src` or `dest` of the rule that looks like the name of a node, but is not one.
pub(super) fn describe_unknown_node(rule: &Rule, nodes: &[String]) -> Option<String> {
    let ends =
        triggers(rule).flat_map(|it| ["src", "dest"].map(|end| it.pattern.field(end)?.as_str()));
    let is_numbered = |name: &str| {
        name.strip_prefix('n')
            .is_some_and(|it| it.parse::<u32>().is_ok())
    };
    let name = ends
        .flatten()
        .find(|name| is_numbered(name) && nodes.iter().all(|it| it != name))?;
    Some(format!(
        "Not tested: the rule names {name}, but the run has no such node."
    ))
}
