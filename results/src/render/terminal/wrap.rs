//! Line wrapping that keeps words and JSON tokens intact.

use textwrap::core::Fragment;
use textwrap::wrap_algorithms::wrap_first_fit;

use super::text::display_width;
use crate::quote::escape_control;

/// The kind of a possible line break, ordered from least to most preferred.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum BreakKind {
    InsideToken,
    /// At a space or after a comma in a quoted string.
    InsideString,
    /// Next to a closing bracket, or before a comma or colon.
    BeforePunctuation,
    /// After a colon or an opening bracket.
    AfterColon,
    AfterComma,
    Space,
}

/// A place at which a line can be broken.
struct Break {
    /// The byte offset at which the next line would start.
    offset: usize,
    kind: BreakKind,
}

/// A part of a line that is not split further, including the spaces that follow it.
#[derive(Debug)]
struct Piece<'a> {
    text: &'a str,
    /// Whether the piece is the start of a word that is wider than a line.
    starts_line: bool,
}

impl Fragment for Piece<'_> {
    fn width(&self) -> f64 {
        display_width(self.text.trim_end_matches(' ')) as f64
    }

    fn whitespace_width(&self) -> f64 {
        (self.text.len() - self.text.trim_end_matches(' ').len()) as f64
    }

    // First-fit wrapping moves a fragment to a new line if its penalty does not fit.
    fn penalty_width(&self) -> f64 {
        if self.starts_line { f64::INFINITY } else { 0.0 }
    }
}

/// Wraps text into lines of at most `columns` columns.
///
/// Lines break at a space if possible, otherwise after a comma, otherwise after a colon or bracket.
/// A word or JSON token is split only if it is wider than a whole line. Existing line breaks and
/// indentation are preserved, and control characters are escaped.
pub(super) fn wrap(text: &str, columns: usize) -> Vec<String> {
    text.split('\n')
        .flat_map(|line| wrap_line(&escape_control(line.trim_end()), columns.max(2)))
        .collect()
}

fn wrap_line(line: &str, columns: usize) -> Vec<String> {
    let pieces = split_to_fit(line, 0, &classify_breaks(line), columns);

    let mut rows = Vec::new();
    for row in wrap_first_fit(&pieces, &[columns as f64]) {
        let text: String = row.iter().map(|piece| piece.text).collect();
        rows.push(text.trim_end().to_owned());
    }
    rows
}

/// Splits the text from `start` to the last of `breaks` into pieces that fit in `columns`. Splits
/// at the most preferred kind of break, and recurses into the parts that are still too wide.
fn split_to_fit<'a>(
    line: &'a str,
    mut start: usize,
    breaks: &[Break],
    columns: usize,
) -> Vec<Piece<'a>> {
    let Some((last, inner)) = breaks.split_last() else {
        return Vec::new();
    };
    let text = &line[start..last.offset];
    let fits = display_width(text.trim_end_matches(' ')) <= columns;
    if fits || inner.is_empty() {
        return vec![Piece {
            text,
            starts_line: false,
        }];
    }

    let best_kind = inner.iter().map(|candidate| candidate.kind).max();
    let mut pieces = Vec::new();
    for part in breaks.split_inclusive(|candidate| Some(candidate.kind) == best_kind) {
        pieces.extend(split_to_fit(line, start, part, columns));
        start = part[part.len() - 1].offset;
    }
    pieces[0].starts_line = true;
    pieces
}

/// Returns the possible line breaks, with one after each character. A break that precedes spaces
/// is moved past them, and the end of the line counts as `BreakKind::Space`.
fn classify_breaks(line: &str) -> Vec<Break> {
    let indent = line.len() - line.trim_start_matches(' ').len();
    let mut string_end = 0;
    let mut breaks: Vec<Break> = Vec::new();

    for (start, character) in line.char_indices() {
        let end = start + character.len_utf8();
        if character == ' '
            && let Some(previous) = breaks.last_mut()
        {
            previous.offset = end;
            continue;
        }
        if character == '"' && start >= string_end {
            string_end = end_of_string(line, start).unwrap_or(0);
        }

        let (before, after) = line.split_at(end);
        let kind = if after.is_empty() {
            BreakKind::Space
        } else if end <= indent {
            BreakKind::InsideToken
        } else if end < string_end {
            classify_inside_string(before, after)
        } else {
            classify_outside_string(before, after)
        };
        breaks.push(Break { offset: end, kind });
    }
    breaks
}

/// Classifies the break between `before` and `after`, which is in a quoted string.
fn classify_inside_string(before: &str, after: &str) -> BreakKind {
    if before.ends_with(',') || after.starts_with(' ') {
        BreakKind::InsideString
    } else {
        BreakKind::InsideToken
    }
}

/// Classifies the break between `before` and `after`, which is not in a quoted string.
fn classify_outside_string(before: &str, after: &str) -> BreakKind {
    if before.ends_with("\":") {
        // Keep a JSON key with its value, even if there is a space between them.
        BreakKind::AfterColon
    } else if after.starts_with(' ') {
        BreakKind::Space
    } else if before.ends_with(',') {
        BreakKind::AfterComma
    } else if before.ends_with([':', '[', '{']) {
        BreakKind::AfterColon
    } else if before.ends_with([']', '}']) || after.starts_with([',', ':', ']', '}']) {
        BreakKind::BeforePunctuation
    } else {
        BreakKind::InsideToken
    }
}

