//! Reads histories in JSON Lines, EDN or a JSON array, detecting the format automatically.

use std::io::{self, Read as _};

use crate::history::{
    FormReader, History, JsonLinesReader, ParsedHistory, ReadError, ValueTable, read_json_lines,
};

/// The amount of input that is read at a time.
const BLOCK_BYTES: u64 = 1 << 20;
/// The amount of leading whitespace after which format detection gives up and assumes JSON Lines.
const MAX_DETECTION_BYTES: usize = 1 << 16;

/// The reason why a history could not be read.
#[non_exhaustive]
pub enum HistoryError {
    /// The input could not be read.
    Io(io::Error),
    /// The input is malformed. Also holds the events before the error.
    Malformed(ReadError, Box<History>),
}

/// Leaves out the history, which `unwrap` would otherwise print in full.
impl std::fmt::Debug for HistoryError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Io(error) => error.fmt(f),
            Self::Malformed(error, _) => error.fmt(f),
        }
    }
}

impl std::fmt::Display for HistoryError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Io(error) => error.fmt(f),
            Self::Malformed(error, _) => error.fmt(f),
        }
    }
}

impl std::error::Error for HistoryError {}

/// Reads a history in JSON Lines, as a JSON array, or in Jepsen's EDN, in linear time.
///
/// If the times of the events disagree with their order, they are sorted in `O(n log n)`. The
/// numbered events of a Jepsen test keep their order.
///
/// # Errors
///
/// Fails on an I/O error, a syntax error, or an event that contradicts earlier ones.
pub fn read_history(input: impl io::Read + Send) -> Result<History, HistoryError> {
    let (mut history, mut error) = read(input).map_err(HistoryError::Io)?;
    error = error.or_else(|| history.validate_line_order().err());
    if error.is_none() && history.time_order().needs_sorting() {
        error = history.sort_by_time().err();
    }
    match error {
        None => Ok(history),
        Some(error) => Err(HistoryError::Malformed(error, Box::new(history))),
    }
}

/// Like [`read_history`], for callers that continue after malformed input. The caller must
/// consult [`History::time_order`].
///
/// The next block is read while the current one is parsed.
///
/// # Errors
///
/// Fails on an I/O error. A parse error is returned inside `Ok`, together with the events before
/// it.
pub fn read(input: impl io::Read + Send) -> io::Result<ParsedHistory> {
    // Run on a rayon worker thread, where `rayon::join` is cheapest.
    rayon::scope(|_| read_pipelined(crate::text::decode_stream(input)))
}

fn read_pipelined(mut input: impl io::Read + Send) -> io::Result<ParsedHistory> {
    let mut reader = HistoryReader::default();
    let mut block = Vec::new();
    let mut next_block = Vec::new();
    read_block(&mut input, &mut block)?;

    // Stop at the first parse error, because the input may be infinite.
    while !block.is_empty() && !reader.is_done() {
        let ((), read_result) = rayon::join(
            || reader.feed(&block),
            || read_block(&mut input, &mut next_block),
        );
        read_result?;
        std::mem::swap(&mut block, &mut next_block);
    }
    Ok(reader.finish())
}

/// Reads the next block into `block`, which is left empty at the end of the input.
fn read_block(input: &mut impl io::Read, block: &mut Vec<u8>) -> io::Result<()> {
    block.clear();
    input.take(BLOCK_BYTES).read_to_end(block)?;
    Ok(())
}

/// An incremental history reader that detects EDN or JSON Lines from the first characters.
#[derive(Debug)]
pub enum HistoryReader {
    /// The format is not known yet. Holds the input buffered so far.
    Detecting(Vec<u8>),
    /// The input is JSON Lines.
    JsonLines(Box<JsonLinesReader>),
    /// The input is EDN or a JSON array.
    Forms(Box<FormReader>),
}

impl Default for HistoryReader {
    fn default() -> Self {
        Self::Detecting(Vec::new())
    }
}

impl HistoryReader {
    /// Parses the next block of input.
    pub fn feed(&mut self, block: &[u8]) {
        match self {
            Self::JsonLines(lines) => lines.feed(block),
            Self::Forms(forms) => forms.feed(block),
            Self::Detecting(bytes) => {
                bytes.extend_from_slice(block);
                if let Some(mut reader) = Self::detect(bytes) {
                    reader.feed(bytes);
                    *self = reader;
                }
            }
        }
    }

    /// Creates an empty reader for the format of `text`, or returns `None` if more input is needed.
    fn detect(text: &[u8]) -> Option<Self> {
        match is_edn(text) {
            None if text.len() < MAX_DETECTION_BYTES => None,
            Some(true) => Some(Self::Forms(Box::default())),
            Some(false) if text.trim_ascii_start().starts_with(b"[") => {
                Some(Self::Forms(Box::new(FormReader::json_array())))
            }
            _ => Some(Self::JsonLines(Box::default())),
        }
    }

    /// Returns whether further input is ignored, because of an error.
    #[must_use]
    pub fn is_done(&self) -> bool {
        match self {
            Self::JsonLines(lines) => lines.is_done(),
            Self::Forms(forms) => forms.is_done(),
            Self::Detecting(_) => false,
        }
    }

