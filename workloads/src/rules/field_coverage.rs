//! Finds the fields, values, types and nodes that a rule names but no message has. A misspelled
//! name would let the rule pass without ever matching.

use std::collections::BTreeSet;

use super::message::RawFields;
use super::rule::{MessagePattern, Rule, RuleCondition};
use crate::options::similar_names;
use crate::syntax::pattern::Pattern;

/// The maximum number of actual field names to keep for a suggestion.
const MAX_NAMES: usize = 50;

/// The advice for a list that was meant as a choice of values.
pub(super) const ALTERNATIVES_HINT: &str = "For alternatives, write a list of whole patterns";

/// The fields of one rule that no message has had so far.
pub(super) struct FieldCoverage<'a>(Vec<UnseenField<'a>>);

struct UnseenField<'a> {
    /// The type of the messages that should have the field, or `None` for all types.
    kind: Option<&'a str>,
    /// The names of the objects that contain the field, outermost first.
    parents: Vec<&'a str>,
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
        let mut coverage = Self(Vec::new());
        for message in triggers(rule) {
            coverage.add_fields(&message.pattern, message.kind.as_deref(), &[]);
        }
        coverage
    }

    fn add_fields(&mut self, pattern: &'a Pattern, kind: Option<&'a str>, parents: &[&'a str]) {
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
                        is_list: value.is_list(),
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
    /// Returns whether the field is in `object`, which is `depth` levels below the message. If not,
    /// records the other fields.
    fn find_in(&mut self, object: &RawFields<'_>, depth: usize) -> bool {
        if let Some(parent) = self.parents.get(depth) {
            let inner = object.get_raw(parent).map(RawFields::from_body);
            return inner.is_some_and(|inner| self.find_in(&inner, depth + 1));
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
        let Some(literal) = self.literal.as_ref().filter(|it| *it != actual) else {
            return true;
        };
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
    let is_string_for_number = text != literal && actual.parse::<f64>().is_ok();
    let is_condition = text.contains("..") || text.starts_with(['<', '>', '=', '!']);
    let is_regex = text.len() > 2
        && text.starts_with('/')
        && text.ends_with('/')
        && (text.contains(['^', '$', '|', '*']) || !actual.starts_with("\"/"));
    let variable = text.strip_prefix('{').and_then(|it| it.strip_suffix('}'));
    if text
        .trim_matches('/')
        .eq_ignore_ascii_case(actual.trim_matches(['"', '/']))
    {
        Some(actual.to_owned())
    } else if variable.is_some_and(|it| it.starts_with(char::is_alphabetic)) {
        Some(literal.to_lowercase())
    } else if is_regex || is_string_for_number && is_condition {
        Some(format!("\"{{_: {text}}}\""))
    } else {
        (is_string_for_number && text.contains(|it: char| it.is_ascii_digit()))
            .then(|| "a number without quotes, or a range such as \"{_: 1..9}\"".to_owned())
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
    let mut absent = triggers(rule)
        .filter_map(|pattern| pattern.kind.as_deref())
        .filter(|it| !sent.contains(*it));
    let is_http_type = |name: &str| ["request", "response"].contains(&name);
    let is_http = sent.contains("response") && sent.iter().all(|it| is_http_type(it));
    absent.find_map(|kind| {
        if is_http && !is_http_type(kind) {
            return Some(format!(
                "Not tested: HTTP messages have the types `request` and `response`. Did you mean \
                 body = {{ type = \"{kind}\" }}?"
            ));
        }
        let actual = sent
            .iter()
            .find(|it| is_typo_of(kind, it) && !is_named(it))?;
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
