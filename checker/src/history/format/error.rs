//! Turns JSON parse errors into messages that give the likely cause and a fix.

use serde_json::Error;

use crate::history::ReadError;
use crate::history::value::TOO_DEEP;

const MAX_EXCERPT_CHARS: usize = 120;

/// A parse error whose line number is not known yet.
#[derive(Clone)]
pub(super) struct LineError {
    column: Option<u32>,
    excerpt: String,
    message: String,
}

impl LineError {
    /// Creates an error about the event whose source is `text`.
    pub(super) fn new(text: &[u8], message: impl Into<String>) -> Box<Self> {
        // The first line of an indented record may be just a brace.
        let lines = text.split(|byte| *byte == b'\n').take(MAX_EXCERPT_CHARS);
        let joined = Vec::from_iter(lines.map(<[u8]>::trim_ascii)).join(&b' ');
        Box::new(Self {
            column: None,
            excerpt: format_excerpt(joined.trim_ascii_end()),
            message: message.into(),
        })
    }

    /// Converts the error to a `ReadError` on the given line.
    pub(super) fn to_read_error(&self, line: u32) -> ReadError {
        ReadError {
            line,
            column: self.column,
            excerpt: self.excerpt.clone(),
            message: self.message.clone(),
        }
    }
}

/// Explains why the line `text` failed to parse as an event.
pub(super) fn explain_line_error(text: &[u8], error: &Error) -> Box<LineError> {
    let text = text.trim_ascii();
    if let Some(message) = file_format_hint(text) {
        return Box::new(LineError {
            column: None,
            excerpt: String::new(),
            message: message.to_owned(),
        });
    }

    let parser_message = error.to_string();
    let mut cause = strip_location(&parser_message);
    if cause.ends_with("expected u64") {
        cause = "`time` must be an integer number of nanoseconds, from 0 to 2^64 - 1";
    }

    let message = if error.is_data() && cause != TOO_DEEP {
        format!(
            "{cause}. An event needs the fields `process` (a number or a name), `type` (invoke, \
             ok, fail or info), `f` and `value`, and may have `key` and `time`. A whole \
             operation needs `client`, `f`, `input`, `output`, `start` and `end`."
        )
    } else if let Some(hint) = syntax_hint(&String::from_utf8_lossy(text), cause) {
        hint.to_owned()
    } else {
        format!("Invalid JSON: {cause}. Each line must contain one JSON object.")
    };
    Box::new(LineError {
        column: u32::try_from(error.column())
            .ok()
            .filter(|column| *column > 0),
        excerpt: format_excerpt(text),
        message,
    })
}

/// Recognizes compressed files by their magic bytes, and returns a hint.
fn file_format_hint(text: &[u8]) -> Option<&'static str> {
    const ZSTD_MAGIC: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];
    const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b];

    if text.starts_with(ZSTD_MAGIC) {
        Some("This file is compressed. Decompress it with `zstd -dc FILE`.")
    } else if text.starts_with(GZIP_MAGIC) {
        Some("This file is compressed. Decompress it with `gzip -dc FILE`.")
    } else {
        None
    }
}

/// Explains why a field value in the line `text` could not be interned, although its syntax is
/// valid.
pub(super) fn explain_value_error(text: &[u8], error: &Error) -> Box<LineError> {
    Box::new(LineError {
        // The parser's column is relative to the value, not to the line.
        column: None,
        ..*explain_line_error(text, error)
    })
}