    /// Returns the history parsed so far, or `None` if the format is not known yet.
    #[must_use]
    pub fn history(&self) -> Option<&History> {
        match self {
            Self::JsonLines(lines) => Some(lines.history()),
            Self::Forms(forms) => Some(forms.history()),
            Self::Detecting(_) => None,
        }
    }

    /// Returns the value table, so that callers can intern more values, or `None` if the format is
    /// not known yet.
    pub fn values_mut(&mut self) -> Option<&mut ValueTable> {
        match self {
            Self::JsonLines(lines) => Some(lines.values_mut()),
            Self::Forms(forms) => Some(forms.values_mut()),
            Self::Detecting(_) => None,
        }
    }

    /// Ends the input and returns the history with the error that stopped parsing, if any.
    #[must_use]
    pub fn finish(self) -> ParsedHistory {
        match self {
            Self::JsonLines(lines) => lines.finish(),
            Self::Forms(forms) => forms.finish(),
            Self::Detecting(bytes) => read_json_lines(&bytes),
        }
    }
}

/// Returns whether the input is EDN, or `None` if more input is needed. A brace followed by a quote
/// counts as JSON. This includes the single quote of a printed Python dictionary, for which the
/// JSON reader has a hint.
fn is_edn(bytes: &[u8]) -> Option<bool> {
    let mut chars = bytes.iter().filter(|byte| !byte.is_ascii_whitespace());
    let mut first = chars.next()?;
    if *first == b'[' {
        first = chars.next()?;
        if *first != b'{' {
            return Some(true);
        }
    }

    let second = chars.next();
    match first {
        b'{' => second.map(|byte| !matches!(byte, b'"' | b'\'' | b'}')),
        // The zstd magic number also starts with `(`, but its second byte is not ASCII.
        b'(' => second.map(u8::is_ascii),
        b'#' | b';' => Some(true),
        _ => Some(false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JSON_LINES: &str = r#"
        {"process":0,"type":"invoke","f":"write","value":1}
        {"process":0,"type":"ok","f":"write","value":1}
    "#;
    const EDN: &str = "
        {:process 0, :type :invoke, :f :write, :value 1}
        {:process 0, :type :ok, :f :write, :value 1}
    ";

    #[test]
    fn detects_format_from_first_characters() {
        for (prefix, expected) in [
            ("", None),
            (" \n", None),
            (" {", None),
            ("{\n\"", Some(false)),
            ("{}", Some(false)),
            ("nonsense", Some(false)),
            ("{:", Some(true)),
            ("{'", Some(false)),
            ("[{", None),
            ("[{:", Some(true)),
            ("[\n{\"", Some(false)),
            ("[#", Some(true)),
            ("(", None),
            ("({", Some(true)),
            ("#{", Some(true)),
            ("; a comment", Some(true)),
        ] {
            assert_eq!(is_edn(prefix.as_bytes()), expected, "{prefix:?}");
        }
    }

    #[test]
    fn reads_both_formats_byte_by_byte() {
        for text in [JSON_LINES, EDN] {
            let mut reader = HistoryReader::default();
            for byte in text.bytes() {
                reader.feed(&[byte]);
            }
            let (history, error) = reader.finish();
            assert_eq!(error, None, "{text}");
            let ops: Vec<_> = history
                .ops
                .iter()
                .map(|op| op.argument.as_integer())
                .collect();
            assert_eq!(ops, [Some(1)], "{text}");
        }
        let (history, error) = HistoryReader::default().finish();
        assert_eq!(history.ops.len(), 0);
        assert_eq!(error, None);
    }

    #[test]
    fn partial_history_is_available_while_reading() {
        for text in [JSON_LINES, EDN] {
            let mut reader = HistoryReader::default();
            assert!(reader.history().is_none() && reader.values_mut().is_none());

            reader.feed(text.as_bytes());
            let values = reader.values_mut().expect("the format is known");
            let value = values.intern_str("x");
            let history = reader.history().expect("the format is known");
            assert_eq!(history.ops.len(), 1);
            assert_eq!(history.values.display(value), "\"x\"");
        }
    }

    /// An infinite input that repeats `bytes`, and panics if more than `remaining` bytes are read.
    struct InfiniteInput {
        bytes: &'static [u8],
        offset: usize,
        remaining: usize,
    }

    impl io::Read for InfiniteInput {
        fn read(&mut self, block: &mut [u8]) -> io::Result<usize> {
            self.remaining = self
                .remaining
                .checked_sub(block.len())
                .expect("the reader should stop at the first error");
            let bytes = self.bytes.iter().cycle().skip(self.offset);
            for (slot, byte) in block.iter_mut().zip(bytes) {
                *slot = *byte;
            }
            self.offset = (self.offset + block.len()) % self.bytes.len();
            Ok(block.len())
        }
    }

    #[test]
    fn infinite_input_stops_at_first_error() {
        for bytes in [&b"no history\n"[..], b"{:a 1}\n", b"({{{"] {
            let remaining = 16 * BLOCK_BYTES as usize;
            let (history, error) = read(InfiniteInput {
                bytes,
                offset: 0,
                remaining,
            })
            .expect("the input has no I/O errors");
            assert_eq!(history.ops.len(), 0);
            assert_eq!(error.map(|error| error.line), Some(1));
        }
    }
}
