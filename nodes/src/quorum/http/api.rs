//! URL paths and responses of the client API and the peer API.

use axum::body::Body;
use axum::http::{Response, StatusCode, header};
use serde_json::{Value, json};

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
    let mut encoded = String::new();
    for byte in key.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            encoded.push_str(&format!("%{byte:02X}"));
        }
    }
    encoded
}

/// Converts a reply for a client to an HTTP response.
pub(super) fn client_response(reply: &Reply) -> Response<Body> {
    match reply {
        Reply::Stored(version) => json_response(StatusCode::OK, &json!({ "version": version })),
        Reply::Found(entry) => json_response(StatusCode::OK, &json!(entry)),
        Reply::NotFound => error_response(StatusCode::NOT_FOUND, "nobody wrote this key"),
        Reply::NoQuorum { responses, needed } => {
            let text = format!("no quorum: {responses} of {needed} replicas answered");
            error_response(StatusCode::SERVICE_UNAVAILABLE, &text)
        }
    }
}

/// Converts a response for a peer to an HTTP response.
pub(super) fn peer_response(response: &PeerResponse) -> Response<Body> {
    match response {
        PeerResponse::Current(Some(entry)) => json_response(StatusCode::OK, &json!(entry)),
        PeerResponse::Current(None) => {
            error_response(StatusCode::NOT_FOUND, "this replica does not have this key")
        }
        PeerResponse::Stored => json_response(StatusCode::OK, &json!({"stored": true})),
    }
}

/// Builds a response with the JSON body `{"error": text}`.
pub(super) fn error_response(status: StatusCode, text: &str) -> Response<Body> {
    json_response(status, &json!({ "error": text }))
}

fn json_response(status: StatusCode, body: &Value) -> Response<Body> {
    let mut response = Response::new(Body::from(body.to_string()));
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
