//! Detects duplicate responses to a request.

use std::collections::BTreeMap;

use checker::canonical_json;
use serde_json::Value;

use super::Case;
use super::expected::{ActualLine, ExpectedLine, message_body};
use crate::syntax::pattern::OwnedBindings;

/// Maximum number of characters of a response that a message quotes.
const MAX_QUOTED_CHARS: usize = 80;

/// Identifies a request by its sender, if known, and its `msg_id`, both as canonical JSON.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RequestKey {
    sender: Option<String>,
    msg_id: String,
}

impl RequestKey {
    /// Returns the key of a request.
    fn of_request(message: &Value) -> Option<Self> {
        Self::from_fields(message, "src", "msg_id")
    }

    /// Returns the key of the request that `message` responds to.
    fn of_response(message: &Value) -> Option<Self> {
        Self::from_fields(message, "dest", "in_reply_to")
    }

    fn from_fields(message: &Value, sender_field: &str, id_field: &str) -> Option<Self> {
        let id = message_body(message).get(id_field)?;
        if id.is_null() {
            return None;
        }
        Some(Self {
            sender: message.get(sender_field).map(canonical_json),
            msg_id: canonical_json(id),
        })
    }

    /// Compares two keys. A body without an envelope has no sender, and matches any.
    fn matches(&self, other: &Self) -> bool {
        let lacks_sender = self.sender.is_none() || other.sender.is_none();
        self.msg_id == other.msg_id && (lacks_sender || self.sender == other.sender)
    }
}

/// A list of keys, grouped by their `msg_id`.
struct KeysById(BTreeMap<String, Vec<RequestKey>>);

impl KeysById {
    fn new(keys: impl Iterator<Item = RequestKey>) -> Self {
        let mut groups: BTreeMap<String, Vec<RequestKey>> = BTreeMap::new();
        for key in keys {
            groups.entry(key.msg_id.clone()).or_default().push(key);
        }
        Self(groups)
    }

    fn count_matches(&self, key: &RequestKey) -> usize {
        let group = self.0.get(&key.msg_id).into_iter().flatten();
        group.filter(|other| other.matches(key)).count()
    }
}

/// Returns an error message for the first duplicate response. A client uses only the first
/// response, so a program must not pass by sending several guesses.
pub(super) fn find_duplicate_response(case: &Case, lines: &[ActualLine]) -> Option<String> {
    let index = first_excess_response(case, lines)?;
    let message = lines[index].json.as_ref()?;
    let msg_id = RequestKey::of_response(message)?.msg_id;
    let text: String = message_body(message)
        .to_string()
        .chars()
        .take(MAX_QUOTED_CHARS)
        .collect();
    Some(format!(
        "duplicate response to request {msg_id} at line {} of stdout, `{text}`: expected exactly \
         one response per request",
        index + 1
    ))
}

/// Returns the index of the earliest line that exceeds the allowed number of responses.
fn first_excess_response(case: &Case, lines: &[ActualLine]) -> Option<usize> {
    let mut responses: BTreeMap<RequestKey, Vec<usize>> = BTreeMap::new();
    for (index, line) in lines.iter().enumerate() {
        if let Some(message) = &line.json
            && let Some(key) = RequestKey::of_response(message)
            && !is_counted_response(case, line)
        {
            responses.entry(key).or_default().push(index);
        }
    }

    let requests = case
        .input
        .iter()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter_map(|message| RequestKey::of_request(&message));
    let requests = KeysById::new(requests);
    let expected = case.expected.iter().filter_map(ExpectedLine::json);
    let expected = KeysById::new(expected.filter_map(RequestKey::of_response));

    let mut excess = Vec::new();
    for (key, indices) in &responses {
        let request_count = requests.count_matches(key);
        let expected_count = expected.count_matches(key);
        let allowed = request_count.max(expected_count);
        if request_count > 0 && indices.len() > allowed {
            excess.push(indices[allowed]);
        }
    }
    excess.into_iter().min()
}

/// Returns whether a counted response matches `actual`. Its range then determines how many
/// responses are allowed.
fn is_counted_response(case: &Case, actual: &ActualLine) -> bool {
    case.counted.iter().any(|counted| {
        let line = &counted.line;
        let is_response = line.json().and_then(RequestKey::of_response).is_some();
        is_response && line.matches(actual, false, &OwnedBindings::default())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find_duplicate(output: &str) -> Option<String> {
        let input = r#"{"src":"c1","body":{"type":"add","msg_id":2}}
{"src":"c2","body":{"type":"add","msg_id":2}}
{"type":"read","msg_id":3}"#;
        let case = Case::parse(input, "").expect("the case is valid");
        let lines: Vec<ActualLine> = output.lines().map(ActualLine::new).collect();
        find_duplicate_response(&case, &lines)
    }

    #[test]
    fn reports_first_duplicate_response() {
        let good = r#"{"dest":"c1","body":{"in_reply_to":2}}
{"dest":"c2","body":{"in_reply_to":2}}
{"dest":"c1","body":{"type":"gossip","msg_id":2}}
{"dest":"c9","body":{"in_reply_to":7}}
{"dest":"c9","body":{"in_reply_to":7}}
{"dest":"c3","body":{"in_reply_to":3,"value":4}}"#;
        assert_eq!(find_duplicate(good), None);
        let message = find_duplicate(&format!(
            "{good}\n{}",
            r#"{"dest":"c3","body":{"in_reply_to":3.0}}"#
        ));
        insta::assert_snapshot!(
            message.unwrap(),
            @"duplicate response to request 3 at line 7 of stdout, `{\"in_reply_to\":3.0}`: \
              expected exactly one response per request"
        );
        assert!(find_duplicate("{\"in_reply_to\":3}\n{\"in_reply_to\":3}").is_some());
    }
}
