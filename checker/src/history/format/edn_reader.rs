//! Reads histories in Jepsen's EDN format: one map per event, optionally wrapped in a vector.

use super::edn_event::{TOO_DEEP_MESSAGE, push_form, unexpected_eof_message};
use super::error::format_excerpt;
use crate::history::value::MAX_DEPTH;
use crate::history::{
    History, HistoryBuilder, MAX_EVENT_BYTES, ParsedHistory, ReadError, ValueTable,
};

/// An incremental reader for EDN histories that accepts input in blocks of any size.
///
/// Events whose process is `nil` are skipped. `:nemesis` events record when faults were active.
/// Tags are dropped, keywords become strings that start with a colon, and sets become sorted lists.
///
/// Runs in linear time, and buffers only the current form.
#[derive(Debug, Default)]
pub struct EdnReader {
    builder: HistoryBuilder,
    /// The form (top-level EDN value) being read, without leading whitespace and comments.
    form: Vec<u8>,
    /// The line on which `form` starts.
    form_line: u32,
    /// The number of complete lines read.
    line_count: u32,
    state: LexState,
    /// The number of unclosed brackets, including that of the outer vector.
    depth: usize,
    outer_vector: OuterVector,
    error: Option<ReadError>,
}

/// The lexical context of a byte.
#[derive(Debug, Default, Clone, Copy)]
enum LexState {
    #[default]
    Code,
    Comment,
    String,
    /// After a backslash in a string.
    Escape,
    /// After a backslash outside a string, as in the character literal `\[`.
    CharLiteral,
}

/// The state of the optional vector (or list) that wraps all events.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum OuterVector {
    #[default]
    Unknown,
    None,
    Open,
    /// The vector has ended. Any remaining input is ignored.
    Closed,
}

impl EdnReader {
    /// Parses the next block of input. Input after an error is ignored.
    pub fn feed(&mut self, block: &[u8]) {
        for byte in block {
            if self.is_done() {
                return;
            }
            self.scan_byte(*byte);
            self.line_count += u32::from(*byte == b'\n');
        }
    }

    /// Returns whether further input is ignored, after an error or the end of the outer vector.
    pub(super) fn is_done(&self) -> bool {
        self.error.is_some() || self.outer_vector == OuterVector::Closed
    }

    /// Returns the value table, so that callers can intern more values.
    pub fn values_mut(&mut self) -> &mut ValueTable {
        self.builder.values_mut()
    }

    /// Returns the history parsed so far.
    #[must_use]
    pub fn history(&self) -> &History {
        self.builder.history()
    }

    /// Ends the input and returns the history with the error that stopped parsing, if any.
    #[must_use]
    pub fn finish(mut self) -> ParsedHistory {
        if !self.is_done() {
            self.finish_form();
        }
        if !self.is_done() && (self.outer_vector == OuterVector::Open || !self.form.is_empty()) {
            self.fail(unexpected_eof_message());
        }
        (self.builder.finish(), self.error)
    }

    fn scan_byte(&mut self, byte: u8) {
        self.state = match (self.state, byte) {
            (LexState::Comment, b'\n') | (LexState::String, b'"') | (LexState::CharLiteral, _) => {
                LexState::Code
            }
            (LexState::String, b'\\') => LexState::Escape,
            (LexState::Escape, _) => LexState::String,
            (LexState::Code, _) => return self.scan_code_byte(byte),
            (state, _) => state,
        };
        self.append_byte(byte);
    }

    fn scan_code_byte(&mut self, byte: u8) {
        let is_top_level = self.depth == usize::from(self.outer_vector == OuterVector::Open);
        match byte {
            b'"' => self.state = LexState::String,
            b';' => self.state = LexState::Comment,
            b'\\' => self.state = LexState::CharLiteral,
            b'[' | b'(' if self.outer_vector == OuterVector::Unknown && self.form.is_empty() => {
                self.outer_vector = OuterVector::Open;
                self.depth = 1;
                return;
            }
            b'[' | b'(' | b'{' => {
                self.depth += 1;
                if self.depth > usize::from(MAX_DEPTH) + 2 {
                    return self.fail(TOO_DEEP_MESSAGE.to_owned());
                }
            }
            b']' | b')'
                if is_top_level
                    && self.outer_vector == OuterVector::Open
                    && self.form.is_empty() =>
            {
                self.outer_vector = OuterVector::Closed;
                return;
            }
            b']' | b')' | b'}' => {
                self.append_byte(byte);
                self.depth = self.depth.saturating_sub(1);
                if self.depth <= usize::from(self.outer_vector == OuterVector::Open) {
                    self.finish_form();
                }
                return;
            }
            // A newline ends a top-level form, so that a line that is not a map is reported as an
            // error. Only a tag may have its value on the next line.
            b'\n' if is_top_level && !self.form.starts_with(b"#") => return self.finish_form(),
            _ => {}
        }
        self.append_byte(byte);
    }

    /// Appends a byte to the current form, skipping leading whitespace and comments.
    fn append_byte(&mut self, byte: u8) {
        if self.form.is_empty() {
            let is_comment = matches!(self.state, LexState::Comment);
            if is_comment || byte.is_ascii_whitespace() || byte == b',' {
                return;
            }
            self.form_line = self.line_count + 1;
            if self.outer_vector == OuterVector::Unknown {
                self.outer_vector = OuterVector::None;
            }
        }
        self.form.push(byte);
        if self.form.len() > MAX_EVENT_BYTES {
            self.fail("This event is longer than the limit of 256 MB.".to_owned());
        }
    }

    fn finish_form(&mut self) {
        if self.form.is_empty() {
            return;
        }
        match push_form(&mut self.builder, self.form_line, &self.form) {
            Ok(true) => self.form.clear(),
            // A discarded form stays in the buffer and is parsed together with the next form.
            Ok(false) => {}
            Err(error) => self.error = Some(error),
        }
    }

    fn fail(&mut self, message: String) {
        let line = self.form.split(|byte| *byte == b'\n').next();
        self.error = Some(ReadError {
            line: if self.form.is_empty() {
                self.line_count + 1
            } else {
                self.form_line
            },
            column: None,
            excerpt: format_excerpt(line.unwrap_or_default()),
            message,
        });
    }
}

/// Parses a complete EDN history. See [`EdnReader`] for the format.
#[must_use]
pub fn read_edn(bytes: &[u8]) -> ParsedHistory {
    let mut reader = EdnReader::default();
    reader.feed(bytes);
    reader.finish()
}
