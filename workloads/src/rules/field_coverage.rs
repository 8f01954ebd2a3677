//! Finds the fields, values, types and nodes that a rule names but no message has. A misspelled
//! name would let the rule pass without ever matching.

use std::collections::BTreeSet;

use protocol::RawValue;

use super::message::RawFields;
use super::rule::{MessagePattern, Rule, RuleCondition};
use crate::options::similar_names;
use crate::syntax::pattern::Pattern;

/// The maximum number of actual field names to keep for a suggestion.
const MAX_NAMES: usize = 50;

/// The advice for a list that was meant as a choice of values.
pub(super) const ALTERNATIVES_HINT: &str = "For alternatives, write a list of whole patterns";

/// The fields of one rule that no message has had so far.
pub(super) struct FieldCoverage<'a> {
    unseen: Vec<UnseenField<'a>>,
}

/// One step from a value to the values inside it.
#[derive(Clone, Copy)]
enum Parent<'a> {
    Field(&'a str),
    /// Any element of a list, or any value of an object whose key is a variable.
    Any,
}

struct UnseenField<'a> {
    /// The type of the messages that should have the field, or `None` for all types.
    kind: Option<&'a str>,
    /// The way to the objects that contain the field, outermost first.
    parents: Vec<Parent<'a>>,
    name: &'a str,
    /// The fields that those messages had in its place.
    others: BTreeSet<String>,
    /// The JSON of the value, if the pattern has a literal.
    literal: Option<String>,
    /// Whether the pattern matches only lists.
    is_list: bool,
    /// Whether the field has occurred, with a value that the pattern cannot match.
    has_occurred: bool,
    /// The expected value and a hint, if an actual value suggests a mistake in the pattern.
    near_miss: Option<String>,
}

impl<'a> FieldCoverage<'a> {
    /// Lists the fields of the rule's triggers.
    pub(super) fn new(rule: &'a Rule) -> Self {
        let mut coverage = Self { unseen: Vec::new() };
        for message in triggers(rule) {
            coverage.add_fields(&message.pattern, message.kind.as_deref(), &[]);
        }
        coverage
    }

