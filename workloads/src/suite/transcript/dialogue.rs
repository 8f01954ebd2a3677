//! Describes the requests and responses that led to a missing line.

use checker::formatting::{shorten_values, truncate};
use serde_json::Value;

use super::Case;
use super::expected::{ActualLine, message_body};
use super::variables::is_response_to;
use crate::syntax::pattern::OwnedBindings;

const MAX_REQUESTS: usize = 8;
const MAX_MESSAGE_CHARS: usize = 300;

impl Case {
    /// Returns the last requests, up to that of `response`. Returns none if it is not a response.
    pub(super) fn requests_until(&self, response: &Value, bindings: &OwnedBindings) -> Vec<Value> {
        let mut requests: Vec<Value> = Vec::new();
        for line in &self.input {
            if let Some(template) = self.scope.template(line) {
                requests.push(template.to_example(bindings));
            } else if let Ok(request) = line.parse() {
                requests.push(request);
            }
        }

        let count = requests
            .iter()
            .position(|request| is_response_to(response, request))
            .map_or(0, |last| last + 1);
        requests[count.saturating_sub(MAX_REQUESTS)..count].to_vec()
    }

    /// Returns a line for each request but `init`, and one for its response in `output`.
    pub(super) fn describe_dialogue(
        &self,
        requests: &[Value],
        output: &[ActualLine],
    ) -> Vec<String> {
        let mut lines = Vec::new();
        for request in requests
            .iter()
            .filter(|request| message_type(request) != Some("init"))
        {
            let text = describe_message(request);
            lines.push(match request["dest"].as_str() {
                Some(receiver) if self.nodes.len() > 1 => format!("→ {receiver}: {text}"),
                _ => format!("→ {text}"),
            });

            let response = output
                .iter()
                .filter_map(|line| line.json.as_ref())
                .find(|line| is_response_to(line, request));
            if let Some(response) = response {
                lines.push(format!("← {}", describe_message(response)));
            }
        }
        lines
    }
}

pub(super) fn message_type(message: &Value) -> Option<&str> {
    message_body(message)["type"].as_str()
}

/// Formats a message as its type and its payload.
pub(super) fn describe_message(message: &Value) -> String {
    let mut fields = message_body(message)
        .as_object()
        .cloned()
        .unwrap_or_default();
    for header in ["type", "msg_id", "in_reply_to"] {
        fields.remove(header);
    }

    let mut text = message_type(message).unwrap_or("(no type)").to_owned();
    if !fields.is_empty() {
        text += &format!(" {}", Value::Object(fields));
    }
    truncate(&shorten_values(&text), MAX_MESSAGE_CHARS)
}
