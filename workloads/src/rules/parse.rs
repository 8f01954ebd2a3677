//! Deserializes and validates the rules in a workload file.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::field_coverage::{ALTERNATIVES_HINT, is_typo_of};
use super::rule::{ENVELOPE_VARIABLES, MessagePattern, Quorum, Rule, RuleCondition};
use super::script::{Script, ScriptRule};
use crate::client::http::lowercase_header_names;
use crate::options::duration::Seconds;
use crate::options::{MAX_DURATION_S, MIN_POSITIVE};
use crate::syntax::pattern::raw::{one_or_many, parse_message, parse_pattern, validate_operands};
use crate::syntax::pattern::{Pattern, VarName, to_plain_string};
use crate::syntax::toml_file::TableCursor;

/// A rule about messages. It has `when` and exactly one condition, such as `one` or `needs`, or
/// else a `script`.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawRule {
    /// A one-sentence statement of the rule.
    title: Option<String>,
    /// A program that gets the whole run as JSON, and prints the violations of the rule.
    script: Option<Script>,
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
    #[serde(default, rename = "within", with = "Seconds::<Option<f64>>")]
    #[schemars(range(min = MIN_POSITIVE, max = MAX_DURATION_S))]
    within_s: Option<f64>,
    /// Whether the rule applies only to the final operations, before which the nodes get time to
    /// converge.
    #[serde(default)]
    eventually: bool,
}

/// The key of each condition, and the other keys that it can be combined with.
const CONDITIONS: [(&str, &[&str]); 8] = [
    ("one", &["per", "eventually"]),
    ("at_most", &["per", "within", "sum", "minus", "eventually"]),
    ("rises", &["per"]),
    ("never_falls", &["per"]),
    ("lamport", &[]),
    ("needs", &["by", "at_least", "within"]),
    ("never_after", &["within"]),
    ("leads_to", &["within"]),
];

/// Optional keys, each with another optional key that makes it ineffective.
const INEFFECTIVE_KEYS: [(&str, &str); 3] = [
    ("at_least", "by"),
    ("within", "minus"),
    ("eventually", "minus"),
];

/// The variables that all patterns of `when` bind, and likewise for `minus` if the rule has it.
struct Captures<'a> {
    when: BTreeSet<&'a str>,
    minus: Option<BTreeSet<&'a str>>,
}

/// Parses a rule that only allows nodes to send each other the given messages.
pub(crate) fn parse_allowlist_rule(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    messages: &Value,
) -> Rule {
    Rule {
        title: "Nodes send each other only the messages that the exercise allows".to_owned(),
        when: Vec::new(),
        condition: RuleCondition::Allowed,
        related: parse_patterns(cursor, key, messages),
        per: Vec::new(),
        within_ns: None,
        is_eventual: false,
        interpolated_variables: BTreeSet::new(),
    }
}

impl RawRule {
    /// Returns the rule if it has a script, and reports the keys that only patterns use.
    pub(crate) fn parse_script(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        name: &str,
    ) -> Option<ScriptRule> {
        let script = self.script.clone()?;
        let table = cursor.to_table();
        let keys = table.keys().map(String::as_str);
        let others = Vec::from_iter(keys.filter(|key| !["title", "script"].contains(key)));
        cursor.reject_keys(&others, "a rule with a `script`");

        let title = self.title(name);
        Some(ScriptRule { title, script })
    }

    fn title(&self, name: &str) -> String {
        let title = self.title.as_deref().unwrap_or(name);
        title.trim_end_matches('.').to_owned()
    }

    /// Parses and validates the rule, reporting errors to `cursor`. Returns `None` if no rule can
    /// be built.
    pub(crate) fn parse(&self, cursor: &mut TableCursor<'_, '_>, name: &str) -> Option<Rule> {
        let Some(when) = &self.when else {
            cursor.error(
                "",
                "missing `when`: select the messages that this rule applies to, as in when = { \
                 type = \"...\" }",
            );
            return None;
        };

        let when = parse_patterns(cursor, "when", when);
        let key = condition_key(cursor)?;
        let in_when = common_variables(&when);
        let related = self.parse_related(cursor, key, &in_when);
        let captures = Captures {
            when: in_when,
            minus: self.minus.is_some().then(|| common_variables(&related)),
        };

        let per = self.parse_per(cursor, &captures);
        let condition = self.parse_condition(cursor, key, &captures)?;

        let mut interpolated_variables = BTreeSet::new();
        for message in when.iter().chain(&related) {
            for variable in message.pattern.interpolated_variables() {
                interpolated_variables.insert(VarName::from(variable));
            }
        }

        Some(Rule {
            title: self.title(name),
            when,
            condition,
            related,
            per,
            within_ns: self.within_s.map(|seconds| (seconds * 1e9) as u64),
            is_eventual: self.eventually,
            interpolated_variables,
        })
    }

