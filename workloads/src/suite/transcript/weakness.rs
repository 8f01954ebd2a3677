//! Describes the bugs that a case cannot catch.

use serde_json::{Map, Value};

use super::Case;
use super::expected::{ActualLine, ExpectedLine, LineMatcher, message_body};
use super::variables::is_response_to;
use crate::rules::is_typo_of;

fn message_type(line: Option<&Value>) -> Option<&str> {
    message_body(line?)["type"].as_str()
}

/// Returns the names in the envelope and in the body of a message.
fn field_names(line: Option<&Value>) -> Vec<&str> {
    let mut names = Vec::new();
    if let Some(Value::Object(envelope)) = line {
        names.extend(envelope.keys().map(String::as_str));
        if let Some(Value::Object(body)) = envelope.get("body") {
            names.extend(body.keys().map(String::as_str));
        }
    }
    names
}

/// Describes a field of `line` that is not among `sent_fields`, but resembles one of them.
fn describe_mistyped_field(line: &ExpectedLine, sent_fields: &[&str]) -> Option<String> {
    for name in field_names(line.json()) {
        if !sent_fields.contains(&name)
            && let Some(similar) = sent_fields.iter().find(|sent| is_typo_of(name, sent))
        {
            return Some(format!(
                "not tested: no line had the field `{name}`. Did you mean `{similar}`?"
            ));
        }
    }
    None
}

/// Describes a text that occurs within a message of `output`, but never as a whole line.
fn describe_partial_text(line: &ExpectedLine, output: &[ActualLine]) -> Option<String> {
    if !matches!(line.matcher, LineMatcher::Text) {
        return None;
    }

    let text = &line.text;
    let is_in_message = output
        .iter()
        .any(|actual| actual.json.is_some() && actual.text.contains(text));
    if !is_in_message || output.iter().any(|actual| actual.text.trim() == text) {
        return None;
    }
    Some(format!(
        "not tested: text must match a whole line. Did you mean /{text}/?"
    ))
}

/// Returns the body of the first of `lines` that responds to `request`, whose type is `kind`. A
/// line without `in_reply_to` is recognized by its type.
fn find_response<'a>(
    lines: &[&'a Value],
    request: &Value,
    kind: &str,
) -> Option<&'a Map<String, Value>> {
    let response_type = format!("{kind}_ok");
    for line in lines {
        let body = message_body(line);
        let matches_by_type = body.get("in_reply_to").is_none() && body["type"] == response_type;
        if is_response_to(line, request) || matches_by_type {
            return body.as_object();
        }
    }
    None
}

/// Returns whether a body has no fields apart from its type and its IDs.
fn has_only_header(body: &Map<String, Value>) -> bool {
    body.keys()
        .all(|name| matches!(name.as_str(), "type" | "in_reply_to" | "msg_id"))
}

impl Case {
    /// Describes a counted line that looks like a mistake, so that an upper limit on it always
    /// holds: a typo of a type or field in `output`, or text that is only part of a message.
    pub(super) fn describe_mistaken_count(&self, output: &[ActualLine]) -> Option<String> {
        if self.counted.is_empty() {
            return None;
        }

        let mut sent_fields = Vec::new();
        let mut sent_types = Vec::new();
        for actual in output {
            sent_fields.extend(field_names(actual.json.as_ref()));
            if let Some(kind) = message_type(actual.json.as_ref()) {
                sent_types.push(kind);
            }
        }

        self.counted.iter().find_map(|counted| {
            describe_mistyped_field(&counted.line, &sent_fields)
                .or_else(|| describe_partial_text(&counted.line, output))
                .or_else(|| self.describe_mistyped_type(&counted.line, &sent_types))
        })
    }

    /// Describes the type of `line` if it is not among `sent_types`, but resembles one that the
    /// case does not mention.
    fn describe_mistyped_type(&self, line: &ExpectedLine, sent_types: &[&str]) -> Option<String> {
        let kind = message_type(line.json())?;
        if sent_types.contains(&kind) {
            return None;
        }

        let similar = sent_types
            .iter()
            .find(|sent| is_typo_of(kind, sent) && !self.mentions_type(sent))?;
        Some(format!(
            "not tested: no line had the type `{kind}`. Did you mean `{similar}`?"
        ))
    }

    /// Returns whether a counted or expected line has the type `kind`.
    fn mentions_type(&self, kind: &str) -> bool {
        self.counted
            .iter()
            .map(|counted| &counted.line)
            .chain(&self.expected)
            .any(|line| message_type(line.json()) == Some(kind))
    }

    /// Returns a warning if the case expects no output or only `init_ok`, so that passing it proves
    /// little.
    #[must_use]
    pub fn weak_check_warning(&self) -> Option<String> {
        let is_weak = self.counted.is_empty() && self.expected.iter().all(ExpectedLine::is_init_ok);
        if !is_weak {
            return None;
        }

        let expectation = if self.expected.is_empty() {
            "no output"
        } else {
            "only init_ok"
        };
        let warning = format!("weakly checked: expects {expectation}");
        match self.blind_spots() {
            Some(blind_spots) => Some(format!("{warning}, so it {blind_spots}")),
            None => Some(warning),
        }
    }

    /// Describes the wrong responses that would still pass, as a phrase that starts with "cannot
    /// catch". Returns `None` if there are none or they cannot be determined.
    #[must_use]
    pub fn blind_spots(&self) -> Option<String> {
        let required = self.required_messages()?;

        let mut unchecked_responses = Vec::new();
        let mut unchecked_values = Vec::new();
        for line in &self.input {
            let Ok(request) = serde_json::from_str::<Value>(line) else {
                continue;
            };
            let body = message_body(&request);
            let Value::String(kind) = &body["type"] else {
                continue;
            };
            if kind == "init" || body.get("msg_id").is_none() {
                continue;
            }

            let unchecked = match find_response(&required, &request, kind) {
                None => &mut unchecked_responses,
                Some(response) if has_only_header(response) => &mut unchecked_values,
                Some(_) => continue,
            };
            if !unchecked.contains(kind) {
                unchecked.push(kind.clone());
            }
        }

        let mut phrases = Vec::new();
        if !unchecked_responses.is_empty() {
            let kinds = unchecked_responses.join(" or ");
            phrases.push(format!("a wrong or missing response to {kinds}"));
        }
        if !unchecked_values.is_empty() {
            let kinds = unchecked_values.join(" or ");
            phrases.push(format!("wrong values in the response to {kinds}"));
        }
        if phrases.is_empty() {
            return None;
        }
        Some(format!("cannot catch {}", phrases.join(", or ")))
    }

    /// Returns the lines that must appear, or `None` unless they are all JSON. Plain text and
    /// regular expressions cannot be related to a request.
    fn required_messages(&self) -> Option<Vec<&Value>> {
        let mut messages = Vec::new();
        for line in &self.expected {
            messages.push(line.json()?);
        }
        for counted in &self.counted {
            if *counted.times.start() > 0 {
                messages.push(counted.line.json()?);
            }
        }
        Some(messages)
    }
}
