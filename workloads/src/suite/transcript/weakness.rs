//! Describes the bugs that a case cannot catch.

use serde_json::Value;

use super::Case;
use super::expected::{ActualLine, ExpectedLine, LineMatcher, message_body};
use super::variables::is_response_to;
use crate::rules::is_typo_of;

fn message_type(line: Option<&Value>) -> Option<&str> {
    message_body(line?)["type"].as_str()
}

/// Returns the names in the envelope and in the body of a message.
fn field_names(line: Option<&Value>) -> impl Iterator<Item = &String> {
    let parts = line.into_iter().flat_map(|it| [it, &it["body"]]);
    parts.filter_map(Value::as_object).flat_map(|it| it.keys())
}

impl Case {
    /// Describes a counted line that looks like a mistake, so that an upper limit on it always
    /// holds: a typo of a type or field in `output`, or text that is only part of a message.
    pub(super) fn describe_mistaken_count(&self, output: &[ActualLine]) -> Option<String> {
        let sent = || {
            output
                .iter()
                .filter_map(|it| message_type(it.json.as_ref()))
        };
        let counted = || self.counted.iter().map(|it| &it.line);
        let is_named = |name| {
            counted()
                .chain(&self.expected)
                .any(|it| message_type(it.json()) == Some(name))
        };
        counted().find_map(|line| {
            let actual_fields = || output.iter().flat_map(|it| field_names(it.json.as_ref()));
            for name in
                field_names(line.json()).filter(|name| actual_fields().all(|it| it != *name))
            {
                if let Some(meant) = actual_fields().find(|it| is_typo_of(name, it)) {
                    return Some(format!(
                        "not tested: no line had the field `{name}`. Did you mean `{meant}`?"
                    ));
                }
            }
            let text = &line.text;
            let is_part = |it: &ActualLine| it.json.is_some() && it.text.contains(text);
            if matches!(line.matcher, LineMatcher::Text)
                && output.iter().any(is_part)
                && output.iter().all(|it| it.text.trim() != text)
            {
                return Some(format!(
                    "not tested: text must match a whole line. Did you mean /{text}/?"
                ));
            }
            let kind = message_type(line.json()).filter(|kind| sent().all(|it| it != *kind))?;
            let actual = sent().find(|it| is_typo_of(kind, it) && !is_named(it))?;
            Some(format!(
                "not tested: no line had the type `{kind}`. Did you mean `{actual}`?"
            ))
        })
    }

    /// Returns a warning if the case expects no output or only `init_ok`, so that passing it proves
    /// little.
    #[must_use]
    pub fn weak_check_warning(&self) -> Option<String> {
        let expects = match &self.expected[..] {
            _ if !self.counted.is_empty() => return None,
            [] => "no output",
            all if all.iter().all(ExpectedLine::is_init_ok) => "only init_ok",
            _ => return None,
        };
        let missed = self.blind_spots().map(|missed| format!(", so it {missed}"));
        Some(format!(
            "weakly checked: expects {expects}{}",
            missed.unwrap_or_default()
        ))
    }

    /// Describes the wrong responses that would still pass, as a phrase that starts with "cannot
    /// catch". Returns `None` if there are none or they cannot be determined.
    #[must_use]
    pub fn blind_spots(&self) -> Option<String> {
        let counted = self
            .counted
            .iter()
            .filter(|one| *one.times.start() > 0)
            .map(|one| &one.line);
        // Plain text and regular expressions cannot be related to a request.
        let lines = self.expected.iter().chain(counted).map(ExpectedLine::json);
        let lines: Vec<&Value> = lines.collect::<Option<_>>()?;
        let (mut unchecked_responses, mut unchecked_values) = (Vec::new(), Vec::new());
        for request in self
            .input
            .iter()
            .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        {
            let body = message_body(&request);
            let kind = body["type"]
                .as_str()
                .filter(|kind| *kind != "init" && body.get("msg_id").is_some());
            let Some(kind) = kind.map(str::to_owned) else {
                continue;
            };
            let by_type = |line: &Value| {
                line.get("in_reply_to").is_none() && line["type"] == format!("{kind}_ok")
            };
            let response = lines
                .iter()
                .find(|line| is_response_to(line, &request) || by_type(message_body(line)));
            let is_header_field =
                |name: &String| ["type", "in_reply_to", "msg_id"].contains(&name.as_str());
            let list = match response.and_then(|line| message_body(line).as_object()) {
                None => &mut unchecked_responses,
                Some(fields) if fields.keys().all(is_header_field) => &mut unchecked_values,
                Some(_) => continue,
            };
            if !list.contains(&kind) {
                list.push(kind);
            }
        }
        let parts = [
            ("a wrong or missing response to", unchecked_responses),
            ("wrong values in the response to", unchecked_values),
        ];
        let parts = parts.iter().filter(|(_, kinds)| !kinds.is_empty());
        let parts: Vec<String> = parts
            .map(|(phrase, kinds)| format!("{phrase} {}", kinds.join(" or ")))
            .collect();
        (!parts.is_empty()).then(|| format!("cannot catch {}", parts.join(", or ")))
    }
}
