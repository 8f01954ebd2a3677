//! Parses HTTP/1 requests and responses in transit, without delaying them. Other protocols are
//! ignored.

mod coding;
mod head;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use head::{header_value, parse_request_head, parse_response_head, parse_response_headers};

/// Maximum size of a start line with its headers. The parser gives up on longer input.
const MAX_HEAD_BYTES: usize = 64 * 1024;
/// Number of body bytes to keep, unless the parser keeps whole bodies.
pub(super) const DEFAULT_MAX_BODY_BYTES: usize = 256 << 10;

/// Maximum size of a response body that the harness's own clients read.
const MAX_WHOLE_BODY_BYTES: usize = 256 << 20;

/// A complete request or response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct HttpMessage {
    /// The request line or status line.
    pub(super) start_line: StartLine,
    /// The headers of a response, if the parser keeps whole bodies.
    pub(super) headers: Vec<(String, String)>,
    /// The body, which may be truncated.
    pub(super) body: Vec<u8>,
    /// The full length of the body in bytes.
    pub(super) body_bytes: u64,
    /// Whether the body has a `Content-Encoding`.
    is_compressed: bool,
    /// The byte offset in the sender's stream at which the message ends.
    pub(super) end_offset: u64,
}

impl HttpMessage {
    /// Creates a message with an empty body.
    fn new(start_line: StartLine, headers: &[httparse::Header<'_>]) -> Self {
        let encoding = header_value(headers, "content-encoding");
        Self {
            start_line,
            headers: Vec::new(),
            body: Vec::new(),
            body_bytes: 0,
            is_compressed: encoding.is_some_and(|name| !name.eq_ignore_ascii_case("identity")),
            end_offset: 0,
        }
    }

    /// Replaces a compressed body with its content, if the headers have been kept.
    fn decompress(&mut self) {
        let is_coding =
            |(name, _): &&(String, String)| name.eq_ignore_ascii_case("content-encoding");
        let codings = Vec::from_iter(
            self.headers
                .iter()
                .filter(is_coding)
                .map(|(_, value)| &**value),
        );
        if !codings.is_empty()
            && let Some(content) =
                coding::decode(&self.body, &codings.join(","), MAX_WHOLE_BODY_BYTES)
        {
            self.body_bytes = content.len() as u64;
            self.body = content;
            self.is_compressed = false;
        }
    }

    /// Returns the reason why the first `max_bytes` of `body` are not its content, if there is one.
    pub(super) fn unreadable_reason(&self, max_bytes: usize) -> Option<String> {
        let kept_bytes = self.body.len().min(max_bytes);
        if self.is_compressed && self.body_bytes > 0 {
            Some("the body is compressed".to_owned())
        } else if self.body_bytes > kept_bytes as u64 {
            Some(format!("the body exceeds {} KiB", kept_bytes >> 10))
        } else {
            None
        }
    }

    /// Returns whether `body` is complete and not compressed.
    pub(super) fn is_readable(&self) -> bool {
        self.unreadable_reason(usize::MAX).is_none()
    }
}

/// The start line of an HTTP message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StartLine {
    /// A request line.
    Request {
        /// The method, such as `GET` or `PUT`.
        method: String,
        /// The path, including the query string.
        path: String,
    },
    /// A status line.
    Response {
        /// The status code, such as 200.
        status: u16,
    },
}

/// An incremental HTTP/1 parser for both directions of a connection.
#[derive(Debug, Default)]
pub(super) struct ConnectionParser {
    requests: Parser,
    responses: Parser,
    /// For each pending request, whether it is a `HEAD` request, whose response has no body.
    pending_is_head: VecDeque<bool>,
}

impl ConnectionParser {
    /// Creates a parser that keeps the headers and the whole bodies of responses.
    pub(super) fn with_whole_bodies() -> Self {
        let mut parser = Self::default();
        parser.responses.max_body_bytes = MAX_WHOLE_BODY_BYTES;
        parser
    }

    /// Returns the response whose head has been parsed but whose body is incomplete.
    pub(super) fn partial_response(&self) -> Option<&HttpMessage> {
        self.responses.message.as_ref()
    }

    /// Returns whether the connection has carried HTTP that could not be parsed.
    pub(super) fn is_malformed(&self) -> bool {
        self.requests.state == State::Malformed || self.responses.state == State::Malformed
    }

