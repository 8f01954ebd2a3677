//! HTTP requests with a timeout.

use std::error::Error;
use std::time::Duration;

use axum::body::{Body, Bytes, to_bytes};
use axum::http::uri::Authority;
use axum::http::{Method, Request as HttpRequest, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};

use super::api;
use crate::quorum::{PeerResponse, Request};

/// Maximum size of a response in bytes.
const MAX_RESPONSE_BYTES: usize = 4 << 20;

/// An HTTP client with connection pooling and a timeout for each request.
#[derive(Debug, Clone)]
pub(super) struct HttpClient {
    client: Client<HttpConnector, Body>,
    timeout: Duration,
}

/// An error from an HTTP request that received no complete response.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    /// The request timed out.
    #[error("no response within {} ms", .0.as_millis())]
    TimedOut(Duration),
    /// The connection failed.
    #[error("{0}")]
    Transport(String),
}

impl RequestError {
    /// Creates a transport error that includes the whole chain of sources, because the root cause
    /// is the most informative.
    fn transport(mut error: &dyn Error) -> Self {
        let mut messages = vec![error.to_string()];
        while let Some(source) = error.source() {
            messages.push(source.to_string());
            error = source;
        }
        Self::Transport(messages.join(": "))
    }
}

impl HttpClient {
    /// Creates a client whose requests fail after `timeout`.
    pub(super) fn new(timeout: Duration) -> Self {
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        connector.set_connect_timeout(Some(timeout));
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .build(connector);
        Self { client, timeout }
    }

    /// Sends a request and waits for the whole response.
    pub(super) async fn send(
        &self,
        method: Method,
        peer: &Authority,
        path: &str,
        body: String,
    ) -> Result<(StatusCode, Bytes), RequestError> {
        let request = HttpRequest::builder()
            .method(method)
            .uri(format!("http://{peer}{path}"))
            .body(Body::from(body))
            .map_err(|error| RequestError::transport(&error))?;

        match tokio::time::timeout(self.timeout, self.exchange(request)).await {
            Ok(result) => result,
            Err(_) => Err(RequestError::TimedOut(self.timeout)),
        }
    }

    /// Sends a request and reads the whole response, without a timeout.
    async fn exchange(
        &self,
        request: HttpRequest<Body>,
    ) -> Result<(StatusCode, Bytes), RequestError> {
        let response = self
            .client
            .request(request)
            .await
            .map_err(|error| RequestError::transport(&error))?;

        let (head, body) = response.into_parts();
        let bytes = to_bytes(Body::new(body), MAX_RESPONSE_BYTES)
            .await
            .map_err(|error| RequestError::transport(&error))?;
        Ok((head.status, bytes))
    }

    /// Sends a request for a key to a peer's internal API. Returns `None` if the request fails or
    /// the response is unexpected.
    pub(super) async fn send_to_peer(
        &self,
        peer: &Authority,
        key: &str,
        request: &Request,
    ) -> Option<PeerResponse> {
        let path = api::internal_path(key);
        let (method, body) = match request {
            Request::Read => (Method::GET, String::new()),
            Request::Store(entry) => (Method::PUT, serde_json::to_string(entry).ok()?),
        };
        let (status, response) = self.send(method, peer, &path, body).await.ok()?;

        match (request, status) {
            (Request::Read, StatusCode::NOT_FOUND) => Some(PeerResponse::Current(None)),
            (Request::Read, StatusCode::OK) => {
                let entry = serde_json::from_slice(&response).ok()?;
                Some(PeerResponse::Current(Some(entry)))
            }
            (Request::Store(_), StatusCode::OK) => Some(PeerResponse::Stored),
            _ => None,
        }
    }
}
