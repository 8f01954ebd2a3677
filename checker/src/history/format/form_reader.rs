//! Reads histories whose events are delimited by brackets rather than by lines: Jepsen's EDN, and
//! the JSON array that elle-cli uses.

use super::edn_lexer::{Lexeme, Lexer, SyntaxError};
use super::error::{LineError, format_excerpt};
use super::event::ParsedEvent;
use super::event_sink::EventSink;
use super::tokens::Tokens;
use super::{CHUNK_BYTES, edn_event, json_lines};
use crate::history::{History, MAX_EVENT_BYTES, ParsedHistory, ReadError, ValueTable};

/// The size from which an incomplete event is parsed again only when its size has doubled.
const LARGE_EVENT_BYTES: usize = 1 << 20;
/// The assumed size of an event, for reserving the capacity of a batch.
const TYPICAL_EVENT_BYTES: usize = 64;

/// An incremental reader for EDN or a JSON array. It accepts input in blocks of any size.
///
/// An operation is numbered by the line of its invocation. If several events share a line, they get
/// consecutive numbers.
///
/// Runs in linear time. One thread parses a batch of events while another adds the previous batch
/// to the history.
#[derive(Debug, Default)]
pub struct FormReader {
    sink: EventSink,
    /// The input that is not parsed yet.
    buffer: Vec<u8>,
    /// The size that `buffer` must reach before parsing is tried again.
    retry_len: usize,
    state: ScanState,
    /// The number of the last event.
    last_number: u32,
    error: Option<ReadError>,
}

/// The part of the scanner's state that lasts from one block to the next.
#[derive(Debug, Default, Clone, Copy)]
struct ScanState {
    is_json: bool,
    /// The number of complete lines that were consumed.
    line_count: u32,
    outer_list: OuterList,
}

/// The state of the optional list that wraps all events.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum OuterList {
    #[default]
    Unknown,
    None,
    Open,
    Closed,
}

impl FormReader {
    /// Creates a reader for a JSON array of events. The default reader expects EDN.
    #[must_use]
    pub fn json_array() -> Self {
        let mut reader = Self::default();
        reader.state.is_json = true;
        reader
    }

    /// Parses the next block of input. Input after an error is ignored.
    pub fn feed(&mut self, block: &[u8]) {
        if !self.is_done() {
            self.buffer.extend_from_slice(block);
            if self.buffer.len() >= self.retry_len {
                self.parse_buffer();
            }
        }
    }

    /// Returns whether further input is ignored, because of an error.
    pub(super) fn is_done(&self) -> bool {
        self.error.is_some()
    }

    /// Returns the value table, so that callers can intern more values.
    pub fn values_mut(&mut self) -> &mut ValueTable {
        self.sink.builder.values_mut()
    }

    /// Returns the history parsed so far.
    #[must_use]
    pub fn history(&self) -> &History {
        self.sink.builder.history()
    }

    /// Ends the input and returns the history with the error that stopped parsing, if any.
    #[must_use]
    pub fn finish(mut self) -> ParsedHistory {
        self.retry_len = 0;
        // The newline ends a trailing comment or atom.
        self.feed(b"\n");

        let is_incomplete = self.state.outer_list == OuterList::Open || !self.buffer.is_empty();
        if is_incomplete && !self.is_done() {
            if self.buffer.is_empty() {
                // The added newline was counted, but is not part of the file.
                self.state.line_count -= 1;
            }
            self.fail("Unexpected end of file. The history may have been truncated.");
        }
        (self.sink.builder.finish(), self.error)
    }

    fn parse_buffer(&mut self) {
        let mut buffer = std::mem::take(&mut self.buffer);
        let mut scanner = Scanner {
            lexer: Lexer {
                input: &buffer,
                offset: 0,
            },
            consumed: 0,
            state: self.state,
        };

        let mut batch = scanner.next_batch();
        while !batch.is_last && self.error.is_none() {
            ((), batch) = rayon::join(|| self.push_all(batch), || scanner.next_batch());
        }
        self.push_all(batch);

        self.state = scanner.state;
        buffer.drain(..scanner.consumed);
        self.buffer = buffer;
        self.retry_len = match self.buffer.len() {
            ..LARGE_EVENT_BYTES => 0,
            len => (2 * len).min(MAX_EVENT_BYTES + 1),
        };
        if self.error.is_none() && self.buffer.len() > MAX_EVENT_BYTES {
            self.fail("This event is longer than the limit of 256 MB.");
        }
    }

    fn push_all(&mut self, batch: Batch<'_>) {
        if self.error.is_some() {
            return;
        }
        for ScannedEvent { line, text, event } in &batch.events {
            self.last_number = self.last_number.saturating_add(1).max(*line);
            if let Err(error) = self.sink.push(event, &batch.tokens, self.last_number, text) {
                self.error = Some(error.to_read_error(*line));
                return;
            }
        }
        self.error = batch.error;
    }

    /// Stops parsing with an error about the incomplete event in the buffer.
    fn fail(&mut self, message: &str) {
        let first_line = self.buffer.split(|byte| *byte == b'\n').next();
        let error = LineError::new(first_line.unwrap_or_default(), message);
        self.error = Some(error.to_read_error(self.state.line_count.saturating_add(1)));
    }
}

