//! Comparison of file contents and response bodies with the expected text.

use regex::Regex;

use crate::event::{LineDifference, Mismatch};

/// Maximum number of characters that a message quotes.
const MAX_CHARS: usize = 200;

/// The expected contents of a file or response body. Except for `SameAsFile`, trailing whitespace
/// on each line and at the end of the text is ignored.
#[derive(Debug, Clone)]
pub enum ExpectedText {
    /// The text must equal this string.
    Equals(String),
    /// The text must contain this string.
    Contains(String),
    /// The regular expression must match somewhere in the text.
    Matches(Regex),
    /// The text must consist of these lines, in any order. They are stored sorted.
    Lines(Vec<String>),
    /// The text must match a `[[file]]` of the scenario byte for byte.
    SameAsFile {
        /// The path of the file.
        path: String,
        /// The contents of the file.
        text: String,
    },
}

impl PartialEq for ExpectedText {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Equals(a), Self::Equals(b)) | (Self::Contains(a), Self::Contains(b)) => a == b,
            (Self::Matches(a), Self::Matches(b)) => a.as_str() == b.as_str(),
            (Self::Lines(a), Self::Lines(b)) => a == b,
            (Self::SameAsFile { text: a, .. }, Self::SameAsFile { text: b, .. }) => a == b,
            _ => false,
        }
    }
}

impl ExpectedText {
    /// Creates an expectation that the text equals `text`.
    #[must_use]
    pub fn equals(text: &str) -> Self {
        Self::Equals(trim_line_ends(text))
    }

    /// Creates an expectation that the text contains `text`.
    #[must_use]
    pub fn contains(text: &str) -> Self {
        Self::Contains(trim_line_ends(text))
    }

    /// Creates an expectation that the text has the lines of `text`, in any order.
    #[must_use]
    pub fn lines(text: &str) -> Self {
        Self::Lines(sorted_lines(&trim_line_ends(text)))
    }

    /// Checks `text` against the expectation.
    ///
    /// # Errors
    ///
    /// Returns the mismatch if `text` does not meet the expectation.
    pub fn check(&self, text: &str) -> Result<(), Mismatch> {
        if let Self::SameAsFile { text: expected, .. } = self {
            return compare_bytes(text, expected);
        }

        let text = trim_line_ends(text);
        let line = match self {
            Self::Equals(expected) if text != *expected => first_difference(&text, expected),
            Self::Contains(part) if !text.contains(part.as_str()) => None,
            Self::Matches(pattern) if !pattern.is_match(&text) => None,
            Self::Lines(lines) if sorted_lines(&text) != *lines => first_missing_line(&text, lines),
            _ => return Ok(()),
        };
        Err(Mismatch::Text {
            actual: shorten(&text),
            line,
        })
    }

    /// Describes a mismatch that [`Self::check`] has returned.
    #[must_use]
    pub fn describe_mismatch(&self, mismatch: &Mismatch) -> String {
        let expected = self.describe();
        match mismatch {
            Mismatch::Text { actual, line } => {
                let summary = format!("found {}, expected {expected}", quote(actual));
                match line {
                    Some(line) => format!("{summary}: {}", describe_line(line)),
                    None => summary,
                }
            }
            Mismatch::Bytes {
                length,
                common_length,
            } => {
                let difference = if common_length == length {
                    "truncated"
                } else if let Self::SameAsFile { text, .. } = self
                    && *common_length == text.len()
                {
                    "extra data"
                } else {
                    "first difference"
                };
                let summary = format!("found {length} bytes, expected {expected}");
                format!("{summary}: {difference} at offset {common_length}")
            }
        }
    }

    /// Describes the expected text, for messages.
    #[must_use]
    pub fn describe(&self) -> String {
        match self {
            Self::Equals(text) => quote(text),
            Self::Contains(part) => format!("text containing {}", quote(part)),
            Self::Matches(pattern) => describe_pattern(pattern.as_str()),
            Self::Lines(lines) => {
                format!("these lines in any order: {}", quote(&lines.join("\n")))
            }
            Self::SameAsFile { path, text } => format!("the {} bytes of {path}", text.len()),
        }
    }
}

