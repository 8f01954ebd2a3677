//! Quoting of untrusted text: shortened in the middle, with control characters escaped.

use std::borrow::Cow;

/// Shortens a text to at most `max` characters: an ellipsis replaces its middle. Control characters
/// are escaped.
#[must_use]
pub fn shorten(text: &str, max: usize) -> String {
    let text = visible(text);
    let count = text.chars().count();
    if count <= max {
        return text.into_owned();
    }
    // Two thirds come from the beginning, which identifies the text better than its end.
    let kept = max.saturating_sub(1);
    let tail = kept / 3;
    let head = kept - tail;
    text.chars()
        .take(head)
        .chain((max > 0).then_some('…'))
        .chain(text.chars().skip(count - tail))
        .collect()
}

/// Shortens sentences, whose cause comes first: an ellipsis replaces their end.
#[must_use]
pub fn beginning(text: &str, max: usize) -> String {
    let text = visible(text);
    match text.chars().count() <= max {
        true => text.into_owned(),
        false => text
            .chars()
            .take(max.saturating_sub(1))
            .chain(['…'])
            .collect(),
    }
}

/// [`shorten`] for bytes; invalid UTF-8 becomes `\u{fffd}`.
#[must_use]
pub fn shorten_bytes(bytes: &[u8], max: usize) -> String {
    // Avoids decoding megabytes: a character takes at most four bytes.
    let keep = max.saturating_mul(4);
    if bytes.len() <= keep.saturating_mul(2) {
        return shorten(&String::from_utf8_lossy(bytes), max);
    }
    let head = String::from_utf8_lossy(&bytes[..keep]);
    let tail = String::from_utf8_lossy(&bytes[bytes.len() - keep..]);
    shorten(&format!("{head}{tail}"), max)
}

/// The text with control characters written as escapes, so that it can neither break a table nor
/// move the cursor. Tabs become spaces.
#[must_use]
pub fn visible(text: &str) -> Cow<'_, str> {
    if !text.chars().any(is_invisible) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        match c {
            '\t' => out.push(' '),
            c if is_invisible(c) => out.extend(c.escape_default()),
            c => out.push(c),
        }
    }
    Cow::Owned(out)
}

/// Removes ANSI control sequences (ECMA-48 CSI), which set colours and move the cursor.
#[must_use]
pub fn strip_ansi(text: &str) -> String {
    let mut parts = text.split("\u{1b}[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|c| matches!(c, ' '..='?'));
        plain += rest
            .strip_prefix(|c| matches!(c, '@'..='~'))
            .unwrap_or(rest);
    }
    plain
}

/// Returns whether a line of stderr only logs a sent or received message, as Maelstrom's libraries
/// do. Errors and the indented lines of stack traces never count.
pub(crate) fn is_message_log(line: &str) -> bool {
    const VERBS: [&str; 6] = ["receiv", "recv", "sent", "send", "<", ">"];
    const ERRORS: [&str; 5] = ["error", "exception", "panic", "fail", "unknown"];
    let line = line.to_lowercase();
    let Some((prefix, json)) = line.split_once('{') else {
        return false;
    };
    let has_any = |words: &[&str]| words.iter().any(|word| prefix.contains(word));
    let is_message = json.contains("type") && (has_any(&VERBS) || json.contains("dest"));
    is_message && !has_any(&ERRORS) && !prefix.starts_with(char::is_whitespace)
}

/// Control characters, and characters that hide text or change its direction.
fn is_invisible(c: char) -> bool {
    c.is_control()
        || matches!(
            c,
            '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}'
        )
        || matches!(
            c,
            '\u{2066}'..='\u{2069}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}'
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_text_stays_as_it_is() {
        assert_eq!(shorten("hello", 5), "hello");
        assert_eq!(shorten("", 0), "");
    }

    #[test]
    fn long_text_loses_its_middle() {
        assert_eq!(shorten("abcdefghij", 7), "abcd…ij");
        assert_eq!(shorten("日本語日本語", 4), "日本…語");
        assert_eq!(shorten("abc", 1), "…");
        assert_eq!(shorten("abc", 0), "");
    }

    #[test]
    fn control_characters_are_visible() {
        assert_eq!(
            visible("a\u{1b}[31mb\r\n\u{202e}"),
            "a\\u{1b}[31mb\\r\\n\\u{202e}"
        );
        assert_eq!(visible("a\tb"), "a b");
    }

    #[test]
    fn colour_codes_are_removed() {
        let coloured = "\u{1b}[0m\u{1b}[1;38;5;9merror\u{1b}[m: a[0]\u{1b}[2K\u{1b}[3";
        assert_eq!(strip_ansi(coloured), "error: a[0]");
    }

    #[test]
    fn message_logs_differ_from_errors_that_quote_a_message() {
        for (line, expected) in [
            (r#"2024/01/02 Received {c1 n0 {"type":"read"}}"#, true),
            (r#"{"src":"n0","dest":"n1","body":{"type":"tell"}}"#, true),
            (r#"ValueError: cannot send {'type': 'read'}"#, false),
            (r#"    send(dest, {"type": "read_ok"})"#, false),
            ("KeyError: 'type'", false),
        ] {
            assert_eq!(is_message_log(line), expected, "{line}");
        }
    }

    #[test]
    fn bytes_that_are_no_text_are_quoted_too() {
        assert_eq!(shorten_bytes(b"a\xffb", 10), "a\u{fffd}b");
        let long = vec![b'x'; 5_000_000];
        assert_eq!(shorten_bytes(&long, 20).chars().count(), 20);
    }
}