/// Returns the offset after the string that the quote at `start` opens, if it opens one. Quotes can
/// be unbalanced in prose and in truncated JSON, so both ends must be at word boundaries.
fn end_of_string(line: &str, start: usize) -> Option<usize> {
    let starts_word =
        start == 0 || line[..start].ends_with([' ', '(', '[', '{', ',', ':', '=', '`']);
    if !starts_word {
        return None;
    }

    let content_start = start + 1;
    let mut is_escaped = false;
    for (offset, character) in line[content_start..].char_indices() {
        if character == '"' && !is_escaped {
            let end = content_start + offset + 1;
            let ends_word = !line[end..].starts_with(char::is_alphanumeric);
            return ends_word.then_some(end);
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn lines_break_between_words() {
        assert_eq!(wrap("one two three", 7), ["one two", "three"]);
        assert_eq!(wrap("one two", 80), ["one two"]);
        assert_eq!(wrap("", 80), [""]);
    }

    #[test]
    fn long_words_break_anywhere() {
        assert_eq!(wrap("a bcdefghij k", 4), ["a", "bcde", "fghi", "j k"]);
        assert_eq!(wrap("日本語日本語", 5), ["日本", "語日", "本語"]);
        assert_eq!(wrap("日本", 1), ["日", "本"]);
    }

    #[test]
    fn preserves_line_breaks_and_indentation() {
        assert_eq!(
            wrap("def f():\n    return 1\r\n", 80),
            ["def f():", "    return 1", ""]
        );
        assert_eq!(wrap("    return 12345678", 10), ["    return", "12345678"]);
    }

    #[test]
    fn json_breaks_after_a_comma_and_otherwise_after_a_colon() {
        let json = r#"{"key":1,"type":"cas","text":"no, not found"}"#;
        assert_eq!(
            wrap(json, 20),
            [
                r#"{"key":1,"#,
                r#""type":"cas","#,
                r#""text":"#,
                r#""no, not found"}"#
            ]
        );
        assert_eq!(
            wrap(r#"got {"a": 1, "value": 2}"#, 22),
            [r#"got {"a": 1,"#, r#""value": 2}"#]
        );
    }

    #[test]
    fn truncated_json_still_breaks_after_commas() {
        assert_eq!(
            wrap(r#"{"te…1,"value":2,"type":"cas"}"#, 20),
            [r#"{"te…1,"value":2,"#, r#""type":"cas"}"#]
        );
    }

    /// Generates the tokens of a JSON value.
    fn json_tokens() -> impl Strategy<Value = Vec<String>> {
        let string = || r#"[a-z ,:{\[\]}"\\日]{0,24}"#.prop_map(|text| format!("{text:?}"));
        let scalar = prop_oneof![string(), "-?[0-9]{1,19}", "true|false|null"];
        let leaf = scalar.prop_map(|token| vec![token]);

        leaf.prop_recursive(3, 30, 6, move |value| {
            let field = (string(), value.clone())
                .prop_map(|(name, value)| [vec![name, ":".to_owned()], value].concat());
            let array = prop::collection::vec(value, 0..6)
                .prop_map(|elements| enclose("[", &elements, "]"));
            let object =
                prop::collection::vec(field, 0..6).prop_map(|fields| enclose("{", &fields, "}"));
            prop_oneof![array, object]
        })
    }

    /// Returns the tokens of `members`, separated by commas and between two brackets.
    fn enclose(open: &str, members: &[Vec<String>], close: &str) -> Vec<String> {
        let mut tokens = vec![open.to_owned()];
        tokens.extend(members.join(&",".to_owned()));
        tokens.push(close.to_owned());
        tokens
    }

    proptest! {
        #[test]
        fn splits_json_token_only_if_wider_than_line(
            tokens in json_tokens(),
            (before, after) in prop::sample::select(vec![("", ""), ("n0 sent ", " to c1.")]),
            columns in 8_usize..60,
        ) {
            let text = format!("{before}{}{after}", tokens.concat());
            let lines = wrap(&text, columns);
            prop_assert!(lines.iter().all(|line| display_width(line) <= columns), "{lines:#?}");
            prop_assert_eq!(lines.concat().replace(' ', ""), text.replace(' ', ""));

            // Spaces can disappear at a break, so offsets do not count them.
            let length = |text: &str| text.replace(' ', "").len();
            let line_ends: Vec<usize> = (1..=lines.len())
                .map(|count| length(&lines[..count].concat()))
                .collect();

            let mut start = length(before);
            for token in &tokens {
                let end = start + length(token);
                let is_split = line_ends.iter().any(|&offset| start < offset && offset < end);
                prop_assert!(!is_split || display_width(token) > columns, "{token} in {lines:#?}");
                start = end;
            }
        }
    }
}
