//! Formats message bodies compactly: HTTP as `PUT /path body`, and JSON without spaces between
//! tokens.

use serde_json::Value;

/// Formats a message body for display in a table.
pub(super) fn format_body(body: &str) -> String {
    // A truncated body is not valid JSON.
    let Ok(message) = serde_json::from_str::<Value>(body) else {
        return minify_json(body);
    };
    let text = |key: &str| message.get(key).and_then(Value::as_str);
    let content = match message.get("body") {
        Some(Value::String(text)) => text.trim_end().to_owned(),
        other => other.map(Value::to_string).unwrap_or_default(),
    };
    let head = match (text("type"), text("method"), message.get("status")) {
        (Some("request"), Some(method), _) => {
            format!("{method} {}", text("path").unwrap_or_default())
        }
        (Some("response"), _, Some(status)) => status.to_string(),
        (Some("data"), ..)
            if let Some(text) =
                text("text").filter(|it| !it.is_empty() && message.get("connection").is_some()) =>
        {
            Vec::from_iter(text.split_whitespace()).join(" ")
        }
        _ => return minify_json(body),
    };
    match content.as_str() {
        "" => head,
        content => format!("{head} {content}"),
    }
}

/// Removes the spaces between JSON tokens, leaving strings and numbers exactly as written.
fn minify_json(json: &str) -> String {
    let (mut in_string, mut is_escaped) = (false, false);
    let keep = |c: &char| {
        let is_delimiter = *c == '"' && !is_escaped;
        is_escaped = in_string && *c == '\\' && !is_escaped;
        in_string ^= is_delimiter;
        in_string || *c != ' '
    };
    json.chars().filter(keep).collect()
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
