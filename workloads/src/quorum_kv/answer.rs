//! What an answer, or none, says about its operation.

use checker::run::OpError;
use serde_json::{Value, json};

use super::mapping::{Mapping, Op};
use crate::generator::Answer;
use crate::operations::Meaning;

/// An answer as it was received.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct HttpAnswer {
    /// 200, ...
    pub status: u16,
    /// Names, in any case, and values.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Vec<u8>,
}

/// Why there is no answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NoAnswer {
    /// There was no connection, so nothing was sent.
    Refused,
    /// It did not come in time.
    Late {
        /// The timeout, in milliseconds.
        timeout_ms: u64,
    },
    /// The connection broke.
    Broken,
    /// What came is not HTTP.
    NotHttp,
}

/// How an operation ended.
#[derive(Debug, Clone, PartialEq)]
pub struct End {
    /// The result; null for a read of a key that was never written.
    pub answer: Answer,
    /// The version of the value, where the answer has it.
    pub version: Option<Value>,
}

impl From<Answer> for End {
    fn from(answer: Answer) -> Self {
        Self {
            answer,
            version: None,
        }
    }
}

/// Answers of a server that gave up waiting: it may go on all the same.
const MAY_GO_ON: [u16; 2] = [408, 499];

impl Mapping {
    /// How an operation ended, by the response to its request.
    ///
    /// Where no pattern fits, a write that was answered 4xx, or never sent, did not happen; all
    /// others may have. A read that has no answer says nothing, so it failed.
    #[must_use]
    pub fn end(&self, op: &Op, response: &Result<HttpAnswer, NoAnswer>) -> End {
        let answer = match response {
            Ok(answer) => answer,
            Err(why) => return without(op, why),
        };
        let (exchange, mut error) = (self.exchange(op), answer.refusal());
        let has_failed = match exchange.understand(&answer.to_value(), &op.known()) {
            Some((Meaning::Ok, told)) => {
                // Go writes an empty text for an absent value; clients never write one.
                let value = told
                    .get("value")
                    .filter(|value| !value.is_null() && *value != "");
                return End {
                    answer: Answer::Ok(value.cloned().unwrap_or_default()),
                    version: value.and(told.get("version")).cloned(),
                };
            }
            Some((meaning, _)) => meaning == Meaning::Fail,
            None if (200..300).contains(&answer.status) => {
                let wrong = exchange.answers[0]
                    .1
                    .compare(&answer.to_value(), &op.known());
                for field in wrong.iter().filter(|field| !field.fits) {
                    error.text += &format!(" without {} in `{}`", field.expected, field.path);
                }
                error.name = "malformed-answer".to_owned();
                false
            }
            None => (400..500).contains(&answer.status) && !MAY_GO_ON.contains(&answer.status),
        };
        match has_failed || op.value.is_none() {
            true => Answer::Fail(error).into(),
            false => Answer::Info(error).into(),
        }
    }
}

fn without(op: &Op, why: &NoAnswer) -> End {
    let (name, text) = match why {
        NoAnswer::Refused => ("refused", "nobody accepted the connection".to_owned()),
        NoAnswer::Late { timeout_ms } => ("timeout", format!("no answer within {timeout_ms} ms")),
        NoAnswer::Broken => ("reset", "the connection broke before the answer".to_owned()),
        NoAnswer::NotHttp => ("malformed-answer", "what came is not HTTP".to_owned()),
    };
    let error = OpError {
        code: None,
        name: name.to_owned(),
        text,
    };
    let may_have_happened = op.value.is_some() && *why != NoAnswer::Refused;
    match may_have_happened {
        true => Answer::Info(error).into(),
        false => Answer::Fail(error).into(),
    }
}

impl HttpAnswer {
    /// As patterns see it: the body is JSON, or else a text without white space at its ends.
    fn to_value(&self) -> Value {
        let text = || String::from_utf8_lossy(&self.body).trim().into();
        let body: Value = serde_json::from_slice(&self.body).unwrap_or_else(|_| text());
        let headers = self
            .headers
            .iter()
            .map(|(name, value)| (name.to_lowercase(), value.trim()));
        json!({"status": self.status, "headers": headers.collect::<Value>(), "body": body})
    }

    fn refusal(&self) -> OpError {
        OpError {
            code: Some(i64::from(self.status)),
            name: "status".to_owned(),
            text: format!("answered {}{}", self.status, self.quoted()),
        }
    }

    /// The beginning of the body.
    fn quoted(&self) -> String {
        const SHOWN: usize = 60;
        let text = String::from_utf8_lossy(&self.body);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        match text.char_indices().nth(SHOWN) {
            _ if text.is_empty() => String::new(),
            Some((end, _)) => format!(" `{}...`", &text[..end]),
            None => format!(" `{text}`"),
        }
    }
}
