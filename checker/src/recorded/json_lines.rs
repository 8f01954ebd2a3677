//! Histories in JSON Lines: an event per line, with Jepsen's field names.

use memchr::{memchr, memchr_iter, memrchr};

use super::json_line::{Datum, Line, any_line};
use super::mistake::{Mistake, malformed, quoted, unread};
use super::plain_line::plain_line;
use super::{Event, History, HistoryBuilder, LONGEST_BYTES, Origin, Read, ReadError, Val, Values};
use crate::EventKind;

/// Block size in bytes for parsing by several threads.
const PIECE_BYTES: usize = 1 << 16;

/// Reads a history in blocks of any size.
///
/// Empty lines and events without a process are skipped. Events of `nemesis` record when faults
/// were active. Takes time in proportion to the bytes; lines are parsed on all processors, a block
/// at a time.
#[derive(Debug, Default)]
pub struct JsonLines {
    builder: HistoryBuilder,
    /// The beginning of an incomplete line.
    partial_line: Vec<u8>,
    /// Number of complete lines.
    lines: u32,
    error: Option<ReadError>,
}

impl JsonLines {
    /// Takes the next bytes. What follows an error is ignored.
    pub fn feed(&mut self, mut block: &[u8]) {
        if self.has_ended() {
            return;
        }
        if !self.partial_line.is_empty() {
            let end = memchr(b'\n', block);
            let (head, rest) = block.split_at(end.map_or(block.len(), |end| end + 1));
            self.partial_line.extend_from_slice(head);
            if self.partial_line.len() > LONGEST_BYTES {
                let partial_line = std::mem::take(&mut self.partial_line);
                return self.fail(
                    &partial_line,
                    "This line is longer than the limit of 256 MB.",
                );
            }
            if end.is_none() {
                return;
            }
            block = rest;
            let line = std::mem::take(&mut self.partial_line);
            self.take_lines(&line);
        }
        let whole = memrchr(b'\n', block);
        let (lines, partial_line) = block.split_at(whole.map_or(0, |end| end + 1));
        self.take_lines(lines);
        self.partial_line.extend_from_slice(partial_line);
    }

    /// Whether the rest of the input is ignored.
    pub(super) fn has_ended(&self) -> bool {
        self.error.is_some()
    }

    /// The interned values so far, to add others.
    pub fn values(&mut self) -> &mut Values {
        self.builder.values()
    }

    /// The history so far.
    #[must_use]
    pub fn so_far(&self) -> &History {
        self.builder.so_far()
    }

    /// The history, and the error that ended it, if there was one.
    #[must_use]
    pub fn finish(mut self) -> Read {
        let line = std::mem::take(&mut self.partial_line);
        self.take_lines(&line);
        (self.builder.finish(), self.error)
    }

    fn take_lines(&mut self, lines: &[u8]) {
        if self.error.is_some() || lines.is_empty() {
            return;
        }
        let mut pieces = pieces(lines).into_iter();
        let first = pieces.next().map(parse);
        if pieces.len() == 0 {
            // Parsed lines are best taken while they are in the cache.
            return self.take_all(first.into_iter().flatten());
        }
        let mut parsed: Vec<Parsed<'_>> = first.into_iter().flatten().collect();
        for piece in pieces {
            let next = || parse(piece).collect();
            ((), parsed) = rayon::join(|| self.take_all(parsed), next);
        }
        self.take_all(parsed);
    }

    fn take_all<'a>(&mut self, parsed: impl IntoIterator<Item = Parsed<'a>>) {
        for parsed in parsed {
            if self.has_ended() {
                return;
            }
            if self.lines == u32::MAX {
                return self.fail(parsed.text, "The history has more than 4 billion lines.");
            }
            self.lines += 1;
            self.error = self.take(&parsed).err();
        }
    }

    fn take(&mut self, parsed: &Parsed<'_>) -> Result<(), ReadError> {
        let Some(line) = parsed
            .event
            .as_ref()
            .map_err(|mistake| mistake.at(self.lines))?
        else {
            return Ok(());
        };
        let process = match line.process {
            Datum::Known(number) => number,
            Datum::Json(r#""nemesis""#) => {
                self.builder.take_nemesis(&line.f);
                return Ok(());
            }
            Datum::Json("null") => return Ok(()),
            name @ Datum::Json(_) => self.number(name, parsed.text)?,
        };
        let event = Event {
            line: self.lines,
            process,
            kind: line.kind,
            function: &line.f,
            key: self.number(line.key, parsed.text)?,
            value: self.number(line.value, parsed.text)?,
            time_ns: line.time,
            origin: self.origin(line, parsed.text)?,
        };
        self.builder.take(&event).map_err(|problem| ReadError {
            line: self.lines,
            column: None,
            quote: quoted(parsed.text),
            what: problem.to_string(),
        })
    }

    /// The node and phase of an invocation; those of a completion are the same.
    fn origin(&mut self, line: &Line<'_>, text: &[u8]) -> Result<Origin, ReadError> {
        if line.kind != EventKind::Invoke {
            return Ok(Origin::default());
        }
        Ok(Origin {
            node: self.number(line.node, text)?,
            is_final: line.is_final,
        })
    }

    /// Ends the history with an error in the next line.
    fn fail(&mut self, line: &[u8], what: &str) {
        self.error = Some(ReadError {
            line: self.lines.saturating_add(1),
            column: None,
            quote: quoted(line),
            what: what.to_owned(),
        });
    }

    /// Interns a value of this line.
    fn number(&mut self, datum: Datum<'_>, line: &[u8]) -> Result<Val, ReadError> {
        match datum {
            Datum::Known(value) => Ok(value),
            Datum::Json(json) => {
                let number = self.builder.values().json(json);
                number.map_err(|error| unread(line, &error).at(self.lines))
            }
        }
    }
}

