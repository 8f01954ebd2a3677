//! Helpers for formatting lists, counts and times in messages, and for sorting names.

use std::cmp::Ordering;
use std::fmt::Display;

/// Joins items into an English list: "a", "a and b", or "a, b and c".
#[must_use]
pub fn format_list(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [only] => only.clone(),
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

/// Joins the first `max` items into an English list and counts the rest: "a, b and 3 more".
#[must_use]
pub fn format_truncated_list(items: impl ExactSizeIterator<Item = String>, max: usize) -> String {
    let omitted_count = items.len().saturating_sub(max);
    let mut parts: Vec<String> = items.take(max).collect();
    if omitted_count > 0 {
        parts.push(format!("{omitted_count} more"));
    }
    format_list(&parts)
}

/// Formats a number of occurrences: "once", "twice", or "3 times".
#[must_use]
pub(crate) fn format_times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

/// Formats a count with a noun that has a regular plural: "1 operation", "2 operations".
#[must_use]
pub fn pluralize(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    let suffix = if count == "1" { "" } else { "s" };
    format!("{count} {noun}{suffix}")
}

/// Returns ` (text)`, or nothing for an empty text.
#[must_use]
pub fn in_parentheses(text: &str) -> String {
    if text.is_empty() {
        String::new()
    } else {
        format!(" ({text})")
    }
}

/// Keeps the first `max_chars` characters of `text`, and appends "..." if there are more.
#[must_use]
pub fn truncate(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// Replaces the middle of each long, quoted value in `text` with its length. A string with spaces
/// stays whole, because it is probably an error message.
#[must_use]
pub fn shorten_values(text: &str) -> String {
    const MAX_CHARS: usize = 80;
    const KEPT_CHARS: usize = 12;

    let mut pieces: Vec<String> = text.split('"').map(str::to_owned).collect();
    let last = pieces.len() - 1;
    // The text may have been truncated, so counting the quotes would not find the strings.
    for piece in pieces.iter_mut().take(last).skip(1) {
        let count = piece.chars().count();
        let is_between_strings = piece.starts_with([':', ',', ']', '}']);
        if count > MAX_CHARS && !is_between_strings && !piece.contains(' ') {
            let head: String = piece.chars().take(KEPT_CHARS).collect();
            let tail: String = piece.chars().skip(count - KEPT_CHARS).collect();
            *piece = format!("{head}[{} more]{tail}", count - 2 * KEPT_CHARS);
        }
    }
    pieces.join("\"")
}

/// Formats a time in seconds, rounded down to milliseconds: "1.250 s".
#[must_use]
pub fn format_seconds(time_ns: u64) -> String {
    let time_ms = time_ns / 1_000_000;
    format!("{}.{:03} s", time_ms / 1000, time_ms % 1000)
}

/// Compares names by length and then lexicographically, so that `n2` sorts before `n10`.
#[must_use]
pub(crate) fn natural_cmp(a: &str, b: &str) -> Ordering {
    a.len().cmp(&b.len()).then_with(|| a.cmp(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_english_lists() {
        let list = |items: &[&str]| {
            let items: Vec<String> = items.iter().map(ToString::to_string).collect();
            format_list(&items)
        };
        assert_eq!(list(&["a"]), "a");
        assert_eq!(list(&["a", "b"]), "a and b");
        assert_eq!(list(&["a", "b", "c"]), "a, b and c");
    }

    #[test]
    fn only_one_is_singular() {
        assert_eq!(pluralize(0, "add"), "0 adds");
        assert_eq!(pluralize(1, "add"), "1 add");
        assert_eq!(pluralize(2, "add"), "2 adds");
    }

    #[test]
    fn long_lists_end_with_a_count() {
        let list = |count: u8| format_truncated_list((0..count).map(|n| n.to_string()), 2);
        assert_eq!(list(2), "0 and 1");
        assert_eq!(list(5), "0, 1 and 3 more");
    }

    #[test]
    fn only_long_values_are_shortened() {
        let text = format!("read \"a{}z\" twice", "é".repeat(98));
        assert_eq!(
            shorten_values(&text),
            "read \"aééééééééééé[76 more]éééééééééééz\" twice"
        );

        let list = format!("{{\"a\":[{}0],\"b\":1}}", "0,".repeat(99));
        let message = format!("\"{}\"", "no such key ".repeat(9));
        for text in [list, message, "/dir".repeat(99), shorten_values(&text)] {
            assert_eq!(shorten_values(&text), text);
        }
    }

    #[test]
    fn truncation_counts_characters() {
        assert_eq!(truncate("日本語", 3), "日本語");
        assert_eq!(truncate("日本語", 2), "日本...");
    }

    #[test]
    fn seconds_are_rounded_down() {
        assert_eq!(format_seconds(1_050_900_000), "1.050 s");
    }

    #[test]
    fn sorts_n2_before_n10() {
        assert_eq!(natural_cmp("n2", "n10"), Ordering::Less);
        assert_eq!(natural_cmp("n2", "n1"), Ordering::Greater);
    }
}
