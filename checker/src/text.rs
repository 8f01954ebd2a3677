//! Turns the bytes of an input file into text.

use std::borrow::Cow;
use std::{fmt, io};

use encoding_rs::{Encoding, UTF_8};

/// Bytes that are neither UTF-8 nor UTF-16 with a byte order mark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EncodingError {
    /// The line of the first such byte, counted from 1.
    pub line: usize,
}

impl fmt::Display for EncodingError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = self.line;
        write!(
            formatter,
            "line {line} is not UTF-8. Save the file as UTF-8"
        )
    }
}

impl std::error::Error for EncodingError {}

impl From<EncodingError> for io::Error {
    fn from(error: EncodingError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Decodes UTF-8, or the encoding that a byte order mark names. Removes that mark.
///
/// # Errors
///
/// Fails on any other bytes.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let (text, _, has_errors) = UTF_8.decode(bytes);
    if has_errors {
        let before = text.split(char::REPLACEMENT_CHARACTER).next();
        let line = before.unwrap_or_default().matches('\n').count() + 1;
        return Err(EncodingError { line });
    }
    Ok(text)
}

/// Returns whether `bytes` start with a byte order mark.
#[must_use]
pub fn has_byte_order_mark(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some()
}