/// Returns a hint if the line shows a common JSON Lines error.
fn syntax_hint(text: &str, parser_message: &str) -> Option<&'static str> {
    if parser_message == TOO_DEEP {
        return Some("Arrays and objects are nested more than 127 levels deep.");
    }
    if parser_message.contains("surrogate") {
        return Some(
            "An unpaired surrogate (such as `\\ud83d`) is allowed in a value, but not in `f` or \
             in a field name.",
        );
    }

    let python_markers = [
        "{'", ":None", ": None", ":True", ": True", ":False", ": False",
    ];
    if python_markers.iter().any(|marker| text.contains(marker)) {
        Some("This looks like a Python dictionary, not JSON. Print `json.dumps(event)` instead.")
    } else if parser_message == "trailing comma" {
        Some("Remove the trailing comma before the closing brace.")
    } else if text.ends_with("},") {
        Some(
            "Remove the comma after the event. Each line must contain one JSON object, with no \
             separator.",
        )
    } else if text.starts_with('{') && !text.ends_with('}') {
        Some(
            "This line is incomplete. Either the file was truncated, or the object spans several \
             lines. To put each object on one line, use `jq -c . FILE`.",
        )
    } else {
        None
    }
}

/// Removes the line and column from a `serde_json` error message.
fn strip_location(message: &str) -> &str {
    message.split(" at line ").next().unwrap_or(message)
}

/// Returns the start of `text` for an error message. Control characters other than tab
/// become U+FFFD.
pub(super) fn format_excerpt(text: &[u8]) -> String {
    // A UTF-8 character is at most four bytes long.
    const MAX_BYTES: usize = 4 * (MAX_EXCERPT_CHARS + 1);

    let head = String::from_utf8_lossy(&text[..text.len().min(MAX_BYTES)]);
    // Control characters could inject terminal escape sequences.
    let is_unsafe = |character: char| character.is_control() && character != '\t';
    crate::formatting::truncate(&head.replace(is_unsafe, "\u{fffd}"), MAX_EXCERPT_CHARS)
}

#[cfg(test)]
mod tests {
    use crate::history::read;

    fn error_message(text: impl AsRef<[u8]>) -> String {
        let (_, error) = read(text.as_ref()).expect("reading from a slice cannot fail");
        error.expect("the input is invalid").to_string()
    }

    #[test]
    fn common_errors_have_a_hint() {
        let event = r#"{"process":0,"type":"invoke","f":"read","value":null}"#;
        let python = event.replace('"', "'").replace("null", "None");
        let cases = [
            (python.clone(), "line 1, column 2: This looks like a Python"),
            (
                format!("{event}\n{python}"),
                "line 2, column 2: This looks like a Python",
            ),
            (
                event.replace("null", "None"),
                "line 1, column 49: This looks like a Python",
            ),
            (
                format!("[{python}]"),
                "line 1, column 2: This looks like a Python",
            ),
            (
                event.replace('}', ",}"),
                "line 1, column 54: Remove the trailing comma before",
            ),
            (
                format!("{event},\n{event}"),
                "line 1, column 54: Remove the comma after the event",
            ),
            (
                "{\n  \"process\": 0\n}".to_owned(),
                "line 1, column 1: This line is incomplete",
            ),
        ];
        for (text, expected) in cases {
            let message = error_message(&text);
            assert!(message.starts_with(expected), "{text}: {message}");
        }
    }

    #[test]
    fn line_that_is_not_an_object_is_explained() {
        for line in ["5", "null", "\"read\"", "[0]"] {
            let event = r#"{"process":0,"type":"invoke","f":"read"}"#;
            let message = error_message(format!("{event}\n{line}"));
            assert!(message.contains("expected a JSON object."), "{message}");
        }
    }

    #[test]
    fn invalid_times_are_explained() {
        for time in ["-1", "1.5", "9223372036854775808000000000", "\"now\""] {
            let line = r#"{"process":0,"type":"invoke","f":"read","time":TIME}"#;
            let message = error_message(line.replace("TIME", time));
            assert!(message.contains(": `time` must be an integer"), "{message}");
        }
    }

    #[test]
    fn compressed_files_are_explained() {
        for (prefix, expected) in [
            (&b"\x28\xb5\x2f\xfd\x04\x00\n"[..], "zstd -dc FILE"),
            (b"\x1f\x8b\x08\x00\n{\"", "gzip -dc FILE"),
        ] {
            let error = error_message(prefix);
            assert!(error.contains(expected) && error.is_ascii(), "{error}");
        }
    }
}
