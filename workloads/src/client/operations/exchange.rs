//! A request template and the patterns that classify its responses, over stdio or HTTP.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use strum::IntoStaticStr;

use crate::client::http::lowercase_header_names;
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
    /// The HTTP responses meaning that the request had no effect, and that the client must try
    /// another node.
    not_leader: Option<Value>,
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
    NotLeader,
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
            .filter(move |(response_kind, _)| *response_kind == kind)
            .map(|(_, pattern)| pattern)
    }

    /// Returns the variables in the response patterns of the given kind.
    pub(crate) fn response_variables(&self, kind: ResponseKind) -> BTreeSet<&str> {
        self.patterns(kind).flat_map(Pattern::variables).collect()
    }

    /// Returns the message type of an `ok` response, or an empty string if there is none.
    pub(crate) fn reply_kind(&self) -> &str {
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
        let mut best_match = None;
        let mut best_rank = None;
        for (kind, pattern) in &self.responses {
            let Some(captured) = pattern.match_response(response, bindings) else {
                continue;
            };

            let rank = (pattern.specificity(bindings), *kind);
            if best_rank.is_none_or(|best| rank >= best) {
                best_rank = Some(rank);
                best_match = Some((*kind, captured));
            }
        }
        best_match
    }
}

fn is_http(request: &Pattern) -> bool {
    request.field("type").is_none() && request.field("path").is_some()
}

impl RawExchange {
    /// Parses and validates the exchange. The defaults apply if `invoke` or `ok` is omitted.
    pub(crate) fn parse(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        default_invoke: &Value,
        default_ok: &Value,
    ) -> Exchange {
        let invoke = self.invoke.as_ref().unwrap_or(default_invoke);
        let mut exchange = Exchange {
            invoke: parse_request(cursor, "invoke", invoke),
            responses: Vec::new(),
        };

        let ok = self.ok.as_ref().unwrap_or(default_ok);
        exchange.add_responses(cursor, ResponseKind::Ok, ok);
        if let Some(fail) = &self.fail {
            exchange.add_responses(cursor, ResponseKind::Fail, fail);
        }
        if let Some(info) = &self.info {
            exchange.add_responses(cursor, ResponseKind::Info, info);
        }
        if let Some(not_yet) = &self.not_yet {
            exchange.add_responses(cursor, ResponseKind::NotYet, not_yet);
        }
        if let Some(not_leader) = &self.not_leader {
            exchange.add_responses(cursor, ResponseKind::NotLeader, not_leader);
        }
        exchange
    }
}

impl Exchange {
    /// Parses, validates and appends a response pattern, or a list of them.
    fn add_responses(&mut self, cursor: &mut TableCursor<'_, '_>, kind: ResponseKind, raw: &Value) {
        let key = kind.as_str();
        let raw_responses = one_or_many(raw);
        if raw_responses.is_empty() {
            let error = "an empty list matches no response: use {} to match any response of the \
                         default type";
            cursor.error(key, error);
        }

        for raw_response in raw_responses {
            let response = parse_response(cursor, kind, raw_response, &self.invoke);
            if let Some((other_kind, _)) =
                self.responses.iter().find(|(_, known)| *known == response)
            {
                let error = format!(
                    "this pattern matches the same responses as `{}`: add a field that \
                     distinguishes them, such as granted = true and granted = false",
                    other_kind.as_str()
                );
                cursor.error(key, error);
            }
            if let Some((written, meant)) = find_misspelled_variable(&self.invoke, &response) {
                let error = format!(
                    "{{{written}}} matches any value: did you mean {{{meant}}}? If not, rename it"
                );
                cursor.error(key, error);
            }
            self.responses.push((kind, response));
        }
    }
}

/// Parses the pattern of a response to `request`, and fills in its default type or status.
fn parse_response(
    cursor: &mut TableCursor<'_, '_>,
    kind: ResponseKind,
    raw: &Value,
    request: &Pattern,
) -> Pattern {
    let key = kind.as_str();
    let mut fields = parse_message(cursor, key, raw);
    if is_http(request) {
        normalize_http_response(cursor, kind, &mut fields);
    } else if kind == ResponseKind::NotLeader {
        cursor.error(
            key,
            "only HTTP clients look for the leader: use `fail` instead",
        );
    } else {
        let default_type = format!("{}_ok", example_field(request, "type"));
        fields.entry("type").or_insert(default_type.into());
    }

    if fields.contains_key("in_reply_to") || fields.contains_key("msg_id") {
        let error = "`in_reply_to` and `msg_id` change with every response: remove them";
        cursor.error(key, error);
    }
    parse_pattern(cursor, key, fields)
}

/// Returns an example of a request's field as text, which is empty if there is no such field.
fn example_field(request: &Pattern, name: &str) -> String {
    match request.field(name) {
        Some(field) => to_plain_string(&field.to_example(&OwnedBindings::default())),
        None => String::new(),
    }
}

/// Parses and validates a request template.
pub(super) fn parse_request(cursor: &mut TableCursor<'_, '_>, key: &str, raw: &Value) -> Pattern {
    let request = parse_template(cursor, key, raw);
    if is_http(&request) {
        let names = request.fields().map(|(name, _)| name);
        reject_unknown_fields(cursor, key, names, &["method", "path", "headers", "body"]);

        let method = example_field(&request, "method");
        if method.is_empty() || !method.bytes().all(|byte| byte.is_ascii_uppercase()) {
            cursor.error(key, "expected an uppercase `method`, such as \"POST\"");
        }

        let path = example_field(&request, "path");
        if !path.starts_with('/') || !path.bytes().all(|byte| byte.is_ascii_graphic()) {
            cursor.error(key, "expected a `path` such as \"/kv/{key}\"");
        }
    } else if !request.to_example(&OwnedBindings::default())["type"].is_string() {
        cursor.error(key, "a message needs a `type` field with a string value");
    } else if request.field("msg_id").is_some() {
        cursor.error(key, "Splitbrain sets `msg_id`: remove it");
    }
    request
}

/// Validates an HTTP response pattern and lowercases its header names. An `ok` pattern without a
/// status matches any 2xx status.
fn normalize_http_response(
    cursor: &mut TableCursor<'_, '_>,
    kind: ResponseKind,
    response: &mut Map<String, Value>,
) {
    reject_unknown_fields(
        cursor,
        kind.as_str(),
        response.keys().map(String::as_str),
        &["status", "headers", "body"],
    );

    lowercase_header_names(response);

    if response.get("status").is_some_and(Value::is_array) {
        cursor.error(
            kind.as_str(),
            "`status` cannot be a list: write a range, such as \"{_: 200..201}\", or one pattern \
             for each status",
        );
    }

    match kind {
        ResponseKind::Ok => {
            response.entry("status").or_insert("{_: 200..299}".into());
        }
        ResponseKind::NotYet => {
            cursor.error("not_yet", "HTTP clients do not poll: use `info` instead");
        }
        _ => {}
    }
}

fn reject_unknown_fields<'a>(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    mut names: impl Iterator<Item = &'a str>,
    known: &[&str],
) {
    if let Some(name) = names.find(|name| !known.contains(name)) {
        cursor.error(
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
