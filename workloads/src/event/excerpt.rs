//! Excerpts of program output.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The start of a line or value from a program. It is displayed in backticks and without control
/// characters, followed by the original length if it was truncated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt {
    text: Box<str>,
    /// The length of the original in bytes, if it was truncated.
    #[serde(skip_serializing_if = "Option::is_none")]
    full_bytes: Option<usize>,
}

impl Excerpt {
    /// Maximum number of bytes that are kept.
    pub const MAX_BYTES: usize = 160;

    /// Truncates `bytes`, and replaces invalid UTF-8.
    #[must_use]
    pub fn new(bytes: &[u8]) -> Self {
        let prefix = &bytes[..bytes.len().min(Self::MAX_BYTES)];
        Self {
            text: String::from_utf8_lossy(prefix).into(),
            full_bytes: (bytes.len() > prefix.len()).then_some(bytes.len()),
        }
    }

    /// Returns the text, or `None` if it was truncated.
    #[must_use]
    pub fn complete_text(&self) -> Option<&str> {
        self.full_bytes.is_none().then_some(&self.text)
    }
}

impl fmt::Display for Excerpt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.text.replace(char::is_control, "\u{fffd}");
        match self.full_bytes {
            Some(length) => write!(f, "`{text}...` ({length} bytes)"),
            None => write!(f, "`{text}`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_excerpt_has_no_complete_text() {
        assert_eq!(Excerpt::new(b"12").complete_text(), Some("12"));
        assert_eq!(Excerpt::new(&[b'1'; 161]).complete_text(), None);
    }

    #[test]
    fn control_characters_are_stored_but_not_displayed() {
        let excerpt = Excerpt::new(b"a\x1b[0m");
        assert_eq!(excerpt.complete_text(), Some("a\x1b[0m"));
        assert_eq!(excerpt.to_string(), "`a\u{fffd}[0m`");
    }
}
