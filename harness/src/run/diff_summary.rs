//! Summarizes the comparison of two journals, and shortens journal lines for display.

use super::describe::{DescribedLine, format_seconds};
use super::journal_diff::Comparison;

/// Summarizes the comparison in one or two sentences, for use in a table.
#[must_use]
pub(super) fn format_summary(comparison: &Comparison) -> String {
    let divergence = match comparison {
        Comparison::Identical { lines, .. } => {
            let lines = format_thousands(*lines);
            return format!("A second run produced an identical journal ({lines} lines).");
        }
        Comparison::Diverged(divergence) => divergence,
    };
    let number = format_thousands(divergence.line);
    let prefix = "A second run of the same plan diverged:";
    let (first, second) = (divergence.first.as_ref(), divergence.second.as_ref());
    let quote = |line: Option<&DescribedLine>| match line {
        Some(line) => format!("`{}`", excerpt(&line.text, 0).0),
        None => "missing".to_owned(),
    };
    if let (Some(a), Some(b)) = (first, second)
        && let (Some(first_ns), Some(second_ns)) = (a.time_ns, b.time_ns)
        && a.text == b.text
    {
        return format!(
            "{prefix} journal line {number}, {}, occurred at {} in the first run and at {} in the \
             second.",
            quote(first),
            format_seconds(first_ns),
            format_seconds(second_ns)
        );
    }
    format!(
        "{prefix} journal line {number}, at {}, was {} in the first run and {} in the \
         second.",
        format_seconds(divergence.time_ns),
        quote(first),
        quote(second)
    )
}

/// Maximum number of characters to display from a line.
const MAX_LINE_CHARS: usize = 150;

/// Shortens a long string to an excerpt around character `at`. Returns the excerpt and the column
/// of that character in it.
pub(crate) fn excerpt(text: &str, at: usize) -> (String, usize) {
    let length = text.chars().count();
    if length <= MAX_LINE_CHARS {
        return (text.to_owned(), at);
    }
    // Keep the start of the line, which has the time and the sender.
    if at < MAX_LINE_CHARS - 20 {
        let visible: String = text.chars().take(MAX_LINE_CHARS).collect();
        return (format!("{visible} ..."), at);
    }
    const HEAD_CHARS: usize = 50;
    const CONTEXT_CHARS: usize = 40;
    let head: String = text.chars().take(HEAD_CHARS).collect();
    let visible: String = text
        .chars()
        .skip(at - CONTEXT_CHARS)
        .take(MAX_LINE_CHARS - HEAD_CHARS)
        .collect();
    let more = if at - CONTEXT_CHARS + MAX_LINE_CHARS - HEAD_CHARS < length {
        " ..."
    } else {
        ""
    };
    (
        format!("{head} ... {visible}{more}"),
        HEAD_CHARS + 5 + CONTEXT_CHARS,
    )
}

/// Formats a number with commas between thousands.
pub(crate) fn format_thousands(n: u64) -> String {
    let digits = n.to_string();
    let mut text = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}
