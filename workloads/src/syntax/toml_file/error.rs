//! Errors in a TOML file, with their positions and source lines.

use std::fmt;
use std::ops::Range;

use checker::formatting::truncate;

/// The number of characters that are shown on each side of an error in a long line.
const MAX_CONTEXT_CHARS: usize = 120;
/// A message may quote a value of any length.
const MAX_MESSAGE_CHARS: usize = 2000;

/// All errors in a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct FileErrors {
    /// The errors, in file order. Never empty.
    pub errors: Vec<FileError>,
}

impl fmt::Display for FileErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, error) in self.errors.iter().enumerate() {
            if index > 0 {
                f.write_str("\n\n")?;
            }
            write!(f, "{error}")?;
        }
        Ok(())
    }
}

/// An error at a position in a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileError {
    /// The 1-based line number.
    pub line: usize,
    /// The 1-based column, in characters.
    pub column: usize,
    /// The text of the line.
    pub source_line: String,
    /// A description of the error, often with a suggested fix.
    pub message: String,
}

impl FileError {
    /// Creates an error for invalid TOML syntax. Adds a hint if the line has typographic quotes or
    /// looks like JSON or Python.
    pub(super) fn syntax(text: &str, span: &Range<usize>, message: &str) -> Self {
        let mut error = Self::new(text, span, message);
        let has = |parts: &[&str]| parts.iter().any(|part| error.source_line.contains(part));
        let hint = if has(&["“", "”", "„", "‘", "’"]) {
            ". Replace the typographic quotes with plain quotes (\")"
        } else if has(&["\":"]) {
            ". Use TOML syntax, { type = \"read\" }, or put the JSON in single quotes: \
             '{\"type\": \"read\"}'"
        } else if has(&["True", "False"]) {
            ". TOML booleans are lowercase: true and false"
        } else if has(&["null", "None", "nil"]) {
            ". TOML has no null, so write the message as JSON in single quotes: '{\"value\": \
             null}'"
        } else {
            ""
        };
        error.message.push_str(hint);

        let is_unusual_space = |c: &char| !c.is_ascii() && (c.is_whitespace() || *c == '\u{200b}');
        if let Some(space) = error.source_line.chars().find(is_unusual_space) {
            let code = u32::from(space);
            error.message += &format!(". Replace the character U+{code:04X} with a plain space");
        }
        error
    }

    /// Creates an error at the start of the byte range `span` of `text`.
    pub(super) fn new(text: &str, span: &Range<usize>, message: &str) -> Self {
        let start = text.floor_char_boundary(span.start.min(text.len()));
        let line_start = text[..start].rfind('\n').map_or(0, |newline| newline + 1);
        let source_line = text[line_start..].lines().next().unwrap_or_default();
        Self {
            line: text[..start].matches('\n').count() + 1,
            column: text[line_start..start].chars().count() + 1,
            source_line: source_line.to_owned(),
            message: truncate(message, MAX_MESSAGE_CHARS),
        }
    }
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "line {}, column {}: {}",
            self.line, self.column, self.message
        )?;
        let number = self.line.to_string();
        let skipped = (self.column - 1).saturating_sub(MAX_CONTEXT_CHARS);
        let rest = String::from_iter(self.source_line.chars().skip(skipped));
        let start = if skipped > 0 { "..." } else { "" };
        writeln!(
            f,
            "  {number} | {start}{}",
            truncate(&rest, 2 * MAX_CONTEXT_CHARS)
        )?;
        let blank = " ".repeat(number.len());
        let indent = " ".repeat(start.len() + self.column - 1 - skipped);
        write!(f, "  {blank} | {indent}^")
    }
}
