//! Detects duplicate responses to a request.

use std::collections::BTreeMap;

use checker::canonical_json;
use serde_json::Value;

use super::Case;
use super::expected::{ActualLine, message_body};
use crate::syntax::pattern::OwnedBindings;

/// Maximum number of characters of a response that a message quotes.
const MAX_QUOTED_CHARS: usize = 80;

/// Identifies a request by its sender, if known, and its `msg_id`, both as canonical JSON.
type RequestKey = (Option<String>, String);

/// Returns an error message for the first duplicate response. A client uses only the first
/// response, so a program must not pass by sending several guesses.
pub(super) fn find_duplicate_response(case: &Case, lines: &[ActualLine]) -> Option<String> {
    let mut responses: BTreeMap<RequestKey, Vec<usize>> = BTreeMap::new();
    for (line, actual) in lines.iter().enumerate() {
        // If a counted line matches this response, its range determines how many responses are
        // allowed.
        let mut counted = case.counted.iter().map(|one| &one.line);
        let is_counted = counted.any(|one| {
            one.json().and_then(in_reply_to_key).is_some()
                && one.matches(actual, false, &OwnedBindings::default())
        });
        if let Some(key) = actual
            .json
            .as_ref()
            .and_then(in_reply_to_key)
            .filter(|_| !is_counted)
        {
            responses.entry(key).or_default().push(line);
        }
    }
    let requests = case.input.iter().filter_map(|line| {
        let value: Value = serde_json::from_str(line).ok()?;
        request_key(&value, "src", "msg_id")
    });
    let requests: Vec<RequestKey> = requests.collect();
    let expected = case
        .expected
        .iter()
        .filter_map(|line| in_reply_to_key(line.json()?));
    let expected: Vec<RequestKey> = expected.collect();
    let count = |keys: &[RequestKey], response: &RequestKey| {
        keys.iter()
            .filter(|key| is_same_request(key, response))
            .count()
    };
    let first_excess = |(key, lines): (&RequestKey, &Vec<usize>)| {
        let request_count = count(&requests, key);
        let allowed = request_count.max(count(&expected, key));
        Some(*lines.get(allowed).filter(|_| request_count > 0)?)
    };
    // The earliest line that exceeds the allowed number of responses.
    let line = responses.iter().filter_map(first_excess).min()?;
    let message = lines[line].json.as_ref()?;
    let (_, number) = in_reply_to_key(message)?;
    let text: String = message_body(message)
        .to_string()
        .chars()
        .take(MAX_QUOTED_CHARS)
        .collect();
    Some(format!(
        "duplicate response to request {number} at line {} of stdout, `{text}`: expected exactly \
         one response per request",
        line + 1
    ))
}

fn in_reply_to_key(message: &Value) -> Option<RequestKey> {
    request_key(message, "dest", "in_reply_to")
}

fn request_key(message: &Value, client_field: &str, id_field: &str) -> Option<RequestKey> {
    let id = message_body(message)
        .get(id_field)
        .filter(|n| !n.is_null())?;
    Some((
        message.get(client_field).map(canonical_json),
        canonical_json(id),
    ))
}

/// Compares two keys. A body without an envelope has no sender, and matches any.
fn is_same_request(a: &RequestKey, b: &RequestKey) -> bool {
    a.1 == b.1 && (a.0 == b.0 || a.0.is_none() || b.0.is_none())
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
