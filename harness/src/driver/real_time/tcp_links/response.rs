//! Reads one complete HTTP response.

use super::http::{ConnectionParser, HttpMessage, StartLine};

/// Maximum number of headers.
const MAX_HEADERS: usize = 100;

/// An incremental parser for one HTTP/1 response. It skips interim (1xx) responses.
#[derive(Debug)]
pub struct ResponseReader {
    parser: ConnectionParser,
    bytes: Vec<u8>,
    response: Option<HttpMessage>,
}

impl Default for ResponseReader {
    fn default() -> Self {
        Self {
            parser: ConnectionParser::with_whole_bodies(),
            bytes: Vec::new(),
            response: None,
        }
    }
}

impl ResponseReader {
    /// Parses the next bytes from the server.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        let response = &mut self.response;
        self.parser.feed_server(bytes, &mut |message| {
            store_final_response(response, message);
        });
    }

    /// Signals that the server closed the connection, which completes a response without a length.
    pub fn finish(&mut self) {
        let response = &mut self.response;
        self.parser
            .on_server_eof(&mut |message| store_final_response(response, message));
    }

    /// Returns the status code and body, once the response is complete.
    #[must_use]
    pub fn response(&self) -> Option<(u16, &[u8])> {
        let HttpMessage {
            start_line: head,
            body,
            ..
        } = self.response.as_ref()?;
        let StartLine::Response { status } = head else {
            return None;
        };
        Some((*status, body))
    }

    /// Returns all bytes received so far.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the headers of the final response, or an empty list if they are incomplete or
    /// invalid.
    #[must_use]
    pub fn headers(&self) -> Vec<(String, String)> {
        let mut rest = &self.bytes[..];
        loop {
            let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
            let mut head = httparse::Response::new(&mut headers);
            let Ok(httparse::Status::Complete(length)) = head.parse(rest) else {
                return Vec::new();
            };
            // Interim responses (1xx) precede the final one.
            if head.code.is_some_and(|code| code < 200) {
                rest = &rest[length..];
                continue;
            }
            let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
            let headers = head.headers.iter();
            return headers
                .map(|header| (header.name.to_owned(), text(header.value)))
                .collect();
        }
    }
}

fn store_final_response(response: &mut Option<HttpMessage>, message: HttpMessage) {
    if let StartLine::Response { status: 200.. } = message.start_line {
        response.get_or_insert(message);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_is_complete_after_last_byte() {
        let text = "HTTP/1.1 100 Continue\r\nx: y\r\n\r\n\
                    HTTP/1.1 200 OK\r\nETag: \"7\"\r\ncontent-length: 2\r\n\r\nok";
        let mut reader = ResponseReader::default();
        for byte in text.as_bytes() {
            assert_eq!(reader.response(), None);
            reader.feed(&[*byte]);
        }
        assert_eq!(reader.response(), Some((200, &b"ok"[..])));
        assert_eq!(reader.headers()[0], ("ETag".to_owned(), "\"7\"".to_owned()));
    }

    #[test]
    fn response_without_length_ends_at_close() {
        let mut reader = ResponseReader::default();
        reader.feed(b"HTTP/1.0 200 OK\r\n\r\nall");
        assert_eq!(reader.response(), None);
        reader.finish();
        assert_eq!(reader.response(), Some((200, &b"all"[..])));
    }
}