/// Reads a whole history, as [`JsonLines`] does.
#[must_use]
pub fn read_json_lines(bytes: &[u8]) -> Read {
    let mut lines = JsonLines::default();
    bytes
        .chunks(16 * PIECE_BYTES)
        .for_each(|block| lines.feed(block));
    lines.finish()
}

/// Splits lines into pieces that are large enough for a thread; one piece if there is one thread.
fn pieces(mut lines: &[u8]) -> Vec<&[u8]> {
    let mut pieces = Vec::new();
    if rayon::current_num_threads() > 1 {
        while lines.len() > 2 * PIECE_BYTES {
            let end = memchr(b'\n', &lines[PIECE_BYTES..]);
            let Some(end) = end else { break };
            let (piece, rest) = lines.split_at(PIECE_BYTES + end + 1);
            pieces.push(piece);
            lines = rest;
        }
    }
    pieces.push(lines);
    pieces
}

/// A line and its event, if it is not empty.
struct Parsed<'a> {
    text: &'a [u8],
    event: Result<Option<Line<'a>>, Box<Mistake>>,
}

fn parse(piece: &[u8]) -> impl Iterator<Item = Parsed<'_>> {
    let piece = piece.strip_suffix(b"\n").unwrap_or(piece);
    // Validating UTF-8 once is faster than line by line.
    let text = std::str::from_utf8(piece).ok();
    let mut from = 0;
    let ends = memchr_iter(b'\n', piece).chain([piece.len()]);
    ends.map(move |end| {
        let place = from..end;
        from = end + 1;
        let line = &piece[place.clone()];
        Parsed {
            text: line,
            event: event(line, text.and_then(|text| text.get(place))),
        }
    })
}