/// Describes a regular expression, in words if it only asks for strings in a certain order, or for
/// one of several lines.
fn describe_pattern(pattern: &str) -> String {
    let quote_literals = |parts: &str, separator: &str| -> Option<Vec<String>> {
        let quote_literal = |part: &str| (regex::escape(part) == part).then(|| quote(part));
        parts.split(separator).map(quote_literal).collect()
    };

    if let Some(rest) = pattern.strip_prefix("(?s)")
        && let Some(parts) = quote_literals(rest, ".*")
    {
        return format!("text containing {}", parts.join(" and then "));
    }
    if let Some(rest) = pattern.strip_prefix("(?m)^")
        && let Some(line) = rest.strip_suffix('$')
    {
        let group = line
            .strip_prefix('(')
            .and_then(|rest| rest.strip_suffix(')'));
        let lines = match group {
            Some(choices) => quote_literals(choices, "|"),
            None => quote_literals(line, "\n"),
        };
        if let Some(lines) = lines {
            return format!("the line {}", lines.join(" or "));
        }
    }
    format!("text matching /{pattern}/")
}

/// Compares two strings byte for byte, and reports the offset of the first difference.
fn compare_bytes(text: &str, expected: &str) -> Result<(), Mismatch> {
    if text == expected {
        return Ok(());
    }

    let common_length = text
        .bytes()
        .zip(expected.bytes())
        .take_while(|(byte, expected_byte)| byte == expected_byte)
        .count();
    Err(Mismatch::Bytes {
        length: text.len(),
        common_length,
    })
}

fn trim_line_ends(text: &str) -> String {
    let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    lines.join("\n").trim_end().to_owned()
}

fn sorted_lines(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    lines.sort_unstable();
    lines
}

/// Finds the first line that differs. Returns `None` if the actual text is empty or the
/// expected text has only one line.
fn first_difference(actual: &str, expected: &str) -> Option<LineDifference> {
    if actual.is_empty() || expected.lines().count() < 2 {
        return None;
    }

    let common_lines = actual
        .lines()
        .zip(expected.lines())
        .take_while(|(line, expected_line)| line == expected_line)
        .count();
    let number = common_lines + 1;
    let actual_line = actual.lines().nth(common_lines).map(shorten);
    let expected_line = expected.lines().nth(common_lines).map(shorten);

    match (actual_line, expected_line) {
        (Some(actual), Some(expected)) => Some(LineDifference::Changed {
            number,
            actual,
            expected,
        }),
        (None, Some(expected)) => Some(LineDifference::Missing {
            number: Some(number),
            expected,
        }),
        (Some(actual), None) => Some(LineDifference::Unexpected { number, actual }),
        (None, None) => None,
    }
}

/// Finds the first of the `expected` lines that is nowhere in `actual`.
fn first_missing_line(actual: &str, expected: &[String]) -> Option<LineDifference> {
    let actual_lines: Vec<&str> = actual.lines().collect();
    let missing = expected
        .iter()
        .find(|line| !actual_lines.contains(&line.as_str()))?;
    Some(LineDifference::Missing {
        number: None,
        expected: shorten(missing),
    })
}

fn describe_line(difference: &LineDifference) -> String {
    match difference {
        LineDifference::Changed {
            number,
            actual,
            expected,
        } => format!(
            "line {number} is {}, expected {}",
            quote(actual),
            quote(expected)
        ),
        LineDifference::Missing { number, expected } => match number {
            Some(number) => format!("missing line {number}: {}", quote(expected)),
            None => format!("{} is missing", quote(expected)),
        },
        LineDifference::Unexpected { number, actual } => {
            format!("unexpected line {number}: {}", quote(actual))
        }
    }
}

