//! A client that makes two PUTs and two GETs, and writes the results to a file.

use std::path::Path;
use std::time::Duration;

use axum::http::{Method, StatusCode};
use serde_json::Value;
use tokio::time::timeout;

use super::api;
use super::environment::{Environment, to_env_name};
use super::http_client::HttpClient;

/// The file in the working directory to which the client writes the values that it read.
pub const RESULT_FILE: &str = "result.txt";
/// Timeout for one request. It exceeds the time that a replica waits for its own peers.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum time for which a step is retried while a replica is unavailable.
const MAX_RETRY_TIME: Duration = Duration::from_secs(5);
/// Delay between retries.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// An error from running the client.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The environment has no address for the named replica.
    #[error(
        "no address for {0}: set PEER_{name}_HOST and PEER_{name}_PORT",
        name = to_env_name(.0)
    )]
    UnknownPeer(&'static str),
    /// A request did not receive the expected response.
    #[error("{step}: expected {expected}, got {got}")]
    UnexpectedResponse {
        /// The request.
        step: String,
        /// The expected response.
        expected: &'static str,
        /// The actual response.
        got: String,
    },
    /// The result file could not be written.
    #[error("cannot write {RESULT_FILE}: {0}")]
    WriteResult(std::io::Error),
}

/// Sends all requests and writes the result file to `directory`.
pub(super) async fn run(environment: &Environment, directory: &Path) -> Result<(), ClientError> {
    let http = HttpClient::new(REQUEST_TIMEOUT);
    let client = Client { environment, http };

    client.put("peer0", "k1", "alpha").await?;
    client.put("peer1", "k2", "beta").await?;

    let mut lines = String::new();
    for key in ["k1", "k2"] {
        let value = client.get("peer2", key).await?;
        lines.push_str(&format!("{key}={value}\n"));
    }
    std::fs::write(directory.join(RESULT_FILE), lines).map_err(ClientError::WriteResult)
}

/// The outcome of sending a request once.
enum Attempt {
    /// The replica responded.
    Response { status: StatusCode, body: String },
    /// No response arrived. Holds the message of the transport error.
    Failure(String),
}

impl Attempt {
    /// Returns whether the replica was unreachable or had no quorum.
    fn should_retry(&self) -> bool {
        match self {
            Self::Response { status, .. } => *status == StatusCode::SERVICE_UNAVAILABLE,
            Self::Failure(_) => true,
        }
    }

    /// Returns the body of the response if its status is 200.
    fn ok_body(&self) -> Option<&str> {
        match self {
            Self::Response { status, body } if *status == StatusCode::OK => Some(body),
            _ => None,
        }
    }

    /// Describes the outcome for an error message.
    fn describe(self) -> String {
        match self {
            Self::Response { status, body } => format!("status {status} and {body:?}"),
            Self::Failure(error) => error,
        }
    }
}

struct Client<'a> {
    environment: &'a Environment,
    http: HttpClient,
}

impl Client<'_> {
    async fn put(&self, peer: &'static str, key: &str, value: &str) -> Result<(), ClientError> {
        let path = api::public_path(key);
        let attempt = self
            .send_with_retry(Method::PUT, peer, &path, value)
            .await?;
        if attempt.ok_body().is_some() {
            return Ok(());
        }

        Err(ClientError::UnexpectedResponse {
            step: format!("PUT {path} with body {value:?} on {peer}"),
            expected: "status 200",
            got: attempt.describe(),
        })
    }

    async fn get(&self, peer: &'static str, key: &str) -> Result<String, ClientError> {
        let path = api::public_path(key);
        let attempt = self.send_with_retry(Method::GET, peer, &path, "").await?;
        if let Some(text) = attempt.ok_body()
            && let Ok(body) = serde_json::from_str::<Value>(text)
            && let Some(value) = body["value"].as_str()
        {
            return Ok(value.to_owned());
        }

        Err(ClientError::UnexpectedResponse {
            step: format!("GET {path} on {peer}"),
            expected: "status 200 and a JSON object with a \"value\"",
            got: attempt.describe(),
        })
    }

    /// Retries a request until it receives a response other than 503 or `MAX_RETRY_TIME` has
    /// passed. Returns the last attempt, or an error if `peer` has no address.
    async fn send_with_retry(
        &self,
        method: Method,
        peer: &'static str,
        path: &str,
        body: &str,
    ) -> Result<Attempt, ClientError> {
        let Some(address) = self.environment.peer_address(peer) else {
            return Err(ClientError::UnknownPeer(peer));
        };

        let mut last_attempt = Attempt::Failure("nothing".to_owned());
        let retry_loop = async {
            loop {
                let request = self
                    .http
                    .send(method.clone(), address, path, body.to_owned());
                last_attempt = match request.await {
                    Ok((status, bytes)) => Attempt::Response {
                        status,
                        body: String::from_utf8_lossy(&bytes).into_owned(),
                    },
                    Err(error) => Attempt::Failure(error.to_string()),
                };
                if !last_attempt.should_retry() {
                    break;
                }
                sleep_before_retry().await;
            }
        };

        // On timeout, return the outcome of the last attempt.
        let _ = timeout(MAX_RETRY_TIME, retry_loop).await;
        Ok(last_attempt)
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "there is no notification when a replica starts listening"
)]
async fn sleep_before_retry() {
    tokio::time::sleep(RETRY_DELAY).await;
}
