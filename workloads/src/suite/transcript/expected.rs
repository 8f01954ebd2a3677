//! Parses an expected line and matches it against actual lines.

use std::collections::BTreeSet;

use regex::Regex;
use serde_json::Value;

use crate::syntax::pattern::{FieldComparison, OwnedBindings, Pattern, PatternError, VarName};

/// Maximum number of variable bindings that are enumerated for one line.
const MAX_BINDINGS: usize = 1000;

/// A line that must appear on the program's stdout.
#[derive(Debug, Clone)]
pub struct ExpectedLine {
    /// The line as written in the suite, without surrounding whitespace.
    pub text: String,
    pub(super) matcher: LineMatcher,
}

/// The error for an invalid expected line.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the expected line {line} {reason}")]
pub struct ExpectedLineError {
    /// The text of the line.
    pub line: String,
    /// The problem, as a phrase that follows the line, such as "is not valid JSON".
    pub reason: String,
}

/// The method by which an expected line is matched.
#[derive(Debug, Clone)]
pub(super) enum LineMatcher {
    /// An object matches if the actual line contains all of its fields. Any other JSON value must
    /// be equal.
    Json(Box<JsonMatcher>),
    /// The line must equal the text, ignoring surrounding whitespace.
    Text,
    /// The regular expression must match somewhere in the line.
    Regex(Regex),
}

/// An expected line of JSON.
#[derive(Debug, Clone)]
pub(super) struct JsonMatcher {
    /// The value as written.
    value: Value,
    /// The pattern that ignores a literal `msg_id`.
    lenient: Pattern,
    /// The pattern of the whole value, for strict mode.
    strict: Pattern,
}

impl JsonMatcher {
    fn parse(value: Value, is_literal: &dyn Fn(&Value) -> bool) -> Result<Self, PatternError> {
        // Programs choose their own message IDs.
        let mut without_msg_id = value.clone();
        let body = if value.get("body").is_some() {
            &mut without_msg_id["body"]
        } else {
            &mut without_msg_id
        };
        if let Value::Object(fields) = body
            && fields.get("msg_id").is_some_and(is_literal)
        {
            fields.remove("msg_id");
        }

        Ok(Self {
            lenient: Pattern::parse_with_literals(&without_msg_id, is_literal)?,
            strict: Pattern::parse_with_literals(&value, is_literal)?,
            value,
        })
    }
}

/// A line of the program's output.
#[derive(Debug, Clone)]
pub(super) struct ActualLine {
    pub(super) text: String,
    pub(super) json: Option<Value>,
}

impl ActualLine {
    pub(super) fn new(line: &str) -> Self {
        Self {
            text: line.trim_end().to_owned(),
            json: serde_json::from_str(line).ok(),
        }
    }

    /// Parses each line of `output`.
    pub(super) fn parse_all(output: &[impl AsRef<str>]) -> Vec<Self> {
        output.iter().map(|line| Self::new(line.as_ref())).collect()
    }
}

impl ExpectedLine {
    /// Parses an expected line. `is_literal` selects the JSON values that are matched literally
    /// instead of as patterns.
    pub(super) fn parse(
        line: &str,
        is_literal: &dyn Fn(&Value) -> bool,
    ) -> Result<Self, ExpectedLineError> {
        let text = line.trim().to_owned();
        let matcher = if let Some(pattern) = strip_delimiters(&text, '/', '/') {
            let regex = Regex::new(pattern).map_err(|error| regex_error(&text, &error))?;
            LineMatcher::Regex(regex)
        } else if let Ok(value) = serde_json::from_str(&text) {
            let json =
                JsonMatcher::parse(value, is_literal).map_err(|error| ExpectedLineError {
                    line: text.clone(),
                    reason: format!("is invalid: {error}"),
                })?;
            LineMatcher::Json(Box::new(json))
        } else {
            LineMatcher::Text
        };
        Ok(Self { text, matcher })
    }

    /// Validates the line's use of variables.
    ///
    /// # Errors
    ///
    /// Fails if a condition refers to a variable that is not in `bound` or captured earlier in the
    /// line. Also fails if a literal string looks like a placeholder, unless the input contains it
    /// for the program to echo.
    pub(super) fn validate(
        self,
        input: &[String],
        bound: &mut BTreeSet<VarName>,
    ) -> Result<Self, ExpectedLineError> {
        let LineMatcher::Json(json) = &self.matcher else {
            return Ok(self);
        };

        let unbound = json.strict.first_unbound_operand(bound);
        let mut placeholder = None;
        json.strict.visit(&mut |part| {
            if let Pattern::Literal(value) = part
                && let Some(text) = find_placeholder(value)
                && !input.iter().any(|line| line.contains(text))
            {
                placeholder = Some(text);
            }
        });

        let reason = if let Some(text) = placeholder {
            format!(
                "contains {text:?}, which is matched literally: use \"{{_}}\" for any value, \
                 or \"{{_: /regex/}}\""
            )
        } else if let Some(name) = unbound {
            format!("refers to `{name}`, which no earlier line captures")
        } else {
            return Ok(self);
        };
        Err(ExpectedLineError {
            line: self.text,
            reason,
        })
    }

    /// Returns the line as written, if it is JSON.
    pub(super) fn json(&self) -> Option<&Value> {
        match &self.matcher {
            LineMatcher::Json(json) => Some(&json.value),
            _ => None,
        }
    }