/// Keeps one character more than [`quote`] shows, so that it still marks the truncation.
fn shorten(text: &str) -> String {
    text.chars().take(MAX_CHARS + 1).collect()
}

/// Quotes `text` for a message, truncating it if it is long.
fn quote(text: &str) -> String {
    if text.is_empty() {
        return "nothing".to_owned();
    }

    let prefix: String = text.chars().take(MAX_CHARS).collect();
    let ellipsis = if prefix.len() < text.len() { "..." } else { "" };
    format!("{prefix:?}{ellipsis}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_message(expected: &ExpectedText, text: &str) -> String {
        match expected.check(text) {
            Ok(()) => "right".to_owned(),
            Err(mismatch) => expected.describe_mismatch(&mismatch),
        }
    }

    #[test]
    fn trailing_whitespace_is_ignored() {
        let expected = ExpectedText::equals("k1=alpha\nk2=beta\n");
        assert_eq!(
            check_message(&expected, "k1=alpha  \r\nk2=beta\n\n"),
            "right"
        );
        assert_eq!(
            check_message(&expected, ""),
            r#"found nothing, expected "k1=alpha\nk2=beta""#
        );
        insta::assert_snapshot!(
            check_message(&expected, "k1=alpha\nk2="),
            @"found \"k1=alpha\\nk2=\", expected \"k1=alpha\\nk2=beta\": line 2 is \"k2=\", \
              expected \"k2=beta\""
        );
        assert!(check_message(&expected, "k1=alpha").ends_with(r#"missing line 2: "k2=beta""#));
        assert!(
            check_message(&expected, "k1=alpha\nk2=beta\nx").ends_with(r#"unexpected line 3: "x""#)
        );
    }

    #[test]
    fn file_comparison_reports_offset() {
        let expected = ExpectedText::SameAsFile {
            path: "server/a".to_owned(),
            text: "abc\n".to_owned(),
        };
        assert_eq!(check_message(&expected, "abc\n"), "right");
        let wanted = "expected the 4 bytes of server/a";
        for (text, message) in [
            (
                "ab",
                format!("found 2 bytes, {wanted}: truncated at offset 2"),
            ),
            (
                "",
                format!("found 0 bytes, {wanted}: truncated at offset 0"),
            ),
            (
                "abc\n\n",
                format!("found 5 bytes, {wanted}: extra data at offset 4"),
            ),
            (
                "aBc\n",
                format!("found 4 bytes, {wanted}: first difference at offset 1"),
            ),
        ] {
            assert_eq!(check_message(&expected, text), message);
        }
    }

    #[test]
    fn matches_substrings_patterns_and_unordered_lines() {
        assert_eq!(
            check_message(&ExpectedText::contains("beta"), "alphabetabeta"),
            "right"
        );
        insta::assert_snapshot!(
            check_message(&ExpectedText::contains("gamma"), "x"),
            @r#"found "x", expected text containing "gamma""#
        );

        let pattern = ExpectedText::Matches(Regex::new("^k[12]=").expect("the pattern is valid"));
        assert_eq!(check_message(&pattern, "k2=3"), "right");
        insta::assert_snapshot!(
            check_message(&pattern, "k3=3"),
            @r#"found "k3=3", expected text matching /^k[12]=/"#
        );

        let lines = ExpectedText::lines("b\na");
        assert_eq!(check_message(&lines, "a\nb\n"), "right");
        assert!(check_message(&lines, "a\nc").ends_with(r#": "b" is missing"#));
        assert!(check_message(&lines, "a\na\nb").starts_with("found"));
    }

    #[test]
    fn only_literals_are_described_in_words() {
        let words = describe_pattern("(?s)a.*b");
        assert_eq!(words, r#"text containing "a" and then "b""#);
        assert_eq!(describe_pattern("(?s)a.*b+"), "text matching /(?s)a.*b+/");
    }
}
