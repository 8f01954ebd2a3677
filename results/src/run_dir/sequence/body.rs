//! The body of a message, as a row shows it.

use std::collections::BTreeMap;

use checker::formatting::shorten_values;
use serde_json::value::RawValue;

use crate::message_body::format_body;
use crate::quote::escape_and_truncate_middle;

/// Maximum length of a message in a row, in characters.
const MAX_CHARS: usize = 150;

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
        let kind = kind.and_then(|kind| serde_json::from_str(kind.get()).ok());

        // Only the description of traffic is not JSON.
        let mut content = format_body(json.get());
        let is_traffic = !content.starts_with('{');
        if !is_traffic && kind.is_some() {
            if !shows_ids {
                fields.remove("msg_id");
                fields.remove("in_reply_to");
            }
            content = match serde_json::to_string(&fields) {
                Ok(rest) if !fields.is_empty() => format_body(&rest),
                _ => String::new(),
            };
        }

        Self {
            kind: kind.unwrap_or_default(),
            msg_id,
            in_reply_to,
            content,
            is_traffic,
        }
    }

    /// Returns a text such as `add {"delta":3}` or `PUT /kv/k1 alpha`.
    pub(super) fn text(&self) -> String {
        if self.is_traffic {
            return shorten(&self.content);
        }
        shorten(&format!("{} {}", self.kind, self.content))
    }

    /// Returns the text of a response to `request`, without the type if that is the usual one.
    pub(super) fn text_as_response(&self, request: &Self) -> String {
        if self.kind.strip_suffix("_ok") != Some(&request.kind) {
            self.text()
        } else if self.content.is_empty() {
            "ok".to_owned()
        } else {
            shorten(&self.content)
        }
    }
}

/// Limits the length of a text that a program has chosen, and escapes its control characters.
pub(super) fn shorten(text: &str) -> String {
    escape_and_truncate_middle(&shorten_values(text.trim()), MAX_CHARS)
}