    /// Parses bytes from the client, and calls `on_message` for each complete request.
    pub(super) fn feed_client(
        &mut self,
        mut bytes: &[u8],
        on_message: &mut dyn FnMut(HttpMessage),
    ) {
        while let Some(message) = self.requests.next_message(&mut bytes, parse_request_head) {
            if let StartLine::Request { method, .. } = &message.start_line {
                self.pending_is_head.push_back(method == "HEAD");
            }
            on_message(message);
        }
    }

    /// Parses bytes from the server, and calls `on_message` for each complete response.
    pub(super) fn feed_server(
        &mut self,
        mut bytes: &[u8],
        on_message: &mut dyn FnMut(HttpMessage),
    ) {
        loop {
            let is_head = self.pending_is_head.front() == Some(&true);
            let parse_head = |head: &[u8]| parse_response_head(head, is_head);
            let Some(message) = self.responses.next_message(&mut bytes, parse_head) else {
                return;
            };

            // After an interim (1xx) response, the request is still pending.
            if !matches!(message.start_line, StartLine::Response { status } if status < 200) {
                self.pending_is_head.pop_front();
            }
            on_message(message);
        }
    }

    /// Handles EOF from the server. Returns the response without a length that it completes.
    pub(super) fn on_server_eof(&mut self) -> Option<HttpMessage> {
        let mut message = self.responses.message.take()?;
        if self.responses.state != State::UntilClose {
            return None;
        }
        message.end_offset = self.responses.position;
        message.decompress();
        Some(message)
    }
}

/// The framing that determines where a body ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BodyLength {
    Known(u64),
    Chunked,
    UntilClose,
}

/// The result of parsing a start line and headers. `Ok(None)` means that they are incomplete.
type ParsedHead = Result<Option<(HttpMessage, BodyLength)>, NotHttpError>;

/// The bytes are not HTTP/1.
#[derive(Debug)]
struct NotHttpError;

#[derive(Debug)]
struct Parser {
    /// Maximum number of body bytes to keep.
    max_body_bytes: usize,
    state: State,
    /// Number of bytes consumed since the connection was opened.
    position: u64,
    /// An incomplete line or head.
    partial: Vec<u8>,
    message: Option<HttpMessage>,
}

impl Default for Parser {
    fn default() -> Self {
        Self {
            max_body_bytes: DEFAULT_MAX_BODY_BYTES,
            state: State::default(),
            position: 0,
            partial: Vec::new(),
            message: None,
        }
    }
}

#[derive(Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Head,
    Body {
        left: u64,
    },
    ChunkSize,
    Chunk {
        left: u64,
    },
    ChunkEnd,
    Trailer,
    UntilClose,
    /// The stream has another protocol.
    NotHttp,
    /// The stream has HTTP messages whose boundaries are unknown.
    Malformed,
}

impl State {
    /// Returns the state after a `head` that is too long or invalid.
    fn after_bad_head(head: &[u8]) -> Self {
        let is_upgrade = head.starts_with(b"HTTP/1.1 101");
        let is_response = head.starts_with(b"HTTP/1.") && !is_upgrade;

        // Only a request line that is too long can lack the version.
        let line = head.split(|byte| *byte == b'\n').next().unwrap_or_default();
        let has_version = line.windows(8).any(|window| window == b" HTTP/1.");
        let method_len = line
            .iter()
            .take_while(|byte| byte.is_ascii_uppercase())
            .count();
        let has_long_path = line.len() > MAX_HEAD_BYTES && line[method_len..].starts_with(b" /");
        let is_request = method_len > 0 && (has_version || has_long_path);

        if is_request || is_response {
            Self::Malformed
        } else {
            Self::NotHttp
        }
    }
}

