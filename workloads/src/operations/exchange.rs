//! A request and what its answers mean, on stdin and stdout or in HTTP.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::options::unknown;
use crate::pattern::written::{message, pattern, several, template};
use crate::pattern::{Known, Name, Pattern, text_of};
use crate::toml_file::At;

/// A request and its possible responses.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, JsonSchema)]
pub(crate) struct WrittenExchange {
    /// The request. An HTTP request has `method`, `path`, `headers` and `body`.
    pub(super) invoke: Option<Value>,
    /// The response, or list of responses, meaning that the operation succeeded. An HTTP response
    /// has `status`, `headers` and `body`.
    ok: Option<Value>,
    /// The responses meaning that the operation definitely failed.
    fail: Option<Value>,
    /// The responses meaning that the outcome is indeterminate.
    info: Option<Value>,
    /// The responses meaning that the operation is still pending.
    not_yet: Option<Value>,
}

/// What an answer says about its operation. The order decides between equal answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Meaning {
    Ok,
    NotYet,
    Info,
    Fail,
}

impl Meaning {
    /// Its key in files.
    pub(super) fn key(self) -> &'static str {
        ["ok", "not_yet", "info", "fail"][self as usize]
    }
}

/// See the module.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Exchange {
    pub(crate) invoke: Pattern,
    /// Those that say `ok` are first.
    pub(crate) answers: Vec<(Meaning, Pattern)>,
}

impl Exchange {
    pub(crate) fn is_http(&self) -> bool {
        is_http(&self.invoke)
    }

    /// The answers with a meaning.
    pub(crate) fn saying(&self, meaning: Meaning) -> impl Iterator<Item = &Pattern> {
        self.answers
            .iter()
            .filter(move |one| one.0 == meaning)
            .map(|one| &one.1)
    }

    /// The variables of answers with a meaning.
    pub(crate) fn told(&self, meaning: Meaning) -> BTreeSet<Name> {
        self.saying(meaning).flat_map(Pattern::variables).collect()
    }

    /// The type of an answer that says `ok`.
    pub(super) fn reply_kind(&self) -> &str {
        self.saying(Meaning::Ok)
            .find_map(Pattern::kind)
            .unwrap_or_default()
    }

    /// What an answer means and tells, by the most demanding pattern that it fits.
    pub(crate) fn understand(&self, answer: &Value, known: &Known) -> Option<(Meaning, Known)> {
        let fitting = self.answers.iter().filter_map(|(meaning, pattern)| {
            Some((
                pattern.understand(answer, known)?,
                pattern.weight(known),
                *meaning,
            ))
        });
        let (told, _, meaning) = fitting.max_by_key(|(_, weight, meaning)| (*weight, *meaning))?;
        Some((meaning, told))
    }
}

fn is_http(request: &Pattern) -> bool {
    request.field("type").is_none() && request.field("path").is_some()
}

impl WrittenExchange {
    /// Reads it. `usual` has the request and the `ok` that stand for what is left out.
    pub(crate) fn read(&self, at: &mut At<'_, '_>, usual: [&Value; 2]) -> Exchange {
        let invoke = request(at, "invoke", self.invoke.as_ref().unwrap_or(usual[0]));
        let mut answers: Vec<(Meaning, Pattern)> = Vec::new();
        for (meaning, written) in [
            (Meaning::Ok, self.ok.as_ref().or(Some(usual[1]))),
            (Meaning::Fail, self.fail.as_ref()),
            (Meaning::Info, self.info.as_ref()),
            (Meaning::NotYet, self.not_yet.as_ref()),
        ] {
            let key = meaning.key();
            if written.is_some_and(|written| several(written).is_empty()) {
                at.error(
                    key,
                    "an empty list matches no response: use {} to match any response of the \
                     default type",
                );
            }
            for written in written.into_iter().flat_map(several) {
                let mut answer = message(at, key, written);
                if is_http(&invoke) {
                    http_answer(at, meaning, &mut answer);
                } else {
                    let kind =
                        format!("{}_ok", invoke.field("type").map(shown).unwrap_or_default());
                    answer.entry("type").or_insert(kind.into());
                }
                if answer.contains_key("in_reply_to") || answer.contains_key("msg_id") {
                    at.error(
                        key,
                        "`in_reply_to` and `msg_id` change with every response: remove them",
                    );
                }
                let answer = pattern(at, key, answer);
                if let Some((other, _)) = answers.iter().find(|(_, known)| *known == answer) {
                    let error = format!(
                        "this pattern matches the same responses as `{}`: add a field that \
                         distinguishes them, such as granted = true and granted = false",
                        other.key()
                    );
                    at.error(key, error);
                }
                answers.push((meaning, answer));
            }
        }
        Exchange { invoke, answers }
    }
}

fn shown(part: &Pattern) -> String {
    text_of(&part.example(&Known::default()))
}

/// A message that clients send.
pub(super) fn request(at: &mut At<'_, '_>, key: &str, written: &Value) -> Pattern {
    let request = template(at, key, written);
    let text = |name| request.field(name).map(shown).unwrap_or_default();
    if is_http(&request) {
        only(
            at,
            key,
            request.fields().map(|(name, _)| name),
            &["method", "path", "headers", "body"],
        );
        if text("method").is_empty() || !text("method").chars().all(|c| c.is_ascii_uppercase()) {
            at.error(key, "expected an uppercase `method`, such as \"POST\"");
        }
        if !text("path").starts_with('/') || !text("path").chars().all(|c| c.is_ascii_graphic()) {
            at.error(key, "expected a `path` such as \"/kv/{key}\"");
        }
    } else if !request.example(&Known::default())["type"].is_string() {
        at.error(key, "a message needs a `type` field with a string value");
    } else if request.field("msg_id").is_some() {
        at.error(key, "Splitbrain sets `msg_id`: remove it");
    }
    request
}

/// Names of headers have no case, and `ok` is a 2xx unless it has a status.
fn http_answer(at: &mut At<'_, '_>, meaning: Meaning, answer: &mut Map<String, Value>) {
    only(
        at,
        meaning.key(),
        answer.keys().map(String::as_str),
        &["status", "headers", "body"],
    );
    if let Some(Value::Object(headers)) = answer.get_mut("headers") {
        let all = std::mem::take(headers).into_iter();
        headers.extend(all.map(|(name, value)| (name.to_lowercase(), value)));
    }
    match meaning {
        Meaning::Ok => _ = answer.entry("status").or_insert("{_: 200..299}".into()),
        Meaning::NotYet => at.error("not_yet", "HTTP clients do not poll: use `info` instead"),
        _ => {}
    }
}

fn only<'a>(
    at: &mut At<'_, '_>,
    key: &str,
    mut names: impl Iterator<Item = &'a str>,
    known: &[&str],
) {
    if let Some(name) = names.find(|name| !known.contains(name)) {
        at.error(
            key,
            unknown(&format!("HTTP `{key}` field"), name, known.iter().copied()),
        );
    }
}
