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
    let join = |pieces: &[Piece<'_>]| {
        let text: String = pieces.iter().map(|piece| piece.text).collect();
        text.trim_end().to_owned()
    };
    let lines = wrap_first_fit(&pieces, &[columns as f64]);
    lines.into_iter().map(join).collect()
}

/// Splits the text from `start` to the last of `breaks` into pieces that fit in `columns`. Each
/// break is a byte offset in `line` and its kind. Splits at the most preferred kind of break, and
/// recurses into the parts that are still too wide.
fn split_to_fit<'a>(
    line: &'a str,
    mut start: usize,
    breaks: &[(usize, BreakKind)],
    columns: usize,
) -> Vec<Piece<'a>> {
    let Some(((end, _), inner)) = breaks.split_last() else {
        return Vec::new();
    };
    let text = &line[start..*end];
    let is_too_wide = display_width(text.trim_end_matches(' ')) > columns;
    let best = inner.iter().map(|(_, kind)| *kind).max();
    let Some(best) = best.filter(|_| is_too_wide) else {
        return vec![Piece {
            text,
            starts_line: false,
        }];
    };
    let mut pieces = Vec::new();
    for part in breaks.split_inclusive(|(_, kind)| *kind == best) {
        pieces.extend(split_to_fit(line, start, part, columns));
        start = part[part.len() - 1].0;
    }
    pieces[0].starts_line = true;
    pieces
}

/// Returns the possible line breaks as `(byte offset, kind)`, with one after each character. A
/// break that precedes spaces is moved past them, and the end of the line counts as
/// `BreakKind::Space`.
fn classify_breaks(line: &str) -> Vec<(usize, BreakKind)> {
    let indent = line.len() - line.trim_start_matches(' ').len();
    let mut string_end = 0;
    let classify = |(at, c): (usize, char)| {
        if c == '"' && at >= string_end {
            string_end = end_of_string(line, at).unwrap_or(0);
        }
        let end = at + c.len_utf8();
        let kind = match (c, line[end..].chars().next()) {
            (_, None) => BreakKind::Space,
            _ if end <= indent => BreakKind::InsideToken,
            (_, Some(' ')) | (',', _) if end < string_end => BreakKind::InsideString,
            _ if end < string_end => BreakKind::InsideToken,
            (':', _) if line[..at].ends_with('"') => BreakKind::AfterColon,
            (_, Some(' ')) => BreakKind::Space,
            (',', _) => BreakKind::AfterComma,
            (':' | '[' | '{', _) => BreakKind::AfterColon,
            (']' | '}', _) | (_, Some(',' | ':' | ']' | '}')) => BreakKind::BeforePunctuation,
            _ => BreakKind::InsideToken,
        };
        (end, kind)
    };
    let mut breaks: Vec<_> = line.char_indices().map(classify).collect();
    breaks.dedup_by(|(end, _), (previous_end, _)| {
        let is_space = line[..*end].ends_with(' ');
        if is_space {
            *previous_end = *end;
        }
        is_space
    });
    breaks
}

/// Returns the offset after the string that the quote at `start` opens, if it opens one. Quotes can
/// be unbalanced in prose and in truncated JSON, so both ends must be at word boundaries.
fn end_of_string(line: &str, start: usize) -> Option<usize> {
    if line[..start].ends_with(|c| !" ([{,:=`".contains(c)) {
        return None;
    }
    let mut is_escaped = false;
    let length = line[start + 1..].find(|c| {
        let closes = c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        closes
    })?;
    let end = start + length + 2;
    (!line[end..].starts_with(char::is_alphanumeric)).then_some(end)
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
        let enclose = |[open, close]: [&str; 2], members: Vec<Vec<String>>| {
            let members = members.join(&",".to_owned());
            [vec![open.to_owned()], members, vec![close.to_owned()]].concat()
        };
        let leaf = scalar.prop_map(|token| vec![token]);
        leaf.prop_recursive(3, 30, 6, move |value| {
            let field = (string(), value.clone())
                .prop_map(|(name, value)| [vec![name, ":".to_owned()], value].concat());
            prop_oneof![
                prop::collection::vec(value, 0..6).prop_map(move |all| enclose(["[", "]"], all)),
                prop::collection::vec(field, 0..6).prop_map(move |all| enclose(["{", "}"], all)),
            ]
        })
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
            // Spaces can disappear at a break, so offsets do not count them.
            let length = |text: &str| text.replace(' ', "").len();
            prop_assert_eq!(lines.concat().replace(' ', ""), text.replace(' ', ""));
            let ends = (1..=lines.len()).map(|count| length(&lines[..count].concat()));
            let ends: Vec<usize> = ends.collect();
            let mut start = length(before);
            for token in &tokens {
                let end = start + length(token);
                let is_split = ends.iter().any(|at| start < *at && *at < end);
                prop_assert!(!is_split || display_width(token) > columns, "{token} in {lines:#?}");
                start = end;
            }
        }
    }
}
