//! An expected line beside the line that came nearest, for a terminal.

use super::judge::{Mismatch, TranscriptResult};
use crate::pattern::Field;

const GAP: usize = 2;

/// What is missing, each expected line beside the nearest one, field by field, in lines of at most
/// `width` columns. Fields that differ are marked with `!`.
#[must_use]
pub fn side_by_side(result: &TranscriptResult, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for mismatch in &result.missing {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.extend(one(mismatch, width.max(40)));
    }
    lines
}

fn one(mismatch: &Mismatch, width: usize) -> Vec<String> {
    let head = format!("expected line {}", mismatch.line);
    let Some(near) = &mismatch.nearest else {
        let mut lines = vec![format!("{head} (no similar line in the output):")];
        lines.extend(indented(&mismatch.expected, width));
        return lines;
    };
    let came = format!("line {} of stdout", near.line);
    let rows = field_rows(&mismatch.fields);
    let mut lines = columns(&["".to_owned(), head, came], &rows, width);
    if mismatch.differences.is_empty() {
        lines.push("  the line matches, but is out of order".to_owned());
    }
    lines.push("  full line:".to_owned());
    lines.extend(indented(&near.text, width));
    lines
}

/// One row a field: its path with a mark, what was expected, what was there.
fn field_rows(fields: &[Field]) -> Vec<[String; 3]> {
    fields
        .iter()
        .map(|field| {
            let mark = if field.fits { ' ' } else { '!' };
            let got = field.got.clone().unwrap_or("(missing)".to_owned());
            [
                format!("{mark} {}", field.path),
                field.expected.clone(),
                got,
            ]
        })
        .collect()
}

/// Three columns: the first as wide as it needs to be (up to a third), the others share the rest.
fn columns(head: &[String; 3], rows: &[[String; 3]], width: usize) -> Vec<String> {
    let longest = rows.iter().map(|row| row[0].chars().count()).max();
    let first = longest.unwrap_or(0).clamp(1, width / 3);
    let other = (width - first - 2 * GAP) / 2;
    let widths = [first, other, other];
    let mut lines = Vec::new();
    for row in std::iter::once(head).chain(rows) {
        let cells: Vec<Vec<String>> = (0..3).map(|i| wrapped(&row[i], widths[i])).collect();
        let height = cells.iter().map(Vec::len).max().unwrap_or(0);
        for k in 0..height {
            let mut line = String::new();
            for (cell, width) in cells.iter().zip(widths) {
                let text = cell.get(k).map_or("", String::as_str);
                line.push_str(&format!("{text:<width$}{:GAP$}", ""));
            }
            lines.push(line.trim_end().to_owned());
        }
    }
    lines
}

fn indented(text: &str, width: usize) -> Vec<String> {
    wrapped(text, width - 4)
        .into_iter()
        .map(|line| format!("    {line}"))
        .collect()
}

/// A text in pieces of limited length; control characters are shown escaped. Only the
/// beginning of a very long text is shown.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    const MOST: usize = 1000;
    let mut clean: Vec<char> = Vec::new();
    for c in text.chars().take(MOST) {
        if c.is_control() {
            clean.extend(c.escape_default());
        } else {
            clean.push(c);
        }
    }
    if text.chars().nth(MOST).is_some() {
        clean.extend("...".chars());
    }
    let (mut rest, mut lines) = (&clean[..], Vec::new());
    while !rest.is_empty() {
        let (line, tail) = rest.split_at(line_end(rest, width.max(1)));
        lines.push(line.iter().collect());
        rest = tail;
    }
    lines
}

/// Returns the length of the next line. Only a word wider than the line is split.
fn line_end(text: &[char], width: usize) -> usize {
    if text.len() <= width {
        return text.len();
    }
    let separator = text[..width].iter().rposition(|c| " ,:".contains(*c));
    separator.map_or(width, |at| at + 1)
}

#[cfg(test)]
mod tests {
    use super::super::Case;
    use super::*;

    #[test]
    fn fields_stand_side_by_side() {
        let expected =
            r#"{"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":3,"value":5}}"#;
        let case = Case::parse("", expected).expect("a case");
        let actual = expected.replace(":5}", ":3}");
        let result = case.judge(&[actual]);
        let shown = side_by_side(&result, 80).join("\n");
        assert_eq!(
            shown,
            r#"                    expected line 1                line 1 of stdout
  body.in_reply_to  3                              3
  body.type         "read_ok"                      "read_ok"
! body.value        5                              3
  dest              "c1"                           "c1"
  src               "n1"                           "n1"
  full line:
    {"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":3,"value":3}}"#
        );
    }

    #[test]
    fn nothing_is_wider_than_the_terminal() {
        let long = "x".repeat(300);
        let expected = format!(r#"{{"body":{{"type":"{long}"}}}}"#);
        let case = Case::parse("", &format!("{expected}\nready")).expect("a case");
        let actual = [
            format!(r#"{{"body":{{"type":"{long}y"}},"z":"\u0007{long}{long}{long}"}}"#),
            "\u{1b}[31mnot ready".to_owned(),
        ];
        for width in [80, 60, 10] {
            let lines = side_by_side(&case.judge(&actual), width);
            assert!(lines.iter().all(|l| l.chars().count() <= width.max(40)));
            assert!(lines.iter().all(|l| !l.contains('\u{1b}')));
        }
    }

    #[test]
    fn json_wraps_between_words() {
        let lines = wrapped(r#"{"type":"read_ok","value":12345}"#, 15);
        assert_eq!(lines, [r#"{"type":"#, r#""read_ok","#, r#""value":12345}"#]);
    }

    #[test]
    fn a_line_that_never_came_is_quoted() {
        let case = Case::parse("", "ready").expect("a case");
        let lines = side_by_side(&case.judge::<&str>(&[]), 80);
        assert_eq!(
            lines,
            [
                "expected line 1 (no similar line in the output):",
                "    ready"
            ]
        );
    }
}
