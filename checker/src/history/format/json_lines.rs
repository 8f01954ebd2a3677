//! Reads histories in JSON Lines format: one event per line, with Jepsen's field names.

use memchr::{memchr, memchr_iter, memrchr};

use super::CHUNK_BYTES;
use super::error::{LineError, explain_line_error};
use super::event::ParsedEvent;
use super::event_sink::EventSink;
use super::fast_json::parse_line_fast;
use super::json_event::parse_line;
use super::tokens::Tokens;
use crate::history::{History, MAX_EVENT_BYTES, ParsedHistory, ReadError, ValueTable};

/// An incremental reader for JSON Lines histories that accepts input in blocks of any size.
///
/// Empty lines and events whose process is `null` are skipped. `nemesis` events record when faults
/// were active.
///
/// Runs in linear time. Large blocks are pipelined: one thread parses a chunk while another adds
/// the previous chunk to the history.
#[derive(Debug, Default)]
pub struct JsonLinesReader {
    sink: EventSink,
    /// The start of a line whose newline has not arrived yet.
    partial_line: Vec<u8>,
    /// The number of complete lines read.
    line_count: u32,
    error: Option<ReadError>,
}

impl JsonLinesReader {
    /// Parses the next block of input. Input after an error is ignored.
    pub fn feed(&mut self, mut block: &[u8]) {
        if self.is_done() {
            return;
        }

        if !self.partial_line.is_empty() {
            let first_newline = memchr(b'\n', block);
            let head_len = first_newline.map_or(block.len(), |newline| newline + 1);
            let (head, rest) = block.split_at(head_len);
            self.partial_line.extend_from_slice(head);
            if self.partial_line.len() > MAX_EVENT_BYTES {
                let line = std::mem::take(&mut self.partial_line);
                self.fail(&line, "This line is longer than the limit of 256 MB.");
                return;
            }
            if first_newline.is_none() {
                return;
            }

            let line = std::mem::take(&mut self.partial_line);
            self.process_lines(&line);
            block = rest;
        }

        let complete_len = memrchr(b'\n', block).map_or(0, |newline| newline + 1);
        let (lines, partial_line) = block.split_at(complete_len);
        self.process_lines(lines);
        self.partial_line.extend_from_slice(partial_line);
    }

    /// Returns whether further input is ignored because of an error.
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
        let line = std::mem::take(&mut self.partial_line);
        self.process_lines(&line);
        (self.sink.builder.finish(), self.error)
    }

    fn process_lines(&mut self, lines: &[u8]) {
        if self.error.is_some() || lines.is_empty() {
            return;
        }
        let mut parsed = ParsedChunk::default();
        let mut next = ParsedChunk::default();
        for chunk in split_chunks(lines) {
            if parsed.lines.is_empty() {
                parse_chunk(chunk, &mut next);
            } else {
                rayon::join(|| self.push_all(&parsed), || parse_chunk(chunk, &mut next));
            }
            std::mem::swap(&mut parsed, &mut next);
        }
        self.push_all(&parsed);
    }

    fn push_all(&mut self, chunk: &ParsedChunk<'_>) {
        for ParsedLine { text, event } in &chunk.lines {
            if self.is_done() {
                return;
            }
            if self.line_count == u32::MAX {
                self.fail(text, "The history has more than 4 billion lines.");
                return;
            }

            self.line_count += 1;
            let result = match event {
                Some(Ok(event)) => self.sink.push(event, &chunk.tokens, self.line_count, text),
                Some(Err(error)) => Err(error.clone()),
                None => Ok(()),
            };
            if let Err(error) = result {
                self.error = Some(error.to_read_error(self.line_count));
            }
        }
    }

    /// Stops parsing with an error about `line`, which is the line after those counted so far.
    fn fail(&mut self, line: &[u8], message: &str) {
        let error = LineError::new(line, message);
        self.error = Some(error.to_read_error(self.line_count.saturating_add(1)));
    }
}

/// Parses a complete JSON Lines history. See [`JsonLinesReader`] for the format.
#[must_use]
pub fn read_json_lines(bytes: &[u8]) -> ParsedHistory {
    let mut reader = JsonLinesReader::default();
    for block in bytes.chunks(16 * CHUNK_BYTES) {
        reader.feed(block);
    }
    reader.finish()
}

/// Splits the input at line boundaries into chunks whose parsed form fits in the CPU cache.
fn split_chunks(mut lines: &[u8]) -> Vec<&[u8]> {
    let mut chunks = Vec::new();
    while lines.len() > 2 * CHUNK_BYTES {
        let Some(newline) = memchr(b'\n', &lines[CHUNK_BYTES..lines.len() - 1]) else {
            break;
        };
        let (chunk, rest) = lines.split_at(CHUNK_BYTES + newline + 1);
        chunks.push(chunk);
        lines = rest;
    }
    chunks.push(lines);
    chunks
}

