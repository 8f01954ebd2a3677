//! Deserializes and validates the rules in a workload file.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::field_coverage::{ALTERNATIVES_HINT, is_typo_of};
use super::rule::{ENVELOPE_VARIABLES, MessagePattern, Quorum, Rule, RuleCondition};
use crate::options::{MAX_DURATION_S, MIN_POSITIVE};
use crate::syntax::pattern::raw::{one_or_many, parse_message, parse_pattern, validate_operands};
use crate::syntax::pattern::{Pattern, VarName, to_plain_string};
use crate::syntax::toml_file::TableCursor;

/// A rule about messages. It has `when` and exactly one condition, such as `one` or `needs`.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawRule {
    /// A one-sentence statement of the rule.
    title: Option<String>,
    /// The message pattern that the rule applies to, or a list of patterns.
    when: Option<Value>,
    /// The variables by which messages are grouped.
    per: Option<Value>,
    /// A variable that must have the same value in all messages of a group.
    one: Option<String>,
    /// The maximum number of messages in a group.
    at_most: Option<u64>,
    /// The variable whose values `at_most` adds up, instead of counting messages.
    sum: Option<String>,
    /// A message that decreases the count or sum that `at_most` limits.
    minus: Option<Value>,
    /// A variable whose value must strictly increase.
    rises: Option<String>,
    /// A variable whose value must never decrease.
    never_falls: Option<String>,
    /// A variable that must exceed every value that its sender has received (a Lamport clock).
    lamport: Option<String>,
    /// A message that must have happened before.
    needs: Option<Value>,
    /// A message that must not have happened before.
    never_after: Option<Value>,
    /// A message that must follow.
    leads_to: Option<Value>,
    /// The number of nodes that must have sent the `needs` message: "majority", "all" or a number.
    by: Option<Value>,
    /// The number of times that the `needs` message must have been sent.
    #[schemars(range(min = 1, max = 1_000_000))]
    at_least: Option<usize>,
    /// The rule's time window, in seconds.
    #[schemars(range(min = MIN_POSITIVE, max = MAX_DURATION_S))]
    within_s: Option<f64>,
    /// Whether the rule applies only to the final operations, which are repeated until it holds or
    /// `recovery` is over.
    #[serde(default)]
    eventually: bool,
}

/// The key of each condition, and the other keys that it can be combined with.
const CONDITIONS: [(&str, &[&str]); 8] = [
    ("one", &["per", "eventually"]),
    (
        "at_most",
        &["per", "within_s", "sum", "minus", "eventually"],
    ),
    ("rises", &["per"]),
    ("never_falls", &["per"]),
    ("lamport", &[]),
    ("needs", &["by", "at_least", "within_s"]),
    ("never_after", &["within_s"]),
    ("leads_to", &["within_s"]),
];

/// Parses a rule that only allows nodes to send each other the given messages.
pub(crate) fn parse_allowlist_rule(
    at: &mut TableCursor<'_, '_>,
    key: &str,
    messages: &Value,
) -> Rule {
    Rule {
        title: "Nodes send each other only the messages that the exercise allows".to_owned(),
        when: Vec::new(),
        condition: RuleCondition::Allowed,
        related: parse_patterns(at, key, messages),
        per: Vec::new(),
        within_ns: None,
        is_eventual: false,
        interpolated_variables: BTreeSet::new(),
    }
}

