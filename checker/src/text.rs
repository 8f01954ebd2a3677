//! Turns the bytes of an input file into text. It is UTF-8, unless a byte order mark says UTF-16.

use std::borrow::Cow;
use std::fmt;
use std::io::{self, Read};

use encoding_rs::{Encoding, UTF_8};
use encoding_rs_io::DecodeReaderBytesBuilder;

/// The size of the largest file that is read as a whole, such as a suite or a roster.
pub const MAX_FILE_BYTES: u64 = 64 << 20;

/// The position of the first byte that is not text. Both numbers count from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EncodingError {
    line: usize,
    column: usize,
}

impl fmt::Display for EncodingError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, column } = self;
        write!(
            formatter,
            "line {line} is not UTF-8 at character {column}. Save the file as UTF-8"
        )
    }
}

impl std::error::Error for EncodingError {}

/// Reads a whole file, like [`read_bytes`] and [`decode`].
///
/// # Errors
///
/// An [`EncodingError`] has the kind `InvalidData`.
pub fn read(input: impl Read) -> io::Result<String> {
    decode(&read_bytes(input)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Reads a whole file without decoding it.
///
/// # Errors
///
/// Fails with `FileTooLarge` if it has more than [`MAX_FILE_BYTES`].
pub fn read_bytes(input: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        let message = format!(
            "the limit on the size of a text file is {} MiB",
            MAX_FILE_BYTES >> 20
        );
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}

/// Returns the text without a byte order mark, and with LF in place of CRLF.
///
/// # Errors
///
/// Fails on bytes that are not valid in the encoding.
pub fn decode(bytes: &[u8]) -> Result<String, EncodingError> {
    let (text, _, has_errors) = UTF_8.decode(bytes);
    if has_errors {
        let before = text
            .split(char::REPLACEMENT_CHARACTER)
            .next()
            .unwrap_or_default();
        let lines = Vec::from_iter(before.split('\n'));
        return Err(EncodingError {
            line: lines.len(),
            column: lines[lines.len() - 1].chars().count() + 1,
        });
    }
    Ok(text.replace("\r\n", "\n"))
}

/// Returns the text of a file that is only searched, and may have any other bytes.
#[must_use]
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// Returns `input` as UTF-8 without a byte order mark. The caller must validate it.
pub fn decode_stream(input: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(input)
}

/// Returns whether `bytes` start with a byte order mark.
#[must_use]
pub fn has_byte_order_mark(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some()
}
