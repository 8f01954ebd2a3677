//! Decides which strings of a case are variables, and finds the values that an output binds them
//! to.
//!
//! Braces can also be ordinary data. A string in the input that no earlier response has captured is
//! sent and expected literally.

use std::collections::BTreeSet;

use serde_json::Value;

use super::expected::{ActualLine, ExpectedLine, message_body};
use crate::syntax::pattern::{OwnedBindings, Pattern, VarName};

/// Maximum number of backtracking steps in the search for variable bindings.
const MAX_SEARCH_STEPS: u32 = 2000;

/// The variables of a case, and the strings in its input that must be treated as literals.
#[derive(Debug, Clone, Default)]
pub struct VariableScope {
    names: BTreeSet<VarName>,
    /// The strings in the input that refer to no variable, even if they contain braces.
    literals: BTreeSet<String>,
}

/// Returns all strings in `value`, recursively. Object keys are not included.
pub(super) fn collect_strings(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(collect_strings).collect(),
        Value::Object(fields) => fields.values().flat_map(collect_strings).collect(),
        _ => Vec::new(),
    }
}

/// Parses each line as JSON, or else keeps it as a string.
fn parse_lines(lines: &[String]) -> Vec<Value> {
    lines
        .iter()
        .map(|line| serde_json::from_str(line).unwrap_or_else(|_| line.as_str().into()))
        .collect()
}

/// Returns whether the string `text` in the `expected` line captures a value, rather than echoing
/// a string of the `input`.
fn is_capture(text: &str, expected: &Value, input: &[Value]) -> bool {
    let contains_text = |line: &Value| {
        collect_strings(line)
            .iter()
            .any(|string| string.contains(text))
    };
    let Some(first_use) = input.iter().position(contains_text) else {
        return true;
    };

    let responds_before_use = input[..first_use]
        .iter()
        .any(|request| is_response_to(expected, request));
    responds_before_use || message_body(&input[first_use])["in_reply_to"] == text
}

impl VariableScope {
    /// Infers the variables of a case from its input lines and expected lines.
    pub(super) fn infer(input: &[String], output: &[String]) -> Self {
        let input = parse_lines(input);
        let mut scope = Self::default();

        for expected in parse_lines(output) {
            for text in collect_strings(&expected) {
                if let Ok(Pattern::Variable(variable)) = Pattern::parse(&text.into())
                    && is_capture(text, &expected, &input)
                {
                    scope.names.insert(variable.name);
                }
            }
        }

        for line in &input {
            for text in collect_strings(line) {
                if !scope.has_variable_in(text) {
                    scope.literals.insert(text.to_owned());
                }
            }
        }
        scope
    }

    /// Returns whether `text` refers to one of the variables.
    fn has_variable_in(&self, text: &str) -> bool {
        let Ok(pattern) = Pattern::parse(&text.into()) else {
            return false;
        };
        pattern
            .variables()
            .into_iter()
            .any(|name| self.names.contains(name))
    }

    /// Returns whether `value` contains no pattern syntax, so that its strings stand for
    /// themselves. Objects are never literal, because that is decided for each field.
    pub(super) fn is_literal(&self, value: &Value) -> bool {
        if value.is_object() {
            return false;
        }
        collect_strings(value)
            .into_iter()
            .all(|text| !self.is_pattern(text))
    }

    /// Returns whether `text` is a wildcard or has a variable, and is not a literal of the input.
    fn is_pattern(&self, text: &str) -> bool {
        if self.literals.contains(text) {
            return false;
        }

        let is_wildcard = ["{_}", "{_:", "{_*"]
            .iter()
            .any(|prefix| text.starts_with(prefix));
        is_wildcard || Pattern::is_list_marker(text) || self.has_variable_in(text)
    }

    /// Parses an input line as a template. Returns `None` if it has no variables.
    pub(super) fn template(&self, line: &str) -> Option<Pattern> {
        let value = serde_json::from_str(line).ok()?;
        let template = Pattern::parse_with_literals(&value, &|part| self.is_literal(part)).ok()?;
        if template.variables().is_empty() {
            return None;
        }
        Some(template)
    }
}

/// Returns whether `line` is a response to `request`.
pub(super) fn is_response_to(line: &Value, request: &Value) -> bool {
    if let Some(dest) = line.get("dest")
        && let Some(src) = request.get("src")
        && dest != src
    {
        return false;
    }

    let msg_id = &message_body(request)["msg_id"];
    message_body(line).get("in_reply_to") == Some(msg_id)
}

/// Binds the variables greedily: each expected line takes its values from the first unused line
/// that matches it.
pub(super) fn greedy_bindings(
    expected: &[ExpectedLine],
    lines: &[ActualLine],
    strict: bool,
) -> OwnedBindings {
    let mut bindings = OwnedBindings::default();
    let mut unused: Vec<&ActualLine> = lines.iter().collect();
    for line in expected.iter().filter(|line| !line.variables().is_empty()) {
        let first_match = unused
            .iter()
            .position(|actual| line.matches(actual, strict, &bindings));
        if let Some(index) = first_match {
            let actual = unused.remove(index);
            bindings = line.all_bindings(actual, strict, &bindings).swap_remove(0);
        }
    }
    bindings
}

/// The error for a search that exceeded `MAX_SEARCH_STEPS`.
pub(super) struct SearchLimitExceeded;

/// Searches by backtracking for variable bindings that satisfy `is_accepted`. Returns `None` if
/// there are none, or no variables.
///
/// # Errors
///
/// Fails if the search exceeds `MAX_SEARCH_STEPS`.
pub(super) fn search_bindings(
    expected: &[ExpectedLine],
    lines: &[ActualLine],
    strict: bool,
    is_accepted: impl Fn(&OwnedBindings) -> bool,
) -> Result<Option<OwnedBindings>, SearchLimitExceeded> {
    let with_variables: Vec<&ExpectedLine> = expected
        .iter()
        .filter(|line| !line.variables().is_empty())
        .collect();
    if with_variables.is_empty() {
        return Ok(None);
    }

    let unbound = OwnedBindings::default();
    for line in expected {
        let has_match = lines
            .iter()
            .any(|actual| line.matches(actual, strict, &unbound));
        if !has_match {
            return Ok(None);
        }
    }

    let mut stack = vec![(0, unbound)];
    for _ in 0..MAX_SEARCH_STEPS {
        let Some((depth, bindings)) = stack.pop() else {
            return Ok(None);
        };

        if let Some(line) = with_variables.get(depth) {
            let mut extensions = Vec::new();
            for actual in lines {
                extensions.extend(line.all_bindings(actual, strict, &bindings));
            }
            extensions.dedup();
            for extension in extensions.into_iter().rev() {
                stack.push((depth + 1, extension));
            }
        } else if is_accepted(&bindings) {
            return Ok(Some(bindings));
        }
    }
    Err(SearchLimitExceeded)
}