    fn add_fields(&mut self, pattern: &'a Pattern, kind: Option<&'a str>, parents: &[Parent<'a>]) {
        for part in pattern.unnamed_parts() {
            self.add_fields(part, kind, &[parents, &[Parent::Any]].concat());
        }
        for (name, value) in pattern.fields() {
            match (parents, name) {
                ([], "type" | "src" | "dest") => {}
                ([], "in_reply_to") => self.add_fields(value, value.message_type(), &[]),
                _ => {
                    self.unseen.push(UnseenField {
                        kind,
                        parents: parents.to_vec(),
                        name,
                        others: BTreeSet::new(),
                        literal: match value {
                            Pattern::Literal(literal) => Some(literal.to_string()),
                            _ => None,
                        },
                        is_list: value.is_list(),
                        has_occurred: false,
                        near_miss: None,
                    });
                    self.add_fields(value, kind, &[parents, &[Parent::Field(name)]].concat());
                }
            }
        }
    }

    /// Records a message of the type `kind`. Takes no time once everything has occurred.
    pub(super) fn on_message(&mut self, kind: &str, fields: &RawFields<'_>) {
        self.unseen.retain_mut(|field| {
            if field.kind.is_some_and(|expected| expected != kind) {
                return true;
            }
            let is_seen = field.find_in(fields, 0);
            !is_seen
        });
    }

    /// Describes the first field or value that no message had, although some could have.
    pub(super) fn describe_gap(&self) -> Option<String> {
        let field = self.unseen.iter().find(|field| field.is_suspicious())?;
        let kind = field.kind.unwrap_or("message");
        let path = field.path();
        if let Some(near_miss) = &field.near_miss {
            return Some(format!("Not tested: no {kind} had `{path}` {near_miss}"));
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

impl UnseenField<'_> {
    /// Returns the names that lead to the field, as in `items[].count`.
    fn path(&self) -> String {
        let mut path = String::new();
        for parent in self.parents.iter().chain([&Parent::Field(self.name)]) {
            match parent {
                Parent::Field(name) if path.is_empty() => path += name,
                Parent::Field(name) => path += &format!(".{name}"),
                Parent::Any => path += "[]",
            }
        }
        path
    }

    /// Returns whether the field is in `value`, which is `depth` levels below the message.
    fn find_in_value(&mut self, value: &RawValue, depth: usize) -> bool {
        if let Some(Parent::Any) = self.parents.get(depth)
            && let Ok(elements) = serde_json::from_str::<Vec<&RawValue>>(value.get())
        {
            return elements
                .iter()
                .any(|inner| self.find_in_value(inner, depth + 1));
        }
        self.find_in(&RawFields::from_body(value), depth)
    }

    /// Returns whether the field had a similar value, or messages had only other fields.
    fn is_suspicious(&self) -> bool {
        self.near_miss.is_some() || (!self.has_occurred && !self.others.is_empty())
    }

    /// Returns whether the field is in `object`, which is `depth` levels below the message. If not,
    /// records the other fields.
    fn find_in(&mut self, object: &RawFields<'_>, depth: usize) -> bool {
        match self.parents.get(depth) {
            Some(Parent::Field(name)) => {
                let inner = object.get_raw(name);
                return inner.is_some_and(|inner| self.find_in_value(inner, depth + 1));
            }
            Some(Parent::Any) => {
                return object
                    .raw_values()
                    .any(|inner| self.find_in_value(inner, depth + 1));
            }
            None => {}
        }

        if let Some(actual) = object.get(self.name) {
            self.has_occurred = true;
            return self.compare_with(actual);
        }

        for (name, _) in object.iter() {
            if self.others.len() < MAX_NAMES && !self.others.contains(name) {
                self.others.insert(format!("{name:.40}"));
            }
        }
        false
    }

    /// Returns whether the JSON value `actual` shows that the pattern can match. If not, records
    /// any likely mistake.
    fn compare_with(&mut self, actual: &str) -> bool {
        if self.is_list {
            if actual != "null" && self.near_miss.is_none() {
                self.near_miss = Some(format!("as a list. {ALTERNATIVES_HINT}."));
            }
            return actual.starts_with('[');
        }

        let Some(literal) = &self.literal else {
            return true;
        };

        if literal == actual {
            return true;
        }
        if let Some(meant) = guess_meaning(literal, actual) {
            self.near_miss = Some(format!("= {literal}. Did you mean {meant}?"));
        }
        false
    }
}

/// Returns the pattern that `literal` probably stands for, if it differs from the `actual` value in
/// form and not only in content. Both are JSON.
fn guess_meaning(literal: &str, actual: &str) -> Option<String> {
    let text = literal.trim_matches('"');
    let actual_text = actual.trim_matches(['"', '/']);
    if text.trim_matches('/').eq_ignore_ascii_case(actual_text) {
        return Some(actual.to_owned());
    }

    if let Some(rest) = text.strip_prefix('{')
        && let Some(variable) = rest.strip_suffix('}')
        && variable.starts_with(char::is_alphabetic)
    {
        return Some(literal.to_lowercase());
    }

    let has_slashes = text.len() > 2 && text.starts_with('/') && text.ends_with('/');
    let may_be_path = actual.starts_with("\"/") && !text.contains(['^', '$', '|', '*']);
    let is_regex = has_slashes && !may_be_path;
    let is_string_for_number = text != literal && actual.parse::<f64>().is_ok();
    let is_condition = text.contains("..") || text.starts_with(['<', '>', '=', '!']);
    if is_regex || (is_string_for_number && is_condition) {
        return Some(format!("\"{{_: {text}}}\""));
    }

    if is_string_for_number && text.bytes().any(|byte| byte.is_ascii_digit()) {
        return Some("a number without quotes, or a range such as \"{_: 1..9}\"".to_owned());
    }
    None
}

/// Returns the patterns that must match for `rule` to be violated. A misspelling in any other
/// pattern makes the rule fail, so it cannot go unnoticed.
fn triggers(rule: &Rule) -> impl Iterator<Item = &MessagePattern> {
    let forbidden = match rule.condition {
        RuleCondition::NeverAfter => rule.related.as_slice(),
        _ => &[],
    };
    rule.when.iter().chain(forbidden)
}

/// Returns whether two names are at most one edit apart, ignoring case and punctuation.
/// Very short names are never typos of each other.
pub(crate) fn is_typo_of(written: &str, actual: &str) -> bool {
    let letters = |name: &str| name.to_lowercase().replace(['_', '-'], "");
    written.len() > 2 && strsim::osa_distance(&letters(written), &letters(actual)) <= 1
}

/// Describes a type of the rule that looks like a typo of one of the `sent` types. Any other absent
/// type may be one that the rule forbids.
pub(super) fn describe_misspelled_type(rule: &Rule, sent: &BTreeSet<String>) -> Option<String> {
    let is_named = |name: &str| {
        rule.patterns()
            .any(|pattern| pattern.kind.as_deref() == Some(name))
    };
    let is_http_type = |name: &str| ["request", "response"].contains(&name);
    let is_http = sent.contains("response") && sent.iter().all(|kind| is_http_type(kind));

    let absent_types = triggers(rule)
        .filter_map(|pattern| pattern.kind.as_deref())
        .filter(|kind| !sent.contains(*kind));
    for kind in absent_types {
        if is_http && !is_http_type(kind) {
            return Some(format!(
                "Not tested: HTTP messages have the types `request` and `response`. Did you mean \
                 body = {{ type = \"{kind}\" }}?"
            ));
        }
        let similar_type = sent
            .iter()
            .find(|actual| is_typo_of(kind, actual) && !is_named(actual));
        if let Some(actual) = similar_type {
            return Some(format!(
                "Not tested: no node sent the type `{kind}`. Did you mean `{actual}`?"
            ));
        }
    }
    None
}

/// Describes a `src` or `dest` of the rule that looks like the name of a node, but is not one.
pub(super) fn describe_unknown_node(rule: &Rule, nodes: &[String]) -> Option<String> {
    for trigger in triggers(rule) {
        for field in ["src", "dest"] {
            if let Some(name) = trigger.pattern.field(field).and_then(Pattern::as_str)
                && looks_like_node(name)
                && !nodes.iter().any(|node| node == name)
            {
                return Some(format!(
                    "Not tested: the rule names {name}, but the run has no such node."
                ));
            }
        }
    }
    None
}

/// Returns whether `name` has the form `n0`.
fn looks_like_node(name: &str) -> bool {
    name.strip_prefix('n')
        .is_some_and(|digits| digits.parse::<u32>().is_ok())
}