/// A line and the result of parsing it. An empty line has no event.
struct ParsedLine<'a> {
    text: &'a [u8],
    event: Option<Result<ParsedEvent<'a>, Box<LineError>>>,
}

/// Consecutive lines, and the tokens that their events refer to.
#[derive(Default)]
struct ParsedChunk<'a> {
    lines: Vec<ParsedLine<'a>>,
    tokens: Tokens<'a>,
}

/// Replaces the contents of `parsed`, and reuses its memory.
fn parse_chunk<'a>(chunk: &'a [u8], parsed: &mut ParsedChunk<'a>) {
    let chunk = chunk.strip_suffix(b"\n").unwrap_or(chunk);
    // Validating UTF-8 once per chunk is faster than once per line.
    let chunk_utf8 = std::str::from_utf8(chunk).ok();

    // The other thread reads the memory next to `parsed`. Work on locals to avoid false sharing.
    let ParsedChunk {
        mut lines,
        mut tokens,
    } = std::mem::take(parsed);
    lines.clear();
    tokens.clear();
    let mut start = 0;
    for end in memchr_iter(b'\n', chunk).chain([chunk.len()]) {
        let text = &chunk[start..end];
        let line_utf8 = chunk_utf8.and_then(|utf8| utf8.get(start..end));
        let event = if text.trim_ascii().is_empty() {
            None
        } else {
            Some(parse_event(text, line_utf8, &mut tokens))
        };
        lines.push(ParsedLine { text, event });
        start = end + 1;
    }
    *parsed = ParsedChunk { lines, tokens };
}

