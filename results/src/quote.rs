//! Truncation, escaping and shell quoting of untrusted text for display.

use std::borrow::Cow;

/// Escapes control characters and truncates `text` to at most `max` characters by replacing its
/// middle with an ellipsis.
#[must_use]
pub fn escape_and_truncate_middle(text: &str, max: usize) -> String {
    let text = escape_control(text);
    let count = text.chars().count();
    if count <= max {
        return text.into_owned();
    }
    if max == 0 {
        return String::new();
    }

    // Keep two thirds from the start, which identifies the text better than its end.
    let kept_chars = max - 1;
    let tail_chars = kept_chars / 3;
    let mut truncated: String = text.chars().take(kept_chars - tail_chars).collect();
    truncated.push('…');
    truncated.extend(text.chars().skip(count - tail_chars));
    truncated
}

/// Escapes control characters and truncates `text` to `max` characters by replacing its end with an
/// ellipsis. Use this for messages, which state the cause first.
#[must_use]
pub fn escape_and_truncate_end(text: &str, max: usize) -> String {
    let text = escape_control(text);
    if text.chars().count() <= max {
        return text.into_owned();
    }

    let mut truncated: String = text.chars().take(max.saturating_sub(1)).collect();
    truncated.push('…');
    truncated
}

/// Like [`escape_and_truncate_middle`], but for bytes. Invalid UTF-8 becomes `\u{fffd}`.
#[must_use]
pub fn escape_and_truncate_bytes(bytes: &[u8], max: usize) -> String {
    // Decode only the two ends of a large input. A character takes at most four bytes.
    let keep = max.saturating_mul(4);
    if bytes.len() <= keep.saturating_mul(2) {
        return escape_and_truncate_middle(&String::from_utf8_lossy(bytes), max);
    }
    let head = String::from_utf8_lossy(&bytes[..keep]);
    let tail = String::from_utf8_lossy(&bytes[bytes.len() - keep..]);
    escape_and_truncate_middle(&format!("{head}{tail}"), max)
}

/// Escapes control and invisible characters, so that `text` stays on one line and has a known
/// width. Tabs become spaces.
#[must_use]
pub fn escape_control(text: &str) -> Cow<'_, str> {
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

/// Quotes `word` for a POSIX shell, if necessary.
#[must_use]
pub fn shell_quote(word: &str) -> String {
    // `shlex` would also quote `a,b`, `a=b` and non-ASCII letters, which are safe in an argument.
    let is_safe = |c: char| c.is_alphanumeric() || "-_./=:,+@%".contains(c);
    if !word.is_empty() && word.chars().all(is_safe) {
        return word.to_owned();
    }
    let quoted = shlex::Quoter::new().allow_nul(true).quote(word);
    quoted.expect("NUL bytes are allowed").into_owned()
}

/// Removes ANSI escape sequences, and ASCII control characters other than whitespace.
#[must_use]
pub fn strip_ansi(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string()
}

/// Returns whether a line of stderr only logs a sent or received message, as Maelstrom's libraries
/// do. Returns `false` for error messages and for the indented lines of stack traces.
#[must_use]
pub fn is_message_log(line: &str) -> bool {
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

/// Returns whether `c` is a control character, or one that hides text or changes its direction.
pub(crate) fn is_invisible(c: char) -> bool {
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

/// Returns whether a spreadsheet may evaluate `cell`.
#[must_use]
pub fn is_formula(cell: &str) -> bool {
    cell.trim_start_matches([' ', '\t', '"'])
        .starts_with(['=', '+', '-', '@'])
}

/// Keeps `cell` as text in a spreadsheet, which prevents CSV injection.
#[must_use]
pub fn escape_formula(cell: &str) -> String {
    if is_formula(cell) {
        format!("'{}", escape_control(cell))
    } else {
        escape_control(cell).into_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_text_is_unchanged() {
        assert_eq!(escape_and_truncate_middle("hello", 5), "hello");
        assert_eq!(escape_and_truncate_middle("", 0), "");
    }

    #[test]
    fn long_text_is_truncated_in_the_middle() {
        assert_eq!(escape_and_truncate_middle("abcdefghij", 7), "abcd…ij");
        assert_eq!(escape_and_truncate_middle("日本語日本語", 4), "日本…語");
        assert_eq!(escape_and_truncate_middle("abc", 1), "…");
        assert_eq!(escape_and_truncate_middle("abc", 0), "");
    }

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(
            escape_control("a\u{1b}[31mb\r\n\u{202e}"),
            "a\\u{1b}[31mb\\r\\n\\u{202e}"
        );
        assert_eq!(escape_control("a\tb"), "a b");
    }

    #[test]
    fn shell_words_are_quoted_only_if_necessary() {
        assert_eq!(shell_quote("partition,kill"), "partition,kill");
        assert_eq!(shell_quote("A=é"), "A=é");
        assert_eq!(shell_quote(""), "''");
        assert_eq!(shell_quote("a b"), "'a b'");
        assert_eq!(shell_quote("$HOME"), "'$HOME'");
        assert_eq!(shell_quote("it's"), "\"it's\"");
    }

    #[test]
    fn colour_codes_are_removed() {
        let coloured = "\u{1b}[0m\u{1b}[1;38;5;9merror\u{1b}[m: a[0]\u{1b}[2K\u{1b}[3";
        assert_eq!(strip_ansi(coloured), "error: a[0]");
        let link = "\u{1b}]8;;file:///a.c\u{7}é.c\u{1b}]8;;\u{1b}\\:\t1\n";
        assert_eq!(strip_ansi(link), "é.c:\t1\n");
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
    fn truncates_invalid_utf8_and_large_input() {
        assert_eq!(escape_and_truncate_bytes(b"a\xffb", 10), "a\u{fffd}b");
        let long = vec![b'x'; 5_000_000];
        assert_eq!(escape_and_truncate_bytes(&long, 20).chars().count(), 20);
    }
}
