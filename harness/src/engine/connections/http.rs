//! Parses HTTP/1 requests and responses in transit, without delaying them. Other protocols are
//! ignored.

use std::collections::VecDeque;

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

/// Returns the end of the first blank line that follows a line feed at or after `start`. As RFC 9112
/// allows, a line may end without a carriage return.
fn find_head_end(bytes: &[u8], start: usize) -> Option<usize> {
    (start..bytes.len()).find_map(|index| match bytes[index..] {
        [b'\n', b'\n', ..] => Some(index + 2),
        [b'\n', b'\r', b'\n', ..] => Some(index + 3),
        _ => None,
    })
}

/// Returns enough space for the headers of `head`.
fn header_slots(head: &[u8]) -> Vec<httparse::Header<'_>> {
    let line_count = head.split(|byte| *byte == b'\n').count();
    vec![httparse::EMPTY_HEADER; line_count]
}

fn parse_chunk_size(line: &[u8]) -> Option<u64> {
    let digits = line.split(|byte| *byte == b';').next()?.trim_ascii();
    u64::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
}

fn parse_request_head(head: &[u8]) -> ParsedHead {
    let mut headers = header_slots(head);
    let mut request = httparse::Request::new(&mut headers);
    request.parse(head).map_err(|_| NotHttpError)?;
    let Some(method) = request.method else {
        return Ok(None);
    };
    let Some(path) = request.path else {
        return Ok(None);
    };

    let start_line = StartLine::Request {
        method: method.to_owned(),
        path: path.to_owned(),
    };
    let length = body_length(request.headers)?.unwrap_or(BodyLength::Known(0));
    Ok(Some((
        HttpMessage::new(start_line, request.headers),
        length,
    )))
}

fn parse_response_head(head: &[u8], is_head: bool) -> ParsedHead {
    let mut headers = header_slots(head);
    let mut response = httparse::Response::new(&mut headers);
    response.parse(head).map_err(|_| NotHttpError)?;
    let Some(status) = response.code else {
        return Ok(None);
    };

    // RFC 9112, section 6.3.
    let length = match status {
        101 => return Err(NotHttpError),
        100..200 | 204 | 304 => BodyLength::Known(0),
        _ if is_head => BodyLength::Known(0),
        _ => body_length(response.headers)?.unwrap_or(BodyLength::UntilClose),
    };
    let message = HttpMessage::new(StartLine::Response { status }, response.headers);
    Ok(Some((message, length)))
}

fn parse_response_headers(head: &[u8]) -> Vec<(String, String)> {
    let mut headers = header_slots(head);
    let mut response = httparse::Response::new(&mut headers);
    // The head has been parsed successfully before.
    let _ = response.parse(head);
    response
        .headers
        .iter()
        .map(|header| {
            let value = String::from_utf8_lossy(header.value).into_owned();
            (header.name.to_owned(), value)
        })
        .collect()
}

