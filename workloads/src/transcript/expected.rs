//! One expected line, and whether a line that was written is it.

use std::collections::BTreeSet;

use regex::Regex;
use serde_json::Value;

use crate::pattern::{Field, Known, Name, Pattern};

/// Maximum number of ways in which one line is matched.
const MAX_WAYS: usize = 1000;

/// A line that must be on the program's stdout.
#[derive(Debug, Clone)]
pub struct Expected {
    /// The line as it stands in the suite, without white space around it.
    pub text: String,
    pub(super) form: Form,
}

/// An expected line that cannot be meant as it stands.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the expected line {line} {reason}")]
pub struct BadExpected {
    /// The line.
    pub line: String,
    /// What is wrong with it, to be read after the line.
    pub reason: String,
}

/// How a line is compared.
#[derive(Debug, Clone)]
pub(super) enum Form {
    /// An object must be contained in the line, any other value must be equal to it. The
    /// patterns are those without a `msg_id`, and with it.
    Json(Value, Box<[Pattern; 2]>),
    /// The line must be this text; white space at its end does not count.
    Text,
    /// This must match somewhere in the line.
    Pattern(Regex),
}

/// A line that the program wrote.
#[derive(Debug, Clone)]
pub(super) struct Actual {
    pub(super) text: String,
    pub(super) json: Option<Value>,
}

impl Actual {
    pub(super) fn new(line: &str) -> Self {
        Self {
            text: line.trim_end().to_owned(),
            json: serde_json::from_str(line).ok(),
        }
    }
}

impl Expected {
    /// Reads an expected line; `is_literal` says which of its parts are no notation.
    pub(super) fn parse(
        line: &str,
        is_literal: &dyn Fn(&Value) -> bool,
    ) -> Result<Self, BadExpected> {
        let text = line.trim().to_owned();
        let between_slashes = text.strip_prefix('/').and_then(|t| t.strip_suffix('/'));
        let form = if let Some(pattern) = between_slashes {
            Form::Pattern(Regex::new(pattern).map_err(|e| bad_pattern(&text, &e))?)
        } else if let Ok(value) = serde_json::from_str::<Value>(&text) {
            let pattern = |value| {
                let bad = |error| BadExpected {
                    line: text.clone(),
                    reason: format!("is invalid: {error}"),
                };
                Pattern::parse_except(value, is_literal).map_err(bad)
            };
            // Programs number their messages as they like.
            let mut unnumbered = value.clone();
            let body = if value.get("body").is_some() {
                &mut unnumbered["body"]
            } else {
                &mut unnumbered
            };
            if let Value::Object(body) = body {
                body.retain(|name, value| name != "msg_id" || !is_literal(value));
            }
            let patterns = Box::new([pattern(&unnumbered)?, pattern(&value)?]);
            Form::Json(value, patterns)
        } else {
            Form::Text
        };
        Ok(Self { text, form })
    }

    /// What it compares with must be `bound` before it. A placeholder that is no notation is a
    /// mistake, unless the program gets it to send it back.
    pub(super) fn check(
        self,
        input: &[String],
        bound: &mut BTreeSet<Name>,
    ) -> Result<Self, BadExpected> {
        let Form::Json(_, patterns) = &self.form else {
            return Ok(self);
        };
        let free = patterns[1].free_operand(bound);
        let mut reason =
            free.map(|name| format!("refers to `{name}`, which no earlier line captures"));
        patterns[1].visit(&mut |part| {
            if let Pattern::Is(value) = part
                && let Some(text) = placeholder(value)
                && !input.iter().any(|line| line.contains(text))
            {
                reason = Some(format!(
                    "contains {text:?}, which is matched literally: use \"{{_}}\" for any value, \
                     or \"{{_: /regex/}}\""
                ));
            }
        });
        match reason {
            Some(reason) => Err(BadExpected {
                line: self.text,
                reason,
            }),
            None => Ok(self),
        }
    }

    /// The line as it is written, if it is JSON.
    pub(super) fn json(&self) -> Option<&Value> {
        match &self.form {
            Form::Json(value, _) => Some(value),
            _ => None,
        }
    }

