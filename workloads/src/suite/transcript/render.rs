//! Renders a missing line next to the nearest actual line, for a terminal.

use checker::formatting::{shorten_values, truncate};
use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter};

use super::check::{MissingLine, TranscriptResult};
use crate::syntax::pattern::FieldComparison;

const COLUMN_GAP: usize = 2;
const MIN_WIDTH: usize = 40;

/// A row of the comparison of two lines.
struct Row {
    /// The path of a field, marked if its values differ.
    path: String,
    expected: String,
    actual: String,
}

/// Renders the first missing line next to the nearest actual line, field by field, after the
/// requests that led to it. Fields that differ are marked with `!`. The returned lines are at most
/// `width` columns wide, where a `width` below 40 counts as 40.
#[must_use]
pub fn render_side_by_side(result: &TranscriptResult, width: usize) -> Vec<String> {
    let width = width.max(MIN_WIDTH);
    let mut lines = Vec::new();

    if !result.requests.is_empty() {
        lines.push("Last requests and responses:".to_owned());
    }
    for request in &result.requests {
        lines.extend(wrap_indented(request, width));
    }

    // The later ones are usually its consequences.
    if let Some(missing) = result.missing.first() {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.extend(render_missing_line(missing, width));
    }
    lines
}

fn render_missing_line(missing: &MissingLine, width: usize) -> Vec<String> {
    let Some(nearest) = &missing.nearest else {
        let mut lines = vec!["Expected, but not in the output:".to_owned()];
        lines.extend(wrap_indented(&missing.expected, width));
        return lines;
    };

    let header = Row {
        path: String::new(),
        expected: "expected".to_owned(),
        actual: format!("actual (line {} of stdout)", nearest.line),
    };
    let mut rows = vec![header];
    rows.extend(missing.fields.iter().map(field_row));

    let mut lines = render_columns(&rows, width);
    if missing.differences.is_empty() {
        lines.push("  the line matches, but is out of order".to_owned());
    }
    // A missing field may be there under another name.
    if missing.fields.iter().any(|field| field.actual.is_none()) {
        lines.push("  full line:".to_owned());
        lines.extend(wrap_indented(&nearest.text, width));
    }
    lines
}

/// Returns the row that compares one field.
fn field_row(field: &FieldComparison) -> Row {
    let mark = if field.is_match { ' ' } else { '!' };
    Row {
        path: format!("{mark} {}", field.path),
        expected: field.expected.clone(),
        actual: field.actual.as_deref().unwrap_or("(missing)").to_owned(),
    }
}

/// Lays out three columns. The first is as wide as its contents, up to a third of `width`, and the
/// other two share the rest.
fn render_columns(rows: &[Row], width: usize) -> Vec<String> {
    let longest_path = rows.iter().map(|row| row.path.chars().count()).max();
    let path_width = longest_path.unwrap_or(0).clamp(1, width / 3);
    let value_width = (width - path_width - 2 * COLUMN_GAP) / 2;
    let gap = " ".repeat(COLUMN_GAP);

    let mut lines = Vec::new();
    for row in rows {
        let path_lines = wrap(&row.path, path_width);
        let expected_lines = wrap(&row.expected, value_width);
        let actual_lines = wrap(&row.actual, value_width);
        let height = path_lines
            .len()
            .max(expected_lines.len())
            .max(actual_lines.len());

        for index in 0..height {
            let path = path_lines.get(index).map_or("", String::as_str);
            let expected = expected_lines.get(index).map_or("", String::as_str);
            let actual = actual_lines.get(index).map_or("", String::as_str);
            let line = format!("{path:<path_width$}{gap}{expected:<value_width$}{gap}{actual}");
            lines.push(line.trim_end().to_owned());
        }
    }
    lines
}

fn wrap_indented(text: &str, width: usize) -> Vec<String> {
    wrap(text, width - 4)
        .into_iter()
        .map(|line| format!("    {line}"))
        .collect()
}

/// Wraps `text` to `width` columns. Escapes control characters and truncates very long text.
fn wrap(text: &str, width: usize) -> Vec<String> {
    const MAX_CHARS: usize = 1000;
    let mut escaped = String::new();
    for c in truncate(&shorten_values(text), MAX_CHARS).chars() {
        if c.is_control() {
            escaped.extend(c.escape_default());
        } else {
            escaped.push(c);
        }
    }

    let options = Options::new(width)
        .word_separator(WordSeparator::Custom(split_words))
        .word_splitter(WordSplitter::NoHyphenation);
    let lines = textwrap::wrap(&escaped, options);
    lines.into_iter().map(String::from).collect()
}

/// Splits after spaces, commas and colons, so that compact JSON can wrap between its tokens.
fn split_words(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    Box::new(line.split_inclusive([' ', ',', ':']).map(Word::from))
}

#[cfg(test)]
mod tests {
    use super::super::Case;
    use super::*;

    #[test]
    fn renders_fields_side_by_side() {
        let expected =
            r#"{"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":3,"value":5}}"#;
        let case = Case::parse("", expected).expect("the case is valid");
        let actual = expected.replace(":5}", ":3}");
        let result = case.check(&[actual]);
        let rendered = render_side_by_side(&result, 80).join("\n");
        insta::assert_snapshot!(rendered, @r#"
                            expected                       actual (line 1 of stdout)
          body.in_reply_to  3                              3
          body.type         "read_ok"                      "read_ok"
        ! body.value        5                              3
          dest              "c1"                           "c1"
          src               "n1"                           "n1"
        "#);
    }

    #[test]
    fn lines_fit_terminal_width() {
        let long = "x".repeat(300);
        let expected = format!(r#"{{"body":{{"type":"{long}"}}}}"#);
        let case = Case::parse("", &format!("{expected}\nready")).expect("the case is valid");
        let actual = [
            format!(r#"{{"body":{{"type":"{long}y"}},"z":"\u0007{long}{long}{long}"}}"#),
            "\u{1b}[31mnot ready".to_owned(),
        ];
        for width in [80, 60, 10] {
            for line in render_side_by_side(&case.check(&actual), width) {
                assert!(line.chars().count() <= width.max(40), "{line}");
                assert!(!line.contains('\u{1b}'), "{line:?}");
            }
        }
    }

    #[test]
    fn json_wraps_between_words() {
        let lines = wrap(r#"{"type":"read_ok","value":12345}"#, 15);
        assert_eq!(lines, [r#"{"type":"#, r#""read_ok","#, r#""value":12345}"#]);
    }

    #[test]
    fn missing_line_without_nearest_is_quoted() {
        let case = Case::parse("", "ready").expect("the case is valid");
        let lines = render_side_by_side(&case.check::<&str>(&[]), 80);
        insta::assert_snapshot!(lines.join("\n"), @"
        Expected, but not in the output:
            ready
        ");
    }
}
