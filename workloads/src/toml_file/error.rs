//! Where in a file something is wrong, with the line quoted.

use std::fmt;
use std::ops::Range;

/// Everything that is wrong with a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct FileErrors {
    /// At least one, in the order of the file.
    pub errors: Vec<FileError>,
}

impl fmt::Display for FileErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, error) in self.errors.iter().enumerate() {
            if i > 0 {
                f.write_str("\n\n")?;
            }
            write!(f, "{error}")?;
        }
        Ok(())
    }
}

/// One thing that is wrong with a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileError {
    /// The line, from 1.
    pub line: usize,
    /// The character in the line, from 1.
    pub column: usize,
    /// The line as it stands in the file.
    pub quoted: String,
    /// What is wrong, and what to write instead.
    pub message: String,
}

impl FileError {
    /// An error of TOML itself, with how TOML writes what other languages write otherwise.
    pub(super) fn of_syntax(text: &str, span: &Range<usize>, message: &str) -> Self {
        let mut error = Self::at(text, span, message);
        let has = |parts: &[&str]| parts.iter().any(|part| error.quoted.contains(part));
        error.message += if has(&["“", "”", "„", "‘", "’"]) {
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
        error
    }

    /// An error at these bytes of a text.
    pub(super) fn at(text: &str, span: &Range<usize>, message: impl Into<String>) -> Self {
        let start = text.floor_char_boundary(span.start.min(text.len()));
        let line_start = text[..start].rfind('\n').map_or(0, |i| i + 1);
        let quoted = text[line_start..].lines().next().unwrap_or_default();
        Self {
            line: text[..start].matches('\n').count() + 1,
            column: text[line_start..start].chars().count() + 1,
            quoted: quoted.to_owned(),
            message: message.into(),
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
        writeln!(f, "  {number} | {}", self.quoted)?;
        let blank = " ".repeat(number.len());
        write!(f, "  {blank} | {}^", " ".repeat(self.column - 1))
    }
}