    pub(super) fn variables(&self) -> BTreeSet<Name> {
        match &self.form {
            Form::Json(_, patterns) => patterns[1].variables(),
            _ => BTreeSet::new(),
        }
    }

    /// Whether this is the answer to `init`.
    #[must_use]
    pub fn is_init_ok(&self) -> bool {
        self.json()
            .is_some_and(|value| body_of(value)["type"] == "init_ok")
    }

    /// Whether the line is found by its destination and the request that it answers, in any order.
    pub(super) fn is_keyed(&self) -> bool {
        self.json().and_then(reply_key).is_some()
    }

    /// Its pattern, and what that is compared with. A body without an envelope is looked for in the
    /// body of a message.
    fn pair<'a>(&self, actual: &'a Actual, strict: bool) -> Option<(&Pattern, &'a Value)> {
        let (Form::Json(value, patterns), Some(json)) = (&self.form, &actual.json) else {
            return None;
        };
        let is_bare = ["src", "dest", "body"].map(|field| value.get(field)) == [None; 3];
        let body = json
            .get("body")
            .filter(|body| body.is_object() && is_bare && json.get("dest").is_some());
        Some((&patterns[usize::from(strict)], body.unwrap_or(json)))
    }

    pub(super) fn fits(&self, actual: &Actual, strict: bool, known: &Known) -> bool {
        match &self.form {
            Form::Json(..) => self
                .pair(actual, strict)
                .is_some_and(|(pattern, json)| pattern.fits(json, known)),
            Form::Text => self.text == actual.text.trim_start(),
            Form::Pattern(pattern) => pattern.is_match(&actual.text),
        }
    }

    /// The values that a line can give its variables.
    pub(super) fn ways(&self, actual: &Actual, strict: bool, known: &Known) -> Vec<Known> {
        let mut ways = Vec::new();
        if let Some((pattern, json)) = self.pair(actual, strict) {
            pattern.search(json, &mut known.clone(), &mut |found| {
                ways.push(found.clone().into_known());
                ways.len() == MAX_WAYS
            });
        }
        ways
    }

    /// Compares a line field by field, or as a whole where one of them is no JSON.
    pub(super) fn compare(&self, actual: &Actual, strict: bool, known: &Known) -> Vec<Field> {
        match self.pair(actual, strict) {
            Some((pattern, json)) => pattern.compare(json, known),
            None => vec![Field {
                path: String::new(),
                expected: self.text.clone(),
                got: Some(actual.text.clone()),
                fits: self.fits(actual, strict, known),
            }],
        }
    }
}

/// The body of an envelope, or the value itself where there is no envelope.
pub(super) fn body_of(value: &Value) -> &Value {
    value.get("body").unwrap_or(value)
}

/// The destination of a line, and the request that it answers.
pub(super) fn reply_key(value: &Value) -> Option<(&Value, &Value)> {
    Some((value.get("dest")?, body_of(value).get("in_reply_to")?))
}

fn bad_pattern(line: &str, error: &regex::Error) -> BadExpected {
    let reason = error.to_string();
    let reason = reason.lines().last().unwrap_or_default();
    let reason = reason.strip_prefix("error: ").unwrap_or(reason);
    BadExpected {
        line: line.to_owned(),
        reason: format!("is enclosed in slashes but is not a valid regular expression: {reason}"),
    }
}

/// The first text of a value that looks as if it stood for others: `.*`, `{id}`, `{...}`.
fn placeholder(value: &Value) -> Option<&str> {
    match value {
        Value::String(text) => Some(text.as_str()).filter(|text| stands_for_others(text)),
        Value::Array(items) => items.iter().find_map(placeholder),
        Value::Object(fields) => fields.values().find_map(placeholder),
        _ => None,
    }
}

fn stands_for_others(text: &str) -> bool {
    let name = text.strip_prefix('{').and_then(|t| t.strip_suffix('}'));
    let is_name = |name: &str| {
        name.chars()
            .all(|c| c.is_alphanumeric() || "_-. ".contains(c))
    };
    name.is_some_and(|name| !name.is_empty() && is_name(name))
        || [".*", ".+"].iter().any(|any| text.contains(any))
}
