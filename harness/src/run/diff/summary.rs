//! Summarizes the comparison of two runs, and shortens their lines for display.

use super::journal::Comparison;
use crate::run::describe::{DescribedLine, format_seconds};

/// Summarizes the comparison in one or two sentences, for use in a table.
#[must_use]
pub(crate) fn format_summary(comparison: &Comparison) -> String {
    let divergence = match comparison {
        Comparison::Identical { lines, .. } => {
            let lines = format_thousands(*lines);
            return format!(
                "A second run produced an identical journal ({lines} lines) and output."
            );
        }
        Comparison::Unconfirmed { lines, discrepancy } => {
            let lines = format_thousands(*lines);
            return format!(
                "The journal of a second run matches ({lines} lines), but {discrepancy}."
            );
        }
        Comparison::Diverged(divergence) => divergence,
    };

    let number = format_thousands(divergence.line);
    let prefix = "A second run of the same plan diverged:";
    let first = quote_line(divergence.first.as_ref());
    let second = quote_line(divergence.second.as_ref());

    if let Some(first_line) = &divergence.first
        && let Some(second_line) = &divergence.second
        && let Some(first_ns) = first_line.time_ns
        && let Some(second_ns) = second_line.time_ns
        && first_line.text == second_line.text
    {
        return format!(
            "{prefix} journal line {number}, {first}, occurred at {} in the first run and at {} in \
             the second.",
            format_seconds(first_ns),
            format_seconds(second_ns)
        );
    }

    format!(
        "{prefix} journal line {number}, at {}, was {first} in the first run and {second} in the \
         second.",
        format_seconds(divergence.time_ns)
    )
}

/// Quotes the start of a line, or says that the journal lacks it.
fn quote_line(line: Option<&DescribedLine>) -> String {
    let Some(line) = line else {
        return "missing".to_owned();
    };
    let (start, _) = excerpt(&line.text, 0);
    format!("`{start}`")
}

/// Maximum number of characters to display from a line.
const MAX_LINE_CHARS: usize = 150;
/// Number of characters that are always kept from the start of a line.
const HEAD_CHARS: usize = 50;
/// Number of characters between the gap in an excerpt and the character of interest.
const CONTEXT_CHARS: usize = 40;
/// Minimum number of characters that follow the character of interest before a cut.
const MIN_TRAILING_CHARS: usize = 20;
/// The marker for characters that are omitted from the middle of a line.
const GAP: &str = " ... ";

/// Shortens a long string to an excerpt around the character at `column`. Returns the excerpt and
/// the column of that character in it.
pub(crate) fn excerpt(text: &str, column: usize) -> (String, usize) {
    let length = text.chars().count();
    if length <= MAX_LINE_CHARS {
        return (text.to_owned(), column);
    }

    // Keep the start of the line, which has the time and the sender.
    if column < MAX_LINE_CHARS - MIN_TRAILING_CHARS {
        let head: String = text.chars().take(MAX_LINE_CHARS).collect();
        return (format!("{head} ..."), column);
    }

    let head: String = text.chars().take(HEAD_CHARS).collect();
    let window_start = column - CONTEXT_CHARS;
    let window_chars = MAX_LINE_CHARS - HEAD_CHARS;
    let window: String = text.chars().skip(window_start).take(window_chars).collect();

    let mut excerpt = format!("{head}{GAP}{window}");
    if window_start + window_chars < length {
        excerpt += " ...";
    }
    (excerpt, HEAD_CHARS + GAP.len() + CONTEXT_CHARS)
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

/// Returns the length of the common prefix of two strings, in characters.
pub(crate) fn common_prefix_len(first: &str, second: &str) -> usize {
    first
        .chars()
        .zip(second.chars())
        .take_while(|(left, right)| left == right)
        .count()
}