impl Parser {
    /// Advances `bytes` to the end of the next message and returns it. Returns `None` if the bytes
    /// do not complete a message.
    fn next_message(
        &mut self,
        bytes: &mut &[u8],
        parse: impl Fn(&[u8]) -> ParsedHead,
    ) -> Option<HttpMessage> {
        while !bytes.is_empty() {
            let consumed = match self.state {
                State::NotHttp | State::Malformed => return None,
                State::Head => self.consume_head(bytes, &parse),
                State::Body { left } => {
                    let consumed = self.consume_body(bytes, left);
                    let left = left - consumed as u64;
                    self.state = if left == 0 {
                        State::Head
                    } else {
                        State::Body { left }
                    };
                    consumed
                }
                State::UntilClose => self.consume_body(bytes, u64::MAX),
                State::Chunk { left } => {
                    let consumed = self.consume_body(bytes, left);
                    let left = left - consumed as u64;
                    self.state = if left == 0 {
                        State::ChunkEnd
                    } else {
                        State::Chunk { left }
                    };
                    consumed
                }
                State::ChunkSize | State::ChunkEnd | State::Trailer => {
                    self.consume_chunk_line(bytes)
                }
            };
            self.position += consumed as u64;
            *bytes = &bytes[consumed..];
            if self.state == State::Head
                && let Some(mut message) = self.message.take()
            {
                message.end_offset = self.position;
                message.decompress();
                return Some(message);
            }
        }
        None
    }

    /// Consumes at most `left` bytes of a body, and returns the number consumed.
    fn consume_body(&mut self, bytes: &[u8], left: u64) -> usize {
        let consumed = bytes.len().min(usize::try_from(left).unwrap_or(usize::MAX));
        if let Some(message) = &mut self.message {
            let capacity = self.max_body_bytes.saturating_sub(message.body.len());
            let kept_bytes = consumed.min(capacity);
            message.body.extend_from_slice(&bytes[..kept_bytes]);
            message.body_bytes += consumed as u64;
        }
        consumed
    }

    fn consume_head(&mut self, bytes: &[u8], parse: &impl Fn(&[u8]) -> ParsedHead) -> usize {
        let old_len = self.partial.len();
        self.partial.extend_from_slice(bytes);

        // The blank line may span two reads.
        let Some(end) = find_head_end(&self.partial, old_len.saturating_sub(2)) else {
            if self.partial.len() > MAX_HEAD_BYTES {
                self.state = State::after_bad_head(&self.partial);
            }
            return bytes.len();
        };

        let head = std::mem::take(&mut self.partial);
        match parse(&head[..end]) {
            Ok(Some((mut message, length))) => {
                if self.max_body_bytes == MAX_WHOLE_BODY_BYTES {
                    message.headers = parse_response_headers(&head[..end]);
                }
                self.message = Some(message);
                self.state = match length {
                    BodyLength::Known(0) => State::Head,
                    BodyLength::Known(left) => State::Body { left },
                    BodyLength::Chunked => State::ChunkSize,
                    BodyLength::UntilClose => State::UntilClose,
                };
            }
            Ok(None) | Err(NotHttpError) => self.state = State::after_bad_head(&head),
        }
        end - old_len
    }

    /// Consumes a framing line of a chunked body, and returns the number of bytes consumed.
    fn consume_chunk_line(&mut self, bytes: &[u8]) -> usize {
        let end = bytes.iter().position(|byte| *byte == b'\n');
        let consumed = end.map_or(bytes.len(), |end| end + 1);
        self.partial.extend_from_slice(&bytes[..consumed]);
        if end.is_none() {
            if self.partial.len() > MAX_HEAD_BYTES {
                self.state = State::Malformed;
            }
            return consumed;
        }

        let line = std::mem::take(&mut self.partial);
        let line = line.trim_ascii();
        self.state = match self.state {
            State::ChunkEnd => State::ChunkSize,
            State::Trailer if line.is_empty() => State::Head,
            State::Trailer => State::Trailer,
            _ => match parse_chunk_size(line) {
                Some(0) => State::Trailer,
                Some(left) => State::Chunk { left },
                None => State::Malformed,
            },
        };
        consumed
    }
}

/// Returns the end of the first blank line that follows a line feed at or after `start`. As RFC
/// 9112 allows, a line may end without a carriage return.
fn find_head_end(bytes: &[u8], start: usize) -> Option<usize> {
    (start..bytes.len()).find_map(|index| match bytes[index..] {
        [b'\n', b'\n', ..] => Some(index + 2),
        [b'\n', b'\r', b'\n', ..] => Some(index + 3),
        _ => None,
    })
}

fn parse_chunk_size(line: &[u8]) -> Option<u64> {
    let digits = line.split(|byte| *byte == b';').next()?.trim_ascii();
    u64::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
}
