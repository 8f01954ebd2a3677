//! A minimal HTTP client that uses one connection per request.

use std::fmt::Write as _;
use std::net::Ipv4Addr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use workloads::scenario::register::{HttpRequest, HttpRequestError, HttpResponse};

use crate::driver::real_time::tcp_links::ResponseReader;

/// Size of the read buffer.
const READ_BUFFER_BYTES: usize = 4096;

/// Sends a request to a loopback port, and waits up to `timeout_ms` for the complete response.
pub(super) async fn send_request(
    port: u16,
    request: &HttpRequest,
    timeout_ms: u64,
) -> Result<HttpResponse, HttpRequestError> {
    let limit = Duration::from_millis(timeout_ms);
    match timeout(limit, round_trip(port, &format_request(port, request))).await {
        Ok(response) => response,
        Err(_) => Err(HttpRequestError::Timeout { timeout_ms }),
    }
}

async fn round_trip(port: u16, request: &str) -> Result<HttpResponse, HttpRequestError> {
    let Ok(mut stream) = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await else {
        return Err(HttpRequestError::Refused);
    };
    let _ = stream.set_nodelay(true);
    if stream.write_all(request.as_bytes()).await.is_err() {
        return Err(HttpRequestError::ConnectionLost);
    }
    let mut reader = ResponseReader::default();
    let mut chunk = [0; READ_BUFFER_BYTES];
    while reader.response().is_none() {
        match stream.read(&mut chunk).await {
            Err(_) => return Err(HttpRequestError::ConnectionLost),
            Ok(0) => {
                reader.finish();
                break;
            }
            Ok(count) => reader.feed(&chunk[..count]),
        }
    }
    match reader.response() {
        Some((status, body)) => Ok(HttpResponse {
            status,
            headers: reader.headers(),
            body: body.to_vec(),
        }),
        None if is_response_prefix(reader.bytes()) => Err(HttpRequestError::ConnectionLost),
        None => Err(HttpRequestError::NotHttp),
    }
}

/// Returns whether `bytes` could be the start of an HTTP response.
fn is_response_prefix(bytes: &[u8]) -> bool {
    const PREFIX: &[u8] = b"HTTP/1.";
    let length = bytes.len().min(PREFIX.len());
    bytes[..length] == PREFIX[..length]
}

/// Serializes a request as HTTP/1.1 with `Connection: close`.
fn format_request(port: u16, request: &HttpRequest) -> String {
    let HttpRequest {
        method,
        path,
        headers,
        body,
    } = request;
    let mut text = format!("{method} {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n");
    for (name, value) in headers {
        // Writing to a `String` cannot fail.
        let _ = write!(text, "{name}: {value}\r\n");
    }
    if !body.is_empty() || method != "GET" {
        let _ = write!(text, "Content-Length: {}\r\n", body.len());
    }
    text + "Connection: close\r\n\r\n" + body
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpListener;

    fn request() -> HttpRequest {
        HttpRequest {
            method: "PUT".to_owned(),
            path: "/kv/k".to_owned(),
            headers: vec![("Content-Type".to_owned(), "text/plain".to_owned())],
            body: "value".to_owned(),
        }
    }

    /// Sends a request to a server that writes `reply` and closes. Returns the client's result and
    /// the request that the server received.
    async fn request_with_reply(
        reply: &'static [u8],
    ) -> (Result<HttpResponse, HttpRequestError>, String) {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let listener = listener.expect("port is available");
        let port = listener.local_addr().expect("port is available").port();
        let serving = async {
            let (mut stream, _) = listener.accept().await.expect("accept");
            let mut received = vec![0; 1024];
            let count = stream.read(&mut received).await.expect("read request");
            stream.write_all(reply).await.expect("write");
            received.truncate(count);
            String::from_utf8(received)
                .expect("valid UTF-8")
                .replace(&port.to_string(), "PORT")
        };
        let request = request();
        tokio::join!(send_request(port, &request, 10_000), serving)
    }

    #[tokio::test]
    async fn sends_request_and_parses_response() {
        let (result, received) =
            request_with_reply(b"HTTP/1.1 201 Created\r\nX: y\r\n\r\n{}").await;
        let expected = HttpResponse {
            status: 201,
            headers: vec![("X".to_owned(), "y".to_owned())],
            body: b"{}".to_vec(),
        };
        assert_eq!(result, Ok(expected));
        assert_eq!(
            received,
            "PUT /kv/k HTTP/1.1\r\nHost: 127.0.0.1:PORT\r\nContent-Type: text/plain\r\n\
             Content-Length: 5\r\nConnection: close\r\n\r\nvalue"
        );
    }

    #[tokio::test]
    async fn distinguishes_truncated_from_non_http_responses() {
        for (reply, expected) in [
            (&b""[..], HttpRequestError::ConnectionLost),
            (
                b"HTTP/1.1 200 OK\r\ncontent-le",
                HttpRequestError::ConnectionLost,
            ),
            (
                b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nhalf",
                HttpRequestError::ConnectionLost,
            ),
            (b"hello\r\n\r\n", HttpRequestError::NotHttp),
        ] {
            assert_eq!(request_with_reply(reply).await.0, Err(expected));
        }
    }

    #[tokio::test]
    async fn closed_port_is_reported_as_refused() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let port = listener
            .expect("port is available")
            .local_addr()
            .expect("port is available")
            .port();
        let result = send_request(port, &request(), 10_000).await;
        assert_eq!(result, Err(HttpRequestError::Refused));
    }
}
