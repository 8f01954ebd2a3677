//! Tests the parser with input in pieces of many sizes.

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
    let found =
        parse_with_all_chunk_sizes("GET / HTTP/1.0\r\n\r\n", "HTTP/1.0 200 OK\r\n\r\nall of it");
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
