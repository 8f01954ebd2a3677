//! Formats message bodies compactly: HTTP as `PUT /path body`, and JSON without spaces between
//! tokens.

use checker::formatting::pluralize;
use serde_json::Value;

/// Formats a message body for display in a table.
pub(crate) fn format_body(body: &str) -> String {
    format_traffic(body).unwrap_or_else(|| minify_json(body))
}

/// Returns whether a body of this type may be the harness's description of a socket's traffic.
pub(crate) fn may_be_traffic(kind: &str) -> bool {
    matches!(kind, "request" | "response" | "connection" | "data")
}

/// Formats such a description. Returns `None` for any other body, and for a truncated one.
pub(crate) fn format_traffic(body: &str) -> Option<String> {
    let message = serde_json::from_slice::<Value>(body.as_bytes()).ok()?;
    let head = describe_traffic(&message)?;
    let content = match message.get("body") {
        Some(Value::String(text)) if text.contains(is_binary) => describe_binary(&message),
        Some(Value::String(text)) => text.trim_end().to_owned(),
        Some(json) => json.to_string(),
        None => String::new(),
    };
    if content.is_empty() {
        Some(head)
    } else {
        Some(format!("{head} {content}"))
    }
}

/// Returns the method and path of an HTTP request, the status of a response, or the text that was
/// sent on a connection. Returns `None` for any other message.
fn describe_traffic(message: &Value) -> Option<String> {
    match message["type"].as_str()? {
        "request" => {
            let method = message["method"].as_str()?;
            let path = message["path"].as_str().unwrap_or_default();
            Some(format!("{method} {path}"))
        }
        "response" => message.get("status").map(Value::to_string),
        "connection" => Some(format!("connect to port {}", message.get("port")?)),
        "data" if message.get("connection").is_some() => {
            let words: Vec<&str> = message["text"].as_str()?.split_whitespace().collect();
            Some(match words[..] {
                [] => describe_binary(message),
                _ => words.join(" "),
            })
        }
        _ => None,
    }
}

fn is_binary(character: char) -> bool {
    character == char::REPLACEMENT_CHARACTER
        || (character.is_control() && !character.is_ascii_whitespace())
}

fn describe_binary(message: &Value) -> String {
    format!("({} of binary data)", pluralize(&message["bytes"], "byte"))
}

/// Removes the spaces between JSON tokens, leaving strings and numbers exactly as written.
pub(crate) fn minify_json(json: &str) -> String {
    let mut minified = String::new();
    let mut in_string = false;
    let mut is_escaped = false;
    for character in json.chars() {
        if is_escaped {
            is_escaped = false;
        } else if character == '"' {
            in_string = !in_string;
        } else if character == '\\' && in_string {
            is_escaped = true;
        }

        if in_string || character != ' ' {
            minified.push(character);
        }
    }
    minified
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_http_and_minifies_json() {
        let request = r#"{"body":"a-1","bytes":3,"method":"PUT","path":"/kv/k0","type":"request"}"#;
        assert_eq!(format_body(request), "PUT /kv/k0 a-1");

        let response =
            r#"{"body":"{\"version\":\"1\"}\n","bytes":15,"status":200,"type":"response"}"#;
        assert_eq!(format_body(response), r#"200 {"version":"1"}"#);
        let parsed = r#"{"body":{"version":1},"bytes":13,"status":200,"type":"response"}"#;
        assert_eq!(format_body(parsed), r#"200 {"version":1}"#);

        let gob = r#"{"body":"\u001f\ufffdKey","bytes":52,"status":200,"type":"response"}"#;
        assert_eq!(format_body(gob), "200 (52 bytes of binary data)");

        for other in [
            r#"{"type":"connection"}"#,
            r#"{"type":"add","delta":1}"#,
            "{\"cut...",
            r#"{"text":"\" a : b, \\","n":1}"#,
        ] {
            assert_eq!(format_body(other), other);
        }

        let spaced = r#"{"type": "read_ok", "text": "a: \" b", "value": [1, 2.0]}"#;
        let compact = r#"{"type":"read_ok","text":"a: \" b","value":[1,2.0]}"#;
        assert_eq!(format_body(spaced), compact);
    }
}