    /// Parses the patterns that the condition refers to. `in_when` holds the variables of `when`.
    fn parse_related(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        condition_key: &str,
        in_when: &BTreeSet<&str>,
    ) -> Vec<MessagePattern> {
        let (key, raw) = match condition_key {
            "needs" => (condition_key, &self.needs),
            "never_after" => (condition_key, &self.never_after),
            "leads_to" => (condition_key, &self.leads_to),
            _ => ("minus", &self.minus),
        };
        let Some(raw) = raw else {
            return Vec::new();
        };

        let mut related = parse_patterns(cursor, key, raw);
        for message in &mut related {
            message.shared = shared_variables(cursor, key, &message.pattern, in_when);
        }
        related
    }

    /// Parses the variables by which messages are grouped.
    fn parse_per(&self, cursor: &mut TableCursor<'_, '_>, captures: &Captures<'_>) -> Vec<VarName> {
        let Some(per) = &self.per else {
            return Vec::new();
        };

        let mut variables = Vec::new();
        for value in one_or_many(per) {
            let text = to_plain_string(value);
            if let Some(variable) = parse_variable(cursor, "per", &text, captures) {
                variables.push(variable);
            }
        }
        variables
    }

    /// Parses the condition that has this key.
    fn parse_condition(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        key: &str,
        captures: &Captures<'_>,
    ) -> Option<RuleCondition> {
        let quorum = self.parse_quorum(cursor);
        let mut variable =
            |key, text: &Option<String>| parse_variable(cursor, key, text.as_ref()?, captures);

        let condition = match key {
            "one" => RuleCondition::SameValue(variable(key, &self.one)?),
            "at_most" => RuleCondition::AtMost {
                limit: self.at_most?,
                sum: variable("sum", &self.sum),
            },
            "rises" => RuleCondition::Monotonic {
                variable: variable(key, &self.rises)?,
                strictly: true,
            },
            "never_falls" => RuleCondition::Monotonic {
                variable: variable(key, &self.never_falls)?,
                strictly: false,
            },
            "lamport" => RuleCondition::Lamport(variable(key, &self.lamport)?),
            "needs" => RuleCondition::Needs(quorum),
            "never_after" => RuleCondition::NeverAfter,
            _ => RuleCondition::LeadsTo,
        };
        Some(condition)
    }

    fn parse_quorum(&self, cursor: &mut TableCursor<'_, '_>) -> Quorum {
        let Some(by) = &self.by else {
            return Quorum::Messages(self.at_least.unwrap_or(1));
        };

        if let Some(nodes) = by.as_u64()
            && nodes > 0
        {
            return Quorum::Nodes(nodes as usize);
        }
        if by == "majority" {
            return Quorum::Majority;
        }

        if by != "all" {
            cursor.error("by", "expected \"majority\", \"all\", or a number of nodes");
        }
        Quorum::All
    }
}

/// Returns the key of the rule's only condition. Reports keys that have no effect with that
/// condition.
fn condition_key(cursor: &mut TableCursor<'_, '_>) -> Option<&'static str> {
    let conditions: Vec<_> = CONDITIONS
        .into_iter()
        .filter(|(key, _)| cursor.contains_key(key))
        .collect();
    let [(condition, allowed_keys)] = conditions[..] else {
        let keys: Vec<&str> = conditions.iter().map(|(key, _)| *key).collect();
        let actual = if keys.is_empty() {
            "none".to_owned()
        } else {
            keys.join(" and ")
        };
        let expected = CONDITIONS.map(|(key, _)| key).join(", ");
        let error = format!("a rule needs `when` and exactly one of {expected} (found {actual})");
        cursor.error("", error);
        return None;
    };

    let mut optional_keys: BTreeSet<&str> = BTreeSet::new();
    for (_, keys) in CONDITIONS {
        optional_keys.extend(keys);
    }

    for key in optional_keys {
        if !allowed_keys.contains(&key) {
            reject_combination(cursor, key, condition);
        }
    }
    for (key, other_key) in INEFFECTIVE_KEYS {
        reject_combination(cursor, key, other_key);
    }
    Some(condition)
}

/// Reports `key` as ineffective if the rule has both keys.
fn reject_combination(cursor: &mut TableCursor<'_, '_>, key: &str, other_key: &str) {
    if cursor.contains_key(key) && cursor.contains_key(other_key) {
        let error = format!("`{key}` has no effect with `{other_key}`: remove it");
        cursor.error(key, error);
    }
}