/// Returns the body framing from `Transfer-Encoding` or `Content-Length`, if either specifies one.
fn body_length(headers: &[httparse::Header<'_>]) -> Result<Option<BodyLength>, NotHttpError> {
    if let Some(encoding) = header_value(headers, "transfer-encoding")
        && encoding.to_ascii_lowercase().contains("chunked")
    {
        return Ok(Some(BodyLength::Chunked));
    }

    let Some(value) = header_value(headers, "content-length") else {
        return Ok(None);
    };
    let length = value.trim().parse().map_err(|_| NotHttpError)?;
    Ok(Some(BodyLength::Known(length)))
}

/// Returns the value of the first header with this name, if it is valid UTF-8.
fn header_value<'h>(headers: &[httparse::Header<'h>], name: &str) -> Option<&'h str> {
    let header = headers
        .iter()
        .find(|header| header.name.eq_ignore_ascii_case(name))?;
    std::str::from_utf8(header.value).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Feeds both sides in chunks of `size` bytes, and describes the parsed messages.
    fn parse_in_chunks(requests: &[u8], responses: &[u8], size: usize) -> Vec<String> {
        let mut parser = ConnectionParser::default();
        let mut found = Vec::new();
        for piece in requests.chunks(size) {
            parser.feed_client(piece, &mut |message| found.push(describe(&message)));
        }

        for piece in responses.chunks(size) {
            parser.feed_server(piece, &mut |message| found.push(describe(&message)));
        }
        if let Some(message) = parser.on_server_eof() {
            found.push(describe(&message));
        }
        found
    }

    fn describe(message: &HttpMessage) -> String {
        let body = String::from_utf8_lossy(&message.body);
        let head = match &message.start_line {
            StartLine::Request { method, path } => format!("{method} {path}"),
            StartLine::Response { status } => status.to_string(),
        };
        format!(
            "{head} {}:{body} @{}",
            message.body_bytes, message.end_offset
        )
    }

    fn parse_with_all_chunk_sizes(requests: &str, responses: &str) -> Vec<String> {
        let whole = parse_in_chunks(requests.as_bytes(), responses.as_bytes(), usize::MAX);
        for size in [1, 2, 3, 7, 30] {
            let pieces = parse_in_chunks(requests.as_bytes(), responses.as_bytes(), size);
            assert_eq!(pieces, whole, "pieces of {size}");
        }
        whole
    }

    #[test]
    fn splits_pipelined_messages() {
        let requests = "PUT /kv/k1 HTTP/1.1\r\nContent-Length: 5\r\n\r\nalpha\
                     GET /kv/k1?x HTTP/1.1\r\nhost: x\r\n\r\n";
        let responses = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n\
                        HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n\
                        3;x=y\r\nalp\r\n2\r\nha\r\n0\r\nx: y\r\n\r\n";
        assert_eq!(
            parse_with_all_chunk_sizes(requests, responses),
            [
                "PUT /kv/k1 5:alpha @47",
                "GET /kv/k1?x 0: @81",
                "100 0: @25",
                "204 0: @52",
                "200 5:alpha @129",
            ]
        );
    }

    #[test]
    fn head_response_has_no_body() {
        let requests = "HEAD / HTTP/1.1\r\n\r\nGET / HTTP/1.1\r\n\r\n";
        let responses = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n\
                        HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
        let found = parse_with_all_chunk_sizes(requests, responses);
        assert_eq!(found[2..], ["200 0: @38", "200 2:ok @78"]);
    }

    #[test]
    fn body_without_length_ends_at_eof() {
        let found = parse_with_all_chunk_sizes(
            "GET / HTTP/1.0\r\n\r\n",
            "HTTP/1.0 200 OK\r\n\r\nall of it",
        );
        assert_eq!(found[1], "200 9:all of it @28");
    }

    #[test]
    fn ignores_other_protocols() {
        assert_eq!(
            parse_with_all_chunk_sizes("\x16\x03\x01 no http\r\n\r\n", "+OK\r\n\r\n"),
            [""; 0]
        );
        let endless = "x".repeat(2 * MAX_HEAD_BYTES);
        assert_eq!(parse_in_chunks(endless.as_bytes(), b"", 1000), [""; 0]);
    }

    #[test]
    fn accepts_many_headers_and_bare_line_feeds() {
        let response = format!("HTTP/1.1 204 OK\r\n{}\r\n", "x: y\r\n".repeat(200));
        let found = parse_with_all_chunk_sizes("GET / HTTP/1.1\nhost: x\n\n", &response);
        assert_eq!(found, ["GET / 0: @24", "204 0: @1219"]);
    }

    #[test]
    fn tells_malformed_http_from_other_protocols() {
        let filler = "x".repeat(2 * MAX_HEAD_BYTES);
        for (request, response, is_malformed) in [
            ("PUT / HTTP/1.1\r\nno colon\r\n\r\n", "", true),
            (&format!("GET /{filler}"), "", true),
            ("", &format!("HTTP/1.1 500 No\r\nx: {filler}"), true),
            (
                "",
                "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nz\r\n",
                true,
            ),
            ("", "HTTP/1.1 101 Switching Protocols\r\n\r\nframes", false),
            ("GET key\r\n\r\n", &filler, false),
        ] {
            let mut parser = ConnectionParser::default();
            parser.feed_client(request.as_bytes(), &mut drop);
            parser.feed_server(response.as_bytes(), &mut drop);
            assert_eq!(
                parser.is_malformed(),
                is_malformed,
                "{request:.40} {response:.40}"
            );
        }
    }

    #[test]
    fn truncates_long_body() {
        let body = "x".repeat(3 * DEFAULT_MAX_BODY_BYTES);
        let requests = format!(
            "PUT / HTTP/1.1\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let mut messages = Vec::new();
        let mut parser = ConnectionParser::default();
        parser.feed_client(requests.as_bytes(), &mut |message| messages.push(message));

        let message = messages.last().expect("a request");
        assert_eq!(message.body.len(), DEFAULT_MAX_BODY_BYTES);
        assert_eq!(message.body_bytes, body.len() as u64);
    }
}
