//! Splits a byte stream into lines of bounded length, without performing I/O.

use bytes::{Bytes, BytesMut};

/// Number of bytes that are kept from a line that is too long.
const PREFIX_BYTES: usize = 1024;

/// A segment of output produced by `LineSplitter`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum OutputSegment {
    /// One or more complete lines, each with its newline.
    Lines(Bytes),
    /// The prefix of a line that exceeded the length limit. The rest of the line is skipped.
    TooLong(Bytes),
}

/// Buffers output until lines are complete.
pub(crate) struct LineSplitter {
    buffer: BytesMut,
    /// The buffer holds no newline before this index.
    searched: usize,
    /// Inside a line that was too long: drop everything up to the next newline.
    skipping: bool,
    max_line_bytes: usize,
}

impl LineSplitter {
    /// Creates a splitter for lines of at most `max_line_bytes`, excluding the newline.
    pub(crate) fn new(max_line_bytes: usize) -> Self {
        Self {
            buffer: BytesMut::new(),
            searched: 0,
            skipping: false,
            max_line_bytes,
        }
    }

    /// Reserves capacity for `bytes` more bytes, and returns the buffer for the caller to append to
    /// before calling `split`.
    pub(crate) fn buffer_mut(&mut self, bytes: usize) -> &mut BytesMut {
        self.buffer.reserve(bytes);
        &mut self.buffer
    }

    /// Removes and returns the complete lines in order. Consecutive lines within the limit are
    /// returned as one block.
    pub(crate) fn split(&mut self) -> Vec<OutputSegment> {
        if self.skipping {
            self.skip_to_newline();
            if self.skipping {
                return Vec::new();
            }
        }

        let mut segments = Vec::new();
        // `line_start` is the offset of the current line in the buffer. The lines before it are
        // within the limit and have not been removed yet.
        let mut line_start = 0;
        while let Some(offset) = find_newline(&self.buffer[self.searched..]) {
            let newline = self.searched + offset;
            let length = newline - line_start;
            if length > self.max_line_bytes {
                self.take_lines(line_start, &mut segments);
                let long_line = self.buffer.split_to(length + 1);
                segments.push(too_long_segment(&long_line));
                line_start = 0;
            } else {
                line_start = newline + 1;
            }
            self.searched = line_start;
        }

        self.take_lines(line_start, &mut segments);
        self.searched = self.buffer.len();
        if self.buffer.len() > self.max_line_bytes {
            segments.push(too_long_segment(&self.buffer));
            self.buffer = BytesMut::new();
            self.searched = 0;
            self.skipping = true;
        }
        segments
    }

    /// Returns the buffered output if it looks like a short JSON object that lacks its newline.
    pub(crate) fn unterminated_object(&self) -> Option<&[u8]> {
        let rest = &self.buffer[..];
        let is_object =
            rest.len() <= PREFIX_BYTES && rest.starts_with(b"{") && rest.contains(&b'}');
        is_object.then_some(rest)
    }

    /// Consumes the splitter, and returns the last line if the output ended without a newline.
    pub(crate) fn finish(self) -> Option<Bytes> {
        (!self.skipping && !self.buffer.is_empty()).then(|| self.buffer.freeze())
    }

    fn take_lines(&mut self, end: usize, segments: &mut Vec<OutputSegment>) {
        if end > 0 {
            segments.push(OutputSegment::Lines(self.buffer.split_to(end).freeze()));
        }
    }

    fn skip_to_newline(&mut self) {
        match find_newline(&self.buffer) {
            Some(newline) => {
                drop(self.buffer.split_to(newline + 1));
                self.skipping = false;
            }
            None => self.buffer.clear(),
        }
        self.searched = 0;
    }
}

fn find_newline(bytes: &[u8]) -> Option<usize> {
    bytes.iter().position(|byte| *byte == b'\n')
}

fn too_long_segment(line: &[u8]) -> OutputSegment {
    OutputSegment::TooLong(Bytes::copy_from_slice(
        &line[..line.len().min(PREFIX_BYTES)],
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const MAX_LINE_BYTES: usize = 6;

    #[derive(Debug, PartialEq, Eq)]
    enum SplitItem {
        Line(Vec<u8>),
        TooLong,
        Partial(Vec<u8>),
    }

    fn split_chunks(chunks: &[Vec<u8>]) -> Vec<SplitItem> {
        let mut splitter = LineSplitter::new(MAX_LINE_BYTES);
        let mut items = Vec::new();
        for chunk in chunks {
            splitter.buffer_mut(chunk.len()).extend_from_slice(chunk);
            for segment in splitter.split() {
                match segment {
                    OutputSegment::TooLong(_) => items.push(SplitItem::TooLong),
                    OutputSegment::Lines(block) => {
                        let body = block.strip_suffix(b"\n").expect("a final newline");
                        for line in body.split(|byte| *byte == b'\n') {
                            items.push(SplitItem::Line(line.to_vec()));
                        }
                    }
                }
            }
        }

        if let Some(rest) = splitter.finish() {
            items.push(SplitItem::Partial(rest.to_vec()));
        }
        items
    }

    /// A reference implementation that splits the whole output at once.
    fn split_reference(output: &[u8]) -> Vec<SplitItem> {
        let mut lines: Vec<&[u8]> = output.split(|byte| *byte == b'\n').collect();
        let rest = lines.pop().unwrap_or_default();

        let mut items = Vec::new();
        for line in lines {
            if line.len() > MAX_LINE_BYTES {
                items.push(SplitItem::TooLong);
            } else {
                items.push(SplitItem::Line(line.to_vec()));
            }
        }

        match rest.len() {
            0 => {}
            1..=MAX_LINE_BYTES => items.push(SplitItem::Partial(rest.to_vec())),
            _ => items.push(SplitItem::TooLong),
        }
        items
    }

    #[test]
    fn joins_line_across_chunks() {
        let items = split_chunks(&[b"ab".to_vec(), b"c\nd".to_vec(), b"\ne".to_vec()]);
        let expected = [
            SplitItem::Line(b"abc".to_vec()),
            SplitItem::Line(b"d".to_vec()),
            SplitItem::Partial(b"e".to_vec()),
        ];
        assert_eq!(items, expected);
    }

    #[test]
    fn resumes_after_overlong_line() {
        let items = split_chunks(&[b"0123456789".to_vec(), b"more\nok\n".to_vec()]);
        assert_eq!(items, [SplitItem::TooLong, SplitItem::Line(b"ok".to_vec())]);
    }

    proptest! {
        #[test]
        fn result_is_independent_of_chunking(
            chunks in prop::collection::vec(
                prop::collection::vec(prop_oneof![2 => Just(b'x'), 1 => Just(b'\n')], 0..20),
                0..10,
            )
        ) {
            prop_assert_eq!(split_chunks(&chunks), split_reference(&chunks.concat()));
        }
    }
}
