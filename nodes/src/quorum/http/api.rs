//! URL paths and responses of the client API and the peer API.

use axum::body::Body;
use axum::http::{Response, StatusCode, header};
use serde_json::json;

use crate::quorum::{PeerResponse, Reply};

/// Returns the URL path at which clients access a key.
pub(super) fn public_path(key: &str) -> String {
    format!("/kv/{}", percent_encode(key))
}

/// Returns the URL path at which peers access a key.
pub(super) fn internal_path(key: &str) -> String {
    format!("/internal/{}", percent_encode(key))
}

/// Percent-encodes a key as one path segment.
fn percent_encode(key: &str) -> String {
    let byte = |byte: &u8| match byte {
        b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' => {
            char::from(*byte).to_string()
        }
        other => format!("%{other:02X}"),
    };
    key.as_bytes().iter().map(byte).collect()
}

/// Converts a reply for a client to an HTTP response.
pub(super) fn client_response(reply: &Reply) -> Response<Body> {
    let (status, body) = match reply {
        Reply::Stored(version) => (StatusCode::OK, json!({ "version": version })),
        Reply::Found(entry) => (StatusCode::OK, json!(entry)),
        Reply::NotFound => return error_response(StatusCode::NOT_FOUND, "nobody wrote this key"),
        Reply::NoQuorum {
            responses: answers,
            needed,
        } => {
            let text = format!("no quorum: {answers} of {needed} replicas answered");
            return error_response(StatusCode::SERVICE_UNAVAILABLE, &text);
        }
    };
    json_response(status, body.to_string())
}

/// Converts a response for a peer to an HTTP response.
pub(super) fn peer_response(response: &PeerResponse) -> Response<Body> {
    match response {
        PeerResponse::Current(Some(entry)) => {
            json_response(StatusCode::OK, json!(entry).to_string())
        }
        PeerResponse::Current(None) => {
            error_response(StatusCode::NOT_FOUND, "this replica does not have this key")
        }
        PeerResponse::Stored => json_response(StatusCode::OK, json!({"stored": true}).to_string()),
    }
}

/// Builds a response with the JSON body `{"error": text}`.
pub(super) fn error_response(status: StatusCode, text: &str) -> Response<Body> {
    json_response(status, json!({ "error": text }).to_string())
}

fn json_response(status: StatusCode, body: String) -> Response<Body> {
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    let json = header::HeaderValue::from_static("application/json");
    response.headers_mut().insert(header::CONTENT_TYPE, json);
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodes_key_as_one_path_segment() {
        assert_eq!(public_path("k1"), "/kv/k1");
        assert_eq!(public_path("a/b c?"), "/kv/a%2Fb%20c%3F");
        assert_eq!(internal_path("ü"), "/internal/%C3%BC");
    }
}
