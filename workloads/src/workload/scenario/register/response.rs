//! Determines the outcome of an operation from its HTTP response, or from the lack of one.

use checker::history::OpError;
use serde_json::{Value, json};

use super::mapping::{HttpMapping, KvOp};
use crate::client::generator::OpOutcome;
use crate::client::operations::ResponseKind;

/// An HTTP response.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct HttpResponse {
    /// The status code.
    pub status: u16,
    /// Header names and values. Names may be in any case.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Vec<u8>,
}

/// The reason that a request got no HTTP response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HttpRequestError {
    /// The connection was refused, so nothing was sent.
    Refused,
    /// The response did not arrive in time.
    Timeout {
        /// The timeout, in milliseconds.
        timeout_ms: u64,
    },
    /// The connection was closed or reset before the response arrived.
    ConnectionLost,
    /// The response is not valid HTTP.
    NotHttp,
}

/// The outcome of an operation, and the version that the store reported.
#[derive(Debug, Clone, PartialEq)]
pub struct OpCompletion {
    /// The outcome. A read of a key that was never written returns null.
    pub outcome: OpOutcome,
    /// The version of the value, if the response included one.
    pub version: Option<Value>,
}

impl From<OpOutcome> for OpCompletion {
    fn from(outcome: OpOutcome) -> Self {
        Self {
            outcome,
            version: None,
        }
    }
}

/// The 4xx statuses that indicate a timeout. The server may still apply the request.
const TIMEOUT_STATUSES: [u16; 2] = [408, 499];

impl HttpMapping {
    /// Returns the outcome of `op`, given the response to its request.
    ///
    /// If no pattern matches, a write definitely failed if it was never sent or got a 4xx status
    /// other than a timeout. Any other write is indeterminate. An unsuccessful read always counts
    /// as failed, because it has no effect.
    #[must_use]
    pub fn classify_response(
        &self,
        op: &KvOp,
        response: &Result<HttpResponse, HttpRequestError>,
    ) -> OpCompletion {
        let http_response = match response {
            Ok(http_response) => http_response,
            Err(error) => return classify_request_error(op, error),
        };
        let (exchange, mut error) = (self.exchange(op), http_response.to_op_error());
        let has_failed = match exchange.match_response(&http_response.to_value(), &op.bindings()) {
            Some((ResponseKind::Ok, captured)) => {
                // Go encodes an absent value as an empty string, which clients never write.
                let value = captured
                    .get("value")
                    .filter(|value| !value.is_null() && *value != "");
                return OpCompletion {
                    outcome: OpOutcome::Ok(value.cloned().unwrap_or_default()),
                    version: value.and(captured.get("version")).cloned(),
                };
            }
            Some((kind, _)) => kind == ResponseKind::Fail,
            None if (200..300).contains(&http_response.status) => {
                let comparisons = exchange.responses[0]
                    .1
                    .compare(&http_response.to_value(), &op.bindings());
                for field in comparisons.iter().filter(|field| !field.is_match) {
                    error.text += &format!(" without {} in `{}`", field.expected, field.path);
                }
                error.name = "malformed-answer".to_owned();
                false
            }
            None => {
                (400..500).contains(&http_response.status)
                    && !TIMEOUT_STATUSES.contains(&http_response.status)
            }
        };
        match has_failed || op.value.is_none() {
            true => OpOutcome::Fail(error).into(),
            false => OpOutcome::Info(error).into(),
        }
    }
}

fn classify_request_error(op: &KvOp, cause: &HttpRequestError) -> OpCompletion {
    let (name, text) = match cause {
        HttpRequestError::Refused => ("refused", "nobody accepted the connection".to_owned()),
        HttpRequestError::Timeout { timeout_ms } => {
            ("timeout", format!("no answer within {timeout_ms} ms"))
        }
        HttpRequestError::ConnectionLost => {
            ("reset", "the connection broke before the answer".to_owned())
        }
        HttpRequestError::NotHttp => ("malformed-answer", "what came is not HTTP".to_owned()),
    };
    let error = OpError {
        code: None,
        name: name.to_owned(),
        text,
    };
    let may_have_happened = op.value.is_some() && *cause != HttpRequestError::Refused;
    match may_have_happened {
        true => OpOutcome::Info(error).into(),
        false => OpOutcome::Fail(error).into(),
    }
}

impl HttpResponse {
    /// Converts the response to the JSON form that patterns match. A body that is not JSON becomes
    /// a trimmed string.
    fn to_value(&self) -> Value {
        let text = || String::from_utf8_lossy(&self.body).trim().into();
        let body: Value = serde_json::from_slice(&self.body).unwrap_or_else(|_| text());
        let headers = self
            .headers
            .iter()
            .map(|(name, value)| (name.to_lowercase(), value.trim()));
        json!({"status": self.status, "headers": headers.collect::<Value>(), "body": body})
    }

    fn to_op_error(&self) -> OpError {
        OpError {
            code: Some(i64::from(self.status)),
            name: "status".to_owned(),
            text: format!("answered {}{}", self.status, self.body_excerpt()),
        }
    }

    /// Returns the start of the body in backticks, with a leading space. Returns an empty string if
    /// the body is blank.
    fn body_excerpt(&self) -> String {
        const MAX_CHARS: usize = 60;
        let text = String::from_utf8_lossy(&self.body);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        match text.char_indices().nth(MAX_CHARS) {
            _ if text.is_empty() => String::new(),
            Some((end, _)) => format!(" `{}...`", &text[..end]),
            None => format!(" `{text}`"),
        }
    }
}