/// Parses the event in a line, if it is not empty. `text` has the same bytes, if they are UTF-8.
fn event<'a>(bytes: &'a [u8], text: Option<&'a str>) -> Result<Option<Line<'a>>, Box<Mistake>> {
    if bytes.trim_ascii().is_empty() {
        return Ok(None);
    }
    if let Some(line) = text.and_then(plain_line) {
        return Ok(Some(line));
    }
    let line = any_line(bytes, text).map_err(|error| malformed(bytes, &error))?;
    Ok(Some(line))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recorded::Recorded;

    fn error(text: &str) -> String {
        let (_, error) = read_json_lines(text.as_bytes());
        error.expect("a mistake").to_string()
    }

    const BEGIN: &str = r#"{"process":0,"type":"invoke","f":"write","value":1}"#;

    #[test]
    fn invocations_and_completions_are_paired() {
        let text = format!(
            "{BEGIN}\n\n{}\n{}\n{}",
            r#"{"process":"nemesis","type":"info","f":"kill","value":null}"#,
            r#"{"index":7,"process":1,"type":"invoke","f":"read","key":"x","time":5,"value":null}"#,
            r#"{"process":1,"type":"ok","f":"read","key":"x","time":9,"value":[1,"a"],"node":"n1"}"#,
        );
        let (history, error) = read_json_lines(text.as_bytes());
        assert_eq!(error, None);
        let [write, read] = history.ops[..] else {
            panic!("{history:?}");
        };
        assert!(write.is_indeterminate());
        assert_eq!((read.call, read.ret), (1, 2));
        assert_eq!((read.call_line, read.ret_line), (4, 5));
        assert_eq!((read.call_ns, read.ret_ns), (5, 9));
        assert_eq!(history.values.show(read.answer), r#"[1,"a"]"#);
        assert_eq!(history.values.show(read.key), r#""x""#);
    }

    #[test]
    fn the_notation_of_json_does_not_matter() {
        let plain = r#"{"process":3,"type":"invoke","f":"write","key":"x","time":5,"value":1}
            {"process":3,"type":"ok","f":"write","key":"x","time":9,"value":1}"#;
        let (expected, error) = read_json_lines(plain.as_bytes());
        assert_eq!((expected.ops.len(), error), (1, None));
        for (this, that) in [
            ("write", r"\u0077rite"),
            ("invoke", r"i\u006evoke"),
            (r#""process":3"#, r#""process" : 3.0"#),
            (r#""process":3"#, r#""proce\u0073s":3"#),
            (r#""time":5,"#, r#""time":5,"nodes":["n\"1",{}],"#),
        ] {
            let (history, error) = read_json_lines(plain.replace(this, that).as_bytes());
            assert_eq!((history.ops, error), (expected.ops.clone(), None), "{that}");
            assert_eq!(history.functions, expected.functions, "{that}");
        }
    }

    #[test]
    fn processes_may_have_names() {
        let text = r#"{"process":"c1","type":"invoke","f":"write","value":1}
            {"process":"c2","type":"invoke","f":"write","value":2}
            {"process":null,"type":"info","f":"write","value":3}
            {"process":"c1","type":"ok","f":"write","value":1}"#;
        let (history, error) = read_json_lines(text.as_bytes());
        assert_eq!(error, None);
        let ends: Vec<bool> = history.ops.iter().map(Recorded::is_indeterminate).collect();
        assert_eq!(ends, [false, true]);
        assert_eq!(history.values.show(history.processes[1]), "\"c2\"");
    }

    #[test]
    fn operations_before_an_error_are_kept() {
        let (history, error) = read_json_lines(format!("{BEGIN}\nand then").as_bytes());
        assert_eq!(history.ops.len(), 1);
        assert_eq!(error.map(|error| error.line), Some(2));
    }

    #[test]
    fn the_size_of_blocks_does_not_matter() {
        let op = |process: u32| {
            let event = |kind: &str| {
                format!(
                    "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"write\",\"value\":{process}}}\n"
                )
            };
            event("invoke") + &event("ok")
        };
        let text: String = (0..20_000).map(op).collect();
        assert!(text.len() > 4 * PIECE_BYTES);
        let (whole, error) = read_json_lines((text.clone() + "oops").as_bytes());
        assert_eq!(error.map(|error| error.line), Some(40_001));
        assert_eq!(whole.ops.len(), 20_000);
        for size in [1, 7, 1000, 3 * PIECE_BYTES + 5] {
            let mut lines = JsonLines::default();
            text.as_bytes()
                .chunks(size)
                .for_each(|block| lines.feed(block));
            let (history, error) = lines.finish();
            assert_eq!((history.ops, error), (whole.ops.clone(), None), "{size}");
        }
    }

    #[test]
    fn everything_after_an_error_is_ignored() {
        let event = |process: u32| BEGIN.replace(":0,", &format!(":{process},"));
        let lines = (0..10_000).map(|n| match n {
            100 => "oops".to_owned(),
            n => event(n),
        });
        let text = lines.collect::<Vec<String>>().join("\n");
        assert!(text.len() > 4 * PIECE_BYTES);
        let (history, error) = read_json_lines(text.as_bytes());
        assert_eq!(
            (history.ops.len(), error.map(|error| error.line)),
            (100, Some(101))
        );
    }

    #[test]
    fn errors_have_a_place_and_a_hint() {
        let twice = error(&format!("{BEGIN}\n{BEGIN}"));
        assert!(
            twice.starts_with("line 2: This process invokes an operation while"),
            "{twice}"
        );
        assert!(twice.contains("previous one (op 1)"), "{twice}");
        let alone = error(r#"{"process":0,"type":"ok","f":"read","value":1}"#);
        assert!(alone.contains("has no matching invocation"), "{alone}");
        let other = error(&format!(
            "{BEGIN}\n{}",
            r#"{"process":0,"type":"ok","f":"read","value":1}"#
        ));
        assert!(
            other.contains("a different `f` than its invocation (op 1)"),
            "{other}"
        );
        let cut = error(r#"{"process":0,"type":"in"#);
        assert!(cut.contains("is incomplete"), "{cut}");
        let word = error(r#"{"process":0,"type":"begin","f":"read"}"#);
        assert!(word.contains("unknown variant `begin`"), "{word}");
        assert!(word.contains("invoke, ok, fail or info"), "{word}");
        assert!(error("write 1").contains("line 1, column 1: Invalid JSON"));
    }
}
