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

fn variable_names(text: &str) -> BTreeSet<VarName> {
    Pattern::parse(&text.into())
        .map(|pattern| pattern.variables().into_iter().map(VarName::from).collect())
        .unwrap_or_default()
}

impl VariableScope {
    /// Infers the variables of a case from its input lines and expected lines.
    pub(super) fn infer(input: &[String], output: &[String]) -> Self {
        let json = |line: &String| {
            serde_json::from_str(line).unwrap_or_else(|_| Value::from(line.as_str()))
        };
        let [input, output] =
            [input, output].map(|lines| lines.iter().map(json).collect::<Vec<Value>>());
        let sent: Vec<&str> = input.iter().flat_map(collect_strings).collect();
        let mut scope = Self::default();
        for line in &output {
            let request = input
                .iter()
                .position(|request| is_response_to(line, request));
            for text in collect_strings(line) {
                let Ok(Pattern::Variable(variable)) = Pattern::parse(&text.into()) else {
                    continue;
                };
                let contains_text = |line: &Value| {
                    collect_strings(line)
                        .iter()
                        .any(|other| other.contains(text))
                };
                let is_captured = input.iter().position(contains_text).is_none_or(|first| {
                    request.is_some_and(|request| request < first)
                        || message_body(&input[first])["in_reply_to"] == text
                });
                scope.names.extend(is_captured.then_some(variable.name));
            }
        }
        let literals = sent
            .into_iter()
            .filter(|text| variable_names(text).is_disjoint(&scope.names));
        scope.literals = literals.map(str::to_owned).collect();
        scope
    }

    /// Returns whether `value` contains no pattern syntax, so that it is compared as a whole.
    /// Objects are never literal, because they are matched field by field.
    pub(super) fn is_literal(&self, value: &Value) -> bool {
        let is_pattern = |text: &str| {
            let is_wildcard = Pattern::is_list_marker(text)
                || ["{_}", "{_:", "{_*"]
                    .iter()
                    .any(|start| text.starts_with(start));
            !self.literals.contains(text)
                && (is_wildcard || !variable_names(text).is_disjoint(&self.names))
        };
        !value.is_object() && !collect_strings(value).into_iter().any(is_pattern)
    }

    /// Parses an input line as a template. Returns `None` if it has no variables.
    pub(super) fn template(&self, line: &str) -> Option<Pattern> {
        let value = serde_json::from_str(line).ok()?;
        let template = Pattern::parse_with_literals(&value, &|part| self.is_literal(part)).ok()?;
        (!template.variables().is_empty()).then_some(template)
    }
}

/// Returns whether `line` is a response to `request`.
pub(super) fn is_response_to(line: &Value, request: &Value) -> bool {
    let is_to_sender = line
        .get("dest")
        .zip(request.get("src"))
        .is_none_or(|(dest, src)| dest == src);
    is_to_sender
        && message_body(line)
            .get("in_reply_to")
            .is_some_and(|id| *id == message_body(request)["msg_id"])
}

/// Binds the variables greedily: each expected line takes its values from the first unused line
/// that matches it.
pub(super) fn greedy_bindings(
    expected: &[ExpectedLine],
    lines: &[ActualLine],
    strict: bool,
) -> OwnedBindings {
    let (mut bindings, mut unused) = (OwnedBindings::default(), lines.iter().collect::<Vec<_>>());
    for one in expected.iter().filter(|one| !one.variables().is_empty()) {
        if let Some(at) = unused
            .iter()
            .position(|line| one.matches(line, strict, &bindings))
        {
            bindings = one
                .all_bindings(unused.remove(at), strict, &bindings)
                .swap_remove(0);
        }
    }
    bindings
}

/// The error for a search that exceeded `MAX_SEARCH_STEPS`.
pub(super) struct SearchLimitExceeded;

/// Searches by backtracking for variable bindings that satisfy `is_accepted`. Returns `None` if
/// there are none.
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
    let has_match = |one: &ExpectedLine| {
        lines
            .iter()
            .any(|line| one.matches(line, strict, &OwnedBindings::default()))
    };
    if !expected.iter().all(has_match) {
        return Ok(None);
    }
    let with_variables: Vec<&ExpectedLine> = expected
        .iter()
        .filter(|one| !one.variables().is_empty())
        .collect();
    let mut stack = vec![(0, OwnedBindings::default())];
    for _ in 0..MAX_SEARCH_STEPS {
        let Some((depth, bindings)) = stack.pop() else {
            return Ok(None);
        };
        match with_variables.get(depth) {
            Some(one) => {
                let mut extensions: Vec<OwnedBindings> = lines
                    .iter()
                    .flat_map(|line| one.all_bindings(line, strict, &bindings))
                    .collect();
                extensions.dedup();
                stack.extend(
                    extensions
                        .into_iter()
                        .rev()
                        .map(|bindings| (depth + 1, bindings)),
                );
            }
            None if is_accepted(&bindings) => return Ok(Some(bindings)),
            None => {}
        }
    }
    Err(SearchLimitExceeded)
}
