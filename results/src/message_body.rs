//! Formats message bodies compactly: HTTP as `PUT /path body`, and JSON without spaces between
//! tokens.

use serde_json::Value;

/// Formats a message body for display in a table.
pub(crate) fn format_body(body: &str) -> String {
    // A truncated body is not valid JSON.
    let Ok(message) = serde_json::from_slice::<Value>(body.as_bytes()) else {
        return minify_json(body);
    };
    let Some(head) = describe_traffic(&message) else {
        return minify_json(body);
    };

    let content = match message.get("body") {
        Some(Value::String(text)) => text.trim_end().to_owned(),
        Some(json) => json.to_string(),
        None => String::new(),
    };
    if content.is_empty() {
        head
    } else {
        format!("{head} {content}")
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
            let text = message["text"].as_str().filter(|text| !text.is_empty())?;
            let words: Vec<&str> = text.split_whitespace().collect();
            Some(words.join(" "))
        }
        _ => None,
    }
}

/// Removes the spaces between JSON tokens, leaving strings and numbers exactly as written.
fn minify_json(json: &str) -> String {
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