impl RawRule {
    /// Parses and validates the rule, reporting errors to `at`. Returns `None` if no rule can be
    /// built.
    pub(crate) fn parse(&self, at: &mut TableCursor<'_, '_>, name: &str) -> Option<Rule> {
        let Some(when) = &self.when else {
            at.error(
                "",
                "missing `when`: select the messages that this rule applies to, as in when = { \
                 type = \"...\" }",
            );
            return None;
        };
        let (when, key) = (parse_patterns(at, "when", when), condition_key(at)?);
        let (others_key, others) = match key {
            "needs" => (key, &self.needs),
            "never_after" => (key, &self.never_after),
            "leads_to" => (key, &self.leads_to),
            _ => ("minus", &self.minus),
        };
        let others = others
            .as_ref()
            .map(|others| parse_patterns(at, others_key, others));
        let mut others = others.unwrap_or_default();
        let in_when = common_variables(&when);
        for other in &mut others {
            other.shared = shared_variables(at, others_key, &other.pattern, &in_when);
        }
        let mut captured = vec![("when", in_when)];
        if self.minus.is_some() {
            captured.push(("minus", common_variables(&others)));
        }

        let per = self.per.iter().flat_map(one_or_many);
        let per = per
            .filter_map(|name| parse_variable(at, "per", &to_plain_string(name), &captured))
            .collect();
        let quorum = self.parse_quorum(at);
        let mut named =
            |key, text: &Option<String>| parse_variable(at, key, text.as_ref()?, &captured);
        let rises = |variable, strictly| RuleCondition::Monotonic { variable, strictly };
        let condition = match key {
            "one" => RuleCondition::SameValue(named(key, &self.one)?),
            "at_most" => RuleCondition::AtMost {
                limit: self.at_most?,
                sum: named("sum", &self.sum),
            },
            "rises" => rises(named(key, &self.rises)?, true),
            "never_falls" => rises(named(key, &self.never_falls)?, false),
            "lamport" => RuleCondition::Lamport(named(key, &self.lamport)?),
            "needs" => RuleCondition::Needs(quorum),
            "never_after" => RuleCondition::NeverAfter,
            _ => RuleCondition::LeadsTo,
        };
        let title = self.title.as_deref().unwrap_or(name);
        Some(Rule {
            title: title.trim_end_matches('.').to_owned(),
            interpolated_variables: when
                .iter()
                .chain(&others)
                .flat_map(|message| message.pattern.interpolated_variables())
                .map(VarName::from)
                .collect(),
            when,
            condition,
            related: others,
            per,
            within_ns: self.within_s.map(|s| (s * 1e9) as u64),
            is_eventual: self.eventually,
        })
    }

    fn parse_quorum(&self, at: &mut TableCursor<'_, '_>) -> Quorum {
        match (&self.by, self.by.as_ref().and_then(Value::as_u64)) {
            (None, _) => Quorum::Messages(self.at_least.unwrap_or(1)),
            (_, Some(nodes @ 1..)) => Quorum::Nodes(nodes as usize),
            (Some(value), _) if value == "majority" => Quorum::Majority,
            (Some(value), _) => {
                if value != "all" {
                    at.error("by", "expected \"majority\", \"all\", or a number of nodes");
                }
                Quorum::All
            }
        }
    }
}

/// Returns the key of the rule's only condition. Reports keys that have no effect with that
/// condition.
fn condition_key(at: &mut TableCursor<'_, '_>) -> Option<&'static str> {
    let found: Vec<_> = CONDITIONS
        .iter()
        .filter(|(verb, _)| at.contains_key(verb))
        .collect();
    let [(verb, keys)] = found[..] else {
        let found = match found.iter().map(|(verb, _)| *verb).collect::<Vec<_>>() {
            found if found.is_empty() => "none".to_owned(),
            found => found.join(" and "),
        };
        let all = CONDITIONS.map(|(verb, _)| verb).join(", ");
        at.error(
            "",
            format!("a rule needs `when` and exactly one of {all} (found {found})"),
        );
        return None;
    };
    let all: BTreeSet<&str> = CONDITIONS
        .iter()
        .flat_map(|(_, keys)| *keys)
        .copied()
        .collect();
    let others = all.into_iter().filter(|key| !keys.contains(key));
    let pairs = others.map(|key| (key, *verb));
    for (key, other) in pairs.chain([
        ("at_least", "by"),
        ("within_s", "minus"),
        ("eventually", "minus"),
    ]) {
        if at.contains_key(key) && at.contains_key(other) {
            at.error(
                key,
                format!("`{key}` has no effect with `{other}`: remove it"),
            );
        }
    }
    Some(verb)
}

