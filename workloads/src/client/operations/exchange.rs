//! A request template and the patterns that classify its responses, over stdio or HTTP.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use strum::IntoStaticStr;

use crate::options::unknown_name_message;
use crate::syntax::pattern::raw::{one_or_many, parse_message, parse_pattern, parse_template};
use crate::syntax::pattern::{OwnedBindings, Pattern, to_plain_string};
use crate::syntax::toml_file::TableCursor;

/// A request and its possible responses.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, JsonSchema)]
pub(crate) struct RawExchange {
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

/// The outcome that a response indicates. If several patterns match equally well, the later variant
/// wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum ResponseKind {
    Ok,
    NotYet,
    Info,
    Fail,
}

impl ResponseKind {
    /// Returns the key that lists such responses in a workload file.
    pub(super) fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A request template and the patterns of its possible responses.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Exchange {
    pub(crate) invoke: Pattern,
    /// The response patterns, with the `ok` patterns first.
    pub(crate) responses: Vec<(ResponseKind, Pattern)>,
}

impl Exchange {
    pub(crate) fn is_http(&self) -> bool {
        is_http(&self.invoke)
    }

    /// Returns the response patterns of the given kind.
    pub(crate) fn patterns(&self, kind: ResponseKind) -> impl Iterator<Item = &Pattern> {
        self.responses
            .iter()
            .filter(move |one| one.0 == kind)
            .map(|one| &one.1)
    }

    /// Returns the variables in the response patterns of the given kind.
    pub(crate) fn response_variables(&self, kind: ResponseKind) -> BTreeSet<&str> {
        self.patterns(kind).flat_map(Pattern::variables).collect()
    }

    /// Returns the message type of an `ok` response, or an empty string if there is none.
    pub(super) fn reply_kind(&self) -> &str {
        self.patterns(ResponseKind::Ok)
            .find_map(Pattern::message_type)
            .unwrap_or_default()
    }

    /// Matches a response against the patterns. Returns the kind and the bindings of the most
    /// specific match.
    pub(crate) fn match_response(
        &self,
        response: &Value,
        bindings: &OwnedBindings,
    ) -> Option<(ResponseKind, OwnedBindings)> {
        let matches = self.responses.iter().filter_map(|(kind, pattern)| {
            Some((
                pattern.match_response(response, bindings)?,
                pattern.specificity(bindings),
                *kind,
            ))
        });
        let (captured, _, kind) = matches.max_by_key(|(_, weight, kind)| (*weight, *kind))?;
        Some((kind, captured))
    }
}

fn is_http(request: &Pattern) -> bool {
    request.field("type").is_none() && request.field("path").is_some()
}

impl RawExchange {
    /// Parses and validates the exchange. `defaults` holds the request and the `ok` pattern to use
    /// if they are omitted.
    pub(crate) fn parse(&self, at: &mut TableCursor<'_, '_>, defaults: [&Value; 2]) -> Exchange {
        let invoke = parse_request(at, "invoke", self.invoke.as_ref().unwrap_or(defaults[0]));
        let mut responses: Vec<(ResponseKind, Pattern)> = Vec::new();
        for (response_kind, raw) in [
            (ResponseKind::Ok, self.ok.as_ref().or(Some(defaults[1]))),
            (ResponseKind::Fail, self.fail.as_ref()),
            (ResponseKind::Info, self.info.as_ref()),
            (ResponseKind::NotYet, self.not_yet.as_ref()),
        ] {
            let key = response_kind.as_str();
            if raw.is_some_and(|value| one_or_many(value).is_empty()) {
                at.error(
                    key,
                    "an empty list matches no response: use {} to match any response of the \
                     default type",
                );
            }
            for raw in raw.into_iter().flat_map(one_or_many) {
                let mut response = parse_message(at, key, raw);
                if is_http(&invoke) {
                    normalize_http_response(at, response_kind, &mut response);
                } else {
                    let kind = format!(
                        "{}_ok",
                        invoke.field("type").map(example_string).unwrap_or_default()
                    );
                    response.entry("type").or_insert(kind.into());
                }
                if response.contains_key("in_reply_to") || response.contains_key("msg_id") {
                    at.error(
                        key,
                        "`in_reply_to` and `msg_id` change with every response: remove them",
                    );
                }
                let response = parse_pattern(at, key, response);
                if let Some((other, _)) = responses.iter().find(|(_, known)| *known == response) {
                    let error = format!(
                        "this pattern matches the same responses as `{}`: add a field that \
                         distinguishes them, such as granted = true and granted = false",
                        other.as_str()
                    );
                    at.error(key, error);
                }
                if let Some((own, sent)) = find_misspelled_variable(&invoke, &response) {
                    at.error(key, format!("{{{own}}} matches any value: did you mean {{{sent}}}? If not, rename it"));
                }
                responses.push((response_kind, response));
            }
        }
        Exchange { invoke, responses }
    }
}

fn example_string(part: &Pattern) -> String {
    to_plain_string(&part.to_example(&OwnedBindings::default()))
}

/// Parses and validates a request template.
pub(super) fn parse_request(at: &mut TableCursor<'_, '_>, key: &str, raw: &Value) -> Pattern {
    let request = parse_template(at, key, raw);
    let text = |name| request.field(name).map(example_string).unwrap_or_default();
    if is_http(&request) {
        reject_unknown_fields(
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
    } else if !request.to_example(&OwnedBindings::default())["type"].is_string() {
        at.error(key, "a message needs a `type` field with a string value");
    } else if request.field("msg_id").is_some() {
        at.error(key, "Splitbrain sets `msg_id`: remove it");
    }
    request
}

/// Validates an HTTP response pattern and lowercases its header names. An `ok` pattern without a
/// status matches any 2xx status.
fn normalize_http_response(
    at: &mut TableCursor<'_, '_>,
    kind: ResponseKind,
    response: &mut Map<String, Value>,
) {
    reject_unknown_fields(
        at,
        kind.as_str(),
        response.keys().map(String::as_str),
        &["status", "headers", "body"],
    );
    if let Some(Value::Object(headers)) = response.get_mut("headers") {
        let all = std::mem::take(headers).into_iter();
        headers.extend(all.map(|(name, value)| (name.to_lowercase(), value)));
    }
    match kind {
        ResponseKind::Ok => _ = response.entry("status").or_insert("{_: 200..299}".into()),
        ResponseKind::NotYet => at.error("not_yet", "HTTP clients do not poll: use `info` instead"),
        _ => {}
    }
}

fn reject_unknown_fields<'a>(
    at: &mut TableCursor<'_, '_>,
    key: &str,
    mut names: impl Iterator<Item = &'a str>,
    known: &[&str],
) {
    if let Some(name) = names.find(|name| !known.contains(name)) {
        at.error(
            key,
            unknown_name_message(&format!("HTTP `{key}` field"), name, known.iter().copied()),
        );
    }
}

/// Returns a new variable of `response` that is one edit away from a variable of `request`, with
/// the latter. Names such as `keys` and `key`, or `value1` and `value2`, differ on purpose.
fn find_misspelled_variable<'a>(
    request: &'a Pattern,
    response: &'a Pattern,
) -> Option<(&'a str, &'a str)> {
    let sent = request.variables();
    let received = response.variables();
    let stem = |name: &'a str| name.trim_end_matches(|c: char| c == 's' || c.is_ascii_digit());

    for &written in received.difference(&sent) {
        for &meant in sent.difference(&received) {
            if meant.len() > 4 && strsim::osa_distance(stem(written), stem(meant)) == 1 {
                return Some((written, meant));
            }
        }
    }
    None
}
