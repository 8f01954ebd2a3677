//! Errors in lines that are not events: what was expected, the likely cause, and the solution.

use serde_json::Error;

use super::ReadError;

/// An error in a line whose number is not known yet.
pub(super) struct Mistake {
    column: Option<u32>,
    quote: String,
    what: String,
}

impl Mistake {
    pub(super) fn at(&self, line: u32) -> ReadError {
        ReadError {
            line,
            column: self.column,
            quote: self.quote.clone(),
            what: self.what.clone(),
        }
    }
}

/// Explains an error of the JSON parser.
pub(super) fn malformed(text: &[u8], error: &Error) -> Box<Mistake> {
    let text = text.trim_ascii();
    if let Some(what) = other_format(text) {
        return Box::new(Mistake {
            column: None,
            quote: String::new(),
            what: what.to_owned(),
        });
    }
    let told = match without_place(&error.to_string()) {
        time if time.ends_with("expected u64") => {
            "`time` must be an integer number of nanoseconds, from 0 to 2^64 - 1".to_owned()
        }
        told => told.to_owned(),
    };
    let what = if error.is_data() {
        format!(
            "{told}. An event needs the fields `process` (a number or a name), `type` (invoke, \
             ok, fail or info), `f` and `value`, and may have `key` and `time`."
        )
    } else if let Some(cause) = cause(&String::from_utf8_lossy(text), &told) {
        cause.to_owned()
    } else {
        format!("Invalid JSON: {told}. Each line must contain one JSON object.")
    };
    Box::new(Mistake {
        column: u32::try_from(error.column())
            .ok()
            .filter(|column| *column > 0),
        quote: quoted(text),
        what,
    })
}

/// Recognizes other formats by their first bytes, which are not worth quoting.
fn other_format(text: &[u8]) -> Option<&'static str> {
    let begins = |marks: &[&[u8]]| marks.iter().any(|mark| text.starts_with(mark));
    if begins(&[&[0xff, 0xfe], &[0xfe, 0xff]]) {
        Some(
            "This file is UTF-16 (the default for `>` in PowerShell). Convert it to UTF-8 with \
             `iconv -f UTF-16 -t UTF-8 FILE`.",
        )
    } else if begins(&[&[0x28, 0xb5, 0x2f, 0xfd]]) {
        Some("This file is compressed. Use `zstd -dc FILE | splitbrain check - --model MODEL`.")
    } else if begins(&[&[0x1f, 0x8b]]) {
        Some("This file is compressed. Use `gzip -dc FILE | splitbrain check - --model MODEL`.")
    } else {
        None
    }
}

/// Explains an error in a value that is valid JSON.
pub(super) fn unread(text: &[u8], error: &Error) -> Box<Mistake> {
    Box::new(Mistake {
        // That is the column in the value, not in the line.
        column: None,
        ..*malformed(text, error)
    })
}

/// Recognizes common errors in JSON Lines.
fn cause(text: &str, told: &str) -> Option<&'static str> {
    if told == "recursion limit exceeded" {
        return Some("Arrays and objects are nested more than 127 levels deep.");
    }
    if told.contains("surrogate") {
        return Some(
            "An unpaired surrogate (such as `\\ud83d`) is allowed in a value, but not in `f` or \
             in a field name.",
        );
    }
    let is_python = |sign: &str| text.contains(sign);
    let signs = [
        "{'", ":None", ": None", ":True", ": True", ":False", ": False",
    ];
    if signs.into_iter().any(is_python) {
        Some("This looks like a Python dictionary, not JSON. Print `json.dumps(event)` instead.")
    } else if text.starts_with('[') {
        Some(
            "This is a JSON array, but each line must contain one JSON object. Convert the file \
             with `jq -c '.[]' FILE`.",
        )
    } else if told == "trailing comma" {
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

/// The parser's message without its line number.
fn without_place(message: &str) -> &str {
    message.split(" at line ").next().unwrap_or(message)
}

/// The beginning of a line, safe for a terminal.
pub(super) fn quoted(text: &[u8]) -> String {
    const SHOWN: usize = 120;
    // A character has four bytes at most.
    let text = String::from_utf8_lossy(&text[..text.len().min(4 * (SHOWN + 1))]);
    // Control characters could change the terminal.
    let text = text.replace(|c: char| c.is_control() && c != '\t', "\u{fffd}");
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use crate::recorded::read;

    fn error(text: impl AsRef<[u8]>) -> String {
        let (_, error) = read(text.as_ref()).expect("bytes can be read");
        error.expect("a mistake").to_string()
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
                "line 1, column 3: This looks like a Python",
            ),
            (
                format!("[{event},\n{event}]"),
                "line 1, column 55: This is a JSON array",
            ),
            (
                "[\n  {\n    \"process\": 0".to_owned(),
                "line 1, column 1: This is a JSON array",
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
            let told = error(&text);
            assert!(told.starts_with(expected), "{text}: {told}");
        }
    }

    #[test]
    fn invalid_times_are_explained() {
        for time in ["-1", "1.5", "9223372036854775808000000000", "\"now\""] {
            let line = r#"{"process":0,"type":"invoke","f":"read","time":TIME}"#;
            let told = error(line.replace("TIME", time));
            assert!(told.contains(": `time` must be an integer"), "{told}");
        }
    }

    #[test]
    fn compressed_files_are_explained() {
        for (begin, told) in [
            (&b"\x28\xb5\x2f\xfd\x04\x00\n"[..], "zstd -dc FILE"),
            (b"\x1f\x8b\x08\x00\n{\"", "gzip -dc FILE"),
        ] {
            let error = error(begin);
            assert!(error.contains(told) && error.is_ascii(), "{error}");
        }
    }

    #[test]
    fn utf_16_is_explained_without_a_quote() {
        let text = "\u{feff}{\"process\":0}\n".encode_utf16();
        let bytes: Vec<u8> = text.flat_map(u16::to_le_bytes).collect();
        let told = error(bytes);
        assert!(told.starts_with("line 1: This file is UTF-16"), "{told}");
        assert!(!told.contains('\0'), "{told:?}");
    }
}
