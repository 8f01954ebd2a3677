//! Sends the HTTP GET request of a check directly to a program, bypassing the links and their
//! faults.

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::driver::real_time::tcp_links::ResponseReader;

/// Maximum time to wait for a complete response.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Sends a GET request, and returns the status and body. The error describes why no complete
/// response arrived.
pub(super) async fn http_get(port: u16, path: &str) -> Result<(u16, String), String> {
    let mut reader = ResponseReader::default();
    let outcome = timeout(PROBE_TIMEOUT, exchange(port, path, &mut reader)).await;
    if let Some((status, body)) = reader.response() {
        return Ok((status, String::from_utf8_lossy(body).into_owned()));
    }
    let is_empty = reader.bytes().is_empty();
    let timeout_s = PROBE_TIMEOUT.as_secs();
    Err(match outcome {
        Err(_) if is_empty => format!("no response after {timeout_s} seconds."),
        Err(_) => format!(
            "{} after {timeout_s} seconds.",
            describe_incomplete(&reader)
        ),
        Ok(Err(error)) if is_empty => format!("no response: {error}."),
        Ok(Ok(())) if is_empty => "the connection closed without a response.".to_owned(),
        Ok(_) => format!(
            "{} when the connection closed.",
            describe_incomplete(&reader)
        ),
    })
}

async fn exchange(port: u16, path: &str, reader: &mut ResponseReader) -> io::Result<()> {
    let request =
        format!("GET {path} HTTP/1.1\r\nhost: 127.0.0.1:{port}\r\nconnection: close\r\n\r\n");
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    stream.write_all(request.as_bytes()).await?;
    let mut buffer = vec![0; 16 * 1024];
    // Stop at the end of the response, because some servers ignore `connection: close`.
    while reader.response().is_none() {
        match stream.read(&mut buffer).await? {
            0 => {
                reader.finish();
                break;
            }
            count => reader.feed(&buffer[..count]),
        }
    }
    Ok(())
}

/// Describes data that is not a complete HTTP response.
fn describe_incomplete(reader: &ResponseReader) -> String {
    const MAX_PREVIEW_CHARS: usize = 40;
    let headers = reader.headers();
    let length = headers
        .iter()
        .find(|(name, _)| name.eq_ignore_ascii_case("content-length"));
    if let Some((_, length)) = length {
        return format!("the body was still shorter than its Content-Length of {length}");
    }
    let text = String::from_utf8_lossy(reader.bytes());
    let preview: String = text.chars().take(MAX_PREVIEW_CHARS).collect();
    match headers.is_empty() {
        true => {
            format!("expected an HTTP response, but had received data starting with {preview:?}")
        }
        false => "the response was incomplete".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpListener;

    /// Probes a server that writes `response`, and then closes the connection if `closes` is set.
    async fn probe_server(response: &'static str, closes: bool) -> Result<(u16, String), String> {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .await
            .expect("port is available");
        let port = server.local_addr().expect("valid address").port();
        let serving = tokio::spawn(async move {
            let (mut stream, _) = server.accept().await.expect("accept");
            let mut request = vec![0; 4096];
            let count = stream.read(&mut request).await.expect("read request");
            assert!(count > 0);
            stream.write_all(response.as_bytes()).await.expect("write");
            if !closes {
                std::future::pending::<()>().await;
            }
        });
        let result = http_get(port, "/").await;
        serving.abort();
        result
    }

    #[tokio::test]
    async fn returns_once_response_is_complete() {
        let with_length = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
        assert_eq!(
            probe_server(with_length, false).await,
            Ok((200, "ok".to_owned()))
        );
        let until_close = "HTTP/1.1 404 Not Found\r\n\r\nnothing";
        assert_eq!(
            probe_server(until_close, true).await,
            Ok((404, "nothing".to_owned()))
        );
    }

    #[tokio::test]
    async fn describes_malformed_responses() {
        let error_for = async |response| {
            probe_server(response, true)
                .await
                .expect_err("bad response")
        };
        insta::assert_snapshot!(
            error_for("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok").await,
            @"the body was still shorter than its Content-Length of 3 when the connection closed."
        );
        insta::assert_snapshot!(
            error_for("+OK\r\n").await,
            @"expected an HTTP response, but had received data starting with \"+OK\\r\\n\" when \
              the connection closed."
        );
        insta::assert_snapshot!(error_for("").await, @"the connection closed without a response.");
    }
}
