//! HTTP as a transport for client operations.
//!
//! A request is a filled template with the fields `method`, `path`, `headers` and `body`. A
//! response has `status`, `headers` and `body`, in the JSON form that patterns match.

use std::fmt::Write as _;

use checker::formatting::truncate;
use checker::history::{ErrorCause, ErrorName, OpError};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use protocol::Body;
use serde_json::{Value, json};

use super::generator::OpOutcome;
use super::operations::{Exchange, ResponseKind};
use crate::syntax::pattern::{OwnedBindings, to_plain_string};

/// The field in which recorded traffic says why its content is not available.
pub const UNREADABLE_FIELD: &str = "unreadable";

/// The 4xx statuses that indicate a timeout. The server may still apply the request.
const TIMEOUT_STATUSES: [i64; 2] = [408, 499];

/// The characters of a substituted value that cannot appear in a request line.
const UNSAFE_IN_PATH: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'#');

/// The error code that leaves the outcome of an operation open.
const CRASH_ERROR: i64 = 13;

/// Maximum length of the body in an error text.
const MAX_EXCERPT_CHARS: usize = 60;

/// What a workload says about an HTTP response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HttpMeaning {
    /// It is a result of the operation.
    Outcome,
    /// The request had no effect, and another node may serve it.
    NotLeader,
    /// No pattern matches it.
    Unspecified,
}

/// Serializes a request as HTTP/1.1 with `Connection: close`. Adds `Host`, `Accept-Encoding` and a
/// `Content-Type` that fits the body, unless the request has them. Always replaces the headers for
/// framing.
#[must_use]
pub fn encode_request(request: &Body, host: &str) -> String {
    const FRAMING_HEADERS: [&str; 3] = ["connection", "content-length", "transfer-encoding"];

    let field = |name: &str| request.get(name).map(to_plain_string).unwrap_or_default();
    let method = field("method");
    let body = field("body");
    let headers = || {
        request
            .get("headers")
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
    };
    let has_header = |wanted| headers().any(|(name, _)| name.eq_ignore_ascii_case(wanted));

    let target = request_target(request);
    let mut text = format!("{method} {target} HTTP/1.1\r\n");
    if !has_header("host") {
        // Writing to a `String` cannot fail.
        let _ = write!(text, "Host: {host}\r\n");
    }
    if !has_header("accept-encoding") {
        // Without this header, a server may choose any coding.
        text += "Accept-Encoding: identity\r\n";
    }
    for (name, value) in headers() {
        if !FRAMING_HEADERS.contains(&name.to_ascii_lowercase().as_str()) {
            let value = to_plain_string(value).replace(['\r', '\n'], " ");
            let _ = write!(text, "{name}: {value}\r\n");
        }
    }

    if !has_header("content-type") {
        text += match body.trim_start().chars().next() {
            None => "",
            Some('{' | '[' | '"') => "Content-Type: application/json\r\n",
            Some(_) => "Content-Type: text/plain; charset=utf-8\r\n",
        };
    }

    if !body.is_empty() || method != "GET" {
        let _ = write!(text, "Content-Length: {}\r\n", body.len());
    }
    text + "Connection: close\r\n\r\n" + &body
}

/// Returns the path and query of a request, as in its first line.
#[must_use]
pub fn request_target(request: &Body) -> String {
    let path = request.get("path").map(to_plain_string).unwrap_or_default();
    utf8_percent_encode(&path, UNSAFE_IN_PATH).to_string()
}

/// Gives the `headers` of a pattern for responses the spelling of [`decode_response`].
pub(crate) fn lowercase_header_names(pattern: &mut Body) {
    if let Some(Value::Object(headers)) = pattern.get_mut("headers") {
        for (name, value) in std::mem::take(headers) {
            headers.insert(name.to_lowercase(), value);
        }
    }
}

/// Converts a response to the form that patterns match. Header names are lowercased, and a body
/// that is not JSON becomes a trimmed string.
#[must_use]
pub fn decode_response(status: u16, headers: &[(String, String)], body: &[u8]) -> Body {
    let mut header_fields = Body::new();
    for (name, value) in headers {
        header_fields.insert(name.to_lowercase(), value.trim().into());
    }
    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
    let content: Value = match serde_json::from_slice(body) {
        Ok(json) => json,
        Err(_) => String::from_utf8_lossy(body).trim().into(),
    };

    Body::from_iter([
        ("status".to_owned(), json!(status)),
        ("headers".to_owned(), header_fields.into()),
        ("body".to_owned(), content),
    ])
}

