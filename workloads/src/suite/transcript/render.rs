//! Renders a missing line next to the nearest actual line, for a terminal.

use checker::formatting::truncate;
use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter};

use super::check::{MissingLine, TranscriptResult};
use crate::syntax::pattern::FieldComparison;

const COLUMN_GAP: usize = 2;

/// Renders each missing line next to the nearest actual line, field by field. Fields that differ
/// are marked with `!`. The returned lines are at most `width` columns wide, where a `width` below
/// 40 counts as 40. The requests that led to the first missing line come first.
#[must_use]
pub fn render_side_by_side(result: &TranscriptResult, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for request in &result.requests {
        lines.extend(lines.is_empty().then(|| "last requests:".to_owned()));
        lines.extend(wrap_indented(request, width.max(40)));
    }
    for mismatch in &result.missing {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.extend(render_missing_line(mismatch, width.max(40)));
    }
    lines
}

fn render_missing_line(mismatch: &MissingLine, width: usize) -> Vec<String> {
    let head = format!("expected line {}", mismatch.line);
    let Some(near) = &mismatch.nearest else {
        let mut lines = vec![format!("{head} (no similar line in the output):")];
        lines.extend(wrap_indented(&mismatch.expected, width));
        return lines;
    };
    let actual_header = format!("line {} of stdout", near.line);
    let rows = field_rows(&mismatch.fields);
    let mut lines = render_columns(&["".to_owned(), head, actual_header], &rows, width);
    if mismatch.differences.is_empty() {
        lines.push("  the line matches, but is out of order".to_owned());
    }
    lines.push("  full line:".to_owned());
    lines.extend(wrap_indented(&near.text, width));
    lines
}

/// Returns one row per field: the marked path, the expected value and the actual value.
fn field_rows(fields: &[FieldComparison]) -> Vec<[String; 3]> {
    fields
        .iter()
        .map(|field| {
            let mark = if field.is_match { ' ' } else { '!' };
            let got = field.actual.clone().unwrap_or("(missing)".to_owned());
            [format!("{mark} {}", field.path), field.expected(), got]
        })
        .collect()
}

/// Lays out three columns. The first is as wide as its contents, up to a third of `width`, and the
/// other two share the rest.
fn render_columns(head: &[String; 3], rows: &[[String; 3]], width: usize) -> Vec<String> {
    let longest = rows.iter().map(|row| row[0].chars().count()).max();
    let first = longest.unwrap_or(0).clamp(1, width / 3);
    let other = (width - first - 2 * COLUMN_GAP) / 2;
    let widths = [first, other, other];
    let mut lines = Vec::new();
    for row in std::iter::once(head).chain(rows) {
        let cells: Vec<Vec<String>> = (0..3).map(|i| wrap(&row[i], widths[i])).collect();
        let height = cells.iter().map(Vec::len).max().unwrap_or(0);
        for k in 0..height {
            let mut line = String::new();
            for (cell, width) in cells.iter().zip(widths) {
                let text = cell.get(k).map_or("", String::as_str);
                line.push_str(&format!("{text:<width$}{:COLUMN_GAP$}", ""));
            }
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
    for c in truncate(text, MAX_CHARS).chars() {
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
                            expected line 1                line 1 of stdout
          body.in_reply_to  3                              3
          body.type         "read_ok"                      "read_ok"
        ! body.value        5                              3
          dest              "c1"                           "c1"
          src               "n1"                           "n1"
          full line:
            {"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":3,"value":3}}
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
            let lines = render_side_by_side(&case.check(&actual), width);
            assert!(lines.iter().all(|l| l.chars().count() <= width.max(40)));
            assert!(lines.iter().all(|l| !l.contains('\u{1b}')));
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
        expected line 1 (no similar line in the output):
            ready
        ");
    }
}