/// Parses a JSON object, trying the fast parser first. `text` holds the same bytes if they are
/// known to be UTF-8.
#[inline]
pub(super) fn parse_event<'a>(
    bytes: &'a [u8],
    text: Option<&'a str>,
    tokens: &mut Tokens<'a>,
) -> Result<ParsedEvent<'a>, Box<LineError>> {
    match text.and_then(|text| parse_line_fast(text, tokens)) {
        Some(event) => Ok(event),
        None => parse_line(bytes, text, tokens).map_err(|error| explain_line_error(bytes, &error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Op;

    fn error_message(text: &str) -> String {
        let (_, error) = read_json_lines(text.as_bytes());
        error.expect("the input is invalid").to_string()
    }

    const INVOCATION: &str = r#"{"process":0,"type":"invoke","f":"write","value":1}"#;

    #[test]
    fn invocations_and_completions_are_paired() {
        let text = format!(
            "{INVOCATION}\n\n{}\n{}\n{}",
            r#"{"process":"nemesis","type":"info","f":"kill","value":null}"#,
            r#"{"index":7,"process":1,"type":"invoke","f":"read","key":"x","time":5,"value":null}"#,
            concat!(
                r#"{"process":1,"type":"ok","f":"read","key":"x","time":9,"#,
                r#""value":[1,"a"],"node":"n1"}"#
            ),
        );
        let (history, error) = read_json_lines(text.as_bytes());
        assert_eq!(error, None);
        let [write, read] = history.ops[..] else {
            panic!("{history:?}");
        };
        assert!(write.is_indeterminate());
        assert_eq!(read.call, 1);
        assert_eq!(read.ret, 2);
        assert_eq!(read.call_line, 4);
        assert_eq!(read.ret_line, 5);
        assert_eq!(read.call_ns, 5);
        assert_eq!(read.ret_ns, 9);
        assert_eq!(history.values.display(read.response), r#"[1,"a"]"#);
        assert_eq!(history.values.display(read.key), r#""x""#);
    }

    #[test]
    fn equivalent_json_encodings_parse_equally() {
        let plain = r#"{"process":3,"type":"invoke","f":"write","key":"x","time":5,"value":1}
            {"process":3,"type":"ok","f":"write","key":"x","time":9,"value":1}"#;
        let (expected, error) = read_json_lines(plain.as_bytes());
        assert_eq!(expected.ops.len(), 1);
        assert_eq!(error, None);
        for (from, to) in [
            ("write", r"\u0077rite"),
            ("invoke", r"i\u006evoke"),
            (r#""process":3"#, r#""process" : 3.0"#),
            (r#""process":3"#, r#""proce\u0073s":3"#),
            (r#""time":5,"#, r#""time":5,"nodes":["n\"1",{}],"#),
        ] {
            let (history, error) = read_json_lines(plain.replace(from, to).as_bytes());
            assert_eq!(history.ops, expected.ops, "{to}");
            assert_eq!(error, None, "{to}");
            assert_eq!(history.functions, expected.functions, "{to}");
        }
    }

    #[test]
    fn accepts_named_processes() {
        let text = r#"{"process":"c1","type":"invoke","f":"write","value":1}
            {"process":"c2","type":"invoke","f":"write","value":2}
            {"process":null,"type":"info","f":"write","value":3}
            {"process":"c1","type":"ok","f":"write","value":1}"#;
        let (history, error) = read_json_lines(text.as_bytes());
        assert_eq!(error, None);
        let indeterminate: Vec<bool> = history.ops.iter().map(Op::is_indeterminate).collect();
        assert_eq!(indeterminate, [false, true]);
        assert_eq!(history.values.display(history.processes[1]), "\"c2\"");
    }

    #[test]
    fn operations_before_an_error_are_kept() {
        let (history, error) = read_json_lines(format!("{INVOCATION}\nand then").as_bytes());
        assert_eq!(history.ops.len(), 1);
        assert_eq!(error.map(|error| error.line), Some(2));
    }

    #[test]
    fn result_is_independent_of_block_size() {
        let op = |process: u32| {
            let event = |kind: &str| {
                format!(r#"{{"process":{process},"type":"{kind}","f":"write","value":{process}}}"#)
            };
            format!("{}\n{}\n", event("invoke"), event("ok"))
        };
        let text: String = (0..20_000).map(op).collect();
        assert!(text.len() > 4 * CHUNK_BYTES);
        let (whole, error) = read_json_lines((text.clone() + "oops").as_bytes());
        assert_eq!(error.map(|error| error.line), Some(40_001));
        assert_eq!(whole.ops.len(), 20_000);
        for size in [1, 7, 1000, 3 * CHUNK_BYTES + 5] {
            let mut reader = JsonLinesReader::default();
            for block in text.as_bytes().chunks(size) {
                reader.feed(block);
            }
            let (history, error) = reader.finish();
            assert_eq!(history.ops, whole.ops, "{size}");
            assert_eq!(error, None, "{size}");
        }
    }

    #[test]
    fn everything_after_an_error_is_ignored() {
        let event = |process: u32| INVOCATION.replace(":0,", &format!(":{process},"));
        let mut lines: Vec<String> = (0..10_000).map(event).collect();
        lines[100] = "oops".to_owned();
        let text = lines.join("\n");
        assert!(text.len() > 4 * CHUNK_BYTES);
        let (history, error) = read_json_lines(text.as_bytes());
        assert_eq!(history.ops.len(), 100);
        assert_eq!(error.map(|error| error.line), Some(101));
    }

    #[test]
    fn errors_report_location_and_hint() {
        let twice = error_message(&format!("{INVOCATION}\n{INVOCATION}"));
        insta::assert_snapshot!(
            twice,
            @"line 2: This process invokes an operation while its previous one (op 1) is still \
              pending. Use a separate process for each concurrent operation, and a new process \
              number after an `info` completion. Input: \
              `{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":1}`."
        );
        let alone = error_message(r#"{"process":0,"type":"ok","f":"read","value":1}"#);
        insta::assert_snapshot!(
            alone,
            @"line 1: This completion has no matching invocation. Either the invocation is \
              missing, or the operation has already completed. Input: \
              `{\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":1}`."
        );
        let other = error_message(&format!(
            "{INVOCATION}\n{}",
            r#"{"process":0,"type":"ok","f":"read","value":1}"#
        ));
        insta::assert_snapshot!(
            other,
            @"line 2: This completion has a different `f` than its invocation (op 1). The two must \
              match. Input: `{\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":1}`."
        );
        let cut = error_message(r#"{"process":0,"type":"in"#);
        assert!(cut.contains("is incomplete"), "{cut}");
        let word = error_message(r#"{"process":0,"type":"begin","f":"read"}"#);
        insta::assert_snapshot!(
            word,
            @"line 1, column 27: unknown variant `begin`, expected one of `invoke`, `ok`, `fail`, \
              `info`. An event needs the fields `process` (a number or a name), `type` (invoke, \
              ok, fail or info), `f` and `value`, and may have `key` and `time`. A whole \
              operation needs `client`, `f`, `input`, `output`, `start` and `end`. Input: \
              `{\"process\":0,\"type\":\"begin\",\"f\":\"read\"}`."
        );
        assert!(error_message("write 1").contains("line 1, column 1: Invalid JSON"));
    }
}