/// An event with its first line and its source text.
struct ScannedEvent<'a> {
    line: u32,
    text: &'a [u8],
    event: ParsedEvent<'a>,
}

/// Consecutive events.
#[derive(Default)]
struct Batch<'a> {
    events: Vec<ScannedEvent<'a>>,
    tokens: Tokens<'a>,
    /// The error that follows the events.
    error: Option<ReadError>,
    /// Whether the buffer has no further complete event.
    is_last: bool,
}

/// Parses the complete events in a buffer.
struct Scanner<'a> {
    lexer: Lexer<'a>,
    /// The offset up to which the buffer is no longer needed, and its lines are counted.
    consumed: usize,
    state: ScanState,
}

impl<'a> Scanner<'a> {
    fn next_batch(&mut self) -> Batch<'a> {
        let mut batch = Batch::default();
        let batch_bytes = CHUNK_BYTES.min(self.lexer.input.len() - self.consumed);
        batch.events.reserve(batch_bytes / TYPICAL_EVENT_BYTES);

        let end = self.consumed + CHUNK_BYTES;
        while self.consumed < end && !batch.is_last {
            if let Err(error) = self.scan_form(&mut batch) {
                batch.is_last = true;
                if let SyntaxError::Invalid(message) = error {
                    batch.error = Some(self.locate(message));
                }
            }
        }
        batch
    }

    /// Parses one event, or one bracket of the outer list.
    fn scan_form(&mut self, batch: &mut Batch<'a>) -> Result<(), SyntaxError> {
        // Consume the whitespace even if the buffer ends after it.
        let next_byte = self.lexer.peek();
        self.consume();
        next_byte?;

        let first = self.lexer.next()?;
        let first = self.lexer.skip_tags(first)?;
        self.state.outer_list = match (self.state.outer_list, first) {
            (OuterList::Unknown, Lexeme::Open(b'[' | b'(')) => OuterList::Open,
            (OuterList::Open, Lexeme::Close(b']' | b')')) => OuterList::Closed,
            (OuterList::Closed, _) => {
                return Err(SyntaxError::Invalid(
                    "Expected the end of the file after the array.",
                ));
            }
            (outer_list, Lexeme::Open(b'{')) => {
                self.scan_event(batch)?;
                match outer_list {
                    OuterList::Unknown => OuterList::None,
                    known => known,
                }
            }
            _ if self.state.is_json => return Err(SyntaxError::Invalid("Expected a JSON object.")),
            _ => {
                return Err(SyntaxError::Invalid(
                    "Expected an event map such as {:process 0, :type :invoke, :f :read, :value \
                     nil}.",
                ));
            }
        };
        self.consume();
        Ok(())
    }

    /// Parses the rest of an event, after its opening brace.
    fn scan_event(&mut self, batch: &mut Batch<'a>) -> Result<(), SyntaxError> {
        let input = self.lexer.input;
        let start = self.lexer.offset - 1;
        let skipped_lines = count_lines(&input[self.consumed..start]);
        let line = self.state.line_count.saturating_add(skipped_lines + 1);

        let result = if self.state.is_json {
            self.lexer.skip_rest(Lexeme::Open(b'{'))?;
            let text = &input[start..self.lexer.offset];
            json_lines::parse_event(text, std::str::from_utf8(text).ok(), &mut batch.tokens)
        } else {
            Ok(edn_event::parse_event(&mut self.lexer, &mut batch.tokens)?)
        };

        match result {
            Ok(event) => {
                let text = &input[start..self.lexer.offset];
                batch.events.push(ScannedEvent { line, text, event });
            }
            Err(error) => {
                batch.error = Some(error.to_read_error(line));
                batch.is_last = true;
            }
        }
        Ok(())
    }

    fn consume(&mut self) {
        let lines = count_lines(&self.lexer.input[self.consumed..self.lexer.offset]);
        self.state.line_count = self.state.line_count.saturating_add(lines);
        self.consumed = self.lexer.offset;
    }

    /// Creates an error about the byte that the lexer consumed last.
    fn locate(&self, message: &str) -> ReadError {
        let (before, after) = self.lexer.input.split_at(self.lexer.offset - 1);
        let current_form = before.get(self.consumed..).unwrap_or_default();
        let line_start = match memchr::memrchr(b'\n', current_form) {
            Some(newline) => self.consumed + newline + 1,
            None => self.consumed,
        };
        let line_end = before.len() + memchr::memchr(b'\n', after).unwrap_or(after.len());
        let line_in_form = count_lines(current_form) + 1;

        ReadError {
            line: self.state.line_count.saturating_add(line_in_form),
            column: None,
            excerpt: format_excerpt(&self.lexer.input[line_start..line_end]),
            message: message.to_owned(),
        }
    }
}

fn count_lines(text: &[u8]) -> u32 {
    match text {
        [b'\n'] => 1,
        [] | [_] => 0,
        _ => memchr::memchr_iter(b'\n', text).count() as u32,
    }
}

/// Parses a complete EDN history.
#[must_use]
pub fn read_edn(bytes: &[u8]) -> ParsedHistory {
    let mut reader = FormReader::default();
    reader.feed(bytes);
    reader.finish()
}
