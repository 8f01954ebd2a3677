//! Parses the start line and the headers of a message.

use super::{BodyLength, HttpMessage, NotHttpError, ParsedHead, StartLine};

/// Returns enough space for the headers of `head`.
fn header_slots(head: &[u8]) -> Vec<httparse::Header<'_>> {
    let line_count = head.split(|byte| *byte == b'\n').count();
    vec![httparse::EMPTY_HEADER; line_count]
}

/// Parses the head of a response as a user agent must, which includes folded fields.
fn parse_response<'h>(
    response: &mut httparse::Response<'_, 'h>,
    head: &'h [u8],
) -> httparse::Result<usize> {
    httparse::ParserConfig::default()
        .allow_obsolete_multiline_headers_in_responses(true)
        .allow_spaces_after_header_name_in_responses(true)
        .parse_response(response, head)
}

pub(super) fn parse_request_head(head: &[u8]) -> ParsedHead {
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

pub(super) fn parse_response_head(head: &[u8], is_head: bool) -> ParsedHead {
    let mut headers = header_slots(head);
    let mut response = httparse::Response::new(&mut headers);
    parse_response(&mut response, head).map_err(|_| NotHttpError)?;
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

pub(super) fn parse_response_headers(head: &[u8]) -> Vec<(String, String)> {
    let mut headers = header_slots(head);
    let mut response = httparse::Response::new(&mut headers);
    // The head has been parsed successfully before.
    let _ = parse_response(&mut response, head);
    response
        .headers
        .iter()
        .map(|header| {
            let value = String::from_utf8_lossy(header.value);
            let lines = Vec::from_iter(value.lines().map(str::trim));
            (header.name.to_owned(), lines.join(" "))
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
pub(super) fn header_value<'h>(headers: &[httparse::Header<'h>], name: &str) -> Option<&'h str> {
    let header = headers
        .iter()
        .find(|header| header.name.eq_ignore_ascii_case(name))?;
    std::str::from_utf8(header.value).ok()
}