/// Returns the variables of `pattern` that `when` has `captured`. Reports a likely typo of one,
/// which would match any value.
fn shared_variables(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    pattern: &Pattern,
    captured: &BTreeSet<&str>,
) -> Vec<VarName> {
    let variables = pattern.variables();
    for name in variables.difference(captured) {
        // Names such as `value1` and `value2` differ on purpose.
        if name.ends_with(char::is_numeric) {
            continue;
        }

        let similar_name = captured
            .difference(&variables)
            .find(|candidate| is_typo_of(name, candidate));
        if let Some(meant) = similar_name {
            let error = format!("`when` has no {{{name}}}: did you mean {{{meant}}}?");
            cursor.error(key, error);
        }
    }

    variables
        .intersection(captured)
        .copied()
        .filter(|name| !ENVELOPE_VARIABLES.contains(name))
        .map(VarName::from)
        .collect()
}

/// Reports a header field that can never match.
fn validate_names(cursor: &mut TableCursor<'_, '_>, key: &str, message: &Pattern) {
    let is_wildcard =
        |text: &str| (text.starts_with('/') && text.ends_with('/')) || text.contains(['*', '|']);
    for (name, field) in message.fields() {
        match name {
            "in_reply_to" if let Some(kind) = field.as_str() => {
                cursor.error(key, format!("write in_reply_to = {{ type = \"{kind}\" }}"));
            }
            "type" | "src" | "dest" if field.is_list() => {
                cursor.error(
                    key,
                    format!("`{name}` is never a list. {ALTERNATIVES_HINT}"),
                );
            }
            "type" | "src" | "dest" if field.as_str().is_some_and(is_wildcard) => {
                let hint = "Write a regular expression as \"{_: /^n/}\"";
                cursor.error(key, format!("this `{name}` is compared literally. {hint}"));
            }
            _ => {}
        }
    }
}

fn parse_patterns(cursor: &mut TableCursor<'_, '_>, key: &str, raw: &Value) -> Vec<MessagePattern> {
    if one_or_many(raw).is_empty() {
        cursor.error(
            key,
            "an empty list matches no message: add at least one pattern",
        );
    }

    let mut patterns = Vec::new();
    for value in one_or_many(raw) {
        let mut fields = parse_message(cursor, key, value);
        // Only HTTP responses have headers in the journal.
        if fields.get("type").is_none_or(|kind| kind == "response") {
            lowercase_header_names(&mut fields);
        }
        let pattern = MessagePattern::new(parse_pattern(cursor, key, fields));
        validate_pattern(cursor, key, &pattern);
        patterns.push(pattern);
    }
    patterns
}

/// Reports the field names and the variables that the pattern of a rule cannot have.
fn validate_pattern(cursor: &mut TableCursor<'_, '_>, key: &str, message: &MessagePattern) {
    let literal_name_count = message.pattern.fields().count();
    if let Pattern::Map(entries) = &message.pattern
        && entries.len() > literal_name_count
    {
        let error = "the top-level field names of a message must be literal";
        cursor.error(key, error);
    }
    validate_names(cursor, key, &message.pattern);

    let mut bound_variables = ENVELOPE_VARIABLES.map(VarName::from).into();
    for (name, field) in message.request.iter().chain(&message.fields) {
        validate_operands(cursor, key, field, &mut bound_variables);
        if field.variables().contains("message") {
            let error = format!(
                "{{message}} is reserved for the message's number in the run: rename the variable \
                 in `{name}`, for example to {{value}}"
            );
            cursor.error(key, error);
        }
    }
}

/// Returns the variables that all `patterns` bind, plus the envelope variables.
fn common_variables(patterns: &[MessagePattern]) -> BTreeSet<&str> {
    let mut variables = BTreeSet::new();
    if let Some((first, others)) = patterns.split_first() {
        variables = first.pattern.variables();
        for message in others {
            variables = &variables & &message.pattern.variables();
        }
    }

    variables.extend(ENVELOPE_VARIABLES);
    variables
}

/// Parses a variable reference such as `{term}`. Both `when` and any `minus` must bind it.
fn parse_variable(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    text: &str,
    captures: &Captures<'_>,
) -> Option<VarName> {
    let in_braces = text
        .strip_prefix('{')
        .and_then(|rest| rest.strip_suffix('}'));
    let Some(name) = in_braces else {
        let error = format!(
            "`{text}` is a literal string: use \"{{{text}}}\" to refer to a variable that `when` \
             captures"
        );
        cursor.error(key, error);
        return None;
    };

    if !captures.when.contains(name) {
        cursor.error(key, not_captured_message("when", name, &captures.when));
        return None;
    }
    if let Some(in_minus) = &captures.minus
        && !in_minus.contains(name)
    {
        cursor.error(key, not_captured_message("minus", name, in_minus));
    }
    Some(name.into())
}

/// Returns the error for a variable that is not among the `variables` of the patterns in `key`.
fn not_captured_message(key: &str, name: &str, variables: &BTreeSet<&str>) -> String {
    let references: Vec<String> = variables
        .iter()
        .map(|variable| format!("{{{variable}}}"))
        .collect();
    let list = references.join(", ");
    format!("`{key}` does not capture {{{name}}}, only {list}")
}
