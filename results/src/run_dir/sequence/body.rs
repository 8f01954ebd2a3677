//! The body of a message, as a row shows it.

use std::collections::BTreeMap;

use checker::formatting::shorten_values;
use serde_json::value::RawValue;

use crate::message_body::{format_traffic, may_be_traffic, minify_json};
use crate::quote::escape_and_truncate_middle;

/// Maximum length of a message in a row, in characters.
pub(super) const MAX_CHARS: usize = 150;
/// The same for a message that the anomaly refers to.
pub(super) const MAX_WITNESS_CHARS: usize = 600;

/// The parts of a message body.
pub(super) struct Body {
    /// The `type` field.
    pub(super) kind: String,
    pub(super) msg_id: Option<String>,
    pub(super) in_reply_to: Option<String>,
    /// The message without its type and IDs, or an HTTP message with its method or status.
    content: String,
    /// Whether the harness has written the body, to describe the traffic of a socket.
    pub(super) is_traffic: bool,
}

impl Body {
    pub(super) fn parse(json: &RawValue, shows_ids: bool) -> Self {
        let mut fields: BTreeMap<String, &RawValue> =
            serde_json::from_str(json.get()).unwrap_or_default();
        let read = |name: &str| fields.get(name).map(|value| value.get().to_owned());
        let msg_id = read("msg_id");
        let in_reply_to = read("in_reply_to");
        let kind = fields.remove("type");
        let kind: Option<String> = kind.and_then(|kind| serde_json::from_str(kind.get()).ok());

        let is_candidate = kind.as_deref().is_some_and(may_be_traffic);
        let traffic = is_candidate.then(|| format_traffic(json.get())).flatten();
        let is_traffic = traffic.is_some();
        if !shows_ids {
            fields.remove("msg_id");
            fields.remove("in_reply_to");
        }
        let content = match traffic {
            Some(description) => description,
            None if kind.is_none() => json.get().to_owned(),
            None if fields.is_empty() => String::new(),
            None => serde_json::to_string(&fields).unwrap_or_default(),
        };

        Self {
            kind: kind.unwrap_or_default(),
            msg_id,
            in_reply_to,
            content,
            is_traffic,
        }
    }

    pub(super) fn has_same_content(&self, other: &Self) -> bool {
        self.kind == other.kind && self.content == other.content
    }

    /// Returns a text such as `add {"delta":3}` or `PUT /kv/k1 alpha`.
    pub(super) fn text(&self, max_chars: usize) -> String {
        if self.is_traffic {
            return shorten_to(&self.content, max_chars);
        }
        shorten_to(
            &format!("{} {}", self.kind, minify_json(&self.content)),
            max_chars,
        )
    }

    /// Returns the text of a response to `request`, without the type if that is the usual one.
    pub(super) fn text_as_response(&self, request: &Self, max_chars: usize) -> String {
        if self.kind.strip_suffix("_ok") != Some(&request.kind) {
            self.text(max_chars)
        } else if self.content.is_empty() {
            "ok".to_owned()
        } else {
            shorten_to(&minify_json(&self.content), max_chars)
        }
    }
}

/// Limits the length of a text that a program has chosen, and escapes its control characters.
pub(super) fn shorten(text: &str) -> String {
    shorten_to(text, MAX_CHARS)
}

fn shorten_to(text: &str, max_chars: usize) -> String {
    escape_and_truncate_middle(&shorten_values(text.trim()), max_chars)
}