    pub(super) fn variables(&self) -> BTreeSet<&str> {
        match &self.matcher {
            LineMatcher::Json(json) => json.strict.variables(),
            _ => BTreeSet::new(),
        }
    }

    /// Returns whether this line is the response to `init`.
    #[must_use]
    pub fn is_init_ok(&self) -> bool {
        self.json()
            .is_some_and(|value| message_body(value)["type"] == "init_ok")
    }

    /// Returns whether the line has `dest` and `in_reply_to`, which identify it regardless of its
    /// position.
    pub(super) fn is_response(&self) -> bool {
        self.json().and_then(response_key).is_some()
    }

    /// Returns the pattern and the JSON value to match it against. An expected body without an
    /// envelope is matched against the body of the actual message.
    fn pattern_and_target<'a>(
        &self,
        actual: &'a ActualLine,
        strict: bool,
    ) -> Option<(&Pattern, &'a Value)> {
        let LineMatcher::Json(json) = &self.matcher else {
            return None;
        };
        let message = actual.json.as_ref()?;
        let pattern = if strict { &json.strict } else { &json.lenient };

        let expects_bare_body = ["src", "dest", "body"]
            .iter()
            .all(|field| json.value.get(field).is_none());
        let has_envelope = message["body"].is_object() && message.get("dest").is_some();
        if expects_bare_body && has_envelope {
            Some((pattern, &message["body"]))
        } else {
            Some((pattern, message))
        }
    }

    /// Returns whether `actual` matches this line, given the variables in `bindings`.
    pub(super) fn matches(
        &self,
        actual: &ActualLine,
        strict: bool,
        bindings: &OwnedBindings,
    ) -> bool {
        match &self.matcher {
            LineMatcher::Json(..) => self
                .pattern_and_target(actual, strict)
                .is_some_and(|(pattern, json)| pattern.is_match(json, bindings)),
            LineMatcher::Text => self.text == actual.text.trim_start(),
            LineMatcher::Regex(pattern) => pattern.is_match(&actual.text),
        }
    }

    /// Returns every extension of `bindings` under which `actual` matches, up to `MAX_BINDINGS`.
    pub(super) fn all_bindings(
        &self,
        actual: &ActualLine,
        strict: bool,
        bindings: &OwnedBindings,
    ) -> Vec<OwnedBindings> {
        let mut solutions = Vec::new();
        if let Some((pattern, json)) = self.pattern_and_target(actual, strict) {
            pattern.search(json, &mut bindings.clone(), &mut |found| {
                solutions.push(found.clone().into_owned());
                solutions.len() == MAX_BINDINGS
            });
        }
        solutions
    }

    /// Describes the matching lines in words or plain JSON.
    pub(super) fn describe(&self, bindings: &OwnedBindings) -> String {
        match &self.matcher {
            LineMatcher::Json(json) => json.lenient.describe(bindings),
            LineMatcher::Text => self.text.clone(),
            LineMatcher::Regex(_) => format!("text that matches {}", self.text),
        }
    }

    /// Compares the lines field by field, or as a whole if either is not JSON.
    pub(super) fn compare(
        &self,
        actual: &ActualLine,
        strict: bool,
        bindings: &OwnedBindings,
    ) -> Vec<FieldComparison> {
        match self.pattern_and_target(actual, strict) {
            Some((pattern, json)) => pattern.compare(json, bindings),
            None => vec![FieldComparison {
                path: String::new(),
                expected: self.describe(bindings),
                list_difference: None,
                actual: Some(actual.text.clone()),
                is_match: self.matches(actual, strict, bindings),
            }],
        }
    }
}

/// Returns the `body` of a message, or the value itself if it has no envelope.
pub(super) fn message_body(value: &Value) -> &Value {
    value.get("body").unwrap_or(value)
}

/// Returns the `dest` and `in_reply_to` of a message, if it has both.
pub(super) fn response_key(value: &Value) -> Option<(&Value, &Value)> {
    let dest = value.get("dest")?;
    let in_reply_to = message_body(value).get("in_reply_to")?;
    Some((dest, in_reply_to))
}

fn regex_error(line: &str, error: &regex::Error) -> ExpectedLineError {
    let message = error.to_string();
    let last_line = message.lines().last().unwrap_or_default();
    let reason = last_line.strip_prefix("error: ").unwrap_or(last_line);
    ExpectedLineError {
        line: line.to_owned(),
        reason: format!("is enclosed in slashes but is not a valid regular expression: {reason}"),
    }
}

/// Returns the first string in `value` that looks like a placeholder, such as `.*`, `{id}` or
/// `{...}`.
fn find_placeholder(value: &Value) -> Option<&str> {
    match value {
        Value::String(text) if looks_like_placeholder(text) => Some(text),
        Value::Array(items) => items.iter().find_map(find_placeholder),
        Value::Object(fields) => fields.values().find_map(find_placeholder),
        _ => None,
    }
}

fn looks_like_placeholder(text: &str) -> bool {
    if text.contains(".*") || text.contains(".+") {
        return true;
    }

    let Some(name) = strip_delimiters(text, '{', '}') else {
        return false;
    };
    let is_name_char = |c: char| c.is_alphanumeric() || "_-. ".contains(c);
    !name.is_empty() && name.chars().all(is_name_char)
}

/// Returns the rest of `text` if it starts with `open` and ends with `close`.
fn strip_delimiters(text: &str, open: char, close: char) -> Option<&str> {
    text.strip_prefix(open)?.strip_suffix(close)
}