/// Returns the HTTP request that carries a message: `POST /TYPE`, with the message as its body.
#[must_use]
pub fn message_to_request(message: &Body) -> Body {
    let kind = message.get("type").map(to_plain_string).unwrap_or_default();
    Body::from_iter([
        ("method".to_owned(), "POST".into()),
        ("path".to_owned(), format!("/{kind}").into()),
        ("body".to_owned(), message.clone().into()),
    ])
}

/// Returns the message that a decoded response carries. A 2xx response without a `type` gets
/// `reply_kind`. Any other response without one becomes an indefinite error.
#[must_use]
pub fn response_to_message(mut response: Body, reply_kind: &str) -> Body {
    let status = response["status"].as_i64().unwrap_or_default();
    match response.remove("body").unwrap_or_default() {
        Value::Object(message) if message.contains_key("type") => message,
        body if (200..300).contains(&status) => {
            let mut message = body.as_object().cloned().unwrap_or_default();
            message.insert("type".to_owned(), reply_kind.into());
            message
        }
        body => {
            let excerpt = truncate(&to_plain_string(&body), MAX_EXCERPT_CHARS);
            let text = format!("status {status}: {excerpt}");
            Body::from_iter([
                ("type".to_owned(), "error".into()),
                ("code".to_owned(), CRASH_ERROR.into()),
                ("text".to_owned(), text.into()),
            ])
        }
    }
}

impl Exchange {
    /// Returns the variables that a successful response captures, or else the outcome.
    ///
    /// If no pattern matches, a 4xx status other than a timeout means that the operation failed,
    /// and any other status leaves it indeterminate. A read-only operation always counts as failed,
    /// because it has no effect.
    pub(crate) fn classify_http(
        &self,
        response: &Body,
        bindings: &OwnedBindings,
        is_read_only: bool,
    ) -> Result<OwnedBindings, OpOutcome> {
        let response = Value::Object(response.clone());
        let status = response["status"].as_i64().unwrap_or_default();
        let mut error: OpError = ErrorCause::HttpResponse {
            unmatched: Vec::new(),
        }
        .into();
        error.code = Some(status);
        error.text = truncate(&to_plain_string(&response["body"]), MAX_EXCERPT_CHARS);

        let has_failed = match self.match_response(&response, bindings) {
            Some((ResponseKind::Ok, captured)) => return Ok(captured),
            // A server error means that the node is unavailable, even if it is definite.
            Some((ResponseKind::Fail, _)) if error.is_temporary() => true,
            Some((ResponseKind::NotLeader, _)) => true,
            Some((ResponseKind::Fail, _)) => {
                error.name = ErrorName::Refused;
                true
            }
            Some((ResponseKind::Info | ResponseKind::NotYet, _)) => false,
            None if (200..300).contains(&status) => {
                let (_, ok_pattern) = &self.responses[0];
                let unmatched = ok_pattern
                    .compare(&response, bindings)
                    .into_iter()
                    .filter(|field| !field.is_match)
                    .map(|field| (field.path, field.expected))
                    .collect();
                error.cause = Some(ErrorCause::HttpResponse { unmatched });
                error.name = ErrorName::MalformedAnswer;
                false
            }
            None => (400..500).contains(&status) && !TIMEOUT_STATUSES.contains(&status),
        };

        if has_failed || is_read_only {
            Err(OpOutcome::Fail(error))
        } else {
            Err(OpOutcome::Info(error))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encode(request: &Value) -> String {
        encode_request(request.as_object().unwrap(), "10.0.0.1:80")
    }

    #[test]
    fn encodes_json_body_with_type_and_length() {
        let request = json!({"method": "POST", "path": "/kv/a b", "body": {"value": 1}});
        assert_eq!(
            encode(&request),
            "POST /kv/a%20b HTTP/1.1\r\nHost: 10.0.0.1:80\r\nAccept-Encoding: identity\r\n\
             Content-Type: application/json\r\n\
             Content-Length: 11\r\nConnection: close\r\n\r\n{\"value\":1}"
        );
    }

    #[test]
    fn header_values_cannot_add_lines() {
        let request = json!({"method": "GET", "path": "/", "headers": {"X": "a\r\nY: b"}});
        assert!(encode(&request).contains("\r\nX: a  Y: b\r\nConnection"));
    }
}