/// Returns the variables of `pattern` that `when` has `captured`. Reports a likely typo of one,
/// which would match any value.
fn shared_variables(
    at: &mut TableCursor<'_, '_>,
    key: &str,
    pattern: &Pattern,
    captured: &BTreeSet<&str>,
) -> Vec<VarName> {
    let own = pattern.variables();
    for name in own
        .difference(captured)
        .filter(|it| !it.ends_with(char::is_numeric))
    {
        if let Some(meant) = captured.difference(&own).find(|it| is_typo_of(name, it)) {
            at.error(
                key,
                format!("`when` has no {{{name}}}: did you mean {{{meant}}}?"),
            );
        }
    }
    let shared = own.intersection(captured).copied();
    shared
        .filter(|name| !ENVELOPE_VARIABLES.contains(name))
        .map(VarName::from)
        .collect()
}

/// Reports a header field that can never match.
fn validate_names(at: &mut TableCursor<'_, '_>, key: &str, message: &Pattern) {
    let is_wildcard =
        |text: &str| text.starts_with('/') && text.ends_with('/') || text.contains(['*', '|']);
    for (name, field) in message.fields() {
        match name {
            "in_reply_to" if let Some(kind) = field.as_str() => {
                at.error(key, format!("write in_reply_to = {{ type = \"{kind}\" }}"));
            }
            "type" | "src" | "dest" if field.is_list() => {
                at.error(
                    key,
                    format!("`{name}` is never a list. {ALTERNATIVES_HINT}"),
                );
            }
            "type" | "src" | "dest" if field.as_str().is_some_and(is_wildcard) => {
                let hint = "Write a regular expression as \"{_: /^n/}\"";
                at.error(key, format!("this `{name}` is compared literally. {hint}"));
            }
            _ => {}
        }
    }
}

fn parse_patterns(at: &mut TableCursor<'_, '_>, key: &str, raw: &Value) -> Vec<MessagePattern> {
    if one_or_many(raw).is_empty() {
        at.error(
            key,
            "an empty list matches no message: add at least one pattern",
        );
    }
    let patterns = one_or_many(raw).iter().map(|value| {
        let message = parse_message(at, key, value);
        let parsed = MessagePattern::new(parse_pattern(at, key, message));
        if matches!(&parsed.pattern, Pattern::Map(all)
            if all.len() > parsed.pattern.fields().count())
        {
            at.error(
                key,
                "the top-level field names of a message must be literal",
            );
        }
        validate_names(at, key, &parsed.pattern);
        let mut bound = ENVELOPE_VARIABLES.map(VarName::from).into();
        for (name, field) in parsed.request.iter().chain(&parsed.fields) {
            validate_operands(at, key, field, &mut bound);
            if field.variables().contains("message") {
                let error = format!(
                    "{{message}} is reserved for the message's number in the run: rename the \
                     variable in `{name}`, for example to {{value}}"
                );
                at.error(key, error);
            }
        }
        parsed
    });
    patterns.collect()
}

/// Returns the variables that all `patterns` bind, plus the envelope variables.
fn common_variables(patterns: &[MessagePattern]) -> BTreeSet<&str> {
    let all = patterns.iter().map(|one| one.pattern.variables());
    &all.reduce(|one, other| &one & &other).unwrap_or_default() | &ENVELOPE_VARIABLES.into()
}

/// Parses a variable reference such as `{term}`. The patterns of every key in `captured` must bind
/// the variable.
fn parse_variable(
    at: &mut TableCursor<'_, '_>,
    key: &str,
    text: &str,
    captured: &[(&str, BTreeSet<&str>)],
) -> Option<VarName> {
    let Some(name) = text
        .strip_prefix('{')
        .and_then(|text| text.strip_suffix('}'))
    else {
        at.error(
            key,
            format!(
                "`{text}` is a literal string: use \"{{{text}}}\" to refer to a variable that \
                 `when` captures"
            ),
        );
        return None;
    };
    if let Some((by, taken)) = captured.iter().find(|(_, taken)| !taken.contains(name)) {
        let taken: Vec<String> = taken.iter().map(|name| format!("{{{name}}}")).collect();
        at.error(
            key,
            format!(
                "`{by}` does not capture {{{name}}}, only {}",
                taken.join(", ")
            ),
        );
    }
    let (_, in_when) = &captured[0];
    in_when.contains(name).then(|| name.into())
}
